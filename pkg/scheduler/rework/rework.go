// Package rework plans a change of a running group as a whole: what must stop because something that it uses is replaced or removed, and
// what starts afterwards. The plan that an operator is shown, the planner of groups and the node that does the work all ask this package.
package rework

import (
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/cluster"
	"github.com/holdfast-ha/holdfast/pkg/state"
)

// Fate is what a change does with a part.
type Fate int

const (
	Kept  Fate = iota // the group has it before and after
	Gone              // it is released
	Added             // it is acquired
)

// A Part is one resource of the group.
type Part struct {
	cluster.Thing
	Fate Fate
	// From is the definition that describes it: a former one for a part that is Gone.
	From *cluster.Definition
	// Uses are the parts that must be there while this one runs.
	Uses []*Part
	// For is the part for whose sake one that is Kept stops; nil: it keeps running.
	For *Part

	step   cluster.Step
	files  *cluster.FileSystem
	export *cluster.NFSExport
}

// A Plan says how a running group is changed.
type Plan struct {
	// Parts are all that the group has or is losing, each after those that it uses.
	Parts []*Part
	// Stop is done first and Start afterwards, each in this order.
	Stop, Start []*Part
}

// Between plans the step from one definition to another. Both have the group.
func Between(old, d *cluster.Definition, group string) Plan {
	before, after := partsOf(old, group), partsOf(d, group)
	for _, p := range after {
		if index(before, p.Key) < 0 {
			p.Fate = Added
		}
	}
	for _, p := range before {
		if index(after, p.Key) < 0 {
			after = withGone(after, before, p)
		}
	}
	return plan(after, d.Group(group))
}

// Pending plans what the log says that a node has still to do with a group. A change whose thing no known definition has is left out.
func Pending(v *state.State, group, node string) Plan {
	parts := partsOf(v.Definition, group)
	formers := map[uint64][]*Part{}
	for _, c := range v.Instance(group, node).Changes {
		if !c.Gone {
			if k := index(parts, c.Thing); k >= 0 {
				parts[k].Fate = Added
			}
			continue
		}
		if formers[c.From] == nil {
			formers[c.From] = partsOf(v.Formers[c.From], group)
		}
		if k := index(formers[c.From], c.Thing); k >= 0 {
			parts = withGone(parts, formers[c.From], formers[c.From][k])
		}
	}
	return plan(parts, v.Definition.Group(group))
}

// Interrupts reports whether the group's service is away for a while: an application or an export stops, and it or another one starts.
// The children of the group stop for that.
func (p Plan) Interrupts() bool {
	stops := func(f func(*Part) bool) bool { return slices.ContainsFunc(p.Stop, f) }
	return stops((*Part).isApplication) && slices.ContainsFunc(p.Start, (*Part).isApplication) ||
		stops(func(x *Part) bool { return x.Fate == Kept && x.export != nil })
}

// Cause is the part that comes or goes for whose sake this one stops, or the part itself.
func (p *Part) Cause() *Part {
	for p.For != nil {
		p = p.For
	}
	return p
}

// Checkable reports whether the node can look at the part before the plan begins: it does not lie on storage that is still to come.
func (p *Part) Checkable() bool {
	return !slices.ContainsFunc(p.Uses, func(u *Part) bool {
		switch {
		case !u.isStorage() || u.Fate == Gone || u.Fate == Kept && u.Checkable():
			return false
		case p.isApplication():
			return mayHoldProgram(u, p.From.ApplicationController(p.step.Name))
		}
		return true
	})
}

func index(parts []*Part, key string) int {
	return slices.IndexFunc(parts, func(p *Part) bool { return p.Key == key })
}

// withGone puts a part that the group loses where it was: before the part that takes its name, else after the one that it came after.
func withGone(parts, former []*Part, p *Part) []*Part {
	p.Fate = Gone
	at := slices.IndexFunc(parts, func(o *Part) bool { return o.step == p.step })
	for k := slices.Index(former, p) - 1; at < 0 && k >= 0; k-- {
		if before := slices.IndexFunc(parts, func(o *Part) bool { return o.step == former[k].step }); before >= 0 {
			at = before + 1
		}
	}
	return slices.Insert(parts, max(at, 0), p)
}

func plan(parts []*Part, g *cluster.ResourceGroup) Plan {
	r := relations{group: g, readdressed: readdressed(parts)}
	for i, p := range parts {
		for k, o := range parts {
			if i != k && r.uses(p, o, k < i) {
				p.Uses = append(p.Uses, o)
			}
		}
	}
	out := Plan{Parts: sorted(parts)}
	for _, p := range out.Parts {
		if k := slices.IndexFunc(p.Uses, p.stopsFor); k >= 0 && p.Fate == Kept {
			p.For = p.Uses[k]
		}
		if p.Fate == Gone || p.For != nil {
			out.Stop = append(out.Stop, p)
		}
		if p.Fate == Added || p.For != nil {
			out.Start = append(out.Start, p)
		}
	}
	slices.Reverse(out.Stop)
	return out
}

// stopsFor reports whether a running part must stop for one that it uses. A new file system would hide the mounts and exports inside it;
// an application has not needed it so far.
func (p *Part) stopsFor(used *Part) bool {
	return used.Fate == Gone || used.For != nil || used.Fate == Added && used.files != nil && p.liesIn(used)
}

// sorted puts each part after those that it uses, and otherwise keeps the order. Where parts use each other in a circle, it is cut.
func sorted(parts []*Part) []*Part {
	var out []*Part
	begun, done := map[*Part]bool{}, map[*Part]bool{}
	var visit func(p *Part)
	visit = func(p *Part) {
		if begun[p] {
			return
		}
		begun[p] = true
		for _, u := range p.Uses {
			visit(u)
		}
		p.Uses = slices.DeleteFunc(p.Uses, func(u *Part) bool { return !done[u] })
		out, done[p] = append(out, p), true
	}
	for _, p := range parts {
		visit(p)
	}
	return out
}

// Competes reports whether the one part may need the place of the other, so that it cannot come while the other is still there.
func (p *Part) Competes(o *Part) bool {
	return p.step.Class == o.step.Class || p.isStorage() && o.isStorage()
}
