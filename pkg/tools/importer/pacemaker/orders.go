package pacemaker

import (
	"github.com/holdfast-ha/holdfast/pkg/tools/importer/pacemaker/cib"
)

// orders turns order constraints into waits inside units, and links between them.
type orders struct{ *translation }

// A link orders two units. first starts before then, and stops after it.
type link struct {
	element     *cib.Element
	first, then *block
	kind        linkKind
}

// A linkKind says how much of the order is demanded. The strongest comes first.
type linkKind int

const (
	parentAndChild linkKind = iota
	startOnly
	stopOnly
	optionalStart
)

func starts(action string) bool { return action == "start" || action == "promote" }
func stops(action string) bool  { return action == "stop" || action == "demote" }

func (t orders) apply() {
	for i := range t.cib.Orders {
		o := &t.cib.Orders[i]
		first, then := t.block(o.First.Resource), t.block(o.Then.Resource)
		switch {
		case first.idle() || then.idle():
			t.log.remark(o.Element, then, "left out, because fence devices and conditions are not started")
		case starts(o.First.Action) && starts(o.Then.Action):
			t.order(o, o.First, o.Then)
		case stops(o.First.Action) && stops(o.Then.Action):
			t.order(o, o.Then, o.First)
		case first.unit == then.unit:
			t.log.remark(o.Element, then, "left out, because a group always stops completely before it starts elsewhere")
		case t.separated[unitPair{first.unit, then.unit}]:
			t.log.remark(o.Element, then, "left out, because the rule that keeps the two groups apart has its own order")
		case o.Kind != "Mandatory":
			t.log.remark(o.Element, then, "left out, because Holdfast does not order the start of one group and the stop of another")
		default:
			t.refuse(then, o.Element, "Holdfast does not order the start of one group and the stop of another")
		}
	}
}

// order deals with a constraint under which early starts first or stops last.
func (t orders) order(o *cib.Order, early, late cib.End) {
	first, then := t.block(early.Resource), t.block(late.Resource)
	mandatory, onlyStops := o.Kind == "Mandatory", stops(early.Action) && !o.Symmetrical
	if first.unit == then.unit {
		t.within(o, early.Resource, late.Resource, !mandatory || onlyStops)
		return
	}
	l := link{o.Element, first, then, parentAndChild}
	switch {
	case o.Kind == "Serialize":
		t.log.remark(o.Element, then, "left out, so the groups start side by side; settings.acquisition_order starts them in turn")
		return
	case !mandatory && onlyStops:
		t.log.remark(o.Element, then, "left out, because Holdfast has no optional order of stops")
		return
	case !mandatory:
		l.kind = optionalStart
	case o.AnyOf:
		t.refuse(then, o.Element, "one of several resources is enough for it (require-all), but a group of Holdfast waits for all")
		return
	case onlyStops:
		l.kind = stopOnly
	case !o.Symmetrical:
		l.kind = startOnly
	case first.Promotable && (early.Action == "start" || early.Action == "stop"):
		l.kind = startOnly // As a child it would stop at each failover, although an instance keeps running.
		t.log.remark(o.Element, then, "%s starts once %s has a primary, and is not stopped with it", then.ID, first.ID)
	}
	if l.kind <= startOnly {
		then.unit.needs = append(then.unit.needs, first)
	}
	t.links = append(t.links, l)
}

// within orders two resources of one unit.
func (t orders) within(o *cib.Order, early, late *cib.Resource, optional bool) {
	firsts, thens := t.edge(early, true), t.edge(late, false)
	if !t.cib.Spend(len(firsts) * len(thens)) {
		return
	}
	for _, then := range thens {
		for _, first := range firsts {
			if first != then {
				then.after = append(then.after, wait{first, o.Element, optional})
			}
		}
	}
	t.log.remark(o.Element, t.block(late), "")
}

// edge returns the members with which the start of a resource begins or ends.
func (t orders) edge(r *cib.Resource, end bool) []*member {
	members := t.block(r).members
	switch m := t.memberOf[r]; {
	case m != nil:
		return []*member{m}
	case r.Kind == cib.Primitive:
		return nil
	case members[0].Parent == nil || !ordered(members[0].Parent):
		return members
	case end:
		return members[len(members)-1:]
	}
	return members[:1]
}

// mandatoryLinks returns one link for each dependency that the imported units need.
func (t *translation) mandatoryLinks() []link {
	type key struct {
		unitPair
		stops bool
	}
	var links []link
	seen := map[key]bool{}
	for _, l := range t.links {
		k := key{unitPair{l.first.unit, l.then.unit}, l.kind == stopOnly}
		if l.kind != optionalStart && !seen[k] && k.a.imported() && k.b.imported() {
			seen[k], links = true, append(links, l)
		}
	}
	return links
}
