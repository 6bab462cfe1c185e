package cluster

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// TestDisks finds the disk of a file system, a raw disk or a database silent while a snag for the operation "disk"
// lasts. One for "mount" stands in for a freeze, which only a test of the mount sees.
func (h *hand) TestDisks(ctx context.Context, r executor.Resource, use executor.DiskUse) []executor.DiskTest {
	res := executor.DiskTest{Answer: executor.DiskAnswers, Look: "dmesg"}
	switch {
	case r.FileSystem != nil:
		res.Disk = r.FileSystem.Device
	case r.Disk != nil:
		res.Disk = r.Disk.Device
	case r.App != nil:
		res.Disk = "/dev/" + r.Name
	default:
		return nil
	}
	s := h.p.m.r.snagFor(h.p.m.name, "disk", r.Name)
	if s == nil && use != executor.DiskIdle {
		s = h.p.m.r.snagFor(h.p.m.name, "mount", r.Name)
	}
	if s != nil && s.gate == nil {
		res.Answer, res.Why = executor.DiskUntested, "there is no tool"
	} else if s != nil {
		select {
		case <-s.gate:
		case <-ctx.Done():
			res.Answer = executor.DiskSilent
		}
	}
	return []executor.DiskTest{res}
}

// hangDisk stands in for a disk of g1 that queues on a node. If busy, the application's stop waits for it too, for as
// long as it is allowed to.
func (r *rig) hangDisk(node string, busy bool) (heal func()) {
	return r.hangDiskOf("g1_fs", "g1_app", node, busy)
}

func (r *rig) hangDiskOf(storage, user, node string, busy bool) (heal func()) {
	gate := make(chan struct{})
	ends := []func(){r.snag(&snag{node: node, op: "disk", resource: storage, gate: gate}, 0)}
	if busy {
		ends = append(ends, r.snag(&snag{node: node, op: "stop", resource: user, delay: time.Hour}, 0))
	}
	return func() {
		for _, end := range ends {
			end()
		}
		close(gate)
	}
}

// passes lets time go by.
func passes(d time.Duration) { <-time.After(d) }

func diskOptions(more string) options {
	return options{nodes: 3, groups: []string{"g1 n1 n2"}, order: more}
}

func (r *rig) problem(node, code string) *api.Problem {
	list := r.verdictOf(node).Problems
	if i := slices.IndexFunc(list, func(p api.Problem) bool { return p.Code == code }); i >= 0 {
		return &list[i]
	}
	return nil
}

// awaitAnswers waits until no disk is shown as silent.
func (r *rig) awaitAnswers() {
	r.t.Helper()
	r.await(10*time.Second, "all disks answer", func() bool { return r.problem("n1", "disk_silent") == nil })
}

func TestGroupLeavesASilentDiskAfterTwoMinutes(t *testing.T) {
	inBubble(t, diskOptions(", on_release_failure: reset"), func(r *rig) {
		r.awaitAllWell()
		unharmed, before := r.unharmed(), r.incarnation("n1")
		heal := r.hangDisk("n1", true)
		r.await(30*time.Second, "n2 names the disk", func() bool {
			p := r.problem("n2", "disk_silent")
			return p != nil && strings.Contains(p.What, "/dev/g1")
		})
		passes(100 * time.Second)
		unharmed()
		r.explains("n2", "g1", "only after two minutes")
		r.await(90*time.Second, "n2 has the group", func() bool { return r.holder("g1") == "n2" })
		if r.machines["n1"].isOn() && r.incarnation("n1") == before {
			r.fatal("n2 has the group, although n1 still has its queued writes")
		}
		heal()
	})
}

func TestNothingStopsWhileTheDiskHangsEverywhere(t *testing.T) {
	inBubble(t, diskOptions(", on_release_failure: reset"), func(r *rig) {
		r.awaitAllWell()
		unharmed := r.unharmed()
		holder, standby := r.hangDisk("n1", true), r.hangDisk("n2", false)
		passes(4 * time.Minute)
		r.showsEverywhere("disk_silent")
		standby()
		passes(55 * time.Second)
		holder()
		r.awaitAnswers()
		unharmed()
	})
}

func TestShortFreezesDoNotAddUp(t *testing.T) {
	inBubble(t, diskOptions(""), func(r *rig) {
		r.awaitAllWell()
		unharmed := r.unharmed()
		for range 2 {
			heal := r.hangDisk("n1", true)
			passes(100 * time.Second)
			heal()
			passes(time.Second)
		}
		r.awaitAnswers()
		unharmed()
	})
}

func TestStandbyThatCannotTestItsDiskIsNoRefuge(t *testing.T) {
	inBubble(t, diskOptions(""), func(r *rig) {
		r.awaitAllWell()
		unharmed := r.unharmed()
		r.snag(&snag{node: "n2", op: "disk"}, 0)
		defer r.hangDisk("n1", false)()
		passes(3 * time.Minute)
		r.showsEverywhere("disk_untested")
		unharmed()
	})
}

func TestHangingReleaseKeepsTheGroupUntilTheNodeIsReset(t *testing.T) {
	inBubble(t, diskOptions(""), func(r *rig) {
		r.awaitAllWell()
		starts := r.ledger.starts("g1")
		heal := r.hangDisk("n1", true)
		advised := func() bool {
			p := r.problem("n2", "group_error")
			return p != nil && p.Command == "clmgr modify resource_group g1 ON_RELEASE_FAILURE=reset"
		}
		r.await(4*time.Minute, "check names the command that ends the wait", advised)
		r.do(api.Request{Op: api.OpClear, Groups: []string{"g1"}})
		passes(45 * time.Second)
		if !advised() || r.ledger.starts("g1") != starts {
			r.fatal("clear has changed something while writes were queued on n1")
		}
		heal()
		r.await(2*time.Minute, "n2 has the group after the writes are done", func() bool { return r.holder("g1") == "n2" })
	})
}

func TestPlacementDoesNotBringAGroupBackToASilentDisk(t *testing.T) {
	inBubble(t, diskOptions(""), func(r *rig) {
		r.do(api.Request{Op: api.OpMove, Groups: []string{"g1"}, Node: "n2"})
		r.await(time.Minute, "n2 has the group", func() bool { return r.holder("g1") == "n2" && r.settled() })
		defer r.hangDisk("n2", false)()
		r.await(150*time.Second, "n1 has the group", func() bool { return r.holder("g1") == "n1" })
		unharmed := r.unharmed()
		passes(30 * time.Second)
		unharmed()
	})
}

func TestStartThatWaitsForASilentDiskIsGivenUp(t *testing.T) {
	inBubble(t, diskOptions(""), func(r *rig) {
		r.snag(&snag{node: "n2", op: "start", resource: "g1_fs", delay: time.Hour}, 0)
		defer r.hangDisk("n2", false)()
		r.do(api.Request{Op: api.OpMove, Groups: []string{"g1"}, Node: "n2"})
		r.await(10*time.Second, "the group has left n1", func() bool { return r.holder("g1") == "" })
		r.await(150*time.Second, "n1 has the group again", func() bool { return r.holder("g1") == "n1" })
	})
}

func TestFreezeThatBeginsWithAReleaseIsNamed(t *testing.T) {
	inBubble(t, diskOptions(""), func(r *rig) {
		r.awaitAllWell()
		gate := make(chan struct{})
		r.snag(&snag{node: "n1", op: "stop", resource: "g1_app", gate: gate}, 0)
		r.do(api.Request{Op: api.OpMove, Groups: []string{"g1"}, Node: "n2"})
		thaw := r.snag(&snag{node: "n1", op: "mount", resource: "g1_fs", gate: gate}, 0)
		r.await(30*time.Second, "n2 names the disk", func() bool { return r.problem("n2", "disk_silent") != nil })
		thaw()
		close(gate)
		r.await(time.Minute, "n2 has the group", func() bool { return r.holder("g1") == "n2" })
	})
}

func TestNoMoveIsPromisedForASuspendedGroup(t *testing.T) {
	inBubble(t, diskOptions(""), func(r *rig) {
		r.awaitAllWell()
		r.do(api.Request{Op: api.OpSuspend, Groups: []string{"g1"}})
		defer r.hangDisk("n1", false)()
		r.await(30*time.Second, "n2 names the disk, and says that the group stays", func() bool {
			p := r.problem("n2", "disk_silent")
			return p != nil && strings.Contains(p.Advice, "does not move g1")
		})
	})
}

func TestReleaseOutwaitsAFreezeOfLessThanTwoMinutes(t *testing.T) {
	inBubble(t, diskOptions(", on_release_failure: reset"), func(r *rig) {
		r.awaitAllWell()
		gate, before := make(chan struct{}), r.incarnation("n1")
		r.snag(&snag{node: "n1", op: "stop", resource: "g1_fs", delay: 105 * time.Second}, 0)
		thaw := r.snag(&snag{node: "n1", op: "mount", resource: "g1_fs", gate: gate}, 0)
		r.do(api.Request{Op: api.OpMove, Groups: []string{"g1"}, Node: "n2"})
		passes(100 * time.Second)
		thaw()
		close(gate)
		r.await(time.Minute, "n2 has the group", func() bool { return r.holder("g1") == "n2" })
		if !r.machines["n1"].isOn() || r.incarnation("n1") != before {
			r.fatal("n1 was reset")
		}
	})
}

func TestReleaseThatFailsDuringAFreezeIsTriedAgain(t *testing.T) {
	inBubble(t, diskOptions(", on_release_failure: reset"), func(r *rig) {
		r.awaitAllWell()
		gate, before := make(chan struct{}), r.incarnation("n1")
		mend := r.snag(&snag{node: "n1", op: "stop", resource: "g1_app", delay: time.Second, err: executor.ErrStuck}, 0)
		thaw := r.snag(&snag{node: "n1", op: "mount", resource: "g1_fs", gate: gate}, 0)
		r.do(api.Request{Op: api.OpMove, Groups: []string{"g1"}, Node: "n2"})
		passes(time.Minute)
		mend()
		thaw()
		close(gate)
		r.await(time.Minute, "n2 has the group", func() bool { return r.holder("g1") == "n2" })
		if !r.machines["n1"].isOn() || r.incarnation("n1") != before {
			r.fatal("n1 was reset")
		}
	})
}
