package resources

import (
	"slices"
	"sync"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/platform/host"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// MaxAtOnce bounds the number of concurrent steps, since each may be a process.
const MaxAtOnce = 32

// stages divides a group's resources, given in the order of acquisition, into stages. The resources of a stage are
// independent and are acquired concurrently; the stages run in order. Addresses form one stage, and AIX's volume
// groups another. So do file systems, except that one that is mounted inside another, or backed by something in another, comes
// after it. Everything else keeps its place in the sequence. If sequential is set, so do the file systems, with outer
// ones before inner ones.
func stages(resources []executor.Resource, sequential bool) [][]executor.Resource {
	var out [][]executor.Resource
	for i := 0; i < len(resources); {
		kind := resources[i].Kind
		end := i
		for end < len(resources) && resources[end].Kind == kind {
			end++
		}
		row := resources[i:end]
		i = end
		switch {
		case kind == executor.KindServiceIP, kind == executor.KindVolumeGroup && volumeGroupsAreIndependent():
			out = append(out, row)
		case kind == executor.KindFileSystem && sequential:
			out = append(out, oneByOne(slices.Concat(layers(row)...))...)
		case kind == executor.KindFileSystem:
			out = append(out, layers(row)...)
		default:
			out = append(out, oneByOne(row)...)
		}
	}
	return out
}

// Stages divides the target's resources into stages, in the group's own order if it has one, and otherwise by kind.
func (t *Target) Stages() [][]executor.Resource {
	if t.order == nil {
		return stages(t.Resources, t.sequential)
	}
	var out [][]executor.Resource
	for _, steps := range t.order {
		var row []executor.Resource
		for _, s := range steps {
			if k := slices.IndexFunc(t.Resources, func(r executor.Resource) bool { return stepOf(r) == s }); k >= 0 {
				row = append(row, t.Resources[k])
			}
		}
		if len(row) > 0 {
			out = append(out, row)
		}
	}
	return out
}

// volumeGroupsAreIndependent is false on Linux, where one may be built on a logical volume of the one before.
func volumeGroupsAreIndependent() bool { return host.OnAIX() }

// ownOrder returns the stages of a group that has rules for its order. AIX's volume groups wait for each other only
// where a rule says so.
func ownOrder(d *cluster.Definition, g cluster.ResourceGroup) [][]cluster.Step {
	g.Parallel = slices.Clone(g.Parallel)
	for _, name := range g.VolumeGroups {
		if volumeGroupsAreIndependent() {
			g.Parallel = append(g.Parallel, "volume_group/"+name)
		}
	}
	return d.Stages(&g)
}

// stepOf returns the name under which the definition refers to a resource.
func stepOf(r executor.Resource) cluster.Step {
	class := "application_controller" // whatever runs it
	switch r.Kind {
	case executor.KindVolumeGroup:
		class = "volume_group"
	case executor.KindServiceIP:
		class = "service_ip"
	case executor.KindFileSystem:
		class = "file_system"
	case executor.KindAllFileSystems:
		class = cluster.FileSystemsOf
	case executor.KindRawDisk:
		class = "raw_disk"
	case executor.KindMirroredDisk:
		class = "mirrored_disk"
	case executor.KindNFSExport:
		class = "nfs_export"
	}
	return cluster.Step{Class: class, Name: r.Name}
}

// releaseOrder divides everything that a release must stop into stages, in the order of acquisition. Resources that
// were removed from the group have no place in its own order any more. Among them, applications, exports and file
// systems inside one of the group's come last, and so are released first. All others come first.
func (t *Target) releaseOrder() [][]executor.Resource {
	if t.order == nil {
		return stages(t.everything(), t.sequential)
	}
	var under, over []executor.Resource
	for _, r := range InOrder(t.Definition, t.Group, t.Leftovers) {
		below := r.VolumeGroup != nil || r.IP != nil || r.FileSystem != nil || r.All != nil || r.Disk != nil || r.Mirror != nil
		inside := slices.ContainsFunc(t.Resources, func(o executor.Resource) bool { return needs(r.FileSystem, o.FileSystem) })
		if below && !inside {
			under = append(under, r)
		} else {
			over = append(over, r)
		}
	}
	return slices.Concat(stages(under, t.sequential), t.Stages(), stages(over, t.sequential))
}

// AsOrdered sorts resources into the group's own order of acquisition, if it has one. Resources that are not in the
// group come last.
func AsOrdered(d *cluster.Definition, g *cluster.ResourceGroup, resources []executor.Resource) []executor.Resource {
	if g == nil || !g.Ordered() {
		return resources
	}
	var out []executor.Resource
	left := slices.Clone(resources)
	for _, stage := range d.Stages(g) {
		for _, s := range stage {
			if k := slices.IndexFunc(left, func(r executor.Resource) bool { return stepOf(r) == s }); k >= 0 {
				out, left = append(out, left[k]), slices.Delete(left, k, k+1)
			}
		}
	}
	return append(out, left...)
}

func oneByOne(row []executor.Resource) [][]executor.Resource {
	var out [][]executor.Resource
	for i := range row {
		out = append(out, row[i:i+1])
	}
	return out
}

// layers divides file systems into layers, so that none depends on its own layer or a later one. File systems with a
// circular dependency keep their listed order.
func layers(row []executor.Resource) [][]executor.Resource {
	var out [][]executor.Resource
	left := slices.Clone(row)
	for len(left) > 0 {
		var now, later []executor.Resource
		for _, r := range left {
			if slices.ContainsFunc(left, func(o executor.Resource) bool { return needs(r.FileSystem, o.FileSystem) }) {
				later = append(later, r)
			} else {
				now = append(now, r)
			}
		}
		if len(now) == 0 {
			return append(out, oneByOne(left)...)
		}
		out = append(out, now)
		left = later
	}
	return out
}

// needs reports whether file system a can only be mounted when b is.
func needs(a, b *cluster.FileSystem) bool {
	return a != nil && b != nil && a.Needs(b)
}

// SideBySide runs a step on each resource concurrently, and returns the results in the order of the resources.
func SideBySide(resources []executor.Resource, step func(executor.Resource) executor.Result) []executor.Result {
	results := make([]executor.Result, len(resources))
	if len(resources) == 1 {
		results[0] = step(resources[0])
		return results
	}
	var wg sync.WaitGroup
	slots := make(chan struct{}, MaxAtOnce)
	for i, r := range resources {
		slots <- struct{}{}
		wg.Go(func() {
			defer func() { <-slots }()
			results[i] = step(r)
		})
	}
	wg.Wait()
	return results
}
