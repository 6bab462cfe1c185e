package cluster

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// did returns the group's resources that the machine has acquired and released since the mark, in order: "+fs -fs".
func (l *ledger) did(machine, group string, mark int) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	var out []string
	for _, line := range l.journal[min(mark, len(l.journal)):] {
		var at float64
		var who, verb, what, rest string
		if n, _ := fmt.Sscan(line, &at, &who, &verb, &what, &rest); n < 4 || who != machine {
			continue
		}
		if verb == "gives" {
			what = rest // gives up NAME
		}
		if name, ok := strings.CutPrefix(what, group+"_"); ok {
			out = append(out, map[string]string{"takes": "+", "gives": "-"}[verb]+name)
		}
	}
	return strings.Join(out, " ")
}

func (l *ledger) mark() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.journal)
}

// A group acquires its resources in its configured order and releases them in reverse, both on command and after a
// crash. If a step fails, the earlier steps are undone in reverse order too, and the group moves to the next node.
func TestResourceOrderWithinGroup(t *testing.T) {
	for order, want := range map[string]string{
		"": "+ip +fs +app", ", after: {GROUP_ip: [GROUP_app]}": "+fs +app +ip", ", serial: [GROUP_app, GROUP_ip, GROUP_fs]": "+app +ip +fs",
	} {
		inBubble(t, options{seed: 41, groups: []string{"g1 n1 n2 n3"}, order: order, fence: true}, func(r *rig) {
			if got := r.ledger.did("n1", "g1", 0); got != want {
				t.Errorf("%q: at the start %q, wanted %q", order, got, want)
			}
			steps := strings.Fields(want)
			var back []string
			for _, s := range slices.Backward(steps) {
				back = append(back, strings.Replace(s, "+", "-", 1))
			}
			mark := r.ledger.mark()
			r.do(api.Request{Op: api.OpMove, Groups: []string{"g1"}, Node: "n2"})
			r.await(10*time.Second, "g1 has moved", func() bool { return r.holder("g1") == "n2" && r.settled() })
			if got := r.ledger.did("n1", "g1", mark); got != strings.Join(back, " ") {
				t.Errorf("%q: released as %q, wanted %q", order, got, strings.Join(back, " "))
			}
			if got := r.ledger.did("n2", "g1", mark); got != want {
				t.Errorf("%q: moved as %q, wanted %q", order, got, want)
			}

			// The last step fails on n1, so the start is undone there and the group moves to n3.
			last := strings.TrimPrefix(steps[2], "+")
			r.snag(&snag{node: "n1", op: "start", resource: "g1_" + last, err: errors.New("it does not want to")}, 0)
			mark = r.ledger.mark()
			r.machines["n2"].crash()
			r.await(20*time.Second, "g1 has gone on", func() bool { return r.holder("g1") == "n3" })
			undone := strings.Join([]string{steps[0], steps[1], back[1], back[2]}, " ")
			if got := r.ledger.did("n1", "g1", mark); got != undone {
				t.Errorf("%q: after the failed step %q, wanted %q", order, got, undone)
			}
			if got := r.ledger.did("n3", "g1", mark); got != want {
				t.Errorf("%q: after the failure elsewhere %q, wanted %q", order, got, want)
			}
		})
	}
}
