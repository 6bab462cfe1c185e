package cluster

import (
	"slices"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/notify"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// The two nodes are never up together after the message was queued, so only the witness can pass it on.
func TestWitnessKeepsNotificationsButSendsNone(t *testing.T) {
	inBubble(t, witnessed, func(r *rig) {
		_, err := r.edit(func(d *cluster.Definition) {
			d.Methods = append(d.Methods, cluster.Method{Name: "ops", Type: cluster.MethodNotify, File: "/bin/true"})
		})
		must(r.t, err)
		r.machines["n2"].crash()
		r.awaitAllOn("n1")
		r.do(api.Request{Op: api.OpTestMethod, Method: "ops"})
		time.Sleep(10 * time.Second)
		r.machines["n1"].crash()
		r.machines["n2"].boot()
		r.await(time.Minute, "n2 knows the message", func() bool {
			list, err := show(r, "n2", api.CallNotifications)
			all := slices.Concat(list.Waiting, list.Records)
			if slices.ContainsFunc(all, func(n api.Notification) bool { return n.By == "n3" }) {
				r.fatal("the witness has sent a message: %+v", all)
			}
			return err == nil && list.Node == "n2" && !list.Copy &&
				slices.ContainsFunc(all, func(n api.Notification) bool { return n.Event == notify.TestEvent })
		})
	})
}
