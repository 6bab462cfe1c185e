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
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/platform/iostall"
	"github.com/holdfast-ha/holdfast/pkg/platform/mtab"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/linux/blockdev"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// VolumeGroups is the executor of LVM2 volume groups with a system ID.
//
// It reads the active volumes from the kernel's list of device-mapper devices, not from LVM, because that list stays
// available and correct when the disks are gone or LVM hangs. The volume group's properties come from LVM.
//
// A system ID is a label in the metadata, not a fence: LVM checks it before it acts, but active volumes keep writing
// whatever the label says. The lease, the deadman and the fence ensure that only one node acts. The ID is taken over
// only by a start, which the log admits only when no other node holds the group. Its purpose is to stop LVM on the
// other nodes, at boot or by hand, from activating a volume group that the cluster has given to this node.
type VolumeGroups struct {
	o   VolumeGroupOptions
	log *slog.Logger
	old atomic.Bool // the local LVM predates 2.03.12 and lacks vg_autoactivation

	held *executor.Holdings[string] // the UUID of a volume group that is active here

	snapshots Snapshots // for backups
	lastDisks sync.Map  // the names of each volume group's disks, as LVM last reported them
}

var (
	_ executor.Executor = (*VolumeGroups)(nil)
	_ executor.Watcher  = (*VolumeGroups)(nil)
)

// NewVolumeGroup returns the executor of volume groups.
func NewVolumeGroup(o VolumeGroupOptions) *VolumeGroups {
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	o.SysDir = cmp.Or(o.SysDir, "/sys")
	o.QueryTimeout = cmp.Or(o.QueryTimeout, DefaultLVMQuery)
	x := &VolumeGroups{o: o, log: o.Logger.With("component", "volume group")}
	x.held = executor.NewHoldings[string](o.Runner, executor.KindVolumeGroup, x.log)
	x.snapshots.Node, x.snapshots.Runner, x.snapshots.Log = snapshotNode{x}, o.Runner, x.log
	return x
}

// Kind returns executor.KindVolumeGroup.
func (x *VolumeGroups) Kind() executor.Kind { return executor.KindVolumeGroup }

var errNoGroup = errors.New("internal error: the resource has no volume group")

// Validate checks that LVM is there and has a system id on this node, and that the volume group can be seen and is of a kind that
// can be taken over.
func (x *VolumeGroups) Validate(ctx context.Context, r executor.Resource) error {
	g := r.VolumeGroup
	if g == nil {
		return errNoGroup
	}
	if g.Mode == cluster.VolumeGroupEnhanced {
		return fmt.Errorf("volume group %s cannot be used in enhanced concurrent mode on Linux: set its mode to %s", g.Name, cluster.VolumeGroupExclusive)
	}
	var errs []error
	for _, name := range []string{"lvm", "dmsetup"} {
		_, err := x.find(name)
		errs = append(errs, err)
	}
	if err := errors.Join(errs...); err != nil {
		return err
	}
	if _, err := x.systemID(ctx, r); err != nil {
		errs = append(errs, err)
	}
	v, err := x.report(ctx, r)
	switch {
	case err != nil:
		errs = append(errs, err)
	case v == nil && !g.AutoImport:
		errs = append(errs, x.notFound(g))
	case v != nil:
		x.noteDisks(v)
		errs = append(errs, usable(g, v))
		if out := x.leftOut(ctx, r, v); len(out.disks) > 0 && !out.unlisted {
			errs = append(errs, out.refusal(g.Name))
		}
	}
	return errors.Join(errs...)
}

func (x *VolumeGroups) notFound(g *executor.VolumeGroup) error {
	return fmt.Errorf("volume group %s was not found on this node: either its disks are missing (lsblk), or LVM's devices file does not contain them "+
		"(vgimportdevices %s, or set vg_auto_import)", g.Name, g.Name)
}

// usable rejects volume groups that are not meant for one node at a time.
func usable(g *executor.VolumeGroup, v *vgReport) error {
	switch {
	case v.LockType != "" && v.LockType != "none":
		return fmt.Errorf("volume group %s is shared by lvmlockd (lock type %s), but Holdfast needs volume groups with a system id; "+
			"change it with vgchange --lock-type none %s", g.Name, v.LockType, g.Name)
	case v.Clustered != "":
		return fmt.Errorf("volume group %s is clustered (clvmd), but Holdfast needs volume groups with a system id; change it with vgchange -cn %s",
			g.Name, g.Name)
	case v.Exported != "" && !g.AutoImport:
		return fmt.Errorf("volume group %s is exported: import it (vgimport %s), or set vg_auto_import", g.Name, g.Name)
	case len(v.wanted()) == 0:
		return fmt.Errorf("volume group %s has no logical volume to activate", g.Name)
	}
	return nil
}

// Probe looks for the volume group's devices in the kernel, and asks LVM about them when there are some.
func (x *VolumeGroups) Probe(ctx context.Context, r executor.Resource) executor.Result {
	res, _ := x.readState(ctx, r)
	return res
}

func (x *VolumeGroups) readState(ctx context.Context, r executor.Resource) (executor.Result, *vgReport) {
	g := r.VolumeGroup
	if g == nil {
		return unknown(errNoGroup), nil
	}
	if err := x.atWork(r); err != nil {
		return unknown(err), nil
	}
	devices, err := x.devices(g.Name)
	if err != nil {
		return unknown(err), nil
	}
	if len(devices) == 0 {
		return say(executor.Stopped, "no logical volume of volume group %s is active", g.Name), nil
	}
	r = renamed(r, devices)
	v, err := x.report(ctx, r)
	if err != nil {
		return unknown(fmt.Errorf("volume group %s has %s here, but LVM does not report its state: %w", g.Name,
			plural(len(devices), "device", "devices"), err)), nil
	}
	if v != nil {
		x.noteDisks(v)
	}
	return judgeGroup(r.VolumeGroup, devices, v), v
}

func judgeGroup(g *executor.VolumeGroup, devices []dmDevice, v *vgReport) executor.Result {
	if v == nil {
		return say(executor.Degraded, "%s of volume group %s active here, but none of its disks was found", plural(len(devices), "device is", "devices are"), g.Name)
	}
	if off := inactive(g, devices, v); len(off) > 0 {
		return say(executor.Degraded, "volume group %s is only partly active; inactive: %s", g.Name, strings.Join(off, ", "))
	}
	text := fmt.Sprintf("volume group %s is active with %s", g.Name, plural(len(v.wanted()), "logical volume", "logical volumes"))
	if lost := v.lost(); len(lost) > 0 {
		text += fmt.Sprintf("; %d of its %d disks are missing", len(lost), len(v.disks))
	}
	return executor.Result{Status: executor.Running, Detail: text}
}

// inactive lists the logical volumes that should be active and are not.
func inactive(g *executor.VolumeGroup, devices []dmDevice, v *vgReport) []string {
	var out []string
	for _, l := range v.wanted() {
		if !slices.ContainsFunc(devices, func(d dmDevice) bool { return d.name == mapperName(g.Name, l.Name) }) {
			out = append(out, l.Name)
		}
	}
	return out
}

// Monitor checks that the volume group is still complete. Degraded without an error means that disks are missing but no
// data is lost yet. An error means that logical volumes have lost data or are missing, so anything on top of them
// fails.
func (x *VolumeGroups) Monitor(ctx context.Context, r executor.Resource, _ int) executor.Result {
	res, v := x.readState(ctx, r)
	switch {
	case res.Status == executor.Unknown:
		return res
	case res.Status != executor.Running:
		return because(res, fmt.Errorf("volume group %s is lost: %s", r.VolumeGroup.Name, res.Detail))
	}
	lost := v.lost()
	switch incomplete := v.incomplete(); {
	case len(incomplete) > 0:
		return because(executor.Result{Status: executor.Degraded}, fmt.Errorf("volume group %s is lost: without %s (%s) the logical volumes %s are incomplete",
			r.VolumeGroup.Name, plural(len(lost), "disk", "disks"), strings.Join(lost, ", "), strings.Join(incomplete, ", ")))
	case len(lost) > 0:
		return say(executor.Degraded, "volume group %s has lost %s (%s); its logical volumes are complete", r.VolumeGroup.Name,
			plural(len(lost), "disk", "disks"), strings.Join(lost, ", "))
	}
	return res
}

// Start takes the volume group over when its system id is another node's, and activates it.
func (x *VolumeGroups) Start(ctx context.Context, r executor.Resource) executor.Result {
	before := x.Probe(ctx, r)
	if before.Status == executor.Running || before.Status == executor.Unknown {
		return before
	}
	how, err := x.bringUp(ctx, r)
	after, cancel := iostall.WithTimeout(context.WithoutCancel(ctx), x.o.QueryTimeout)
	defer cancel()
	res := x.Probe(after, r)
	switch {
	case err != nil:
		return because(res, err)
	case res.Status != executor.Running:
		return because(res, fmt.Errorf("volume group %s was activated but cannot be used: %s", r.VolumeGroup.Name, res.Detail))
	}
	res.Detail += how
	return res
}

// bringUp performs the steps of an activation, and verifies each. It returns a clause for the operator.
func (x *VolumeGroups) bringUp(ctx context.Context, r executor.Resource) (string, error) {
	own, err := x.systemID(ctx, r)
	if err != nil {
		return "", err
	}
	v, err := x.known(ctx, r)
	if err != nil {
		return "", err
	}
	if err := v.sameData(ctx); err != nil {
		return "", err
	}
	how := ""
	if v.SystemID != "" && v.SystemID != own {
		if err := x.mayTake(ctx, r, v.SystemID); err != nil {
			return "", err
		}
		how = "; taken over from " + v.SystemID
	}
	if err := x.enoughDisks(r, v); err != nil {
		return "", err
	}
	if v, err = x.imported(ctx, r, v); err != nil {
		return "", err
	}
	if v, err = x.takeOver(ctx, r, v, own); err != nil {
		return "", err
	}
	x.neverAtBoot(ctx, r, v)
	if slices.ContainsFunc(v.volumes, func(l lvReport) bool { return l.ofBackup() }) {
		x.snapshots.RemoveLeft(ctx, r.Name)
	}
	forced, err := x.activate(ctx, r, v, own)
	return how + forced, err
}

// mayTake asks whether another host's volume group may be taken over.
func (x *VolumeGroups) mayTake(ctx context.Context, r executor.Resource, id string) error {
	if x.o.Owner == nil {
		return fmt.Errorf("volume group %s has the system id %s of another host, which may still use it", r.VolumeGroup.Name, id)
	}
	return x.o.Owner(ctx, r, id)
}

// enoughDisks requires more than half of the disks, as AIX does. With fewer, the newest metadata may be on the missing
// disks, and another host that sees them may be using them. Only FORCED_VARYON continues in that case.
func (x *VolumeGroups) enoughDisks(r executor.Resource, v *vgReport) error {
	g := r.VolumeGroup
	if v.quorum() || g.Forced {
		return nil
	}
	return fmt.Errorf("volume group %s has no quorum because %d of its %d disks are missing on this node (%s); check them with lsblk. To continue without their data, set forced_varyon",
		g.Name, len(v.lost()), len(v.disks), strings.Join(v.lost(), ", "))
}

// imported imports a volume group that was exported.
func (x *VolumeGroups) imported(ctx context.Context, r executor.Resource, v *vgReport) (*vgReport, error) {
	if v.Exported == "" {
		return v, nil
	}
	name := r.VolumeGroup.Name
	x.log.Warn("importing a volume group that was exported", "volume_group", name)
	o := x.lvm(ctx, r, "vgimport", v.SystemID, "vgimport", name)
	now, err := x.again(ctx, r)
	if err == nil && now.Exported != "" {
		err = fmt.Errorf("import volume group %s: it is still exported%s", name, said(o))
	}
	return now, err
}

// again rereads the report of a volume group that must exist.
func (x *VolumeGroups) again(ctx context.Context, r executor.Resource) (*vgReport, error) {
	v, err := x.report(ctx, r)
	if err == nil && v == nil {
		err = x.notFound(r.VolumeGroup)
	}
	return v, err
}

// takeOver writes this node's system ID into the volume group. LVM does not modify a volume group with missing disks,
// so such a group keeps its label and is activated under it.
func (x *VolumeGroups) takeOver(ctx context.Context, r executor.Resource, v *vgReport, own string) (*vgReport, error) {
	if v.SystemID == own {
		return v, nil
	}
	name := r.VolumeGroup.Name
	if lost := v.lost(); len(lost) > 0 {
		x.log.Warn("a volume group with missing disks keeps the system id of its last host", "volume_group", name, "system_id", v.SystemID,
			"missing", strings.Join(lost, ", "))
		return v, nil
	}
	x.log.Info("taking over a volume group", "volume_group", name, "from", v.SystemID, "by", own, "proof", executor.Proof(ctx))
	o := x.lvm(ctx, r, "systemid", v.SystemID, "vgchange", "--yes", "--systemid", own, name)
	now, err := x.again(ctx, r)
	if err == nil && now.SystemID != own {
		err = fmt.Errorf("take over volume group %s: its system id is %q instead of %q%s", name, now.SystemID, own, said(o))
	}
	return now, err
}

// neverAtBoot disables automatic activation, because a cluster's volume group must not come up at boot. A failure to
// write the setting is reported, but does not stop the start.
func (x *VolumeGroups) neverAtBoot(ctx context.Context, r executor.Resource, v *vgReport) {
	if x.old.Load() {
		x.log.Warn("this node activates the volume group at boot unless lvm.conf excludes it, because this version of LVM cannot switch that off for one volume group",
			"volume_group", r.VolumeGroup.Name, "fix", "list all other volume groups in auto_activation_volume_list of /etc/lvm/lvm.conf")
		return
	}
	if v.AutoOn == "" || len(v.lost()) > 0 {
		return
	}
	o := x.lvm(ctx, r, "setautoactivation", v.SystemID, "vgchange", "--setautoactivation", "n", r.VolumeGroup.Name)
	if now, err := x.again(ctx, r); err != nil || now.AutoOn != "" {
		x.log.Warn("this node would activate the volume group at boot", "volume_group", r.VolumeGroup.Name, "fix", "vgchange --setautoactivation n "+r.VolumeGroup.Name,
			"cause", strings.TrimPrefix(said(o), ": "))
	}
}

// activate activates the logical volumes. Incomplete volumes are activated only with FORCED_VARYON.
func (x *VolumeGroups) activate(ctx context.Context, r executor.Resource, v *vgReport, own string) (string, error) {
	g := r.VolumeGroup
	owner := ""
	if v.SystemID != own {
		owner = v.SystemID
	}
	o := x.lvm(ctx, r, "activate", owner, "vgchange", "--activate", "y", g.Name)
	off, err := x.off(r, v)
	if err != nil || len(off) == 0 {
		return "", err
	}
	if ctx.Err() != nil || !g.Forced || len(v.lost()) == 0 {
		why := ""
		if lost := v.lost(); len(lost) > 0 {
			why = fmt.Sprintf("; %d of its %d disks are missing on this node (%s); to continue without their data, set forced_varyon", len(lost), len(v.disks),
				strings.Join(lost, ", "))
		}
		return "", fmt.Errorf("activate volume group %s: %s did not become active%s%s", g.Name, strings.Join(off, ", "), said(o), why)
	}
	lost := strings.Join(v.lost(), ", ")
	x.log.Error("forcing the activation of a volume group with missing disks", "volume_group", g.Name, "missing", lost)
	o = x.lvm(ctx, r, "force", owner, "vgchange", "--activate", "y", "--activationmode", "partial", g.Name)
	if off, err = x.off(r, v); err == nil && len(off) > 0 {
		err = fmt.Errorf("force the activation of volume group %s: %s did not become active%s", g.Name, strings.Join(off, ", "), said(o))
	}
	return "; forced, without " + lost, err
}

// off lists the logical volumes that should be active by now but are not.
func (x *VolumeGroups) off(r executor.Resource, v *vgReport) ([]string, error) {
	devices, err := x.devices(r.VolumeGroup.Name)
	if err != nil {
		return nil, err
	}
	return inactive(r.VolumeGroup, devices, v), nil
}

// Stop deactivates the volume group. If LVM cannot, because it no longer finds the disks, the devices are removed
// through device-mapper. Neither removes an open device; the error names its holder.
func (x *VolumeGroups) Stop(ctx context.Context, r executor.Resource) executor.Result {
	g := r.VolumeGroup
	if g == nil {
		return unknown(errNoGroup)
	}
	if err := x.atWork(r); err != nil {
		return unknown(err)
	}
	defer x.snapshots.Alone(ctx, g.Name)()
	devices, err := x.devices(g.Name)
	switch {
	case err != nil:
		return unknown(err)
	case len(devices) == 0:
		return say(executor.Stopped, "no logical volume of volume group %s is active", g.Name)
	}
	removeSnapshots := x.letGo(ctx, r, devices)
	o := x.deactivate(ctx, renamed(r, devices))
	after, cancel := iostall.WithTimeout(context.WithoutCancel(ctx), x.o.QueryTimeout)
	defer cancel()
	if err := x.atWork(r); err != nil {
		return unknown(err)
	}
	if devices, err = x.devices(g.Name); err != nil {
		return unknown(err)
	}
	if len(devices) == 0 {
		removeSnapshots()
		return say(executor.Stopped, "volume group %s was deactivated", g.Name)
	}
	err = fmt.Errorf("deactivate volume group %s: %s still active%s%s", g.Name, plural(len(devices), "device is", "devices are"), said(o),
		x.holders(after, r, devices))
	return executor.Result{Status: executor.Running, Detail: err.Error(), Err: err}
}

// deactivate tries twice, because a program that probes each new device (udev's) may briefly have one open.
func (x *VolumeGroups) deactivate(ctx context.Context, r executor.Resource) executor.Outcome {
	var o executor.Outcome
	for try := range 2 {
		v, err := x.report(ctx, r)
		owner := ""
		if v != nil {
			owner = v.SystemID
		}
		o = x.lvm(ctx, r, "deactivate", owner, "vgchange", "--activate", "n", r.VolumeGroup.Name)
		if err != nil || v == nil {
			o = x.removeDevices(ctx, r, o)
		}
		left, err := x.devices(r.VolumeGroup.Name)
		if err != nil || len(left) == 0 || try > 0 {
			break
		}
		if sleep.For(ctx, 500*time.Millisecond) != nil {
			return o
		}
	}
	return o
}

// removeDevices removes the devices of a volume group that LVM cannot find, topmost first. It never uses force, so an
// open device stays.
func (x *VolumeGroups) removeDevices(ctx context.Context, r executor.Resource, o executor.Outcome) executor.Outcome {
	for {
		devices, err := x.devices(r.VolumeGroup.Name)
		if err != nil {
			return o
		}
		gone := false
		for _, d := range devices {
			if len(d.holders) > 0 || ctx.Err() != nil {
				continue
			}
			x.log.Warn("removing a device of a volume group that LVM does not find", "volume_group", r.VolumeGroup.Name, "device", d.name)
			if o = x.command(ctx, r, "dmsetup", "dmsetup", "remove", d.name); o.Err == nil {
				gone = true
			}
		}
		if !gone {
			return o
		}
	}
}

// holders describes what prevents the devices from being deactivated.
func (x *VolumeGroups) holders(ctx context.Context, r executor.Resource, devices []dmDevice) string {
	var out []string
	mounts, _ := mtab.Read("self")
	for _, d := range devices {
		for _, h := range d.holders {
			if !slices.ContainsFunc(devices, func(o dmDevice) bool { return o.kernel == h }) {
				out = append(out, fmt.Sprintf("%s is used by %s", d.name, h))
			}
		}
		for _, m := range mounts {
			if d.is(m) {
				out = append(out, fmt.Sprintf("%s is mounted on %s", d.name, m.Point))
			}
		}
		out = append(out, d.elsewhere()...)
		out = append(out, d.processes()...)
	}
	if len(out) == 0 {
		if v, err := x.report(ctx, r); err == nil && v != nil && len(v.open()) > 0 {
			out = append(out, "their user cannot be found (check for an NFS export, a loop device or swap): "+strings.Join(v.open(), ", "))
		}
	}
	if len(out) > 8 {
		out = append(out[:8], fmt.Sprintf("and %d more", len(out)-8))
	}
	if len(out) == 0 {
		return ""
	}
	return "; " + strings.Join(out, "; ")
}

// A dmDevice is one device of device-mapper.
type dmDevice struct {
	kernel       string // dm-3
	name         string // vg-lv
	group        string // the UUID of its volume group
	major, minor uint32
	holders      []string // kernel names of the devices stacked on it
}

// devices lists the volume group's devices in the kernel. Once seen, they are identified by the volume group's UUID
// until the last one is gone, because vgrename renames active devices.
func (x *VolumeGroups) devices(group string) ([]dmDevice, error) {
	defer x.held.Lock(group)()
	held, found, err := x.held.Load(group)
	if err != nil {
		return nil, err
	}
	block := filepath.Join(x.o.SysDir, "block")
	all, err := os.ReadDir(block)
	if err != nil {
		return nil, fmt.Errorf("list the active logical volumes: %w", err)
	}
	var out []dmDevice
	for _, e := range all {
		if !strings.HasPrefix(e.Name(), "dm-") {
			continue
		}
		d, id, err := readDevice(block, e.Name())
		switch {
		case errors.Is(err, os.ErrNotExist): // it went away meanwhile
		case err != nil:
			return nil, fmt.Errorf("list the active logical volumes: %w", err)
		case strings.HasPrefix(id, "LVM-") && (ofGroup(d.name, group) || found && d.group == held):
			out = append(out, d)
		}
	}
	switch {
	case slices.ContainsFunc(out, func(d dmDevice) bool { return found && d.group == held }):
	case len(out) > 0 && out[0].group != "":
		x.held.Save(group, out[0].group)
	case found:
		x.held.Forget(group)
	}
	return out, nil
}

// renamed returns the resource with the volume group name that its devices have now.
func renamed(r executor.Resource, devices []dmDevice) executor.Resource {
	g := *r.VolumeGroup
	if len(devices) == 0 || slices.ContainsFunc(devices, func(d dmDevice) bool { return ofGroup(d.name, g.Name) }) {
		return r
	}
	name, _, _ := strings.Cut(strings.ReplaceAll(devices[0].name, "--", "/"), "-")
	g.Name, r.VolumeGroup = strings.ReplaceAll(name, "/", "-"), &g
	return r
}

// Strayed reports that the volume group was renamed while active.
func (x *VolumeGroups) Strayed(_ context.Context, r executor.Resource) []string {
	was := r.VolumeGroup.Name
	devices, _ := x.devices(was) // the probe reports any error
	if now := renamed(r, devices).VolumeGroup.Name; now != was {
		return []string{fmt.Sprintf("the volume group was renamed to %s, so no node can activate it as %s", now, was)}
	}
	return nil
}

func readDevice(block, kernel string) (dmDevice, string, error) {
	d := dmDevice{kernel: kernel}
	read := func(name string) (string, error) {
		text, err := os.ReadFile(filepath.Join(block, kernel, name))
		return strings.TrimSpace(string(text)), err
	}
	var err error
	if d.name, err = read("dm/name"); err != nil {
		return d, "", err
	}
	id, err := read("dm/uuid")
	if err != nil {
		return d, "", err
	}
	if len(id) >= len("LVM-")+32 { // followed by the UUID of the logical volume
		d.group = id[len("LVM-"):][:32]
	}
	number, err := read("dev")
	if err != nil {
		return d, "", err
	}
	if _, err := fmt.Sscanf(number, "%d:%d", &d.major, &d.minor); err != nil {
		return d, "", fmt.Errorf("device %s has the number %q: %w", kernel, number, err)
	}
	holders, _ := os.ReadDir(filepath.Join(block, kernel, "holders"))
	for _, h := range holders {
		d.holders = append(d.holders, h.Name())
	}
	return d, id, nil
}

func (d dmDevice) is(m mtab.Mount) bool { return m.Major == d.major && m.Minor == d.minor }

// elsewhere finds the device in the mount namespaces of other processes.
func (d dmDevice) elsewhere() []string {
	for _, pid := range blockdev.OtherNamespaces() {
		mounts, _ := mtab.Read(pid)
		for _, m := range mounts {
			if d.is(m) {
				return []string{fmt.Sprintf("%s is mounted on %s in the mount namespace of process %s (%s)", d.name, m.Point, pid, blockdev.CommandOf(pid))}
			}
		}
	}
	return nil
}

// processes lists the processes that have the device itself open.
func (d dmDevice) processes() []string {
	pids, _ := executor.Processes()
	var out []string
	for _, pid := range pids {
		fds, _ := os.ReadDir("/proc/" + pid + "/fd")
		for _, fd := range fds {
			path := filepath.Join("/proc", pid, "fd", fd.Name())
			target, err := os.Readlink(path)
			if err != nil || !strings.HasPrefix(target, "/dev/") {
				continue
			}
			var st unix.Stat_t
			if unix.Stat(path, &st) == nil && st.Mode&unix.S_IFMT == unix.S_IFBLK && st.Rdev == unix.Mkdev(d.major, d.minor) {
				out = append(out, fmt.Sprintf("%s is open in process %s (%s)", d.name, pid, blockdev.CommandOf(pid)))
				break
			}
		}
	}
	return out
}

// systemID returns this node's system ID. A node without one cannot own a volume group.
func (x *VolumeGroups) systemID(ctx context.Context, r executor.Resource) (string, error) {
	o := x.query(ctx, r, withSettings([]string{"systemid"})...)
	for line := range strings.Lines(o.Output) {
		if id, ok := strings.CutPrefix(strings.TrimSpace(line), "system ID:"); ok && o.Err == nil {
			if id = strings.TrimSpace(id); id != "" && x.o.Self != nil {
				return id, x.o.Self(id)
			} else if id != "" {
				return id, nil
			}
			return "", errors.New(`LVM has no system id on this node, so this node cannot own a volume group; set system_id_source = "uname" in the section ` +
				"global of /etc/lvm/lvm.conf on each node")
		}
	}
	return "", fmt.Errorf("read this node's system id from LVM: %w", lastSaid(o))
}

// find looks a command up.
func (x *VolumeGroups) find(name string) (string, error) {
	if x.o.CommandDir == "" {
		return findTool(name)
	}
	path := filepath.Join(x.o.CommandDir, name)
	_, err := os.Stat(path)
	return path, err
}

// reportLimit caps the size of a report. A volume group may have thousands of logical volumes.
const reportLimit = 16 << 20

// query runs an lvm query.
func (x *VolumeGroups) query(ctx context.Context, r executor.Resource, args ...string) executor.Outcome {
	return x.run(ctx, executor.Command{Scope: executor.ScopeOf(r), Op: "look", Args: args, Unrecorded: true, Timeout: x.o.QueryTimeout,
		Once: true, OutputLimit: reportLimit}, "lvm")
}

// safeID reports whether a system ID read from the disks has a form that LVM would produce.
func safeID(id string) bool {
	return id != "" && strings.Trim(id, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-") == ""
}

func (x *VolumeGroups) command(ctx context.Context, r executor.Resource, op, name string, args ...string) executor.Outcome {
	return x.run(ctx, executor.Command{Scope: executor.ScopeOf(r), Op: op, Args: args}, name)
}

func (x *VolumeGroups) run(ctx context.Context, c executor.Command, name string) executor.Outcome {
	path, err := x.find(name)
	if err != nil {
		return executor.Outcome{Exit: -1, Err: err}
	}
	c.Path, c.Trusted, c.Env = path, true, []string{"LVM_SUPPRESS_FD_WARNINGS=1"}
	return x.o.Runner.Run(ctx, c)
}

// atWork returns an error if a command of this or an earlier daemon is still running, because the observed state may
// then change at any moment.
func (x *VolumeGroups) atWork(r executor.Resource) error {
	return checkIdle(x.o.Runner, r, executor.ScopeOf(r).String())
}

// said returns the messages of a command that may have failed, as a clause, or "" if there are none.
func said(o executor.Outcome) string {
	if o.Err == nil {
		return ""
	}
	return ": " + lastSaid(o).Error()
}

// lastSaid returns the error for a failed command: its messages, without its warnings about itself.
func lastSaid(o executor.Outcome) error {
	var lines []string
	for l := range strings.Lines(o.Output) {
		if l = strings.Join(strings.Fields(l), " "); l != "" && len(lines) < 4 {
			lines = append(lines, l)
		}
	}
	text := strings.Join(lines, " ")
	text = phrase.ShortenMiddle(text, 400)
	switch {
	case o.Err == nil:
		return fmt.Errorf("it printed %q", text)
	case text == "" || o.Exit < 0:
		return o.Err
	}
	return fmt.Errorf("exit status %d: %s", o.Exit, text)
}

func say(status executor.Status, format string, args ...any) executor.Result {
	return executor.Result{Status: status, Detail: fmt.Sprintf(format, args...)}
}

// because builds the result of an operation that did not reach its goal, from the observed state and the cause.
func because(seen executor.Result, err error) executor.Result {
	return executor.Result{Status: seen.Status, Detail: err.Error(), Err: err}
}
