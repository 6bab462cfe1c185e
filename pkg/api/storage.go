package api

import (
	"fmt"
	"path"
	"strings"
)

// A StorageChange extends a resource group's file system online, on the node that has it. With Disks it extends a
// volume group instead.
type StorageChange struct {
	FileSystem string `json:"file_system,omitempty"` // by its name in the definition
	// Bytes is the new size, or with More the amount to add. 0 grows the file system to the current size of its device.
	Bytes int64 `json:"bytes,omitempty"`
	More  bool  `json:"more,omitempty"`

	VolumeGroup string `json:"volume_group,omitempty"` // that gets the disks
	// Disks are new ones, by names that are the same on every node: below /dev/disk/by-id or /dev/mapper, or PVIDs.
	Disks []string `json:"disks,omitempty"`
}

// MaxNewDisks bounds the disks that a volume group gets at once.
const MaxNewDisks = 64

// checkDisks requires names that mean the same disk on every node, because every node is asked whether it uses the
// disk.
func checkDisks(disks []string) error {
	seen := map[string]bool{}
	for _, d := range disks {
		below := strings.HasPrefix(d, "/dev/disk/by-id/") || strings.HasPrefix(d, "/dev/mapper/") || IsPVID(d)
		switch {
		case !below || path.Clean(d) != d || len(d) > 255 || strings.ContainsFunc(d, func(r rune) bool { return r <= ' ' || r == 0x7f }):
			return Errorf(CodeInvalid, "%s may be a different disk on another node; use a path below /dev/disk/by-id or /dev/mapper, or on AIX the PVID",
				Printable(d))
		case seen[d]:
			return Errorf(CodeInvalid, "disk %s is listed twice", d)
		}
		seen[d] = true
	}
	if len(disks) > MaxNewDisks {
		return Errorf(CodeInvalid, "%d disks are too many for one call; at most %d are allowed", len(disks), MaxNewDisks)
	}
	return nil
}

// A StorageSize holds the old and new size of a file system, in bytes.
type StorageSize struct {
	Before int64 `json:"before"`
	After  int64 `json:"after"`
}

// MaxStorageBytes bounds the requested size: no file system can exceed just under 8 EiB.
const MaxStorageBytes = 1 << 62

func (c *StorageChange) check() error {
	switch {
	case c.VolumeGroup != "" && c.FileSystem == "" && c.Bytes == 0 && len(c.Disks) > 0:
		return checkDisks(c.Disks)
	case c.VolumeGroup != "" || len(c.Disks) > 0:
		return Errorf(CodeInvalid, "a volume group can only be extended with disks, not with a size")
	case c.FileSystem == "":
		return Errorf(CodeMissing, "the name of the file system is missing")
	case c.Bytes < 0 || c.Bytes > MaxStorageBytes:
		return Errorf(CodeInvalid, "a size of %d bytes cannot be used", c.Bytes)
	case c.More && c.Bytes == 0:
		return Errorf(CodeMissing, "the size to add to the file system is missing")
	}
	return nil
}

// String describes the operation for records.
func (c *StorageChange) String() string {
	if c.VolumeGroup != "" {
		return "extend volume_group " + quoteWord(c.VolumeGroup) + " PHYSICAL_VOLUMES=" + quoteWord(strings.Join(c.Disks, ","))
	}
	s := "extend file_system " + quoteWord(c.FileSystem)
	if c.Bytes > 0 {
		sign := ""
		if c.More {
			sign = "+"
		}
		s += fmt.Sprintf(" SIZE=%s%d bytes", sign, c.Bytes)
	}
	return s
}

// A NewFileSystem creates a logical volume with a file system in a resource group's volume group, online, on the node
// that has it. It does not change the definition.
type NewFileSystem struct {
	Name        string `json:"name"` // the logical volume's
	VolumeGroup string `json:"volume_group"`
	Bytes       int64  `json:"bytes"`
	Type        string `json:"type,omitempty"` // as mount -t takes it; none: ext4, on AIX jfs2
	MountPoint  string `json:"mount_point"`    // AIX stores it with the logical volume
	// With Disks, the volume group is created from them too, on the node that has the resource group Group. Disks are
	// named as in StorageChange.
	Group string   `json:"resource_group,omitempty"`
	Disks []string `json:"disks,omitempty"`
}

func (n *NewFileSystem) check() error {
	const letters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.-"
	for _, s := range []struct{ what, text string }{{"logical volume", n.Name}, {"volume group", n.VolumeGroup}} {
		if s.text == "" {
			return Errorf(CodeMissing, "the name of the %s is missing", s.what)
		}
		if len(s.text) > 64 || strings.Trim(s.text, letters) != "" || strings.Trim(s.text[:1], "-.") == "" {
			return Errorf(CodeInvalid, "%s cannot be the name of a %s; use up to 64 letters, digits, _ . and -, and do not start with . or -", Printable(s.text), s.what)
		}
	}
	switch {
	case n.Bytes <= 0 || n.Bytes > MaxStorageBytes:
		return Errorf(CodeInvalid, "a size of %d bytes cannot be used", n.Bytes)
	case len(n.Type) > 16 || strings.Trim(n.Type, "abcdefghijklmnopqrstuvwxyz0123456789") != "":
		return Errorf(CodeInvalid, "unknown file system type %s", Printable(n.Type))
	case !path.IsAbs(n.MountPoint) || path.Clean(n.MountPoint) != n.MountPoint || n.MountPoint == "/" || strings.ContainsFunc(n.MountPoint, func(r rune) bool { return r < ' ' }):
		return Errorf(CodeInvalid, "%s cannot be a mount point; use an absolute path without . and .., but not /", Printable(n.MountPoint))
	case len(n.Disks) > 0 && n.Group == "":
		return Errorf(CodeMissing, "a new volume group needs a resource group")
	}
	return checkDisks(n.Disks)
}

// String describes the operation for records.
func (n *NewFileSystem) String() string {
	s := fmt.Sprintf("add file_system %s VOLUME_GROUP=%s SIZE=%d bytes MOUNT_POINT=%s", quoteWord(n.Name), quoteWord(n.VolumeGroup), n.Bytes, quoteWord(n.MountPoint))
	if n.Type != "" {
		s += " TYPE=" + quoteWord(n.Type)
	}
	if len(n.Disks) > 0 {
		s += " PHYSICAL_VOLUMES=" + quoteWord(strings.Join(n.Disks, ",")) + " RESOURCE_GROUP=" + quoteWord(n.Group)
	}
	return s
}

// An OldFileSystem permanently removes a file system and its logical volume, on the node that has the volume group. No
// definition may still contain it.
type OldFileSystem struct {
	Name        string `json:"name"` // the logical volume's
	VolumeGroup string `json:"volume_group"`
	MountPoint  string `json:"mount_point"` // where it was mounted; AIX identifies it by this
	// Look only reports obstacles, while the file system is still in the definition.
	Look bool `json:"look,omitempty"`
}

func (o *OldFileSystem) check() error {
	return (&NewFileSystem{Name: o.Name, VolumeGroup: o.VolumeGroup, MountPoint: o.MountPoint, Bytes: 1}).check()
}

// String describes the operation for records.
func (o *OldFileSystem) String() string {
	verb := "destroy"
	if o.Look {
		verb = "look at"
	}
	return verb + " file_system " + quoteWord(o.Name) + " VOLUME_GROUP=" + quoteWord(o.VolumeGroup)
}
