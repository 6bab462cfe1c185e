package daemon

import (
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/simulate"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// A volume can fall silent while the state stays the same, so a kept answer must not outlast its votes.
func TestAnswerFollowsTheVotes(t *testing.T) {
	d := &cluster.Definition{Name: "c", Nodes: []cluster.Node{{Name: "a"}, {Name: "b"}},
		ResourceGroups: []cluster.ResourceGroup{{Name: "web", Nodes: []string{"a", "b"}}}}
	d.Defaults()
	s := state.New()
	for i, c := range []*state.Command{{Create: &state.Create{ClusterID: "c", Definition: d}},
		{NodeBoot: &state.NodeBoot{Node: "a", BootID: "a1", AllStopped: true}}, {NodeBoot: &state.NodeBoot{Node: "b", BootID: "b1", AllStopped: true}}} {
		s, _ = state.Apply(s, state.Entry{Index: uint64(i + 1), Term: 1, Command: c})
	}
	started, err := simulate.Foresee(s, time.Now(), []*state.Command{{NodeServices: &state.NodeServices{Start: state.StartAuto}}})
	if err != nil {
		t.Fatal(err)
	}
	status := &api.Status{Nodes: []api.Node{{Name: "a", Voter: true}, {Name: "b", Voter: true}}}
	status.Cluster.Quorum, status.Cluster.Repository = api.Quorum{Have: true, Voters: 3}, &api.Repository{Voter: true, Alive: true}
	simulator := newSimulator()
	if got, err := simulator.Run(t.Context(), started.After, status); err == nil {
		t.Errorf("a node without news foretells %+v", got)
	}
	status.Cluster.AgeSeconds = new(0.0)
	got, err := simulator.Run(t.Context(), started.After, status)
	if err != nil || len(got.Losses) != 1 || len(got.Losses[0].To) != 1 {
		t.Fatalf("with three votes: %+v, %v", got, err)
	}
	status.Cluster.Repository.Alive = false
	got, err = simulator.Run(t.Context(), started.After, status)
	if err != nil || len(got.Losses) != 2 || len(got.Losses[0].To) != 0 || !strings.Contains(got.Losses[0].Why, "1 of 3 votes") {
		t.Errorf("with two votes: %+v, %v", got, err)
	}
}
