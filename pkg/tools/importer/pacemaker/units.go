package pacemaker

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/tools/importer/pacemaker/cib"
)

// A member is a primitive that becomes a resource of a group.
type member struct {
	*cib.Resource
	kind   kind
	block  *block
	after  []wait
	part   int    // which of its unit's groups it is in; see divide
	name   string // ours, once it is written
	device string // of a mirror: its device, if the CIB names it

	router   *member // of an address: the agent that routes it, which may be the member itself
	absorbed bool    // it becomes a setting of its group or of an address, and no resource
}

func (m *member) sharesGroup(other *member) bool {
	return m.block.unit == other.block.unit && m.part == other.part
}

// A wait makes a member start after another of its unit.
type wait struct {
	on       *member
	order    *cib.Element // nil for the order of a group
	optional bool
}

// A block is an outermost resource.
type block struct {
	*cib.Resource
	position int
	unit     *unit
	members  []*member       // none if it holds only fence devices and the like
	others   []*cib.Resource // the primitives that are no members

	everywhere bool // a clone with an instance on each of its nodes
	dependent  bool // it must run with another block

	scores       []cib.Score // by node
	allowed      nodeSet     // where it, or a standby of it, may run
	banned       nodeSet
	unpromotable nodeSet
}

// A unit is a set of blocks that share a node. It becomes one group, or one for each replicated resource.
type unit struct {
	blocks []*block
	nodes  nodeSet
	scores []cib.Score
	checks []check
	// follows has the clones that must run on the same node, and needs has the blocks that must be imported too.
	follows, needs []*block
	avoids         bool // it keeps away from another unit

	members []*member          // in the order of their starts
	devices map[string]*member // the mirrors, by their devices
	refusal string             // what keeps it out of the cluster file, if anything
	name    string             // of its group, once it is written
	entry   string             // the first of its groups to start, if it needs several

	probe *member // the agent that becomes its probe port
}

type unitPair struct{ a, b *unit }

func (b *block) idle() bool      { return len(b.members) == 0 }
func (u *unit) everywhere() bool { return u.blocks[0].everywhere }

// imported reports whether the unit becomes a group.
func (u *unit) imported() bool { return u.refusal == "" && !u.blocks[0].idle() }

// main returns the block that gives the unit its name.
func (u *unit) main() *block {
	for _, wanted := range []func(*block) bool{
		func(b *block) bool { return b.Kind == cib.Group },
		func(b *block) bool { return b.Promotable },
		func(b *block) bool { return !b.dependent },
	} {
		if i := slices.IndexFunc(u.blocks, wanted); i >= 0 {
			return u.blocks[i]
		}
	}
	return u.blocks[0]
}

func (u *unit) priority() int {
	priority := int(-cib.Infinity)
	for _, b := range u.blocks {
		priority = max(priority, b.Meta.Int(0, "priority"))
	}
	return priority
}

func (t *translation) block(r *cib.Resource) *block { return t.blockOf[r.Top()] }

// refuse keeps a block's unit out of the cluster file because of an element.
func (t *translation) refuse(b *block, e *cib.Element, why string, args ...any) {
	t.log.refused(e, why, args...)
	if b.unit.refusal == "" {
		b.unit.refusal = e.Name + " " + e.ID()
	}
}

func (t *translation) findBlocks() {
	for i, r := range t.cib.Resources {
		b := &block{Resource: r, position: i, scores: make([]cib.Score, len(t.nodes.source))}
		b.everywhere = r.Kind == cib.Clone && !r.Promotable && r.Meta.Int(0, "clone-max") != 1
		b.unit = &unit{blocks: []*block{b}, scores: make([]cib.Score, len(b.scores))}
		t.blocks, t.blockOf[r] = append(t.blocks, b), b
		if r.Kind == cib.Bundle {
			b.members, b.everywhere = []*member{{Resource: r, kind: application, block: b}}, true
			t.refuse(b, r.Element, noRemoteNodes)
			continue
		}
		r.Walk(func(r *cib.Resource) { t.addResource(b, r) })
		chain(b)
	}
}

func (t *translation) addResource(b *block, r *cib.Resource) {
	if r.Fault.Why != "" {
		t.refuse(b, r.Element, "%s", r.Fault.Why)
	}
	if r.Kind != cib.Primitive {
		return
	}
	k, refusal := classify(r, t.cib.Properties)
	for _, name := range r.Varying {
		if k != address || name != "nic" {
			refusal = cmp.Or(refusal, fmt.Sprintf("its parameter %s differs between the nodes, but Holdfast gives all the same", name))
		}
	}
	if refusal != "" {
		t.refuse(b, r.Element, "%s", refusal)
	}
	if k == reachability {
		t.addProbe(b, r)
	}
	if k > database {
		b.others = append(b.others, r)
		return
	}
	m := &member{Resource: r, kind: k, block: b}
	b.members, t.memberOf[r] = append(b.members, m), m
}

func ordered(r *cib.Resource) bool { return r.Kind == cib.Group && r.Meta.Bool("ordered", true) }

// chain makes each member of a group wait for the one before it.
func chain(b *block) {
	for i := 1; i < len(b.members); i++ {
		if m := b.members[i]; ordered(m.Parent) {
			m.after = append(m.after, wait{on: b.members[i-1]})
		}
	}
}

// refuseByConstraints refuses the resources of tickets, and of constraints that cannot be understood.
func (t *translation) refuseByConstraints() {
	for _, ticket := range t.cib.Tickets {
		t.refuse(t.block(ticket.Resource), ticket.Element, "Holdfast has no tickets, which join several clusters")
	}
	for _, c := range t.cib.Unusable {
		if t.leftByCommand(c.Element) {
			continue
		}
		t.log.refused(c.Element, "%s", c.Why)
		for _, r := range c.Resources {
			if b := t.block(r); !b.idle() {
				t.refuse(b, c.Element, "%s", c.Why)
			}
		}
	}
}

// merge makes one unit of two.
func merge(a, b *unit) {
	if a == b {
		return
	}
	if len(a.blocks) < len(b.blocks) {
		a, b = b, a
	}
	for _, moved := range b.blocks {
		moved.unit = a
	}
	for i := range a.scores {
		a.scores[i] = a.scores[i].Plus(b.scores[i])
	}
	a.blocks, a.checks = append(a.blocks, b.blocks...), append(a.checks, b.checks...)
	a.follows, a.needs = append(a.follows, b.follows...), append(a.needs, b.needs...)
	a.nodes, a.avoids, a.refusal = a.nodes&b.nodes, a.avoids || b.avoids, cmp.Or(a.refusal, b.refusal)
}

// listUnits lists the units in the order of the file, once they are merged.
func (t *translation) listUnits() {
	seen := map[*unit]bool{}
	for _, b := range t.blocks {
		if u := b.unit; !seen[u] {
			seen[u] = true
			slices.SortFunc(u.blocks, func(a, b *block) int { return a.position - b.position })
			t.units = append(t.units, u)
		}
	}
}

// spreadRefusals refuses the units that need a refused one.
func (t *translation) spreadRefusals() {
	users := map[*unit][]*unit{}
	var refused []*unit
	for _, u := range t.units {
		for _, needed := range u.needs {
			users[needed.unit] = append(users[needed.unit], u)
		}
		if u.refusal != "" {
			refused = append(refused, u)
		}
	}
	for i := 0; i < len(refused); i++ {
		for _, u := range users[refused[i]] {
			if u.refusal == "" {
				b := u.main()
				t.refuse(b, b.Element, "it depends on %s, which is left out", refused[i].blocks[0].ID)
				refused = append(refused, u)
			}
		}
	}
}
