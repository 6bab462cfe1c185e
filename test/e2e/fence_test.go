//go:build linux

package e2e

import (
	"fmt"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// With storage fence devices, each node registers before it serves. A crashed node is fenced from its disks before its
// group starts elsewhere, and registers again when it is back. A device that stops answering is reported and shown, and
// so is its return.
func TestStorageFence(t *testing.T) {
	t.Parallel()
	devices := "fence_devices:\n"
	for i := 1; i <= 3; i++ {
		devices += fmt.Sprintf("  - {name: pr%d, agent: %s, nodes: [node%d], storage: true, check_interval: 1s}\n", i, program("fence_cllab_disks"), i)
	}
	w := begin(t, setup{more: devices})
	w.ask()
	registered := func() string {
		return strings.Join(strings.Fields(w.must("node3", "ls", "/shared/registrations")), " ")
	}
	all := func() string { // a node that serves nothing may register a little later
		if got := registered(); got != "node1 node2 node3" {
			return "registered are " + got
		}
		return ""
	}
	w.await("all nodes are registered", all)
	since := w.lastEvent()
	check(t, w.Crash(w.ctx(), "node1"))
	w.answersFrom("node2")
	if got := registered(); got != "node2 node3" {
		t.Errorf("node1 is dead, and registered are %s", got)
	}
	if e := w.happened(since, "node_dead", "node1"); !strings.Contains(e.Sentence, "proof time") || !strings.Contains(e.Sentence, "cut node node1 off from its disks") {
		t.Errorf("the proof: %s", e.Sentence)
	}
	check(t, w.Boot(w.ctx(), "node1"))
	w.nodesAre(api.NodeNormal)
	w.await("node1 is registered again", all)
	w.await("all devices answer", func() string { // node1 may have been seen before it was registered
		if all := w.clmgr("node3", "-a", "STATE", "query", "fence_device", "pr1,pr2,pr3"); strings.Contains(all, "down") {
			return all
		}
		return ""
	})
	broken := w.lastEvent()
	w.must("node2", "touch", "/shared/registrations/.broken")
	w.happened(broken, "fence_device_down", "")
	t.Log(w.clmgr("node3", "query", "fence_device", "pr1"))
	w.must("node2", "rm", "/shared/registrations/.broken")
	w.happened(broken, "fence_device_up", "")
	w.refused("node2", 1, []string{"bring all groups offline first"}, "delete", "fence_device", "pr1")
	w.timeline(since)
	w.served(1)
}

// A device that does not match its agent, or that gives two nodes the same plug, is refused. A fenced node is switched
// on again.
func TestFenceDeviceIsCheckedAndSwitchesOn(t *testing.T) {
	t.Parallel()
	w := begin(t, setup{fence: true})
	modify := func(attribute string) []string { return []string{"modify", "fence_device", "power", attribute} }
	w.refused("node2", 2, []string{`did you mean "power_timeout"`}, modify("PARAMS=power_timeuot:4")...)
	w.refused("node2", 2, []string{"same plug node1"}, modify("PLUGS=node2:node1")...)
	w.clmgr("node2", modify("POWER_ON=yes")...)
	w.ask()
	since := w.lastEvent()
	check(t, w.Crash(w.ctx(), "node1"))
	w.answersFrom("node2")
	dead, on := w.happened(since, "node_dead", "node1"), w.happened(since, "node_power_on", "node1")
	if on.ID < dead.ID {
		t.Errorf("it was switched on before its death was in the log: %+v, %+v", on, dead)
	}
	w.nodesAre(api.NodeNormal)
	w.served(2)
}
