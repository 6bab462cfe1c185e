package leader

import (
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// bootedInDoubt returns a world in which db belongs to the first boot of n2, and the second could not find it stopped.
func bootedInDoubt(t *testing.T, platformRestart bool) *world {
	t.Helper()
	w := newWorld(t)
	d := w.s.Definition.Clone()
	d.ResourceGroups = []cluster.ResourceGroup{{Name: "db", Nodes: []string{"n2", "n1"}}}
	d.Node("n2").PlatformRestart = platformRestart
	w.must(state.Command{SetDefinition: &state.SetDefinition{Base: w.s.DefinitionVersion, Definition: d}})
	w.must(state.Command{NodeServices: &state.NodeServices{Start: state.StartManual}})
	w.acquire("db", "n2", true)
	armed := *w.s.Node("n2").Armed
	armed.Incarnation = 2
	w.must(state.Command{NodeBoot: &state.NodeBoot{Node: "n2", BootID: "second boot", Replaces: 1}})
	w.must(state.Command{Armed: &state.Armed{Arming: "y", Fact: armed}})
	return w
}

func TestPowerOffFreesWhatAnEarlierBootHolds(t *testing.T) {
	w := bootedInDoubt(t, false)
	w.must(state.Command{Proof: &state.Proof{Node: "n2", Incarnation: 2, Kind: state.ProofFenced, Sentence: "it is off"}})
	w.commit(w.want("proof n2 " + string(state.ProofFenced)))
	if w.s.Instance("db", "n2").Held {
		t.Error("db still waits for a machine that is off")
	}
	w.want()
}

func TestPowerOffOfOneCopyFreesNoEarlierBoot(t *testing.T) {
	w := bootedInDoubt(t, true)
	w.must(state.Command{Proof: &state.Proof{Node: "n2", Incarnation: 2, Kind: state.ProofFenced, Sentence: "it is off"}})
	w.want()
}

// The node may only be cut off, and still run what it could not stop.
func TestSilenceFreesNoEarlierBoot(t *testing.T) {
	w := bootedInDoubt(t, false)
	w.pass(time.Minute, "n3")
	w.commit(w.want("lost n2"))
	w.commit(w.want("proof n2 " + string(state.ProofTime)))
	w.pass(time.Hour, "n3")
	w.want()
	if !w.s.Instance("db", "n2").Held {
		t.Error("db is free")
	}
}

func TestLeaderKnowsWhenItWaitsOutALease(t *testing.T) {
	for class, waits := range map[lease.Class]bool{lease.Independent: true, lease.Process: false} {
		w := newWorld(t)
		armed := *w.s.Node("n2").Armed
		armed.Class = class
		w.must(state.Command{Armed: &state.Armed{Arming: "y", Fact: armed}})
		w.must(state.Command{NodeLost: &state.NodeLost{Node: "n3", Incarnation: 1}})
		if WaitsOutLease(w.s, wall) {
			t.Error("it waits for a node that has not armed")
		}
		if w.must(state.Command{NodeLost: &state.NodeLost{Node: "n2", Incarnation: 1}}); WaitsOutLease(w.s, wall) != waits {
			t.Errorf("class %s: it waits: %v", class, !waits)
		}
		if WaitsOutLease(w.s, wall.Add(time.Minute)) {
			t.Error("it waits long after the lease has run out")
		}
	}
}
