package cspoc

import (
	"context"
	"path"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// CheckOwnDisk refuses to overwrite a disk of an AIX node that is in use, or that another node may see too.
func CheckOwnDisk(ctx context.Context, s *session.Session, what, node, name string) error {
	list, op, err := askForDisks(ctx, s, what, nil)
	if err != nil {
		return err
	}
	why := notOwn(list, node, name)
	if len(op.Failed()) > 0 {
		why = "not all nodes answer, so it may be shared"
	}
	if why == "" {
		return nil
	}
	return exit.Fail(exit.Failed, "%s: disk %s of node %s cannot be used: %s. clmgr query physical_volume shows all disks; "+
		"nothing was done", what, name, node, why)
}

// ForeignDisks are the PVIDs of the disks that the definition names, or that another node sees. The node itself is not
// asked, because it may be dead.
func ForeignDisks(ctx context.Context, s *session.Session, what, node string) ([]string, error) {
	def, _, err := s.Definition(ctx)
	if err != nil {
		return nil, err
	}
	var ids, others []string
	for _, name := range def.ServingNodes() {
		if name != node {
			others = append(others, name)
		}
	}
	if len(others) > 0 {
		list, _, err := askForDisks(ctx, s, what, others)
		if err != nil {
			return nil, err
		}
		for _, d := range list {
			ids = append(ids, d.ID)
		}
	}
	for i := range def.Repositories {
		ids = append(ids, path.Base(def.Repositories[i].Device)) // /dev/pvid/PVID
	}
	for i := range def.MirroredDisks {
		ids = append(ids, def.MirroredDisks[i].Disk)
	}
	for i := range def.RawDisks {
		ids = append(ids, def.RawDisks[i].Device)
	}
	for i := range def.VolumeGroups {
		ids = append(ids, def.VolumeGroups[i].PhysicalVolumes...)
	}
	return slices.DeleteFunc(ids, func(id string) bool { return !api.IsPVID(id) }), nil
}

func notOwn(list []*sharedDisk, node, name string) string {
	at := slices.IndexFunc(list, func(d *sharedDisk) bool {
		i := slices.Index(d.nodes, node)
		return i >= 0 && d.names[i] == name
	})
	if at < 0 {
		return "the node has no such disk"
	}
	unknown := slices.IndexFunc(list, func(d *sharedDisk) bool { return d.ID == "" && d.Use == "" && d.nodes[0] != node })
	switch d := list[at]; {
	case d.Use != "":
		return "it is in use (" + d.Use + ")"
	case d.VolumeGroup != "":
		return "it belongs to the volume group " + d.VolumeGroup
	case len(d.nodes) > 1:
		return "it is shared by " + console.Join(d.nodes)
	case d.ID == "":
		return "it has no PVID, so it may be shared or hold raw data. If it is empty, run there: chdev -l " + name + " -a pv=yes"
	case unknown >= 0:
		return "it may be the same as " + list[unknown].names[0] + " of node " + list[unknown].nodes[0] + ", which has no PVID"
	}
	return ""
}
