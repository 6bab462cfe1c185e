package lvm

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// An Op is a kind of change.
type Op string

// The changes.
const (
	AddGroup Op = "add volume_group"
	// DeleteGroup removes an empty volume group from its disks. One with data is only exported.
	DeleteGroup      Op = "delete volume_group"
	AddVolume        Op = "add logical_volume"
	DeleteVolume     Op = "delete logical_volume"
	AddFileSystem    Op = "add file_system"
	ExtendFileSystem Op = "extend file_system"
	DeleteFileSystem Op = "delete file_system"
	AddPool          Op = "add mirror_pool"
	DeletePool       Op = "delete mirror_pool"
)

// A VolumeChange is one change of a volume group.
type VolumeChange struct {
	Op          Op     `json:"op"`
	VolumeGroup string `json:"volume_group"`
	Name        string `json:"name,omitempty"` // of the logical volume or the mirror pool
	MountPoint  string `json:"mount_point,omitempty"`
	// Partitions is the size of a new logical volume, and Bytes that of a file system. A new file system without a size
	// is made on an existing logical volume. More means that Bytes are added.
	Partitions int      `json:"partitions,omitempty"`
	Bytes      int64    `json:"bytes,omitempty"`
	More       bool     `json:"more,omitempty"`
	Disks      []string `json:"disks,omitempty"` // PVIDs
	// Nodes get to know a new volume group, under the number Major if that is set.
	Nodes []string `json:"nodes,omitempty"`
	Major int      `json:"major,omitempty"`
	// Flags go to mkvg, mklv or crfs.
	Flags []VolumeFlag `json:"flags,omitempty"`
	// Spare says which file systems are not deleted.
	Spare Spare `json:"spare,omitempty"`
}

// Spare limits the deletion of a file system. The zero value deletes any that is not busy.
type Spare string

// The limits.
const (
	SpareMountedFiles Spare = "mounted_files" // one that is mounted and has files
	SpareFiles        Spare = "files"         // also one that is not mounted, and so may have some
)

// A VolumeFlag is one option of a command.
type VolumeFlag struct {
	Letter string `json:"letter"`
	Value  string `json:"value,omitempty"`
}

// Arguments returns the flags as a command takes them.
func Arguments(flags []VolumeFlag) (args []string) {
	for _, f := range flags {
		if args = append(args, "-"+f.Letter); f.Value != "" {
			args = append(args, f.Value)
		}
	}
	return args
}

// letters has the flags that a change may have. None overrides a check, or makes anything active at boot.
var letters = map[Op]string{AddGroup: "SBIsLPvMp", AddVolume: "taeucwsrLxbdvSoTpUGP", AddFileSystem: "apt"}

var namePattern, valuePattern = regexp.MustCompile(`^\w[\w.-]{0,14}$`), regexp.MustCompile(`^([\w/][\w/=,.:-]{0,126})?$`)

// CheckName refuses what AIX does not take as the name of a volume group, a logical volume or a mirror pool.
func CheckName(name string) error {
	if !namePattern.MatchString(name) {
		return fmt.Errorf("%.64q cannot be a name on AIX; use up to 15 letters, digits, _ . and -", name)
	}
	return nil
}

// OfSystem reports whether a volume group belongs to AIX itself.
func OfSystem(name string) bool { return strings.HasSuffix(name, "rootvg") || name == "caavg_private" }

// Check refuses a change that no node could make.
func (c *VolumeChange) Check() error {
	errs := []error{CheckName(c.VolumeGroup)}
	need := func(ok bool, what string) {
		if !ok {
			errs = append(errs, errors.New(what))
		}
	}
	need(!OfSystem(c.VolumeGroup), "volume group "+c.VolumeGroup+" belongs to one node, and not to the cluster")
	need(c.Partitions >= 0 && c.Bytes >= 0 && c.Major >= 0, "a number is negative")
	need(c.Spare == "" || c.Spare == SpareFiles || c.Spare == SpareMountedFiles, "the limit of the deletion is unknown")
	switch c.Op {
	case AddGroup:
		need(len(c.Disks) > 0 && len(c.Nodes) > 0, "a new volume group needs disks and nodes")
	case DeleteGroup:
	case AddFileSystem, ExtendFileSystem, DeleteFileSystem:
		need(isCleanPath(c.MountPoint) &&
			!strings.ContainsFunc(c.MountPoint, func(r rune) bool { return r <= ' ' || r == ':' }),
			fmt.Sprintf("%.200q cannot be a mount point; use an absolute path without blanks, colons, . and ..", c.MountPoint))
		fallthrough
	case AddVolume, DeleteVolume, AddPool, DeletePool:
		errs = append(errs, CheckName(c.Name))
		need(c.Op != AddVolume || c.Partitions > 0, "a new logical volume needs a size")
		need(c.Op != AddPool || len(c.Disks) > 0, "a mirror pool needs disks")
	default:
		return fmt.Errorf("the change %.40q is unknown", c.Op)
	}
	for _, f := range c.Flags {
		need(len(f.Letter) == 1 && strings.Contains(letters[c.Op], f.Letter) && valuePattern.MatchString(f.Value),
			fmt.Sprintf("%s does not take the flag %.8q with the value %.64q", c.Op, f.Letter, f.Value))
	}
	return errors.Join(errs...)
}

// String describes a checked change for records.
func (c *VolumeChange) String() string {
	words := []string{string(c.Op), c.MountPoint, c.Name, "VOLUME_GROUP=" + c.VolumeGroup}
	if len(c.Disks) > 0 {
		words = append(words, "PHYSICAL_VOLUMES="+strings.Join(c.Disks, ","))
	}
	return strings.Join(strings.Fields(strings.Join(append(words, Arguments(c.Flags)...), " ")), " ")
}

// isCleanPath reports whether a path is absolute, is not the root, and has no empty part, . or .. in it.
func isCleanPath(path string) bool {
	rest, absolute := strings.CutPrefix(path, "/")
	return absolute && !slices.ContainsFunc(strings.Split(rest, "/"), func(part string) bool { return part == "" || part == "." || part == ".." })
}
