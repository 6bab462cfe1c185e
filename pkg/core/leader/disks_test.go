package leader

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/scheduler"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// withoutWatchdog returns a world in which n2 has no watchdog and has passed the trial of disks. It runs db on a volume
// group and web without disks, and is still starting late. Its power switch does not answer.
func withoutWatchdog(t *testing.T) *world {
	t.Helper()
	w := newWorld(t, 1)
	d := w.s.Definition.Clone()
	d.Settings.TakeDisks, d.Settings.Profile = true, "fast"
	d.VolumeGroups = []cluster.VolumeGroup{{Name: "dbvg"}, {Name: "latevg"}}
	nodes := []string{"n2", "n1"}
	d.ResourceGroups = []cluster.ResourceGroup{{Name: "db", Nodes: nodes, VolumeGroups: []string{"dbvg"}}, {Name: "web", Nodes: nodes},
		{Name: "late", Nodes: nodes, VolumeGroups: []string{"latevg"}}}
	w.must(state.Command{SetDefinition: &state.SetDefinition{Base: w.s.DefinitionVersion, Definition: d}})
	w.must(state.Command{NodeServices: &state.NodeServices{Start: state.StartManual}})
	armed := *w.s.Node("n2").Armed
	armed.Class = lease.Process
	w.must(state.Command{Armed: &state.Armed{Arming: "y", Fact: armed}})
	w.must(state.Command{DiskTrial: &state.DiskTrial{By: "n1", Nodes: nodes}})
	for _, g := range []string{"db", "web", "late"} {
		w.acquire(g, "n2", g != "late")
	}
	return w
}

func (w *world) acquire(group, node string, online bool) {
	w.t.Helper()
	w.must(state.Command{Acquire: &state.Acquire{Group: group, Node: node, Incarnation: 1, Based: w.s.Based(group, node)}})
	if online {
		w.must(state.Command{Report: &state.Report{Group: group, Node: node, Incarnation: 1, Generation: w.s.Instance(group, node).Generation,
			Outcome: state.OutcomeOnline}})
	}
}

// diskShots runs a pass in which the power switch fails if it may, and returns the orders to take disks.
func (w *world) diskShots(answers, switchFails bool) (found []Proposal, orders []Shot) {
	found, shots := w.d.Findings(Look{Now: w.now, View: w.s, Incarnation: 1, Detector: w.det, Params: w.params, MayAnswer: map[string]bool{"n2": answers}})
	for _, s := range shots {
		switch {
		case s.Disks:
			orders = append(orders, s)
		case s.Ask == nil:
			if w.d.Fired(s.Subject); switchFails {
				w.d.Fenced(s.Subject, FenceFailed, "", w.now)
			}
		}
	}
	return found, orders
}

// fallSilent returns when n2's deadman should have reset it.
func (w *world) fallSilent() (expiry lease.Instant) {
	w.pass(time.Second, "n2", "n3")
	w.grantor.Granted(n2(1), w.now)
	expiry = w.now.Add(w.s.Node("n2").Armed.Expiry())
	w.pass(5*time.Second, "n3")
	w.commit(w.want("lost n2"))
	return expiry
}

func TestDisksAreTakenOnlyAsTheLastResort(t *testing.T) {
	for name, c := range map[string]struct {
		spoil                      func(w *world)
		answers, switchRuns, early bool
	}{
		"the lease may still run":        {early: true},
		"an address answers":             {answers: true},
		"the switch has not failed yet":  {switchRuns: true},
		"the last trial has failed":      {spoil: func(w *world) { w.must(state.Command{DiskTrial: &state.DiskTrial{By: "n1"}}) }},
		"only another node was on trial": {spoil: func(w *world) { w.must(state.Command{DiskTrial: &state.DiskTrial{By: "n1", Nodes: []string{"n1"}}}) }},
		"the operator has not chosen it": {spoil: func(w *world) {
			d := w.s.Definition.Clone()
			d.Settings.TakeDisks = false
			w.must(state.Command{SetDefinition: &state.SetDefinition{Base: w.s.DefinitionVersion, Definition: d}})
		}},
	} {
		t.Run(name, func(t *testing.T) {
			w := withoutWatchdog(t)
			if c.spoil != nil {
				c.spoil(w)
			}
			end := w.fallSilent().Add(-200 * time.Millisecond)
			if !c.early {
				end = end.Add(time.Minute)
			}
			for w.now < end {
				if found, orders := w.diskShots(c.answers, !c.switchRuns); len(found)+len(orders) > 0 {
					t.Fatalf("%v: %+v, %+v", w.now.Sub(origin), found, orders)
				}
				w.pass(100*time.Millisecond, "n3")
			}
		})
	}
}

func (w *world) awaitOrder() Shot {
	w.t.Helper()
	for range 1000 {
		found, orders := w.diskShots(false, true)
		if len(found) > 0 {
			w.t.Fatalf("proposed before the disks were taken: %+v", found[0].Command)
		}
		if len(orders) > 0 {
			w.d.Of(orders[0]).Fired(n2(1))
			return orders[0]
		}
		w.pass(100*time.Millisecond, "n3")
	}
	w.t.Fatal("the disks are not taken")
	return Shot{}
}

func TestTakenDisksFreeOnlyTheirGroups(t *testing.T) {
	w := withoutWatchdog(t)
	w.fallSilent()
	order := w.awaitOrder()
	if !slices.Equal(order.Groups, []string{"db"}) || w.grantor.MayGrant(n2(1)) {
		t.Fatalf("%+v; may be granted: %v", order, w.grantor.MayGrant(n2(1)))
	}
	w.d.Of(order).Fenced(n2(1), FenceFailed, "", w.now)
	w.d.Of(w.awaitOrder()).Fenced(n2(1), FenceOff, "taken", w.now)
	found, _ := w.diskShots(false, true)
	if len(found) != 1 {
		t.Fatalf("%+v", found)
	}
	for what, spoil := range map[string]func(p *state.Proof){
		"a group without disks":  func(p *state.Proof) { p.Groups = []string{"db", "web"} },
		"a group in its start":   func(p *state.Proof) { p.Groups = []string{"late"} },
		"no word of the disks":   func(p *state.Proof) { p.Disks = "" },
		"the lease has not run":  func(p *state.Proof) { p.Time = &lease.TimeProof{T0: w.now, Now: w.now, Armed: p.Time.Armed} },
		"it claims to be a time": func(p *state.Proof) { p.Kind = state.ProofTime },
	} {
		p := *found[0].Command.Proof
		if spoil(&p); w.apply(&state.Command{Proof: &p}).Refused == "" {
			t.Fatalf("a proof was accepted with %s", what)
		}
	}
	w.commit(found)
	stored, err := w.s.Encode()
	if err == nil {
		w.s, err = state.Decode(stored)
	}
	if err != nil {
		t.Fatal(err)
	}
	held := func() (out []string) {
		return slices.DeleteFunc(w.s.GroupNames(), func(g string) bool { return !w.s.Instance(g, "n2").Held })
	}
	if !slices.Equal(held(), []string{"web", "late"}) {
		t.Fatalf("n2 holds %v", held())
	}
	if r := w.apply(&state.Command{NodeBoot: &state.NodeBoot{Node: "n2", BootID: "boot of n2", Life: "again", AllStopped: true}}); r.Refused == "" {
		t.Error("the node has come back without a boot")
	}

	if shown := w.s.Shown("web", "n2"); shown.State != state.Unknown {
		t.Errorf("the group that waits is shown as %+v", shown)
	}

	w.acquire("db", "n1", true)
	without := w.s.Definition.Clone()
	without.ResourceGroups[0].VolumeGroups = nil
	if r := w.apply(&state.Command{SetDefinition: &state.SetDefinition{Base: w.s.DefinitionVersion, Definition: without}}); !strings.Contains(r.Refused, "may only hang") {
		t.Errorf("a change may give the reservation up: %+v", r)
	}
	stop := &state.Command{OfflineGroup: &state.OfflineGroup{Group: "db"}}
	if a := scheduler.Admit(w.s, stop, wall); !strings.Contains(a.Refused, "confirm node_down n2") {
		t.Errorf("the reservation may be given up while n2 may run: %+v", a)
	}
	w.must(state.Command{Proof: &state.Proof{Node: "n2", Incarnation: 1, Kind: state.ProofOperator}})
	if a := scheduler.Admit(w.s, stop, wall); len(held()) > 0 || a.Refused != "" {
		t.Errorf("after the confirmation n2 holds %v: %+v", held(), a)
	}
}

// The node has armed under the waiver, and cannot arm anew while it is silent.
func TestWithdrawnWaiverProvesNothing(t *testing.T) {
	w := withoutWatchdog(t)
	armed := w.s.Node("n2").Armed.Assumed()
	w.must(state.Command{Armed: &state.Armed{Arming: "z", Fact: armed}})
	w.fallSilent()
	w.awaitOrder() // it fails at any proof before that
}
