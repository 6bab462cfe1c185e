package define

import (
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/conditions"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/resource/monitor"
)

// processTable stands in for the processes of a node, and counts the searches.
type processTable struct {
	running  []string
	searches *atomic.Int32
}

func (p processTable) Find(s monitor.Search) (monitor.Presence, error) {
	p.searches.Add(1)
	if slices.Contains(p.running, s.Names[0]) {
		return monitor.Presence{}, nil
	}
	return monitor.Presence{Missing: "process " + s.Names[0] + " is not running"}, nil
}

// runningWeb returns n1 of a cluster in which web runs on n1, with the required condition proxy and the optional
// condition extra. haproxy runs on all nodes, nginx only on n2, and extra fails everywhere.
func runningWeb(t *testing.T) (*Definitions, *atomic.Int32) {
	t.Helper()
	c, searches := membertest.New(t, "n1", "n2", "n3"), new(atomic.Int32)
	d := membertest.Definition("n1", "n2", "n3")
	d.Conditions = []cluster.Condition{{Name: "proxy", Processes: []string{"haproxy"}, Required: true}, {Name: "extra", Processes: []string{"absent"}}}
	d.ResourceGroups = []cluster.ResourceGroup{
		{Name: "web", Nodes: []string{"n1", "n2"}, Conditions: []string{"proxy", "extra"}},
		{Name: "cache", Nodes: []string{"n1", "n2"}, Startup: cluster.OnlineOnAllAvailable}}
	d.Defaults()
	c.Found(d)
	s := *c.Member("n1").View()
	s.Nodes, s.Groups = map[string]*state.Node{}, map[string]*state.Group{
		"cache": {Name: "cache", Offline: true, Phase: state.PhaseParked},
		"web": {Name: "web", Phase: state.PhaseActive, Generation: 1,
			Instances: map[string]*state.Instance{"n1": {State: state.Online, Held: true, Incarnation: 1, Generation: 1}}}}
	for name, running := range map[string][]string{"n1": {"haproxy"}, "n2": {"haproxy", "nginx"}, "n3": nil} {
		conditions.New(c.Member(name), conditions.Checker{Processes: processTable{running, searches}})
		n := *c.Member("n1").View().Nodes[name]
		n.Services, n.UpSince, n.Armed = state.ServicesOn, 1, &lease.Armed{Class: lease.Independent, Mode: "a"}
		n.Conditions = map[string]state.ConditionResult{"proxy": {Passing: true}, "extra": {Sentence: "process absent is not running"}}
		s.Nodes[name] = &n
	}
	c.Show(&s)
	return New(c.Member("n1"), Needs{ClusterName: "c", SnapshotDir: t.TempDir(), KeepVolumeIDs: func(_, _ *cluster.Definition) error { return nil }}), searches
}

func (defs *Definitions) edited(t *testing.T, edit func(*cluster.Definition)) string {
	t.Helper()
	d := defs.View().Definition.Clone()
	edit(d)
	b, err := config.EncodeCluster(d)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

func gaining(c cluster.Condition) func(*cluster.Definition) {
	return func(d *cluster.Definition) {
		d.Conditions, d.Group("web").Conditions = append(d.Conditions, c), []string{c.Name}
	}
}

func TestConditionIsTriedBeforeRunningGroupGainsIt(t *testing.T) {
	for name, c := range map[string]struct {
		edit           func(*cluster.Definition)
		stops, refused bool
		says           string
	}{
		"mistyped": {func(d *cluster.Definition) { d.Condition("proxy").Processes = []string{"hapx"} }, true, true,
			"condition proxy fails on n1, n2 (process hapx is not running)"},
		"made required":      {func(d *cluster.Definition) { d.Condition("extra").Required = true }, true, true, "condition extra fails on n1, n2"},
		"new and required":   {gaining(cluster.Condition{Name: "c", Processes: []string{"x"}, Required: true}), true, true, "condition c fails"},
		"an offline group":   {gaining(cluster.Condition{Name: "c", Group: "cache", Required: true}), true, true, "group cache is OFFLINE"},
		"required, on n2":    {gaining(cluster.Condition{Name: "c", Processes: []string{"nginx"}, Required: true}), true, false, "condition c fails on n1 ("},
		"optional, on n2":    {gaining(cluster.Condition{Name: "c", Processes: []string{"nginx"}}), true, false, "condition c fails on n1 ("},
		"optional, nowhere":  {gaining(cluster.Condition{Name: "c", Processes: []string{"x"}}), false, false, "condition c fails on n1, n2"},
		"required, all over": {gaining(cluster.Condition{Name: "c", Processes: []string{"haproxy"}, Required: true}), false, false, ""},
	} {
		t.Run(name, func(t *testing.T) {
			defs, _ := runningWeb(t)
			text := defs.edited(t, c.edit)
			plan, err := defs.Trial(t.Context(), boss, api.TrialRequest{YAML: text})
			if err != nil || len(plan.Untried) > 0 || len(plan.Disruptive) > 0 != c.stops || !strings.Contains(strings.Join(plan.Effects, "\n"), c.says) {
				t.Errorf("the plan: %+v, %v", plan, err)
			}
			t.Log(plan.Disruptive)
			version := defs.View().DefinitionVersion
			change := api.DefinitionChange{YAML: text, BaseVersion: version}
			r, err := defs.Change(t.Context(), boss, change)
			if c.refused {
				if api.CodeOf(err) != api.CodeRefused || !strings.Contains(err.Error(), c.says) || defs.View().DefinitionVersion != version {
					t.Fatalf("without force: %+v, %v", r, err)
				}
				change.Force = true
				r, err = defs.Change(t.Context(), boss, change)
			}
			if err != nil || r.Refused != "" || r.DefinitionVersion != version+1 {
				t.Errorf("%+v, %v", r, err)
			}
		})
	}
}

func TestSyncRefusesConditionThatTakesGroupOffline(t *testing.T) {
	defs, _ := runningWeb(t)
	text := defs.edited(t, func(d *cluster.Definition) { d.Condition("proxy").Processes = []string{"hapx"} })
	if _, err := defs.Change(t.Context(), boss, api.DefinitionChange{YAML: text, BaseVersion: defs.View().DefinitionVersion, Stage: true}); err != nil {
		t.Fatal(err)
	}
	q := api.StagedRequest{Version: defs.View().StagedVersion}
	if r, err := defs.Sync(t.Context(), boss, q); api.CodeOf(err) != api.CodeRefused || defs.View().Staged == nil {
		t.Fatalf("without force: %+v, %v", r, err)
	}
	q.Force = true
	if r, err := defs.Sync(t.Context(), boss, q); err != nil || r.Refused != "" || defs.View().Staged != nil {
		t.Errorf("with force: %+v, %v", r, err)
	}
}

// Viewers may ask for a Diff, and it is not audited, so it must not run what its text names.
func TestDiffNamesUntriedConditionsAndRunsNone(t *testing.T) {
	defs, searches := runningWeb(t)
	text := defs.edited(t, gaining(cluster.Condition{Name: "c", Processes: []string{"x"}, Required: true}))
	plan, err := defs.Diff(t.Context(), boss, api.DefinitionText{YAML: text})
	if err != nil || !slices.Equal(plan.Untried, []string{"c"}) || searches.Load() != 0 {
		t.Errorf("%+v, %v, after %d searches", plan, err, searches.Load())
	}
}
