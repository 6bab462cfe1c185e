package aix

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/platform/iostall"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/mountset"
)

// AllFileSystems is the executor of all file systems of a volume group (FILESYSTEM=ALL).
//
// It mounts the stanzas in /etc/filesystems, which importvg maintains, whose device is a logical volume of the volume
// group. It unmounts according to the mount table: everything mounted from one of the logical volumes, regardless of
// where and by whom.
type AllFileSystems struct {
	sys *System
	fs  *FileSystems
	set *mountset.Keeper

	seen sync.Map // the mount points at the last probe, by volume group
}

var (
	_ executor.Executor = (*AllFileSystems)(nil)
	_ executor.Watcher  = (*AllFileSystems)(nil)
)

// AllFileSystems returns the executor of all file systems of a volume group.
func (s *System) AllFileSystems() *AllFileSystems {
	return &AllFileSystems{sys: s, fs: s.FileSystems(), set: mountset.NewKeeper(s.o.Runner, s.log)}
}

// Kind returns executor.KindAllFileSystems.
func (x *AllFileSystems) Kind() executor.Kind { return executor.KindAllFileSystems }

// Validate checks that the commands exist, and that none of the file systems known to this node is mounted at boot. An
// unknown volume group is not an error here: its file systems appear with the import, and the volume group's own
// Validate checks that the import is possible.
func (x *AllFileSystems) Validate(ctx context.Context, r executor.Resource) error {
	if r.All == nil {
		return errMissing("volume group")
	}
	if err := x.sys.need("lsvg", "lsfs", "lsdev", "mount", "umount", "fsck", "fuser"); err != nil {
		return err
	}
	v, err := x.look(ctx, r)
	if err != nil {
		return err
	}
	var errs []error
	for _, f := range v.allStanzas {
		if f.auto && slices.Contains(v.devices, f.device) {
			fix := executor.Fix("chfs -A no " + f.point)
			if !v.on { // chfs also writes to the logical volume
				fix = "set mount = false in that entry"
			}
			errs = append(errs, fmt.Errorf("/etc/filesystems mounts %s on %s at boot, when another node may have it mounted; %w", f.device, f.point, fix))
		}
	}
	return errors.Join(errs...)
}

// volumes holds a node's knowledge of a volume group's file systems.
type volumes struct {
	known, on bool      // the volume group is in the ODM, and varied on
	devices   []string  // of its logical volumes
	listed    []lvInfo  // the same, if it is varied on
	table     []mounted // all mounts of the node, oldest first
	mounted   []mounted // those from these devices
	stanzas   []stanza  // for these devices, outermost first
	// unlearned are the logical volumes on the disks that the ODM lacks. Here, their names may be another volume group's.
	unlearned []lvInfo
	unlisted  []string // the mount points of the closed logical volumes that have no stanza

	allStanzas []stanza // of the node
}

// look finds the volume group's logical volumes and their mounts. If the volume group is not varied on, it queries the
// ODM, because the group may have been closed with file systems mounted. Those file systems can no longer be written
// to.
func (x *AllFileSystems) look(ctx context.Context, r executor.Resource) (volumes, error) {
	return x.sys.volumesOf(ctx, r, r.All.VolumeGroup)
}

func (s *System) volumesOf(ctx context.Context, r executor.Resource, name string) (volumes, error) {
	v := volumes{known: true, on: true}
	var idle []lvInfo // closed, but perhaps file systems
	o := s.ask(ctx, r, "lsvg", "-L", "-l", name)
	switch {
	case has(o, idNotVariedOn):
		v.on = false
		if o = s.ask(ctx, r, "lsdev", "-p", name, "-F", "name"); o.Err != nil {
			return v, fmt.Errorf("list the logical volumes of volume group %s, which is not varied on: %w", name, failed(o))
		}
		for lv := range strings.FieldsSeq(o.Output) {
			v.devices = append(v.devices, "/dev/"+lv)
		}
	case has(o, idNoGroup):
		return volumes{}, nil
	case o.Err != nil:
		return v, fmt.Errorf("list the logical volumes of volume group %s: %w", name, failed(o))
	case !strings.HasPrefix(strings.TrimSpace(o.Output), name+":"):
		return v, fmt.Errorf("list the logical volumes of volume group %s: the output of lsvg does not contain it", name)
	default:
		v.listed = parseVolumes(o.Output)
		for _, lv := range v.listed {
			v.devices = append(v.devices, "/dev/"+lv.name)
			if !lv.open && (strings.HasPrefix(lv.point, "/") || lv.kind == "???") {
				idle = append(idle, lv)
			}
		}
		v.unlearned = s.unlearned(ctx, r, name, idle)
		v.devices = slices.DeleteFunc(v.devices, func(device string) bool {
			return slices.ContainsFunc(v.unlearned, func(lv lvInfo) bool { return "/dev/"+lv.name == device })
		})
	}
	o = s.ask(ctx, r, "mount")
	if o.Err != nil {
		return v, fmt.Errorf("list the mounted file systems: %w", failed(o))
	}
	all, err := parseMounts(o.Output)
	if err != nil {
		return v, err
	}
	v.table = all
	v.mounted = slices.DeleteFunc(slices.Clone(all), func(m mounted) bool { return !v.owns(m) })
	// A stanza whose device is gone makes lsfs fail, but it still lists the others.
	o = s.ask(ctx, r, "lsfs", "-c")
	list, err := parseStanzas(o.Output)
	if err != nil {
		return v, errors.Join(err, o.Err)
	}
	v.allStanzas = list
	v.stanzas = slices.DeleteFunc(slices.Clone(list), func(st stanza) bool { return !slices.Contains(v.devices, st.device) })
	slices.SortStableFunc(v.stanzas, func(a, b stanza) int { return strings.Compare(a.point, b.point) })
	if v.on {
		v.stanzas = s.withoutStale(ctx, r, v)
	}
	for _, lv := range idle {
		if lv.point != "" && !slices.ContainsFunc(v.stanzas, func(st stanza) bool { return st.device == "/dev/"+lv.name }) {
			v.unlisted = append(v.unlisted, lv.point)
		}
	}
	return v, nil
}

func (v volumes) owns(m mounted) bool { return m.node == "" && slices.Contains(v.devices, m.device) }

// members returns the file systems that have a stanza.
func (v volumes) members(r executor.Resource) (out []mountset.Member) {
	for _, s := range v.stanzas {
		out = append(out, mountset.Member{Resource: one(r, s),
			Mounted: slices.ContainsFunc(v.mounted, func(m mounted) bool { return m.device == s.device })})
	}
	return out
}

// covered describes a file system of the volume group that a later mount hides, or returns "".
func (v volumes) covered() string {
	for i, m := range v.table {
		if !v.owns(m) {
			continue
		}
		for _, later := range v.table[i+1:] {
			if later.point == m.point || mountset.Inside(m.point, later.point) {
				return hiddenBy(m, later)
			}
		}
	}
	return ""
}

// on reports whether a mount point in the table matches the stanza, whose path may contain links.
func (s stanza) on(point string) bool { return point == s.point || point == behind(s.point) }

// one returns a single file system as a resource for the file system executor, with the scope of the whole set.
func one(r executor.Resource, s stanza) executor.Resource {
	r.FileSystem = &cluster.FileSystem{Name: s.point, Device: s.device, MountPoint: s.point, Type: s.vfs, Options: s.options, StopTimeout: DefaultUnmountTimeout}
	r.All = nil
	return r
}

// Probe looks for mounts from the volume group. The resource is running if there is at least one and all are healthy.
// Those that are not mounted are only named: Monitor decides about them.
func (x *AllFileSystems) Probe(ctx context.Context, r executor.Resource) executor.Result {
	_, res := x.probe(ctx, r)
	return res
}

// Monitor is like Probe, but also reports each file system that has been unmounted, is hidden or is read-only.
func (x *AllFileSystems) Monitor(ctx context.Context, r executor.Resource, _ int) executor.Result {
	v, res := x.probe(ctx, r)
	if res.Status == executor.Unknown || !v.on {
		return res
	}
	if why := v.covered(); why != "" {
		res = say(executor.Degraded, "%s", why)
	} else if len(v.unlisted) > 0 && res.Status == executor.Running {
		res = say(executor.Degraded, "volume group %s has file systems that are not mounted, because /etc/filesystems lacks them: %s",
			r.All.VolumeGroup, strings.Join(v.unlisted, ", "))
	}
	for _, s := range v.stanzas {
		if slices.ContainsFunc(v.mounted, func(m mounted) bool { return m.device == s.device && contains(m.options, "ro") }) {
			if now := x.fs.Monitor(ctx, one(r, s), 0); errors.Is(now.Err, executor.ErrUnusable) {
				return now
			}
		}
	}
	return x.set.Watch(r, v.members(r), res)
}

func (x *AllFileSystems) probe(ctx context.Context, r executor.Resource) (volumes, executor.Result) {
	if r.All == nil {
		return volumes{}, unknown(errMissing("volume group"))
	}
	if err := x.sys.atWork(r); err != nil {
		return volumes{}, unknown(err)
	}
	v, err := x.look(ctx, r)
	if err != nil {
		return v, unknown(err)
	}
	var points []string
	for _, m := range v.mounted {
		points = append(points, m.point)
	}
	x.seen.Store(r.All.VolumeGroup, points)
	if v.on && len(v.stanzas)+len(v.mounted) == 0 && x.set.Started(r) {
		return v, mountset.Empty(r)
	}
	return v, v.result(r.All.VolumeGroup)
}

// PlannedMounts implements executor.MountPlanner.
func (x *AllFileSystems) PlannedMounts(ctx context.Context, r executor.Resource) (points []string) {
	v, _ := x.look(ctx, r) // the start reports an error
	for _, s := range v.stanzas {
		points = append(points, s.point)
	}
	return points
}

// MountUsers implements executor.Unmounter.
func (x *AllFileSystems) MountUsers(ctx context.Context, r executor.Resource) (out []executor.MountUser, err error) {
	v, err := x.look(ctx, r)
	if err != nil {
		return nil, err
	}
	for _, m := range v.mounted {
		pids, err := x.fs.users(ctx, r, m.point, false)
		if err != nil {
			return nil, err
		}
		for _, pid := range pids {
			out = append(out, executor.MountUser{PID: pid, MountPoint: m.point})
		}
	}
	return out, nil
}

// RecallMounts implements executor.MountRecaller.
func (x *AllFileSystems) RecallMounts(r executor.Resource) []string {
	seen, _ := x.seen.Load(r.All.VolumeGroup)
	points, _ := seen.([]string)
	return points
}

func (v volumes) result(name string) executor.Result {
	if len(v.mounted) == 0 {
		return say(executor.Stopped, "no file system of volume group %s is mounted", name)
	}
	var points, missing []string
	for _, m := range v.mounted {
		points = append(points, m.point)
	}
	slices.Sort(points)
	if !v.on {
		return say(executor.Degraded, "volume group %s is not varied on, but some of its file systems are still mounted: %s", name, strings.Join(points, ", "))
	}
	for _, s := range v.stanzas {
		at := slices.IndexFunc(v.mounted, func(m mounted) bool { return m.device == s.device && s.on(m.point) })
		if at < 0 {
			at = slices.IndexFunc(v.mounted, func(m mounted) bool { return m.device == s.device })
		}
		switch {
		case at < 0:
			missing = append(missing, s.point)
		case !s.on(v.mounted[at].point):
			return say(executor.Degraded, "%s is mounted on %s instead of %s", s.device, v.mounted[at].point, s.point)
		case contains(v.mounted[at].options, "ro") && !contains(strings.Split(s.options, ","), "ro"):
			return say(executor.Degraded, "%s is mounted on %s, but read-only", s.device, s.point)
		}
	}
	if len(missing) == len(v.stanzas) {
		return say(executor.Degraded, "mounted file systems of volume group %s are missing in /etc/filesystems: %s", name, strings.Join(points, ", "))
	}
	text := fmt.Sprintf("the file systems of volume group %s are mounted: %s", name, strings.Join(points, ", "))
	if len(missing) > 0 {
		text += "; not mounted: " + strings.Join(missing, ", ")
	}
	return executor.Result{Status: executor.Running, Detail: text}
}

// Start mounts all file systems of the volume group, each after those of the resource group that it lies in.
func (x *AllFileSystems) Start(ctx context.Context, r executor.Resource) executor.Result {
	defer x.set.LockGroup(r)()
	v, before := x.probe(ctx, r)
	if before.Status == executor.Unknown {
		return before
	}
	err := x.mountAll(ctx, r, v)
	v, res := x.probe(context.WithoutCancel(ctx), r)
	if why := v.covered(); why != "" && res.Status == executor.Running {
		res = say(executor.Degraded, "%s", why)
	}
	if err == nil && res.Status != executor.Running {
		err = fmt.Errorf("the file systems of volume group %s were mounted but cannot be used: %s", r.All.VolumeGroup, res.Detail)
	}
	if err != nil {
		return because(res, err)
	}
	return res
}

func (x *AllFileSystems) mountAll(ctx context.Context, r executor.Resource, v volumes) error {
	switch {
	case !v.known:
		return fmt.Errorf("the file systems of volume group %s are unknown because this node does not know the volume group; import it, or set vg_auto_import", r.All.VolumeGroup)
	case !v.on:
		return fmt.Errorf("the file systems cannot be mounted because volume group %s is not varied on on this node", r.All.VolumeGroup)
	case len(v.unlearned) > 0 && len(v.mounted) == 0: // an application would write into the bare mount point
		return notLearned(r.All.VolumeGroup, v.unlearned[0])
	case len(v.stanzas) == 0:
		if err := x.sys.checkNoFileSystems(ctx, r, v.listed); err != nil {
			return err
		}
	}
	var others []mountset.Member
	for _, sibling := range mountset.Siblings(r) {
		theirs, err := x.look(ctx, sibling)
		if err != nil {
			return err
		}
		if theirs.on {
			others = append(others, theirs.members(sibling)...)
		}
	}
	place := func(f *cluster.FileSystem) string { return behind(f.MountPoint) }
	return x.set.Mount(ctx, r, v.members(r), others, place, func(r executor.Resource) error {
		point := place(r.FileSystem)
		if at := slices.IndexFunc(v.table, func(m mounted) bool { return mountset.Inside(m.point, point) }); at >= 0 {
			return mountset.WouldHide(r, v.table[at].point)
		}
		return x.fs.Start(ctx, r).Err
	})
}

// unmountAll unmounts the volume group's file systems, newest first, together with those of the resource group's other
// volume groups that lie inside them or hide them.
func (x *AllFileSystems) unmountAll(ctx context.Context, r executor.Resource, v volumes) error {
	var others volumes
	for _, sibling := range mountset.Siblings(r) {
		theirs, _ := x.look(ctx, sibling) // without an answer, its mounts are treated like a stranger's
		others.devices = append(others.devices, theirs.devices...)
	}
	var leaving []mounted
	for _, m := range v.table {
		blocks := func(o mounted) bool { return mountset.Inside(m.point, o.point) || mountset.Inside(o.point, m.point) }
		if v.owns(m) || others.owns(m) && slices.ContainsFunc(leaving, blocks) {
			leaving = append(leaving, m)
		}
	}
	for _, m := range slices.Backward(leaving) {
		if res := x.fs.Stop(ctx, one(r, stanza{device: m.device, point: m.point})); res.Err != nil {
			return res.Err
		}
	}
	return nil
}

// Stop unmounts whatever is mounted from the volume group.
func (x *AllFileSystems) Stop(ctx context.Context, r executor.Resource) executor.Result {
	defer x.set.LockGroup(r)()
	x.set.Forget(r)
	v, before := x.probe(ctx, r)
	if before.Status == executor.Stopped || before.Status == executor.Unknown {
		return before
	}
	err := x.unmountAll(ctx, r, v)
	look, cancel := iostall.WithTimeout(context.WithoutCancel(ctx), 4*x.sys.o.QueryTimeout)
	defer cancel()
	res := x.Probe(look, r)
	switch {
	case res.Status == executor.Stopped && errors.Is(err, executor.ErrStuck):
		return unknown(err)
	case res.Status == executor.Stopped:
		return res
	case err == nil:
		err = fmt.Errorf("file systems of volume group %s are still mounted: %s", r.All.VolumeGroup, res.Detail)
	}
	return because(res, err)
}
