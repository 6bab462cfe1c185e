package reconfig

import (
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// Fate is the effect of a change on a part.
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
	// From is the definition that describes the part, which is a former one if the part is Gone.
	From *cluster.Definition
	// Uses are the parts that must be there while this one runs.
	Uses []*Part
	// For is the part that makes a Kept part stop. It is nil if the part keeps running.
	For *Part

	step   cluster.Step
	files  *cluster.FileSystem
	export *cluster.NFSExport
}

// A Plan says how a running group is changed.
type Plan struct {
	// Parts lists all parts that the group has or is losing, each after those that it uses.
	Parts []*Part
	// Stop is done first and Start afterwards, each in this order.
	Stop, Start []*Part
}

// Between plans a node's step from one definition to another. Both have the group.
func Between(old, d *cluster.Definition, group, node string) Plan {
	before, after := partsOf(old, group, node), partsOf(d, group, node)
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

// Pending plans the changes to a group that, according to the log, a node has yet to make. It skips a change whose
// thing is in no known definition.
func Pending(v *state.State, group, node string) Plan {
	parts := partsOf(v.Definition, group, node)
	formers := map[uint64][]*Part{}
	for _, c := range v.Instance(group, node).Changes {
		if !c.Gone {
			if k := index(parts, c.Thing); k >= 0 {
				parts[k].Fate = Added
			}
			continue
		}
		if formers[c.From] == nil {
			formers[c.From] = partsOf(v.Formers[c.From], group, node)
		}
		if k := index(formers[c.From], c.Thing); k >= 0 {
			parts = withGone(parts, formers[c.From], formers[c.From][k])
		}
	}
	return plan(parts, v.Definition.Group(group))
}

// Interrupts reports whether the group's service is interrupted, that is, whether an application or export stops and it
// or another one starts. The group's children stop during that time.
func (p Plan) Interrupts() bool {
	stops := func(f func(*Part) bool) bool { return slices.ContainsFunc(p.Stop, f) }
	return stops((*Part).isApplication) && slices.ContainsFunc(p.Start, (*Part).isApplication) ||
		stops(func(x *Part) bool { return x.Fate == Kept && x.export != nil })
}

// Cause returns the added or removed part that makes this one stop, or the part itself.
func (p *Part) Cause() *Part {
	for p.For != nil {
		p = p.For
	}
	return p
}

// Checkable reports whether the node can check the part before the plan starts, because it is not on storage that has
// yet to be acquired.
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

// withGone inserts a part that the group loses at its old position: before the part that takes its name, or else after
// its former predecessor.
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
	r := relations{group: g, readdressed: readdressed(parts), parts: parts}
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

// sorted puts each part after those that it uses, and otherwise keeps the order. It breaks any cycles.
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

// Competes reports whether one part may need the other's place, so that it cannot be acquired while the other is still
// there.
func (p *Part) Competes(o *Part) bool {
	return p.step.Class == o.step.Class || p.isStorage() && o.isStorage()
}
