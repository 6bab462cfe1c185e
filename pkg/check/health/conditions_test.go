package health

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// proxied makes node3 a witness, and gives app_rg a condition that passes on both nodes.
func proxied(st *api.Status) *api.Condition {
	st.Nodes[2].Witness, st.Groups[0].Conditions = true, []string{"proxy"}
	st.Conditions = []api.Condition{{Name: "proxy", Kind: api.ConditionProcess, Checks: []string{"haproxy"}, IntervalSeconds: 2, Groups: []string{"app_rg"},
		Nodes: []api.ConditionResult{{Node: "node1", State: api.ConditionPasses}, {Node: "node2", State: api.ConditionPasses}}}}
	st.Groups[0].Nodes, st.Groups[1].Nodes = []string{"node1", "node2"}, []string{"node1", "node2"}
	return &st.Conditions[0]
}

func fails(c *api.Condition, ago time.Duration, nodes ...string) *api.Condition {
	for _, node := range nodes {
		*c.On(node) = api.ConditionResult{Node: node, State: api.ConditionFails, Since: new(noon.Add(-ago)), Reason: "haproxy does not run"}
	}
	return c
}

const queryProxy = "clmgr query condition proxy"

var conditionScenarios = []scenario{
	{"two nodes and a witness", func(st *api.Status) { proxied(st) }, api.SeverityOK, "",
		"All is well: 2 of 2 groups online, 2 of 2 nodes up, the witness answers, one more failure is survived", ""},
	{"witness away", func(st *api.Status) { proxied(st); st.Nodes[2].State, st.Cluster.Quorum.Alive = api.NodeDead, 2 }, api.SeverityWarning, "witness_down",
		"the witness node3 does not answer, so the failure of a node would now stop all groups", "clmgr query node node3"},
	{"witness cut off", func(st *api.Status) {
		proxied(st)
		st.Cluster.LocalNode, st.Cluster.AgeSeconds, st.Cluster.Quorum.Unheard = "node3", new(20.0), []string{"node1", "node2"}
	}, api.SeverityUnknown, "no_quorum", "the witness node3 has no connection", "clmgr check -v"},
	{"services stopped beside a witness", func(st *api.Status) {
		fails(proxied(st), time.Minute, "node1", "node2")
		st.Nodes[0].State, st.Nodes[1].State = api.NodeOffline, api.NodeOffline
		offline(&st.Groups[0])
		offline(&st.Groups[1])
	}, api.SeverityWarning, "cluster_stopped", "cluster services are stopped on all nodes", "clmgr online cluster"},
	{"condition fails on the standby", func(st *api.Status) { fails(proxied(st), time.Minute, "node2") }, api.SeverityWarning, "condition_failed",
		"condition proxy fails on node2, so app_rg cannot move there", queryProxy},
	{"leader check fails on the standby", func(st *api.Status) {
		c := fails(proxied(st), time.Minute, "node2")
		c.Kind, c.Required = api.ConditionScript, true
	}, api.SeverityOK, "condition_selects", "2 of 2 groups online", queryProxy},
	{"condition has just failed on the holder", func(st *api.Status) { fails(proxied(st), time.Second, "node1") }, api.SeverityWarning, "condition_unmet",
		"where app_rg runs; a move follows", queryProxy},
	{"condition has just failed beside one that fails everywhere", func(st *api.Status) {
		router := *fails(proxied(st), time.Minute, "node1", "node2")
		router.Name, router.Kind = "router", api.ConditionPing
		fails(proxied(st), time.Second, "node1")
		st.Conditions, st.Groups[0].Conditions = append(st.Conditions, router), []string{"proxy", "router"}
	}, api.SeverityWarning, "condition_unmet", "where app_rg runs; a move follows", queryProxy},
	{"group does not leave a failed condition", func(st *api.Status) { fails(proxied(st), time.Minute, "node1") }, api.SeverityError, "condition_unmet",
		"where app_rg runs; the service is probably down", "clmgr explain app_rg"},
	{"condition fails everywhere", func(st *api.Status) { fails(proxied(st), time.Second, "node1", "node2") }, api.SeverityError, "condition_unmet",
		"fails on every running node, so app_rg stays on node1; the service is probably down", queryProxy},
	{"ping fails everywhere", func(st *api.Status) { fails(proxied(st), time.Minute, "node1", "node2").Kind = api.ConditionPing }, api.SeverityWarning,
		"condition_unmet", "fails on every running node, so app_rg stays on node1", queryProxy},
	{"required condition fails everywhere", func(st *api.Status) {
		fails(proxied(st), time.Minute, "node1", "node2").Required = true
		offline(&st.Groups[0])
	}, api.SeverityError, "group_nowhere", "Problem: app_rg is offline, because its required condition proxy passes on no node", queryProxy},
	{"condition of a stopped group fails", func(st *api.Status) {
		fails(proxied(st), time.Minute, "node1", "node2").Required = true
		offline(&st.Groups[0])
		st.Groups[0].Wanted = api.GroupOffline
	}, api.SeverityOK, "group_offline", "No problems", "clmgr online resource_group app_rg"},
	{"first check on its way", func(st *api.Status) { r := proxied(st).On("node2"); r.State, r.Awaited = api.ConditionUnknown, true }, api.SeverityOK,
		"condition_awaited", "In progress: condition proxy is being checked", queryProxy},
	{"condition stays unknown", func(st *api.Status) { proxied(st).On("node2").State = api.ConditionUnknown }, api.SeverityWarning, "condition_unknown",
		"it is not known whether condition proxy passes on node2", "clmgr view log clstrmgr.debug"},
	{"groups that should be apart share a node", together, api.SeverityWarning, "groups_together",
		"app_rg and db_rg should run apart, but both run on node1", "clmgr explain db_rg"},
	{"an operator has moved them together", func(st *api.Status) { together(st); st.Groups[0].Override = &api.Override{Node: "node1"} },
		api.SeverityWarning, "groups_together", "app_rg and db_rg should run apart, but both run on node1", "clmgr unset priority app_rg"},
	{"a new dependency finds two groups on one node", func(st *api.Status) {
		together(st)
		st.Groups[0].ApartFrom, st.Groups[1].ApartFrom = nil, nil
		st.Dependencies = []api.Dependency{{Kind: api.OnOtherNodes, Groups: []string{"app_rg", "db_rg"}}}
	}, api.SeverityWarning, "groups_together", "app_rg and db_rg must run apart, but both still run on node1", "clmgr explain db_rg"},
}

func together(st *api.Status) {
	proxied(st)
	st.Groups[0].ApartFrom, st.Groups[1].ApartFrom = []string{"db_rg"}, []string{"app_rg"}
	st.Groups[1].Instances = slices.Clone(st.Groups[0].Instances)
}

func TestFailedConditionCountsForItsGroupAndNodeOnly(t *testing.T) {
	st := well()
	fails(proxied(st), time.Minute, "node2")
	st.Groups[0].NoTakeover = &api.NoTakeover{Node: "node1", Why: "proxy has failed on node2", Command: queryProxy} // it would only repeat that
	st.Groups[0].Obstacles = []api.Obstacle{{Class: aCondition, Name: "proxy"}}
	v := Judge(st)
	for s, want := range map[subject]int{{aGroup, "app_rg"}: 1, {aNode, "node2"}: 1, {aCondition, "proxy"}: 1, {aGroup, "db_rg"}: 0, {aNode, "node1"}: 0} {
		if got := v.About(s.class, s.name); len(got) != want {
			t.Errorf("about %v: %+v", s, got)
		}
	}
	if p := v.Problems[0]; p.Why != "on node2: haproxy does not run" || !strings.HasPrefix(p.Advice, "Start haproxy on node2") {
		t.Errorf("%+v", p)
	}
}

func TestDeadNodeExplainsUnknownConditionAndSharedNode(t *testing.T) {
	st := well()
	together(st)
	st.Nodes[1].State, st.Conditions[0].Nodes[1].State = api.NodeDead, api.ConditionUnknown
	v := Judge(st)
	if causes := Causes(st, v.Problems); len(v.Problems) != 2 || len(causes) != 1 || causes[0].Root.Code != "node_down" {
		t.Errorf("%+v", causes)
	}
}

func TestSingleNodeWithWitnessMissesNoVote(t *testing.T) {
	st := well()
	st.Nodes, st.Groups, st.Cluster.Quorum = st.Nodes[:2], nil, api.Quorum{Have: true, Voters: 1, Needed: 1, Alive: 1}
	st.Nodes[1].Witness, st.Nodes[1].Voter = true, false
	if v := Judge(st); len(v.Problems) > 0 {
		t.Errorf("%+v", v.Problems)
	}
}
