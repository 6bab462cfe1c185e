package aix

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// Without quorum a volume group stays on until its last disk goes. So only the map of its partitions shows whether a
// missing disk has cost a mirror or the data.

var _ executor.MirrorKeeper = (*VolumeGroups)(nil)

// partitionsLimit has room for a line about each of two million partitions.
const partitionsLimit = 96 << 20

// A redundancy is the state of the copies in a volume group that is varied on. It is zero if all is well.
type redundancy struct {
	diskStates
	total      int
	needsSync  bool
	stale      []string // active disks
	incomplete []string // logical volumes
}

// readRedundancy runs one command if all is well. With an error it returns what it has learned until then.
func (x *VolumeGroups) readRedundancy(ctx context.Context, r executor.Resource) (redundancy, error) {
	name := r.VolumeGroup.Name
	o := x.sys.ask(ctx, r, "lsvg", "-L", name)
	info, err := parseLsvg(o.Output)
	if err != nil {
		return redundancy{}, errors.Join(err, o.Err)
	}
	if info.active >= info.total && info.stale <= 0 {
		return redundancy{}, nil
	}
	o = x.sys.ask(ctx, r, "lsvg", "-L", "-p", name)
	s := redundancy{diskStates: parseDiskStates(o.Output), total: info.total, needsSync: info.active >= info.total}
	if o.Err != nil || len(s.active)+len(s.missing) == 0 {
		return s, errors.Join(fmt.Errorf("lsvg -p %s does not list the disks", name), o.Err)
	}
	parts, err := x.readPartitions(ctx, r, name)
	if err != nil {
		return s, err
	}
	s.stale = parts.staleAmong(s.active)
	s.needsSync = s.needsSync || len(s.stale) > 0
	// Nothing is lost while no disk is missing, whatever lsvg -L shows in the middle of an administrator's change.
	if len(s.missing) > 0 {
		s.incomplete = parts.incomplete(s.active)
	}
	return s, nil
}

// readPartitions runs lsvg -M. from is the volume group, or -n and a disk.
func (x *VolumeGroups) readPartitions(ctx context.Context, r executor.Resource, from ...string) (partitionMap, error) {
	o := x.sys.run(ctx, step{r: r, op: "look", timeout: 6 * x.sys.o.QueryTimeout, look: true, output: partitionsLimit,
		command: "lsvg", args: append([]string{"-L", "-M"}, from...)})
	if o.Err != nil {
		return nil, fmt.Errorf("list the partitions with lsvg -M: %w", failed(o))
	}
	return parsePartitions(o.Output)
}

func (s redundancy) String() string {
	var out []string
	if len(s.missing) > 0 {
		out = append(out, fmt.Sprintf("has lost %d of its %d disks (%s)", len(s.missing), s.total, strings.Join(s.missing, ", ")))
	}
	if len(s.incomplete) > 0 {
		out = append(out, "has no complete current copy of "+strings.Join(s.incomplete, ", "))
	}
	if s.needsSync {
		out = append(out, "has stale partitions")
	}
	return strings.Join(out, ", and ")
}

// Monitor checks that the volume group is still varied on with all its data. Degraded without an error means that disks
// are missing or stale. An error means that a logical volume in use is incomplete, or that the volume group is varied
// on read-only or not at all, as after a loss of quorum (LVM_SA_QUORCLOSE).
func (x *VolumeGroups) Monitor(ctx context.Context, r executor.Resource, _ int) executor.Result {
	res, _ := x.CheckMirrors(ctx, r)
	return res
}

// CheckMirrors implements executor.MirrorKeeper.
func (x *VolumeGroups) CheckMirrors(ctx context.Context, r executor.Resource) (executor.Result, executor.MirrorState) {
	res := x.Probe(ctx, r)
	if res.Status == executor.Unknown {
		return res, executor.MirrorState{}
	}
	name := r.VolumeGroup.Name
	if res.Status != executor.Running {
		return because(res, fmt.Errorf("volume group %s is lost: %s", name, res.Detail)), executor.MirrorState{}
	}
	s, err := x.readRedundancy(ctx, r)
	disks, identified := x.faultyDisks(ctx, r, s)
	state := executor.MirrorState{Known: err == nil && identified, Disks: disks, Incomplete: s.incomplete}
	switch {
	case err != nil && s.total == 0:
		res = unknown(err)
	case err != nil:
		res = say(executor.Degraded, "volume group %s has missing or stale disks, and it is unknown whether data is lost: %v", name, err)
	case len(s.missing) > 0 || s.needsSync:
		res = say(executor.Degraded, "volume group %s %s", name, s)
		if len(s.incomplete) > 0 && x.anyInUse(ctx, r, s.incomplete) {
			res.Err = errors.New(res.Detail)
		}
	}
	return res, state
}

// anyInUse reports whether one of the logical volumes may be in use. If none is, stopping the service would not help.
func (x *VolumeGroups) anyInUse(ctx context.Context, r executor.Resource, volumes []string) bool {
	list := parseVolumes(x.sys.ask(ctx, r, "lsvg", "-L", "-l", r.VolumeGroup.Name).Output)
	return slices.ContainsFunc(volumes, func(name string) bool {
		return !slices.ContainsFunc(list, func(lv lvInfo) bool { return lv.name == name && !lv.open && lv.kind != "jfs2log" })
	})
}

// faultyDisks lists the missing and stale disks, and reports whether it has found the PVIDs of all.
func (x *VolumeGroups) faultyDisks(ctx context.Context, r executor.Resource, s redundancy) (out []executor.FaultyDisk, all bool) {
	names := slices.Concat(s.missing, s.stale)
	if len(names) == 0 {
		return nil, true
	}
	listed, _ := x.ownDisks(ctx, r) // each disk is asked for below
	for _, name := range names {
		if id := x.pvidOf(ctx, r, name, listed); id != "" {
			out = append(out, executor.FaultyDisk{Name: name, ID: id, Missing: slices.Contains(s.missing, name), Removed: slices.Contains(s.removed, name)})
		}
	}
	return out, len(out) == len(names)
}

// pvidOf returns a disk's PVID, or "". lspv does not list a disk that is only Defined, and LVM shows one that the node
// has never seen by its PVID.
func (x *VolumeGroups) pvidOf(ctx context.Context, r executor.Resource, disk string, listed []pvInfo) string {
	const digits = 16
	if at := slices.IndexFunc(listed, func(p pvInfo) bool { return p.disk == disk }); at >= 0 {
		return listed[at].pvid
	}
	_, described, _ := strings.Cut(x.sys.ask(ctx, r, "lspv", "-L", disk).Output, "PV IDENTIFIER:")
	for _, id := range []string{strings.TrimSpace(described), disk} {
		if len(id) >= digits && strings.Trim(id[:digits], "0123456789abcdef") == "" {
			return id[:digits]
		}
	}
	return ""
}

// checkForce returns an error if the disks that answer are known to lack current data. It comes before varyonvg -f,
// which records on those disks that they are the good ones. missing is what missingAtVaryon returned.
func (x *VolumeGroups) checkForce(ctx context.Context, r executor.Resource, missing []string) error {
	own, err := x.ownDisks(ctx, r)
	if err != nil {
		return err
	}
	var current, outdated []string
	absent := strings.Fields(strings.Join(missing, " "))
	for _, p := range own {
		switch {
		case slices.Contains(absent, p.disk) || !x.answers(ctx, r, p.disk):
		case slices.Contains(executor.OutdatedDisks(ctx), p.pvid):
			outdated = append(outdated, p.disk)
		default:
			current = append(current, p.disk)
		}
	}
	present := slices.Concat(current, outdated)
	if len(present) == 0 {
		return errors.New("none of its disks answers; check their paths with lspath")
	}
	parts, err := x.readPartitions(ctx, r, "-n", present[0]) // if that fails, checkComplete decides after the varyon
	if lost := parts.incomplete(present); len(lost) > 0 {
		return fmt.Errorf("it has no complete current copy of %s%s", strings.Join(lost, ", "), byHand(r))
	}
	if parts.markStale(outdated); len(outdated) > 0 && (err != nil || len(parts.incomplete(present)) > 0) {
		return fmt.Errorf("only a mirror with old data answers (%s)%s", strings.Join(outdated, ", "), byHand(r))
	}
	return nil
}

// byHand says how an operator accepts the loss. A start takes a volume group that is varied on as it is.
func byHand(r executor.Resource) string {
	return fmt.Sprintf("; bring the other disks back, or accept the loss: varyonvg -f -O -n %s", r.VolumeGroup.Name)
}

// checkComplete returns an error if a volume group that has just been varied on lacks data. With a quorum, LVM varies
// it on even then.
func (x *VolumeGroups) checkComplete(ctx context.Context, r executor.Resource) error {
	s, err := x.readRedundancy(ctx, r)
	switch {
	case err != nil && s.total > 0 && !s.needsSync:
		return fmt.Errorf("volume group %s has lost disks, and it is unknown whether its data is complete: %w%s", r.VolumeGroup.Name, err, byHand(r))
	case len(s.incomplete) > 0:
		return fmt.Errorf("volume group %s %s%s", r.VolumeGroup.Name, s, byHand(r))
	}
	for _, disk := range s.removed {
		x.failedDisks.Save(disk, r.VolumeGroup.Forced) // a forced varyon removes disks, here or on an earlier node
	}
	return nil
}
