package cluster

import (
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/daemon"
)

// An ender lets an agent reset its machine without the deadman, as the operating system's own tools can.
type ender struct {
	daemon.Deadman
	m *machine
}

func (e *ender) ResetNode(string) error {
	e.m.end("its agent reset it")
	return nil
}

// A2: the deadman of a cut-off node dies together with the process that held its watchdog's descriptor, which pets the
// watchdog once more. Either the next deadman opens the watchdog and pets freely, unaware of what runs here, or no
// deadman follows. Releasing the node's group takes longer than its lease. The other nodes know none of this, and take
// the group over when its lease has certainly run out.
func TestA2DeadmanAndHolderDieTogether(t *testing.T) {
	for name, comes := range map[string]bool{"a new deadman comes": true, "none comes": false} {
		for _, profile := range []string{"default", "fast", "careful"} {
			t.Run(name+", "+profile, func(t *testing.T) {
				inBubbleWith(t, options{seed: 105, profile: profile}, func(r *rig) {
					r.wrapDeadman = func(node string, d daemon.Deadman) daemon.Deadman { return &ender{Deadman: d, m: r.machines[node]} }
				}, func(r *rig) {
					v := r.holder("g1")
					m := r.machines[v]
					held := make(chan struct{})
					r.snag(&snag{node: v, op: "stop", gate: held}, 0) // its resources keep running
					r.lan.Isolate(v)
					time.Sleep(r.params.Hard * 4 / 5)
					m.mu.Lock()
					dead := m.dead
					if comes {
						m.dead = dead.Forget()
					}
					m.mu.Unlock()
					if !comes {
						dead.Forget().Kill9()
					}
					r.await(r.expiry(), v+" ends", func() bool { return !m.isOn() })
					r.await(2*r.expiry(), "g1 is taken over", func() bool { h := r.holder("g1"); return h != "" && h != v })
					close(held)
					r.lan.Heal()
					r.recover(time.Minute)
				})
			})
		}
	}
}
