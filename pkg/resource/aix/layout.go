package aix

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

var _ executor.LayoutReader = (*VolumeGroups)(nil)

// Layout implements executor.LayoutReader.
func (x *VolumeGroups) Layout(ctx context.Context, r executor.Resource) (executor.Layout, error) {
	g := r.VolumeGroup
	v, err := x.sys.volumesOf(ctx, r, g.Name)
	if err != nil {
		return executor.Layout{}, err
	}
	o := x.sys.ask(ctx, r, "lspv")
	disks := parseLspv(o.Output)
	if o.Err != nil {
		return executor.Layout{}, fmt.Errorf("list the disks: %w", failed(o))
	}
	var working []string
	if v.on {
		if o = x.sys.ask(ctx, r, "lsvg", "-L", "-p", g.Name); o.Err != nil {
			return executor.Layout{}, fmt.Errorf("list the disks of volume group %s: %w", g.Name, failed(o))
		}
		working = parseDiskStates(o.Output).active
	}
	l := executor.Layout{Active: v.on && x.Probe(ctx, r).Status != executor.Stopped, // lsvg also describes a passive one
		Mounted: mountEntries(v.mounted), Entries: stanzaEntries(v.stanzas), Table: stanzaEntries(v.allStanzas)}
	for _, p := range disks {
		if p.pvid == "" {
			continue
		}
		if l.Visible = append(l.Visible, p.pvid); slices.Contains(working, p.disk) {
			l.Disks = append(l.Disks, p.pvid)
		}
	}
	for _, m := range slices.Backward(v.mounted) {
		l.Release += "umount " + m.point + " && "
	}
	_, off := typedSwitches(&g.VolumeGroup)
	l.Release += off
	return l, nil
}

// typedSwitches returns the command lines with which a person varies a volume group on and off.
func typedSwitches(g *cluster.VolumeGroup) (on, off string) {
	if g.Mode == cluster.VolumeGroupEnhanced {
		return "varyonvg -n -c -A " + g.Name, "varyonvg -n -c -P " + g.Name
	}
	return "varyonvg -n " + g.Name, "varyoffvg " + g.Name
}

func mountEntries(list []mounted) (out []executor.TableEntry) {
	for _, m := range list {
		e := executor.TableEntry{Device: m.device, Point: m.point, Type: m.vfs, ReadOnly: contains(m.options, "ro")}
		if m.node != "" {
			e.Device = m.node + ":" + m.device
		}
		out = append(out, e)
	}
	return out
}

func stanzaEntries(list []stanza) (out []executor.TableEntry) {
	for _, s := range list {
		out = append(out, executor.TableEntry{Device: s.device, Point: s.point, Type: s.vfs, AtBoot: s.auto, Options: weightyOptions(s.options)})
	}
	return out
}

// weightyOptions leaves out the defaults, the log, and what only tunes the cache or the times of access.
func weightyOptions(text string) string {
	options := slices.DeleteFunc(optionsOf(text), func(o string) bool {
		return strings.HasPrefix(o, "log=") || slices.Contains([]string{"rw", "suid", "dev", "atime", "noatime", "rbr", "rbw", "rbrw"}, o)
	})
	if !slices.Contains(options, "ro") {
		options = append(options, "rw")
	}
	slices.Sort(options)
	return strings.Join(slices.Compact(options), ",")
}

// MountTable implements executor.LayoutReader.
func (x *VolumeGroups) MountTable(ctx context.Context) ([]executor.TableEntry, error) {
	scope := executor.Resource{Kind: executor.KindVolumeGroup, Name: "mounts"}
	o := x.sys.ask(ctx, scope, "mount")
	if o.Err != nil {
		return nil, fmt.Errorf("list the mounted file systems: %w", failed(o))
	}
	all, err := parseMounts(o.Output)
	return mountEntries(all), err
}

var guardOff = regexp.MustCompile(`MountGuard:? +no\b`)

// Unguarded implements executor.LayoutReader. The guard is in the superblock, so only the holder can read it.
func (x *VolumeGroups) Unguarded(ctx context.Context, r executor.Resource) ([]string, error) {
	v, err := x.sys.volumesOf(ctx, r, r.VolumeGroup.Name)
	var points, out []string
	for _, m := range v.members(r) {
		if m.Mounted && m.FileSystem.Type == "jfs2" {
			points = append(points, m.FileSystem.MountPoint)
		}
	}
	if err != nil || !v.on || len(points) == 0 {
		return nil, err
	}
	o := x.sys.ask(ctx, r, "lsfs", append([]string{"-qc"}, points...)...)
	if o.Err != nil {
		return nil, fmt.Errorf("read the mount guards of volume group %s: %w", r.VolumeGroup.Name, failed(o))
	}
	point := ""
	for line := range strings.Lines(o.Output) {
		if strings.HasPrefix(line, "/") {
			point, _, _ = strings.Cut(line, ":")
		} else if guardOff.MatchString(line) {
			out = append(out, point)
		}
	}
	return out, nil
}

var _ executor.MountGuard = (*VolumeGroups)(nil)

// GuardMounts implements executor.MountGuard.
func (x *VolumeGroups) GuardMounts(ctx context.Context, r executor.Resource) ([]string, error) {
	points, err := x.Unguarded(ctx, r)
	for _, point := range points {
		if o := x.sys.do(ctx, r, "chfs", "chfs", "-a", "mountguard=yes", point); o.Err != nil {
			err = errors.Join(err, fmt.Errorf("guard %s: %w", point, failed(o)))
		}
	}
	return points, err
}

// withoutStale leaves one stanza for each logical volume. After another node has renamed a mount point, importvg -L may
// add the new stanza and keep the old. The stanza in use counts, or else the one that the label on the disk names. If
// neither decides, all stay, so that a start fails instead of guessing.
func (s *System) withoutStale(ctx context.Context, r executor.Resource, v volumes) []stanza {
	out := slices.Clone(v.stanzas)
	for _, device := range v.devices {
		same := slices.DeleteFunc(slices.Clone(out), func(st stanza) bool { return st.device != device })
		if len(same) < 2 {
			continue
		}
		at := slices.IndexFunc(same, func(st stanza) bool {
			return slices.ContainsFunc(v.mounted, func(m mounted) bool { return m.device == device && st.on(m.point) })
		})
		if at < 0 {
			label := parseLabel(s.ask(ctx, r, "getlvcb", "-AT", strings.TrimPrefix(device, "/dev/")).Output)
			at = slices.IndexFunc(same, func(st stanza) bool { return st.point == label })
		}
		if at >= 0 {
			out = slices.DeleteFunc(out, func(st stanza) bool { return st.device == device && st.point != same[at].point })
		}
	}
	return out
}

// parseLabel reads getlvcb -AT.
func parseLabel(text string) string {
	for line := range strings.Lines(text) {
		if key, value, _ := strings.Cut(line, "="); strings.TrimSpace(key) == "label" {
			return strings.TrimSpace(value)
		}
	}
	return ""
}

// typedRepair returns the command line that repairs a file system after a failed start. That start varies the group's
// volume groups off again, and a repair needs the logical volume.
func (x *FileSystems) typedRepair(ctx context.Context, r executor.Resource, repair string) string {
	name, _, _ := x.volumeGroupOf(ctx, r) // without it, the bare repair is the best advice
	if d := r.Definition; d != nil && d.Group(r.Group) != nil && slices.Contains(d.Group(r.Group).VolumeGroups, name) {
		on, off := typedSwitches(d.VolumeGroup(name))
		return on + " && " + repair + " && " + off
	}
	return repair
}

// importAdvice says how a node learns a volume group. An import by hand varies it on, so it needs a stopped group.
func importAdvice(r executor.Resource) string {
	name, disks := r.VolumeGroup.Name, ""
	if len(r.VolumeGroup.PhysicalVolumes) == 0 {
		disks = "clmgr modify volume_group " + name + " PHYSICAL_VOLUMES=PVID; "
	}
	return fmt.Sprintf("let the next start here import it (%sclmgr modify resource_group %s VG_AUTO_IMPORT=true). "+
		"Or, only while the group is offline on all nodes, run here: importvg -y %[3]s hdiskN && chvg -a n %[3]s && varyoffvg %[3]s", disks, r.Group, name)
}
