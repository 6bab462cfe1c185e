package cluster

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

const swappedDevice, otherUUID = "/dev/g1", "another-uuid"

// uuidOn reads the file system that a device's name leads to now.
func (m *machine) uuidOn(device string) string {
	if device == swappedDevice && m.otherDisk.Load() {
		return otherUUID
	}
	return "uuid-of-" + device
}

// chooseDisk does what the real executor does before it mounts. It leaves a mounted file system alone.
func (h *hand) chooseDisk(ctx context.Context, r executor.Resource) error {
	if r.FileSystem == nil || h.inner.Probe(context.WithoutCancel(ctx), r).Status == executor.Running {
		return nil
	}
	device, found := r.FileSystem.Device, h.p.m.uuidOn(r.FileSystem.Device)
	err := executor.SameData(ctx, device, func() (string, error) { return found, nil })
	if err == nil && device == swappedDevice {
		h.p.m.mountedOther.Store(found == otherUUID)
	}
	return err
}

// Identify implements executor.Identifier.
func (h *hand) Identify(ctx context.Context, r executor.Resource) string {
	switch {
	case r.FileSystem == nil || h.inner.Probe(ctx, r).Status != executor.Running:
		return ""
	case r.FileSystem.Device == swappedDevice && h.p.m.mountedOther.Load():
		return otherUUID
	}
	return "uuid-of-" + r.FileSystem.Device
}

var twoForData = options{seed: 1401, groups: []string{"g1 n1 n2"}}

func (r *rig) refusesOtherData(node string) {
	r.t.Helper()
	time.Sleep(time.Minute)
	advice := "clmgr confirm new_data g1 NODE=" + node
	if at := r.holder("g1"); at != "" || !slices.ContainsFunc(r.sentences(0, "rg_acquire_failed"), func(s string) bool { return strings.Contains(s, advice) }) {
		r.fatal("g1 runs on %q, or no event advises %s", at, advice)
	}
}

func (r *rig) awaitG1(node string) {
	r.t.Helper()
	r.await(time.Minute, "g1 runs on "+node, func() bool { return r.holder("g1") == node })
	time.Sleep(time.Second)
}

// Only the log remembers the data here: the holder is gone, and all daemons are new.
func TestGroupStartsOnlyOnTheDataThatLastServed(t *testing.T) {
	inBubble(t, twoForData, func(r *rig) {
		r.awaitG1("n1")
		r.machines["n2"].otherDisk.Store(true)
		r.awaitProblem("n3", problem.OtherDisk.Code)
		for _, n := range r.names {
			r.machines[n].crash()
		}
		r.boot("n2", "n3")
		r.refusesOtherData("n2")

		if got := r.clmgr(r.t.Context(), r.machines["n3"].agent(), "-f", "confirm", "new_data", "g1", "NODE=n2"); got.status != 0 {
			r.fatal("%+v", got)
		}
		r.awaitG1("n2")
		r.boot("n1") // with the data that was given up
		r.awaitProblem("n3", problem.OtherDisk.Code)
		r.do(api.Request{Op: api.OpOffline, Groups: []string{"g1"}})
		r.await(time.Minute, "g1 has stopped", func() bool { return len(r.ledger.holding("n2")) == 0 })
		r.machines["n2"].otherDisk.Store(false) // the consent is used up
		r.do(api.Request{Op: api.OpOnline, Groups: []string{"g1"}})
		r.refusesOtherData("n1")
	})
}

// The leader is another node for at least one of these holders.
func TestEachHolderTellsItsData(t *testing.T) {
	for holder, standby := range map[string]string{"n1": "n2", "n2": "n1"} {
		inBubble(t, options{seed: 1403, groups: []string{"g1 " + holder + " " + standby}}, func(r *rig) {
			r.awaitG1(holder)
			r.machines[standby].otherDisk.Store(true)
			r.machines[holder].crash()
			r.refusesOtherData(standby)
		})
	}
}

func TestConsentToNewDataIsForOneNode(t *testing.T) {
	inBubble(t, twoForData, func(r *rig) {
		r.awaitG1("n1")
		accept := func(node string) api.Request {
			return api.Request{Op: api.OpConfirmData, Groups: []string{"g1"}, Node: node}
		}
		r.refusesWith("has its data on node n1", accept("n2"))
		r.refusesWith("not in the list", accept("n3"))
		r.do(api.Request{Op: api.OpOffline, Groups: []string{"g1"}})
		r.await(time.Minute, "g1 has stopped", func() bool { return len(r.ledger.holding("n1")) == 0 })
		time.Sleep(time.Second)
		r.machines["n2"].otherDisk.Store(true)
		r.do(accept("n1"))
		r.snag(&snag{node: "n1", op: opStart, resource: "g1_app", err: errExit1}, 0)
		r.do(api.Request{Op: api.OpOnline, Groups: []string{"g1"}})
		r.refusesOtherData("n2")
	})
}

func TestWaiverLetsEachNodeHaveItsOwnData(t *testing.T) {
	inBubble(t, twoForData, func(r *rig) {
		r.awaitG1("n1")
		r.machines["n2"].otherDisk.Store(true)
		r.mustRedefine(func(d *cluster.Definition) {
			d.Waivers = []cluster.Waiver{{Name: "local", Check: cluster.CheckSameData, Node: "n2", Reason: "a cache"}}
		})
		r.moveAndWait("g1", "n2")
		time.Sleep(time.Second)
		r.moveAndWait("g1", "n1")
	})
}
