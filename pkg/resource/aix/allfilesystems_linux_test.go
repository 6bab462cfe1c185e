package aix

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	fake "github.com/holdfast-ha/holdfast/test/fake/aix"
)

func all(n int) executor.Resource {
	name := fmt.Sprintf("vg%d", n)
	return executor.Resource{Kind: executor.KindAllFileSystems, Name: name, Group: "rg", All: &executor.AllFileSystems{VolumeGroup: name}}
}

// nested gives each volume group a second file system inside the first, and adds both to the node's table.
func (m *machine) nested() {
	m.change(func(w *fake.World) {
		for _, g := range w.Shared.Groups {
			n := strings.TrimPrefix(g.Name, "vg")
			g.Volumes["in"+n] = &fake.Volume{Type: "jfs2"}
			w.ODM.Groups[g.Name].Volumes = append(w.ODM.Groups[g.Name].Volumes, "in"+n)
			point := m.fs(int(n[0] - '0')).FileSystem.MountPoint
			w.ODM.FileSystems[point+"/in"] = &fake.Stanza{Dev: "/dev/in" + n, Vfs: "jfs2", Mount: "false", Options: "rw"}
			w.ODM.FileSystems[point] = &fake.Stanza{Dev: "/dev/lv" + n, Vfs: "jfs2", Mount: "false", Options: "rw"}
		}
	})
}

// mountsOf lists the devices mounted from the volume group, in mount order.
func (m *machine) mountsOf(r executor.Resource) []string {
	return see(m, func(w *fake.World) []string {
		var out []string
		for _, x := range w.Run.Mounts {
			if strings.HasSuffix(x.Device, strings.TrimPrefix(r.All.VolumeGroup, "vg")) {
				out = append(out, x.Device)
			}
		}
		return out
	})
}

// File systems are mounted outermost first. A release also unmounts manual mounts, but nothing from another volume
// group.
func TestAllFileSystems(t *testing.T) {
	m := machines(t, 1)[0]
	m.nested()
	x, r := m.sys.AllFileSystems(), all(1)
	if res := x.Start(t.Context(), r); res.Err == nil || !strings.Contains(res.Err.Error(), "is not varied on") {
		t.Errorf("start without the volume group: %+v", res)
	}
	m.must("varyonvg", "vg1")
	m.must("varyonvg", "vg2")
	if res := x.Start(t.Context(), r); res.Err != nil || res.Status != executor.Running {
		t.Fatal(res)
	}
	if got := m.mountsOf(r); !slices.Equal(got, []string{"/dev/lv1", "/dev/in1"}) {
		t.Errorf("mounted: %v", got)
	}
	m.change(func(w *fake.World) {
		for _, g := range w.Shared.Groups {
			if g.Name == "vg1" {
				g.Volumes["hand1"] = &fake.Volume{Type: "jfs2"}
				g.Volumes["lv1"].Point = m.fs(1).FileSystem.MountPoint // as crfs has left it
			}
		}
		w.ODM.Groups["vg1"].Volumes = append(w.ODM.Groups["vg1"].Volumes, "hand1")
		w.ODM.FileSystems = nil // somebody has tidied up
	})
	m.must("mount", "-o", "log=/dev/log1", "/dev/hand1", "/by/hand")
	m.must("mount", "-o", "log=/dev/log2", "/dev/lv2", "/strange")
	if res := x.Probe(t.Context(), r); res.Status != executor.Degraded {
		t.Errorf("what the table does not know: %+v", res)
	}
	if res := x.Stop(t.Context(), r); res.Err != nil || res.Status != executor.Stopped {
		t.Errorf("stop: %+v", res)
	}
	if got := m.mountsOf(r); len(got) > 0 || len(m.mountsOf(all(2))) != 1 {
		t.Errorf("still mounted: %v; of the other volume group: %v", got, m.mountsOf(all(2)))
	}
	if res := x.Start(t.Context(), r); res.Err == nil || !strings.Contains(res.Err.Error(), "has no file system of volume group vg1") {
		t.Errorf("start without a table: %+v", res)
	}
}

// Mounts left behind by a volume group that LVM has closed are detected and unmounted.
func TestMountsOfClosedVolumeGroupAreReleased(t *testing.T) {
	m := machines(t, 1)[0]
	m.nested()
	m.must("varyonvg", "vg1")
	x, r := m.sys.AllFileSystems(), all(1)
	if res := x.Start(t.Context(), r); res.Err != nil {
		t.Fatal(res)
	}
	m.change(func(w *fake.World) { delete(w.Run.On, "vg1") })
	if res := x.Probe(t.Context(), r); res.Status != executor.Degraded || !strings.Contains(res.Detail, "still mounted") {
		t.Errorf("probe: %+v", res)
	}
	if res := x.Stop(t.Context(), r); res.Err != nil || res.Status != executor.Stopped || len(m.mountsOf(r)) > 0 {
		t.Errorf("stop: %+v", res)
	}
}

// The verification validates each resource of a group. Before the import it objects only if the start would fail.
func TestGroupIsValidBeforeAutomaticImport(t *testing.T) {
	m := machines(t, 1)[0]
	m.change(func(w *fake.World) {
		w.Shared.Groups[w.ODM.Groups["vg1"].ID].Volumes["lv1"].Point = m.fs(1).FileSystem.MountPoint
	})
	m.must("exportvg", "vg1")
	group := vg(1)
	validate := func() error {
		return errors.Join(m.sys.VolumeGroups().Validate(t.Context(), group), m.sys.AllFileSystems().Validate(t.Context(), all(1)),
			m.sys.FileSystems().Validate(t.Context(), m.fs(1)))
	}
	if err := validate(); err == nil || strings.Count(err.Error(), "VG_AUTO_IMPORT") != 1 {
		t.Errorf("without the automatic import: %v", err)
	}
	group.VolumeGroup.AutoImport, group.VolumeGroup.PhysicalVolumes = true, []string{"00f6f42affffffff"}
	if err := validate(); err == nil || !strings.Contains(err.Error(), "00f6f42affffffff") {
		t.Errorf("without the disks: %v", err)
	}
	group.VolumeGroup.PhysicalVolumes = []string{pvid(2)}
	if err := validate(); err != nil {
		t.Errorf("with the automatic import: %v", err)
	}
	refused(t, m.sys.AllFileSystems(), all(1), "does not know the volume group")
	started(t, m.sys.VolumeGroups(), group)
	started(t, m.sys.AllFileSystems(), all(1))
}

// interleaved makes file systems that lie in each other in the order lv2, lv1, in2, in1. It returns the resources of
// the two volume groups, and the mount points in that order.
func (m *machine) interleaved() (group []executor.Resource, points []string) {
	m.nested()
	m.change(func(w *fake.World) {
		clear(w.ODM.FileSystems)
		point := m.fs(0).FileSystem.MountPoint
		for _, lv := range []string{"lv2", "lv1", "in2", "in1"} {
			point += "/" + lv
			points, w.ODM.FileSystems[point] = append(points, point), &fake.Stanza{Dev: "/dev/" + lv, Vfs: "jfs2", Mount: "false", Options: "rw"}
		}
	})
	group = []executor.Resource{all(1), all(2)}
	for i := range group {
		m.must("varyonvg", group[i].Name)
		group[i].Definition = &cluster.Definition{ResourceGroups: []cluster.ResourceGroup{{Name: "rg", VolumeGroups: []string{"vg1", "vg2"}}}}
	}
	return group, points
}

func (m *machine) mountPoints() (points []string) {
	for _, x := range see(m, func(w *fake.World) []fake.Mount { return w.Run.Mounts }) {
		points = append(points, x.Point)
	}
	return points
}

func TestFileSystemsOfAllVolumeGroupsHaveOneOrder(t *testing.T) {
	m := machines(t, 1)[0]
	group, points := m.interleaved()
	x := m.sys.AllFileSystems()
	for range 2 {
		started(t, x, group[0])
		started(t, x, group[1])
		if got := x.RecallMounts(group[0]); len(got) == 0 || !slices.Contains(points, got[0]) {
			t.Errorf("after the start it recalls %v", got)
		}
		if got := m.mountPoints(); !slices.Equal(got, points) {
			t.Errorf("mounted in the order %v", got)
		}
		slices.Reverse(group)
		if err := errors.Join(x.Stop(t.Context(), group[0]).Err, x.Stop(t.Context(), group[1]).Err); err != nil || m.mountPoints() != nil {
			t.Fatalf("stop: %v; left: %v", err, m.mountPoints())
		}
	}
}

// A released daemon mounted one volume group after another. The new one adopts that, shows it, and can release it.
func TestHiddenMountIsSeenAndReleased(t *testing.T) {
	m := machines(t, 1)[0]
	group, points := m.interleaved()
	x, inner := m.sys.AllFileSystems(), group[0]
	named := one(inner, stanza{device: "/dev/lv1", point: points[1]})
	for range 2 {
		for _, at := range []int{1, 3, 0, 2} {
			m.must("mount", points[at])
		}
		if res := x.Probe(t.Context(), inner); res.Status != executor.Running {
			t.Errorf("probe: %+v", res)
		}
		for _, res := range []executor.Result{x.Monitor(t.Context(), inner, 0), x.fs.Monitor(t.Context(), named, 0), x.fs.Stop(t.Context(), named)} {
			if res.Status == executor.Stopped || res.Status == executor.Running && res.Err == nil || !strings.Contains(res.Detail, "hidden by /dev/lv2") {
				t.Errorf("%+v", res)
			}
		}
		slices.Reverse(group)
		if err := errors.Join(x.Stop(t.Context(), group[0]).Err, x.Stop(t.Context(), group[1]).Err); err != nil || m.mountPoints() != nil {
			t.Fatalf("stop: %v; left: %v", err, m.mountPoints())
		}
	}
}

func TestAllFileSystemsWithRawAndReadOnlyVolumes(t *testing.T) {
	m := machines(t, 1)[0]
	x := m.sys.AllFileSystems()
	m.must("varyonvg", "vg0")
	m.change(func(w *fake.World) { w.Shared.Groups[w.ODM.Groups["vg0"].ID].Volumes["lv0"].Type = "raw" })
	started(t, x, all(0))
	if res := x.Stop(t.Context(), all(0)); res.Status != executor.Stopped {
		t.Errorf("stop without file systems: %+v", res)
	}
	m.nested()
	started(t, x, all(0))
	m.change(func(w *fake.World) { w.Run.Mounts[1].Options = "ro" })
	if res := x.Monitor(t.Context(), all(0), 0); !errors.Is(res.Err, executor.ErrUnusable) {
		t.Errorf("read-only: %+v", res)
	}
}
