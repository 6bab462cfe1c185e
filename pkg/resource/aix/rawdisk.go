package aix

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/platform/iostall"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// RawDisks is the executor of disks that applications use directly.
//
// The disk has a different hdisk number on each node, so the application gets a stable name: cluster.RawDiskDir/NAME, a
// link to the disk's character device. The device has the requested owner and mode while the group is here. Removing
// both does not cut off a process that already has the disk open, so a disk is stopped only when fuser finds no users.
type RawDisks struct{ sys *System }

var _ executor.Executor = (*RawDisks)(nil)

// RawDisks returns the executor of raw disks.
func (s *System) RawDisks() *RawDisks { return &RawDisks{s} }

// Kind returns executor.KindRawDisk.
func (x *RawDisks) Kind() executor.Kind { return executor.KindRawDisk }

// Validate checks that the disk is on this node and in no volume group, and that its owner is known.
func (x *RawDisks) Validate(ctx context.Context, r executor.Resource) error {
	if r.Disk == nil {
		return errMissing("disk")
	}
	if err := x.sys.need("lspv", "fuser"); err != nil {
		return err
	}
	p, err := x.find(ctx, r)
	if err == nil && p == nil {
		err = x.notHere(r)
	}
	if err == nil {
		err = inGroup(r, p)
	}
	_, _, _, wrong := executor.DiskRights(r.Disk)
	return errors.Join(err, wrong)
}

func (x *RawDisks) notHere(r executor.Resource) error {
	return fmt.Errorf("raw disk %s is not on this node: no disk in lspv has the PVID %s; map the disk to this node and run cfgmgr", r.Name, r.Disk.Device)
}

func inGroup(r executor.Resource, p *pvInfo) error {
	if p.group != "" {
		return fmt.Errorf("raw disk %s (%s) belongs to volume group %s", r.Name, p.disk, p.group)
	}
	return nil
}

// find returns the disk, or nil if it is not on this node.
func (x *RawDisks) find(ctx context.Context, r executor.Resource) (*pvInfo, error) {
	o := x.sys.ask(ctx, r, "lspv")
	if o.Err != nil {
		return nil, fmt.Errorf("list the disks: %w", failed(o))
	}
	return x.identify(ctx, r, parseLspv(o.Output))
}

func (x *RawDisks) link(r executor.Resource) string {
	return filepath.Join(x.sys.o.RawDiskDir, r.Disk.Name)
}
func (x *RawDisks) device(p *pvInfo) string { return filepath.Join(x.sys.o.DeviceDir, "r"+p.disk) }

// Probe looks for the application's link to the disk and, if that is missing, for any process that has the disk open.
func (x *RawDisks) Probe(ctx context.Context, r executor.Resource) executor.Result {
	if r.Disk == nil {
		return unknown(errMissing("disk"))
	}
	if err := x.sys.atWork(r); err != nil {
		return unknown(err)
	}
	target, err := os.Readlink(x.link(r))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return unknown(fmt.Errorf("check the device of raw disk %s: %w", r.Name, err))
	}
	given := err == nil
	p, err := x.find(ctx, r)
	switch {
	case err != nil:
		return unknown(err)
	case p == nil && given:
		return say(executor.Degraded, "%s exists, but %v", x.link(r), x.notHere(r))
	case p == nil:
		return say(executor.Stopped, "raw disk %s is not on this node", r.Name)
	case given && target != x.device(p):
		return say(executor.Degraded, "%s points to %s, but the disk is now %s", x.link(r), target, p.disk)
	case given:
		return say(executor.Running, "raw disk %s is available as %s", p.disk, x.link(r))
	case p.group != "" && p.state != "":
		return say(executor.Degraded, "raw disk %s is in use: %v", r.Name, inGroup(r, p))
	}
	users, err := x.users(ctx, r, x.device(p), false)
	switch {
	case err != nil:
		return unknown(err)
	case len(users) > 0:
		return say(executor.Degraded, "raw disk %s (%s) is not given to its application on this node, but processes %v have it open", r.Name, p.disk, users)
	}
	return say(executor.Stopped, "no process has raw disk %s (%s) open", r.Name, p.disk)
}

// users lists the processes that have the device open, and kills them if kill is set.
func (x *RawDisks) users(ctx context.Context, r executor.Resource, device string, kill bool) ([]int, error) {
	// Our own test of the disk must not be taken for a user.
	brief, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	defer x.sys.tests.Hold(brief, strings.TrimPrefix(filepath.Base(device), "r"))()
	args := []string{"-u", device}
	if kill {
		args[0] = "-ku"
	}
	o := x.sys.run(ctx, step{r: r, op: "fuser", timeout: x.sys.o.QueryTimeout, look: !kill, command: "fuser", args: args})
	if o.Err != nil {
		return nil, fmt.Errorf("find the processes that have %s open: %w", device, failed(o))
	}
	return parseUsers(o.Output, device), nil
}

// Start gives the disk to the application. It refuses a disk that is in use.
func (x *RawDisks) Start(ctx context.Context, r executor.Resource) executor.Result {
	before := x.Probe(ctx, r)
	switch before.Status {
	case executor.Unknown:
		return before
	case executor.Degraded:
		return because(before, fmt.Errorf("raw disk %s cannot be used: %s", r.Name, before.Detail))
	}
	if err := x.give(ctx, r, before.Status == executor.Running); err != nil {
		return because(x.Probe(context.WithoutCancel(ctx), r), err)
	}
	return x.Probe(ctx, r)
}

func (x *RawDisks) give(ctx context.Context, r executor.Resource, given bool) error {
	p, err := x.find(ctx, r)
	if err == nil && p == nil {
		err = x.notHere(r)
	}
	if err == nil {
		err = inGroup(r, p)
	}
	uid, gid, mode, wrong := executor.DiskRights(r.Disk)
	if err = errors.Join(err, wrong); err != nil {
		return err
	}
	device := x.device(p)
	if err := errors.Join(os.Chmod(device, mode), os.Chown(device, uid, gid)); err != nil {
		return fmt.Errorf("make its user the owner of raw disk %s: %w", r.Name, err)
	}
	if given {
		return nil
	}
	if err := os.MkdirAll(x.sys.o.RawDiskDir, 0o755); err != nil {
		return fmt.Errorf("create the directory of raw disks: %w", err)
	}
	if err := os.Symlink(device, x.link(r)); err != nil {
		return fmt.Errorf("create the link to raw disk %s: %w", r.Name, err)
	}
	return nil
}

// Stop takes the disk from its owner and kills processes that still have it open. The link is removed last, because the
// disk does not count as stopped while it exists.
func (x *RawDisks) Stop(ctx context.Context, r executor.Resource) executor.Result {
	before := x.Probe(ctx, r)
	if before.Status == executor.Stopped {
		x.forget(r)
	}
	if before.Status == executor.Stopped || before.Status == executor.Unknown {
		return before
	}
	ctx, cancel := iostall.WithTimeout(ctx, 2*DefaultUnmountTimeout)
	defer cancel()
	err := x.take(ctx, r)
	look, cancel := iostall.WithTimeout(context.WithoutCancel(ctx), 2*x.sys.o.QueryTimeout)
	defer cancel()
	res := x.Probe(look, r)
	if err == nil && res.Status != executor.Stopped {
		err = fmt.Errorf("raw disk %s was not released: %s", r.Name, res.Detail)
	}
	if err != nil {
		return because(res, err)
	}
	return res
}

// patience is how long processes that have a disk open get to exit on their own. Their application has already been
// stopped.
const patience = time.Second

func (x *RawDisks) take(ctx context.Context, r executor.Resource) error {
	device, err := os.Readlink(x.link(r)) // the application's device, whatever the disk is called now
	if errors.Is(err, fs.ErrNotExist) {
		var p *pvInfo
		if p, err = x.find(ctx, r); err == nil && p == nil {
			return nil
		}
		if err == nil && p.group != "" {
			return inGroup(r, p)
		}
		if err == nil {
			device = x.device(p)
		}
	}
	if err != nil {
		return err
	}
	if err := errors.Join(os.Chmod(device, 0o600), os.Chown(device, 0, 0)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("make root the owner of raw disk %s: %w", r.Name, err)
	}
	for began := time.Now(); ; {
		killing := time.Since(began) >= patience
		users, err := x.users(ctx, r, device, killing)
		if err != nil {
			return err
		}
		if len(users) == 0 {
			break
		}
		x.sys.log.Warn("ending the processes that have a raw disk open, to release it", "disk", r.Name, "processes", fmt.Sprint(users), "killed", killing)
		if time.Since(began) > DefaultUnmountTimeout/2 || sleep.For(ctx, 200*time.Millisecond) != nil {
			return fmt.Errorf("raw disk %s cannot be released because processes %v still have it open", r.Name, users)
		}
	}
	if err := os.Remove(x.link(r)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("remove the link to raw disk %s: %w", r.Name, err)
	}
	x.forget(r)
	return nil
}
