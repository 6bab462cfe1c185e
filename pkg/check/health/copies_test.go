package health

import (
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// replicated gives app_rg, which runs on node1, a standby with a current copy on node2.
func replicated(st *api.Status) *api.Group {
	g := &st.Groups[0]
	g.Nodes, g.Instances[1].Secondary = []string{"node1", "node2"}, api.GroupOnline
	g.Copies = &api.Copies{Class: "application_controller", Resource: "pg", Synchronous: true, Version: 4, Primary: "node1",
		Nodes: []api.Copy{{Node: "node1", State: api.CopyCurrent}, {Node: "node2", State: api.CopyCurrent, Standby: api.StandbyRunning}}}
	return g
}

// behind is like replicated, but node2 was left behind an hour ago.
func behind(st *api.Status, copyState, standby, secondary string) *api.Group {
	g := replicated(st)
	g.Copies.Nodes[1] = api.Copy{Node: "node2", State: copyState, Standby: standby, Since: new(noon.Add(-time.Hour)), Ends: true}
	g.Instances[1].Secondary = secondary
	return g
}

// onlyStale ends the group on node1, which has the only current copy.
func onlyStale(st *api.Status, node1 string) *api.Group {
	g := behind(st, api.CopyStale, api.StandbyRunning, "")
	offline(g)
	st.Nodes[0].State, g.Copies.Nodes[0].Standby, g.Copies.Until = node1, api.StandbyUnknown, new(noon.Add(-time.Minute))
	return g
}

func unnamed(st *api.Status) *api.Group {
	g := onlyStale(st, api.NodeNormal)
	g.Copies.Nodes[0].State, g.Copies.Nodes[1].State, g.Copies.New = api.CopyNone, api.CopyNone, true
	return g
}

const (
	explainApp = "clmgr explain app_rg"
	acceptLoss = "clmgr confirm data_loss app_rg NODE=node2"
)

var copyScenarios = []scenario{
	{"current standby", func(st *api.Status) { replicated(st) }, api.SeverityOK, "", "All is well", ""},
	{"standby catches up", func(st *api.Status) { behind(st, api.CopyStale, api.StandbyRunning, api.GroupAcquiring) }, api.SeverityWarning, "one_copy",
		"only node1 has a current copy of app_rg, so its failure stops the group", explainApp},
	{"current copy without a standby", func(st *api.Status) { behind(st, api.CopyCurrent, api.StandbyUnknown, "") }, api.SeverityWarning, "one_copy",
		"no standby of app_rg is ready", explainApp},
	{"standby stopped", func(st *api.Status) {
		behind(st, api.CopyStale, api.StandbyStopped, "")
		st.Nodes[1].State = api.NodeOffline
	},
		api.SeverityWarning, "one_copy", "only node1 has a current copy", "clmgr online node node2"},
	{"standby failed", func(st *api.Status) { behind(st, api.CopyStale, api.StandbyFailed, api.GroupError) }, api.SeverityWarning, "one_copy",
		"(and 1 more problem)", explainApp},
	{"the last copy counts as current, but its standby has failed", func(st *api.Status) {
		onlyStale(st, api.NodeDead).Copies.Nodes[1] = api.Copy{Node: "node2", State: api.CopyCurrent, Standby: api.StandbyFailed}
	}, api.SeverityError, "group_nowhere", "its standby on node2 has failed, and node1 is down", acceptLoss},
	{"standby of a stopped group failed", func(st *api.Status) {
		g := behind(st, api.CopyCurrent, api.StandbyFailed, api.GroupError)
		offline(g)
		g.Wanted = api.GroupOffline
	}, api.SeverityWarning, "standby_failed", "the standby of app_rg has failed on node2", explainApp},
	{"standby of a stopped group was promoted by hand", func(st *api.Status) {
		g := behind(st, api.CopyCurrent, api.StandbyFailed, api.GroupError)
		offline(g)
		g.Wanted, g.Copies.Dispute = api.GroupOffline, &api.Dispute{Node: "node2", What: "node2 runs as a primary", Advice: "Choose", Command: acceptLoss}
	}, api.SeverityError, "copy_apart", "app_rg cannot be started, because node2 runs as a primary", acceptLoss},
	{"promotion after a failure does not end", func(st *api.Status) {
		g := replicated(st)
		offline(g)
		g.Recovery, g.Instances[1].State, g.Instances[1].Since = &api.Recovery{Why: "node1 failed"}, api.GroupAcquiring, new(noon.Add(-75*time.Second))
	}, api.SeverityError, "group_recovering", "app_rg serves no clients", explainApp},
	{"kept copy of a stopped group", func(st *api.Status) {
		g := behind(st, api.CopyKept, api.StandbyFailed, api.GroupError)
		offline(g)
		g.Wanted = api.GroupOffline
	}, api.SeverityWarning, "copy_kept", "the copy of app_rg on node2 is kept", "clmgr discard copy app_rg NODE=node2"},
	{"primary after a forced configuration", func(st *api.Status) {
		behind(st, api.CopyStale, api.StandbyUnknown, "").Copies.Nodes[0].State = api.CopyStale
	}, api.SeverityWarning, "one_copy", "no copy of app_rg is known to be current", "clmgr confirm data_loss app_rg NODE=node1"},
	{"only the stale node lives", func(st *api.Status) { onlyStale(st, api.NodeDead) }, api.SeverityError, "group_nowhere",
		"app_rg is offline, because only node1 has the newest data", acceptLoss},
	{"only a half copy lives", func(st *api.Status) { onlyStale(st, api.NodeDead).Copies.Nodes[1].Partial = true }, api.SeverityError, "group_nowhere",
		"only node1 has the newest data", explainApp},
	{"current node is merely stopped", func(st *api.Status) { onlyStale(st, api.NodeOffline) }, api.SeverityError, "group_nowhere",
		"only node1 has the newest data", "clmgr online node node1"},
	{"no source", func(st *api.Status) { unnamed(st) }, api.SeverityError, "group_nowhere", "no node has been named as the source",
		"clmgr online resource_group app_rg NODE=node1"},
	{"mirror not formatted", func(st *api.Status) { unnamed(st).Copies.Class = Mirror }, api.SeverityError, "group_nowhere", "is not formatted",
		"clmgr format mirrored_disk pg"},
	{"wrong first source", func(st *api.Status) {
		g := onlyStale(st, api.NodeNormal)
		g.Copies.New, g.Copies.Nodes[0].Standby = true, api.StandbyFailed
	}, api.SeverityError, "group_nowhere", "its source node1 is not ready", "clmgr online resource_group app_rg NODE=node2"},
}

func TestCommandsThatGiveUpDataAreRisky(t *testing.T) {
	for _, s := range copyScenarios {
		st := well()
		s.happens(st)
		for _, p := range Judge(st).Problems {
			destroys := strings.Contains(p.Command, " data_loss ") || strings.Contains(p.Command, " discard ") || strings.Contains(p.Command, " format ")
			if destroys != p.Risky {
				t.Errorf("%s: %+v", s.name, p)
			}
		}
	}
}

func TestExplanationSaysWhatWouldBeLost(t *testing.T) {
	st := well()
	g := onlyStale(st, api.NodeDead)
	g.Copies.Synchronous = false
	got := LocalTimes(strings.Join(DataSentences(st, g), "\n"), time.UTC, noon)
	for _, want := range []string{"the copy on node2 ends at 11:00:00. node1 went on without it until 11:59:00", Asynchronous} {
		if !strings.Contains(got, want) {
			t.Errorf("%q is missing:\n%s", want, got)
		}
	}
}

func TestMissingStandbyFollowsFromItsNode(t *testing.T) {
	st := well()
	g := behind(st, api.CopyStale, api.StandbyUnknown, "")
	st.Groups, st.Nodes[1].State, g.NoTakeover = st.Groups[:1], api.NodeDead, &api.NoTakeover{Node: "node1", Why: "node2 is down"}
	causes := Causes(st, Judge(st).Problems)
	if len(causes) != 1 || causes[0].Root.Code != "node_down" || len(causes[0].Effects) != 1 || causes[0].Effects[0].Code != "one_copy" {
		t.Errorf("%+v", causes)
	}
}

func TestDiscardIsNotAdvisedWhileSourceIsInDoubt(t *testing.T) {
	st := well()
	g := onlyStale(st, api.NodeNormal)
	g.Copies.Nodes[0].Standby, g.Copies.Nodes[1].State = api.StandbyFailed, api.CopyKept
	for _, p := range Judge(st).Problems {
		if strings.Contains(p.Command, "discard") {
			t.Errorf("%+v", p)
		}
	}
}

// A former primary stays stopped for its unlogged rows.
func TestCopySaysThatItsServerStaysStopped(t *testing.T) {
	g := &api.Group{Copies: &api.Copies{Nodes: []api.Copy{{Node: "a", State: api.CopyCurrent, Standby: api.StandbyRunning, Detail: "it stays stopped"}}}}
	if got := CopyIs(&api.Status{}, g, "a"); got != "it stays stopped; its copy is current" {
		t.Error(got)
	}
}
