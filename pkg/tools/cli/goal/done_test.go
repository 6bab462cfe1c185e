package goal

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// twoHundred returns a cluster at rest, whose groups are all in this state on n1.
func twoHundred(state string) *api.Status {
	st := &api.Status{Cluster: api.Cluster{State: api.ClusterStable, Leader: "n1", AgeSeconds: new(0.0), StaleSeconds: 3},
		Nodes: []api.Node{{Name: "n1", State: api.NodeNormal}, {Name: "n2", State: api.NodeOffline}, {Name: "n3", State: api.NodeDead}}}
	for i := range 200 {
		st.Groups = append(st.Groups, api.Group{Name: fmt.Sprint("g", i), Nodes: []string{"n1"}, Wanted: state,
			Instances: []api.Instance{{Node: "n1", State: state}}})
	}
	st.Dependencies = []api.Dependency{{Kind: api.DependsOnParent, Groups: []string{"g0", "g199"}}}
	return st
}

// No command is done while the last of 200 groups is at work, also if the cluster has no leader at that moment.
func TestDoneMeansDone(t *testing.T) {
	before := twoHundred(api.GroupOnline)
	all := GroupNames(before)
	for name, g := range map[string]Goal{
		"online node":  Of(api.Request{Op: api.OpStart, Nodes: []string{"n1"}}, before),
		"offline node": Of(api.Request{Op: api.OpStop, Nodes: []string{"n2"}, Manage: api.ManageMove}, before),
		"online":       Of(api.Request{Op: api.OpOnline, Groups: all}, before),
		"offline":      Of(api.Request{Op: api.OpOffline, Groups: all}, before),
		"move":         Of(api.Request{Op: api.OpMove, Groups: all, Node: "n1"}, before),
		"move parent":  Of(api.Request{Op: api.OpMove, Groups: all[:1], Node: "n1", RestartChildren: true}, before),
		"restart":      Of(api.Request{Op: api.OpRestart, Groups: all}, before),
		"clear":        Of(api.Request{Op: api.OpClear, Groups: all}, before),
		"resume":       Of(api.Request{Op: api.OpResume, Groups: all}, before),
		"confirm":      Of(api.Request{Op: api.OpConfirmDown, Node: "n3"}, before),
		"manage":       ManagedGoal(all, true),
	} {
		rest, busy, op := api.GroupOnline, api.GroupAcquiring, "acquire"
		if name == "offline" {
			rest, busy, op = api.GroupOffline, api.GroupReleasing, "release"
		}
		for _, state := range []string{api.ClusterUnstable, api.Unknown, api.ClusterStable} {
			st := twoHundred(rest)
			if st.Cluster.State = state; state != api.ClusterStable {
				st.Groups[199].Instances[0].State = busy
				st.Pending = []api.PendingStep{{Op: op, Group: "g199", Node: "n1"}}
			}
			w, now := Waiting{Goal: g, Hopeless: Hopeless, Calmness: Calmness}, time.Now()
			w.Look(st, now)
			if w.Look(st, now.Add(time.Minute)); w.Reached != (state == api.ClusterStable) || w.Verdict != "" {
				t.Errorf("%s, in a cluster that is %s: reached: %v; lacks %q; gives up: %q", name, state, w.Reached, w.Lacks, w.Verdict)
			}
		}
	}
}

func TestProgressDoesNotRepeatItself(t *testing.T) {
	st := twoHundred(api.GroupOnline)
	var lacks, lines []string
	for _, name := range GroupNames(st) {
		lacks = append(lacks, "starting "+name+" on n1")
	}
	var r Reporter
	for i := range lacks {
		lines = append(lines, r.News(st, lacks[i:])...)
	}
	if got := strings.Join(lines, "\n"); got != "starting g0 on n1; likewise g1, g2, g3 and 196 more groups" {
		t.Error(got)
	}
}

func TestResumeCallsNoStoppedGroupOnline(t *testing.T) {
	before, after := twoHundred(api.GroupOnline), twoHundred(api.GroupOnline)
	before.Groups[0].Suspended, before.Groups[1].Suspended = true, true
	before.Groups[0].Instances[0].Observed = api.GroupOffline
	if got := ResumeGoal(before, []string{"g0"}).Done(after); strings.Contains(got, "ONLINE") || !strings.Contains(got, "g0 had stopped") {
		t.Error(got)
	}
	if got := ResumeGoal(before, []string{"g1"}).Done(after); got != "g1 is resumed; g1 is ONLINE on n1" {
		t.Error(got)
	}
}
