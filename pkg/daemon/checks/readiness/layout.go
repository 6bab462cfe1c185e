package readiness

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/check/verify"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// On AIX each node has its own description of a volume group, and a flag lets any node vary it on. So a standby checks
// that it is off here, and compares its disks and its table with what the holder uses now.
//
// A volume group that is in use here is released, like anything else of a group that another node runs.

const (
	rpcLayout    = "volume-group-layout"
	layoutLane   = "layout"
	compareEvery = 45 * time.Second
)

// layoutReader returns the executor of volume groups, or nil if the system has no layouts to compare.
func (rd *Readiness) layoutReader() executor.LayoutReader {
	x, _ := rd.needs.Executors[executor.KindVolumeGroup].(executor.LayoutReader)
	return x
}

// serveLayout describes a volume group of the definition as this node has it.
func (rd *Readiness) serveLayout(ctx context.Context, _ string, name string) (executor.Layout, error) {
	d := rd.View().Definition
	if d == nil || d.VolumeGroup(name) == nil {
		return executor.Layout{}, fmt.Errorf("node %s has no definition of volume group %s", rd.Name(), name)
	}
	return rd.layoutReader().Layout(ctx, executor.Resource{Kind: executor.KindVolumeGroup, Name: name,
		VolumeGroup: &executor.VolumeGroup{VolumeGroup: *d.VolumeGroup(name)}})
}

type layoutChecks struct {
	m     *Readiness
	known map[key]layoutResult
}

// A layoutResult is what was last seen of one volume group. A check that gets no answer leaves it as it is.
type layoutResult struct {
	holder           string
	timesOn          int // consecutive probes that found it varied on here
	findings         []Finding
	probed, compared lease.Instant
}

// otherHolder returns the living node that has a group which must not run here too, or "".
func (rd *Readiness) otherHolder(view *state.State, group string) string {
	g := view.Definition.Group(group)
	if g == nil || g.Concurrent() || view.Group(group) == nil || view.Instance(group, rd.Name()).Held {
		return ""
	}
	node, _ := view.Group(group).Holder()
	if n := view.Node(node); n == nil || n.Lost != nil {
		return ""
	}
	return node
}

func (s *layoutChecks) round(ctx context.Context, c *Checker, view *state.State) []Finding {
	items := slices.DeleteFunc(slices.Clone(c.items), func(it item) bool {
		return it.VolumeGroup == nil || c.executors[it.Kind] == nil || s.m.otherHolder(view, it.Group) == ""
	})
	stretch := time.Duration(max(1, len(items)/fullSlowRound))
	known := map[key]layoutResult{}
	var found []Finding
	for _, it := range items {
		last, holder := s.known[keyOf(it.Resource)], s.m.otherHolder(view, it.Group)
		if last.holder != holder {
			last = layoutResult{holder: holder}
		}
		now, stuck := bounded(ctx, s.m, "the layout of "+nameOf(it), slowLimit, func(ctx context.Context) layoutResult {
			return s.check(ctx, c, it, last, stretch)
		})
		if stuck != nil { // the slow checks report commands that hang
			now = last
		}
		if s.m.otherHolder(s.m.View(), it.Group) == holder { // else the group has moved meanwhile, perhaps here
			known[keyOf(it.Resource)], found = now, append(found, now.findings...)
			s.release(it, now)
		}
	}
	s.known = known
	return found
}

// release requests the stop of a volume group that is in use here too, unless that might hit another group.
func (s *layoutChecks) release(it item, seen layoutResult) {
	twice, view := slices.ContainsFunc(seen.findings, func(f Finding) bool { return f.Kind == InUseTwice }), s.m.View()
	if !twice || seen.timesOn == 0 || s.m.needs.FoundRunning == nil || !s.m.standsBy(view, it.Group) {
		return
	}
	s.m.mu.Lock()
	defer s.m.mu.Unlock()
	if s.m.protected(view, it.Group) == "" {
		s.m.needs.FoundRunning(it.Resource, "volume group "+it.Name+" is in use on this node too", seen.probed)
	}
}

// check runs the checks that are due for one volume group.
func (s *layoutChecks) check(ctx context.Context, c *Checker, it item, last layoutResult, stretch time.Duration) layoutResult {
	m := s.m
	due := func(at lease.Instant, every time.Duration) bool { return at == 0 || m.Now().Sub(at) >= every*stretch }
	ctx, cancel := m.untilHeld(ctx, it.Group)
	defer cancel()

	wasOn := last.timesOn > 1
	if due(last.probed, probeEvery) || last.timesOn > 0 && m.layoutReader() != nil {
		switch last.probed = m.Now(); c.executors[it.Kind].Probe(ctx, it.Resource).Status {
		case executor.Running, executor.Degraded:
			last.timesOn++
		case executor.Stopped:
			last.timesOn = 0
		default:
		}
	}
	every, on := compareEvery, last.timesOn > 1
	if m.layoutReader() == nil {
		if last.findings = nil; on && m.standsBy(m.View(), it.Group) {
			last.findings = []Finding{activeTwice(c, it)}
		}
		return last
	}
	if len(last.findings) > 0 {
		every = probeEvery
	}
	if on == wasOn && !due(last.compared, every) {
		return last
	}
	last.compared = m.Now()
	here, err := m.layoutReader().Layout(ctx, it.Resource)
	call, stop := context.WithTimeout(ctx, quickLimit)
	defer stop()
	there, silent := member.Ask[executor.Layout](call, m.Member, last.holder, rpcLayout, it.Name)

	found := slices.DeleteFunc(slices.Clone(last.findings), func(f Finding) bool { return f.Kind == InUseTwice })
	if err == nil && silent == nil {
		found = compareLayouts(it, here, there, last.holder, c.d.Group(it.Group).AllFileSystems)
		found = otherOptions(found, c, it, here, there, last.holder)
	}
	// While a group is suspended or unmanaged, the administrator may move its storage by hand.
	if on && (there.Active || m.standsBy(m.View(), it.Group)) {
		found = append(found, inUseTwice(it, here))
	}
	last.findings = found
	return last
}

// activeTwice describes a volume group of Linux, where the nodes have no descriptions of their own to compare.
func activeTwice(c *Checker, it item) Finding {
	var here executor.Layout
	if x, ok := c.executors[executor.KindAllFileSystems].(executor.Mounter); ok {
		for _, point := range x.MountPoints(executor.Resource{All: &executor.AllFileSystems{VolumeGroup: it.Name}}) {
			here.Mounted, here.Release = append(here.Mounted, executor.TableEntry{Point: point}), "umount "+executor.ShellWord(point)+" && "+here.Release
		}
	}
	if here.Release += "vgchange -an " + it.Name; len(here.Mounted) == 0 {
		return Finding{Kind: ActiveTwice, Resource: it.Resource, Why: "none of its file systems is mounted there"}
	}
	return inUseTwice(it, here)
}

func inUseTwice(it item, here executor.Layout) Finding {
	f := Finding{Kind: InUseTwice, Resource: it.Resource, Why: "none of its file systems is mounted there",
		Advice: "Release it on " + executor.ThisNode, Command: here.Release}
	var points []string
	for _, m := range here.Mounted {
		points = append(points, m.Point)
	}
	switch {
	case here.Release == "":
		f.Why, f.Command = "its mounts there are unknown", "lsvg -l "+it.Name
		f.Advice += ". To see what is mounted there"
	case len(points) > 0:
		f.Why = "it has mounted " + strings.Join(points, ", ") + ", which can destroy the data"
		f.Advice = "Plan a check with fsck. First, release it on " + executor.ThisNode
	}
	return f
}

// compareLayouts returns what a takeover would not put right by itself. It learns new file systems, and ignores
// removed ones. Only FILESYSTEM=ALL takes the mount points from the table.
func compareLayouts(it item, here, there executor.Layout, holder string, byTable bool) (found []Finding) {
	if !there.Active {
		return nil
	}
	lacking := slices.DeleteFunc(slices.Clone(there.Disks), func(id string) bool { return slices.Contains(here.Visible, id) })
	if len(lacking) > 0 && !it.afterService { // a parent group may attach them
		found = append(found, Finding{Kind: LacksDisks, Resource: it.Resource,
			Why: fmt.Sprintf("%s uses the PVIDs %s, which lspv does not show there", holder, strings.Join(lacking, ", "))})
	}
	found = append(found, outdatedDisks(it, there, holder)...)
	var wrong, taken []string
	for _, mine := range here.Table {
		same := func(e executor.TableEntry) bool { return e.Device == mine.Device && e.Point == mine.Point }
		ours := slices.Contains(here.Entries, mine)
		// The same name of a device may belong to another volume group here.
		at := slices.IndexFunc(there.Entries, func(e executor.TableEntry) bool { return e.Point == mine.Point || ours && e.Device == mine.Device })
		switch {
		case byTable && at >= 0 && !slices.ContainsFunc(there.Entries, same):
			wrong = append(wrong, fmt.Sprintf("it has %s on %s, but %s has %s on %s", mine.Device, mine.Point, holder,
				there.Entries[at].Device, there.Entries[at].Point))
		case !ours && (len(here.Entries) > 0 || !byTable) && slices.ContainsFunc(there.Entries, func(e executor.TableEntry) bool {
			return e.Device == mine.Device && e.Point != mine.Point
		}): // only a first import renames a logical volume
			taken = append(taken, strings.TrimPrefix(mine.Device, "/dev/"))
		case ours && mine.AtBoot:
			wrong = append(wrong, mine.Point+" is mounted at boot, and needs mount = false")
		}
	}
	if len(wrong) > 0 {
		found = append(found, Finding{Kind: TableDiffers, Resource: it.Resource, Why: strings.Join(wrong, "; ")})
	}
	if len(taken) > 0 {
		found = append(found, Finding{Kind: NameTaken, Resource: it.Resource, Command: "chlv -n NEWNAME " + taken[0],
			Why: fmt.Sprintf("%s has %s in the volume group, but there that name is in another", holder, strings.Join(taken, ", "))})
	}
	return found
}

// otherOptions adds the entries by which a takeover would mount a file system in another way, such as read-only or without cio.
func otherOptions(found []Finding, c *Checker, it item, here, there executor.Layout, holder string) []Finding {
	for _, mine := range here.Entries {
		at := slices.IndexFunc(there.Entries, func(e executor.TableEntry) bool { return e.Device == mine.Device && e.Point == mine.Point })
		if !there.Active || at < 0 || there.Entries[at].Options == "" || there.Entries[at].Options == mine.Options || !c.mountsByEntry(it.Group, mine) {
			continue
		}
		why := fmt.Sprintf("%s has the options %s, but %s on %s", mine.Point, mine.Options, there.Entries[at].Options, holder)
		if i := slices.IndexFunc(found, func(f Finding) bool { return f.Kind == TableDiffers }); i >= 0 {
			found[i].Why += "; " + why
		} else {
			found = append(found, Finding{Kind: TableDiffers, Resource: it.Resource, Why: why})
		}
	}
	return found
}

// mountsByEntry reports whether a group takes a file system's options from the table, because its definition has none.
func (c *Checker) mountsByEntry(group string, e executor.TableEntry) bool {
	at := slices.IndexFunc(c.items, func(it item) bool {
		return it.Group == group && it.FileSystem != nil && it.FileSystem.Device == e.Device
	})
	if at < 0 {
		return c.d.Group(group).AllFileSystems
	}
	return c.items[at].FileSystem.Options == ""
}

// outdatedDisks finds a definition that a migration to new disks has left behind. An import would find no disk by it.
func outdatedDisks(it item, there executor.Layout, holder string) []Finding {
	named := it.VolumeGroup.PhysicalVolumes
	if len(named) == 0 || len(there.Disks) == 0 || slices.ContainsFunc(named, func(id string) bool {
		return slices.Contains(there.Disks, id) || strings.HasPrefix(id, "hdisk")
	}) {
		return nil
	}
	return []Finding{{Kind: DisksOutdated, Resource: it.Resource,
		Why:     fmt.Sprintf("it names %s, but %s uses %s", strings.Join(named, ", "), holder, strings.Join(there.Disks, ", ")),
		Command: fmt.Sprintf("clmgr modify volume_group %s PHYSICAL_VOLUMES=%s", it.Name, strings.Join(there.Disks, ","))}}
}

// LayoutFindings returns, for a verification, how this node's volume groups differed at their last check.
func (rd *Readiness) LayoutFindings() (out []verify.LayoutFinding) {
	rd.mu.Lock()
	defer rd.mu.Unlock()
	for _, f := range rd.findings[layoutLane] {
		if f.Kind == DisksOutdated || f.Kind == ActiveTwice { // their checks report errors, and these keep no group from a start
			continue
		}
		if c, _ := f.concern(rd.Name(), false); !rd.View().Instance(f.Resource.Group, rd.Name()).Held {
			out = append(out, verify.LayoutFinding{Check: f.Check(), Object: nameOf(item{Resource: f.Resource}),
				Saw: c.Sentence(), Fix: c.Advice + ": " + c.Command})
		}
	}
	return out
}

// MayComeLater reports whether an application or another group may provide what a resource lacks on a standby. A
// verification names the resource by its class and name.
func (c *Checker) MayComeLater(object string) bool {
	return slices.ContainsFunc(c.items, func(it item) bool { return nameOf(it) == object && it.mayComeLater() })
}

func (it item) mayComeLater() bool {
	return it.afterService && (it.Export != nil || it.VolumeGroup != nil || it.Disk != nil)
}
