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
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/platform/iostall"
	"github.com/holdfast-ha/holdfast/pkg/platform/mtab"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/mountset"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// AllFileSystems is the executor of all file systems of a volume group (FILESYSTEM=ALL).
//
// It mounts the lines of the node's /etc/fstab whose device is a logical volume of the volume group. They are read
// while the volume group is active, because a UUID can be resolved only then. It unmounts according to the kernel:
// everything mounted from one of the volume group's devices, regardless of where and by whom. So removing a line from
// the table leaves no mount behind.
type AllFileSystems struct {
	fs     *FileSystems
	groups *VolumeGroups // lists their devices in the kernel
	set    *mountset.Keeper
	table  string
	log    *slog.Logger
}

var _ executor.Executor = (*AllFileSystems)(nil)

// NewAllFileSystems returns the executor of all file systems of a volume group.
func NewAllFileSystems(o AllFileSystemsOptions) *AllFileSystems {
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	return &AllFileSystems{fs: NewFileSystem(FileSystemOptions{Runner: o.Runner, Logger: o.Logger}),
		groups: NewVolumeGroup(VolumeGroupOptions{Runner: o.Runner, SysDir: o.SysDir}),
		set:    mountset.NewKeeper(o.Runner, o.Logger),
		table:  cmp.Or(o.Table, "/etc/fstab"), log: o.Logger.With("component", "file systems")}
}

// Kind returns executor.KindAllFileSystems.
func (x *AllFileSystems) Kind() executor.Kind { return executor.KindAllFileSystems }

var errNoAll = errors.New("internal error: the resource has no volume group for its file systems")

// Validate checks that the node's table has file systems of the volume group, and mounts none of them at boot. While
// the volume group is inactive, any line that uses a UUID or label may be one of them.
func (x *AllFileSystems) Validate(_ context.Context, r executor.Resource) error {
	if r.All == nil {
		return errNoAll
	}
	lines, err := readTable(x.table)
	if err != nil {
		return err
	}
	var errs []error
	found := false
	for _, l := range lines {
		_, named := l.volume(r.All.VolumeGroup)
		found = found || named || l.absent()
		if named && !mtab.HasOption(l.options, "noauto") {
			errs = append(errs, fmt.Errorf("%s mounts %s on %s at boot, when another node may have it mounted; add the option noauto", x.table, l.device, l.point))
		}
	}
	if !found {
		devices, err := x.devices(r.All.VolumeGroup)
		if known := x.known(lines, r, devices); err != nil || len(known) == 0 {
			errs = append(errs, x.noLine(r))
		}
	}
	for _, tool := range []string{"mount", "umount"} {
		_, err := findTool(tool)
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

func (x *AllFileSystems) noLine(r executor.Resource) error {
	return fmt.Errorf("%s has no line for a file system of volume group %s, so this node does not know where to mount them; add them with the option noauto, "+
		"the same on all nodes (/dev/%s/LV /data xfs noauto 0 0)", x.table, r.All.VolumeGroup, r.All.VolumeGroup)
}

// PlannedMounts implements executor.MountPlanner. It leaves out the lines with a UUID or label, which may be anybody's.
func (x *AllFileSystems) PlannedMounts(_ context.Context, r executor.Resource) (points []string) {
	lines, _ := readTable(x.table) // the start reports an error
	for _, l := range lines {
		if _, named := l.volume(r.All.VolumeGroup); named {
			points = append(points, l.point)
		}
	}
	return points
}

// A tableLine is one file system of /etc/fstab.
type tableLine struct{ device, point, fsType, options string }

// readTable reads the system's table, skipping entries that are not mounted on a directory.
func readTable(path string) ([]tableLine, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, fmt.Errorf("list the mounted file systems: %w", err)
	}
	var out []tableLine
	for line := range strings.Lines(string(text)) {
		f := strings.Fields(line)
		if len(f) < 3 || strings.HasPrefix(f[0], "#") || f[2] == "swap" {
			continue
		}
		l := tableLine{device: strings.ReplaceAll(mtab.Unescape(f[0]), `"`, ""), point: mtab.Unescape(f[1]), fsType: f[2]}
		if len(f) > 3 {
			l.options = f[3]
		}
		if l.point = filepath.Clean(l.point); filepath.IsAbs(l.point) && !mtab.HasOption(l.options, "bind") {
			out = append(out, l)
		}
	}
	return out, nil
}

// volume returns the device-mapper name of the line's logical volume, if the line names one in the volume group.
func (l tableLine) volume(group string) (string, bool) {
	if lv, ok := strings.CutPrefix(l.device, "/dev/"+group+"/"); ok {
		return mapperName(group, lv), true
	}
	name, ok := strings.CutPrefix(l.device, "/dev/mapper/")
	return name, ok && ofGroup(name, group)
}

// absent reports whether the line identifies a file system by UUID or label, and none with that tag is currently
// visible.
func (l tableLine) absent() bool {
	if filepath.IsAbs(l.device) || !strings.Contains(l.device, "=") {
		return false
	}
	_, found := numberOf(l.device)
	return !found
}

// numberOf returns the device number for a path, or for a UUID or label through udev's links.
func numberOf(device string) (uint64, bool) {
	if tag, value, ok := strings.Cut(device, "="); ok && !filepath.IsAbs(device) {
		dir := tagDirs[tag]
		if dir == "" || value == "" || strings.Contains(value, "/") {
			return 0, false
		}
		device = filepath.Join("/dev/disk", dir, value)
	}
	var st unix.Stat_t
	if !strings.HasPrefix(device, "/dev/") || unix.Stat(device, &st) != nil || st.Mode&unix.S_IFMT != unix.S_IFBLK {
		return 0, false
	}
	return st.Rdev, true
}

func (d dmDevice) number() uint64 { return unix.Mkdev(d.major, d.minor) }

// known lists the volume group's file systems that are in the table, outermost first.
func (x *AllFileSystems) known(lines []tableLine, r executor.Resource, devices []dmDevice) []*cluster.FileSystem {
	var out []*cluster.FileSystem
	mounts, _ := mtab.Read("self") // without it paths stay as they are written
	for _, l := range lines {
		name, named := l.volume(r.All.VolumeGroup)
		number, seen := numberOf(l.device)
		f := &cluster.FileSystem{Name: l.point, Device: l.device, MountPoint: l.point, Type: l.fsType, Options: l.options, StopTimeout: DefaultUnmountTimeout}
		h, _, _ := x.fs.held.Load(mountKey(f)) // the file system's probe reports any error
		if slices.ContainsFunc(devices, func(d dmDevice) bool {
			return named && d.name == name || seen && d.number() == number || d.number() == h.Disk.Number && !h.Disk.Replaced()
		}) {
			out = append(out, f)
		}
	}
	slices.SortStableFunc(out, func(a, b *cluster.FileSystem) int {
		return strings.Compare(pointOf(a, mounts), pointOf(b, mounts))
	})
	return out
}

// devices lists the volume group's devices, except backup snapshots, which the volume group executor removes.
func (x *AllFileSystems) devices(group string) ([]dmDevice, error) {
	all, err := x.groups.devices(group)
	return slices.DeleteFunc(all, dmDevice.isSnapshot), err
}

// one returns a single file system as a resource for the file system executor. It has the scope of the whole set, so
// that commands left running by an earlier daemon on any of them are detected.
func one(r executor.Resource, f *cluster.FileSystem) executor.Resource {
	r.FileSystem, r.All = f, nil
	return r
}

// A volumeMount is a mount of one of the volume group's devices.
type volumeMount struct {
	mtab.Mount
	device dmDevice
}

// mountsOf returns the mounts of the devices in mount order, and the list of all mounts.
func mountsOf(devices []dmDevice) ([]volumeMount, []mtab.Mount, error) {
	all, err := mtab.Read("self")
	if err != nil {
		return nil, nil, err
	}
	var out []volumeMount
	for _, m := range all {
		k := slices.IndexFunc(devices, func(d dmDevice) bool { return d.is(m) || sameDevice(m.Source, d.number()) })
		if k < 0 {
			continue
		}
		out = append(out, volumeMount{Mount: m, device: devices[k]})
	}
	return out, all, nil
}

// Probe asks the kernel for mounts from the volume group. The resource is running if there is at least one and all are
// healthy. Those that are not mounted are only named: Monitor decides about them.
func (x *AllFileSystems) Probe(ctx context.Context, r executor.Resource) executor.Result {
	if r.All == nil {
		return unknown(errNoAll)
	}
	if err := x.fs.atWork(r); err != nil {
		return unknown(err)
	}
	name := r.All.VolumeGroup
	devices, err := x.devices(name)
	if err != nil {
		return unknown(err)
	}
	here, _, err := mountsOf(devices)
	if err != nil {
		return unknown(err)
	}
	lines, err := readTable(x.table)
	if len(here) == 0 {
		if err == nil && len(devices) > 0 && x.set.Started(r) && len(x.known(lines, r, devices)) == 0 {
			return mountset.Empty(r)
		}
		return say(executor.Stopped, "no file system of volume group %s is mounted", name)
	}
	if err != nil {
		return unknown(fmt.Errorf("%s of volume group %s mounted, but others may be missing: %w", plural(len(here), "file system is",
			"file systems are"), name, err))
	}
	var points, missing []string
	for _, m := range here {
		points = append(points, m.Point)
	}
	known := x.known(lines, r, devices)
	for _, f := range known {
		switch res := x.fs.Probe(ctx, one(r, f)); res.Status {
		case executor.Running:
		case executor.Stopped:
			missing = append(missing, f.MountPoint)
		default:
			return res
		}
	}
	if len(missing) == len(known) {
		return say(executor.Degraded, "mounted file systems of volume group %s are missing in %s: %s", name, x.table, strings.Join(points, ", "))
	}
	text := fmt.Sprintf("the file systems of volume group %s are mounted: %s", name, strings.Join(points, ", "))
	if len(missing) > 0 {
		text += "; not mounted: " + strings.Join(missing, ", ")
	}
	return executor.Result{Status: executor.Running, Detail: text}
}

// Strayed reports which names of the mounted file systems no longer resolve to them.
func (x *AllFileSystems) Strayed(ctx context.Context, r executor.Resource) []string {
	lines, _ := readTable(x.table) // the probe reports any error
	devices, _ := x.devices(r.All.VolumeGroup)
	var out []string
	for _, f := range x.known(lines, r, devices) {
		out = append(out, x.fs.Strayed(ctx, one(r, f))...)
	}
	return out
}

// Start mounts all of the volume group's file systems that are in the table, each after those of the resource group
// that it lies in.
func (x *AllFileSystems) Start(ctx context.Context, r executor.Resource) executor.Result {
	defer x.set.LockGroup(r)()
	before := x.Probe(ctx, r)
	if before.Status == executor.Unknown {
		return before
	}
	missed, err := x.mountAll(ctx, r)
	res := x.Probe(context.WithoutCancel(ctx), r)
	switch {
	case err != nil:
		return because(res, err)
	case res.Status != executor.Running:
		return because(res, fmt.Errorf("the file systems of volume group %s were mounted but cannot be used: %s", r.All.VolumeGroup, res.Detail))
	}
	if len(missed) > 0 {
		x.log.Warn("some logical volumes were not mounted because they are missing in the system's table", "volume_group", r.All.VolumeGroup,
			"volumes", strings.Join(missed, ", "), "table", x.table)
		res.Detail += "; missing in " + x.table + ": " + strings.Join(missed, ", ")
	}
	return res
}

// mountAll mounts the file systems, and lists the logical volumes that are missing from the table.
func (x *AllFileSystems) mountAll(ctx context.Context, r executor.Resource) ([]string, error) {
	devices, err := x.devices(r.All.VolumeGroup)
	if err != nil {
		return nil, err
	}
	if len(devices) == 0 {
		return nil, fmt.Errorf("the file systems cannot be mounted because volume group %s is not active on this node", r.All.VolumeGroup)
	}
	lines, err := readTable(x.table)
	if err != nil {
		return nil, err
	}
	known := x.known(lines, r, devices)
	if len(known) == 0 && !x.set.Started(r) {
		return nil, x.noLine(r)
	}
	var others []mountset.Member
	for _, sibling := range mountset.Siblings(r) {
		theirs, err := x.devices(sibling.Name)
		if err != nil {
			return nil, err
		}
		others = append(others, toMount(sibling, x.known(lines, sibling, theirs))...)
	}
	mounts, _ := mtab.Read("self") // without it paths stay as they are written
	place := func(f *cluster.FileSystem) string { return pointOf(f, mounts) }
	err = x.set.Mount(ctx, r, toMount(r, known), others, place, func(r executor.Resource) error { return x.mountOne(ctx, r) })
	return x.unlisted(r, devices, known), err
}

// toMount leaves it to mountOne to find out which of the file systems are mounted already.
func toMount(r executor.Resource, list []*cluster.FileSystem) (out []mountset.Member) {
	for _, f := range list {
		out = append(out, mountset.Member{Resource: one(r, f)})
	}
	return out
}

func (x *AllFileSystems) mountOne(ctx context.Context, r executor.Resource) error {
	f := r.FileSystem
	res := x.fs.Probe(ctx, r)
	if res.Status == executor.Running {
		return nil
	}
	all, err := mtab.Read("self")
	if err != nil {
		return err
	}
	point := pointOf(f, all)
	for _, m := range all {
		if m.Point != point && mtab.Below(m.Point, point) {
			return mountset.WouldHide(r, m.Point)
		}
	}
	if res = x.fs.Start(ctx, r); res.Err == nil && res.Status != executor.Running {
		res.Err = errors.New(res.Detail)
	}
	return res.Err
}

// unlisted lists the logical volumes that are missing from the table, except those that are components of others.
func (x *AllFileSystems) unlisted(r executor.Resource, devices []dmDevice, known []*cluster.FileSystem) []string {
	var out []string
	for _, d := range devices {
		listed := slices.ContainsFunc(known, func(f *cluster.FileSystem) bool {
			name, named := tableLine{device: f.Device}.volume(r.All.VolumeGroup)
			number, seen := numberOf(f.Device)
			return named && name == d.name || seen && number == d.number()
		})
		if !listed && len(d.holders) == 0 {
			out = append(out, d.name)
		}
	}
	return out
}

// Stop unmounts whatever is mounted from the volume group, the newest and innermost first.
func (x *AllFileSystems) Stop(ctx context.Context, r executor.Resource) executor.Result {
	if r.All == nil {
		return unknown(errNoAll)
	}
	defer x.set.LockGroup(r)()
	if err := x.fs.atWork(r); err != nil {
		return unknown(err)
	}
	x.set.Forget(r)
	err := x.unmountAll(ctx, r)
	res := x.Probe(context.WithoutCancel(ctx), r)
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

func (x *AllFileSystems) unmountAll(ctx context.Context, r executor.Resource) error {
	var others, unmounted []dmDevice
	for _, sibling := range mountset.Siblings(r) {
		theirs, _ := x.devices(sibling.Name) // without an answer, its mounts are treated like a stranger's
		others = append(others, theirs...)
	}
	for {
		devices, err := x.devices(r.All.VolumeGroup)
		if err != nil {
			return err
		}
		ofGroup, all, err := mountsOf(slices.Concat(devices, others))
		if err != nil {
			return err
		}
		here := slices.DeleteFunc(slices.Clone(ofGroup), func(m volumeMount) bool {
			return !slices.ContainsFunc(devices, func(d dmDevice) bool { return d.name == m.device.name })
		})
		if len(here) == 0 {
			return x.heldElsewhere(ctx, unmounted)
		}
		newest := here[len(here)-1].Mount
		leaf := mtab.LeafOf(newest, all)
		outer := one(r, &cluster.FileSystem{Name: newest.Point, MountPoint: newest.Point})
		if cover := mtab.Hider(newest, all); cover != nil {
			if !slices.ContainsFunc(ofGroup, func(m volumeMount) bool { return m.ID == cover.Parent || m.ID == cover.ID }) {
				return hidden(outer, *cover)
			}
			leaf = mtab.LeafOf(*cover, all)
		}
		if at := slices.IndexFunc(ofGroup, func(m volumeMount) bool { return m.ID == leaf.ID }); at >= 0 {
			err = x.unmountOne(ctx, r, leaf)
			unmounted = append(unmounted, ofGroup[at].device)
		} else {
			err = x.fs.unmountInside(ctx, outer, leaf, all, DefaultUnmountTimeout)
		}
		if err != nil {
			return err
		}
	}
}

// flushTimeout is the timeout for flushing one file system. Unlike for listed file systems, it cannot be set
// individually.
const flushTimeout = time.Minute

func (x *AllFileSystems) unmountOne(ctx context.Context, r executor.Resource, m mtab.Mount) error {
	f := &cluster.FileSystem{Name: m.Point, MountPoint: m.Point}
	if err := awaitThaw(ctx, f.Name, m.Point); err != nil {
		return err
	}
	flushing, cancel := iostall.WithTimeout(ctx, flushTimeout)
	defer cancel()
	if err := x.fs.flush(flushing, f); err != nil {
		return err
	}
	ctx, cancel = iostall.WithTimeout(ctx, DefaultUnmountTimeout)
	defer cancel()
	return x.fs.unmount(ctx, one(r, f), m, DefaultUnmountTimeout)
}

// heldElsewhere looks for the devices in the mount namespaces of other processes, where the kernel would go on writing to them.
// It waits a little, because the private view of an assistant gives up its copy only after the unmount.
func (x *AllFileSystems) heldElsewhere(ctx context.Context, devices []dmDevice) error {
	began := time.Now()
	for _, d := range devices {
		for at := d.elsewhere(); len(at) > 0; at = d.elsewhere() {
			if time.Since(began) > lingerLimit || sleep.For(ctx, 50*time.Millisecond) != nil {
				return fmt.Errorf("%s and is therefore still in use: %w", at[0], executor.ErrStuck)
			}
		}
	}
	return nil
}
