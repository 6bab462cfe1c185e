package state

import (
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

func withWitness(witness bool) *cluster.Definition {
	return withConditions(func(d *cluster.Definition) {
		d.Nodes = append(d.Nodes, cluster.Node{Name: "w", Witness: witness})
		d.ResourceGroups[0].Nodes = []string{"a", "b", "w"} // invalid, but Apply must not rely on that
	})
}

func TestWitnessNeverHoldsGroup(t *testing.T) {
	l := newLog(t, withWitness(true))
	l.up("a", "b", "w")
	if !l.s.Nodes["a"].Up() || l.s.Nodes["w"].Up() {
		t.Error("starting the cluster must start the serving nodes, and only them")
	}
	l.refused(Command{NodeServices: &NodeServices{Nodes: []string{"w"}, Start: StartAuto}})
	l.refused(l.acquire("web", "w"))
	l.ok(Command{NewEpoch: &NewEpoch{Epoch: 2}})
	if l.s.Nodes["w"].Forced || !l.s.Nodes["b"].Forced {
		t.Error("a forced configuration must doubt the serving nodes, and only them")
	}
}

func TestMemberCannotChangeItsRole(t *testing.T) {
	for _, witness := range []bool{false, true} {
		l := newLog(t, withWitness(witness))
		l.ok(Command{SetMember: &SetMember{Node: "w", RaftID: "w-1"}})
		l.refused(Command{SetDefinition: &SetDefinition{Base: 1, Definition: withWitness(!witness)}})
	}
}
