package update

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
	rules "github.com/holdfast-ha/holdfast/pkg/maintenance/update"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// witnessRig has the nodes n1 and n2, the witness w, and a group whose condition passes.
func witnessRig(t *testing.T) *rig {
	d := membertest.Definition("n1", "n2", "w")
	d.Nodes[2].Witness = true
	d.Conditions = []cluster.Condition{{Name: "proxy", Processes: []string{"haproxy"}}}
	d.ResourceGroups = []cluster.ResourceGroup{{Name: "web", Nodes: []string{"n1", "n2"}, Conditions: []string{"proxy"}}}
	r := newRigOf(t, d)
	r.report("n1", true)
	r.report("n2", true)
	time.Sleep(10 * time.Second)
	return r
}

func (r *rig) report(node string, passing bool) {
	r.Commit(&state.Command{ConditionState: &state.ConditionState{Node: node, Incarnation: r.Member("n1").View().Node(node).Incarnation,
		Condition: "proxy", Passing: passing}})
}

func (r *rig) loseWitness() {
	r.Commit(&state.Command{Proof: &state.Proof{Node: "w", Incarnation: 1, Kind: state.ProofOperator}})
}

func TestWitnessIsLeftToOperator(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := witnessRig(t)
		reply := r.begin("n1", "/patch")
		if !slices.ContainsFunc(reply.Warnings, func(w string) bool { return strings.Contains(w, "witness w") }) {
			t.Errorf("%+v", reply)
		}
		if u := r.until("success"); r.programs() != "n2 n1" || len(u.Nodes) != 2 {
			t.Errorf("programs on %s: %+v", r.programs(), u)
		}
	})
}

func TestNoNodeRebootsWhileWitnessIsAway(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := witnessRig(t)
		r.exit = rules.RebootNeeded
		r.begin("n1", "/patch")
		for i := 0; i < 100 && r.programs() == ""; i++ {
			time.Sleep(time.Second)
		}
		r.loseWitness()
		u := r.until("failed")
		if r.boots["n2"] != 0 || !strings.Contains(u.Nodes[1].Reason, "the witness w does not answer") {
			t.Errorf("%d boots: %+v", r.boots["n2"], u)
		}
	})
}

func TestUpdateIsRefusedWithoutWitnessOrCondition(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := witnessRig(t)
		r.report("n2", false)
		if why := r.begin("n1", "/patch").Refused; !strings.Contains(why, "condition proxy of group web fails on node n2") {
			t.Errorf("refused: %q", why)
		}
		r.report("n2", true)
		r.loseWitness()
		if why := r.begin("n1", "/patch").Refused; !strings.Contains(why, "the witness w does not answer") {
			t.Errorf("refused: %q", why)
		}
	})
}

func TestUpdateWaitsForConditionOnUpdatedNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := witnessRig(t)
		r.begin("n1", "/patch")
		for i := 0; i < 100 && r.programs() == ""; i++ {
			time.Sleep(time.Second)
		}
		r.report("n2", false)
		time.Sleep(5 * time.Minute)
		if u := r.show("n1"); r.programs() != "n2" || !strings.Contains(u.Waits, "fails on node n2") {
			t.Fatalf("programs on %s: %+v", r.programs(), u)
		}
		r.report("n2", true)
		r.until("success")
	})
}
