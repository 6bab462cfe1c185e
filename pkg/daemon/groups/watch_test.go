package groups

import (
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

func TestFileSystemsOfAnAdoptedGroupAreCheckedAtOnce(t *testing.T) {
	view := &state.State{Definition: &cluster.Definition{ResourceGroups: []cluster.ResourceGroup{{Name: "rg", Nodes: []string{"n1"}}}}}
	n := newNode(t, view, &unlicensed{})
	n.Losses.found.open()
	n.beginWatch(view, "rg", 1, true)
	if kinds, _ := n.Losses.found.asked(); !kinds[executor.KindFileSystem] || !kinds[executor.KindAllFileSystems] {
		t.Errorf("a check was requested for %v, want both kinds of file systems", kinds)
	}
}

func TestVerdictGoesWithTheLastMonitor(t *testing.T) {
	for _, hadMonitor := range []bool{true, false} {
		view := oneGroup()
		n := newNode(t, view, &unlicensed{})
		n.Losses.found.open()
		n.beginWatch(view, "rg", 1, true)
		g := n.Get("rg")
		if hadMonitor {
			g.Watch.apps["app"] = AppStatus{Group: "rg"}
		}
		g.trouble("app", appTrouble{Is: state.TroubleFailed, why: "it does not run"})
		n.fitWatch(view, "rg", nothingStarted)
		if forgotten := g.Apps["app"] == nil; forgotten != hadMonitor {
			t.Errorf("it had a monitor: %v; its fault is forgotten: %v", hadMonitor, forgotten)
		}
	}
}
