package linux

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/platform/iostall"
	"github.com/holdfast-ha/holdfast/pkg/platform/mtab"
	"github.com/holdfast-ha/holdfast/pkg/platform/safepath"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/linux/blockdev"
	"github.com/holdfast-ha/holdfast/pkg/resource/linux/diskprobe"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// FileSystems is the executor of file systems.
type FileSystems struct {
	run      *executor.Runner
	sys      string // where sysfs is
	commands string // directory of lvm; empty for the usual ones
	nfs      string // control directory of the kernel's NFS server
	held     *executor.Holdings[heldMount]
	log      *slog.Logger

	namespaces namespaces
}

var _ executor.Executor = (*FileSystems)(nil)

// NewFileSystem returns the executor of file systems.
func NewFileSystem(o FileSystemOptions) *FileSystems {
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	return &FileSystems{run: o.Runner, sys: cmp.Or(o.SysDir, "/sys"), commands: o.CommandDir, nfs: cmp.Or(o.ServerDir, nfsServerDir),
		held: executor.NewHoldings[heldMount](o.Runner, executor.KindFileSystem, o.Logger), log: o.Logger.With("component", "file system")}
}

// Kind returns executor.KindFileSystem.
func (x *FileSystems) Kind() executor.Kind { return executor.KindFileSystem }

// Validate checks that the device exists, that the mount point can be used and that the tools are there.
func (x *FileSystems) Validate(ctx context.Context, r executor.Resource) error {
	f := r.FileSystem
	if f == nil {
		return errors.New("internal error: the resource has no file system")
	}
	errs := []error{executor.CheckMountPoint(f)}
	if _, err := x.deviceOf(ctx, r); err != nil {
		errs = append(errs, err)
	}
	if f.Check != "" && f.Check != "fsck" && f.Check != "none" {
		errs = append(errs, fmt.Errorf("check %q of file system %s is unknown; use fsck or none", f.Check, f.Name))
	}
	for _, tool := range []string{"mount", "umount"} {
		if _, err := findTool(tool); err != nil {
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}

// A device is the source of a mount, resolved on this node.
type device struct {
	Path  string      `json:"path"` // the argument for mount
	Block bool        `json:"block,omitempty"`
	Rdev  uint64      `json:"rdev,omitempty"` // of a block device
	Bind  bool        `json:"bind,omitempty"`
	Loop  bool        `json:"loop,omitempty"`
	Dev   uint64      `json:"dev,omitempty"` // file system and inode of an image file or a directory
	Ino   uint64      `json:"ino,omitempty"`
	Mount *mtab.Mount `json:"mount,omitempty"` // its mount table entry, once seen
}

// deviceOf resolves the device. For types without one (tmpfs, NFS, ...), the text is kept as it is.
func (x *FileSystems) deviceOf(ctx context.Context, r executor.Resource) (device, error) {
	f := r.FileSystem
	if ofNetwork(f.Type) { // "//server/share" is not a path, and Ceph's "user@cluster.name=/" is not a tag
		return device{Path: f.Device}, nil
	}
	d := device{Path: f.Device, Bind: f.Type == "bind" || mtab.HasOption(f.Options, "bind"), Loop: mtab.HasOption(f.Options, "loop")}
	if tag, value, ok := strings.Cut(f.Device, "="); ok && !filepath.IsAbs(f.Device) {
		path, err := x.deviceByTag(ctx, r, tag, value)
		if err != nil {
			return d, err
		}
		d.Path = path
	}
	if !filepath.IsAbs(d.Path) {
		if d.Bind || d.Loop {
			return d, fmt.Errorf("device %q of file system %s must be an absolute path", f.Device, f.Name)
		}
		return d, nil
	}
	path, err := safepath.Resolve(d.Path)
	if err != nil {
		return d, fmt.Errorf("device of file system %s: %w", f.Name, err)
	}
	info, err := safepath.Stat(path)
	if err != nil {
		return d, fmt.Errorf("device of file system %s: %w", f.Name, err)
	}
	st := info.Sys().(*syscall.Stat_t)
	d.Path, d.Dev, d.Ino, d.Rdev = path, st.Dev, st.Ino, st.Rdev
	d.Block = info.Mode()&os.ModeDevice != 0 && info.Mode()&os.ModeCharDevice == 0
	switch {
	case d.Bind && !info.IsDir():
		return d, fmt.Errorf("%s of file system %s is not a directory, but a bind mount needs one", path, f.Name)
	case d.Loop && !d.Block && !info.Mode().IsRegular():
		return d, fmt.Errorf("%s of file system %s is not an image file", path, f.Name)
	case !d.Bind && !d.Block && !d.Loop && info.Mode().IsRegular():
		return d, fmt.Errorf("%s of file system %s is a file; to mount an image, add the option loop", path, f.Name)
	}
	return d, nil
}

// tagDirs are the directories in which udev links devices by their tags.
var tagDirs = map[string]string{"UUID": "by-uuid", "LABEL": "by-label", "PARTUUID": "by-partuuid", "PARTLABEL": "by-partlabel"}

func (x *FileSystems) deviceByTag(ctx context.Context, r executor.Resource, tag, value string) (string, error) {
	dir, ok := tagDirs[tag]
	if !ok || value == "" {
		return "", fmt.Errorf("device %s=%s: use UUID=, LABEL=, PARTUUID= or PARTLABEL=", tag, value)
	}
	link := filepath.Join("/dev/disk", dir, value)
	if _, err := os.Stat(link); err == nil && !strings.Contains(value, "/") {
		return link, nil
	}
	tool, err := findTool("blkid")
	if err != nil {
		return "", fmt.Errorf("find the device %s=%s: it is not in /dev/disk, and %w", tag, value, err)
	}
	out := x.run.Run(ctx, executor.Command{Scope: executor.ScopeOf(r), Op: "blkid", Path: tool, Trusted: true, Unrecorded: true,
		Args: []string{"-l", "-o", "device", "-t", tag + "=" + value}, Timeout: 30 * time.Second})
	const notFound = 2
	switch path := strings.TrimSpace(out.Output); {
	case out.Exit == notFound && path == "":
		return "", fmt.Errorf("no device on this node has %s=%s", tag, value)
	case out.Err != nil || !filepath.IsAbs(path) || strings.Contains(path, "\n"):
		return "", fmt.Errorf("blkid cannot say which device has %s=%s: %w", tag, value, lastSaid(out))
	default:
		return path, nil
	}
}

// is reports whether m is a mount of the device.
func (d device) is(m mtab.Mount, f *cluster.FileSystem) bool {
	switch {
	case d.Mount != nil && d.wasMountedAs(m):
		return true
	case d.Mount != nil && !d.Block && !d.Loop:
		return false
	case d.Bind:
		var st unix.Stat_t // of the bound directory; it is local, or the bind mount's own file system hangs anyway
		if err := unix.Stat(m.Point, &st); err != nil {
			return false
		}
		return st.Dev == d.Dev && st.Ino == d.Ino
	case d.Block:
		if unix.Mkdev(m.Major, m.Minor) == d.Rdev {
			return true
		}
		return m.Major == 0 && sameDevice(m.Source, d.Rdev) // btrfs and similar show their own device number
	case d.Loop:
		return loopOf(m, d)
	}
	return m.Source == f.Device && sameType(f.Type, m.Type)
}

// sameType reports whether the kernel's name for a type matches the definition's. The kernel shows NFS with its
// version, and user-space file systems as FUSE.
func sameType(want, have string) bool {
	return want == "" || want == have || want == "nfs" && have == "nfs4" || have == "fuse."+want
}

// ofNetwork reports whether the type is a network file system. Several nodes may mount such a file system, and every
// access blocks while its server is gone.
func ofNetwork(fsType string) bool {
	return slices.Contains([]string{"nfs", "nfs3", "nfs4", "cifs", "smb3", "glusterfs", "ceph"}, strings.TrimPrefix(fsType, "fuse."))
}

func sameDevice(source string, rdev uint64) bool {
	if !strings.HasPrefix(source, "/dev/") {
		return false
	}
	var st unix.Stat_t
	return unix.Stat(source, &st) == nil && st.Mode&unix.S_IFMT == unix.S_IFBLK && st.Rdev == rdev
}

// loopOf reports whether the mount is of a loop device over the image file.
func loopOf(m mtab.Mount, d device) bool {
	if m.Major != blockdev.LoopMajor {
		return false
	}
	name := fmt.Sprintf("/sys/dev/block/%d:%d/loop/backing_file", m.Major, m.Minor)
	if text, err := os.ReadFile(name); err == nil {
		backing := strings.TrimSuffix(string(text), "\n")
		var st unix.Stat_t
		if unix.Stat(backing, &st) == nil {
			return st.Dev == d.Dev && st.Ino == d.Ino
		}
		return strings.TrimSuffix(backing, " (deleted)") == d.Path
	}
	fd, err := unix.Open(m.Source, unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		return false
	}
	defer unix.Close(fd)
	info, err := unix.IoctlLoopGetStatus64(fd)
	return err == nil && info.Device == d.Dev && info.Inode == d.Ino
}

// A finding describes a file system's state in the mount table.
type finding struct {
	here      []mtab.Mount // mounts of the device on its point
	covered   bool         // something else is mounted over it
	other     *mtab.Mount  // something else on the mount point
	elsewhere []mtab.Mount // mounts of the device on other points
	// sharers are other file systems of the definition that are mounted from the same device, each on its own point.
	sharers map[owner]mtab.Mount
}

func find(mounts []mtab.Mount, d device, r executor.Resource) finding {
	f, fd := r.FileSystem, finding{sharers: map[owner]mtab.Mount{}}
	for i := range mounts {
		m := mounts[i]
		switch {
		case m.Point == f.MountPoint && d.is(m, f):
			fd.here, fd.covered, fd.other = append(fd.here, m), false, nil
		case m.Point == f.MountPoint:
			fd.covered, fd.other = len(fd.here) > 0, &mounts[i]
		case (d.Block || d.Loop) && d.is(m, f):
			if o, is := ownerAt(r, m.Point, mounts); is {
				fd.sharers[o] = m
			} else {
				fd.elsewhere = append(fd.elsewhere, m)
			}
		}
	}
	return fd
}

// Probe looks for the file system in the mount table by the identity of what was mounted, not by its names. It counts
// as running even if something is mounted over it, because stopping the group would not help.
func (x *FileSystems) Probe(ctx context.Context, r executor.Resource) executor.Result {
	s, err := x.look(ctx, r)
	if err != nil {
		return unknown(err)
	}
	return s.toResult()
}

// atWork returns an error if a mount or unmount by this or an earlier daemon is still running. The mount table may then
// change at any moment, so it cannot be trusted.
func (x *FileSystems) atWork(r executor.Resource) error {
	return checkIdle(x.run, r, "file system "+r.Name)
}

// probeWithoutDevice handles a device that cannot be found, such as a disk that this node does not see. The file system
// is stopped if nothing is mounted on its mount point and nothing that could be the device is mounted. Otherwise its
// state is unknown.
func probeWithoutDevice(f *cluster.FileSystem, mounts []mtab.Mount, cause error) executor.Result {
	for _, m := range mounts {
		if m.Point == f.MountPoint || m.Source == f.Device {
			return unknown(fmt.Errorf("%s is mounted on %s, but it may not be file system %s: %w",
				m.Source, m.Point, f.Name, cause))
		}
	}
	return executor.Result{Status: executor.Stopped,
		Detail: fmt.Sprintf("nothing is mounted on %s, and this node does not have its device (%v)", f.MountPoint, cause)}
}

func (s *sight) toResult() executor.Result {
	f, d, fd := s.r.FileSystem, s.held.Device, s.finding
	switch {
	case s.noDevice != nil:
		return probeWithoutDevice(f, s.mounts, s.noDevice)
	case s.lingers != nil:
		return say(executor.Degraded, "%v", s.lingers)
	case len(fd.here) > 1:
		return say(executor.Degraded, "%s is mounted %d times on %s", d.Path, len(fd.here), f.MountPoint)
	case len(fd.here) == 1 && (mtab.HasOption(fd.here[0].SuperOptions, "ro") || mtab.HasOption(fd.here[0].Options, "ro")) && !mtab.HasOption(f.Options, "ro"):
		return say(executor.Degraded, "%s is mounted on %s, but read-only: the kernel may have found an error", d.Path, f.MountPoint)
	case s.cover() != nil:
		return say(executor.Running, "%s is mounted on %s, but %s is mounted over it", d.Path, f.MountPoint, s.cover().Source)
	case len(fd.here) == 1:
		return say(executor.Running, "%s is mounted on %s", d.Path, f.MountPoint)
	case len(fd.elsewhere) > 0:
		return say(executor.Degraded, "%s is mounted on %s instead of %s", d.Path, fd.elsewhere[0].Point, f.MountPoint)
	case fd.other != nil:
		return say(executor.Stopped, "%s is not mounted; %s is mounted on %s", d.Path, fd.other.Source, f.MountPoint)
	}
	for o, m := range fd.sharers {
		return say(executor.Stopped, "%s is not mounted on %s because file system %s of group %s has mounted it on %s", d.Path, f.MountPoint, o.name, o.group, m.Point)
	}
	return say(executor.Stopped, "%s is not mounted on %s", d.Path, f.MountPoint)
}

// Start checks the file system and mounts it.
func (x *FileSystems) Start(ctx context.Context, r executor.Resource) executor.Result {
	s, err := x.look(ctx, r)
	if err != nil {
		return unknown(err)
	}
	before, f := s.toResult(), r.FileSystem
	if before.Status == executor.Running && s.cover() != nil { // an application would get the wrong files
		before.Status = executor.Degraded
	}
	if before.Status == executor.Running || before.Status == executor.Unknown {
		return before
	}
	if before.Status == executor.Degraded {
		before.Err = fmt.Errorf("file system %s was not mounted: %s", f.Name, before.Detail)
		return before
	}
	checked, err := x.checkAndMount(ctx, mountKey(f), &s)
	res := x.Probe(ctx, r)
	if err != nil {
		return because(res, err)
	}
	if res.Status != executor.Running {
		res.Err = fmt.Errorf("file system %s was mounted but cannot be used: %s", f.Name, res.Detail)
		return res
	}
	res.Detail += checked
	return res
}

// checkAndMount does not resolve any name again, so the check, the mount and the later release all act on the same
// device.
func (x *FileSystems) checkAndMount(ctx context.Context, key string, s *sight) (string, error) {
	r, h := s.r, s.held
	record := func(h heldMount) {
		defer x.held.Lock(key)()
		x.held.Save(key, h)
	}
	record(heldMount{}) // from now on, a mount on the point cannot be mistaken for an older daemon's
	if s.noDevice != nil {
		return "", s.noDevice
	}
	if err := x.taken(ctx, r, h.Device); err != nil {
		return "", err
	}
	if err := sameData(ctx, r, h.Device); err != nil {
		return "", err
	}
	shared, err := x.prepare(r, h.Device)
	if err != nil {
		return "", err
	}
	checked, err := x.check(ctx, r, h.Device, shared)
	if err != nil {
		return "", err
	}
	h.Started = true
	record(h)       // for the next daemon, should this one die meanwhile
	defer record(h) // a watcher that probed too early has dropped it
	return checked, x.mount(ctx, r, h.Device)
}

// prepare creates the mount point if it is missing, and fails if something else is mounted on it. shared is true if
// another file system of the group has mounted the same device.
func (x *FileSystems) prepare(r executor.Resource, d device) (shared bool, err error) {
	f := r.FileSystem
	if err := executor.CheckMountPoint(f); err != nil {
		return false, err
	}
	mounts, err := mtab.Read("self")
	if err != nil {
		return false, err
	}
	for _, m := range mounts {
		if m.Point == f.MountPoint {
			return false, fmt.Errorf("file system %s cannot be mounted because %s is mounted on %s", f.Name, m.Source, f.MountPoint)
		}
	}
	sharers := find(mounts, d, r).sharers
	for o, m := range sharers {
		if o.group != r.Group {
			return false, fmt.Errorf("file system %s cannot be mounted because file system %s of group %s has mounted its device, %s, on %s", f.Name, o.name, o.group, d.Path, m.Point)
		}
	}
	if err := hides(f); err != nil {
		return false, err
	}
	if err := safepath.MkdirAll(f.MountPoint, 0o755); err != nil {
		return false, fmt.Errorf("create the mount point of file system %s: %w", f.Name, err)
	}
	if dir, err := safepath.Open(f.MountPoint, unix.O_DIRECTORY); err == nil {
		names, _ := dir.Readdirnames(1)
		_ = dir.Close()
		if len(names) > 0 {
			x.log.Warn("the mount point is not empty; its files are hidden while the file system is mounted",
				"file_system", f.Name, "mount_point", f.MountPoint)
		}
	}
	return len(sharers) > 0, nil
}

// check runs fsck in preen mode where the type has one, and returns a clause for the operator.
func (x *FileSystems) check(ctx context.Context, r executor.Resource, d device, shared bool) (string, error) {
	f := r.FileSystem
	if f.Check == "none" || d.Bind || !d.Block && !d.Loop {
		return "", nil
	}
	if shared {
		return "", nil // it was checked before the first mount, and fsck would refuse it now
	}
	fsType := f.Type
	if fsType == "" || fsType == "auto" {
		if fsType, _ = x.probeType(ctx, r, d); fsType == "" {
			return " (not checked because its type is unknown)", nil
		}
	}
	switch fsType {
	case "xfs", "btrfs": // they replay their journal when they are mounted; their fsck does nothing
		return "", nil
	}
	tool, err := findTool("fsck." + fsType)
	if err != nil {
		return " (not checked because this node has no fsck." + fsType + ")", nil
	}
	out := x.run.Run(ctx, executor.Command{Scope: executor.ScopeOf(r), Op: "fsck", Path: tool, Trusted: true,
		Args: fsckArgs(fsType, d.Path)})
	switch {
	case out.Err == nil:
		return "", nil
	case out.Exit > 0 && out.Exit < 4: // 1: corrected; 2: corrected, reboot if it is mounted, which it is not
		x.log.Warn("fsck corrected the file system", "file_system", f.Name, "output", out.Output)
		return " (fsck corrected errors)", nil
	case out.Exit == 4:
		return "", fmt.Errorf("fsck found errors in %s that it does not correct by itself; run fsck by hand: %q", d.Path, out.LastLine())
	}
	return "", fmt.Errorf("check file system %s: %w", f.Name, out.Err)
}

func fsckArgs(fsType, path string) []string {
	switch fsType {
	case "vfat", "msdos", "fat":
		return []string{"-a", path}
	}
	return []string{"-p", path}
}

// mount uses mount(8), which knows every type's helper and runs in a separate process, so a hang does not block the
// daemon.
func (x *FileSystems) mount(ctx context.Context, r executor.Resource, d device) error {
	f := r.FileSystem
	tool, err := findTool("mount")
	if err != nil {
		return err
	}
	var args []string
	if d.Bind {
		args = append(args, "--bind")
	} else if f.Type != "" {
		args = append(args, "-t", f.Type)
	}
	if f.Options != "" {
		args = append(args, "-o", f.Options)
	}
	err = withMountOperands(f, d, func(operands []string) error {
		return x.run.Run(ctx, executor.Command{Scope: executor.ScopeOf(r), Op: "mount", Path: tool, Args: append(args, operands...), Trusted: true}).Err
	})
	if err != nil {
		return fmt.Errorf("mount file system %s: %w", f.Name, err)
	}
	return nil
}

// Stop flushes the file system and unmounts it. Processes that hold it are reported, asked to exit, and killed after
// the timeout. It is never unmounted lazily, so a file system reported as stopped really is unmounted.
func (x *FileSystems) Stop(ctx context.Context, r executor.Resource) executor.Result {
	s, err := x.look(ctx, r)
	if err != nil {
		return unknown(err)
	}
	before, f := s.toResult(), r.FileSystem
	if before.Status == executor.Stopped || before.Status == executor.Unknown {
		return before
	}
	if s.held.Disk.Number != 0 && len(s.here) > 0 {
		if err := awaitThaw(ctx, f.Name, s.held.Point); err != nil {
			return executor.Result{Status: before.Status, Detail: err.Error(), Err: err}
		}
	}
	timeout := f.StopTimeout
	if timeout <= 0 {
		timeout = DefaultUnmountTimeout
	}
	ctx, cancel := iostall.WithTimeout(ctx, timeout*3/2) // the kill and the unmount follow the timeout
	defer cancel()
	if ofNetwork(f.Type) {
		err = x.leave(ctx, r, s.held.Point, timeout)
	} else {
		if len(s.here) > 0 && s.cover() == nil {
			err = x.flush(ctx, s.r.FileSystem)
		}
		if err == nil {
			err = x.unmountAll(ctx, r, timeout)
		}
	}
	res := x.Probe(context.WithoutCancel(ctx), r)
	switch {
	case res.Status != executor.Running && errors.Is(err, executor.ErrStuck):
		return unknown(err)
	case res.Status == executor.Stopped:
		return res
	case err == nil:
		err = fmt.Errorf("file system %s is still mounted: %s", f.Name, res.Detail)
	}
	return executor.Result{Status: res.Status, Detail: err.Error(), Err: err}
}

// leave unmounts a network file system. It spends half of the timeout on an orderly unmount, and then detaches it even
// if its server does not answer or it is in use. Calls that wait for the server then fail, and no new access finds it.
// Reporting that as stopped is safe: nothing else depends on the unmount, since other nodes may have it mounted at the
// same time.
func (x *FileSystems) leave(ctx context.Context, r executor.Resource, point string, timeout time.Duration) error {
	orderly, cancel := iostall.WithTimeout(ctx, timeout/2)
	defer cancel()
	err := x.unmountAll(orderly, r, timeout/4)
	if err == nil || errors.Is(err, executor.ErrStuck) {
		return err
	}
	// Nested mounts would be detached too, and a local file system would then appear stopped while processes write to
	// it.
	mounts, unread := mtab.Read("self")
	if unread != nil || slices.ContainsFunc(mounts, func(m mtab.Mount) bool { return mtab.Below(m.Point, point) && !ofNetwork(m.Type) }) {
		return err
	}
	return x.detach(ctx, r, point, err)
}

// awaitThaw must not count against the timeout of an unmount, or a backup's short freeze would fail the release.
func awaitThaw(ctx context.Context, name, point string) error {
	if diskprobe.Node.AwaitThaw(ctx, point) {
		return nil
	}
	return fmt.Errorf("file system %s takes no writes; if it is frozen, run fsfreeze -u %s", name, point)
}

// flush writes the data out. An unresponsive device blocks the call in the kernel, so the wait has a timeout.
func (x *FileSystems) flush(ctx context.Context, f *cluster.FileSystem) error {
	switch err := diskprobe.Node.Sync(ctx, f.MountPoint); {
	case errors.Is(err, executor.ErrStuck):
		return fmt.Errorf("write the data of file system %s: the device does not answer, and the write %w", f.Name, err)
	case err != nil:
		x.log.Error("some data could not be written to the device before the unmount", "file_system", f.Name, "cause", err.Error())
	}
	return nil
}

// maxMounts bounds the loops that remove one mount per iteration. A container engine may have left hundreds.
const maxMounts = 4096

// unmountAll unmounts the device from its mount point and from any others where it was found, including nested mounts.
func (x *FileSystems) unmountAll(ctx context.Context, r executor.Resource, timeout time.Duration) error {
	for range maxMounts {
		s, err := x.look(ctx, r)
		if err != nil {
			return err
		}
		var next mtab.Mount
		switch {
		case s.noDevice != nil:
			return nil
		case len(s.here) > 0:
			next = s.here[len(s.here)-1]
		case len(s.elsewhere) > 0:
			next = s.elsewhere[0]
		default:
			return x.awaitGone(ctx, r, s, timeout)
		}
		if cover := mtab.Hider(next, s.mounts); cover != nil {
			err = x.uncover(ctx, s.r, *cover, s.mounts, timeout)
		} else if leaf := mtab.LeafOf(next, s.mounts); leaf.ID != next.ID {
			err = x.unmountInside(ctx, s.r, leaf, s.mounts, timeout)
		} else {
			err = x.unmount(ctx, s.r, next, timeout)
		}
		if err != nil {
			return err
		}
	}
	return fmt.Errorf("file system %s is mounted too many times", r.FileSystem.Name)
}

// unmount unmounts one mount, and kills its users if it is busy.
func (x *FileSystems) unmount(ctx context.Context, r executor.Resource, m mtab.Mount, timeout time.Duration) error {
	tool, err := findTool("umount")
	if err != nil {
		return err
	}
	// An overlay does not make the unmount fail, but it keeps the file system alive.
	overlay := func(o mtab.Mount) bool { return o.HasLayerIn(m.Point) && !mtab.Below(o.Point, m.Point) }
	if err := x.unmountDependents(ctx, r, timeout, overlay); err != nil {
		return err
	}
	began := time.Now()
	asked, killed := map[int]bool{}, map[int]bool{}
	for {
		out := x.run.Run(ctx, executor.Command{Scope: executor.ScopeOf(r), Op: "umount", Path: tool, Trusted: true,
			Args: []string{"--", m.Point}})
		if out.Err == nil {
			return nil
		}
		if ofNetwork(m.Type) && ctx.Err() != nil { // a search for its users would use up the time for the forced unmount
			return fmt.Errorf("unmount %s: %w", m.Point, out.Err)
		}
		users, err := usersWithCopies(m)
		if err != nil {
			return err
		}
		if ctx.Err() != nil || out.Exit < 0 {
			return fmt.Errorf("unmount %s: %w%s", m.Point, out.Err, blockdev.NameUsers(users))
		}
		if len(users) == 0 && !strings.Contains(out.Output, "busy") {
			return fmt.Errorf("unmount %s: %w", m.Point, out.Err)
		}
		x.expireNFSClients(m)
		more, err := x.freeFromKernel(ctx, r, m, timeout)
		if err != nil {
			return fmt.Errorf("unmount %s: %w", m.Point, err)
		}
		users = append(users, more...)
		sig, done := syscall.SIGTERM, asked
		if executor.MayKill(ctx, began, timeout) {
			sig, done = syscall.SIGKILL, killed
		}
		x.signal(users, sig, done, m)
		if sleep.For(ctx, min(50*time.Millisecond, timeout/20)) != nil {
			return fmt.Errorf("unmount %s: still busy after %s%s", m.Point, timeout, blockdev.NameUsers(users))
		}
	}
}

// usersWithCopies lists the processes that keep a mount busy, also through the copies that propagation has made of it.
func usersWithCopies(m mtab.Mount) ([]blockdev.User, error) {
	mounts, err := mtab.Read("self")
	if err != nil {
		return nil, err
	}
	var all []blockdev.User
	for _, c := range append(mtab.CopiesOf(m, mounts), m) {
		users, err := blockdev.Users(c)
		if err != nil {
			return nil, err
		}
		all = append(all, users...)
	}
	return all, nil
}

// signal sends each user the signal once.
func (x *FileSystems) signal(users []blockdev.User, sig syscall.Signal, done map[int]bool, m mtab.Mount) {
	for _, u := range users {
		if done[u.PID] || u.PID == os.Getpid() || u.PID == 1 || diskprobe.IsHelper(u.PID) {
			continue
		}
		done[u.PID] = true
		x.log.Warn("ending a process that keeps a file system busy", "mount_point", m.Point, "process", u.String(),
			"signal", unix.SignalName(sig))
		_ = syscall.Kill(u.PID, sig)
		if sig == syscall.SIGTERM {
			if u.NeedsHangUp() {
				_ = syscall.Kill(u.PID, syscall.SIGHUP)
			}
			_ = syscall.Kill(u.PID, syscall.SIGCONT) // a stopped job handles no signal
		}
	}
}

// findTool finds an operating system program in its usual places, ignoring PATH.
func findTool(name string) (string, error) {
	for _, dir := range []string{"/usr/sbin", "/usr/bin", "/sbin", "/bin"} {
		path := filepath.Join(dir, name)
		if info, err := os.Stat(path); err == nil && info.Mode().IsRegular() && info.Mode().Perm()&0o111 != 0 {
			return path, nil
		}
	}
	return "", fmt.Errorf("the program %s is not installed on this node", name)
}

func unknown(err error) executor.Result {
	return executor.Result{Status: executor.Unknown, Detail: err.Error(), Err: err}
}
