package testtool

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/simulate"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
)

func drillCluster() (*api.Status, *cluster.Definition) {
	d := &cluster.Definition{Name: "c", Nodes: []cluster.Node{{Name: "a"}, {Name: "b"}, {Name: "c"}}, Networks: []cluster.Network{{Name: "net1"}},
		ApplicationControllers: []cluster.ApplicationController{{Name: "app", StopScript: "/opt/stop", Monitors: []string{"mon"}}},
		ResourceGroups: []cluster.ResourceGroup{{Name: "g", Nodes: []string{"a", "b"}, FileSystems: []string{"fs"}, Applications: []string{"app"}},
			{Name: "h", Nodes: []string{"b", "a"}, FileSystems: []string{"other"}}}}
	st := &api.Status{Cluster: api.Cluster{Name: "c", Quorum: api.Quorum{Voters: 3, Alive: 3, Needed: 2}}}
	for _, n := range []string{"a", "b", "c"} {
		st.Nodes = append(st.Nodes, api.Node{Name: n, State: api.NodeNormal, Voter: true, Incarnation: 1})
	}
	for g, on := range map[string]string{"g": "a", "h": "b"} {
		st.Groups = append(st.Groups, api.Group{Name: g, Instances: []api.Instance{{Node: on, State: api.GroupOnline}}})
	}
	slices.SortFunc(st.Groups, func(a, b api.Group) int { return strings.Compare(a.Name, b.Name) })
	return st, d
}

// A finding on the group's target node counts if it concerns the group or the node.
func TestDrillObjections(t *testing.T) {
	losses := []simulate.Loss{{Group: "g", On: []string{"a"}, Node: "a", To: []string{"b"}}, {Group: "h", On: []string{"b"}, Node: "b", To: []string{"a"}}}
	for name, tc := range map[string]struct {
		f        api.Finding
		survives bool
		said     bool
	}{
		"its file system there":      {api.Finding{Severity: api.SeverityError, Node: "b", Object: "file_system fs"}, false, true},
		"its monitor, a warning":     {api.Finding{Severity: api.SeverityWarning, Node: "b", Object: "application_monitor mon"}, true, true},
		"its script on all nodes":    {api.Finding{Severity: api.SeverityError, Object: "application_controller app"}, false, true},
		"the node itself":            {api.Finding{Severity: api.SeverityError, Node: "b", Object: "node b"}, false, true},
		"the node itself, a warning": {api.Finding{Severity: api.SeverityWarning, Node: "b", Object: "node b"}, true, false},
		"another group's":            {api.Finding{Severity: api.SeverityError, Node: "b", Object: "file_system other"}, true, false},
		"where it is not going":      {api.Finding{Severity: api.SeverityError, Node: "c", Object: "file_system fs"}, true, false},
		"waived":                     {api.Finding{Severity: api.SeverityError, Node: "b", Object: "file_system fs", Waived: "known"}, true, false},
	} {
		st, d := drillCluster()
		tc.f.Saw = "something"
		r := judgeLosses(st, d, losses, &api.VerifyReport{Findings: []api.Finding{tc.f}})
		i := slices.IndexFunc(r.Cases, func(c DrillCase) bool { return c.Group == "g" })
		if c := r.Cases[i]; c.Survives != tc.survives || r.OK != tc.survives || (len(c.Against) > 0) != tc.said {
			t.Errorf("%s: %+v", name, r)
		}
		if !tc.survives && i != 0 {
			t.Errorf("%s: what does not survive is not first: %+v", name, r)
		}
	}
	st, d := drillCluster()
	if r := judgeLosses(st, d, losses, &api.VerifyReport{Silent: map[string]string{"b": "no answer"}}); r.OK {
		t.Error("a node that could not be looked at is taken for well")
	}
}

// A group that is not running is still listed, although a node failure costs it nothing.
func TestDrillListsOfflineGroup(t *testing.T) {
	st, d := drillCluster()
	g := st.Group("g")
	for i := range g.Instances {
		g.Instances[i].State = api.GroupOffline
	}
	g.Wanted = api.GroupOnline
	r := judgeLosses(st, d, nil, &api.VerifyReport{})
	if text := r.text(console.Wrap); r.OK || !strings.Contains(text, "it does not run now") {
		t.Errorf("%+v\n%s", r, text)
	}
}

// A group that would go to a node where its check fails would not serve there.
func TestDrillCountsFailingConditions(t *testing.T) {
	st, d := drillCluster()
	r := judgeLosses(st, d, []simulate.Loss{
		{Group: "g", On: []string{"a"}, Node: "a", To: []string{"b"}, Failing: []string{"condition proxy fails on b"}},
		{Group: "h", On: []string{"b"}, Node: "b", To: []string{"a"}}}, &api.VerifyReport{})
	if text := r.text(console.Wrap); r.OK || r.Cases[0].Survives || !r.Cases[1].Survives || !strings.Contains(text, "condition proxy fails on b") {
		t.Errorf("%+v\n%s", r, text)
	}
}

func TestPlansLeaveTheWitnessAlone(t *testing.T) {
	_, d := drillCluster()
	d.Nodes[2].Witness = true
	if text := defaultPlan(d); strings.Contains(text, ",c,") || !strings.Contains(text, "NODE_DOWN_TAKEOVER,b,") {
		t.Error(text)
	}
	for _, line := range []string{"NODE_CRASH,c", "RG_MOVE,g,c", "NODE_DOWN_TAKEOVER,c", "NETWORK_DOWN_LOCAL,c,net1"} {
		if _, faults := parsePlan(line, d); len(faults) != 1 || !strings.Contains(faults[0].Message, "c is a witness") {
			t.Errorf("%s: %v", line, faults)
		}
	}
}

func TestPlansAvoidNodesWhereAConditionFails(t *testing.T) {
	st, _ := drillCluster()
	g := st.Group("g")
	g.Nodes, g.Conditions = []string{"a", "b", "c"}, []string{"proxy"}
	st.Conditions = []api.Condition{{Name: "proxy", Nodes: []api.ConditionResult{{Node: "b", State: api.ConditionFails}}}}
	if node, _ := standbyOf(st, g); node != "c" || mayTakeAway(st, "a") != nil {
		t.Errorf("the standby is %q: %v", node, mayTakeAway(st, "a"))
	}
	g.Nodes = g.Nodes[:2]
	if err := mayTakeAway(st, "a"); err == nil || !strings.Contains(err.Error(), "condition proxy fails on b") {
		t.Errorf("the only node that can serve is taken away: %v", err)
	}
	if err := mayTakeAway(st, "b"); err != nil {
		t.Error(err)
	}
}

// All faults of a plan are reported at once, with their lines. A plan cannot contain commands.
func TestPlanFaults(t *testing.T) {
	_, d := drillCluster()
	plan, faults := parsePlan("# a plan\n\nNODE_UP, all, every node, really\nRG_MOVE,g,any\nSERVER_DOWN,ANY,app,/opt/stop,as in PowerHA\nWAIT,3\nnode_down_forced,b,x", d)
	if len(faults) > 0 || len(plan) != 5 || plan[0].comment != "every node, really" || plan[0].String() != "NODE_UP,ALL" || plan[4].line != 7 {
		t.Errorf("%v %+v", faults, plan)
	}
	bad := map[string]string{
		"NODE_UP":                       "needs 1",
		"NODE_UPP,a":                    `did you mean "NODE_UP"`,
		"NODE_DOWN_FORCED,ALL":          `no node "ALL"`,
		"RG_MOVE,gg,ANY":                `no group "gg"`,
		"VG_DOWN,vg":                    "of PowerHA does not exist here",
		"SERVER_DOWN,ANY,app,/bin/rm,x": "is not the stop script",
		"SERVER_DOWN,ANY,app":           "needs 3",
		"NETWORK_DOWN_LOCAL,a,net2,x":   `no network "net2"`,
		"WAIT,0":                        "is not a number of seconds",
	}
	text := strings.Join(slices.Sorted(maps.Keys(bad)), "\n")
	_, faults = parsePlan(text, d)
	if len(faults) != len(bad) {
		t.Fatalf("%d faults of %d: %v", len(faults), len(bad), faults)
	}
	for i, line := range slices.Sorted(maps.Keys(bad)) {
		if f := faults[i]; f.Line != i+1 || !strings.Contains(f.Message, bad[line]) {
			t.Errorf("%s: %+v", line, f)
		}
	}
	if _, faults := parsePlan("# nothing\n", d); len(faults) != 1 {
		t.Error("an empty plan is a plan")
	}
}

func TestDefaultPlanParses(t *testing.T) {
	_, d := drillCluster()
	d.Dependencies = []cluster.Dependency{{Parent: "g", Child: "h"}}
	text := defaultPlan(d)
	if _, faults := parsePlan(text, d); len(faults) > 0 {
		t.Errorf("%v in\n%s", faults, text)
	}
	if strings.Contains(text, "RG_MOVE") || strings.Contains(text, "CRASH") || !strings.Contains(text, "SERVER_DOWN,ANY,app,-") || !strings.Contains(text, "NODE_DOWN_TAKEOVER,c") {
		t.Error(text)
	}
}
