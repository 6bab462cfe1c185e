package sim

import (
	"fmt"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/era"
)

// A majority that was restored commits other entries than it had before, so the committed entries form a tree. Each
// path through it is a history with a ledger of its own.

const (
	checkTwice   = "P1 never twice"
	checkOneLog  = "one log"
	checkFork    = "no fork"
	checkLeaders = "one leader in a term"
	checkKept    = "P3 no lost decision"
	checkLive    = "liveness"
)

type history struct {
	canon  []*entry // committed, by index
	newest *state.State
	book   *ledger
}

func (h *history) has(e *entry) bool {
	return e.index <= uint64(len(h.canon)) && h.canon[e.index-1] == e
}

// afterParting lists the checks that take the log's word for what is on a machine. They end with the first lost
// decision, because the marks of a new era are there for a log that is wrong.
var afterParting = []string{"proof", "pet", "armed", "tombstone"}

// turnTo makes the history current that a newly committed entry continues.
func (w *world) turnTo(e *entry) {
	continues := func(h *history) bool { return uint64(len(h.canon))+1 == e.index && (e.prev == nil || h.has(e.prev)) }
	if continues(w.history) {
		return
	}
	w.shadow = nil
	if i := slices.IndexFunc(w.histories, continues); i >= 0 {
		w.history = w.histories[i]
		return
	}
	if w.reverted == 0 {
		w.fail(checkOneLog, "entry %d of term %d was committed where another one had been", e.index, e.term)
	}
	old, stats := e.prev.history, w.stats
	w.checkLoss(old.canon[e.index-1:])
	w.note("NEW HISTORY", "", "from entry %d of term %d on", e.index, e.term)
	w.stats.Histories++
	w.history = &history{newest: state.New(), book: newLedger(w)}
	w.histories = append(w.histories, w.history)
	w.book.machines, w.book.acquired = old.book.machines, old.book.acquired
	w.stats = NewStats() // the common entries have been counted
	for _, common := range old.canon[:e.index-1] {
		before := w.newest
		w.canon, w.newest = append(w.canon, common), common.after
		if common.cmd != nil {
			w.book.entry(common, before)
		}
	}
	w.stats = stats
}

// checkLoss checks that no command is lost which a running voter has. That is promised only if the restored members can
// ask it, so no other fault may have happened.
func (w *world) checkLoss(lost []*entry) {
	i := slices.IndexFunc(lost, func(e *entry) bool { return e.cmd != nil })
	if i < 0 || w.disturbed {
		return
	}
	for _, name := range w.servers {
		if e, a := lost[i], w.byName[name].current(); a != nil && a.s.votesHere() && slices.Contains(w.spared, a) && slices.Contains(a.s.disk.log, e) {
			w.fail(checkKept, "entry %d, a %s, is lost although %s has it and answers", e.index, e.cmd.Kind(), name)
		}
	}
}

// checkElected checks that a term is won only once, so that an index and a term name one entry.
func (w *world) checkElected(name string, term uint64) {
	if other := w.elected[term]; other != "" && !w.suppressed("leaders") {
		w.fail(checkLeaders, "%s wins term %d, which %s has won before", name, term, other)
	}
	if w.elected[term] = name; era.Opens(term) {
		w.stats.Eras++
	}
}

// withoutTheLog names a server that does not follow the leader's log, or has yet to report what it knew.
func (w *world) withoutTheLog(leader *server) string {
	for _, name := range w.servers {
		n := w.byName[name]
		switch a := n.current(); {
		case a == nil:
		case a.s.applied == nil || !w.has(a.s.applied) || a.s.applied.term != leader.disk.term:
			return fmt.Sprintf("%s is at entry %d, and does not follow the log of %s", name, a.s.commit, leader.a.name)
		case n.disk.lost != nil || n.disk.lostByVoter != nil:
			return name + " has not reported what was lost"
		}
	}
	return ""
}
