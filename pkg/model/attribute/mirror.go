package attribute

import (
	"slices"
	"strconv"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

func mirroredDiskClass() Class {
	type M = cluster.MirroredDisk
	c := newClass(Class{Name: "mirrored_disk", Aliases: []string{"mirror", "drbd"},
		Doc: "a disk with a copy on each of two nodes, available as " + cluster.MirrorDeviceDir + "/NAME where its group runs"},
		func(d *cluster.Definition) *[]M { return &d.MirroredDisks }, func(m *M) *string { return &m.Name },
		text(Attribute{Name: "DISK", Aliases: []string{"DEVICE"}, Required: true, Doc: "the local disk that stores the copy, by a path that is the same on both nodes"},
			func(m *M) *string { return &m.Disk }),
		text(Attribute{Name: "NETWORK", Kind: KindName, Refers: "network", Doc: "the network that carries the writes; default: the only one"},
			func(m *M) *string { return &m.Network }),
		integer(Attribute{Name: "PORT", Default: strconv.Itoa(cluster.DefaultMirrorPort), Doc: "its TCP port on both nodes; a new disk gets the next one that is free"},
			1, 65535, func(m *M) *int { return &m.Port }),
	)
	c.create = func(d *cluster.Definition, name string) {
		port := cluster.DefaultMirrorPort
		for slices.ContainsFunc(d.MirroredDisks, func(m M) bool { return m.ListensOn() == port }) {
			port++
		}
		d.MirroredDisks = append(d.MirroredDisks, M{Name: name, Port: port})
	}
	c.rename = nil // the name is part of the device's path, and of what the log knows about the copies
	return c
}
