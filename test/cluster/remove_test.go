package cluster

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// A daemon that starts without a quorum has an old state or none, and must still decide correctly whether it may leave.
func TestLeaveWithoutCurrentState(t *testing.T) {
	for _, snapshots := range []bool{false, true} {
		t.Run(fmt.Sprintf("snapshots %v", snapshots), func(t *testing.T) {
			inBubble(t, options{seed: 1202, nodes: 3, snapshots: snapshots}, func(r *rig) {
				leave := func(node string) error {
					_, err := r.machines[node].agent().Leave(context.Background(), operator)
					return err
				}
				time.Sleep(5 * time.Second) // for a snapshot in which n3 holds its group
				r.lan.Isolate("n3")
				r.machines["n3"].kill9()
				r.machines["n3"].startAgent()
				var err error
				r.await(5*time.Second, "the daemon of n3 has started", func() bool {
					err = leave("n3")
					return err == nil || !strings.Contains(err.Error(), "does not belong to a cluster")
				})
				if err == nil || !strings.Contains(err.Error(), "clmgr offline") {
					r.fatal("n3 runs a group under an armed deadman, but: %v", err)
				}
				r.machines["n3"].crash()
				r.lan.Heal("n3")
				r.await(2*time.Minute, "n3 is dead", func() bool { s := r.status(); return s.Node("n3").State == api.NodeDead })
				r.do(api.Request{Op: api.OpStop})
				r.await(time.Minute, "cluster services have stopped", func() bool {
					s := r.status()
					return s.Node("n1").State == api.NodeOffline && s.Node("n2").State == api.NodeOffline
				})
				must(r.t, leave("n1"))
				r.machines["n2"].crash() // a reboot between the steps
				r.machines["n2"].boot()
				time.Sleep(10 * time.Second)
				must(r.t, leave("n2"))
				r.machines["n3"].boot()
				time.Sleep(10 * time.Second)
				must(r.t, leave("n3"))
			})
		})
	}
}
