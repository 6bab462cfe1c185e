package aix

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// The trial of a spare disk uses the same functions as a takeover, so that it shows what they do on this storage.

var _ executor.DiskTrier = (*VolumeGroups)(nil)

const (
	trialVolume = "holdfast_mark"
	trialBlock  = 4096 // the mark is the second block, because the first has the logical volume's control block
)

// Try implements executor.DiskTrier.
func (x *VolumeGroups) Try(ctx context.Context, step executor.TrialStep, disk, mark string) (string, error) {
	const name = executor.TrialVolumeGroup
	r := executor.Resource{Kind: executor.KindVolumeGroup, Name: name,
		VolumeGroup: &executor.VolumeGroup{Name: name, PhysicalVolumes: []string{disk}, Preempt: true}}
	if step == executor.TrialStop || step == executor.TrialDestroy {
		// These clean up after any step, and so must leave all else alone.
		if own, err := x.listsTrial(ctx, r, disk); err != nil || !own {
			return "", err
		}
	}
	switch step {
	case executor.TrialCreate:
		return "", x.Create(ctx, r, []string{disk})
	case executor.TrialLearn:
		return "", x.Learn(ctx, r)
	case executor.TrialUse:
		if err := x.startTrial(ctx, r); err != nil {
			return "", err
		}
		return "", x.runTrial(ctx, r, "mklv", "-y", trialVolume, "-t", "raw", name, "16M")
	case executor.TrialWrite, executor.TrialRead:
		return x.copyMark(ctx, r, step, mark)
	case executor.TrialTake:
		return "", x.takeTrial(ctx, r)
	case executor.TrialStart:
		return "", x.startTrial(executor.WithProof(ctx, "a trial"), r)
	case executor.TrialReopen:
		return "", x.runTrial(ctx, r, "varyonvg", "-O", "-n", name)
	case executor.TrialHolds:
		own, err := x.ownDisks(ctx, r)
		if err != nil {
			return "", err
		}
		return "", x.checkHeld(ctx, r, own[0].disk)
	case executor.TrialStop:
		return "", x.off(ctx, r)
	case executor.TrialDestroy:
		return name, x.destroyTrial(ctx, r, disk)
	case executor.TrialForget:
		return "", x.Forget(ctx, r)
	}
	return "", fmt.Errorf("the trial has no step %q", step)
}

func (x *VolumeGroups) runTrial(ctx context.Context, r executor.Resource, command string, args ...string) error {
	if o := x.change(ctx, r, command, command, args...); o.Err != nil {
		return fmt.Errorf("%s: %w", command, failed(o))
	}
	return nil
}

func (x *VolumeGroups) startTrial(ctx context.Context, r executor.Resource) error {
	if res := x.Start(ctx, r); res.Status != executor.Running {
		return errors.New(res.Detail)
	}
	return nil
}

func (x *VolumeGroups) takeTrial(ctx context.Context, r executor.Resource) error {
	found, err := x.Reservations(ctx, r)
	if err == nil {
		err = x.Preempt(ctx, r, found)
	}
	if err != nil {
		return err
	}
	x.refresh(ctx, r) // it opens and closes the disk, which must not end the reservation
	return x.checkHeld(ctx, r, found[0].Disk)
}

// listsTrial reports whether this node counts the disk to the trial's volume group.
func (x *VolumeGroups) listsTrial(ctx context.Context, r executor.Resource, disk string) (bool, error) {
	o := x.sys.ask(ctx, r, "lspv")
	if o.Err != nil {
		return false, fmt.Errorf("list the disks: %w", failed(o))
	}
	return slices.ContainsFunc(parseLspv(o.Output), func(p pvInfo) bool { return p.pvid == disk && p.group == r.Name }), nil
}

func (x *VolumeGroups) destroyTrial(ctx context.Context, r executor.Resource, disk string) error {
	if err := x.startTrial(executor.WithProof(ctx, "a trial"), r); err != nil {
		return err
	}
	for _, lv := range parseVolumes(x.sys.ask(ctx, r, "lsvg", "-L", "-l", r.Name).Output) {
		if lv.name == trialVolume {
			if err := x.runTrial(ctx, r, "rmlv", "-f", trialVolume); err != nil {
				return err
			}
		}
	}
	return x.Destroy(ctx, r, []string{disk})
}

// copyMark writes or reads the mark through the raw device, which has no cache.
func (x *VolumeGroups) copyMark(ctx context.Context, r executor.Resource, step executor.TrialStep, mark string) (string, error) {
	f, err := os.CreateTemp("", "holdfast-mark-")
	if err != nil {
		return "", err
	}
	defer func() { _ = os.Remove(f.Name()) }()
	_, err = fmt.Fprintf(f, "%-*s", trialBlock, mark)
	if err = errors.Join(err, f.Close()); err != nil {
		return "", err
	}
	device, size := "/dev/r"+trialVolume, fmt.Sprint("bs=", trialBlock)
	if step == executor.TrialWrite {
		return "", x.runTrial(ctx, r, "dd", "if="+f.Name(), "of="+device, size, "seek=1", "count=1")
	}
	if err := x.runTrial(ctx, r, "dd", "if="+device, "of="+f.Name(), size, "skip=1", "count=1"); err != nil {
		return "", err
	}
	read, err := os.ReadFile(f.Name())
	return strings.Trim(string(read), " \x00"), err
}
