package sim

import (
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/era"
)

// Two histories are never merged (parted.go of pkg/quorum/consensus and of pkg/daemon/membership/recovery).

const stopsBegin = time.Second

// stamped returns how far the log is known to be committed after a start.
func (d *raftDisk) stamped() uint64 {
	for _, e := range slices.Backward(d.log) {
		if e.stamp != 0 {
			return e.stamp
		}
	}
	return 0
}

// fits reports whether a leader's message agrees with what is committed here. Otherwise the server has parted.
func (s *server) fits(term uint64, prev era.Position, list []*entry) bool {
	committed := era.Position{Index: max(s.stampAtOpen, s.commit)}
	if committed.Term = s.disk.termAt(committed.Index); committed.Term == term || committed.Index == 0 || s.w.bug.lacks(BugMerges) {
		return true
	}
	termAt := func(index uint64) uint64 {
		if index < s.disk.snap {
			return 0
		}
		return s.disk.termAt(index)
	}
	contradicts := func(e *entry) bool { return era.Position{Term: e.term, Index: e.index}.Contradicts(committed, termAt) }
	if !prev.Contradicts(committed, termAt) && !slices.ContainsFunc(list, contradicts) {
		return true
	}
	s.w.note("parts", s.a.name, "committed %d of term %d, leader's term %d", committed.Index, committed.Term, term)
	if s.w.stats.Partings++; len(s.w.histories) == 1 && s.w.reverted == 0 {
		s.w.fail(checkOneLog, "%s has parted from the log, although nothing was restored", s.a.name)
	}
	s.parted, s.leader = s.now(), ""
	lost := s.disk.log[committed.Index-1].after
	if s.a.n == s.w.volume {
		s.w.host.n.disk.lostByVoter = lost
		s.w.post(s.a.p, s.w.soon(), "renew", func() { s.disk.forgetLog(); s.w.host.killVoter() })
		return false
	}
	s.a.n.disk.lost = lost
	s.a.wake()
	return false
}

// forgetLog keeps only the term and the vote.
func (d *raftDisk) forgetLog() { *d = raftDisk{term: d.term, vote: d.vote, snapOf: state.New()} }

// knowsBetter reports whether this node knows a history that the log has yet to hear of.
func (a *agent) knowsBetter() bool { return a.n.disk.lost != nil }

// leave starts a member that has parted anew on an empty log, once its groups are stopped or cannot be.
func (a *agent) leave(stopped bool) {
	if a.s.parted == 0 || !stopped || a.now().Sub(a.s.parted) < stopsBegin {
		return
	}
	a.w.post(a.p, a.w.soon(), "renew", func() {
		a.m.killAgent("to take the cluster's log")
		a.s.disk.forgetLog()
		a.s.disk.vote = a.name
		a.w.post(a.m.kernel, a.w.between(5*time.Millisecond, 100*time.Millisecond), "start agent", a.m.startAgent)
	})
}

// reportLost tells the log what it has lost, once the view is that of the present.
func (a *agent) reportLost(v *state.State) {
	file := &a.n.disk.lost
	if *file == nil {
		file = &a.n.disk.lostByVoter
	}
	if *file == nil || !a.memory.accepted || a.s.parted != 0 || a.reporting["forgotten"] {
		return
	}
	a.reporting["forgotten"] = true
	end := func() { a.mail(func() { delete(a.reporting, "forgotten") }) }
	a.report(&state.Command{Forgotten: state.Forgot(a.name, *file, v)}, 2*rememberOne, func(r state.Result, ok bool) {
		if !ok {
			a.w.post(a.p, askAheadAgain, "reported", end)
			return
		}
		a.await(r.Index, a.w.now+2*rememberOne, func() {
			if a.s.parted == 0 {
				*file = nil
			}
			end()
		})
	})
}
