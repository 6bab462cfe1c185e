package linux

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// Per-call LVM settings. A version that does not know a setting warns and continues.
const (
	// noHints disables hints. By default LVM reads only the disks listed in a local file (/run/lvm/hints, since
	// 2.03.02), which does not track other hosts' changes, so a disk added elsewhere is missing here
	// (lib/label/hints.c).
	noHints = `devices/hints="none"`
	// noDevicesFile disables the devices file. If one exists, LVM uses only the devices in it, and vgextend updates
	// only its own host's file (lvmdevices(8)).
	noDevicesFile = `devices/use_devicesfile=0`
	noFilter      = `devices/filter=["a|.*|"] devices/global_filter=["a|.*|"]`
)

// hinted lists the commands that trust the hints. The other commands remove the hints, but would leave stale ones in
// place if hints were disabled.
var hinted = []string{"fullreport", "lvchange", "lvcreate", "lvextend", "lvremove", "lvs", "vgchange"}

// read lists the commands whose output is parsed.
var read = []string{"fullreport", "lvs", "pvs", "systemid"}

// withSettings adds settings to an LVM command. --config can be given only once.
func withSettings(args []string, settings ...string) []string {
	if slices.Contains(hinted, args[0]) {
		settings = append([]string{noHints}, settings...)
	}
	if slices.Contains(read, args[0]) {
		settings = append([]string{executor.LVMOutputConfig}, settings...)
	}
	if len(settings) == 0 {
		return args
	}
	return append([]string{args[0], "--config", strings.Join(settings, " ")}, args[1:]...)
}

// lvm runs an lvm command that changes something. owner is another host's system ID, which LVM may treat as its own for
// this call.
func (x *VolumeGroups) lvm(ctx context.Context, r executor.Resource, op, owner string, args ...string) executor.Outcome {
	var settings []string
	if safeID(owner) {
		settings = []string{`local/extra_system_ids=["` + owner + `"]`}
	}
	return x.command(ctx, r, op, "lvm", withSettings(args, settings...)...)
}

// report queries LVM about the volume group. It returns nil if the group is not on the disks that LVM sees. It parses
// the output and ignores the exit status, because LVM also fails for problems with other volume groups.
func (x *VolumeGroups) report(ctx context.Context, r executor.Resource, settings ...string) (*vgReport, error) {
	name := r.VolumeGroup.Name
	o := x.query(ctx, r, withSettings(reportArgs(name, !x.old.Load()), settings...)...)
	if !x.old.Load() && strings.Contains(o.Output, "Unrecognised field: "+autoField) { // one unknown field suppresses the whole report
		x.old.Store(true)
		o = x.query(ctx, r, withSettings(reportArgs(name, false), settings...)...)
	}
	if o.Exit < 0 { // it was not run, or did not exit on its own
		return nil, fmt.Errorf("query LVM about volume group %s: %w", name, o.Err)
	}
	v, err := parseReport(o.Output, name)
	if err != nil && o.Err != nil {
		err = lastSaid(o)
	}
	if err != nil {
		err = fmt.Errorf("query LVM about volume group %s: %w", name, err)
	}
	return v, err
}

// known finds the volume group. Disks that are missing only from LVM's devices file are added to it: all of them if
// that is requested, and the remaining disks of an already listed volume group that another node has extended.
func (x *VolumeGroups) known(ctx context.Context, r executor.Resource) (*vgReport, error) {
	g := r.VolumeGroup
	v, err := x.report(ctx, r)
	if err != nil {
		return nil, err
	}
	if v == nil && g.AutoImport || v != nil && len(v.lost()) > 0 {
		if v, err = x.findDisks(ctx, r, v); err != nil {
			return nil, err
		}
	}
	if v == nil {
		return nil, x.notFound(g)
	}
	return v, usable(g, v)
}

// findDisks looks for the disks that the report lists as missing. A disk that this node sees is not lost, and a volume
// group is never activated without it.
func (x *VolumeGroups) findDisks(ctx context.Context, r executor.Resource, v *vgReport) (*vgReport, error) {
	out := x.leftOut(ctx, r, v)
	if out.unlisted {
		x.log.Warn("adding the disks of a volume group to LVM's devices file on this node", "volume_group", r.VolumeGroup.Name, "disks", strings.Join(out.disks, ", "))
		o := x.lvm(ctx, r, "vgimportdevices", "", "vgimportdevices", "--foreign", r.VolumeGroup.Name)
		now, err := x.report(ctx, r)
		if err != nil {
			return nil, err
		}
		if now == nil || len(now.lost()) > 0 {
			x.log.Warn("some disks of a volume group could not be added to LVM's devices file", "volume_group", r.VolumeGroup.Name, "cause", lastSaid(o).Error())
			out = x.leftOut(ctx, r, now)
		} else {
			out.disks = nil
		}
		v = now
	}
	if len(out.disks) > 0 {
		return nil, out.refusal(r.VolumeGroup.Name)
	}
	return v, nil
}

// An omission describes disks that LVM leaves out of a volume group although this node sees them.
type omission struct {
	disks    []string
	unlisted bool // only LVM's devices file keeps LVM from using all of them
}

func (o omission) refusal(group string) error {
	return fmt.Errorf("volume group %s was not activated because LVM ignores its disks %s, although this node has them. Add them to LVM's devices file "+
		"(vgimportdevices %s), and check the filters in /etc/lvm/lvm.conf", group, strings.Join(o.disks, ", "), group)
}

// leftOut compares a report with one that covers all devices. It must not create a devices file where there is none,
// because LVM would then see only the devices in it.
func (x *VolumeGroups) leftOut(ctx context.Context, r executor.Resource, v *vgReport) omission {
	var o omission
	if v != nil && len(v.lost()) == 0 {
		return o
	}
	all, err := x.report(ctx, r, noDevicesFile, noFilter)
	if err != nil || all == nil {
		return o
	}
	for _, d := range all.disks {
		if d.Missing == "" && (v == nil || slices.Contains(v.lost(), d.UUID)) {
			o.disks = append(o.disks, d.Name)
		}
	}
	if len(o.disks) == 0 {
		return o
	}
	listed, err := x.report(ctx, r, noDevicesFile)
	o.unlisted = err == nil && listed != nil && len(listed.lost()) == len(all.lost())
	return o
}
