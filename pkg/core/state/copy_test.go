package state

import (
	"bytes"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/core/state/copies"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// The rules themselves are tested in package copies.

func replicated() *cluster.Definition {
	d := three()
	d.ApplicationControllers = []cluster.ApplicationController{{Name: "pg", Agent: cluster.AgentPgsql, Promotable: true}}
	d.ResourceGroups[0].Applications = []string{"pg"}
	return d
}

func copyStory() []func(*State) Command {
	from := func(node string, c copies.Command) func(*State) Command {
		return func(s *State) Command {
			c.Group = "a"
			c.From = copies.Sender{Node: node, Incarnation: s.Nodes[node].Incarnation, Generation: s.Instance("a", node).Generation}
			return Command{Copy: &c}
		}
	}
	runs := copies.Command{Standby: &copies.Report{State: copies.Running}}
	return []func(*State) Command{
		do(Command{Create: &Create{ClusterID: "11111111-2222-3333-4444-555555555555", Definition: replicated()}}),
		boot("n1", "n1-1", 0, true), boot("n2", "n2-1", 0, true), do(Command{NodeServices: &NodeServices{Start: StartAuto}}),
		start("a", "n1"), do(Command{OnlineGroup: &OnlineGroup{Group: "a", Node: "n1"}}), start("a", "n1"), says("a", "n1", OutcomeOnline),
		from("n2", copies.Command{Overwrite: &copies.Overwrite{Empty: true}}), from("n2", runs),
		from("n1", copies.Command{Current: &copies.Current{Node: "n2", Version: 4}}),
		from("n1", copies.Command{Stale: &copies.Stale{Node: "n2", Sentence: "its connection is lost"}}),
		do(Command{Proof: &Proof{Node: "n1", Incarnation: 1, Kind: ProofFenced}}), start("a", "n2"),
		do(Command{By: "root", Copy: &copies.Command{Group: "a", Source: &copies.Source{Node: "n2", Version: 5}}}), start("a", "n2"),
		do(Command{By: "root", Copy: &copies.Command{Group: "a", Discard: &copies.Discard{Node: "n1"}}}),
	}
}

func TestGroupsWithoutCopiesGetNoRecordOfThem(t *testing.T) {
	l := newLog(t, three())
	l.up("n1", "n2", "n3")
	l.ok(Command{SetMember: &SetMember{Node: "n2", RaftID: "first"}})
	l.ok(Command{OnlineGroup: &OnlineGroup{Group: "a", Node: "n1"}})
	l.online("a", "n1")
	l.ok(Command{UnmanageGroup: &UnmanageGroup{Group: "a"}})
	l.ok(Command{SetMember: &SetMember{Node: "n2", RaftID: "second"}})
	l.ok(Command{NewEpoch: &NewEpoch{Epoch: 2, Dead: []string{"n1"}}})
	if b := mustEncode(t, l.s); bytes.Contains(b, []byte("cop")) {
		t.Errorf("%s", b)
	}
}
