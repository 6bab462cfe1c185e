package groups

import (
	"maps"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/resources"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// The faults of a volume group are concerns of the node that holds it. Those about single disks are also the cluster's
// memory of which half of a mirror is old, which that half does not know itself. So they outlive a release, a crash and
// a restart of the daemon, and each new holder repeats them until it has checked the disks itself. They can only make a
// start refuse, and have no part in who holds a group.

// vgSource is the source of the concerns about one volume group.
func vgSource(volumeGroup string) string { return "disks/" + volumeGroup }

// vgFindings is what this node's watcher last found in one volume group.
type vgFindings struct {
	generation uint64
	general    []concern.Concern
	disks      []concern.Concern
	known      bool // a check of this generation has listed all faulty disks
}

// findingsOf puts a check and the result of the last repair into words.
func findingsOf(r executor.Resource, node string, is vgHealth, res executor.Result, mirrors executor.MirrorState, repair error) vgFindings {
	f := vgFindings{known: mirrors.Known}
	for _, d := range mirrors.Disks {
		kind := problem.DiskStale
		if d.Removed {
			kind = problem.DiskRemoved
		} else if d.Missing {
			kind = problem.DiskMissing
		}
		f.disks = append(f.disks, concern.Of(kind.About(d.ID).In(r.Group).On(node).With("disk", d.Name).With("volume_group", r.Name)))
	}
	add := func(kind *problem.Kind, why string) {
		f.general = append(f.general, concern.Of(kind.About(r.Name).In(r.Group).On(node).Because(why)))
	}
	switch {
	case is == vgLost || len(mirrors.Incomplete) > 0:
		add(problem.VolumeGroupIncomplete, resources.SentenceOf(res))
	case is == vgDegraded && (!f.known || len(f.disks) == 0):
		add(problem.VolumeGroupDegraded, resources.SentenceOf(res))
	}
	if is == vgDegraded && repair != nil {
		add(problem.MirrorRepairFailed, repair.Error())
	}
	return f
}

// vgConcerns decides which concerns about volume groups this node raises. It is accessed only from the loop goroutine.
type vgConcerns struct {
	node     string
	findings map[string]vgFindings // by volume group
	served   map[string]uint64     // by group: the newest generation that this daemon has seen online
	sources  map[string]bool       // of the last call of lists
}

func newVGConcerns(node string) *vgConcerns {
	return &vgConcerns{node: node, findings: map[string]vgFindings{}, served: map[string]uint64{}, sources: map[string]bool{}}
}

// record keeps a check's findings. Only a check that has listed all disks clears one.
func (c *vgConcerns) record(volumeGroup string, f vgFindings) {
	if old := c.findings[volumeGroup]; !f.known && old.generation == f.generation {
		f.disks, f.known = withDisks(f.disks, old.disks...), old.known
	}
	c.findings[volumeGroup] = f
}

// withDisks adds those concerns that are about a disk which the list does not have yet.
func withDisks(list []concern.Concern, more ...concern.Concern) []concern.Concern {
	for _, c := range more {
		if (c.Code == problem.DiskMissing.Code || c.Code == problem.DiskStale.Code) &&
			!slices.ContainsFunc(list, func(o concern.Concern) bool { return o.Object == c.Object }) {
			list = append(slices.Clip(list), c)
		}
	}
	return list
}

// faultyDisks returns the concerns about single disks for which this node answers.
func (c *vgConcerns) faultyDisks(view *state.State, group, volumeGroup string) (list []concern.Concern) {
	own, f := view.Instance(group, c.node), c.findings[volumeGroup]
	current := f.generation >= c.served[group]
	if current {
		list = f.disks
	}
	for _, r := range view.Concerns {
		if r.Source != vgSource(volumeGroup) || view.Instance(group, r.Node).Generation < c.served[group] {
			continue // a later holder knows better
		}
		if r.Node == c.node && !(current && f.known) || r.Node != c.node && own.Held {
			list = withDisks(list, r.Concern)
		}
	}
	return list
}

// outdated returns the IDs of the disks that may have old data, for a start of the group.
func (c *vgConcerns) outdated(view *state.State, group string) (ids []string) {
	for _, name := range view.Definition.Group(group).VolumeGroups {
		for _, disk := range c.faultyDisks(view, group, name) {
			ids = append(ids, disk.Object)
		}
	}
	return ids
}

// lists returns this node's concerns by their source.
func (c *vgConcerns) lists(view *state.State) map[string][]concern.Concern {
	out := map[string][]concern.Concern{}
	for source := range c.sources {
		out[source] = nil // unless the volume group is still there
	}
	clear(c.sources)
	for i := 0; view.Definition != nil && i < len(view.Definition.ResourceGroups); i++ {
		g := &view.Definition.ResourceGroups[i]
		if len(g.VolumeGroups) == 0 {
			continue
		}
		for _, node := range g.Nodes {
			if inst := view.Instance(g.Name, node); inst.State == state.Online {
				c.served[g.Name] = max(c.served[g.Name], inst.Generation)
			}
		}
		own := view.Instance(g.Name, c.node)
		for _, name := range g.VolumeGroups {
			list := c.faultyDisks(view, g.Name, name)
			if f := c.findings[name]; own.Held && own.Generation == f.generation {
				list = slices.Concat(list, f.general)
			}
			out[vgSource(name)], c.sources[vgSource(name)] = list, true
		}
	}
	maps.DeleteFunc(c.findings, func(name string, _ vgFindings) bool { return !c.sources[vgSource(name)] })
	return out
}
