package linux

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

var _ executor.DiskLister = (*VolumeGroups)(nil)

// A blockDevice is an entry of lsblk --json, with the devices built on it.
type blockDevice struct {
	Path       string          `json:"name"` // because of --paths
	Type       string          `json:"type"` // disk, part, mpath, lvm, ...
	Size       json.RawMessage `json:"size"` // a number, with quotes before util-linux 2.33
	Serial     string          `json:"serial"`
	FSType     string          `json:"fstype"`
	MountPoint string          `json:"mountpoint"`
	Children   []blockDevice   `json:"children"`
}

// name returns the name that lsblk shows without --paths.
func (b *blockDevice) name() string {
	return strings.TrimPrefix(strings.TrimPrefix(b.Path, "/dev/"), "mapper/")
}

// lsblkArgs does without the column PATH, which util-linux has only since 2.33.
var lsblkArgs = []string{"--json", "--bytes", "--paths", "--output", "NAME,TYPE,SIZE,SERIAL,FSTYPE,MOUNTPOINT"}

// parseBlockDevices reads the output of lsblk. Its warnings, such as about a path that has just gone, come first.
func parseBlockDevices(output string) ([]blockDevice, error) {
	for strings.HasPrefix(output, "lsblk: ") {
		_, output, _ = strings.Cut(output, "\n")
	}
	if output == "" { // older versions print no empty table
		return nil, nil
	}
	var doc struct {
		Devices []blockDevice `json:"blockdevices"`
	}
	if err := json.Unmarshal([]byte(output), &doc); err != nil {
		return nil, fmt.Errorf("the output of lsblk is not understood: %w", err)
	}
	if doc.Devices == nil || slices.ContainsFunc(doc.Devices, func(b blockDevice) bool { return !filepath.IsAbs(b.Path) }) {
		return nil, errors.New("the output of lsblk is not understood: it is not a list of devices with their paths")
	}
	return doc.Devices, nil
}

// Disks lists this node's disks as lsblk and LVM show them. A multipath disk is listed once.
func (x *VolumeGroups) Disks(ctx context.Context) ([]executor.Disk, error) {
	r := executor.Resource{Kind: executor.KindVolumeGroup, Name: "disks"}
	ask := executor.Command{Scope: executor.ScopeOf(r), Op: "look", Args: lsblkArgs, Unrecorded: true,
		Timeout: x.o.QueryTimeout, OutputLimit: reportLimit}
	o := x.run(ctx, ask, "lsblk")
	if o.Err != nil {
		return nil, fmt.Errorf("list the disks: %w", lastSaid(o))
	}
	devices, err := parseBlockDevices(o.Output)
	if err != nil {
		return nil, fmt.Errorf("list the disks: %w", err)
	}
	return disksOf(devices, x.groupsOfDisks(ctx, r), stableNames("/dev/disk/by-id")), nil
}

// groupsOfDisks maps devices to their volume groups. If LVM does not answer, the names are unknown, but lsblk still
// shows that a device belongs to a volume group.
func (x *VolumeGroups) groupsOfDisks(ctx context.Context, r executor.Resource) map[string]string {
	out := map[string]string{}
	o := x.query(ctx, r, withSettings([]string{"pvs", "--foreign", "--reportformat", "json", "--options", "pv_name,vg_name"})...)
	at := strings.IndexByte(o.Output, '{') // warnings may precede it
	if at < 0 {
		return out
	}
	var doc struct {
		Report []struct {
			PV []struct {
				Name  string `json:"pv_name"`
				Group string `json:"vg_name"`
			} `json:"pv"`
		} `json:"report"`
	}
	if json.NewDecoder(strings.NewReader(o.Output[at:])).Decode(&doc) == nil {
		for _, r := range doc.Report {
			for _, p := range r.PV {
				out[p.Name] = p.Group
			}
		}
	}
	return out
}

func disksOf(all []blockDevice, groups, names map[string]string) []executor.Disk {
	var out []executor.Disk
	for _, b := range all {
		if k := slices.IndexFunc(b.Children, func(c blockDevice) bool { return c.Type == "mpath" }); k >= 0 {
			b.Children[k].Serial = b.Serial
			b = b.Children[k]
		}
		size, _ := strconv.ParseInt(strings.Trim(string(b.Size), `"`), 10, 64) //nolint:errcheck // 0: not known
		if b.Type != "disk" && b.Type != "mpath" || size == 0 || strings.HasPrefix(b.name(), "zram") ||
			slices.ContainsFunc(out, func(d executor.Disk) bool { return d.Path == b.Path }) {
			continue
		}
		device := b.Path // /dev/mapper/mpatha is a link, and names is keyed by link targets
		if to, err := filepath.EvalSymlinks(device); err == nil {
			device = to
		}
		d := executor.Disk{Name: b.name(), Path: b.Path, ID: names[device], Serial: b.Serial, Bytes: size}
		var uses []string
		b.look(&d, groups, &uses)
		d.Use = strings.Join(slices.Compact(uses), ", ")
		out = append(out, d)
	}
	return out
}

// look collects the uses of a device and of the devices built on it.
func (b *blockDevice) look(d *executor.Disk, groups map[string]string, uses *[]string) {
	switch {
	case b.FSType == "LVM2_member":
		if d.VolumeGroup = groups[b.Path]; d.VolumeGroup == "" {
			*uses = append(*uses, "used by LVM")
		}
		if slices.ContainsFunc(b.Children, func(c blockDevice) bool { return c.Type == "lvm" }) {
			d.State = "active"
		}
		return // its file systems belong to the volume group
	case b.MountPoint != "":
		*uses = append(*uses, "mounted on "+b.MountPoint)
	case b.FSType != "":
		*uses = append(*uses, b.FSType)
	case b.Type == "part":
		*uses = append(*uses, "partition "+b.name())
	}
	for i := range b.Children {
		b.Children[i].look(d, groups, uses)
	}
}

// stableNames finds each device's best name among those that are the same on every node.
func stableNames(dir string) map[string]string {
	best := []string{"wwn-", "nvme-eui.", "dm-uuid-mpath-", "nvme-", "scsi-3", "scsi-", "virtio-", "ata-"}
	rank := func(name string) int {
		if k := slices.IndexFunc(best, func(p string) bool { return strings.HasPrefix(name, p) }); k >= 0 {
			return k
		}
		return len(best)
	}
	entries, _ := os.ReadDir(dir) //nolint:errcheck // without udev there are none
	out := map[string]string{}
	for _, e := range entries {
		name := filepath.Join(dir, e.Name())
		device, err := filepath.EvalSymlinks(name)
		if err != nil || strings.HasPrefix(e.Name(), "lvm-pv-uuid-") {
			continue
		}
		if old := out[device]; old == "" || rank(e.Name()) < rank(filepath.Base(old)) {
			out[device] = name
		}
	}
	return out
}
