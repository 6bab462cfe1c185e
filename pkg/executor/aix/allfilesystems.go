package aix

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/cluster"
	"github.com/holdfast-ha/holdfast/pkg/executor"
	"github.com/holdfast-ha/holdfast/pkg/stall"
)

// AllFileSystems is the executor of all file systems of a volume group (FILESYSTEM=ALL).
//
// It mounts the stanzas in /etc/filesystems, which importvg maintains, whose device is a logical volume of the volume
// group. It unmounts according to the mount table: everything mounted from one of the logical volumes, regardless of
// where and by whom.
type AllFileSystems struct {
	sys *System
	fs  *FileSystems
}

var _ executor.Executor = (*AllFileSystems)(nil)

// AllFileSystems returns the executor of all file systems of a volume group.
func (s *System) AllFileSystems() *AllFileSystems { return &AllFileSystems{s, s.FileSystems()} }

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
	for _, f := range v.stanzas {
		if f.auto {
			errs = append(errs, fmt.Errorf("/etc/filesystems mounts %s on %s at boot, when another node may have it mounted; fix: chfs -A no %s", f.device, f.point, f.point))
		}
	}
	return errors.Join(errs...)
}

// volumes holds a node's knowledge of a volume group's file systems.
type volumes struct {
	known, on bool      // the volume group is in the ODM, and varied on
	devices   []string  // of its logical volumes
	mounted   []mounted // mounted from these devices, innermost first
	stanzas   []stanza  // for these devices, outermost first
}

// look finds the volume group's logical volumes and their mounts. If the volume group is not varied on, it queries the
// ODM, because the group may have been closed with file systems mounted. Those file systems can no longer be written
// to.
func (x *AllFileSystems) look(ctx context.Context, r executor.Resource) (volumes, error) {
	name, v := r.All.VolumeGroup, volumes{known: true, on: true}
	o := x.sys.ask(ctx, r, "lsvg", "-L", "-l", name)
	switch {
	case has(o, idNotVariedOn):
		v.on = false
		if o = x.sys.ask(ctx, r, "lsdev", "-p", name, "-F", "name"); o.Err != nil {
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
		for _, lv := range parseVolumes(o.Output) {
			v.devices = append(v.devices, "/dev/"+lv.name)
		}
	}
	o = x.sys.ask(ctx, r, "mount")
	if o.Err != nil {
		return v, fmt.Errorf("list the mounted file systems: %w", failed(o))
	}
	all, err := parseMounts(o.Output)
	if err != nil {
		return v, err
	}
	v.mounted = slices.DeleteFunc(all, func(m mounted) bool { return m.node != "" || !slices.Contains(v.devices, m.device) })
	slices.SortStableFunc(v.mounted, func(a, b mounted) int { return strings.Compare(b.point, a.point) })
	// A stanza whose device is gone makes lsfs fail, but it still lists the others.
	o = x.sys.ask(ctx, r, "lsfs", "-c")
	list, err := parseStanzas(o.Output)
	if err != nil {
		return v, errors.Join(err, o.Err)
	}
	v.stanzas = slices.DeleteFunc(list, func(s stanza) bool { return !slices.Contains(v.devices, s.device) })
	slices.SortStableFunc(v.stanzas, func(a, b stanza) int { return strings.Compare(a.point, b.point) })
	return v, nil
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
// Later additions to /etc/filesystems are reported, and mounted by the next start.
func (x *AllFileSystems) Probe(ctx context.Context, r executor.Resource) executor.Result {
	if r.All == nil {
		return unknown(errMissing("volume group"))
	}
	if err := x.sys.atWork(r); err != nil {
		return unknown(err)
	}
	v, err := x.look(ctx, r)
	if err != nil {
		return unknown(err)
	}
	name := r.All.VolumeGroup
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

// Start mounts all file systems of the volume group, one after another in the order of their paths.
func (x *AllFileSystems) Start(ctx context.Context, r executor.Resource) executor.Result {
	before := x.Probe(ctx, r)
	if before.Status == executor.Unknown {
		return before
	}
	err := x.mountAll(ctx, r)
	res := x.Probe(context.WithoutCancel(ctx), r)
	if err == nil && res.Status != executor.Running {
		err = fmt.Errorf("the file systems of volume group %s were mounted but cannot be used: %s", r.All.VolumeGroup, res.Detail)
	}
	if err != nil {
		return because(res, err)
	}
	return res
}

func (x *AllFileSystems) mountAll(ctx context.Context, r executor.Resource) error {
	v, err := x.look(ctx, r)
	switch {
	case err != nil:
		return err
	case !v.known:
		return fmt.Errorf("the file systems of volume group %s are unknown because this node does not know the volume group; import it, or set vg_auto_import", r.All.VolumeGroup)
	case !v.on:
		return fmt.Errorf("the file systems cannot be mounted because volume group %s is not varied on on this node", r.All.VolumeGroup)
	case len(v.stanzas) == 0:
		return fmt.Errorf("/etc/filesystems has no file system of volume group %s, so this node does not know where to mount them; run: importvg -L %s hdiskN",
			r.All.VolumeGroup, r.All.VolumeGroup)
	}
	for _, s := range v.stanzas {
		res := x.fs.Start(ctx, one(r, s))
		if res.Err == nil && res.Status != executor.Running {
			res.Err = errors.New(res.Detail)
		}
		if res.Err != nil {
			return res.Err
		}
	}
	return nil
}

// Stop unmounts whatever is mounted from the volume group, the innermost first.
func (x *AllFileSystems) Stop(ctx context.Context, r executor.Resource) executor.Result {
	before := x.Probe(ctx, r)
	if before.Status == executor.Stopped || before.Status == executor.Unknown {
		return before
	}
	v, err := x.look(ctx, r)
	for i := 0; err == nil && i < len(v.mounted); i++ {
		m := v.mounted[i]
		if res := x.fs.Stop(ctx, one(r, stanza{device: m.device, point: m.point})); res.Err != nil {
			err = res.Err
		}
	}
	look, cancel := stall.WithTimeout(context.WithoutCancel(ctx), 4*x.sys.o.QueryTimeout)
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
