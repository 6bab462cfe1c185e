package aix

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/platform/iostall"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

const (
	// kindSync is the scope of syncvg. In the volume group's own scope it would make every probe inconclusive.
	kindSync executor.Kind = "mirror_sync"
	// rejoinTimeout bounds the time for which taking disks back makes probes inconclusive.
	rejoinTimeout = 5 * time.Minute
	// syncGrace lets an interrupted syncvg tidy up before it is killed.
	syncGrace = 5 * time.Second
)

// RepairMirrors implements executor.MirrorKeeper.
func (x *VolumeGroups) RepairMirrors(ctx context.Context, r executor.Resource) error {
	s, unread := x.readRedundancy(ctx, r)
	var err error
	if back := x.returnedDisks(ctx, r, s); len(back) > 0 {
		err = x.rejoin(ctx, r, back, s.removed)
		s, unread = x.readRedundancy(ctx, r)
	}
	if !s.needsSync {
		return errors.Join(err, unread)
	}
	args := []string{"-v", r.VolumeGroup.Name}
	if len(s.active) < s.total && len(s.stale) > 0 { // the whole volume group would fail for the other disks
		args = append([]string{"-p"}, s.stale...)
	}
	return errors.Join(err, x.syncs.run(ctx, func(ctx context.Context) error { return x.synchronise(ctx, r, args) }))
}

// returnedDisks lists the missing disks that answer again, except those that an administrator has removed (chpv -v r).
func (x *VolumeGroups) returnedDisks(ctx context.Context, r executor.Resource, s redundancy) (back []string) {
	for _, disk := range s.missing {
		hasFailed, _, _ := x.failedDisks.Load(disk) // without a record the disk is left alone
		if (hasFailed || !slices.Contains(s.removed, disk)) && x.answers(ctx, r, disk) {
			back = append(back, disk)
		}
	}
	return back
}

// rejoin makes LVM use the disks again that are back. Apart from a start, only this function opens disks. Note that
// varyonvg opens every missing disk that answers, and not only these.
func (x *VolumeGroups) rejoin(ctx context.Context, r executor.Resource, back, removed []string) error {
	ctx, cancel := iostall.WithTimeout(ctx, rejoinTimeout)
	defer cancel()
	if x.locked(ctx, r) {
		if err := x.removeLock(ctx, r); err != nil {
			return err
		}
	}
	if res := x.Probe(ctx, r); res.Status != executor.Running { // varyonvg must not open what LVM has closed
		return errors.New(res.Detail)
	}
	x.sys.log.Info("taking back disks that have returned", "volume_group", r.VolumeGroup.Name, "disks", strings.Join(back, ", "))
	for _, disk := range back {
		if !slices.Contains(removed, disk) {
			continue
		}
		if o := x.change(ctx, r, "chpv", "chpv", "-v", "a", disk); o.Err != nil {
			return fmt.Errorf("chpv -v a %s: %w", disk, failed(o))
		}
		x.failedDisks.Forget(disk)
	}
	if o := x.change(ctx, r, "varyonvg", "varyonvg", varyOnArguments(ctx, r.VolumeGroup)...); o.Err != nil {
		return fmt.Errorf("take back %s with varyonvg: %w", strings.Join(back, ", "), failed(o))
	}
	return nil
}

func (x *VolumeGroups) synchronise(ctx context.Context, r executor.Resource, args []string) error {
	if x.locked(ctx, r) { // by an administrator's mirrorvg, or by a syncvg that ended with the last daemon
		if err := x.removeLock(ctx, r); err != nil {
			return err
		}
	}
	x.sys.log.Info("synchronising stale mirrors", "volume_group", r.VolumeGroup.Name)
	path, err := x.sys.find("syncvg")
	if err != nil {
		return err
	}
	r.Kind, args = kindSync, append([]string{"-P", strconv.Itoa(x.sys.o.SyncPartitions)}, args...)
	o := x.sys.o.Runner.Run(ctx, executor.Command{Scope: executor.ScopeOf(r), Op: "syncvg", Path: path, Args: args, Trusted: true, NeverDetaches: true,
		KillSignal: int(syscall.SIGTERM), KillGrace: syncGrace,
		Warn: func(executor.Command, time.Duration) {}}) // hours are usual, and hold nothing up
	if o.Err != nil {
		return fmt.Errorf("syncvg %s: %w", strings.Join(args, " "), failed(o))
	}
	return nil
}

// A syncQueue runs one synchronisation at a time on a node, which leaves the arrays' bandwidth to the applications.
type syncQueue struct {
	turn chan struct{} // full while one runs, or during a pause

	mu     sync.Mutex
	cancel context.CancelFunc // of the latest one
}

// run waits for its turn, and does the work. Being interrupted is no error: the next repair goes on.
func (q *syncQueue) run(ctx context.Context, work func(context.Context) error) error {
	select {
	case q.turn <- struct{}{}:
		defer func() { <-q.turn }()
	case <-ctx.Done():
		return nil
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	q.mu.Lock()
	q.cancel = cancel
	q.mu.Unlock()
	if err := work(ctx); ctx.Err() == nil {
		return err
	}
	return nil
}

// pause interrupts the synchronisations, and lets none begin until resume is called.
func (q *syncQueue) pause(ctx context.Context) (resume func()) {
	for ctx.Err() == nil {
		q.mu.Lock()
		if q.cancel != nil {
			q.cancel()
		}
		q.mu.Unlock()
		select {
		case q.turn <- struct{}{}:
			return func() { <-q.turn }
		case <-time.After(50 * time.Millisecond): // another one may have been waiting
		}
	}
	return func() {}
}
