package verify

import (
	"maps"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// A LayoutFinding is a difference between a standby's copy of a volume group and the holder's.
type LayoutFinding struct {
	Check  string `json:"check"`
	Object string `json:"object"`
	Saw    string `json:"saw"`
	Fix    string `json:"fix"`
}

// withLayouts adds what the standbys have found to a check. They know only the active definition.
func withLayouts(run func(*Input, *hits)) func(*Input, *hits) {
	return func(in *Input, h *hits) {
		run(in, h)
		in.each(nil, func(n *cluster.Node, f *Facts) {
			for _, l := range f.Layouts {
				if in.Active && l.Check == h.check.ID {
					h.add(n.Name, l.Object, "%s", l.Saw).fixed(l.Fix)
				}
			}
		})
	}
}

func checkMountGuards(in *Input, h *hits) {
	in.each([]string{"mount guards"}, func(n *cluster.Node, f *Facts) {
		for _, name := range slices.Sorted(maps.Keys(f.Unguarded)) {
			const set = "chfs -a mountguard=yes "
			points := f.Unguarded[name]
			h.add(n.Name, "volume_group "+name, "there is no mount guard on %s", strings.Join(points, ", ")).
				fixed("run this on the node: " + set + strings.Join(points, "; "+set))
		}
	})
}

// VolumeDoubts is what the holder of a volume group has found in it.
type VolumeDoubts struct {
	Unmounted    []string `json:"unmounted,omitempty"`    // file systems
	Inconsistent []string `json:"inconsistent,omitempty"` // mirrored logical volumes without write consistency
	Encrypted    bool     `json:"encrypted,omitempty"`
}

// eachVolumeGroup calls check for each volume group with doubts. Holders know only the active definition.
func eachVolumeGroup(in *Input, check func(node, object string, v VolumeDoubts)) {
	in.each(nil, func(n *cluster.Node, f *Facts) {
		for _, name := range slices.Sorted(maps.Keys(f.Volumes)) {
			if in.Active {
				check(n.Name, "volume_group "+name, f.Volumes[name])
			}
		}
	})
}

func checkUnmounted(in *Input, h *hits) {
	eachVolumeGroup(in, func(node, object string, v VolumeDoubts) {
		if len(v.Unmounted) > 0 {
			h.add(node, object, "nobody mounts %s", strings.Join(v.Unmounted, ", "))
		}
	})
}

func checkWriteConsistency(in *Input, h *hits) {
	eachVolumeGroup(in, func(node, object string, v VolumeDoubts) {
		if len(v.Inconsistent) > 0 {
			h.add(node, object, "mirror write consistency is off for %s", strings.Join(v.Inconsistent, ", "))
		}
	})
}

func checkEncrypted(in *Input, h *hits) {
	eachVolumeGroup(in, func(node, object string, v VolumeDoubts) {
		if v.Encrypted {
			h.add(node, object, "its logical volumes may be encrypted")
		}
	})
}
