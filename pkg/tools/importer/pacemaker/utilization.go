package pacemaker

import (
	"maps"
	"slices"
	"strconv"

	"github.com/holdfast-ha/holdfast/pkg/tools/importer"
	"github.com/holdfast-ha/holdfast/pkg/tools/importer/pacemaker/cib"
)

func amount(v cib.Values, dimension string) int {
	n, _ := strconv.ParseInt(v.Text(dimension), 10, 32)
	return max(0, int(n))
}

func weight(u *unit, dimension string) int {
	sum := 0
	for _, m := range u.members {
		sum += amount(m.Utilization, dimension)
	}
	return sum
}

func (t *translation) countsUtilization() bool {
	strategy := t.cib.Properties.Text("placement-strategy")
	return strategy != "" && strategy != "default"
}

// chooseDimension makes the scarcest kind of utilization the nodes' capacity, because Holdfast counts only one.
func (w *writer) chooseDimension(units []*unit) {
	demand := map[string]int{}
	if w.countsUtilization() {
		for _, u := range units {
			for _, m := range u.members {
				for name := range m.Utilization {
					demand[name] += amount(m.Utilization, name)
				}
			}
		}
	}
	scarcest := 0.0
	for _, name := range slices.Sorted(maps.Keys(demand)) {
		supply := 0
		for _, n := range w.nodes.source {
			supply += amount(n.Utilization, name)
		}
		if scarcity := float64(demand[name]) / float64(max(1, supply)); supply > 0 && scarcity > scarcest {
			w.dimension, scarcest = name, scarcity
		}
	}
	var none nodeSet
	for i, n := range w.nodes.source {
		if w.def.Nodes[i].Capacity = amount(n.Utilization, w.dimension); w.def.Nodes[i].Capacity == 0 {
			none |= only(i)
		}
		w.utilization(n.Utilization, importer.Object{Class: "node", Name: w.nodes.names[i]})
	}
	for _, u := range units { // A capacity of 0 means "nothing" to Pacemaker, but "no limit" to Holdfast.
		if weight(u, w.dimension) > 0 && !u.everywhere() && !none.covers(u.nodes) {
			u.nodes = u.nodes.without(none)
		}
	}
}

func (w *writer) utilization(values cib.Values, into importer.Object) {
	for name, v := range values {
		switch w.dimension {
		case "":
			w.log.changed(v.From, into, "left out, because it limits no imported group")
		case name:
			w.log.translated(v.From, into)
		default:
			w.log.changed(v.From, into, "left out, because Holdfast counts one kind of capacity, and %s is the scarcest", w.dimension)
		}
	}
}
