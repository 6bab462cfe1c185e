package scheduler

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// pair is a state in which db and web run on n1, and n2 stands by. The caller may change it.
func pair() *state.State {
	s := &state.State{Index: 9, Nodes: map[string]*state.Node{}, Groups: map[string]*state.Group{},
		Definition: &cluster.Definition{Name: "c", Networks: []cluster.Network{{Name: "net1"}}}}
	for _, n := range []string{"n1", "n2"} {
		s.Definition.Nodes = append(s.Definition.Nodes, cluster.Node{Name: n})
		s.Nodes[n] = &state.Node{Name: n, Incarnation: 1, Format: state.Format, Services: state.ServicesOn,
			Armed: &lease.Armed{Class: lease.Independent, Mode: lease.ModeReset}}
	}
	for _, g := range []string{"db", "web"} {
		s.Definition.ResourceGroups = append(s.Definition.ResourceGroups, cluster.ResourceGroup{Name: g, Nodes: []string{"n1", "n2"},
			Startup: cluster.OnlineOnFirstAvailable, Fallover: cluster.FalloverToNextPriority, Fallback: cluster.NeverFallback})
		s.Groups[g] = &state.Group{Name: g, Phase: state.PhaseActive,
			Instances: map[string]*state.Instance{"n1": {State: state.Online, Held: true, Incarnation: 1}}}
	}
	return s
}

func TestGaps(t *testing.T) {
	mark := func(kind state.MarkKind, age time.Duration) func(*state.State) {
		return func(s *state.State) {
			s.Groups["db"].Marks = map[string]*state.Mark{"n2": {Kind: kind, At: start.Add(-age), Sentence: "no licence"}}
		}
	}
	fence := func(failed string) func(*state.State) {
		return func(s *state.State) {
			s.Nodes["n1"].Armed.Class = lease.Process
			s.Definition.FenceDevices = []cluster.FenceDevice{{Name: "ipmi", Nodes: []string{"n1"}}}
			s.FenceChecks = map[string]state.FenceState{"ipmi": {Failed: failed}}
		}
	}
	depend := func(d cluster.Dependency) func(*state.State) {
		return func(s *state.State) { s.Definition.Dependencies = []cluster.Dependency{d} }
	}
	for _, c := range []struct {
		name         string
		change       func(*state.State)
		unfit        bool   // n2 reports that it cannot start db
		groups       string // the groups that have a gap
		why, command string // for the first of them
		byDesign     bool
	}{
		{name: "healthy"},
		{name: "manual start", change: func(s *state.State) { s.Nodes["n2"].Services = state.ServicesManual }},
		{name: "maintenance", change: func(s *state.State) { s.Nodes["n2"].Services = state.ServicesOff },
			groups: "db web", why: "cluster services of n2 are off", command: "clmgr online node n2"},
		{name: "quarantine", change: func(s *state.State) { s.Nodes["n2"].Quarantined = "resets" },
			groups: "db web", why: "n2 is quarantined", command: "clmgr clear node n2"},
		{name: "lost network", change: func(s *state.State) {
			s.Definition.ResourceGroups[1].Network, s.Nodes["n2"].NetworksDown = "net1", []string{"net1"}
		}, groups: "web", why: "n2 has lost network net1", command: "clmgr query node n2"},
		{name: "room for only one", change: func(s *state.State) {
			s.Definition.Nodes[1].Capacity, s.Definition.ResourceGroups[0].Weight, s.Definition.ResourceGroups[1].Weight = 3, 2, 2
		}, groups: "web", why: "no room"},
		{name: "failed start", change: mark(state.MarkAcquisition, time.Minute), groups: "db", why: "no licence", command: "clmgr clear resource_group db"},
		{name: "failed application", change: mark(state.MarkApplication, time.Minute), groups: "db", why: "failed on n2", command: "clmgr clear resource_group db"},
		{name: "failure of long ago", change: mark(state.MarkApplication, 2*time.Hour)},
		{name: "not ready", unfit: true, groups: "db", why: "unit is missing", command: "clmgr verify cluster"},
		{name: "parent and child", change: depend(cluster.Dependency{Parent: "db", Child: "web"})},
		{name: "parent not ready", change: depend(cluster.Dependency{Parent: "db", Child: "web"}), unfit: true,
			groups: "db web", why: "unit is missing", command: "clmgr verify cluster"},
		{name: "same node", change: depend(cluster.Dependency{SameNode: []string{"db", "web"}})},
		{name: "no proof of death", change: func(s *state.State) { s.Nodes["n1"].Armed.Class = lease.Process },
			groups: "db web", why: "could not be sure", command: "clmgr verify cluster"},
		{name: "proof by a fence device", change: fence("")},
		{name: "broken fence device", change: fence("timeout"), groups: "db web", why: "could not be sure", command: "clmgr verify cluster"},
		{name: "list of one node", change: func(s *state.State) { s.Definition.ResourceGroups[0].Nodes = []string{"n1"} },
			groups: "db", why: "no other node", byDesign: true},
		{name: "policy BO", change: func(s *state.State) { s.Definition.ResourceGroups[0].Fallover = cluster.FalloverBringOffline },
			groups: "db", why: "BO", byDesign: true},
		{name: "lower tier", change: func(s *state.State) {
			depend(cluster.Dependency{DifferentNodes: &cluster.DifferentNodes{High: []string{"db"}, Low: []string{"web"}}})(s)
			s.Groups["web"].Instances = map[string]*state.Instance{"n2": {State: state.Online, Held: true, Incarnation: 1}}
		}, groups: "web", why: "must not run on one node", byDesign: true},
		{name: "set in the middle of a move", change: func(s *state.State) {
			depend(cluster.Dependency{Parent: "db", Child: "web"})(s)
			s.Groups["db"].Instances = map[string]*state.Instance{"n2": {State: state.Releasing, Held: true, Incarnation: 1}}
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := pair()
			if c.change != nil {
				c.change(s)
			}
			gaps := Gaps(s, start, func(group, node string) string {
				if c.unfit && group == "db" && node == "n2" {
					return "the unit is missing"
				}
				return ""
			})
			names := slices.Sorted(maps.Keys(gaps))
			if strings.Join(names, " ") != c.groups {
				t.Fatalf("gaps %+v, want those of %q", gaps, c.groups)
			}
			if len(names) > 0 {
				if g := gaps[names[0]]; !strings.Contains(g.Why, c.why) || g.Command != c.command || g.ByDesign != c.byDesign {
					t.Errorf("%+v", g)
				}
			}
			if len(s.Groups["db"].Tried) > 0 || s.Nodes["n1"].Dead != nil {
				t.Error("the rehearsal has changed the state")
			}
		})
	}
}

func TestFailedStartKeepsItsCause(t *testing.T) {
	const cause = `"ocf-exit-reason:In PostgreSQL 12 and later, recovery.conf is no longer supported; remove it from the data directory"`
	g := &state.Group{Tried: []string{"n1"}, Instances: map[string]*state.Instance{
		"n1": {Sentence: strings.Repeat("ocf_agent pg could not be acquired: ", 10) + cause}}}
	if got := describeFailure(g, "n1"); !strings.HasPrefix(got, " (ocf_agent pg") || !strings.HasSuffix(got, cause+")") {
		t.Errorf("%q", got)
	}
}

func BenchmarkGaps(b *testing.B) {
	s := bigState(b, 4, 600, true)
	for b.Loop() {
		Gaps(s, start, func(_, _ string) string { return "" })
	}
}

func TestExplainDoesNotPromiseUnfitNode(t *testing.T) {
	e := ExplainKnowing(pair(), "db", start, nil, func(_, node string) string { return node + " has no unit" })
	if !e.Nodes[0].Can || e.Nodes[1].Can || !strings.Contains(strings.Join(e.Sentences, "; "), "tries n2 first, but n2 has no unit") {
		t.Errorf("%+v", e)
	}
}

func TestExplainPromisesNoTakeoverThatNeedsAnOperator(t *testing.T) {
	s := pair()
	for _, unaided := range []bool{true, false} {
		if !unaided {
			s.Nodes["n1"].Armed = nil
		}
		said := strings.Join(Explain(s, "web", start).Sentences, "\n")
		if strings.Contains(said, "only once an operator confirms that n1 is off") == unaided {
			t.Errorf("with a watchdog: %v\n%s", unaided, said)
		}
	}
}

// While check warned of a standby's key, explain said that the standby had everything.
func TestExplainNamesWarningAboutStandby(t *testing.T) {
	s := pair()
	s.Concerns = concern.Board{{Node: "n2", Code: "standby_differs", Group: "db", What: "the key is open"}}
	if v := Explain(s, "db", start).Nodes[1]; !v.Can || !strings.Contains(v.Reason, "the key is open") || strings.Contains(v.Reason, "everything") {
		t.Errorf("%+v", v)
	}
}
