package fencing

import (
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// The operator is asked once for each silence without a proof of death, and only if a group is waiting for it.
func TestConfirmationIsRequestedOncePerSilence(t *testing.T) {
	view := state.New()
	view.Definition = &cluster.Definition{Nodes: []cluster.Node{{Name: "n1"}, {Name: "n2"}}, ResourceGroups: []cluster.ResourceGroup{{Name: "g"}}}
	lost := &state.Loss{Sentence: "silent"}
	n1 := &state.Node{Name: "n1", Incarnation: 3, Lost: lost}
	view.Nodes = map[string]*state.Node{"n1": n1, "n2": {Name: "n2", Incarnation: 1, Lost: lost}} // n2 holds nothing
	view.Groups = map[string]*state.Group{"g": {Name: "g", Instances: map[string]*state.Instance{"n1": {Held: true}}}}
	w := unconfirmed{}
	at := lease.Instant(0)
	look := func(after time.Duration) []state.Note {
		at = at.Add(after)
		return w.due(view, at)
	}
	if got := look(0); len(got) != 0 {
		t.Errorf("at once: %v", got)
	}
	if got := look(time.Minute - 1); len(got) != 0 {
		t.Errorf("too early: %v", got)
	}
	got := look(1)
	if len(got) != 1 || got[0].Node != "n1" || !strings.Contains(got[0].Sentence, "holds g") || !strings.Contains(got[0].Sentence, "clmgr confirm node_down n1") {
		t.Errorf("%+v", got)
	}
	if got := look(time.Hour); len(got) != 0 {
		t.Errorf("twice: %v", got)
	}
	n1.Lost = nil
	look(time.Second)
	n1.Lost = lost
	if got := append(look(time.Second), look(time.Minute)...); len(got) != 1 {
		t.Errorf("another silence: %v", got)
	}
	n1.Dead = &state.Death{}
	if got := append(look(time.Second), look(time.Minute)...); len(got) != 0 || len(w) != 0 {
		t.Errorf("it is dead: %v %v", got, w)
	}
}

// A slow device gets its first attempt. Later attempts do not keep the operator from being asked.
func TestConfirmationWaitsForFirstFencing(t *testing.T) {
	view := state.New()
	view.Definition = &cluster.Definition{Nodes: []cluster.Node{{Name: "n1"}}, ResourceGroups: []cluster.ResourceGroup{{Name: "g"}}}
	n1 := &state.Node{Name: "n1", Incarnation: 3, Lost: &state.Loss{Index: 5}, Fencing: &state.Fencing{Index: 6, Running: true}}
	view.Nodes = map[string]*state.Node{"n1": n1}
	view.Groups = map[string]*state.Group{"g": {Name: "g", Instances: map[string]*state.Instance{"n1": {Held: true}}}}
	slow, failing, start := unconfirmed{}, unconfirmed{}, lease.Instant(0)
	if got := append(slow.due(view, start), slow.due(view, start.Add(5*time.Minute))...); len(got) != 0 {
		t.Errorf("during the first attempt: %v", got)
	}
	n1.Fencing.Running = false
	if got := slow.due(view, start.Add(5*time.Minute)); len(got) != 1 {
		t.Errorf("after it has failed: %v", got)
	}
	failing.due(view, start)
	n1.Fencing.Running = true
	if got := failing.due(view, start.Add(time.Minute)); len(got) != 1 {
		t.Errorf("during a later attempt: %v", got)
	}
}
