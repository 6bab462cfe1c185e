package leader

import (
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/era"
	"github.com/holdfast-ha/holdfast/pkg/lease"
	"github.com/holdfast-ha/holdfast/pkg/state"
)

func (w *world) mark(nodes ...string) {
	w.index++
	w.s, _ = state.Apply(w.s, state.Entry{Index: w.index, Term: era.Next(0, 0), Command: &state.Command{At: wall, Cold: &state.Cold{Nodes: nodes}}})
}

// n3 has never armed by this log, but n2's watchdog shows how long it may take.
func TestMarkEndsOneLongestLeaseAfterTheLastGrant(t *testing.T) {
	w := newWorld(t)
	w.mark("n3")
	w.pass(5*time.Second, "n2", "n3")
	w.grantor.Granted(lease.Subject{Node: "n3", Incarnation: 7}, w.now)
	w.pass(11*time.Second, "n2", "n3")
	w.want()
	w.pass(100*time.Millisecond, "n2", "n3")
	w.commit(w.want("absent n3"))
	w.want()
}

func TestMarkedNodeIsAskedForAndNotSwitchedOff(t *testing.T) {
	w := newWorld(t, 1)
	w.must(state.Command{Proof: &state.Proof{Node: "n2", Incarnation: 1, Kind: state.ProofOperator}})
	w.mark("n2")
	w.pass(time.Second, "n3")
	w.want("ask n2 f1")
	w.d.Told(w.shots[0], false, w.now)
	w.want()
	w.pass(time.Second, "n3")
	w.want("ask n2 f1")
	w.d.Told(w.shots[0], true, w.now)
	w.commit(w.want("absent n2"))
	w.want()
}
