package cluster

import (
	"errors"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// After a power failure on all machines, one group cannot be probed on the node that had it. The other group is still
// served. The first is served as soon as it is seen to be stopped, or when the operator confirms that.
func TestUnknownGroupDoesNotBlockOthers(t *testing.T) {
	for name, end := range map[string]func(r *rig, remove func()){
		"it is seen stopped": func(_ *rig, remove func()) { remove() },
		"the operator's word": func(r *rig, _ func()) {
			if reply, err := r.try(api.Request{Op: api.OpClear, Groups: []string{"g2"}}); err != nil || reply.Refused == "" {
				t.Errorf("clear says that it has done something: %+v %v", reply, err)
			}
			r.do(api.Request{Op: api.OpConfirmDown, Node: "n1"})
		},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, options{groups: []string{"g1 n1 n2 n3", "g2 n1 n2 n3"}, seed: 130}, func(r *rig) {
				for _, n := range r.names {
					r.machines[n].crash()
				}
				time.Sleep(5 * time.Second)
				remove := r.snag(&snag{node: "n1", op: "probe", resource: "g2_app", err: errors.New("the monitor has no opinion")}, 0)
				foreign := 0
				for _, n := range r.names {
					r.machines[n].boot()
				}
				r.await(10*time.Second, "the other group is served", func() bool { return r.holder("g1") != "" })
				foreign = r.told("foreign_resource")
				time.Sleep(time.Minute)
				if at := r.holder("g2"); at != "" {
					t.Errorf("g2 runs on %s, and nobody knows that it does not run on n1", at)
				}
				if n := r.told("foreign_resource"); n > 1 {
					t.Errorf("%d events in a minute, %d before", n, foreign)
				}
				end(r, remove)
				r.await(20*time.Second, "the group that could not be seen is served", func() bool { return r.holder("g2") != "" })
				remove()
				r.recover(30 * time.Second)
			})
		})
	}
}

// All machines boot, and a group's disk appears 40 s later. The group is served soon after, without any operator
// action.
func TestGroupStartsWhenLateDiskAppears(t *testing.T) {
	inBubble(t, options{seed: 131}, func(r *rig) {
		for _, n := range r.names {
			r.machines[n].crash()
		}
		time.Sleep(5 * time.Second)
		remove := r.snag(&snag{op: "start", resource: "g1_fs", err: errors.New("/dev/g1: no such device")}, 0)
		for _, n := range r.names {
			r.machines[n].boot()
		}
		r.await(20*time.Second, "the group is in error", func() bool { return r.status().Cluster.State == api.ClusterError })
		time.Sleep(35 * time.Second)
		remove()
		r.settle(31 * time.Second)
		r.recover(20 * time.Second)
	})
}

// A boot automatically mounts a file system of one group, and it cannot be unmounted for minutes. The node still
// participates, and its other groups are served.
func TestStuckStopAtBootDoesNotBlockNode(t *testing.T) {
	inBubble(t, options{groups: []string{"g1 n1", "g2 n1 n2 n3"}, seed: 132}, func(r *rig) {
		r.machines["n1"].crash()
		time.Sleep(500 * time.Millisecond)
		remove := r.snag(&snag{node: "n1", op: "stop", resource: "g2_fs", delay: 10 * time.Minute}, 0)
		r.machines["n1"].automount = "g2_fs"
		r.machines["n1"].boot()
		r.machines["n1"].automount = ""
		r.await(40*time.Second, "the other group is served", func() bool { return r.holder("g1") == "n1" })
		if at := r.holder("g2"); at != "" {
			t.Errorf("g2 runs on %s, and n1 has its file system mounted", at)
		}
		remove()
		r.recover(3 * time.Minute)
	})
}
