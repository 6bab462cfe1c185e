package mirrors

import (
	"cmp"
	"crypto/sha256"
	"fmt"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state/copies"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/drbd"
)

// A situation is all that a plan depends on.
type situation struct {
	disk   *cluster.MirroredDisk
	group  *cluster.ResourceGroup
	copies *copies.Set
	// from is the node whose data is kept, if any. fileSystem is the type to create otherwise, if any.
	from, fileSystem string
	mountPoint       string // of that file system
	found            map[string]finding
}

// A plan is a description for the operator, and each node's task.
type plan struct {
	api.MirrorFormatting
	peer  string
	tasks map[string]drbd.Task
}

// fileSystemFor returns the type and mount point of the group's file system directly on the mirror, if any.
func fileSystemFor(d *cluster.Definition, g *cluster.ResourceGroup, m *cluster.MirroredDisk) (fsType, point string) {
	for _, name := range g.FileSystems {
		switch f := d.FileSystem(name); {
		case f.Device != m.Device():
		case f.Type == "" || f.Type == "auto":
			return "ext4", f.MountPoint
		default:
			return f.Type, f.MountPoint
		}
	}
	return "", ""
}

func (s situation) version() uint64 {
	if s.copies == nil {
		return 0
	}
	return s.copies.Version
}

// mirrored returns the metadata of a disk that is or was a copy, or nil.
func (s situation) mirrored(node string) *drbd.Metadata {
	if m := s.found[node].Metadata; m != nil && !m.New {
		return m
	}
	return nil
}

func (s situation) plan() (plan, error) {
	source, peer := s.group.Nodes[0], s.group.Nodes[1]
	if s.from == peer || s.from == "" && s.found[peer].Bytes < s.found[source].Bytes { // the mirror gets the source's size
		source, peer = peer, source
	}
	p := plan{Group: s.group.Name, Source: source, peer: peer}
	if err := s.checkUntried(source, peer); err != nil {
		return p, err
	}
	keep, related := s.from != "", false
	if keep {
		own, other := s.mirrored(source), s.mirrored(peer)
		related = own != nil && other != nil && other.Format == s.found[peer].Format && (other.Current == own.Current || other.Current == own.Parent)
		if err := s.checkSource(source, peer, related); err != nil {
			return p, err
		}
	}
	p.tasks = map[string]drbd.Task{
		source: {Source: true, Keep: keep, FileSystem: s.fileSystem, MountPoint: s.mountPoint, Digest: s.found[source].Digest},
		peer:   {Keep: related, Digest: s.found[peer].Digest}}
	for _, node := range []string{source, peer} {
		fate := "This is erased."
		switch {
		case node == source && keep:
			fate = "This is kept."
		case related:
			fate = "It is brought up to date from " + source + "."
		case s.found[node].Holds == "":
			fate = "It is overwritten."
		}
		p.Steps = append(p.Steps, fmt.Sprintf("%s on %s (%d MiB) %s. %s", s.disk.Disk, node, s.found[node].Bytes>>20, s.describe(node), fate))
	}
	if s.fileSystem != "" {
		p.Steps = append(p.Steps, fmt.Sprintf("%s gets a new file system of type %s.", s.disk.Device(), s.fileSystem))
	}
	p.Plan = fmt.Sprintf("%.12x", sha256.Sum256(fmt.Appendf(nil, "%q %d", p.Steps, s.version())))
	return p, nil
}

func (s situation) describe(node string) string {
	holds := s.found[node].Holds
	switch {
	case s.copies.IsCurrent(node) && s.mirrored(node) != nil:
		return "has a current copy of group " + s.group.Name + ", with " + cmp.Or(holds, "its data")
	case s.mirrored(node) != nil:
		return "has a DRBD copy with " + cmp.Or(holds, "unknown data")
	case holds != "":
		return "has " + holds
	}
	return "looks blank"
}

// checkUntried refuses the uses of DRBD 9 that the argument in package drbd does not cover. A mirror that already runs is
// never asked.
func (s situation) checkUntried(source, peer string) error {
	if here, there := s.found[source].Format, s.found[peer].Format; here != there {
		return fmt.Errorf("DRBD's module needs metadata of format %s on %s, but %s on %s. Such a mirror is untested, and could lose data. "+
			"Install the same version on both nodes; see cat /proc/drbd", here, source, there, peer)
	}
	for _, node := range []string{source, peer} {
		if m := s.mirrored(node); s.from != "" && m != nil && m.Peers > 1 {
			return fmt.Errorf("%s on %s is one of %d DRBD copies, and Holdfast cannot tell which is its peer. "+
				"With its old DRBD file, remove each other node first: drbdadm forget-peer RESOURCE:NODE", s.disk.Disk, node, m.Peers+1)
		}
	}
	return nil
}

// checkSource refuses data that cannot be kept, or that is probably not the data that the operator means.
func (s situation) checkSource(source, peer string, related bool) error {
	here, there, own, other := s.found[source], s.found[peer], s.mirrored(source), s.mirrored(peer)
	refuse := func(format string, args ...any) error {
		return fmt.Errorf("%s on %s %s", s.disk.Disk, source, fmt.Sprintf(format, args...))
	}
	switch {
	case own == nil && here.Holds == "" && there.Holds != "":
		return refuse("looks blank, but on %s it has %s. Did you mean FROM=%[1]s?", peer, there.Holds)
	case own == nil && here.NoRoom != "":
		return refuse("cannot keep its data: %s", here.NoRoom)
	case own != nil && own.Format != here.Format:
		return refuse("has DRBD metadata of format %s, but the module needs %s. Convert it first, with drbdadm create-md", own.Format, here.Format)
	case own != nil && !own.Whole:
		return refuse("is only half copied")
	case s.copies.IsCurrent(peer) && !s.copies.IsCurrent(source) && (own != nil && other != nil || own == nil && other == nil && there.Holds != ""):
		return refuse("is not a current copy. To go on with it anyway: clmgr confirm data_loss %s NODE=%s", s.group.Name, source)
	case own != nil && other != nil && other.Whole && other.Parent == own.Current:
		return refuse("is older than the copy on %s. Use FROM=%[1]s, or erase that copy first with wipefs -a", peer)
	case own != nil && other != nil && other.Whole && !related && !s.copies.IsCurrent(source):
		return refuse("may lack writes that the copy on %s has, as after a split brain. If that copy may go, erase it first with wipefs -a", peer)
	case !related && there.Bytes>>12 < here.Bytes>>12:
		return refuse("has %d KiB, but on %s only %d KiB. Enlarge it there", here.Bytes>>10, peer, there.Bytes>>10)
	}
	return nil
}
