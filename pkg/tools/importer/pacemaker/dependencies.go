package pacemaker

import (
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/importer"
	"github.com/holdfast-ha/holdfast/pkg/tools/importer/pacemaker/cib"
)

// dependencies writes the relations between groups.
type dependencies struct{ *writer }

// A graph has the units that each unit waits for.
type graph map[*unit][]*unit

// reaches reports whether one unit waits for another, directly or not.
func (w dependencies) reaches(g graph, from, to *unit) bool {
	seen := map[*unit]bool{from: true}
	for next := []*unit{from}; len(next) > 0 && w.cib.Spend(1+len(g[next[0]])); next = next[1:] {
		for _, u := range g[next[0]] {
			if !seen[u] {
				seen[u], next = true, append(next, u)
			}
		}
	}
	return seen[to]
}

func (w dependencies) write() {
	for _, set := range w.sets {
		w.differentNodes(set)
	}
	starts := w.orders()
	w.apartIfPossible(starts)
}

func (w dependencies) add(x cluster.Dependency) importer.Object {
	w.def.Dependencies = append(w.def.Dependencies, x)
	return importer.Dependency(x)
}

func (w dependencies) full() bool { return len(w.def.Dependencies) >= cluster.MaxObjects }

// concernsRefused accounts for a constraint between two units if one of them is left out.
func (w dependencies) concernsRefused(e *cib.Element, a, b *unit) bool {
	for _, u := range []*unit{a, b} {
		if !u.imported() {
			w.log.remark(e, u.blocks[0], "")
			return true
		}
	}
	return false
}

func (w dependencies) differentNodes(set differentNodes) {
	var tiers [][]string
	for _, tier := range set.tiers {
		var names []string
		for _, u := range tier {
			if u.imported() {
				names = append(names, u.name)
			}
		}
		tiers = append(tiers, names)
	}
	x := &cluster.DifferentNodes{High: tiers[0]}
	if len(tiers) > 1 {
		x.Low = tiers[len(tiers)-1]
	}
	if len(tiers) == 3 {
		x.Intermediate = tiers[1]
	}
	if len(x.All()) < 2 {
		return
	}
	into := w.add(cluster.Dependency{DifferentNodes: x})
	for _, e := range set.elements {
		w.log.translated(e, into)
	}
}

// orders writes the links, and returns which units start after which.
func (w dependencies) orders() graph {
	starts := graph{}
	started, stopped := map[unitPair]importer.Object{}, map[unitPair]importer.Object{}
	for _, u := range w.units {
		if !u.imported() || u.everywhere() {
			continue
		}
		for _, clone := range w.followed(u) { // Its condition orders the two on each node.
			if pair := (unitPair{clone, u}); clone.imported() {
				starts[u], started[pair], stopped[pair] = append(starts[u], clone), importer.Group(u.name), importer.Group(u.name)
			}
		}
	}
	awaited := map[*unit]bool{}
	for _, l := range slices.SortedStableFunc(slices.Values(w.links), func(a, b link) int { return int(a.kind - b.kind) }) {
		first, then := l.first.unit, l.then.unit
		pair := unitPair{first, then}
		switch {
		case w.concernsRefused(l.element, then, first):
		case l.kind == stopOnly:
			if stopped[pair] == nothing {
				stopped[pair] = w.add(cluster.Dependency{Stop: first.name, After: then.name})
			}
			w.log.translated(l.element, stopped[pair])
		case started[pair] != nothing:
			w.log.translated(l.element, started[pair])
		case l.kind == optionalStart && (!first.nodes.covers(then.nodes) || w.full() || w.reaches(starts, first, then)):
			w.log.changed(l.element, nothing, "left out, because Holdfast's orders always wait, and %s could not start while %s is unable to", then.name, first.name)
		default:
			if l.kind == parentAndChild {
				started[pair] = w.add(cluster.Dependency{Parent: first.name, Child: then.entry})
				stopped[pair] = started[pair]
			} else {
				started[pair] = w.add(cluster.Dependency{Start: then.entry, After: first.name})
			}
			starts[then], awaited[first] = append(starts[then], first), true
			w.log.translated(l.element, started[pair])
			if l.kind == optionalStart {
				w.log.changed(l.element, nothing, "Holdfast's orders always wait, so %s does not start while %s is offline", then.name, first.name)
			}
		}
	}
	w.startClonesInTurn(starts, awaited)
	return starts
}

// startClonesInTurn makes a node that joins start the clones that others wait for first. A dependency alone is already
// satisfied by an instance on another node.
func (w dependencies) startClonesInTurn(starts graph, awaited map[*unit]bool) {
	seen := map[*unit]bool{}
	var visit func(u *unit)
	visit = func(u *unit) {
		if seen[u] {
			return
		}
		seen[u] = true
		for _, earlier := range starts[u] {
			visit(earlier)
		}
		if awaited[u] && u.everywhere() {
			w.def.Settings.AcquisitionOrder = append(w.def.Settings.AcquisitionOrder, u.name)
		}
	}
	for _, u := range w.units {
		visit(u)
	}
}

func (w dependencies) apartIfPossible(starts graph) {
	yields, parted := graph{}, map[unitPair]importer.Object{}
	for _, s := range w.separations {
		if !w.concernsRefused(s.element, s.dependent, s.primary) && s.mandatory {
			parted[unitPair{s.dependent, s.primary}] = importer.Group(s.dependent.name)
		}
	}
	for _, s := range w.separations {
		first, second := s.primary, s.dependent
		known, reversed := parted[unitPair{second, first}], parted[unitPair{first, second}]
		switch {
		case s.mandatory || !first.imported() || !second.imported():
		case known != nothing || reversed != nothing:
			w.log.translated(s.element, nothing)
		case w.full() || w.reaches(yields, first, second) || w.reaches(starts, first, second):
			w.log.changed(s.element, nothing, "left out, because %s cannot give way to %s", second.name, first.name)
		default:
			into := w.add(cluster.Dependency{Apart: []string{first.name, second.name}})
			parted[unitPair{second, first}], yields[second] = into, append(yields[second], first)
			w.log.changed(s.element, into, "they stay apart whenever there are enough nodes, whatever the other scores are")
		}
	}
}
