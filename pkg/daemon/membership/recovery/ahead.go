package recovery

import (
	"context"
	"fmt"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/era"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// A member that has just started neither stands nor votes with a log that is behind that of a member which still
// answers. That member then wins, and no decision is lost. The wait is bounded, because that member may be unable to win.

const (
	askAheadAgain = 100 * time.Millisecond
	// aheadElections is how many election timeouts a member with a longer log gets.
	aheadElections = 10
	// nearly is how many entries a member may lack although it was receiving the log.
	nearly = 16
)

// A logEnd is a member's answer on how far its log goes.
type logEnd struct {
	era.Position
	Votes bool `json:"votes,omitempty"`
	// Present means that the asker was neither silent nor dead when that log ended.
	Present bool `json:"present,omitempty"`
	// Aged is an entry that was written many seconds before the last. An idle log has too few entries to count them.
	Aged uint64 `json:"aged,omitempty"`
}

// A lead is the end of a longer log, and the time of the last answer about it.
type lead struct {
	end era.Position
	at  time.Time
	// firm means that it counts without further answers, because this store is known to be old.
	firm bool
}

// presentAfter returns whether the log takes the node for present after the command.
func presentAfter(c *state.Command, node string, before bool) bool {
	switch {
	case c.NodeLost != nil && c.NodeLost.Node == node, c.Proof != nil && c.Proof.Node == node:
		return false
	case c.NodeFound != nil && c.NodeFound.Node == node, c.NodeBoot != nil && c.NodeBoot.Node == node:
		return true
	}
	return before
}

// noteRestored records evidence that the store is older than it should be. The caller holds the memory's lock.
func (rec *Recovery) noteRestored(why error, proven bool) {
	if !rec.memory.restored {
		rec.Log().Warn("this node's state seems to be restored from an older copy; it catches up with the other members", "why", why)
	}
	rec.memory.restored, rec.memory.proven = true, rec.memory.proven || proven
}

// Restored reports whether the store was found to be older than it should be, and has not caught up since.
func (rec *Recovery) Restored() bool {
	rec.memory.mu.Lock()
	defer rec.memory.mu.Unlock()
	return rec.memory.restored && !rec.memory.accepted
}

// Disowns returns what a restored node must report before its first account, or nil. Call it only from the loop, once the
// log knows this boot.
func (rec *Recovery) Disowns(view *state.State) (f *state.Forgotten) {
	rec.memory.mu.Lock()
	defer rec.memory.mu.Unlock()
	if rec.memory.restored && !rec.memory.disowned {
		f = state.Disowned(view, rec.Name())
		rec.memory.disowned = f == nil
	}
	return f
}

// Ahead returns the end of the longest log that this member must reach before it votes or stands.
func (rec *Recovery) Ahead() (end era.Position) {
	rec.memory.mu.Lock()
	defer rec.memory.mu.Unlock()
	for node, l := range rec.memory.ahead {
		if end.Before(l.end) && (l.firm || time.Since(l.at) < lease.Allow(rec.Params().RaftHeartbeat, 1, rec.RoundTrip(node))) {
			end = l.end
		}
	}
	return end
}

// follow keeps asking a member until this one has caught up with its answer. The caller holds the memory's lock.
func (rec *Recovery) follow(node string, theirs logEnd) {
	rec.memory.ahead[node] = lead{end: theirs.Position, at: time.Now()}
	rec.Go(func(ctx context.Context) {
		defer func() {
			rec.memory.mu.Lock()
			defer rec.memory.mu.Unlock()
			delete(rec.memory.ahead, node)
		}()
		select {
		case <-rec.opened:
		case <-ctx.Done():
			return
		case <-time.After(time.Minute): // the log has failed to open
			return
		}
		rec.compareLength(node, theirs)
		until := time.Now().Add(aheadElections * lease.Allow(rec.Params().RaftElection, 1, rec.RoundTrip(node)))
		for heard := time.Now(); rec.stillBehind(node, theirs, heard, until) && sleep.For(ctx, askAheadAgain) == nil; {
			ask, cancel := context.WithTimeout(ctx, lease.Allow(rememberOne, 2, rec.RoundTrip(node)))
			if r, err := rec.remember(ask, node); err == nil && r.Log != nil {
				if heard = time.Now(); r.Log.Before(theirs.Position) { // it has been restored too
					theirs = *r.Log
				}
			}
			cancel()
		}
	})
}

// compareLength notes if this store lacks many or old entries that were written while its node was present.
func (rec *Recovery) compareLength(node string, theirs logEnd) {
	if !theirs.Present || rec.endAtStart == 0 || rec.endAtStart+nearly >= theirs.Index && rec.endAtStart >= theirs.Aged {
		return
	}
	rec.memory.mu.Lock()
	defer rec.memory.mu.Unlock()
	rec.noteRestored(fmt.Errorf("it lacks %d entries that node %s has stored while this node was present", theirs.Index-rec.endAtStart, node), false)
}

// stillBehind reports whether the member's log still counts against this one's, and notes when it was heard.
func (rec *Recovery) stillBehind(node string, theirs logEnd, heard, until time.Time) bool {
	index, term, err := (*rec.log.Load()).LastEntry()
	rec.memory.mu.Lock()
	defer rec.memory.mu.Unlock()
	firm := rec.memory.proven && theirs.Votes
	rec.memory.ahead[node] = lead{end: theirs.Position, at: heard, firm: firm}
	return err == nil && era.Position{Term: term, Index: index}.Before(theirs.Position) && (firm || time.Now().Before(until))
}
