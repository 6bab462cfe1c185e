package powerha

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/lvm"
	"github.com/holdfast-ha/holdfast/pkg/model/attribute"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/cspoc"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// Logical volumes and mirror pools are in no definition.

// inVolumeGroup opens the storage, and takes VOLUME_GROUP and PHYSICAL_VOLUMES.
func inVolumeGroup(ctx context.Context, s *session.Session, t *grammar.Target) (x *storage, g *volumeGroup, disks []string, err error) {
	name, _ := s.Take("VOLUME_GROUP")
	typed, _ := s.Take("PHYSICAL_VOLUMES")
	if x, err = openStorage(ctx, s, t.WhatOf("")); err != nil {
		return nil, nil, nil, err
	}
	if g, err = x.group(name); err != nil {
		return nil, nil, nil, err
	}
	disks, err = cspoc.SameDisks(ctx, s, x.what, cluster.SplitList(typed))
	return x, g, disks, err
}

func addVolume(ctx context.Context, s *session.Session, t *grammar.Target) error {
	if !has(s, "TYPE") {
		set(s, "TYPE", "jfs2") // mklv's own default is the old JFS
	}
	size, _ := s.Take("LOGICAL_PARTITIONS")
	count, err := strconv.Atoi(strings.TrimSpace(size))
	if err != nil || count < 1 {
		return exit.Fail(exit.Missing, "%s needs its size, for example LOGICAL_PARTITIONS=10; nothing was done", t.WhatOf(""))
	}
	c := &lvm.VolumeChange{Op: lvm.AddVolume, Name: t.Name(), Partitions: count}
	if c.Flags, err = volumeFlags.take(s); err != nil {
		return err
	}
	x, g, disks, err := inVolumeGroup(ctx, s, t)
	if err != nil {
		return err
	}
	if c.Disks = disks; x.taken[c.Name] {
		return exit.Fail(exit.Failed, "%s: a node uses that name already; nothing was done", x.what)
	}
	return x.do(ctx, g, c, fmt.Sprintf("logical volume %s was created in volume group %s", c.Name, g.Name))
}

func deleteVolume(ctx context.Context, s *session.Session, t *grammar.Target) error {
	x, err := openStorage(ctx, s, t.WhatOf(""))
	if err != nil {
		return err
	}
	g, v, err := x.volume(t.Name())
	if err != nil {
		return err
	}
	if err := s.Consent(ctx, "This deletes the logical volume "+v.Name+" with all its data.", x.what); err != nil {
		return err
	}
	return x.do(ctx, g, &lvm.VolumeChange{Op: lvm.DeleteVolume, Name: v.Name}, "logical volume "+v.Name+" was deleted")
}

func addPool(ctx context.Context, s *session.Session, t *grammar.Target) error {
	site, _ := s.Take("SITE")
	if location, _ := s.Take("STORAGE_LOCATION"); site == "" && !strings.EqualFold(location, "default") {
		site = location
	}
	place := func(d *cluster.Definition) error {
		return grammar.ClassNamed("site").Modify(d, site, []attribute.Assignment{{Attribute: "MIRROR_POOLS", Value: t.Name(), Op: attribute.OpAdd}})
	}
	x, g, disks, err := inVolumeGroup(ctx, s, t)
	if err != nil {
		return err
	}
	if site != "" { // first, because a name in the definition does no harm if the rest fails
		if reply, err := s.Edit(ctx, x.what, place); err != nil || reply.Refused != "" {
			return cmp.Or(err, exit.Fail(exit.Failed, "%s: %s", x.what, reply.Refused))
		}
	}
	return x.do(ctx, g, &lvm.VolumeChange{Op: lvm.AddPool, Name: t.Name(), Disks: disks},
		fmt.Sprintf("mirror pool %s of volume group %s has %s", t.Name(), g.Name, strings.Join(disks, ", ")))
}

func deletePool(ctx context.Context, s *session.Session, t *grammar.Target) error {
	name, _ := s.Take("VOLUME_GROUP")
	x, err := openStorage(ctx, s, t.WhatOf(""))
	if err != nil {
		return err
	}
	if with := slices.DeleteFunc(x.shared(), func(g *volumeGroup) bool {
		return !slices.ContainsFunc(g.Pools, func(p lvm.MirrorPool) bool { return p.Name == t.Name() })
	}); name == "" && len(with) == 1 {
		name = with[0].Name
	}
	g, err := x.group(name)
	if err != nil {
		return err
	}
	return x.do(ctx, g, &lvm.VolumeChange{Op: lvm.DeletePool, Name: t.Name()}, fmt.Sprintf("volume group %s has no mirror pool %s any more", g.Name, t.Name()))
}

// queryParts prints the records that each volume group has.
func queryParts(ctx context.Context, s *session.Session, t *grammar.Target, parts func(g *volumeGroup) []session.Record) error {
	only, _ := s.Take("VOLUME_GROUP")
	inv, err := askInventory(ctx, s, t.What())
	if err != nil {
		return err
	}
	var all []session.Record
	for _, g := range inv.shared() {
		if only == "" || g.Name == only {
			all = append(all, parts(g)...)
		}
	}
	return printNamed(s, t, all, inv.doubt, func(r session.Record, name string) bool { return r.Value("NAME") == name })
}

// printNamed prints the records that the command names, or else all names, as a query of the definition does.
func printNamed(s *session.Session, t *grammar.Target, all []session.Record, doubt string, called func(session.Record, string) bool) error {
	class, list := t.Operation.Class, all
	if len(t.Names) == 0 && !s.Verbose && len(s.Attrs) == 0 && s.Form != session.FormJSON {
		var names []string
		for _, r := range all {
			names = append(names, r.Value("NAME"))
		}
		return s.PrintNames(class, names)
	}
	if len(t.Names) > 0 {
		list = nil
	}
	for _, name := range t.Names {
		found := slices.DeleteFunc(slices.Clone(all), func(r session.Record) bool { return !called(r, name) })
		if list = append(list, found...); len(found) == 0 {
			return exit.Fail(exit.NotFound, "there is no %s %q%s", class, name, doubt)
		}
	}
	return s.PrintChosen(class, list)
}

// known shows a number that may be 0 while its volume group is varied off.
func known(n int) string {
	if n == 0 {
		return api.Unknown
	}
	return strconv.Itoa(n)
}

func queryVolumes(ctx context.Context, s *session.Session, t *grammar.Target) error {
	return queryParts(ctx, s, t, func(g *volumeGroup) (list []session.Record) {
		for _, v := range g.Volumes {
			state := "closed"
			if v.Open {
				state = "open"
			}
			list = append(list, session.Record{{"NAME", v.Name}, {"VOLUME_GROUP", g.Name}, {"TYPE", console.OrUnknown(v.Type)}, {"STATE", state},
				{"MOUNT_POINT", v.MountPoint}, {"LOGICAL_PARTITIONS", known(v.Partitions)}, {"SIZE", known(v.Partitions * g.PartitionMegabytes)},
				{"LPART_COPIES", known(v.Copies)}, {"NODES", strings.Join(g.nodes, ",")}})
		}
		return list
	})
}

func queryPools(ctx context.Context, s *session.Session, t *grammar.Target) error {
	d, _, err := s.Definition(ctx)
	if err != nil {
		return err
	}
	return queryParts(ctx, s, t, func(g *volumeGroup) (list []session.Record) {
		for _, p := range g.Pools {
			site := ""
			if at := slices.IndexFunc(d.Sites, func(s cluster.Site) bool { return slices.Contains(s.MirrorPools, p.Name) }); at >= 0 {
				site = d.Sites[at].Name
			}
			list = append(list, session.Record{{"NAME", p.Name}, {"VOLUME_GROUP", g.Name}, {"MODE", "sync"}, {"PHYSICAL_VOLUMES", strings.Join(p.Disks, ",")},
				{"SITE", site}})
		}
		return list
	})
}
