package health

import (
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

func TestCausesGroupProblems(t *testing.T) {
	st := &api.Status{Nodes: []api.Node{{Name: "n1", Voter: true}, {Name: "n10", Voter: true}},
		Groups: []api.Group{{Name: "a", Recovery: &api.Recovery{}}, {Name: "b", Recovery: &api.Recovery{Again: true}}}}
	down := func(node string) api.Problem {
		return api.Problem{Code: "node_down", Severity: api.SeverityWarning, Object: node, Node: node}
	}
	group := func(code, name, node, why string) api.Problem {
		return api.Problem{Code: code, Severity: api.SeverityError, Object: name, Group: name, Node: node, Why: why}
	}
	network := func(name, node string) api.Problem {
		return api.Problem{Code: "network_down", Severity: api.SeverityWarning, Object: name, Node: node}
	}
	votes := api.Problem{Code: "quorum_risk", Severity: api.SeverityWarning, Object: "votes"}
	obstacles := map[string][2][]api.Obstacle{ // of a and b
		"two crashes":                      {{{Class: aNode, Name: "n10"}}},
		"a failed start has its own cause": {{{Class: aNode, Name: "n1"}}, {{Class: aNode, Name: "n1"}}},
		"a child and its parent":           {nil, {{Class: aGroup, Name: "a"}}},
		"groups that name each other":      {{{Class: aGroup, Name: "b"}}, {{Class: aGroup, Name: "a"}}},
		"networks":                         {{{Class: aNetwork, Name: "lan"}}},
	}
	for _, tc := range []struct {
		name     string
		problems []api.Problem
		want     string
	}{
		{"a crash", []api.Problem{group("group_unknown", "a", "n1", ""), group("group_unknown", "b", "n1", ""), down("n1"), votes}, "n1+a+b+votes"},
		{"two crashes", []api.Problem{group("group_nowhere", "a", "", "n10: it is down"), down("n1"), down("n10"), votes}, "n10+a n1+votes"},
		{"a failed start has its own cause", []api.Problem{group("group_recovering", "a", "", "n1 failed"),
			group("group_recovering", "b", "", "it failed on n1"), down("n1")}, "b n1+a"},
		{"a child and its parent", []api.Problem{group("group_nowhere", "b", "", "its parent a is not online"), group("group_error", "a", "n1", "")}, "a+b"},
		{"groups that name each other", []api.Problem{group("group_nowhere", "a", "", "b"), group("group_nowhere", "b", "", "a")}, "b+a"},
		{"networks", []api.Problem{group("group_nowhere", "a", "", "n1: lan is down"), network("lan", "n1"), network("lan", "n10"), network("san", "n1")},
			"lan+a+lan san"},
		{"the same reason", []api.Problem{group("group_error", "a", "n1", "no disk"), group("group_error", "b", "n1", "no disk"),
			group("group_error", "c", "n1", "no script")}, "a+b c"},
	} {
		st.Groups[0].Obstacles, st.Groups[1].Obstacles = obstacles[tc.name][0], obstacles[tc.name][1]
		var got []string
		for _, c := range Causes(st, tc.problems) {
			names := c.Root.Object
			for _, p := range c.Effects {
				names += "+" + p.Object
			}
			got = append(got, names)
		}
		if strings.Join(got, " ") != tc.want {
			t.Errorf("%s: got %v, want %s", tc.name, got, tc.want)
		}
	}
}

// An address conflict hid behind the advice to check a firewall.
func TestAddressConflictComesBeforeItsConsequence(t *testing.T) {
	st := &api.Status{Concerns: []api.Problem{{Code: "service_unreachable", Severity: api.SeverityWarning, Group: "a"},
		{Code: "address_conflict", Severity: api.SeverityWarning, Group: "a"}}}
	st.Cluster.Leader, st.Cluster.Quorum.Have, st.Cluster.AgeSeconds = "n1", true, new(0.0)
	st.Cluster.State, st.Nodes = api.ClusterStable, []api.Node{{Name: "n1"}}
	if v := Judge(st); v.Problems[0].Code != "address_conflict" {
		t.Errorf("%+v", v.Problems)
	}
	if got := Causes(st, st.Concerns); len(got) != 1 || got[0].Root.Code != "address_conflict" {
		t.Errorf("%+v", got)
	}
}

func TestEntryNamesEachResourceOfOneGroup(t *testing.T) {
	st := &api.Status{Nodes: []api.Node{{Name: "n1"}}, Groups: []api.Group{{Name: "g", Resources: []api.Resource{{Name: "avg"}, {Name: "bvg"}}}}}
	var problems []api.Problem
	for _, name := range []string{"avg", "bvg"} {
		problems = append(problems, api.Problem{Code: "resource_unknown", Severity: api.SeverityWarning, Class: "volume_group", Object: name,
			Group: "g", Node: "n1", What: "volume_group " + name + " of g cannot be checked on n1", Why: "lsvg fails"})
	}
	if got := Entries(st, problems); len(got) != 1 || got[0].Root.What != "volume_group avg of g cannot be checked on n1; likewise bvg" {
		t.Errorf("got %+v", got)
	}
}
