package fencing

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// One of two supplies may be off while the node runs on. Switching it on before the proof would undo the fencing.
func TestPowerOnRequiresProofOfDeath(t *testing.T) {
	c := membertest.New(t, "n1", "n2")
	c.Found(membertest.Definition("n1", "n2"))
	c.Commit(&state.Command{NodeLost: &state.NodeLost{Node: "n2", Incarnation: 1, Sentence: "silent"}})
	m, led := New(c.Member("n1"), Needs{}), NewLead(member.NewTerm(t.Context(), 3, nil), nil)
	s := lease.Subject{Node: "n2", Incarnation: 1}
	off := m.owe(s)
	off.devices, off.logged = []string{"pdu"}, false
	c.Loop("n1", func() { m.PowerOn(led, m.View(), m.Now().Add(10*offFor)) })
	if off.busy || m.switched[s] == nil {
		t.Fatal("it did not wait for the proof")
	}
	c.Commit(&state.Command{Proof: &state.Proof{Node: "n2", Incarnation: 1, Kind: state.ProofOperator}})
	c.Loop("n1", func() { m.PowerOn(led, m.View(), m.Now().Add(10*offFor)) })
	<-off.ended
	if got := powerEvents(m.View()); got != "" {
		t.Errorf("a node that the operator confirmed as down: %s", got)
	}
}

func TestNodeThatWasFencedLongAgoStaysOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := membertest.New(t, "n1", "n2")
		c.Found(membertest.Definition("n1", "n2"))
		c.Commit(&state.Command{NodeLost: &state.NodeLost{Node: "n2", Incarnation: 1, Sentence: "silent"}})
		c.Commit(&state.Command{Proof: &state.Proof{Node: "n2", Incarnation: 1, Kind: state.ProofFenced}})
		m, led := New(c.Member("n1"), Needs{}), NewLead(member.NewTerm(t.Context(), 3, nil), nil)
		c.Loop("n1", func() {
			off := m.owe(lease.Subject{Node: "n2", Incarnation: 1})
			off.since, off.logged = m.Wall().Add(-powerOnLimit-time.Second), false
			m.PowerOn(led, m.View(), m.Now().Add(10*offFor))
		})
		time.Sleep(time.Second)
		if got := powerEvents(m.View()); !strings.HasPrefix(got, "node n2 stays off, because it was fenced more than an hour ago") {
			t.Errorf("the history says %q", got)
		}
	})
}

func powerEvents(view *state.State) (sentences string) {
	for _, e := range view.Events(0) {
		if e.Name == eventPowerOn || e.Name == eventPowerOnFailed {
			sentences += e.Sentence
		}
	}
	return sentences
}

// While an older daemon is a member, only the leader that fenced knows of the power-on.
func TestFormerLeaderSaysThatNodeStaysOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := membertest.New(t, "n1", "n2", "n3")
		c.Found(membertest.Definition("n1", "n2", "n3"))
		c.Commit(&state.Command{NodeLost: &state.NodeLost{Node: "n3", Incarnation: 1, Sentence: "silent"}})
		m := New(c.Member("n2"), Needs{})
		c.Loop("n2", func() { m.owe(lease.Subject{Node: "n3", Incarnation: 1}).logged = false })
		time.Sleep(2 * leadAgain)
		if got := powerEvents(m.View()); got != "node n3 stays off, because the leader changed after the fencing" {
			t.Errorf("the history says %q", got)
		}
	})
}
