package host

import (
	"context"
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"strconv"
	"strings"
)

// A Disk is one line of AIX's lspv.
type Disk struct {
	Name        string // hdisk2; another node may have another number for it
	PVID        string // the same on all nodes; empty if not assigned yet
	VolumeGroup string // empty if unknown to this node
}

// ByPVID is the prefix of a path that names the same AIX disk on all nodes. The directory does not exist; each node
// resolves the path with lspv.
const ByPVID = "/dev/pvid/"

var (
	diskName = regexp.MustCompile(`^(?:/dev/)?r?(hdisk(?:power)?[0-9]+)$`)
	pvid     = regexp.MustCompile(`^(?:` + ByPVID + `)?([0-9a-f]{16})$`)
)

// DiskName returns hdisk2 for hdisk2, /dev/hdisk2 and /dev/rhdisk2, and "" for anything that is not a disk name.
func DiskName(device string) string { return submatch(diskName, device) }

// PVID returns the identifier in device, either bare or after ByPVID, or "" if there is none.
func PVID(device string) string { return submatch(pvid, device) }

func submatch(r *regexp.Regexp, device string) string {
	if m := r.FindStringSubmatch(path.Clean(device)); m != nil {
		return m[1]
	}
	return ""
}

// A missingDisk is also fs.ErrNotExist.
type missingDisk string

func (d missingDisk) Error() string {
	return fmt.Sprintf("lspv shows no disk %s on this node. Map the disk to this node and run cfgmgr", string(d))
}

func (missingDisk) Is(target error) bool { return target == fs.ErrNotExist }

// FindDisk looks up a disk by its name on this node or by its PVID.
func FindDisk(ctx context.Context, device string) (Disk, error) {
	out, err := ask(ctx, "lspv")
	if err != nil {
		return Disk{}, err
	}
	name, id := DiskName(device), PVID(device)
	var found []Disk
	for _, d := range ParseDisks(string(out)) {
		if d.Name == name || id != "" && d.PVID == id {
			found = append(found, d)
		}
	}
	switch len(found) {
	case 0:
		return Disk{}, missingDisk(name + id)
	case 1:
		return found[0], nil
	}
	// A copy made by the storage system has the same PVID as its original. Two nodes must never choose different disks.
	return Disk{}, fmt.Errorf("%s and %s have the same PVID %s, so one may be a copy of the other. Give the copy a new one: "+
		"chdev -l NAME -a pv=clear; chdev -l NAME -a pv=yes", found[0].Name, found[1].Name, id)
}

// ParseDisks reads the output of lspv.
func ParseDisks(text string) []Disk {
	var out []Disk
	for line := range strings.Lines(text) {
		f := strings.Fields(line)
		if len(f) < 3 || f[1] != "none" && PVID(f[1]) == "" {
			continue
		}
		d := Disk{Name: f[0], PVID: PVID(f[1])}
		if f[2] != "None" {
			d.VolumeGroup = f[2]
		}
		out = append(out, d)
	}
	return out
}

// Size asks the driver for the size in bytes. On AIX, seeking to the end of a disk does not reveal it.
func (d Disk) Size(ctx context.Context) (int64, error) {
	out, err := ask(ctx, "getconf", "DISK_SIZE", "/dev/"+d.Name)
	if err != nil {
		return 0, err
	}
	megabytes, err := strconv.ParseInt(strings.TrimSpace(string(out)), 10, 43)
	if err != nil || megabytes <= 0 {
		return 0, fmt.Errorf("getconf DISK_SIZE /dev/%s prints %q, which is not a size. Check the disk's paths: lspath -l %[1]s",
			d.Name, strings.TrimSpace(string(out)))
	}
	return megabytes << 20, nil
}

// Unreserved fails if the node that opens the disk would lock the other nodes out.
func (d Disk) Unreserved(ctx context.Context) error {
	out, err := ask(ctx, "lsattr", "-El", d.Name)
	if err != nil {
		return err
	}
	harmless := map[string]string{"reserve_policy": "no_reserve", "reserve_lock": "no"} // older drivers use the second attribute
	for line := range strings.Lines(string(out)) {
		if f := strings.Fields(line); len(f) > 1 && harmless[f[0]] != "" && f[1] != harmless[f[0]] {
			return fmt.Errorf("%s has %s=%s, so the first node that opens it would lock the others out. Run on each node, with the disk's "+
				"name there: chdev -l %[1]s -a %[2]s=%[4]s", d.Name, f[0], f[1], harmless[f[0]])
		}
	}
	return nil
}
