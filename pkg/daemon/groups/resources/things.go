package resources

import (
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// ThingsDiffer reports whether the group's resources on the node differ between the two definitions.
func ThingsDiffer(a, b *cluster.Definition, group, node string) bool {
	x, y := a.GroupOn(group, node), b.GroupOn(group, node)
	if x == nil || y == nil {
		return x != y
	}
	return !slices.Equal(a.Things(x), b.Things(y))
}

// Differ lists the resources of a that are not in b, comparing kind, name and identifying attributes.
func Differ(a, b []executor.Resource) []executor.Resource {
	have := map[string]bool{}
	for _, r := range b {
		have[Key(r)] = true
	}
	var out []executor.Resource
	for _, r := range a {
		if !have[Key(r)] {
			out = append(out, r)
		}
	}
	return out
}

// Key returns the key that identifies the resource (cluster.Thing).
func Key(r executor.Resource) string {
	switch {
	case r.IP != nil:
		return cluster.ServiceIPKey(r.Name, r.IP.Address)
	case r.VolumeGroup != nil:
		return cluster.VolumeGroupKey(r.Name)
	case r.Export != nil:
		return cluster.NFSExportKey(r.Export)
	case r.FileSystem != nil:
		return cluster.FileSystemKey(r.FileSystem)
	case r.All != nil:
		return cluster.FileSystemsOfKey(r.All.VolumeGroup)
	case r.Disk != nil:
		return cluster.RawDiskKey(r.Disk)
	case r.Mirror != nil:
		return r.Mirror.Key()
	case r.App != nil:
		return cluster.ApplicationKey(r.App)
	}
	return string(r.Kind) + "/" + r.Name
}

// InOrder sorts resources into the order in which a group acquires them. While a change leaves a group with named file
// systems beside those of FILESYSTEM=ALL, the named ones come last. They are then released first, which works wherever
// they lie: their release unmounts the others inside them, but nothing unmounts a named one in passing.
func InOrder(d *cluster.Definition, group string, list []executor.Resource) []executor.Resource {
	g, out := d.Group(group), slices.Clone(list)
	rank := func(r executor.Resource) int {
		n := 2 * g.Phase(stepOf(r).Class)
		if r.FileSystem != nil {
			n++
		}
		return n
	}
	slices.SortStableFunc(out, func(a, b executor.Resource) int { return rank(a) - rank(b) })
	return out
}
