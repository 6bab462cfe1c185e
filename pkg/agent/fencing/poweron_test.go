package fencing

import (
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/agent/member"
	"github.com/holdfast-ha/holdfast/pkg/agent/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/lease"
	"github.com/holdfast-ha/holdfast/pkg/state"
)

// One of two supplies may be off while the node runs on. Switching it on before the proof would undo the fencing.
func TestPowerOnRequiresProofOfDeath(t *testing.T) {
	c := membertest.New(t, "n1", "n2")
	c.Found(membertest.Definition("n1", "n2"))
	c.Commit(&state.Command{NodeLost: &state.NodeLost{Node: "n2", Incarnation: 1, Sentence: "silent"}})
	m, led := New(c.Member("n1"), Needs{}), NewLead(member.NewTerm(t.Context(), 3, nil), nil)
	s := lease.Subject{Node: "n2", Incarnation: 1}
	led.noteSwitchedOff(s, "pdu", m.Now())
	m.PowerOn(led, m.View(), m.Now().Add(10*offFor))
	if len(m.poweredOn["n2"]) > 0 || led.switched[s] == nil {
		t.Fatal("it did not wait for the proof")
	}
	c.Commit(&state.Command{Proof: &state.Proof{Node: "n2", Incarnation: 1, Kind: state.ProofOperator}})
	m.PowerOn(led, m.View(), m.Now().Add(10*offFor))
	if len(m.poweredOn["n2"]) > 0 || led.switched[s] != nil {
		t.Error("a node that the operator confirmed as down is still to be switched on")
	}
}
