package copies_test

import (
	"slices"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/copies"
	"github.com/holdfast-ha/holdfast/pkg/model/era"
)

// coldWithout opens an era in which every node but absent has spoken, and the wait for that one is over.
func (l *log) coldWithout(absent string, restored ...string) {
	l.s, _ = state.Apply(l.s, state.Entry{Index: l.s.Index + 1, Term: era.Next(0, 0),
		Command: &state.Command{Cold: &state.Cold{Nodes: l.s.NodeNames(), Restored: restored}}})
	for _, n := range slices.DeleteFunc(l.s.NodeNames(), func(n string) bool { return n == absent }) {
		l.ok(state.Command{Account: &state.Account{Node: n, Era: l.s.Era}})
	}
	l.ok(state.Command{Absent: &state.Absent{Node: absent}})
}

func (l *log) knew(node string, current ...string) state.Command {
	return state.Command{Forgotten: &state.Forgotten{Node: node, Current: map[string][]string{l.set().Of: current}}}
}

func TestCopyWaitsForAnAbsentNodeOnlyAfterARestore(t *testing.T) {
	l := serving(t)
	l.crash("a")
	l.coldWithout("a")
	l.ok(l.acquire("b"))

	l = serving(t)
	l.crash("a")
	l.coldWithout("a", "c")
	l.refused(l.acquire("b"), "not current")
	l.ok(state.Command{Account: &state.Account{Node: "a", Era: l.s.Era, Isolated: true}})
	l.refused(l.acquire("b"), "not current")
	l.ok(state.Command{Account: &state.Account{Node: "a", Era: l.s.Era}})
	l.ok(l.acquire("b"))
}

func TestUnheardNodeIsNotOverwritten(t *testing.T) {
	l := alone(t)
	l.coldWithout("b", "c")
	l.refused(l.overwrite("b", false), "has not said yet")
}

func TestHolderThatHasServedAllAlongWaitsForNobody(t *testing.T) {
	l := serving(t)
	l.s, _ = state.Apply(l.s, state.Entry{Index: l.s.Index + 1, Term: era.Next(0, 0),
		Command: &state.Command{Cold: &state.Cold{Nodes: l.s.NodeNames(), Restored: []string{"c"}}}})
	l.ok(state.Command{Account: &state.Account{Node: "a", Era: l.s.Era, Runs: []string{"db"}, Serves: []string{"db"}}})
	if len(l.set().Unheard) > 0 {
		t.Errorf("the copies wait for %v", l.set().Unheard)
	}
}

func TestOnlyACopyThatIsCurrentInBothHistoriesStaysSo(t *testing.T) {
	l := serving(t)
	l.crash("a")
	l.ok(l.knew("b", "b"))
	l.want("current b, kept c, partial")
	if l.set().Left["a"].Cause != copies.Forgotten {
		t.Errorf("%+v", l.set().Left)
	}

	l = alone(t)
	l.crash("a")
	l.ok(l.knew("b", "b"))
	l.want("current, kept a b c, partial")

	l = serving(t) // a goes on, without what b has written
	l.ok(l.knew("b", "b"))
	l.want("current a, kept b c, partial")
	l.refused(l.overwrite("b", false), "may have writes")
}

// The lost history left no copy behind. But b has booted into the other one and knows nothing, so its data may be as old.
func TestCopyOfANodeThatHasForgottenIsNotReportedAsCurrent(t *testing.T) {
	lost, kept := serving(t), serving(t)
	current := func() []string { return state.Forgot("a", lost.s, kept.s).Current[lost.set().Of] }
	if got := current(); got != nil {
		t.Errorf("nobody has booted, and the report has %v", got)
	}
	kept.ok(state.Command{NodeBoot: &state.NodeBoot{Node: "b", BootID: "after the restore", Replaces: kept.s.Nodes["b"].Incarnation, AllStopped: true}})
	if got := current(); !slices.Equal(got, []string{"a"}) {
		t.Errorf("the report has %v", got)
	}
	kept.ok(state.Command{Forgotten: &state.Forgotten{Node: "b", Lost: state.LostDecisions{Newest: []state.Event{{Name: state.EventGroupMove}}}}})
	if got := current(); got != nil {
		t.Errorf("b has remembered too, and the report has %v", got)
	}
}

// The leader had its majority, and marked the nodes, before it heard that b was restored.
func TestRestoredStandbyGivesUpItsCopyBeforeItsAccount(t *testing.T) {
	l := serving(t)
	if f := state.Disowned(l.s, "b"); f != nil {
		t.Errorf("without a mark: %+v", f)
	}
	l.crash("a")
	l.s, _ = state.Apply(l.s, state.Entry{Index: l.s.Index + 1, Term: era.Next(0, 0), Command: &state.Command{Cold: &state.Cold{Nodes: l.s.NodeNames()}}})
	if f := state.Disowned(l.s, "a"); f != nil {
		t.Errorf("the last primary: %+v", f)
	}
	l.ok(state.Command{Forgotten: state.Disowned(l.s, "b")})
	if !slices.Equal(l.set().Current, []string{"a"}) || l.set().IsKept("b") || state.Disowned(l.s, "b") != nil {
		t.Errorf("%+v", l.set())
	}
}
