//go:build linux

package e2e

import (
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	fake "github.com/holdfast-ha/holdfast/test/fake/aix"
)

// beginServerLoss forms the large cluster on disks with exclusive persistent reservations.
func beginServerLoss(t *testing.T, settings string) *aixWorld {
	t.Helper()
	long(t)
	w := beginLargeAIX(t, largeSetup{fence: true, profile: "default", settings: settings,
		furnish: func(x *fake.World, _ int) {
			for _, d := range x.Shared.Disks {
				d.Policy = "PR_exclusive"
			}
		}})
	w.servesLarge("node1")
	w.whole()
	return w
}

// waitsWith checks that the cluster asks for the operator with the text, and that node2 has varied nothing on.
func (w *aixWorld) waitsWith(since uint64, text string) {
	w.t.Helper()
	if said := w.happened(since, state.EventNotify, "node1").Sentence; !strings.Contains(said, text) {
		w.t.Errorf("the cluster says: %s", said)
	}
	if on := w.emulated("node2", "lsvg", "-o"); strings.Contains(on, largeGroups[0]) {
		w.t.Fatalf("node2 has varied on: %s", on)
	}
}

func TestLostServerWaitsForTheOperator(t *testing.T) {
	w := beginServerLoss(t, "")
	w.checkShows("node2", "the loss of a whole server may wait for you")
	since := w.lastEvent()
	check(t, w.PowerReach(w.ctx(), "", false))
	check(t, w.Crash(w.ctx(), "node1"))
	w.waitsWith(since, "clmgr confirm node_down node1")
	w.clmgr("node2", "-f", "confirm", "node_down", "node1")
	w.servesLarge("node2")
	w.judgeStorage()
}

func TestWaiverSparesAHungNodeUntilItsServerIsLost(t *testing.T) {
	w := beginServerLoss(t, "waive_time_proof: true")
	since := w.lastEvent()
	check(t, w.PowerReach(w.ctx(), "", false))
	check(t, w.Pause(w.ctx(), "node1", "agent", "deadman"))
	w.waitsWith(since, "may still run, because its address")
	w.checkShows("node2", "node node1 is silent but may still run")
	w.checkShows("node2", "it is not known whether")
	check(t, w.Crash(w.ctx(), "node1"))
	w.elsewhere("node1")
	w.servesLarge("node2")
	w.judgeStorage()
}
