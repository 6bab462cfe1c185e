package state

import (
	"bytes"
	"math/rand/v2"
	"testing"
)

// A draft begins with the state of the log, which others read meanwhile.
func TestDraftEndsLikeApplyAndLeavesItsOriginAlone(t *testing.T) {
	w := &randomWorld{log: newLog(t, three()), r: rand.New(rand.NewPCG(1, 7))}
	w.up("n1", "n2", "n3")
	for round := range 40 {
		origin, plain, draft := w.s, mustEncode(t, w.s), Draft{State: w.s}
		for range 25 {
			c := w.random()
			e := Entry{Index: w.s.Index + 1, Term: w.s.Term, Command: &c}
			if next, res := Apply(w.s, e); res.Refused == "" {
				w.s = next
			}
			draft.Apply(e)
		}
		if !bytes.Equal(mustEncode(t, draft.State), mustEncode(t, w.s)) {
			t.Fatalf("round %d: the draft has come to another state", round)
		}
		if !bytes.Equal(mustEncode(t, origin), plain) {
			t.Fatalf("round %d: the draft has changed the state that it began with", round)
		}
	}
}
