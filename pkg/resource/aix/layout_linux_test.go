package aix

import (
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	fake "github.com/holdfast-ha/holdfast/test/fake/aix"
)

// typed runs a line of advice, and fails if one of its commands does.
func (m *machine) typed(line string) {
	m.t.Helper()
	for command := range strings.SplitSeq(line, " && ") {
		words := strings.Fields(command)
		m.must(words[0], words[1:]...)
	}
}

func (m *machine) layout(r executor.Resource) executor.Layout {
	m.t.Helper()
	l, err := m.sys.VolumeGroups().Layout(m.t.Context(), r)
	if err != nil {
		m.t.Fatal(err)
	}
	return l
}

// Somebody has varied a volume group on and mounted its file systems. The advice releases it.
func TestLayoutShowsUseAndHowToEndIt(t *testing.T) {
	m := machines(t, 1)[0]
	m.nested()
	if l := m.layout(vg(0)); l.Active || len(l.Visible) != 8 || len(l.Entries) != 2 || len(l.Table) != 9 {
		t.Errorf("varied off: %+v", l)
	}
	outer := m.fs(0).FileSystem.MountPoint
	m.typed("varyonvg vg0 && mount " + outer + " && mount " + outer + "/in && chfs -a mountguard=yes " + outer)
	m.change(func(w *fake.World) { w.ODM.Locks["vg0"] = &fake.Lock{} })
	l := m.layout(vg(0))
	if !l.Active || !slices.Equal(l.Disks, []string{pvid(0), pvid(1)}) || len(l.Mounted) != 2 {
		t.Errorf("varied on and locked: %+v", l)
	}
	if points, err := m.sys.VolumeGroups().Unguarded(t.Context(), vg(0)); err != nil || !slices.Equal(points, []string{outer + "/in"}) {
		t.Errorf("without a guard: %v, %v", points, err)
	}
	m.typed("chvg -u vg0")
	if _, err := m.sys.VolumeGroups().GuardMounts(t.Context(), vg(0)); err != nil {
		t.Error(err)
	}
	if points, err := m.sys.VolumeGroups().Unguarded(t.Context(), vg(0)); err != nil || len(points) > 0 {
		t.Errorf("still without a guard: %v, %v", points, err)
	}
	if m.typed(l.Release); m.variedOn("vg0") {
		t.Errorf("it is still varied on after: %s", l.Release)
	}
}

// A mount point was renamed on the holder, and the standby keeps the old entry beside the new one.
func TestTakeoverAfterRenamedMountPoint(t *testing.T) {
	ms := machines(t, 2)
	old, renamed := ms[1].fs(0).FileSystem.MountPoint, ms[1].fs(1).FileSystem.MountPoint
	for _, m := range ms {
		m.change(func(w *fake.World) {
			w.ODM.FileSystems[old] = &fake.Stanza{Dev: "/dev/lv0", Vfs: "jfs2", Mount: "false"}
		})
	}
	ms[0].typed("varyonvg vg0 && chfs -m " + renamed + " " + old + " && varyoffvg vg0")
	started(t, ms[1].sys.VolumeGroups(), vg(0))
	x := ms[1].sys.AllFileSystems()
	started(t, x, all(0))
	if l := ms[1].layout(vg(0)); len(l.Table) != 3 || len(l.Mounted) != 1 || l.Mounted[0].Point != renamed {
		t.Errorf("%+v", l)
	}
	if res := x.Monitor(t.Context(), all(0), 0); res.Status != executor.Running || res.Err != nil {
		t.Errorf("%+v", res)
	}
}

// A failed start varies the volume group off, so a bare fsck or mount would fail.
func TestRepairAdviceWorksAfterFailedStart(t *testing.T) {
	for before, fault := range map[string]fake.Volume{"to correct them, run ": {Broken: true}, "run here: ": {Guard: true, Held: "node2"}} {
		m := machines(t, 1)[0]
		m.nested()
		fault.Type = "jfs2"
		m.change(func(w *fake.World) { m.group(w, "vg0").Volumes["lv0"] = &fault })
		r := all(0)
		r.Definition = &cluster.Definition{VolumeGroups: []cluster.VolumeGroup{{Name: "vg0"}},
			ResourceGroups: []cluster.ResourceGroup{{Name: "rg", VolumeGroups: []string{"vg0"}, AllFileSystems: true}}}
		started(t, m.sys.VolumeGroups(), vg(0))
		res := m.sys.AllFileSystems().Start(t.Context(), r)
		stopped(t, m.sys.VolumeGroups(), vg(0))
		_, advice, found := strings.Cut(res.Detail, before)
		if !found {
			t.Fatalf("%+v", res)
		}
		m.typed(advice)
		started(t, m.sys.VolumeGroups(), vg(0))
		started(t, m.sys.AllFileSystems(), r)
	}
}

// After exportvg on a standby, an import by hand is refused while the group runs.
func TestImportAdviceBeginsWithWhatWorksOnAStandby(t *testing.T) {
	m := machines(t, 1)[0]
	m.must("exportvg", "vg0")
	err := m.sys.VolumeGroups().Validate(t.Context(), vg(0))
	if err == nil {
		t.Fatal("an unknown volume group is valid")
	}
	first, byHand, _ := strings.Cut(err.Error(), "offline on all nodes, run here: ")
	if !strings.Contains(first, "clmgr modify resource_group rg VG_AUTO_IMPORT=true") || byHand == "" {
		t.Fatal(err)
	}
	m.typed(strings.Replace(byHand, "hdiskN", "hdisk1", 1))
	if see(m, func(w *fake.World) bool { return w.ODM.Groups["vg0"].AutoOn }) || m.variedOn("vg0") {
		t.Error("the volume group is on, or will be at the next boot")
	}
}

// After a crash, the override of the mount guard cost a database its cio.
func TestOverrideOfGuardKeepsOptionsOfEntry(t *testing.T) {
	m := machines(t, 1)[0]
	m.nested()
	m.change(func(w *fake.World) {
		m.group(w, "vg0").Volumes["lv0"] = &fake.Volume{Type: "jfs2", Guard: true, Held: "node2"}
		w.ODM.FileSystems[m.fs(0).FileSystem.MountPoint].Options = "rw,noatime,cio"
	})
	started(t, m.sys.VolumeGroups(), vg(0))
	if res := m.sys.AllFileSystems().Start(executor.WithProof(t.Context(), "it is fenced"), all(0)); res.Err != nil || !strings.Contains(m.must("mount"), "rw,noatime,cio") {
		t.Errorf("%+v\n%s", res, m.must("mount"))
	}
	if l := m.layout(vg(0)); l.Entries[0].Options != "cio,rw" {
		t.Errorf("%+v", l.Entries)
	}
}
