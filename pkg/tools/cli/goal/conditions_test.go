package goal

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// withWitness returns two nodes and a witness, and a group that is offline. Its condition has these states on the nodes.
func withWitness(first, second string) *api.Status {
	return &api.Status{Cluster: api.Cluster{Name: "shop", State: api.ClusterStable, AgeSeconds: new(0.0), StaleSeconds: 3},
		Nodes: []api.Node{{Name: "node1", State: api.NodeNormal}, {Name: "node2", State: api.NodeNormal},
			{Name: "wit", State: api.NodeNormal, Witness: true, Incarnation: 1}},
		Groups: []api.Group{{Name: "web", Nodes: []string{"node1", "node2"}, Wanted: api.GroupOnline, Conditions: []string{"proxy"},
			Instances: []api.Instance{{Node: "node1", State: api.GroupOffline}, {Node: "node2", State: api.GroupOffline}}}},
		Conditions: []api.Condition{{Name: "proxy", Groups: []string{"web"},
			Nodes: []api.ConditionResult{{Node: "node1", State: first, Reason: "no haproxy"}, {Node: "node2", State: second, Reason: "no haproxy"}}}}}
}

func TestClusterStartsAndStopsWithoutWaitingForWitness(t *testing.T) {
	st := withWitness(api.ConditionPasses, api.ConditionPasses)
	st.Nodes[2].State = api.NodeDead
	start := StartGoal(nil, st, api.Request{})
	if missing, done := start.Missing(st), start.Done(st); len(missing) > 0 || !strings.HasPrefix(done, "cluster services run on node1 and node2;") ||
		!strings.Contains(done, "the witness wit does not answer") {
		t.Errorf("start lacks %q, and says %q", missing, done)
	}
	st.Nodes[0].State, st.Nodes[1].State, st.Nodes[2].State = api.NodeOffline, api.NodeOffline, api.NodeNormal
	if stop := StopGoal(nil, api.ManageOffline); len(stop.Missing(st)) > 0 || strings.Contains(stop.Done(st), "wit") {
		t.Errorf("stop lacks %q, and says %q", stop.Missing(st), stop.Done(st))
	}
}

func TestServicesOfWitnessAreRefusedWithItsUnit(t *testing.T) {
	st := withWitness(api.ConditionPasses, api.ConditionPasses)
	if err := RefuseWitness(st, "offline node", "stop", []string{"node1", "wit"}); err == nil || !strings.Contains(err.Error(), "systemctl stop holdfast-witness@shop") {
		t.Errorf("with the witness: %v", err)
	}
	if err := RefuseWitness(st, "offline node", "stop", []string{"node1"}); err != nil {
		t.Errorf("without the witness: %v", err)
	}
}

func TestOnlineEndsWithRequiredConditionThatFailsEverywhere(t *testing.T) {
	st := withWitness(api.ConditionFails, api.ConditionFails)
	st.Conditions[0].Required = true
	w := &Waiting{Goal: OnlineGoal([]string{"web"}, "")}
	w.Look(st, time.Unix(1, 0))
	if want := "web could not be started, because its required condition proxy fails on node1 (no haproxy) and on node2"; !strings.HasPrefix(w.Verdict, want) {
		t.Errorf("got %q, want %q", w.Verdict, want)
	}
}

func TestOnlineGroupNamesItsFailingCondition(t *testing.T) {
	st := withWitness(api.ConditionFails, api.ConditionFails)
	st.Groups[0].Instances[0].State = api.GroupOnline
	if got, want := WhereGroupsAre(st), "web is ONLINE on node1, but its condition proxy fails on node1 (no haproxy)"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestChangeReportsOnlyNewFailures(t *testing.T) {
	st := withWitness(api.ConditionFails, api.ConditionFails)
	for name, before := range map[string]*api.Status{"new condition": {}, "new node": withWitness(api.ConditionFails, api.ConditionPasses)} {
		if got := NewFailures(before, st); len(got) != 1 || !strings.HasPrefix(got[0], "condition proxy passes on no node: it fails on node1") {
			t.Errorf("%s: %q", name, got)
		}
	}
	if got := NewFailures(st, st); len(got) > 0 {
		t.Errorf("an old failure is blamed on the change: %q", got)
	}
}

func TestManyFailuresAreCounted(t *testing.T) {
	st := withWitness(api.ConditionFails, api.ConditionFails)
	st.Conditions = slices.Repeat(st.Conditions, 256)
	if got := NewFailures(nil, st); len(got) != 4 || got[3] != "and 253 more conditions" {
		t.Errorf("%q", got)
	}
}
