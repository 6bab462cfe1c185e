package cluster

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// No limit but the device's own timeout ends a fencing. An agent that needs minutes proves the death of a node without
// a watchdog at its first attempt, and meanwhile nobody is asked to confirm that death.
func TestSlowFenceProvesDeathAtFirstAttempt(t *testing.T) {
	const device = "fence_devices:\n  - {name: cloud, agent: /opt/fence, nodes: [n1, n2, n3], timeout: 900s}"
	for _, took := range []time.Duration{90 * time.Second, 10 * time.Minute} {
		for _, leads := range []bool{false, true} {
			t.Run(fmt.Sprintf("%v, leader %v", took, leads), func(t *testing.T) {
				inBubbleWith(t, options{seed: 320, more: device}, func(r *rig) { r.class, r.fenceTime = lease.Process, took }, func(r *rig) {
					v := r.leader()
					if !leads {
						v = r.others(v)[0]
					}
					r.machines[v].crash()
					time.Sleep(took)
					if on := r.holder("g" + v[1:]); on != "" {
						t.Errorf("its group runs on %s before the device has answered", on)
					}
					r.await(20*time.Second, "its group runs elsewhere", r.settledBut(v))
					h, err := r.anyAgent().Events(0, 1000)
					must(t, err)
					var seen []string
					for _, e := range h.Events {
						if strings.HasPrefix(e.Kind, "node_fence") || strings.Contains(e.Sentence, "confirm node_down") {
							seen = append(seen, e.Kind)
						}
					}
					if strings.Join(seen, " ") != "node_fence" || !strings.Contains(r.deathOf(v), "proof fenced") {
						t.Errorf("the events are %v, and the death is: %s", seen, r.deathOf(v))
					}
					r.recover(60 * time.Second)
				})
			})
		}
	}
}
