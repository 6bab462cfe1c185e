package lvm

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// This file emulates snapshots as lvcreate(8) of LVM 2.03.16 describes them ("Create a COW snapshot LV of an origin
// LV"), with the messages that it printed for a volume group on a loop device. The kernel's part is emulated too: a
// snapshot is a copy of its origin's image, made while the file system is frozen, as device-mapper freezes it. So a
// snapshot never fills up.

const extent = 4 << 20

// on activates a volume.
func (c *call) on(id string, v *Volume) error {
	if v.Image != "" {
		out, err := exec.Command("losetup", "--find", "--show", v.Image).Output()
		if err != nil {
			return err
		}
		c.Run.Devices[id] = strings.TrimSpace(string(out))
	}
	c.Run.Next++
	c.Run.Active[id] = c.Run.Next
	return nil
}

// off deactivates a volume, unless it is open in any mount namespace.
func (c *call) off(id string) bool {
	if c.Run.Active[id] != 0 && slices.Contains(c.Run.Open, id) {
		return false
	}
	if device := c.Run.Devices[id]; device != "" {
		fd, err := unix.Open(device, unix.O_RDONLY|unix.O_EXCL|unix.O_CLOEXEC, 0)
		if err != nil {
			return false
		}
		_ = unix.Close(fd)
		if exec.Command("losetup", "--detach", device).Run() != nil {
			return false
		}
		delete(c.Run.Devices, id)
	}
	delete(c.Run.Active, id)
	return true
}

// number returns the device number of a volume.
func (w *World) number(id string) string {
	var st unix.Stat_t
	if device := w.Run.Devices[id]; device != "" && unix.Stat(device, &st) == nil {
		return fmt.Sprintf("%d:%d", unix.Major(st.Rdev), unix.Minor(st.Rdev))
	}
	return fmt.Sprintf("4093:%d", w.Run.Active[id])
}

func (c *call) snapshot(group, origin string, g *Group) int {
	name := c.value("--name")
	size, err := strconv.ParseInt(strings.TrimSuffix(c.value("--size"), "b"), 10, 64)
	size = (size + extent - 1) / extent * extent
	o := g.Volumes[origin]
	switch {
	case strings.HasPrefix(name, "snapshot") || strings.HasPrefix(name, "pvmove"):
		c.fail("Names starting %q are reserved. Please choose a different LV name.", "snapshot")
		return 3
	case err != nil || size == 0:
		return c.fail("Please specify either size or extents.")
	case o == nil:
		return c.fail("Failed to find logical volume %q", group+"/"+origin)
	case o.Origin != "":
		return c.fail("Snapshots of snapshots are not supported.")
	case g.Volumes[name] != nil:
		return c.fail("Logical Volume %q already exists in volume group %q", name, group)
	case c.lost(g) > 0:
		return c.fail("Cannot change VG %s while PVs are missing.", group)
	}
	if most := o.Bytes + extent; size > most {
		fmt.Fprintf(&c.out, "  Reducing COW size %d MiB down to maximum usable size %d MiB.\n", size>>20, most>>20)
		size = most
	}
	if size > g.Free {
		return c.fail("Volume group %q has insufficient free space (%d extents): %d required.", group, g.Free/extent, size/extent)
	}
	v := &Volume{Disks: []int{0}, Tags: []string{c.value("--addtag")}, Bytes: size, Origin: origin}
	// This may activate an inactive origin, which is the worse case for a volume group that is leaving the node.
	if c.Run.Active[group+"/"+origin] == 0 && c.on(group+"/"+origin, o) != nil {
		return c.fail("Failed to activate %s/%s.", group, origin)
	}
	if o.Image != "" {
		v.Image = filepath.Join(filepath.Dir(o.Image), name+"-of-"+filepath.Base(o.Image))
		if err := copyFrozen(c.Run.Devices[group+"/"+origin], o.Image, v.Image); err != nil {
			return c.fail("%v", err)
		}
	}
	if err := c.on(group+"/"+name, v); err != nil {
		return c.fail("%v", err)
	}
	g.Free -= size
	g.Volumes[name] = v
	c.note(group, g)
	fmt.Fprintf(&c.out, "  Logical volume %q created.\n", name)
	return 0
}

// copyFrozen copies an image while the file system on its device is frozen.
func copyFrozen(device, from, to string) error {
	mounts, err := os.ReadFile("/proc/self/mounts")
	if err != nil {
		return err
	}
	for line := range strings.Lines(string(mounts)) {
		if f := strings.Fields(line); f[0] == device {
			if err := exec.Command("fsfreeze", "--freeze", f[1]).Run(); err != nil {
				return fmt.Errorf("freeze %s: %w", f[1], err)
			}
			defer exec.Command("fsfreeze", "--unfreeze", f[1]).Run() //nolint:errcheck // it was frozen
			break
		}
	}
	if out, err := exec.Command("cp", "--sparse=always", from, to).CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w", out, err)
	}
	return nil
}

// lvs prints the fields requested with -o, as with --reportformat json --units b --nosuffix.
func (c *call) lvs(g *Group, group string) int {
	var rows []string
	for _, n := range keys(g.Volumes) {
		v, id := g.Volumes[n], group+"/"+n
		path := c.Run.Devices[id]
		if path == "" {
			path = "/dev/" + id
		}
		known := map[string]string{"lv_name": n, "lv_path": path, "lv_size": strconv.FormatInt(v.Bytes, 10), "lv_tags": strings.Join(v.Tags, ","), "origin": v.Origin,
			"vg_free": strconv.FormatInt(g.Free, 10), "vg_extent_size": strconv.Itoa(extent)}
		var fields []string
		for f := range strings.SplitSeq(c.value("-o"), ",") {
			text, ok := known[f]
			if !ok {
				return c.fail("Unrecognised field: %s", f)
			}
			fields = append(fields, fmt.Sprintf("%q:%q", f, text))
		}
		rows = append(rows, "                  {"+strings.Join(fields, ", ")+"}")
	}
	fmt.Fprintf(&c.out, "  {\n      \"report\": [\n          {\n              \"lv\": [\n%s\n              ]\n          }\n      ]\n  }\n", strings.Join(rows, ",\n"))
	return 0
}
