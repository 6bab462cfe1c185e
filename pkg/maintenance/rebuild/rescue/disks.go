package rescue

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive"
	rules "github.com/holdfast-ha/holdfast/pkg/maintenance/rebuild"
	"github.com/holdfast-ha/holdfast/pkg/platform/ondisk"
	"github.com/holdfast-ha/holdfast/pkg/quorum/repository"
)

// A machine finds disks through /sys, /dev and /proc below a root directory. That is /, except in tests.
type machine struct{ root string }

func (m machine) path(elem ...string) string {
	return filepath.Join(append([]string{m.root}, elem...)...)
}

// text returns a file's content without surrounding whitespace, or "" if it cannot be read.
func (m machine) text(elem ...string) string {
	b, err := os.ReadFile(m.path(elem...))
	if err != nil {
		return ""
	}
	return strings.Trim(string(b), " \t\r\n\x00")
}

// disks lists the machine's disks, excluding loop devices, RAM disks, optical drives and devices built from other
// disks.
func (m machine) disks(ctx context.Context) ([]rules.Disk, error) {
	entries, err := os.ReadDir(m.path("sys/block"))
	if err != nil {
		return nil, fmt.Errorf("find the disks: %w", err)
	}
	var out []rules.Disk
	for _, e := range entries {
		name := e.Name()
		if _, err := os.Stat(m.path("sys/block", name, "device")); err != nil || strings.HasPrefix(name, "sr") || strings.HasPrefix(name, "fd") {
			continue
		}
		sectors, _ := strconv.ParseInt(m.text("sys/block", name, "size"), 10, 64)
		if sectors == 0 { // a drive without a medium
			continue
		}
		d := rules.Disk{Name: "/dev/" + name, Size: sectors * 512, Serial: m.serial(name), WWN: m.wwn(name)}
		for _, part := range m.parts(name) {
			marks, err := m.marks(ctx, part)
			if err != nil {
				d.Fault = err.Error()
			}
			d.Marks = append(d.Marks, marks...)
		}
		out = append(out, d)
	}
	return out, nil
}

func (m machine) serial(disk string) string {
	for _, file := range []string{"serial", "device/serial"} {
		if s := m.text("sys/block", disk, file); s != "" {
			return s
		}
	}
	if page := m.text("sys/block", disk, "device/vpd_pg80"); len(page) > 0 { // SCSI: a 4-byte header, whose leading zeros may have been trimmed
		return strings.TrimFunc(page, func(c rune) bool { return c <= ' ' || c > '~' })
	}
	return ""
}

func (m machine) wwn(disk string) string {
	for _, file := range []string{"wwid", "device/wwid"} {
		if s := m.text("sys/block", disk, file); s != "" {
			return strings.Join(strings.Fields(s), " ")
		}
	}
	return ""
}

// parts returns the names of a disk and its partitions.
func (m machine) parts(disk string) []string {
	out := []string{disk}
	entries, _ := os.ReadDir(m.path("sys/block", disk))
	for _, e := range entries {
		if _, err := os.Stat(m.path("sys/block", disk, e.Name(), "partition")); err == nil {
			out = append(out, e.Name())
		}
	}
	return out
}

// protect makes this machine's kernel refuse writes to all disks except the targets, until the next boot (blockdev(8)).
// ReaR's own protection misses disks without a UUID or WWN.
func (m machine) protect(ctx context.Context, targets []rules.Target) error {
	blockdev := m.find("blockdev")
	if blockdev == "" {
		return errors.New("the rescue system cannot protect the other disks, because it has no blockdev: make the rescue ISO again")
	}
	disks, err := m.disks(ctx)
	if err != nil {
		return err
	}
	for _, d := range disks {
		args := []string{"--setro"}
		if slices.ContainsFunc(targets, func(t rules.Target) bool { return t.Now == d.Name }) {
			args = []string{"--setrw"} // an earlier attempt may have had another target
		}
		for _, part := range m.parts(filepath.Base(d.Name)) {
			args = append(args, m.path("dev", part))
		}
		if _, err := (archive.Command{Path: blockdev, Args: args}).Stream(ctx, io.Discard); err != nil {
			return fmt.Errorf("set the write protection of %s (%s): %w. If this disk is not needed, disconnect it", d.Name, d.ID(), err)
		}
	}
	return nil
}

const probeLimit = 20 * time.Second

// marks reports what is on a disk or partition. An unreadable one is an error, because it could hold anything.
func (m machine) marks(ctx context.Context, name string) ([]rules.Mark, error) {
	path := m.path("dev", name)
	content, err := repository.ContentOf(path, false)
	if err != nil {
		if info, _ := os.Stat(path); info != nil && m.small(name) {
			return nil, nil // too small to hold anything: a boot loader's gap
		}
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, probeLimit)
	defer cancel()
	cmd := exec.CommandContext(ctx, "blkid", ondisk.BlkidArgs(path)...)
	cmd.WaitDelay = time.Second
	out, err := cmd.CombinedOutput()
	probe, err := ondisk.ParseBlkid(string(out), cmd.ProcessState.ExitCode(), err)
	if err != nil {
		return nil, fmt.Errorf("blkid cannot say what is on %s: %w", path, err)
	}
	mark := rules.Mark{What: content.Name, UUID: probe.UUID, Repository: content.Kind == ondisk.Repository}
	switch kind := probe.Type; {
	case kind == "LVM2_member":
		mark.What = "an LVM physical volume"
		if mark.Group, err = volumeGroup(path); err != nil {
			return nil, err
		}
	case kind != "" && content.Kind == ondisk.Unknown || kind != "" && mark.UUID != "" && !mark.Repository:
		mark.What = "a file system or volume of the type " + kind
	case kind == "" && probe.TableType != "" && !mark.Repository:
		mark.What, mark.UUID, mark.Table = "a partition table", probe.TableUUID, true
	case kind == "" && content.Kind == ondisk.BootRecord:
		mark.Table = true
	}
	if mark.What == "" {
		return nil, nil
	}
	return []rules.Mark{mark}, nil
}

// small reports whether a partition is too small for a repository volume.
func (m machine) small(name string) bool {
	sectors, err := strconv.ParseInt(m.text("sys/class/block", name, "size"), 10, 64)
	return err == nil && sectors*512 < 64*repository.BlockSize
}

const (
	lvmSector   = 512
	lvmHeader   = 32      // default offset of the physical volume's header from its label
	lvmMaxText  = 4 << 20 // of the metadata
	lvmAreaHead = 512
)

var groupName = regexp.MustCompile(`^([A-Za-z0-9+_.][A-Za-z0-9+_.-]*) \{`)

// volumeGroup reads the name of the volume group from a physical volume, because the rescue system has LVM's programs
// only if the node itself uses LVM. It returns "" if the volume is not in a group.
func volumeGroup(path string) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	front := make([]byte, 4*lvmSector)
	if _, err := f.ReadAt(front, 0); err != nil {
		return "", fmt.Errorf("read the LVM label of %s: %w", path, err)
	}
	at := slices.Index([]bool{isLabel(front, 0), isLabel(front, 1), isLabel(front, 2), isLabel(front, 3)}, true)
	if at < 0 {
		return "", fmt.Errorf("%s has no LVM label", path)
	}
	label := front[at*lvmSector:][:lvmSector]
	offset := binary.LittleEndian.Uint32(label[20:])
	if offset < lvmHeader || offset > lvmSector-40 {
		return "", fmt.Errorf("the LVM label of %s is damaged", path)
	}
	// The volume's id (32 bytes) and size (8) are followed by a list of data areas and a list of metadata areas. Each
	// list ends with a pair of zeros.
	areas, metadata := label[offset+40:], false
	for ; len(areas) >= 16; areas = areas[16:] {
		start, size := binary.LittleEndian.Uint64(areas), binary.LittleEndian.Uint64(areas[8:])
		switch {
		case start == 0 && size == 0 && metadata:
			return "", fmt.Errorf("%s has no LVM metadata, so its volume group is not known", path)
		case start == 0 && size == 0:
			metadata = true
		case metadata:
			return groupIn(f, path, int64(start), int64(size))
		}
	}
	return "", fmt.Errorf("the LVM label of %s is damaged", path)
}

func isLabel(b []byte, sector int) bool { return string(b[sector*lvmSector:][:8]) == "LABELONE" }

// groupIn reads the first line of the newest metadata in an area. The area is a ring buffer, and its header says where
// the metadata starts.
func groupIn(f *os.File, path string, start, size int64) (string, error) {
	head := make([]byte, lvmAreaHead)
	if _, err := f.ReadAt(head, start); err != nil {
		return "", fmt.Errorf("read the LVM metadata of %s: %w", path, err)
	}
	at, length := int64(binary.LittleEndian.Uint64(head[40:])), int64(binary.LittleEndian.Uint64(head[48:]))
	if at == 0 && length == 0 {
		return "", nil
	}
	if at < lvmAreaHead || at >= size || length <= 0 || length > lvmMaxText {
		return "", fmt.Errorf("the LVM metadata of %s are damaged", path)
	}
	text := make([]byte, min(256, size-at))
	if _, err := f.ReadAt(text, start+at); err != nil {
		return "", fmt.Errorf("read the LVM metadata of %s: %w", path, err)
	}
	if len(text) < 256 { // the ring wraps around to just after its header
		more := make([]byte, 256-len(text))
		if _, err := f.ReadAt(more, start+lvmAreaHead); err != nil {
			return "", fmt.Errorf("read the LVM metadata of %s: %w", path, err)
		}
		text = append(text, more...)
	}
	m := groupName.FindSubmatch(text)
	if m == nil {
		return "", fmt.Errorf("the LVM metadata of %s are damaged", path)
	}
	return string(m[1]), nil
}
