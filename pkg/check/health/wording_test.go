package health

import (
	"fmt"
	"slices"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/problem/problemtest"
)

// outcome lists all that a program could decide by.
func outcome(st *api.Status) string {
	v := Judge(st)
	out := fmt.Sprintln(v.Severity, v.AllIsWell())
	for _, c := range Causes(st, v.Problems) {
		for _, p := range append([]api.Problem{c.Root}, c.Effects...) {
			out += fmt.Sprintf("%s %s %s %s %s %v %v %s; ", p.Code, p.Severity, p.Class, p.Object, p.Node, GroupsOf(st, &p), p.Risky, p.Command)
		}
		out += "\n"
	}
	return out
}

// Each scenario also meets a dead node, which other problems may follow from.
func TestWordingChangesNoOutcome(t *testing.T) {
	for _, s := range slices.Concat(scenarios, conditionScenarios, copyScenarios) {
		for _, dead := range []string{"", "node1", "node2"} {
			for _, findings := range [][]api.Problem{nil, {}} { // from a released daemon, and from today's
				st := well()
				s.happens(st)
				if n := st.Node(dead); n != nil {
					n.State = api.NodeDead
				}
				st.Cluster.Findings = findings
				want := outcome(st)
				restore := problemtest.Garble()
				got := outcome(st)
				restore()
				if got != want {
					t.Errorf("%s, with %q dead:\n%swant:\n%s", s.name, dead, got, want)
				}
			}
		}
	}
}

func TestObstaclesGroupProblemsWhateverTheReasonSays(t *testing.T) {
	for obstacle, want := range map[api.Obstacle]string{{Class: aNode, Name: "node3"}: "node_down", {Class: aNetwork, Name: "net1"}: "network_down",
		{Class: aNetwork, Name: "node3"}: "no_takeover"} {
		st := well()
		st.Cluster.Findings, st.Nodes[2].State, st.Nodes[1].Networks[0].State = []api.Problem{}, api.NodeDead, api.Down
		for i := range st.Groups {
			st.Groups[i].NoTakeover, st.Groups[i].Obstacles = &api.NoTakeover{Node: "node1", Why: "node3 net1"}, []api.Obstacle{obstacle}
		}
		got := "no_takeover"
		for _, c := range Causes(st, Judge(st).Problems) {
			if slices.ContainsFunc(c.Effects, func(p api.Problem) bool { return p.Code == "no_takeover" }) {
				got = c.Root.Code
			}
		}
		if got != want {
			t.Errorf("%v: the root is %s, want %s", obstacle, got, want)
		}
	}
}
