package scheduler

import (
	"fmt"
	"math"
	"slices"
	"sort"
	"strconv"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// This file ranks nodes by what they have measured, for dynamic node priority.

// rankByMeasure returns the nodes in the order of the group's policy, the best first. Nodes without a measurement come last.
func rankByMeasure(g *cluster.ResourceGroup, nodes []int, of func(node int) state.Measures) []int {
	list := slices.Clone(nodes)
	sort.SliceStable(list, func(a, b int) bool {
		x, okX := value(g, of(list[a]))
		y, okY := value(g, of(list[b]))
		if okX != okY {
			return okX
		}
		return okX && x > y
	})
	return list
}

// value returns a node's metric under the group's policy, signed so that higher is better.
func value(g *cluster.ResourceGroup, ms state.Measures) (float64, bool) {
	get := func(v *float64, sign float64) (float64, bool) {
		if v == nil {
			return 0, false
		}
		return sign * *v, true
	}
	switch g.NodePriorityPolicy {
	case cluster.PriorityCPU:
		return get(ms.CPU, 1)
	case cluster.PriorityMemory:
		return get(ms.Memory, 1)
	case cluster.PriorityDisk:
		return get(ms.Disk, -1)
	case cluster.PriorityLeast, cluster.PriorityMost:
		v, ok := ms.Script[g.Name]
		if !ok {
			v, ok = ms.Script[""]
		}
		if g.NodePriorityPolicy == cluster.PriorityMost {
			return v, ok
		}
		return -v, ok && v != 0 // the lowest answer that is not zero
	}
	return 0, false
}

// measureWords gives a node's metric in parentheses, as the end of a sentence.
func measureWords(g *cluster.ResourceGroup, ms state.Measures) string {
	v, ok := value(g, ms)
	if !ok {
		return " (no node has reported a measurement)"
	}
	number := strconv.FormatFloat(math.Abs(v), 'f', -1, 64) // no "-0"
	switch g.NodePriorityPolicy {
	case cluster.PriorityCPU:
		return fmt.Sprintf(" (cpu: %s %% idle)", number)
	case cluster.PriorityMemory:
		return fmt.Sprintf(" (mem: %s MiB free)", number)
	case cluster.PriorityDisk:
		return fmt.Sprintf(" (disk: %s %% busy)", number)
	}
	return fmt.Sprintf(" (%s: its script answers %s)", g.NodePriorityPolicy, number)
}
