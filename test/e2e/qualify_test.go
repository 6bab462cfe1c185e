//go:build linux

package e2e

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/tools/cli/testtool"
)

// The acceptance test runs with the shortest plan that moves a group there and back. It uses real disks, packets and
// failovers and a client on the service address, and produces one report. If a node is down, it says so and touches
// nothing.
func TestQualify(t *testing.T) {
	t.Parallel()
	w := begin(t, setup{share: map[string]string{"plan": "RG_MOVE," + group + ",ANY\nRG_MOVE," + group + ",RESTORE\n"}})
	w.onlineOn(group, "node1")
	out := w.clmgr("node2", "-f", "qualify", "cluster", "LENGTH=short", "MEASURE=1", "PLAN=/shared/plan", "FILE=/shared/report", "-o", "json")
	var r testtool.Qualification
	if err := json.Unmarshal([]byte(out), &r); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	areas := map[string]int{}
	missed := 0
	for _, p := range r.Points {
		area, _, _ := strings.Cut(p.Area, " ")
		areas[area]++
		missed += len(p.Outages)
		if p.Result != "PASSED" {
			t.Errorf("%+v", p)
		}
	}
	if r.Result != "PASSED" || areas["watchdog"] != 3 || areas["state"] != 3 || areas["network"] < 6 || areas["failover"] != 2 || areas["restore"] != 1 {
		t.Errorf("%s, %v", r.Result, areas)
	}
	if missed == 0 {
		t.Error("the client has missed nothing while the address moved: it did not measure")
	}
	w.onlineOn(group, "node1")
	check(t, w.Crash(w.ctx(), "node3"))
	since := w.lastEvent()
	w.refused("node2", 1, []string{"NOT RUN  failover", "node3"}, "-f", "qualify", "cluster", "LENGTH=short", "MEASURE=1", "PLAN=/shared/plan")
	for _, e := range w.events(since) {
		if e.Group != "" {
			t.Errorf("a group was touched: %+v", e)
		}
	}
}
