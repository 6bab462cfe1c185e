package nim

import (
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// A Disk is a disk of this machine. Its content is the file dev/rNAME next to the commands.
type Disk struct {
	Name, PVID, Group, ID string
	MiB                   int
	Data                  string // its initial content
	Level, Excluded       string // of the copy of rootvg on it
}

const (
	rootMiB   = 20480
	copyGroup = "altinst_rootvg"
)

// Disk looks up a disk by name.
func (s *State) Disk(name string) *Disk {
	if i := slices.IndexFunc(s.Disks, func(d *Disk) bool { return d.Name == name }); i >= 0 {
		return s.Disks[i]
	}
	return nil
}

// WriteDisk replaces the content of a disk.
func (s *State) WriteDisk(name, data string) error {
	path := filepath.Join(s.dir, "dev", "r"+name)
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	if err := os.WriteFile(path, []byte(data), 0o600); err != nil {
		return err
	}
	return os.Truncate(path, 8<<20)
}

func lspv(c *call) int {
	for i, d := range c.Disks {
		pvid, group, state := d.PVID, d.Group, ""
		if pvid == "" {
			pvid = "none"
		}
		switch group {
		case "":
			group = "None"
		case "rootvg":
			state = "active"
		}
		line := fmt.Sprintf("%-15s %-35s %-15s %-11s ", d.Name, pvid, group, state)
		if c.flag('u') != "" { // a long id runs into the UUID
			line += fmt.Sprintf("%-68s8060a98a-0292-e2c9-0382-%012x", d.ID, i)
		}
		c.say("%s", line)
	}
	return 0
}

func lsvg(c *call) int {
	if c.target() != "rootvg" {
		return c.fail(1, "0516-306 : Unable to find volume group %s in the Device\n\tConfiguration Database.",
			c.target())
	}
	copies := 1
	if c.Mirrored {
		copies = 2
	}
	if c.flag('l') != "" {
		c.say("rootvg:\nLV NAME             TYPE       LPs     PPs     PVs  LV STATE      MOUNT POINT")
		c.say("hd5                 boot       1       %d       %[1]d    closed/syncd  N/A", copies)
		return 0
	}
	c.say("MAX LVs:            256                      FREE PPs:       79 (5056 megabytes)")
	c.say("LVs:                12                       USED PPs:       %d (%d megabytes)", copies*320, copies*rootMiB)
	return 0
}

func getconf(c *call) int {
	if len(c.rest) == 2 && c.rest[0] == "DISK_SIZE" {
		if d := c.Disk(strings.TrimPrefix(c.rest[1], "/dev/")); d != nil {
			c.say("%d", d.MiB)
			return 0
		}
	}
	return c.fail(1, "getconf: specified variable is not valid on this system") // the emulator's own wording
}

// altDiskCopy overwrites any disk without a volume group, whatever is on it. Of its messages, only 0505-126 is
// published.
func altDiskCopy(c *call) int {
	d := c.Disk(c.flag('d'))
	switch {
	case d == nil:
		return c.fail(1, "alt_disk_copy: there is no disk %s", c.flag('d'))
	case d.Group != "":
		return c.fail(1, "0505-126 alt_disk_install- target disk %s has a volume group assigned to it.", d.Name)
	case slices.ContainsFunc(c.Disks, func(d *Disk) bool { return d.Group == copyGroup }):
		return c.fail(1, "alt_disk_copy: the volume group %s exists", copyGroup)
	case d.MiB <= rootMiB || c.Mirrored:
		return c.fail(1, "alt_disk_copy: rootvg does not fit on the target disks")
	}
	excluded, err := os.ReadFile(c.flag('e'))
	if err != nil && c.flag('e') != "" {
		return c.fail(1, "alt_disk_copy: %v", err)
	}
	if err := c.WriteDisk(d.Name, "rootvg "+c.Level); err != nil {
		return c.fail(1, "alt_disk_copy: %v", err)
	}
	d.Group, d.PVID, d.Level, d.Excluded = copyGroup, pvidOf(d.ID), c.Level, string(excluded)
	if c.flag('B') == "" {
		c.BootDisk = d.Name
	}
	return 0
}

func pvidOf(id string) string { return fmt.Sprintf("00f6050a%08x", crc32.ChecksumIEEE([]byte(id))) }

// altRootvgOp -X removes only the definition. The PVID and the data stay on the disk.
func altRootvgOp(c *call) int {
	for _, d := range c.Disks {
		if c.flag('X') != "" && d.Group != "" && d.Group == c.target() {
			d.Group = ""
			return 0
		}
	}
	return c.fail(1, "alt_rootvg_op: there is no volume group %s", c.target()) // the emulator's own wording
}
