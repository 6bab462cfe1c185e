package linux

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/platform/mtab"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/linux/blockdev"
	"github.com/holdfast-ha/holdfast/pkg/resource/linux/diskprobe"
)

// RawDisks is the executor of disks that applications use directly.
//
// The disk itself is always visible on every node, so the acquired resource is a dedicated device for the application,
// RawDiskDir/NAME. It is created where the group runs, with the requested owner and mode, and is absent everywhere
// else. It has the same name on all nodes, udev does not change its owner, and it does not survive a reboot.
//
// Removing the device does not cut off a process that already has the disk open. So a disk is stopped only when no
// process has it open for writing, under any name, and the kernel does not use it: no mount, no device on top of it, no
// swap. Readers are left alone.
//
// As with everything else, only the lease and the fence keep the other nodes off the disk. A SCSI-3 reservation would
// belong in Start, before the device is created, and in Stop, after the device is gone.
type RawDisks struct {
	dir  string
	run  *executor.Runner // may be nil
	wait time.Duration
	held *executor.Holdings[blockdev.Device]
	log  *slog.Logger
}

var (
	_ executor.Executor = (*RawDisks)(nil)
	_ executor.Tracker  = (*RawDisks)(nil)
)

// NewRawDisk returns the executor of raw disks.
func NewRawDisk(o RawDiskOptions) *RawDisks {
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	return &RawDisks{dir: cmp.Or(o.Dir, cluster.RawDiskDir), run: o.Runner, wait: cmp.Or(o.StopTimeout, DefaultUnmountTimeout/2),
		held: executor.NewHoldings[blockdev.Device](o.Runner, executor.KindRawDisk, o.Logger), log: o.Logger.With("component", "raw disk")}
}

// Kind returns executor.KindRawDisk.
func (x *RawDisks) Kind() executor.Kind { return executor.KindRawDisk }

var errNoDisk = errors.New("internal error: the resource has no disk")

// Validate checks that the disk is seen here, and that its owner is known.
func (x *RawDisks) Validate(_ context.Context, r executor.Resource) error {
	if r.Disk == nil {
		return errNoDisk
	}
	_, err1 := diskNumber(r.Disk)
	_, _, _, err2 := executor.DiskRights(r.Disk)
	return errors.Join(err1, err2)
}

// diskNumber finds the disk on this node.
func diskNumber(d *cluster.RawDisk) (uint64, error) {
	if !filepath.IsAbs(d.Device) {
		return 0, fmt.Errorf("device %q of raw disk %s is not a path; on Linux, use one in /dev/disk/by-id", d.Device, d.Name)
	}
	var st unix.Stat_t
	if err := unix.Stat(d.Device, &st); err != nil {
		return 0, fmt.Errorf("raw disk %s is not on this node (%s: %w); map it to this node, or rescan the disks (rescan-scsi-bus.sh)", d.Name, d.Device, err)
	}
	if st.Mode&unix.S_IFMT != unix.S_IFBLK {
		return 0, fmt.Errorf("%s of raw disk %s is not a block device", d.Device, d.Name)
	}
	return st.Rdev, nil
}

func (x *RawDisks) path(r executor.Resource) string { return filepath.Join(x.dir, r.Disk.Name) }

// given returns the number of the application's device, or false if there is none.
func (x *RawDisks) given(r executor.Resource) (uint64, bool, error) {
	var st unix.Stat_t
	switch err := unix.Lstat(x.path(r), &st); {
	case errors.Is(err, fs.ErrNotExist):
		return 0, false, nil
	case err != nil:
		return 0, false, fmt.Errorf("check the device of raw disk %s (%s): %w", r.Disk.Name, x.path(r), err)
	case st.Mode&unix.S_IFMT != unix.S_IFBLK:
		return 0, false, fmt.Errorf("%s, the place of raw disk %s, is not a block device; remove it", x.path(r), r.Disk.Name)
	}
	return st.Rdev, true, nil
}

func diskKey(r executor.Resource) string { return r.Disk.Name + " from " + r.Disk.Device }

// acquired returns the disk that this node gave to the application and has not released, whatever its name resolves to
// now.
func (x *RawDisks) acquired(r executor.Resource) (blockdev.Device, bool, error) {
	d, found, err := x.held.Load(diskKey(r))
	return d, found && !d.Removed(), err
}

// disk returns the acquired disk, or else the one that the name resolves to. path is one of its names.
func (x *RawDisks) disk(r executor.Resource) (number uint64, path string, err error) {
	d, held, err := x.acquired(r)
	if err != nil || held {
		return d.Number, cmp.Or(d.Path(r.Disk.Device), x.path(r)), err
	}
	number, err = diskNumber(r.Disk)
	return number, r.Disk.Device, err
}

// Probe looks for the application's device and, if that is missing, for any other writer to the disk.
func (x *RawDisks) Probe(ctx context.Context, r executor.Resource) executor.Result {
	if r.Disk == nil {
		return unknown(errNoDisk)
	}
	defer x.held.Lock(diskKey(r))()
	have, given, err := x.given(r)
	if err != nil {
		return unknown(err)
	}
	_, recorded, err := x.held.Load(diskKey(r))
	if err != nil {
		return unknown(err)
	}
	disk, path, err := x.disk(r)
	if given && !recorded && (err == nil && have == disk || executor.TenureOf(ctx) == executor.Inherited) {
		x.held.Save(diskKey(r), blockdev.Of(have))
		disk, path, err = x.disk(r)
	}
	switch {
	case given && err != nil:
		return say(executor.Degraded, "%s exists, but %v", x.path(r), err)
	case given && have != disk:
		return say(executor.Degraded, "%s is device %s, but %s is now %s", x.path(r), numberText(have), r.Disk.Device, numberText(disk))
	case given:
		return say(executor.Running, "raw disk %s is available as %s", r.Disk.Device, x.path(r))
	case err != nil:
		return say(executor.Stopped, "raw disk %s is not on this node (%s)", r.Disk.Name, r.Disk.Device)
	}
	use, err := x.usesOf(ctx, path, disk)
	switch {
	case err != nil:
		return unknown(err)
	case use.any():
		return say(executor.Degraded, "raw disk %s is not given to its application on this node, but it is in use: %s", r.Disk.Name, use)
	}
	return say(executor.Stopped, "no process writes to raw disk %s on this node", r.Disk.Name)
}

// Strayed reports that the disk's name no longer resolves to the application's disk.
func (x *RawDisks) Strayed(_ context.Context, r executor.Resource) []string {
	d, held, _ := x.acquired(r)
	switch now, err := diskNumber(r.Disk); {
	case held && err != nil:
		return []string{fmt.Sprintf("%s cannot be found any more, while the application has device %s", r.Disk.Device, d)}
	case held && now != d.Number:
		return []string{fmt.Sprintf("%s now leads to device %s, but the application has device %s", r.Disk.Device, numberText(now), d)}
	}
	return nil
}

// Start creates the application's device. If the disk is in use, it fails and names the user.
func (x *RawDisks) Start(ctx context.Context, r executor.Resource) executor.Result {
	before := x.Probe(ctx, r)
	switch {
	case before.Status == executor.Unknown:
		return before
	case before.Status == executor.Degraded:
		return because(before, fmt.Errorf("raw disk %s cannot be used: %s", r.Disk.Name, before.Detail))
	}
	err := x.make(ctx, r, before.Status == executor.Running)
	res := x.Probe(ctx, r)
	if err != nil {
		return because(res, err)
	}
	return res
}

func (x *RawDisks) make(ctx context.Context, r executor.Resource, there bool) error {
	disk, name, err := x.disk(r)
	if err != nil {
		return err
	}
	uid, gid, mode, err := executor.DiskRights(r.Disk)
	if err != nil {
		return err
	}
	path := x.path(r)
	if there {
		return errors.Join(os.Chown(path, uid, gid), os.Chmod(path, mode))
	}
	if err := blockdev.Claim(ctx, name); err != nil { // detect a broken disk here rather than in the application
		return fmt.Errorf("open raw disk %s (%s): %w", r.Disk.Name, r.Disk.Device, err)
	}
	if err := os.MkdirAll(x.dir, 0o755); err != nil {
		return fmt.Errorf("create the directory of raw disks: %w", err)
	}
	x.held.Save(diskKey(r), blockdev.Of(disk))
	next := filepath.Join(x.dir, "."+r.Disk.Name) // so that it appears with its owner and mode already set
	_ = os.Remove(next)
	err = unix.Mknod(next, unix.S_IFBLK, int(disk)) //nolint:gosec // a device number fits
	if err == nil {
		err = errors.Join(os.Chown(next, uid, gid), os.Chmod(next, mode))
	}
	if err == nil {
		err = os.Rename(next, path)
	}
	if err != nil {
		_ = os.Remove(next)
		return fmt.Errorf("create the device of raw disk %s: %w", r.Disk.Name, err)
	}
	return nil
}

// Stop removes the device and kills the disk's remaining writers. Uses by the kernel itself are reported, and left for
// an administrator to stop.
func (x *RawDisks) Stop(ctx context.Context, r executor.Resource) executor.Result {
	if r.Disk == nil {
		return unknown(errNoDisk)
	}
	numbers := make([]uint64, 0, 2)
	have, given, err := x.given(r)
	if err != nil {
		return unknown(err)
	}
	if given {
		numbers = append(numbers, have)
	}
	held, found, err := x.acquired(r)
	if err != nil {
		return unknown(err)
	}
	if found {
		numbers = append(numbers, held.Number)
	}
	if disk, err := diskNumber(r.Disk); err == nil {
		numbers = append(numbers, disk)
	}
	if err = x.end(ctx, r, slices.Compact(numbers), given); err == nil {
		unlock := x.held.Lock(diskKey(r))
		x.held.Forget(diskKey(r))
		unlock()
	}
	res := x.Probe(ctx, r)
	if err != nil {
		return because(res, err)
	}
	if res.Status == executor.Degraded { // a new writer appeared in the meantime
		res = because(res, errors.New(res.Detail))
	}
	return res
}

// end kills the writers, removes the device, and checks again for processes that opened it before it was removed. While
// there is a writer, the device stays or is recreated, because its number identifies the disk after the disk's own name
// has gone.
func (x *RawDisks) end(ctx context.Context, r executor.Resource, numbers []uint64, given bool) error {
	began, asked, killed := time.Now(), map[int]bool{}, map[int]bool{}
	var killing time.Time
	path, removed := x.path(r), false
	_, name, _ := x.disk(r) // without a disk there is nothing to open
	if !given {
		path = name
	}
	for {
		use, err := x.usesOf(ctx, path, numbers...)
		if err != nil {
			return err
		}
		if len(use.kernel) == 0 && len(use.writers) == 0 {
			// A writer that has ended may have left writes behind. They must not reach the disk after a takeover.
			if given && path != "" {
				if err := diskprobe.Node.Drain(ctx, numbers[0], path); err != nil {
					if removed {
						err = errors.Join(err, unix.Mknod(x.path(r), unix.S_IFBLK, int(numbers[0]))) //nolint:gosec // a device number fits
					}
					return fmt.Errorf("raw disk %s cannot be released: %w", r.Disk.Name, err)
				}
			}
			if removed || !given {
				return nil
			}
			if err := os.Remove(x.path(r)); err != nil {
				return fmt.Errorf("remove the device of raw disk %s: %w", r.Disk.Name, err)
			}
			path, removed = name, true
			continue
		}
		if len(use.kernel) > 0 || ctx.Err() != nil || !killing.IsZero() && time.Since(killing) > x.wait {
			if removed {
				err = unix.Mknod(x.path(r), unix.S_IFBLK, int(numbers[0])) //nolint:gosec // a device number fits
			}
			return errors.Join(fmt.Errorf("raw disk %s cannot be released: %s", r.Disk.Name, use), err)
		}
		sig, done := syscall.SIGTERM, asked
		if executor.MayKill(ctx, began, x.wait) {
			sig, done = syscall.SIGKILL, killed
			if killing.IsZero() {
				killing = time.Now()
			}
		}
		for _, u := range use.writers {
			if !done[u.PID] && u.PID != os.Getpid() && u.PID != 1 {
				done[u.PID] = true
				x.log.Warn("ending a process that writes to a raw disk, to release it", "disk", r.Disk.Name, "process", u.String(), "signal", unix.SignalName(sig))
				_ = syscall.Kill(u.PID, sig)
			}
		}
		select {
		case <-ctx.Done():
		case <-time.After(min(50*time.Millisecond, x.wait/10)):
		}
	}
}

// uses lists the potential writers of a disk.
type uses struct {
	kernel  []string // "it is mounted on /data"
	writers []blockdev.User
}

func (u uses) any() bool { return len(u.kernel)+len(u.writers) > 0 }

func (u uses) String() string {
	out := slices.Clone(u.kernel)
	for _, w := range u.writers {
		out = append(out, "process "+w.String())
	}
	if len(out) > 8 {
		out = append(out[:8], fmt.Sprintf("and %d more", len(out)-8))
	}
	return strings.Join(out, "; ")
}

func numberText(n uint64) string { return blockdev.Device{Number: n}.String() }

// usesOf finds the potential writers of the disks or their partitions. path is the path of one of the disks.
func (x *RawDisks) usesOf(ctx context.Context, path string, disks ...uint64) (uses, error) {
	var u uses
	numbers, holders := map[uint64]bool{}, []string{}
	for _, d := range disks {
		all, on := blockdev.Device{Number: d}.WithPartitions()
		for _, n := range all {
			numbers[n] = true
		}
		for _, name := range on {
			holders = append(holders, "the device "+name+" uses it")
		}
	}
	first, err := x.writersTo(numbers)
	if err != nil {
		return u, err
	}
	if len(first) > 0 {
		again, err := x.writersTo(numbers) // a process that only probes a new disk is gone by now
		if err != nil {
			return u, err
		}
		u.writers = slices.DeleteFunc(again, func(w blockdev.User) bool {
			return !slices.ContainsFunc(first, func(f blockdev.User) bool { return f.PID == w.PID })
		})
	}
	switch err := blockdev.Claim(ctx, path); {
	case err == nil:
		return u, nil
	case errors.Is(err, executor.ErrStuck):
		return u, err
	}
	mounts, err := mountsEverywhere(numbers)
	u.kernel = slices.Concat(holders, mounts, swapsOn(numbers))
	if err == nil && !u.any() && errors.Is(blockdev.Claim(ctx, path), unix.EBUSY) { // and not just briefly
		u.kernel = []string{"the kernel or a process has it open exclusively (lsblk " + path + ")"}
	}
	return u, err
}

func mountsEverywhere(numbers map[uint64]bool) ([]string, error) {
	own, err := mtab.Read("self")
	if err != nil {
		return nil, err
	}
	var out []string
	look := func(mounts []mtab.Mount, where string) {
		for _, m := range mounts {
			var st unix.Stat_t
			if numbers[unix.Mkdev(m.Major, m.Minor)] ||
				strings.HasPrefix(m.Source, "/dev/") && unix.Stat(m.Source, &st) == nil && st.Mode&unix.S_IFMT == unix.S_IFBLK && numbers[st.Rdev] {
				out = append(out, "it is mounted on "+m.Point+where)
			}
		}
	}
	look(own, "")
	for _, pid := range blockdev.OtherNamespaces() {
		if len(out) > 0 {
			break
		}
		mounts, _ := mtab.Read(pid) // the process may have exited
		look(mounts, " in the mount namespace of process "+pid)
	}
	return out, nil
}

func swapsOn(numbers map[uint64]bool) []string {
	var out []string
	for _, path := range blockdev.Swaps() {
		if n, ok := numberOf(path); ok && numbers[n] {
			out = append(out, "it is used as swap space")
		}
	}
	return out
}

// writersTo lists the processes that have one of the devices open or mapped for writing, under any name.
func (x *RawDisks) writersTo(numbers map[uint64]bool) ([]blockdev.User, error) {
	pids, err := executor.Processes()
	if err != nil {
		return nil, err
	}
	var out []blockdev.User
	for _, pid := range pids {
		if how, what := x.writes("/proc/"+pid, numbers); how != "" {
			n, _ := strconv.Atoi(pid)
			out = append(out, blockdev.User{PID: n, Command: blockdev.CommandOf(pid), How: how, What: what})
		}
	}
	return out, nil
}

func (x *RawDisks) writes(dir string, numbers map[uint64]bool) (how, what string) {
	is := func(link string) (string, bool) {
		target, err := os.Readlink(link)
		if err != nil || !strings.HasPrefix(target, "/dev/") && !mtab.Below(target, x.dir) { // querying a file on a dead network file system would hang
			return "", false
		}
		var st unix.Stat_t
		return target, unix.Stat(link, &st) == nil && st.Mode&unix.S_IFMT == unix.S_IFBLK && numbers[st.Rdev]
	}
	fds, _ := os.ReadDir(filepath.Join(dir, "fd"))
	for _, e := range fds {
		if target, ok := is(filepath.Join(dir, "fd", e.Name())); ok && writable(filepath.Join(dir, "fdinfo", e.Name())) {
			return "has open for writing", target
		}
	}
	maps, _ := os.ReadFile(filepath.Join(dir, "maps"))
	for line := range strings.Lines(string(maps)) { // 7f00-7f10 rw-s 00000000 00:05 123 /dev/sdb
		if f := strings.Fields(line); len(f) > 5 && strings.HasPrefix(f[1], "rw") && strings.HasSuffix(f[1], "s") {
			if target, ok := is(filepath.Join(dir, "map_files", f[0])); ok {
				return "has mapped for writing", target
			}
		}
	}
	return "", ""
}

// writable reports whether a descriptor was opened for writing. If that cannot be determined, it assumes so.
func writable(info string) bool {
	text, err := os.ReadFile(info)
	if err != nil {
		return !errors.Is(err, fs.ErrNotExist)
	}
	for line := range strings.Lines(string(text)) {
		if flags, ok := strings.CutPrefix(line, "flags:"); ok {
			n, err := strconv.ParseUint(strings.TrimSpace(flags), 8, 64)
			return err != nil || n&unix.O_ACCMODE != unix.O_RDONLY
		}
	}
	return true
}
