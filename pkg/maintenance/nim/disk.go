package nim

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/update"
)

// diskLine matches a line of lspv -u: name, PVID, volume group, its state if it is varied on, the unique id, and a
// UUID. The id may contain spaces, and may run into the UUID (terminal output on blog.gregorymussich.com and
// theunixguide.blogspot.com).
var diskLine = regexp.MustCompile(`^(\w+)\s+(none|[0-9a-f]{16})\s+(\S+)(?:\s+(?:active|concurrent|locked))?` +
	`(.*?)(?:[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12})?$`)

// Disks lists the disks of this machine. It does not open them.
func (m System) Disks(ctx context.Context) ([]update.Disk, error) {
	text, err := m.query(ctx, "lspv", "-u")
	if err != nil {
		return nil, advised(err, tryAgain)
	}
	var out []update.Disk
	for line := range strings.Lines(strings.TrimSpace(text)) {
		f := diskLine.FindStringSubmatch(strings.TrimSpace(line))
		if f == nil { // skipping it could make another node mistake a shared disk for its own
			return nil, fmt.Errorf("lspv -u prints a line that is not a disk: %q", strings.TrimSpace(line))
		}
		d := update.Disk{Name: f[1], ID: strings.Join(strings.Fields(f[4]), "")}
		if f[2] != "none" {
			d.PVID = f[2]
		}
		if f[3] != "None" {
			d.Group = f[3]
		}
		out = append(out, d)
	}
	return out, nil
}

// FreeDisk finds a disk that holds no data and has room for rootvg, or explains why there is none. It prefers the one
// with last, the copy made by an earlier update, and then reports that it is ours. None of the disks may be shared,
// because FreeDisk opens them, which can reserve them.
func (m System) FreeDisk(ctx context.Context, own []update.Disk, last Copy) (free update.Disk, ours bool, whyNot []string) {
	if len(own) == 0 {
		return free, false, nil
	}
	need, err := m.copySize(ctx)
	if err != nil {
		return free, false, []string{causeOf(err)}
	}
	own = slices.Clone(own)
	if at := slices.IndexFunc(own, func(d update.Disk) bool { return d.ID == last.Disk.ID }); at > 0 {
		own[0], own[at] = own[at], own[0]
	}
	for _, d := range own {
		ours, err := m.holdsNoData(ctx, d, last)
		if err == nil {
			err = m.hasRoom(ctx, d, need)
		}
		if err == nil {
			return d, ours, nil
		}
		whyNot = append(whyNot, causeOf(err))
	}
	return free, false, whyNot
}

var usedMiB = regexp.MustCompile(`USED PPs:\s+\d+ \((\d+) megabytes\)`)

// copySize returns how many MiB a copy of rootvg needs, if it can be made on one disk (IBM: lsvg).
func (m System) copySize(ctx context.Context) (int64, error) {
	if m.find("alt_disk_copy") == "" {
		return 0, bad("the fileset bos.alt_disk_install.rte is not installed")
	}
	text, err := m.query(ctx, "lsvg", "-L", "-l", "rootvg")
	if err != nil {
		return 0, err
	}
	for line := range strings.Lines(text) { // name, type, logical and physical partitions, disks, state, mount point
		if f := strings.Fields(line); len(f) == 7 && f[2] != f[3] {
			return 0, bad("rootvg is mirrored, so its copy needs more than one disk")
		}
	}
	if text, err = m.query(ctx, "lsvg", "-L", "rootvg"); err != nil {
		return 0, err
	}
	used := usedMiB.FindStringSubmatch(text)
	if used == nil {
		return 0, bad("lsvg does not show the size of rootvg")
	}
	return strconv.ParseInt(used[1], 10, 64)
}

func (m System) hasRoom(ctx context.Context, d update.Disk, need int64) error {
	text, err := m.query(ctx, "getconf", "DISK_SIZE", "/dev/"+d.Name) // in MiB (IBM: getconf)
	if err != nil {
		return err
	}
	if size, _ := strconv.ParseInt(strings.TrimSpace(text), 10, 64); size <= need {
		return bad("%s has %d MiB, but rootvg needs more than %d MiB", d.Name, size, need)
	}
	return nil
}

// holdsNoData accepts a blank disk, or one that is unchanged since the last update wrote to it. lspv alone cannot tell:
// an exported volume group shows only a PVID, and a database's raw disk does not even show that.
func (m System) holdsNoData(ctx context.Context, d update.Disk, last Copy) (ours bool, _ error) {
	written := last.Disk.ID == d.ID
	if d.PVID != "" && !written {
		return false, bad("%s has a PVID, so it may hold data", d.Name)
	}
	head, err := m.head(ctx, d)
	switch {
	case err != nil || slices.Max(head) == 0:
		return false, err
	case written && digest(head) == last.Head:
		return true, nil
	}
	return false, bad("%s is not blank, so it may hold data", d.Name)
}

// headSize covers the labels of volume managers, file systems and databases.
const headSize = 4 << 20

// head reads the beginning of a disk. It does not wait for a disk that hangs.
func (m System) head(ctx context.Context, d update.Disk) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, lookTimeout)
	defer cancel()
	head, read := make([]byte, headSize), make(chan error, 1)
	go func() {
		f, err := os.Open(filepath.Join(m.o.Root, "/dev/r"+d.Name))
		if err == nil {
			_, err = io.ReadFull(f, head)
			f.Close()
		}
		read <- err
	}()
	select {
	case err := <-read:
		if err != nil {
			return nil, fmt.Errorf("%s cannot be read: %w", d.Name, err)
		}
		return head, nil
	case <-ctx.Done():
		return nil, fmt.Errorf("%s does not answer", d.Name)
	}
}

func digest(b []byte) string { return fmt.Sprintf("%x", sha256.Sum256(b)) }
