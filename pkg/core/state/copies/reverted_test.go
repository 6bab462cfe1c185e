package copies_test

import (
	"slices"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/era"
)

func TestCopyOfRestoredNodeYieldsToAnother(t *testing.T) {
	for _, c := range []struct {
		name           string
		begin          func(*testing.T) *log
		restored, want []string
		runs           []string // on a
	}{
		{"the standby", serving, []string{"b"}, []string{"a"}, nil},
		{"the primary", serving, []string{"a"}, []string{"b"}, nil},
		{"a primary that still runs", serving, []string{"a"}, []string{"a", "b"}, []string{"db"}},
		{"both", serving, []string{"a", "b"}, []string{"a", "b"}, nil},
		{"the only current one", alone, []string{"a"}, []string{"a"}, nil},
	} {
		l := c.begin(t)
		l.s, _ = state.Apply(l.s, state.Entry{Index: l.s.Index + 1, Term: era.Next(0, 0),
			Command: &state.Command{Cold: &state.Cold{Nodes: l.s.NodeNames(), Restored: c.restored}}})
		l.ok(state.Command{Account: &state.Account{Node: "a", Era: l.s.Era, Runs: c.runs}})
		l.ok(state.Command{Account: &state.Account{Node: "b", Era: l.s.Era}})
		if got := l.set().Current; !slices.Equal(got, c.want) {
			t.Errorf("%s: current are %v, want %v", c.name, got, c.want)
		}
	}
}
