package linux

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/platform/mtab"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/mountset"
)

var (
	_ executor.Alarm   = (*FileSystems)(nil)
	_ executor.Watcher = (*FileSystems)(nil)
	_ executor.Watcher = (*AllFileSystems)(nil)
)

// mountsPause is the minimum interval between notifications, because a machine with containers mounts and unmounts all
// the time.
const mountsPause = 200 * time.Millisecond

// Changes signals each mount, unmount and remount on this node. The kernel reports them to pollers of the mount table
// as an exceptional condition (proc_pid_mounts(5)), so nothing is read while nothing happens. When the kernel itself
// makes a file system read-only, no mount changes and there is no signal.
func (x *FileSystems) Changes(ctx context.Context) (<-chan struct{}, error) {
	// Avoid package os: the runtime polls its files, and the kernel reports each change to only one poll.
	table, err := unix.Open("/proc/self/mountinfo", unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil, fmt.Errorf("watch the mount table: %w", err)
	}
	end, ring, err := os.Pipe()
	if err != nil {
		_ = unix.Close(table)
		return nil, fmt.Errorf("watch the mount table: %w", err)
	}
	stop := context.AfterFunc(ctx, func() { _ = ring.Close() }) // wakes the poll
	out := make(chan struct{}, 1)
	go func() {
		defer close(out)
		defer func() { _, _, _ = stop(), unix.Close(table), end.Close() }()
		for ctx.Err() == nil {
			fds := []unix.PollFd{{Fd: int32(table), Events: unix.POLLPRI}, {Fd: int32(end.Fd()), Events: unix.POLLIN}}
			if _, err := unix.Poll(fds, -1); err != nil && !errors.Is(err, unix.EINTR) {
				x.log.Warn("the mount table cannot be watched, so that mounts are checked only from time to time", "error", err)
				return
			}
			if fds[0].Revents == 0 {
				continue
			}
			select {
			case out <- struct{}{}:
			default:
			}
			pause := time.NewTimer(mountsPause)
			select {
			case <-pause.C:
			case <-ctx.Done():
				pause.Stop()
			}
		}
	}()
	return out, nil
}

// Monitor is like Probe, but also reports a file system that is not writable although the definition says it should be.
// A lazily unmounted file system counts as stopped here, so that it is mounted again; otherwise new files would land in
// the directory below it.
func (x *FileSystems) Monitor(ctx context.Context, r executor.Resource, _ int) executor.Result {
	s, err := x.look(ctx, r)
	if err != nil {
		return unknown(err)
	}
	res := s.toResult()
	switch {
	case s.lingers != nil:
		return say(executor.Stopped, "%s is not mounted on %s", s.held.Device.Path, s.held.Point)
	case s.cover() != nil: // whether the covering mount is writable is irrelevant
		res.Status = executor.Degraded
	case len(s.here) > 0:
		return checkWritable(res, s.r.FileSystem)
	}
	return res
}

// Monitor is like Probe, but also reports each file system that has been unmounted, is hidden, or is not writable
// although the node's own table says it should be.
func (x *AllFileSystems) Monitor(ctx context.Context, r executor.Resource, _ int) executor.Result {
	res := x.Probe(ctx, r)
	if res.Status == executor.Unknown {
		return res
	}
	lines, err1 := readTable(x.table)
	devices, err2 := x.devices(r.All.VolumeGroup)
	if err1 != nil || err2 != nil {
		return res
	}
	var members []mountset.Member
	for _, f := range x.known(lines, r, devices) {
		m := mountset.Member{Resource: one(r, f), Mounted: true}
		switch now := x.fs.Monitor(ctx, m.Resource, 0); {
		case errors.Is(now.Err, executor.ErrUnusable), now.Status == executor.Unknown:
			return now
		case now.Status == executor.Degraded:
			res = now
		case now.Status == executor.Stopped:
			m.Mounted, m.Lingers = false, x.fs.Probe(ctx, m.Resource).Status == executor.Degraded
		}
		members = append(members, m)
	}
	return x.set.Watch(r, members, res)
}

// checkWritable adds to a probe result the reason why a mounted file system is not writable. It neither writes nor
// reads the disk, but uses state that the kernel already has, which shows in several ways. A read-only mount or file
// system shows in statfs. On newer kernels (6.18), ext4 with errors=remount-ro stays "rw" after an error, and shows
// emergency_ro or shutdown among its options. XFS that has shut down fails every file query with an I/O error.
func checkWritable(res executor.Result, f *cluster.FileSystem) executor.Result {
	if mtab.HasOption(f.Options, "ro") || ofNetwork(f.Type) { // the query would block if the server is gone
		return res
	}
	unusable := func(why string) executor.Result {
		return executor.Result{Status: executor.Degraded, Detail: fmt.Sprintf("file system %s on %s %s", f.Name, f.MountPoint, why),
			Err: fmt.Errorf("file system %s on %s %s: %w", f.Name, f.MountPoint, why, executor.ErrUnusable)}
	}
	var st unix.Stat_t
	var fs unix.Statfs_t
	err := unix.Stat(f.MountPoint, &st)
	if err == nil {
		err = unix.Statfs(f.MountPoint, &fs)
	}
	switch {
	case errors.Is(err, unix.EIO):
		return unusable("was shut down by the kernel after an error (see the kernel's log)")
	case err != nil:
		return res
	case fs.Flags&unix.ST_RDONLY != 0:
		return unusable("is read-only; either the kernel made it so after a disk error (see its log), or someone has remounted it")
	}
	mounts, err := mtab.Read("self")
	if err != nil {
		return res
	}
	for _, m := range mounts {
		if unix.Mkdev(m.Major, m.Minor) == st.Dev && (mtab.HasOption(m.SuperOptions, "emergency_ro") || mtab.HasOption(m.SuperOptions, "shutdown")) {
			return unusable("accepts no more writes after an error (see the kernel's log)")
		}
	}
	return res
}
