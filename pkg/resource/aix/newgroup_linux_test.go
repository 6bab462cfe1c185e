package aix

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/lvm"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	fake "github.com/holdfast-ha/holdfast/test/fake/aix"
)

// A volume group is created on one node, imported by the other, and varied on at only one of them at a time.
func TestNewVolumeGroup(t *testing.T) {
	ms := machines(t, 2)
	free := []string{pvid(20), pvid(21), pvid(22)}
	for i, m := range ms {
		m.change(func(w *fake.World) {
			for n, id := range free {
				w.Shared.Disks[id] = &fake.Disk{Policy: "no_reserve"}
				w.ODM.Disks["hdisk"+string(rune('5'+i))+string(rune('0'+n))] = id
			}
		})
	}
	a, b := ms[0].sys.VolumeGroups(), ms[1].sys.VolumeGroups()
	r := executor.Resource{Kind: executor.KindVolumeGroup, Name: "newvg", Group: "rg", VolumeGroup: &executor.VolumeGroup{
		Name: "newvg", PhysicalVolumes: free[:2], Mode: cluster.VolumeGroupExclusive}}
	good := func(errs ...error) {
		t.Helper()
		if err := errors.Join(errs...); err != nil {
			t.Fatal(err)
		}
	}
	refuses := func(err error, want string) {
		t.Helper()
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, wanted %q", err, want)
		}
	}
	refuses(a.Create(t.Context(), r, []string{pvid(0)}), "belongs to volume group vg0")
	refuses(a.Create(t.Context(), r, []string{"00c0000000000000"}), "cfgmgr")
	refuses(a.Create(t.Context(), vg(1), free[:1]), "volume group vg1 exists already")
	ms[0].fault(fake.Fault{Command: "chvg", Mode: "fail", Text: "0516-732 chvg: Unable to change volume group newvg.", Times: 1})
	refuses(a.Create(t.Context(), r, free[:2]), "0516-732") // and nothing is left

	good(a.Create(t.Context(), r, free[:2]))
	if ms[0].variedOn("newvg") {
		t.Error("it is left varied on")
	}
	good(b.Learn(t.Context(), r))
	for _, m := range ms {
		if k := see(m, func(w *fake.World) *fake.Known { return w.ODM.Groups["newvg"] }); k == nil || k.AutoOn || m.variedOn("newvg") {
			t.Errorf("%s: %+v: it is not known, or is varied on, or will be at boot", m.cfg.Node, k)
		}
	}
	refuses(b.Learn(t.Context(), r), "already")
	refuses(b.Create(t.Context(), vg(9), free[1:2]), "belongs to volume group newvg")

	started(t, a, r)
	good(a.AddDisks(t.Context(), r, free[2:]))
	refuses(a.AddDisks(t.Context(), r, free[2:]), "belongs to volume group newvg")
	refuses(b.AddDisks(t.Context(), r, free[2:]), "is not varied on")
	stopped(t, a, r)
	started(t, b, r)
	if out := b.Probe(t.Context(), r); strings.Contains(out.Detail, "missing") {
		t.Error(out.Detail)
	}
	list, err := b.Disks(t.Context())
	at := slices.IndexFunc(list, func(d executor.Disk) bool { return d.ID == free[2] })
	if err != nil || at < 0 || list[at].Name != "hdisk62" || list[at].VolumeGroup != "newvg" || list[at].State != "active" || list[at].Bytes != 1275*64<<20 {
		t.Errorf("%+v, %v", list, err)
	}
	stopped(t, b, r)
	good(b.Forget(t.Context(), r), a.Destroy(t.Context(), r, free))
	if left := see(ms[0], func(w *fake.World) int { return len(w.Shared.Groups) }); left != 4 {
		t.Errorf("%d volume groups are left", left)
	}
	if o := overlaps(ms[0]); len(o) != 0 {
		t.Error(o)
	}
}

func TestNewVolumeGroupIsTheSameOnEachLevel(t *testing.T) {
	for _, level := range []string{"7.1", "7.2", "7.3"} {
		m := machines(t, 1)[0]
		if err := fake.Reconfigure(m.dir, func(c *fake.Config) { c.Level = level }); err != nil {
			t.Fatal(err)
		}
		for i, c := range []struct {
			flags  []string
			format string
		}{{nil, ""}, {[]string{}, "original"}, {[]string{"-I"}, "original"}, {[]string{"-B"}, "big"}} {
			disk, r := pvid(20+i), vg(5+i)
			m.change(func(w *fake.World) {
				w.Shared.Disks[disk], w.ODM.Disks["hdisk"+disk] = &fake.Disk{Policy: "no_reserve"}, disk
			})
			r.VolumeGroup.Creation = c.flags
			if err := m.sys.VolumeGroups().Create(t.Context(), r, []string{disk}); err != nil {
				t.Fatal(err)
			}
			if g := see(m, func(w *fake.World) *fake.Group { return w.Shared.Groups[w.ODM.Groups[r.Name].ID] }); g.Format != c.format || g.Encrypted {
				t.Errorf("AIX %s with %v: %+v", level, c.flags, g)
			}
		}
	}
}

func TestSizesAreKnownUntilSomebodyElseChangesThem(t *testing.T) {
	m := machines(t, 1)[0]
	x, r := m.sys.VolumeGroups(), vg(0)
	megabytes := func() int {
		t.Helper()
		list, err := x.Inventory(t.Context())
		if err != nil || list[0].Active || list[0].Volumes[0].Name != "a" {
			t.Fatalf("%+v, %v", list, err)
		}
		return list[0].Volumes[0].Partitions * list[0].PartitionMegabytes
	}
	started(t, x, r)
	if err := x.ChangeVolume(t.Context(), r, &lvm.VolumeChange{Op: lvm.AddVolume, Name: "a", Partitions: 3}); err != nil {
		t.Fatal(err)
	}
	if stopped(t, x, r); megabytes() != 192 {
		t.Errorf("it has %d MiB", megabytes())
	}
	started(t, x, r)
	m.must("mklv", "-y", "b", "vg0", "1")
	if stopped(t, x, r); megabytes() != 0 {
		t.Errorf("after a change by hand, it is said to have %d MiB", megabytes())
	}
}
