package aix

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/executor"
	"github.com/holdfast-ha/holdfast/pkg/sleep"
	"github.com/holdfast-ha/holdfast/pkg/stall"
)

// FileSystems is the executor of file systems: JFS2 on a logical volume of a volume group that is varied on before.
//
// A file system that was not unmounted is replayed from its log by the mount, or checked in preen mode when the mount asks for that. Mount
// guard that is still set means that another node may have it mounted: it is overridden (noguard) only when a proof of that node's
// end is known (executor.Proof), and else the mount is refused.
//
// What mount and umount say is translated, and in the C locale it has no numbers and other words. So success is read from the status, and
// "busy" from the mount table: what is still there after an umount that failed is in use.
type FileSystems struct{ sys *System }

var _ executor.Executor = (*FileSystems)(nil)

// FileSystems makes the executor of file systems.
func (s *System) FileSystems() *FileSystems { return &FileSystems{s} }

// Kind is that of file systems.
func (x *FileSystems) Kind() executor.Kind { return executor.KindFileSystem }

// Validate checks that device and mount point can be used and that the commands are there. The device itself comes and goes
// with its volume group.
func (x *FileSystems) Validate(_ context.Context, r executor.Resource) error {
	f := r.FileSystem
	if f == nil {
		return errMissing("file system")
	}
	errs := []error{executor.CheckMountPoint(f), x.sys.need("mount", "umount", "fsck", "fuser")}
	if !strings.HasPrefix(f.Device, "/dev/") {
		errs = append(errs, fmt.Errorf("device %q of file system %s is not a logical volume in /dev", f.Device, f.Name))
	}
	if f.Check != "" && f.Check != "fsck" && f.Check != "none" {
		errs = append(errs, fmt.Errorf("check %q of file system %s is unknown; use fsck or none", f.Check, f.Name))
	}
	return errors.Join(errs...)
}

// A finding is what the mount table says of a file system.
type finding struct {
	here      *mounted
	times     int
	other     *mounted  // something else on the point
	elsewhere *mounted  // the device on another point
	below     []mounted // mounts inside it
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
		on := m.point == point || m.point == f.MountPoint // whether the table shows the links on the way is not known
		same := m.node == "" && (m.device == f.Device || m.device == device || behind(m.device) == device)
		switch {
		case on && same:
			d.here, d.times = m, d.times+1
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

// behind is the path behind all symbolic links.
func behind(path string) string {
	if !strings.HasPrefix(path, "/") {
		return path
	}
	return executor.RealPath(path, func(string) bool { return false })
}

// inside chooses what is to be unmounted before the file system: the innermost of what somebody has mounted in it.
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
	f := r.FileSystem
	if f == nil {
		return unknown(errMissing("file system"))
	}
	if err := x.sys.atWork(r); err != nil {
		return unknown(err)
	}
	d, err := x.find(ctx, r)
	if err != nil {
		return unknown(err)
	}
	switch {
	case d.here != nil && d.other != nil:
		return say(executor.Degraded, "%s is mounted on %s, but so is %s", f.Device, f.MountPoint, d.other.device)
	case d.times > 1:
		return say(executor.Degraded, "%s is mounted %d times on %s", f.Device, d.times, f.MountPoint)
	case d.here != nil && contains(d.here.options, "ro") && !d.held.ReadOnly && !contains(strings.Split(f.Options, ","), "ro"):
		return say(executor.Degraded, "%s is mounted on %s, but read-only", f.Device, f.MountPoint)
	case d.here != nil:
		return say(executor.Running, "%s is mounted on %s", f.Device, f.MountPoint)
	case d.elsewhere != nil:
		return say(executor.Degraded, "%s is mounted on %s instead of %s", f.Device, d.elsewhere.point, f.MountPoint)
	case d.other != nil:
		return say(executor.Stopped, "%s is not mounted; %s is mounted on %s", f.Device, d.other.device, f.MountPoint)
	}
	return say(executor.Stopped, "%s is not mounted on %s", f.Device, f.MountPoint)
}

// Start mounts the file system, and makes it clean first where the mount asks for that.
func (x *FileSystems) Start(ctx context.Context, r executor.Resource) executor.Result {
	f := r.FileSystem
	before := x.Probe(ctx, r)
	switch before.Status {
	case executor.Running, executor.Unknown:
		return before
	case executor.Degraded:
		return because(before, fmt.Errorf("file system %s was not mounted: %s", f.Name, before.Detail))
	}
	x.record(f, heldMount{}) // from here on, what is on the point cannot be taken for an older daemon's mount
	how, err := "", x.prepare(ctx, r)
	if err == nil {
		h := named(f)
		x.record(f, h) // for the next daemon, should this one die meanwhile
		how, err = x.mount(ctx, r)
		x.record(f, h) // a watcher that looked too early has dropped it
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

// prepare makes the mount point if it is missing, and refuses one on which something else is mounted.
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
	if err := os.MkdirAll(behind(f.MountPoint), 0o755); err != nil {
		return fmt.Errorf("create the mount point of file system %s: %w", f.Name, err)
	}
	return nil
}

// What mount says, in any language that keeps the numbers, and in the C locale, which has none. The guard's message has no number.
var (
	saysDirty   = []string{"0506-342", "is dirty", "incompatible media", "format is not correct"} // it is to be checked
	saysGuarded = []string{"guarded filesystem", "mounted on another node"}
)

// says reports whether one of the texts is in the output, without regard to case and to where the lines end.
func says(o executor.Outcome, texts []string) bool {
	all := strings.ToLower(strings.Join(strings.Fields(o.Output), " "))
	return slices.ContainsFunc(texts, func(t string) bool { return strings.Contains(all, t) })
}

// mount mounts the file system. First as it is: a clean one needs no check, and a guard that is set shows only so. The result is
// a clause for the operator.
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
		case o.Err == nil: // also when noguard makes it say that the file system may be mounted on another node
			return how, nil
		case o.Exit < 0:
			return "", fmt.Errorf("mount file system %s: %w", f.Name, failed(o))
		case guard == "" && says(o, saysGuarded):
			proof := executor.Proof(ctx)
			if proof == "" {
				return "", fmt.Errorf("file system %s is guarded because it may still be mounted on another node; "+
					"unmount it there. If that node is certainly down, run mount -o noguard %s here, then unmount it again: %w", f.Name, f.MountPoint, failed(o))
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

// check checks in preen mode, which replays the log and repairs what is safe to repair. More is a human's decision. It is without -f, which
// leaves out what looks as if it had been unmounted in order.
func (x *FileSystems) check(ctx context.Context, r executor.Resource) error {
	f := r.FileSystem
	o := x.sys.do(ctx, r, "fsck", "fsck", "-p", f.Device)
	if o.Err != nil {
		return fmt.Errorf("fsck found errors in %s that it does not correct by itself; to correct them, run fsck -y %s: %w",
			f.Device, f.Device, failed(o))
	}
	return nil
}

// Stop unmounts the file system. Who holds it is named and, when the orderly time is over, killed.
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
	// As much again for the killing and the unmount after it.
	ctx, cancel := stall.WithTimeout(ctx, 2*timeout)
	defer cancel()
	err := x.unmount(ctx, r, timeout)
	look, cancel := stall.WithTimeout(context.WithoutCancel(ctx), x.sys.o.QueryTimeout)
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
	var last *mounted // what an umount has failed for
	var why error
	busy := func(at string) error {
		after, cancel := stall.WithTimeout(context.WithoutCancel(ctx), x.sys.o.QueryTimeout)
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
		// It is still there after an umount that failed, so somebody uses it. Only now may its users be looked for: where nothing is mounted
		// on the directory, fuser means those of the file system around it.
		if last != nil && last.point == at.point {
			now, err := x.users(ctx, r, at.point, time.Since(began) >= orderly)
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
		o := x.sys.do(ctx, r, "umount", "umount", at.point)
		switch {
		case o.Err == nil && more:
			last = nil
		case o.Err == nil:
			return nil
		case ctx.Err() != nil && !errors.Is(o.Err, executor.ErrStuck):
			return busy(at.point) // the time ran out while it was tried once more: what was in the way all the time is the reason
		case o.Exit < 0:
			return fmt.Errorf("unmount %s: %w", at.point, failed(o))
		default:
			last, why = at, failed(o)
		}
	}
}

// next chooses what is to be unmounted next: the innermost of what is mounted inside the file system, or itself, or nothing.
// more says that this unmount will not be the last.
func (x *FileSystems) next(ctx context.Context, r executor.Resource) (at *mounted, more bool, err error) {
	d, err := x.find(ctx, r)
	if err != nil {
		return nil, false, err
	}
	if at = d.here; at == nil {
		at = d.elsewhere
	}
	if at == nil || len(d.below) == 0 { // umount takes the uppermost off the point, and the device may be on another one too
		return at, d.here != nil && (d.other != nil || d.times > 1 || d.elsewhere != nil), nil
	}
	at, err = x.inside(r, d.below)
	return at, true, err
}

// users lists the processes that hold the mount, and kills them where kill says so.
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

// holders says what keeps a mount busy: processes, or what fuser does not see.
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
