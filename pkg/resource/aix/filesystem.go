package aix

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/platform/iostall"
	"github.com/holdfast-ha/holdfast/pkg/platform/safepath"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/mountset"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// FileSystems is the executor of file systems: JFS2 on a logical volume of a volume group that has already been varied
// on, or a directory of an NFS server.
//
// If a file system was not unmounted, mount replays its log, or it is checked in preen mode when mount asks for that. A
// mount guard that is still set means that another node may have it mounted. The guard is overridden (noguard) only
// with a proof that the node is gone (executor.Proof); otherwise the mount is refused.
//
// The messages of mount and umount are localised, and in the C locale they have different wording and no numbers. So
// success is read from the exit status, and "busy" from the mount table: anything still mounted after a failed umount
// is in use.
type FileSystems struct{ sys *System }

var _ executor.Executor = (*FileSystems)(nil)

// FileSystems returns the executor of file systems.
func (s *System) FileSystems() *FileSystems { return &FileSystems{s} }

// Kind returns executor.KindFileSystem.
func (x *FileSystems) Kind() executor.Kind { return executor.KindFileSystem }

// Validate checks that the device and mount point are usable and that the commands exist. The device itself comes and
// goes with its volume group.
func (x *FileSystems) Validate(_ context.Context, r executor.Resource) error {
	f := r.FileSystem
	if f == nil {
		return errMissing("file system")
	}
	if isRemote(f) {
		return x.sys.need("mount", "umount", "fuser")
	}
	errs := []error{executor.CheckMountPoint(f), x.sys.need("mount", "umount", "fsck", "fuser")}
	if !strings.HasPrefix(f.Device, "/dev/") {
		errs = append(errs, fmt.Errorf("device %q of file system %s is not a logical volume in /dev, or SERVER:/DIRECTORY with the type nfs", f.Device, f.Name))
	}
	if f.Check != "" && f.Check != "fsck" && f.Check != "none" {
		errs = append(errs, fmt.Errorf("check %q of file system %s is unknown; use fsck or none", f.Check, f.Name))
	}
	return errors.Join(errs...)
}

// A finding describes a file system's state in the mount table.
type finding struct {
	here      *mounted
	times     int
	other     *mounted  // something else on the mount point
	elsewhere *mounted  // the device on another mount point
	below     []mounted // mounts inside it
	above     []mounted // a later mount above its mount point, which hides it, and the mounts inside that
	held      heldMount
}

func (x *FileSystems) find(ctx context.Context, r executor.Resource) (finding, error) {
	f := r.FileSystem
	defer x.sys.mounts.Lock(mountKey(f))()
	o := x.sys.ask(ctx, r, "mount")
	if o.Err != nil {
		return finding{}, fmt.Errorf("list the mounted file systems: %w", failed(o))
	}
	all, err := parseMounts(o.Output)
	if err != nil {
		return finding{}, err
	}
	var d finding
	if d.held, err = x.identify(ctx, f, all); err != nil {
		return d, err
	}
	point, device := d.held.Point, d.held.Device
	for i := range all {
		m := &all[i]
		on := m.point == point || m.point == f.MountPoint // it is unknown whether the table resolves links
		same := m.node == "" && (m.device == f.Device || m.device == device || behind(m.device) == device) || on && m.mountsRemote(f)
		switch {
		case on && same:
			if d.here == nil {
				d.below = nil // it hides the earlier mounts, so they do not keep it busy
			}
			d.here, d.times, d.above = m, d.times+1, hiding(all, i)
		case on:
			d.other = m
		case same:
			d.elsewhere = m
		case strings.HasPrefix(m.point, point+"/") || strings.HasPrefix(m.point, f.MountPoint+"/"):
			d.below = append(d.below, *m)
		}
	}
	return d, nil
}

// hiding returns the mount above all[at] that hides it, followed by the mounts inside that one. The table is in the
// order of mounting.
func hiding(all []mounted, at int) (out []mounted) {
	for _, m := range all[at+1:] {
		if out == nil && mountset.Inside(all[at].point, m.point) || out != nil && mountset.Inside(m.point, out[0].point) {
			out = append(out, m)
		}
	}
	return out
}

// behind returns the path with all symbolic links resolved, unless another user's link leads it astray.
func behind(path string) string {
	if !strings.HasPrefix(path, "/") {
		return path
	}
	return safepath.Place(path)
}

// inside picks the innermost mount within the file system, which must be unmounted first.
func (x *FileSystems) inside(r executor.Resource, below []mounted) (*mounted, error) {
	m := &below[0]
	for i := range below {
		if len(below[i].point) > len(m.point) {
			m = &below[i]
		}
	}
	if name, group, ok := executor.OwnerAt(r, m.point, behind); ok {
		return nil, fmt.Errorf("file system %s cannot be unmounted because file system %s of group %s is mounted inside it on %s", r.FileSystem.Name, name, group, m.point)
	}
	x.sys.log.Warn("unmounting a file system that is mounted inside another one", "file_system", r.FileSystem.Name, "mount_point", m.point, "source", m.device, "type", m.vfs)
	return m, nil
}

// Probe looks for the file system in the mount table.
func (x *FileSystems) Probe(ctx context.Context, r executor.Resource) executor.Result {
	_, res := x.probe(ctx, r)
	return res
}

func (x *FileSystems) probe(ctx context.Context, r executor.Resource) (finding, executor.Result) {
	if r.FileSystem == nil {
		return finding{}, unknown(errMissing("file system"))
	}
	if err := x.sys.atWork(r); err != nil {
		return finding{}, unknown(err)
	}
	d, err := x.find(ctx, r)
	if err != nil {
		return finding{}, unknown(err)
	}
	return d, d.result(r.FileSystem)
}

// result counts a hidden file system as running, because a new daemon would otherwise stop its group.
func (d finding) result(f *cluster.FileSystem) executor.Result {
	switch {
	case d.here != nil && d.other != nil:
		return say(executor.Degraded, "%s is mounted on %s, but so is %s", f.Device, f.MountPoint, d.other.device)
	case d.times > 1:
		return say(executor.Degraded, "%s is mounted %d times on %s", f.Device, d.times, f.MountPoint)
	case d.here != nil && contains(d.here.options, "ro") && !d.held.ReadOnly && !contains(strings.Split(f.Options, ","), "ro"):
		return say(executor.Degraded, "%s is mounted on %s, but read-only", f.Device, f.MountPoint)
	case d.above != nil:
		return say(executor.Running, "%s", hiddenBy(*d.here, d.above[0]))
	case d.here != nil:
		return say(executor.Running, "%s is mounted on %s", f.Device, f.MountPoint)
	case d.elsewhere != nil:
		return say(executor.Degraded, "%s is mounted on %s instead of %s", f.Device, d.elsewhere.point, f.MountPoint)
	case d.other != nil:
		return say(executor.Stopped, "%s is not mounted; %s is mounted on %s", f.Device, d.other.device, f.MountPoint)
	}
	return say(executor.Stopped, "%s is not mounted on %s", f.Device, f.MountPoint)
}

func hiddenBy(m, cover mounted) string {
	return fmt.Sprintf("%s is mounted on %s, but hidden by %s on %s", m.device, m.point, cover.device, cover.point)
}

// Start mounts the file system, checking it first if mount asks for that.
func (x *FileSystems) Start(ctx context.Context, r executor.Resource) executor.Result {
	f := r.FileSystem
	before := x.Monitor(ctx, r, 0) // under a hidden mount, an application would get the wrong files
	switch before.Status {
	case executor.Running, executor.Unknown:
		return before
	case executor.Degraded:
		return because(before, fmt.Errorf("file system %s was not mounted: %s", f.Name, before.Detail))
	}
	x.record(f, heldMount{}) // from now on, a mount on the point cannot be mistaken for an older daemon's
	how, err := "", x.prepare(ctx, r)
	if err == nil {
		h := named(f)
		x.record(f, h) // for the next daemon, should this one die meanwhile
		how, err = x.mount(ctx, r)
		x.record(f, h) // a watcher that probed too early has dropped it
	}
	if err != nil {
		return because(x.Probe(context.WithoutCancel(ctx), r), err)
	}
	res := x.Probe(ctx, r)
	if res.Status != executor.Running {
		return because(res, fmt.Errorf("file system %s was mounted but cannot be used: %s", f.Name, res.Detail))
	}
	res.Detail += how
	return res
}

// prepare creates the mount point if it is missing, and fails if something else is mounted on it.
func (x *FileSystems) prepare(ctx context.Context, r executor.Resource) error {
	f := r.FileSystem
	if err := executor.CheckMountPoint(f); err != nil {
		return err
	}
	d, err := x.find(ctx, r)
	if err != nil {
		return err
	}
	if d.other != nil {
		return fmt.Errorf("file system %s cannot be mounted because %s is mounted on %s", f.Name, d.other.device, f.MountPoint)
	}
	if err := safepath.MkdirAll(behind(f.MountPoint), 0o755); err != nil {
		return fmt.Errorf("create the mount point of file system %s: %w", f.Name, err)
	}
	return nil
}

// Messages of mount, both for locales that keep the message numbers and for the C locale, which has none. The guard's
// message has no number.
var (
	saysDirty   = []string{"0506-342", "is dirty", "incompatible media", "format is not correct"} // it needs a check
	saysGuarded = []string{"guarded filesystem", "mounted on another node"}
)

// says reports whether the output contains one of the texts, ignoring case and line breaks.
func says(o executor.Outcome, texts []string) bool {
	all := strings.ToLower(strings.Join(strings.Fields(o.Output), " "))
	return slices.ContainsFunc(texts, func(t string) bool { return strings.Contains(all, t) })
}

// mount mounts the file system. It tries a plain mount first, because a clean file system needs no check, and a set
// guard shows up only that way. It returns a clause for the operator's message.
func (x *FileSystems) mount(ctx context.Context, r executor.Resource) (string, error) {
	f := r.FileSystem
	ways, err := x.ways(ctx, r)
	if err != nil {
		return "", err
	}
	how, checked, guard := "", false, ""
	for {
		o := x.sys.do(ctx, r, "mount", "mount", ways[0].arguments(guard)...)
		switch {
		case o.Err == nil: // even if noguard warns that it may be mounted on another node
			return how, nil
		case o.Exit < 0:
			return "", fmt.Errorf("mount file system %s: %w", f.Name, failed(o))
		case guard == "" && says(o, saysGuarded):
			proof := executor.Proof(ctx)
			if proof == "" {
				return "", fmt.Errorf("file system %s is guarded because it may still be mounted on another node (%w); "+
					"unmount it there. If that node is certainly down, run here: %s", f.Name, failed(o),
					x.typedRepair(ctx, r, "mount -o noguard "+f.MountPoint+" && umount "+f.MountPoint))
			}
			x.sys.log.Warn("overriding the mount guard of a node that is down", "file_system", f.Name, "proof", proof)
			how += "; the mount guard of its last node was overridden (" + proof + ")"
			guard = "noguard"
		case !checked && f.Check != "none" && says(o, saysDirty):
			how += "; it was checked first"
			if err := x.check(ctx, r); err != nil {
				return "", err
			}
			checked = true
		case len(ways) > 1 && !says(o, saysGuarded) && (checked || !says(o, saysDirty)):
			ways = ways[1:]
		default:
			return "", fmt.Errorf("mount file system %s: %w", f.Name, failed(o))
		}
	}
}

// check runs a check in preen mode, which replays the log and makes the safe repairs. Anything more needs a human
// decision. It omits -f, which would skip a file system that appears to be cleanly unmounted.
func (x *FileSystems) check(ctx context.Context, r executor.Resource) error {
	f := r.FileSystem
	o := x.sys.do(ctx, r, "fsck", "fsck", "-p", f.Device)
	if o.Err != nil {
		return fmt.Errorf("fsck found errors in %s that it does not correct by itself (%w); to correct them, run %s",
			f.Device, failed(o), x.typedRepair(ctx, r, "fsck -y "+f.Device))
	}
	return nil
}

// Stop unmounts the file system. Processes that hold it are reported, and killed once the grace period is over.
func (x *FileSystems) Stop(ctx context.Context, r executor.Resource) executor.Result {
	before := x.Probe(ctx, r)
	if before.Status == executor.Stopped || before.Status == executor.Unknown {
		return before
	}
	f := r.FileSystem
	timeout := f.StopTimeout
	if timeout <= 0 {
		timeout = DefaultUnmountTimeout
	}
	// Allow the same time again for killing them and unmounting.
	ctx, cancel := iostall.WithTimeout(ctx, 2*timeout)
	defer cancel()
	err := x.unmount(ctx, r, timeout)
	look, cancel := iostall.WithTimeout(context.WithoutCancel(ctx), x.sys.o.QueryTimeout)
	defer cancel()
	res := x.Probe(look, r)
	switch {
	case res.Status == executor.Stopped && errors.Is(err, executor.ErrStuck):
		return unknown(err)
	case res.Status == executor.Stopped:
		return res
	case err == nil:
		err = fmt.Errorf("file system %s is still mounted: %s", f.Name, res.Detail)
	}
	return because(res, err)
}

func (x *FileSystems) unmount(ctx context.Context, r executor.Resource, orderly time.Duration) error {
	began := time.Now()
	var users []int
	var last *mounted // the mount for which umount failed
	var why error
	busy := func(at string) error {
		after, cancel := iostall.WithTimeout(context.WithoutCancel(ctx), x.sys.o.QueryTimeout)
		defer cancel()
		err := fmt.Errorf("unmount %s: still busy after %s%s", at, time.Since(began).Round(time.Millisecond), x.holders(after, r, at, users))
		if why != nil {
			err = fmt.Errorf("%w (umount says: %w)", err, why)
		}
		return err
	}
	for {
		at, more, err := x.next(ctx, r)
		switch {
		case err != nil && ctx.Err() != nil:
			return busy(r.FileSystem.MountPoint)
		case err != nil:
			return err
		case at == nil:
			return nil
		}
		// It is still mounted after a failed umount, so it is in use. Only now is it safe to look for its users: on a
		// directory with nothing mounted, fuser reports the users of the enclosing file system.
		if last != nil && last.point == at.point {
			now, err := x.users(ctx, r, at.point, executor.MayKill(ctx, began, orderly))
			switch {
			case err == nil:
				users = now
			case ctx.Err() == nil:
				return fmt.Errorf("unmount %s: %w; %w", at.point, why, err)
			}
			if sleep.For(ctx, min(200*time.Millisecond, orderly/10)) != nil {
				return busy(at.point)
			}
		}
		args := []string{at.point}
		if at.mountsRemote(r.FileSystem) {
			args = []string{"-f", at.point} // or it would wait for a server that is away
		}
		o := x.sys.do(ctx, r, "umount", "umount", args...)
		switch {
		case o.Err == nil && more:
			last = nil
		case o.Err == nil:
			return nil
		case ctx.Err() != nil && !errors.Is(o.Err, executor.ErrStuck):
			return busy(at.point) // timed out during a retry; report the original obstacle
		case o.Exit < 0:
			return fmt.Errorf("unmount %s: %w", at.point, failed(o))
		default:
			last, why = at, failed(o)
		}
	}
}

// next picks the next mount to unmount: the innermost mount inside the file system, the file system itself, or nothing.
// more reports whether further unmounts will follow.
func (x *FileSystems) next(ctx context.Context, r executor.Resource) (at *mounted, more bool, err error) {
	d, err := x.find(ctx, r)
	if err != nil {
		return nil, false, err
	}
	if d.above != nil { // its path leads into the other file system, whose users fuser would kill
		if _, group, _ := executor.OwnerAt(r, d.above[0].point, behind); group != r.Group {
			return nil, false, fmt.Errorf("%s; remove that first: umount %s", hiddenBy(*d.here, d.above[0]), d.above[0].point)
		}
		return &d.above[len(d.above)-1], true, nil
	}
	if at = d.here; at == nil {
		at = d.elsewhere
	}
	if at == nil || len(d.below) == 0 { // umount removes the topmost mount, and the device may be mounted elsewhere too
		return at, d.here != nil && (d.other != nil || d.times > 1 || d.elsewhere != nil), nil
	}
	at, err = x.inside(r, d.below)
	return at, true, err
}

// users lists the processes that hold the mount, and kills them if kill is set.
func (x *FileSystems) users(ctx context.Context, r executor.Resource, point string, kill bool) ([]int, error) {
	args := []string{"-xuc", point}
	if kill {
		args[0] = "-kxuc"
	}
	o := x.sys.run(ctx, step{r: r, op: "fuser", timeout: x.sys.o.QueryTimeout, look: !kill, command: "fuser", args: args})
	if o.Err != nil && o.Exit < 0 {
		return nil, fmt.Errorf("find the processes that use %s: %w", point, o.Err)
	}
	users := parseUsers(o.Output, point)
	if kill && len(users) > 0 {
		x.sys.log.Warn("killing the processes that keep a file system busy", "mount_point", point, "processes", fmt.Sprint(users))
	}
	return users, nil
}

// MountUsers implements executor.Unmounter.
func (x *FileSystems) MountUsers(ctx context.Context, r executor.Resource) ([]executor.MountUser, error) {
	d, err := x.find(ctx, r)
	if err != nil || d.here == nil {
		return nil, err
	}
	pids, err := x.users(ctx, r, r.FileSystem.MountPoint, false)
	var out []executor.MountUser
	for _, pid := range pids {
		out = append(out, executor.MountUser{PID: pid, MountPoint: r.FileSystem.MountPoint})
	}
	return out, err
}

// holders describes why a mount is busy: processes, or users that fuser cannot see.
func (x *FileSystems) holders(ctx context.Context, r executor.Resource, point string, users []int) string {
	if len(users) > 0 {
		return fmt.Sprintf(", used by processes %v", users)
	}
	for dir := range parseExports(x.sys.ask(ctx, r, "exportfs").Output) {
		if dir == point || strings.HasPrefix(dir, point+"/") {
			return ", but not by a process: " + dir + " is exported by NFS"
		}
	}
	return ", but not by a process: check NFS exports and kernel extensions (exportfs, genkex)"
}

// Hides implements executor.Hider.
func (x *FileSystems) Hides(r executor.Resource) string {
	return executor.FileIn(r.FileSystem.MountPoint)
}
