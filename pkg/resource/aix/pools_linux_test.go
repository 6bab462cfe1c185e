package aix

import (
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/lvm"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	fake "github.com/holdfast-ha/holdfast/test/fake/aix"
)

// pooled gives vg0 a disk in each of the mirror pools, and varies it on.
func (m *machine) pooled(strict string, pools ...string) {
	m.change(func(w *fake.World) {
		id := w.ODM.Groups["vg0"].ID
		w.Shared.Groups[id].Strict = strict
		for i, disk := range []string{pvid(0), pvid(1), pvid(20), pvid(21)}[:len(pools)] {
			if w.Shared.Disks[disk] = (&fake.Disk{Group: id, Policy: "no_reserve", Pool: pools[i]}); i > 1 {
				w.ODM.Disks["hdisk"+disk] = disk
			}
		}
	})
	m.must("varyonvg", "vg0")
}

// placed returns a logical volume of vg0, and the mirror pool of each of its copies.
func (m *machine) placed(name string) (v *fake.Volume, pools []string) {
	m.change(func(w *fake.World) {
		if v = w.Shared.Groups[w.ODM.Groups["vg0"].ID].Volumes[name]; v != nil {
			for _, disks := range v.Copies {
				pools = append(pools, w.Shared.Disks[disks[0]].Pool)
			}
		}
	})
	return v, pools
}

var twoRooms = &cluster.Definition{Sites: []cluster.Site{{Name: "north", MirrorPools: []string{"gone", "n1", "n2"}}, {Name: "south", MirrorPools: []string{"s"}}}}

func TestNewFileSystemGetsACopyInEachSite(t *testing.T) {
	for name, c := range map[string]struct {
		sites        *cluster.Definition
		strict       string
		pools, wants []string
	}{
		"two sites":                {twoRooms, "", []string{"s", "n2", "n1", "other"}, []string{"n1", "s"}},
		"strict":                   {twoRooms, "on", []string{"s", "n2", "n1"}, []string{"n1", "s"}},
		"super strict":             {twoRooms, "super", []string{"s", "n2", "n1"}, []string{"n1", "s", "n2"}},
		"strict without sites":     {nil, "on", []string{"a", "b"}, []string{"a", "b"}},
		"neither strict nor sites": {nil, "", []string{"a", "b"}, nil},
		"sites without pools":      {twoRooms, "", []string{"", ""}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			m := machines(t, 1)[0]
			m.pooled(c.strict, c.pools...)
			x, r := m.sys.VolumeGroups(), vg(0)
			r.Definition = c.sites
			if _, err := x.Make(t.Context(), r, executor.NewFileSystem{Name: "ours", Bytes: 1 << 20, MountPoint: "/ours"}); err != nil {
				t.Fatal(err)
			}
			for _, change := range []*lvm.VolumeChange{{Op: lvm.AddFileSystem, Name: "theirs", Bytes: 1 << 20, MountPoint: "/theirs"},
				{Op: lvm.AddVolume, Name: "bare", Partitions: 144}} {
				if err := x.ChangeVolume(t.Context(), r, change); err != nil {
					t.Fatal(err)
				}
			}
			for _, lv := range []string{"ours", "theirs", "bare"} {
				if v, got := m.placed(lv); !slices.Equal(got, c.wants) || v.Inline != (lv != "bare" && c.wants != nil) {
					t.Errorf("%s lies in %v: %+v", lv, got, v)
				}
			}
			if list, err := x.volumes(t.Context(), r); err != nil || list[0].name != "bare" || list[0].logical != 144 {
				t.Errorf("%+v, %v", list, err)
			}
		})
	}
}

func TestTypedPlacementOfAVolumeIsKept(t *testing.T) {
	m := machines(t, 1)[0]
	m.pooled("", "n1", "n2", "s")
	r := vg(0)
	r.Definition = twoRooms
	for _, c := range []struct {
		change lvm.VolumeChange
		wants  []string
	}{
		{lvm.VolumeChange{Name: "one", Flags: []lvm.VolumeFlag{{Letter: "c", Value: "1"}}}, nil},
		{lvm.VolumeChange{Name: "two", Flags: []lvm.VolumeFlag{{Letter: "c", Value: "2"}}}, []string{"n1", "s"}},
		{lvm.VolumeChange{Name: "pool", Flags: []lvm.VolumeFlag{{Letter: "p", Value: "copy1=n2"}}}, []string{"n2"}},
		{lvm.VolumeChange{Name: "disk", Disks: []string{pvid(0)}}, nil},
	} {
		c.change.Op, c.change.Partitions = lvm.AddVolume, 1
		err := m.sys.VolumeGroups().ChangeVolume(t.Context(), r, &c.change)
		if _, got := m.placed(c.change.Name); err != nil || !slices.Equal(got, c.wants) {
			t.Errorf("%s lies in %v: %v", c.change.Name, got, err)
		}
	}
}

func TestNoFileSystemIsMadeWithoutItsCopies(t *testing.T) {
	m := machines(t, 1)[0]
	m.pooled("on", "a", "b", "c", "d")
	m.fault(fake.Fault{Command: "lsvg", Arg: "-P", Mode: "fail", Text: "no answer", Times: 1})
	for _, want := range []string{"list the mirror pools", "clmgr add logical_volume new"} {
		_, err := m.sys.VolumeGroups().Make(t.Context(), vg(0), executor.NewFileSystem{Name: "new", Bytes: 1 << 20, MountPoint: "/new"})
		if v, _ := m.placed("new"); err == nil || !strings.Contains(err.Error(), want) || v != nil {
			t.Errorf("%v, want %q; made: %+v", err, want, v)
		}
	}
}
