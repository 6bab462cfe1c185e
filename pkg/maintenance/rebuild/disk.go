package rebuild

import (
	"slices"
	"strings"
	"time"
)

// A Disk is a disk as a machine sees it.
type Disk struct {
	Name   string `json:"name"` // /dev/sda
	Size   int64  `json:"size"` // in bytes
	Serial string `json:"serial,omitempty"`
	WWN    string `json:"wwn,omitempty"`
	Marks  []Mark `json:"marks,omitempty"`
	Fault  string `json:"fault,omitempty"` // why it cannot be read
}

// A Mark is a signature found on a disk or on one of its partitions.
type Mark struct {
	What       string `json:"what"` // for display: "an XFS file system"
	UUID       string `json:"uuid,omitempty"`
	Group      string `json:"group,omitempty"`      // the LVM volume group
	Table      bool   `json:"table,omitempty"`      // only a partition table or boot record
	Repository bool   `json:"repository,omitempty"` // a repository volume of any cluster
}

func (m Mark) String() string {
	switch {
	case m.Group != "":
		return "LVM volume group " + m.Group
	case m.UUID != "" && !m.Table:
		return m.What + " (" + m.UUID + ")"
	}
	return m.What
}

// ID returns the identifier by which users name the disk.
func (d *Disk) ID() string {
	switch {
	case d.Serial != "":
		return "serial number " + d.Serial
	case d.WWN != "":
		return "WWN " + d.WWN
	}
	return "no serial number"
}

// is reports whether two descriptions refer to the same disk. Identifiers present in both must match; a disk without
// any identifier never matches.
func (d *Disk) is(o *Disk) bool {
	known := false
	for _, id := range [][2]string{{d.Serial, o.Serial}, {d.WWN, o.WWN}} {
		if id[0] != "" && id[1] != "" {
			if id[0] != id[1] {
				return false
			}
			known = true
		}
	}
	return known
}

// A Record describes a node's disks while the node is healthy. The rescue system carries it. It contains no secrets.
type Record struct {
	Version int       `json:"version"`
	Cluster Cluster   `json:"cluster"`
	Node    string    `json:"node"`
	Made    time.Time `json:"made"`
	System  []Disk    `json:"system"`          // the disks that the node's own file systems are on, with their names in ReaR's layout
	Others  []Disk    `json:"others"`          // all other disks: the cluster's, or with local data that is in no image
	Groups  []string  `json:"groups"`          // the cluster's volume groups
	NICs    []NIC     `json:"nics,omitempty"`  // interfaces that the node can boot from
	Words   string    `json:"words,omitempty"` // kernel arguments for a network boot
	// Left lists the directories that no image contains, with their content: the daemon's state first, then the stores.
	Left []string `json:"left"`
}

// A NIC is a network interface of the node.
type NIC struct {
	MAC       string   `json:"mac"`
	Addresses []string `json:"addresses"` // without prefix lengths
}

// A Cluster tells a rescue system how to find and recognise the cluster.
type Cluster struct {
	Name    string   `json:"name"`
	ID      string   `json:"id"`
	CA      string   `json:"ca"`      // the fingerprint of its CA
	Members []string `json:"members"` // the members' addresses
}

// RecordVersion is the newest Record format that this version understands.
const RecordVersion = 1

// ofCluster returns the marks that belong to the cluster or to a non-system disk.
func (r *Record) ofCluster(marks []Mark) []Mark {
	var out []Mark
	for _, m := range marks {
		if m.Repository || m.Group != "" && slices.Contains(r.Groups, m.Group) || slices.ContainsFunc(r.Others, func(d Disk) bool { return d.has(m) }) {
			out = append(out, m)
		}
	}
	return out
}

// has reports whether the disk had the same mark. A mark without a UUID never matches.
func (d *Disk) has(m Mark) bool {
	return m.UUID != "" && slices.ContainsFunc(d.Marks, func(o Mark) bool { return o.UUID == m.UUID })
}

func list(marks []Mark) string {
	var out []string
	for _, m := range marks {
		out = append(out, m.String())
	}
	return strings.Join(out, ", ")
}
