package aix

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	fake "github.com/holdfast-ha/holdfast/test/fake/aix"
)

// mirror mirrors each volume group from its first disk, in array A, to its second, in array B.
func (m *machine) mirror() {
	m.change(func(w *fake.World) {
		for n := range 4 {
			a, b := w.Shared.Disks[pvid(2*n)], w.Shared.Disks[pvid(2*n+1)]
			a.Array, b.Array, w.Shared.Groups[a.Group].Quorum = "A", "B", false
			for _, v := range w.Shared.Groups[a.Group].Volumes {
				v.Copies = [][]string{{pvid(2 * n)}, {pvid(2*n + 1)}}
			}
		}
	})
}

// onlyFailed lets this array fail, if any, and the other return.
func (m *machine) onlyFailed(array string) {
	m.change(func(w *fake.World) {
		w.Shared.ReturnArray("A")
		w.Shared.ReturnArray("B")
		w.Shared.FailArray(array)
	})
}

func forcible(n int) executor.Resource {
	r := vg(n)
	r.VolumeGroup.Forced = true
	return r
}

// withMirrors runs a test on a machine with mirrors, for each answer to each of the questions.
func withMirrors(t *testing.T, questions string, test func(t *testing.T, m *machine, x *VolumeGroups)) {
	t.Parallel()
	for i, q := range strings.Fields(questions) {
		for _, answer := range fake.Answers(q)[min(i, 1):] {
			t.Run(q+"="+answer, func(t *testing.T) {
				m := machines(t, 1)[0]
				m.mirror()
				m.answer(q, answer)
				test(t, m, m.sys.VolumeGroups())
				if old := see(m, func(w *fake.World) []string { return w.Shared.OldData }); old != nil {
					t.Error(old)
				}
			})
		}
	}
}

func repairs(t *testing.T, x *VolumeGroups, want executor.Status) {
	t.Helper()
	err := x.RepairMirrors(t.Context(), forcible(0))
	if res := x.Monitor(t.Context(), vg(0), 0); err != nil || res.Err != nil || res.Status != want {
		t.Fatalf("%v; after the repair: %+v", err, res)
	}
}

func TestMirrorsReturnAfterForcedVaryon(t *testing.T) {
	withMirrors(t, "minority-missing forced-state map-from-disk lost-disk-listed", func(t *testing.T, m *machine, x *VolumeGroups) {
		m.onlyFailed("B")
		refused(t, x, vg(0), "disks are missing", pvid(1), "forced_varyon")
		started(t, x, forcible(0))
		started(t, m.sys.FileSystems(), m.fs(0))
		repairs(t, x, executor.Degraded)
		if _, s := x.CheckMirrors(t.Context(), vg(0)); !s.Known || len(s.Disks) != 1 || s.Disks[0].ID != pvid(1) || !s.Disks[0].Missing {
			t.Errorf("%+v", s)
		}
		m.onlyFailed("")
		repairs(t, m.sys.VolumeGroups(), executor.Running) // by the next daemon
		m.onlyFailed("A")
		repairs(t, x, executor.Degraded)
	})
}

func TestMirrorsStaleHalfIsNeverUsed(t *testing.T) {
	withMirrors(t, "map-from-disk lost-disk-listed", func(t *testing.T, m *machine, x *VolumeGroups) {
		started(t, x, vg(0))
		started(t, m.sys.FileSystems(), m.fs(0))
		m.onlyFailed("B")
		repairs(t, x, executor.Degraded)
		m.reboot()
		m.onlyFailed("A") // only the cluster knows that B is stale
		res := x.Start(executor.WithOutdatedDisks(t.Context(), []string{pvid(1)}), forcible(0))
		if res.Status != executor.Stopped || !strings.Contains(res.Detail, "old data") {
			t.Fatalf("%+v", res)
		}
		m.onlyFailed("")
		started(t, x, vg(0)) // now B knows it too
		started(t, m.sys.FileSystems(), m.fs(0))
		m.onlyFailed("A")
		if res := x.Monitor(t.Context(), vg(0), 0); res.Err == nil {
			t.Errorf("the loss of the only current copy: %+v", res)
		}
		m.reboot()
		refused(t, x, forcible(0), "no complete current copy of lv0")
		if m.variedOn("vg0") {
			t.Error("it is left varied on")
		}
	})
}

func TestLostDiskWithoutMirrors(t *testing.T) {
	m := machines(t, 1)[0]
	x := m.sys.VolumeGroups()
	started(t, x, vg(0))
	m.change(func(w *fake.World) {
		w.Shared.Groups[w.ODM.Groups["vg0"].ID].Volumes["log0"].Copies = [][]string{{pvid(0)}}
		w.Shared.Disks[pvid(1)].Missing = []string{"*"}
	})
	if res, s := x.CheckMirrors(t.Context(), vg(0)); res.Err != nil || len(s.Incomplete) != 1 {
		t.Errorf("while the volume is closed: %+v, %+v", res, s)
	}
	started(t, m.sys.FileSystems(), m.fs(0))
	if res := x.Monitor(t.Context(), vg(0), 0); res.Err == nil {
		t.Errorf("while it is in use: %+v", res)
	}
	m.fault(fake.Fault{Command: "lsvg", Arg: "-M", Mode: "lie", Text: "vg0\nhdisk1:1 lv0:1\n0516-304 : Unable to find device id"})
	if res := x.Monitor(t.Context(), vg(0), 0); res.Err != nil || !strings.Contains(res.Detail, "unknown whether") {
		t.Errorf("without a map: %+v", res)
	}
	m.reboot()
	refused(t, x, vg(0), "no complete current copy of lv0") // although it has a quorum
}

func TestMirrorsThatAnAdministratorChanges(t *testing.T) {
	m := machines(t, 1)[0]
	x := m.sys.VolumeGroups()
	started(t, x, forcible(0))
	m.change(func(w *fake.World) { w.Shared.Disks[pvid(9)], w.ODM.Disks["hdisk20"] = &fake.Disk{}, pvid(9) })
	m.must("extendvg", "vg0", "hdisk20")
	m.must("mirrorvg", "-s", "vg0", "hdisk20")
	if res := x.Monitor(t.Context(), vg(0), 0); res.Err != nil || !strings.Contains(res.Detail, "stale") {
		t.Errorf("%+v", res)
	}
	repairs(t, x, executor.Running)
	m.must("chpv", "-v", "r", "hdisk20")
	repairs(t, x, executor.Degraded)
}

func TestMirrorsAreReleasedDuringSync(t *testing.T) {
	withMirrors(t, "sync-lock", func(t *testing.T, m *machine, x *VolumeGroups) {
		started(t, x, vg(0))
		started(t, m.sys.FileSystems(), m.fs(0))
		m.onlyFailed("B")
		m.must("umount", "/dev/lv0")
		m.onlyFailed("")
		m.change(func(w *fake.World) { w.Shared.SlowSync = true })
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		done := make(chan error)
		go func() { done <- x.RepairMirrors(ctx, vg(0)) }()
		poll := time.Tick(20 * time.Millisecond)
		for ctx.Err() == nil && see(m, func(w *fake.World) int { return w.Run.Syncing["vg0"] }) == 0 {
			<-poll
		}
		if res := x.Monitor(ctx, vg(0), 0); res.Status != executor.Degraded || !strings.Contains(res.Detail, "stale") {
			t.Errorf("during syncvg: %+v", res)
		}
		cancel()
		if err, res := <-done, x.Stop(t.Context(), vg(0)); err != nil || res.Status != executor.Stopped {
			t.Errorf("%v, %+v", err, res)
		}
	})
}

func TestMirrorsAreCopiedInParallel(t *testing.T) {
	withMirrors(t, "forced-state", func(t *testing.T, m *machine, x *VolumeGroups) {
		m.onlyFailed("B")
		started(t, x, forcible(0))
		started(t, m.sys.FileSystems(), m.fs(0))
		m.onlyFailed("")
		if repairs(t, x, executor.Running); see(m, func(w *fake.World) string { return fmt.Sprint(w.Run.SyncWidth) }) != "4" {
			t.Error("syncvg did not get -P 4")
		}
	})
}
