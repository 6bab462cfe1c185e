package update

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// askTurn asks with force, because the rig has no votes. It returns the refusal.
func (r *rig) askTurn(leader, node string) string {
	r.t.Helper()
	reply, err := r.nodes[leader].StartTurn(r.t.Context(), api.Caller{User: "root"}, api.Request{Node: node, Force: true})
	if err != nil {
		r.t.Fatal(err)
	}
	return reply.Refused
}

func TestTurnAndUpdateExcludeEachOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, "n1", "n2", "n3")
		r.exit = 7
		r.begin("n1", "/patch")
		for _, leader := range []string{"n1", "n3"} {
			r.Lead(leader)
			if why := r.askTurn(leader, "n1"); !strings.Contains(why, "a rolling update is under way") {
				t.Errorf("a turn during an update, under %s: %q", leader, why)
			}
		}
		r.until("failed")
		if why := r.askTurn("n3", "n2"); why != "" {
			t.Fatalf("a turn after the update has failed: %q", why)
		}
		resumed, err := r.nodes["n3"].Resume(t.Context(), api.Caller{}, api.Request{})
		for _, why := range []string{resumed.Refused, r.begin("n3", "/other").Refused} {
			if err != nil || !strings.Contains(why, "root has the turn for the maintenance of n2") {
				t.Errorf("an update during a turn: %q, %v", why, err)
			}
		}
	})
}

func TestTurnAndUpdateThatBeginTogether(t *testing.T) {
	for range 20 {
		synctest.Test(t, func(t *testing.T) {
			r := newRig(t, "n1", "n2", "n3")
			time.Sleep(10 * time.Second)
			refusals := make(chan string)
			go func() { refusals <- r.askTurn("n1", "n2") }()
			go func() { refusals <- r.begin("n1", "/patch").Refused }()
			if a, b := <-refusals, <-refusals; (a == "") == (b == "") {
				t.Errorf("exactly one should be refused: %q, %q", a, b)
			}
		})
	}
}
