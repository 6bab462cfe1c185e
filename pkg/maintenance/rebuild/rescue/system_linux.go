package rescue

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	rules "github.com/holdfast-ha/holdfast/pkg/maintenance/rebuild"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/worker/orders"
	"github.com/holdfast-ha/holdfast/pkg/platform/mtab"
)

// record records which disks hold the node's own file systems, and what is on all the others.
func (m machine) record(ctx context.Context, s orders.Shared) (system, others []rules.Disk, err error) {
	disks, err := m.disks(ctx)
	if err != nil {
		return nil, nil, err
	}
	own, err := m.systemDisks(s)
	if err != nil {
		return nil, nil, err
	}
	for _, device := range s.Devices {
		below, err := m.below(device)
		for _, name := range below {
			if slices.Contains(own, name) && err == nil {
				return nil, nil, fmt.Errorf("the system of this node is on %s, where the cluster also has %s. A rebuild would destroy that", name, device)
			}
		}
	}
	for _, d := range disks {
		if slices.Contains(own, d.Name) {
			system = append(system, d)
		} else {
			others = append(others, d)
		}
	}
	if len(system) < len(own) {
		return nil, nil, fmt.Errorf("the system of this node is on %s, and not all of them are disks that can be found again", strings.Join(own, ", "))
	}
	return system, others, nil
}

// systemDisks lists the disks that hold the node's own file systems.
func (m machine) systemDisks(s orders.Shared) ([]string, error) {
	table, err := os.ReadFile(m.path("proc/self/mountinfo"))
	if err != nil {
		return nil, err
	}
	mounts, err := mtab.Parse(string(table))
	if err != nil {
		return nil, err
	}
	root := false
	var out []string
	for _, mount := range mounts {
		point, device := mount.Point, mount.Source
		if !strings.HasPrefix(device, "/dev/") || mount.Type == "iso9660" || mount.Type == "squashfs" {
			continue
		}
		if slices.Contains(s.Points, point) || slices.Contains(s.Devices, device) || slices.ContainsFunc(s.Groups, func(g string) bool {
			return filepath.Base(filepath.Dir(device)) == "mapper" && strings.HasPrefix(filepath.Base(device), strings.ReplaceAll(g, "-", "--")+"-")
		}) {
			continue
		}
		below, err := m.below(device)
		if err != nil {
			return nil, fmt.Errorf("find the disk of %s: %w", point, err)
		}
		root = root || point == "/"
		out = append(out, below...)
	}
	if !root {
		return nil, errors.New("the disk with this node's system cannot be found")
	}
	for line := range strings.Lines(m.text("proc/swaps")) {
		if device, _, _ := strings.Cut(line, " "); strings.HasPrefix(device, "/dev/") && !strings.HasPrefix(device, "/dev/zram") {
			below, err := m.below(strings.TrimSpace(device))
			if err != nil {
				return nil, fmt.Errorf("find the disk of the swap space %s: %w", device, err)
			}
			out = append(out, below...)
		}
	}
	slices.Sort(out)
	return slices.Compact(out), nil
}

// below lists the disks that a device is made of: a partition's disk, the disks of a volume group or of an array.
func (m machine) below(device string) ([]string, error) {
	node, err := filepath.EvalSymlinks(m.path(device))
	if err != nil {
		return nil, err
	}
	dir, err := filepath.EvalSymlinks(m.path("sys/class/block", filepath.Base(node)))
	if err != nil {
		return nil, err
	}
	if strings.HasPrefix(m.text("sys/class/block", filepath.Base(node), "dm/uuid"), "mpath-") {
		return nil, fmt.Errorf("%s has several paths (multipath), and rebuilding such disks is not supported", device)
	}
	if _, err := os.Stat(filepath.Join(dir, "partition")); err == nil {
		return m.below("/dev/" + filepath.Base(filepath.Dir(dir)))
	}
	slaves, _ := os.ReadDir(filepath.Join(dir, "slaves"))
	if len(slaves) == 0 {
		return []string{"/dev/" + filepath.Base(dir)}, nil
	}
	var out []string
	for _, e := range slaves {
		names, err := m.below("/dev/" + e.Name())
		if err != nil {
			return nil, err
		}
		out = append(out, names...)
	}
	return out, nil
}
