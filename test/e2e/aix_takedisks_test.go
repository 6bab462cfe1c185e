//go:build linux

package e2e

import (
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	fake "github.com/holdfast-ha/holdfast/test/fake/aix"
)

const spareDisk = "00f6f42a8bd9eaff"

// beginTakingDisks forms the large cluster with LOST_SERVER=take_disks and a spare disk, but runs no trial.
func beginTakingDisks(t *testing.T) *aixWorld {
	t.Helper()
	long(t)
	w := beginLargeAIX(t, largeSetup{fence: true, profile: "default",
		furnish: func(x *fake.World, index int) {
			x.Shared.Disks[spareDisk], x.ODM.Disks["hdisk9"], x.ODM.Key = &fake.Disk{}, spareDisk, uint64(0xa1+index)
			for _, d := range x.Shared.Disks {
				d.Policy = "PR_exclusive"
			}
		}})
	w.servesLarge("node1")
	w.whole()
	w.clmgr("node1", "modify", "cluster", "LOST_SERVER=take_disks")
	return w
}

func (w *aixWorld) passesTrial() {
	w.t.Helper()
	w.clmgr("node2", "-f", "qualify", "cluster", "SPARE_DISK=hdisk9")
	w.checkShows("node2", "one more failure is survived")
}

// answers sets how all nodes' emulators answer an open question.
func (w *aixWorld) answers(question, answer string) {
	w.t.Helper()
	check(w.t, fake.Reconfigure(w.SharedPath("aix/bin"), func(c *fake.Config) { c.Answers = map[string]string{question: answer} }))
}

// writtenVolumes counts the volume groups to whose logical volume the node can write.
func (w *aixWorld) writtenVolumes(node string) int {
	w.t.Helper()
	return strings.Count(w.must(node, "/bin/sh", "-c", `hostname >/var/run/block; for lv in lv0 lv1 lv2 lv3; do
		! /shared/aix/bin/dd if=/var/run/block of=/dev/r$lv || echo written; done`), "written")
}

// hangUnseen stops node1's daemons, and hides the node from its peer and its HMC. Its applications go on. So it keeps
// its mounts and its address beside the next owner, which this choice accepts; from here on only the disks are judged.
func (w *aixWorld) hangUnseen() {
	w.t.Helper()
	w.judge()
	check(w.t, w.PowerReach(w.ctx(), "", false))
	check(w.t, w.Pause(w.ctx(), "node1", "agent", "deadman"))
	// A repository voter that ran on would keep its vote, and node2 could decide nothing.
	w.must("node1", "/bin/sh", "-c", `for p in /.linux/proc/[0-9]*; do
		[ "$(tr '\0' '\n' <$p/cmdline | sed -n 2p)" != voter ] || kill -STOP ${p##*/}; done 2>/dev/null; true`)
	check(w.t, w.Cut(w.ctx(), "node1", "", ""))
}

func TestDiskTrialFailsUnlessAPreemptedNodeCannotWrite(t *testing.T) {
	w := beginTakingDisks(t)
	w.checkShows("node2", "counts only after a trial on a spare disk")
	application := w.emulated("node1", "lssrc", "-s", "app")
	w.refused("node1", 1, nil, "-f", "qualify", "cluster", "SPARE_DISK="+largeDisks(0)[0])
	w.passesTrial()
	w.storage("node1", func(x *fake.World) { x.Run.Faults = []*fake.Fault{{Command: "mkvg", Mode: "fail", Times: 1}} })
	w.refused("node1", 1, nil, "-f", "qualify", "cluster", "SPARE_DISK=hdisk9") // this says nothing about reservations
	if said := w.clmgr("node1", "-a", "QUORUM,TAKEOVER", "query", "cluster"); !strings.Contains(said, "failure is survived") || !strings.Contains(said, "disks are taken") {
		t.Errorf("after a trial that could not begin: %s", said)
	}
	for _, c := range [][3]string{{"pr-enforced", "no", "COULD WRITE"}, {"pr-reopen", "takes-it-back", "COULD WRITE"},
		{"pr-close", "yes", "is not reserved"}, {"pr-varyon", "no", `"start"`}, {"pr-register", "not-at-all", "preempt disk"}} {
		w.answers("pr-keys", "hexadecimal")
		w.passesTrial()
		w.answers(c[0], c[1])
		r := w.run("node1", "clmgr", "-f", "qualify", "cluster", "SPARE_DISK=hdisk9")
		if r.Code != 1 || !strings.Contains(strings.Join(strings.Fields(r.Stdout), " "), c[2]) {
			t.Errorf("%s=%s: exit status %d\n%s%s", c[0], c[1], r.Code, r.Stdout, r.Stderr)
		}
		w.checkShows("node2", "counts only after a trial on a spare disk")
	}
	if now := w.emulated("node1", "lssrc", "-s", "app"); now != application {
		t.Errorf("the application was disturbed: %s", now)
	}
}

func TestLostServerLosesItsDisks(t *testing.T) {
	w := beginTakingDisks(t)
	w.passesTrial()
	check(t, w.PowerReach(w.ctx(), "", false))
	check(t, w.Crash(w.ctx(), "node1"))
	w.elsewhere("node1")
	w.servesLarge("node2")
	w.checkShows("node2", "has lost its disks")
	check(t, w.Boot(w.ctx(), "node1"))
	w.whole()
	w.place("node1")
	w.servesLarge("node1")
	w.judgeStorage()
}

func TestHungNodeWritesNothingOnceItsDisksAreTaken(t *testing.T) {
	w := beginTakingDisks(t)
	w.passesTrial()
	if n := w.writtenVolumes("node1"); n != len(largeGroups) {
		t.Fatalf("the holder writes to %d volume groups", n)
	}
	w.hangUnseen()
	w.servesLarge("node2")
	w.refused("node2", 1, []string{"clmgr confirm node_down node1"}, "offline", "resource_group", group)
	w.refused("node2", 1, []string{"clmgr confirm node_down node1"}, "offline", "node", "node2", "MANAGE=move")
	if old, now := w.writtenVolumes("node1"), w.writtenVolumes("node2"); old != 0 || now != len(largeGroups) {
		t.Errorf("node1 writes to %d volume groups, and node2 to %d", old, now)
	}
	check(t, w.Crash(w.ctx(), "node1"))
	w.clmgr("node2", "-f", "confirm", "node_down", "node1")
	w.clmgr("node2", "offline", "resource_group", group)
	w.judgeStorage()
}

// Each node reaches one array. If node2 went on with its half, node1 could wake up and write to the other.
func TestSplitMirrorIsNotTaken(t *testing.T) {
	w := beginTakingDisks(t)
	w.passesTrial()
	since := w.lastEvent()
	w.hangUnseen()
	w.arrays(func(s *fake.Shared) { s.FailArray(arrayB, "node1"); s.FailArray(arrayA, "node2") })
	w.checkShows("node2", "could not take its disks")
	w.checkShows("node2", "no disk was taken")
	if n := w.writtenVolumes("node2"); n != 0 {
		t.Errorf("node2 writes to %d volume groups", n)
	}
	w.arrays(func(s *fake.Shared) { s.ReturnArray(arrayA) })
	w.servesLarge("node2")
	if n := w.writtenVolumes("node1"); n != 0 {
		t.Errorf("node1 writes to %d volume groups", n)
	}
	if dead := w.happened(since, state.EventNodeDead, "node1"); !strings.Contains(dead.Sentence, "proof disks") {
		t.Errorf("%s", dead.Sentence)
	}
	w.judgeStorage()
}

func TestCheckKnowsWhenDisksCouldNotBeTaken(t *testing.T) {
	w := beginTakingDisks(t)
	w.passesTrial()
	w.storage("node2", func(x *fake.World) { x.ODM.Key = 0xa1 })
	w.checkShows("node1", "the same PR_key_value")
	if said := w.clmgr("node1", "-a", "QUORUM", "query", "cluster"); strings.Contains(said, "failure is survived") {
		t.Errorf("the cluster says: %s", said)
	}
	w.storage("node2", func(x *fake.World) { x.ODM.Key = 0xa2 })
	w.checkShows("node1", "All is well")
}
