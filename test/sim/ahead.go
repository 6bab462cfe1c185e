package sim

import (
	"fmt"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/era"
)

// A member that has just started asks the others how far their logs go (pkg/daemon/membership/recovery memory.go and ahead.go).

const (
	rememberAtStart = 200 * time.Millisecond
	rememberOne     = time.Second
	askAheadAgain   = 100 * time.Millisecond
	aheadElections  = 10
)

// memory is what one process has learned from those answers.
type memory struct {
	start         string // the value that it puts into the log
	accepted      bool   // it was seen there
	proven        bool   // the store is known to be older than it should be
	cleared       bool   // all reachable members have been asked
	asked, asking map[string]bool
	ahead         map[string]lead
}

// A lead is the end of a longer log, and the time of the last answer about it.
type lead struct {
	end  era.Position
	at   time.Duration
	firm bool
}

type rememberReply struct {
	end            era.Position
	starts         int // of the asker, by that log
	votes, leading bool
}

func (a *agent) askMemories() {
	a.n.disk.starts++
	a.w.spawned++
	a.memory = memory{start: fmt.Sprint(a.n.disk.starts, a.w.spawned), proven: a.n.disk.replaced,
		asked: map[string]bool{}, asking: map[string]bool{}, ahead: map[string]lead{}}
	left, until := len(a.w.servers)-1, a.w.now+rememberAtStart+a.params.RaftHeartbeat
	a.memory.cleared = left == 0
	for _, node := range a.w.servers {
		if node == a.name {
			continue
		}
		var ask func()
		ask = func() {
			a.askMemory(node, func(leads, ok bool) {
				if !ok && a.w.now < until {
					ask()
					return
				}
				left--
				a.memory.cleared = a.memory.cleared || leads || left == 0
			})
		}
		ask()
	}
}

func (a *agent) remember(node string, done func(rememberReply, bool)) {
	limit := rememberOne
	if a.w.byName[node].current() == nil { // the connection is refused, or not made
		limit = askAheadAgain
	}
	limit += 2 * (a.n.queue + a.w.byName[node].queue) // lease.Allow
	call(a, node, "remember", limit, func(dst *agent, reply func(rememberReply)) {
		r := rememberReply{end: dst.s.disk.end(), votes: dst.s.votesHere(), leading: dst.leading() != nil}
		if n := dst.view().Node(a.name); n != nil {
			_, _ = fmt.Sscan(n.Random, &r.starts) // it stays 0 if the log has no start
		}
		reply(r)
	}, done)
}

func (a *agent) askMemory(node string, done func(leads, ok bool)) {
	y := &a.memory
	a.remember(node, func(r rememberReply, ok bool) {
		if ok && !y.asked[node] && !y.accepted {
			y.proven = y.proven || r.starts >= a.n.disk.starts
			a.follow(node, r)
		}
		y.asked[node] = y.asked[node] || ok
		done(r.leading, ok)
	})
}

// mayTalk reports whether messages of the log may be exchanged with the member, and asks it if that is still to do.
func (a *agent) mayTalk(node string) bool {
	y := &a.memory
	if node == a.name || a.n == a.w.volume {
		return true
	}
	if y.cleared && !y.asked[node] && !y.asking[node] {
		y.asking[node] = true
		a.askMemory(node, func(bool, bool) { y.asking[node] = false })
	}
	return y.cleared && y.asked[node]
}

// follow keeps asking a member until this one has caught up with its answer.
func (a *agent) follow(node string, theirs rememberReply) {
	y, heard, until := &a.memory, a.w.now, a.w.now+aheadElections*a.params.RaftElection
	var look func()
	look = func() {
		firm := y.proven && theirs.votes
		if !a.s.disk.end().Before(theirs.end) || !firm && a.w.now >= until {
			delete(y.ahead, node)
			return
		}
		y.ahead[node] = lead{theirs.end, heard, firm}
		a.w.post(a.p, askAheadAgain, "remember", func() {
			a.remember(node, func(r rememberReply, ok bool) {
				if ok && r.end.Before(theirs.end) && !a.w.bug.is(BugWaitsForLostLog) {
					theirs = r
				}
				if ok && !r.end.Before(theirs.end) {
					heard = a.w.now
				}
				look()
			})
		})
	}
	look()
}

// ahead returns the end of the longest log that this member must reach before it votes or stands.
func (a *agent) ahead() (end era.Position) {
	if a.w.bug.lacks(BugNoAhead) {
		return end
	}
	for _, l := range a.memory.ahead {
		if end.Before(l.end) && (l.firm || a.w.now-l.at < a.params.RaftHeartbeat) {
			end = l.end
		}
	}
	return end
}

// reconcileMemory commits this start's value to the log, and records when it has arrived.
func (a *agent) reconcileMemory(v *state.State) {
	switch n := v.Node(a.name); {
	case n == nil || a.incarnation == 0:
	case n.Random == a.memory.start:
		a.memory.accepted, a.n.disk.replaced = true, false
	default:
		a.once("random", &state.Command{BootRandom: &state.BootRandom{Node: a.name, Value: a.memory.start}})
	}
}
