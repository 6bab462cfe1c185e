package aix

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/lvm"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// Inventory implements executor.VolumeManager. What cannot be read of one volume group is left out.
func (x *VolumeGroups) Inventory(ctx context.Context) ([]lvm.VolumeGroup, error) {
	r := executor.Resource{Kind: executor.KindVolumeGroup, Name: "inventory"}
	all, on, disks := x.sys.ask(ctx, r, "lsvg"), x.sys.ask(ctx, r, "lsvg", "-o"), x.sys.ask(ctx, r, "lspv")
	for _, o := range []executor.Outcome{all, on, disks} {
		if o.Err != nil {
			return nil, fmt.Errorf("list the volume groups and their disks: %w", failed(o))
		}
	}
	stanzas, err := parseStanzas(x.sys.ask(ctx, r, "lsfs", "-c").Output)
	if err != nil {
		return nil, err
	}
	var out []lvm.VolumeGroup
	for name := range strings.FieldsSeq(all.Output) {
		g := lvm.VolumeGroup{Name: name, Active: slices.Contains(strings.Fields(on.Output), name)}
		own := slices.DeleteFunc(parseLspv(disks.Output), func(p pvInfo) bool { return p.group != name })
		for _, p := range own {
			g.Disks = append(g.Disks, p.pvid)
		}
		if g.Active {
			x.readActive(ctx, r, &g, own)
		} else {
			x.readInactive(ctx, r, &g, stanzas)
		}
		out = append(out, g)
	}
	return out, ctx.Err()
}

func (x *VolumeGroups) readActive(ctx context.Context, r executor.Resource, g *lvm.VolumeGroup, own []pvInfo) {
	if info, err := parseLsvg(x.sys.ask(ctx, r, "lsvg", "-L", g.Name).Output); err == nil {
		g.PartitionMegabytes = max(info.partition, 0)
	}
	for _, lv := range parseVolumes(x.sys.ask(ctx, r, "lsvg", "-L", "-l", g.Name).Output) {
		if !strings.HasPrefix(lv.point, "/") { // the column shows any label
			lv.point = ""
		}
		g.Volumes = append(g.Volumes, lvm.LogicalVolume{Name: lv.name, Type: lv.kind, MountPoint: lv.point, Partitions: max(lv.logical, 0),
			Copies: lv.copies(), Open: lv.open})
	}
	pools := parsePools(x.sys.ask(ctx, r, "lsvg", "-L", "-P", g.Name).Output)
	for _, p := range own {
		if pool := pools[p.disk]; pool != "" {
			at := slices.IndexFunc(g.Pools, func(m lvm.MirrorPool) bool { return m.Name == pool })
			if at < 0 {
				at, g.Pools = len(g.Pools), append(g.Pools, lvm.MirrorPool{Name: pool})
			}
			g.Pools[at].Disks = append(g.Pools[at].Disks, p.pvid)
		}
	}
}

func (x *VolumeGroups) readInactive(ctx context.Context, r executor.Resource, g *lvm.VolumeGroup, stanzas []stanza) {
	g.Stamp = x.stamp(ctx, r, g.Name)
	o := x.sys.ask(ctx, r, "lsdev", "-p", g.Name, "-F", "name")
	if o.Err != nil {
		return
	}
	for name := range strings.FieldsSeq(o.Output) {
		v := lvm.LogicalVolume{Name: name}
		if at := slices.IndexFunc(stanzas, func(s stanza) bool { return s.device == "/dev/"+name }); at >= 0 {
			v.Type, v.MountPoint = stanzas[at].vfs, stanzas[at].point
		}
		g.Volumes = append(g.Volumes, v)
	}
	stored, _ := x.sys.sizes.Load(g.Name)
	if last, ok := stored.(lvm.VolumeGroup); ok && last.Stamp == g.Stamp {
		g.PartitionMegabytes = last.PartitionMegabytes
		copySizes(g.Volumes, last.Volumes)
	}
}

// stamp returns that of the last change which this node knows, or "".
func (x *VolumeGroups) stamp(ctx context.Context, r executor.Resource, name string) string {
	if o := x.sys.ask(ctx, r, "getlvodm", "-T", name); o.Err == nil {
		return strings.TrimSpace(o.Output)
	}
	return ""
}

// rememberSizes is called while the volume group is varied on. Clients build on one that is off and need its sizes, but a
// query must not open its disks, because that can disturb their reservations.
func (x *VolumeGroups) rememberSizes(ctx context.Context, r executor.Resource) {
	g := lvm.VolumeGroup{Name: r.VolumeGroup.Name, Stamp: x.stamp(ctx, r, r.VolumeGroup.Name)}
	if x.readActive(ctx, r, &g, nil); g.Stamp != "" {
		x.sys.sizes.Store(g.Name, g)
	}
}

func copySizes(to, from []lvm.LogicalVolume) {
	for _, known := range from {
		if at := slices.IndexFunc(to, func(v lvm.LogicalVolume) bool { return v.Name == known.Name }); at >= 0 {
			to[at].Type, to[at].Partitions, to[at].Copies = known.Type, known.Partitions, known.Copies
		}
	}
}

// parsePools reads lsvg -P, whose lines have a disk and its mirror pool.
func parsePools(text string) map[string]string {
	pools := map[string]string{}
	for line := range strings.Lines(text) {
		if f := strings.Fields(line); len(f) == 2 && f[1] != "None" {
			pools[f[0]] = f[1]
		}
	}
	return pools
}
