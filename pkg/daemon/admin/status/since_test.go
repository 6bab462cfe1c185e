package status

import (
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
)

// Several callers read the timeIndex, and one may have an older view. Times that have left the history must stay known.
func TestOlderViewKeepsKnownTimes(t *testing.T) {
	at := time.Date(2026, 1, 5, 9, 0, 0, 0, time.UTC)
	note := func(s *state.State) *state.State {
		next, _ := state.Apply(s, state.Entry{Index: s.Index + 1, Term: 1, Command: &state.Command{At: at, Note: &state.Note{Event: "node_up", Sentence: "s"}}})
		return next
	}
	s := note(state.New())
	first, b := s.Index, timeIndex{}
	b.read(s)
	older := s
	for range 2000 {
		older, s = s, note(s)
		b.read(s)
	}
	b.read(older)
	b.read(s)
	if got := b.of(first); got == nil || !got.Equal(at) {
		t.Errorf("the time of the first entry is %v", got)
	}
}
