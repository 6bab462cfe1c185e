package update

import (
	"maps"
	"slices"
	"strings"
)

// A Disk is a disk that an AIX node sees. Fields that AIX does not show are empty.
type Disk struct {
	Name  string `json:"name"`
	ID    string `json:"id,omitempty"` // assigned by the storage system
	PVID  string `json:"pvid,omitempty"`
	Group string `json:"group,omitempty"` // its volume group
}

// mayBe reports whether a disk of another node may be this one. A virtual I/O server puts text around the id of a disk
// that it passes on (blog.gregorymussich.com, terminals with lspv -u).
func (d Disk) mayBe(o Disk) bool {
	switch {
	case d.PVID != "" && d.PVID == o.PVID:
		return true
	case o.ID == "":
		return o.Group != "rootvg"
	}
	return strings.Contains(d.ID, o.ID) || strings.Contains(o.ID, d.ID)
}

// Taken returns why the disk must not receive a copy of rootvg, as far as its own node knows, or "" if no reason is
// known. reserved lists the devices and PVIDs in the cluster's definition.
func (d Disk) Taken(reserved []string) string {
	named := func(r string) bool { return r != "" && (r == d.PVID || r == "/dev/"+d.Name || r == "/dev/r"+d.Name) }
	switch {
	case d.Group != "":
		return d.Name + " belongs to the volume group " + d.Group
	case slices.ContainsFunc(reserved, named):
		return d.Name + " belongs to the cluster"
	case d.ID == "":
		return d.Name + " has no unique id, so it may be shared"
	}
	return ""
}

// OwnDisks are the disks without a volume group that only this node sees, and that the cluster does not use. They may
// still hold data. others says why the remaining disks without a volume group are left out.
func OwnDisks(node string, all map[string][]Disk, reserved []string) (own []Disk, others []string) {
	nodes := slices.Sorted(maps.Keys(all))
	for _, d := range all[node] {
		if d.Group != "" {
			continue
		}
		why := d.Taken(reserved)
		for _, n := range nodes {
			if why == "" && n != node && slices.ContainsFunc(all[n], d.mayBe) {
				why = d.Name + " may be shared with node " + n
			}
		}
		if why == "" {
			own = append(own, d)
		} else {
			others = append(others, why)
		}
	}
	return own, others
}

// NamedDisk is like OwnDisks, but considers only the node's disk with this name.
func NamedDisk(node, name string, all map[string][]Disk, reserved []string) (own []Disk, others []string) {
	at := slices.IndexFunc(all[node], func(d Disk) bool { return d.Name == name })
	if at < 0 {
		return nil, []string{"it has no such disk"}
	}
	if why := all[node][at].Taken(reserved); why != "" {
		return nil, []string{why}
	}
	only := maps.Clone(all)
	only[node] = all[node][at : at+1]
	return OwnDisks(node, only, reserved)
}
