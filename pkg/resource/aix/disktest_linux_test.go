package aix

import (
	"context"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	fake "github.com/holdfast-ha/holdfast/test/fake/aix"
)

func TestDiskTests(t *testing.T) {
	testAll := func(m *machine) []executor.DiskTest {
		return append(m.sys.VolumeGroups().TestDisks(t.Context(), vg(0), executor.DiskIdle), m.sys.RawDisks().TestDisks(t.Context(), rawDisk(0), executor.DiskIdle)...)
	}
	eachDisk := func(change func(d *fake.Disk)) func(*machine) {
		return func(m *machine) {
			m.change(func(w *fake.World) {
				for _, d := range w.Shared.Disks {
					change(d)
				}
			})
		}
	}
	for name, c := range map[string]struct {
		prepare func(m *machine)
		want    executor.DiskAnswer
		lost    int
	}{
		"healthy":    {eachDisk(func(d *fake.Disk) { d.Policy = "no_reserve" }), executor.DiskAnswers, 0},
		"locked out": {eachDisk(func(d *fake.Disk) { d.Policy, d.Reserve = "single_path", "node2" }), executor.DiskAnswers, 0},
		"no path": {func(m *machine) {
			testAll(m) // lspv no longer lists them afterwards
			eachDisk(func(d *fake.Disk) { d.Missing = []string{"*"} })(m)
		}, executor.DiskFails, 1},
	} {
		t.Run(name, func(t *testing.T) {
			m := machines(t, 1)[0]
			m.spare()
			c.prepare(m)
			found := testAll(m)
			if len(found) != 3 {
				t.Fatalf("%+v", found)
			}
			for _, got := range found {
				if got.Answer != c.want || got.Paths != 1 || got.LostPaths != c.lost {
					t.Errorf("%+v", got)
				}
			}
		})
	}
}

func TestSilentDiskGetsOneCommand(t *testing.T) {
	m := machines(t, 1)[0]
	x := m.sys.VolumeGroups()
	first := x.TestDisks(t.Context(), vg(0), executor.DiskInUse)[0]
	// A command that does not return stands in for the one that a test has left behind.
	gone, cancel := context.WithCancel(t.Context())
	cancel()
	_ = m.sys.tests.Do(gone, first.Disk, func() error { <-t.Context().Done(); return nil })
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
	defer cancel()
	if got := x.TestDisks(ctx, vg(0), executor.DiskInUse); len(got) != 1 || got[0].Answer != executor.DiskSilent || got[0].Disk != first.Disk {
		t.Errorf("%+v", got)
	}
}

func TestOnlyFailedAndMissingPathsAreLost(t *testing.T) {
	got := parsePaths("Enabled:hdisk2:fscsi0:a,1\nFailed:hdisk2:fscsi1:b,1\nMissing:hdisk2:fscsi2:c,1\nDisabled:hdisk2:fscsi3:d,1\nEnabled:hdisk3:vscsi0:81\n")
	if got["hdisk2"] != (pathCount{all: 3, lost: 2}) || got["hdisk3"] != (pathCount{all: 1}) {
		t.Errorf("%+v", got)
	}
}

// devrsrv may open a disk exclusively, which would make a varyon fail.
func TestStartHoldsDiskTestsBack(t *testing.T) {
	m := machines(t, 1)[0]
	m.change(func(w *fake.World) { w.Shared.Disks[pvid(0)].Policy = "single_path" })
	disk := m.sys.VolumeGroups().TestDisks(t.Context(), vg(0), executor.DiskIdle)[0].Disk
	release, ran := m.sys.holdTests(t.Context(), vg(0)), false
	test := func() error { ran = true; return nil }
	brief, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	if err := m.sys.tests.Do(brief, disk, test); err == nil || ran {
		t.Error("a test has run during a start")
	}
	if release(); m.sys.tests.Do(t.Context(), disk, test) != nil || !ran {
		t.Error("no test runs after the start")
	}
}
