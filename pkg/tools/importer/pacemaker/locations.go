package pacemaker

import (
	"cmp"
	"strconv"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/tools/importer/pacemaker/cib"
)

// locations works out where each block may run, and which nodes it prefers.
type locations struct{ *translation }

// admissions records the nodes that constraints open to resources.
type admissions struct{ named, exclusive map[*cib.Resource]nodeSet }

func (t locations) apply() {
	open := admissions{map[*cib.Resource]nodeSet{}, map[*cib.Resource]nodeSet{}}
	for _, idle := range []bool{true, false} { // The other rules ask where the ping resources run.
		for i := range t.cib.Locations {
			if l := &t.cib.Locations[i]; t.block(l.Resource).idle() == idle && !t.leftByCommand(l.Element) {
				t.locate(l, open)
			}
		}
		for _, b := range t.blocks {
			if b.idle() == idle {
				t.admit(b, open)
			}
		}
	}
}

// leftByCommand reports whether a constraint was made by a command or by DRBD, and accounts for it if so.
func (t *translation) leftByCommand(e *cib.Element) bool {
	switch id := e.ID(); {
	case e.Name != "rsc_location":
		return false
	case strings.HasPrefix(id, "cli-prefer-") || strings.HasPrefix(id, "cli-ban-") || strings.HasPrefix(id, "cli-standby-"):
		t.log.changed(e, nothing, "it was left by a move or a ban; %sthe group follows its list of nodes", isState)
	case strings.HasPrefix(id, "drbd-fence-by-"):
		t.log.changed(e, nothing, "DRBD has marked one copy as outdated; %slet that copy catch up before you switch over", isState)
	default:
		return false
	}
	return true
}

// admit sets the nodes of a block.
func (t locations) admit(b *block, open admissions) {
	optIn := !t.cib.Properties.Bool("symmetric-cluster", true)
	b.allowed = t.nodes.all().without(b.banned)
	b.Walk(func(r *cib.Resource) {
		if nodes, ok := open.exclusive[r]; ok {
			b.allowed &= nodes
		}
		if optIn && len(r.Children) == 0 {
			var named nodeSet
			for outer := r; outer != nil; outer = outer.Parent {
				named |= open.named[outer]
			}
			b.allowed &= named
		}
	})
	b.unit.nodes = b.allowed.without(b.unpromotable)
	copy(b.unit.scores, b.scores)
}

func (t locations) locate(l *cib.Location, open admissions) {
	b := t.block(l.Resource)
	if l.Role == cib.Promoted && !b.Promotable {
		t.log.remark(l.Element, b, "Pacemaker ignores it, because %s is never promoted", b.ID)
		return
	}
	probes, unknown := t.probesOf(l)
	switch {
	case b.idle():
		t.log.remark(l.Element, b, "left out, because fence devices and conditions are used from any node that needs them")
		if unknown != "" || len(probes) > 0 {
			return
		}
	case unknown != "":
		t.unknownAttribute(l, b, unknown)
		return
	case l.Node != "" && t.nodes.index(l.Node) < 0:
		t.log.remark(l.Element, b, "left out, because the cluster has no node %s", l.Node)
	default:
		t.log.remark(l.Element, b, "")
	}
	var selected nodeSet
	for node := range t.nodes.source {
		score, applies := t.score(l, node, nil, 0)
		switch {
		case !applies:
			continue
		case score > -cib.Infinity:
			b.scores[node] = b.scores[node].Plus(score)
		case l.Role == cib.Promoted:
			b.unpromotable |= only(node)
		default:
			b.banned |= only(node)
		}
		selected |= only(node)
	}
	if l.Role != cib.Promoted {
		open.named[l.Resource] |= selected
		if l.Exclusive {
			open.exclusive[l.Resource] |= selected
		}
	}
	t.addChecks(l, b, probes)
}

func (t locations) unknownAttribute(l *cib.Location, b *block, name string) {
	// SAPInstance sets runs_ers_SID where the replication server runs. Of two nodes that is the other one anyway.
	if strings.HasPrefix(strings.ToLower(name), "runs_ers_") && len(t.nodes.source) == 2 {
		t.log.remark(l.Element, b, "left out, because with two nodes the enqueue server always fails over to its replication server")
		return
	}
	if strings.HasPrefix(name, "#") {
		t.refuse(b, l.Element, "its rule depends on %s, which Pacemaker sets while it runs", name)
		return
	}
	t.refuse(b, l.Element, "its rule depends on the node attribute %s, which is not in the configuration, so a program sets it. "+
		"Write a condition with a script instead", name)
}

// probesOf returns the probes whose attributes a constraint tests, and an attribute that nothing explains.
func (t locations) probesOf(l *cib.Location) (probes []*probe, unknown string) {
	if l.Rule == nil {
		return nil, ""
	}
	seen := map[string]bool{"": true}
	for _, name := range append([]string{l.ScoreAttribute}, l.Rule.Attributes...) {
		if name = l.Expand(name); seen[name] {
			continue
		}
		seen[name] = true
		if p := t.probeFor(name); p != nil {
			probes = append(probes, p)
		} else if !t.cib.Fixed(name) {
			unknown = cmp.Or(unknown, name)
		}
	}
	return probes, unknown
}

// score evaluates a constraint on a node. All targets of all probes answer, except for those of the impaired probe.
func (t locations) score(l *cib.Location, node int, impaired *probe, answers int) (score cib.Score, applies bool) {
	n := t.nodes.source[node]
	if l.Rule == nil {
		return l.Score, strings.EqualFold(l.Node, n.Name)
	}
	attribute := func(name string) (string, bool) {
		name = l.Expand(name)
		p := t.probes[name]
		switch {
		case p == nil:
			return t.cib.Attribute(n, name)
		case p.block != nil && p.block.idle() && !p.block.allowed.has(node):
			return "", false
		case p == impaired:
			return strconv.Itoa(answers * p.multiplier), true
		}
		return strconv.Itoa(p.targets() * p.multiplier), true
	}
	if !t.cib.Holds(l.Rule, cib.Context{Attribute: attribute, Resource: l.Resource}) {
		return 0, false
	}
	if l.ScoreAttribute == "" {
		return l.Score, true
	}
	if text, defined := attribute(l.ScoreAttribute); defined {
		return cib.ParseScore(text), true
	}
	return -cib.Infinity, true
}

// addChecks finds out what a rule does when a probe's targets stop answering, and gives the unit a check for that.
func (t locations) addChecks(l *cib.Location, b *block, probes []*probe) {
	for _, p := range probes {
		c, matters, needed := check{probe: p}, false, 1
		for node := range t.nodes.source {
			well, _ := t.score(l, node, nil, 0)
			cutOff, _ := t.score(l, node, p, 0)
			if cutOff > well {
				t.refuse(b, l.Element, "its rule prefers the nodes where %s fails, which a condition cannot do", p.attribute)
				return
			}
			matters = matters || cutOff < well
			if cutOff < well && cutOff == -cib.Infinity {
				c.required = true
				for needed < p.targets() && t.bans(l, node, p, needed) {
					needed++
				}
			}
		}
		c.each = needed > 1 && needed == p.targets()
		switch {
		case !matters && len(probes) > 1:
			t.refuse(b, l.Element, "its rule needs any one of several checks, but a group needs all of its conditions")
			return
		case !matters:
			t.log.remark(l.Element, b, "it becomes no condition, because it gives the same score when no target answers")
			continue
		case b.everywhere:
			t.log.remark(l.Element, b, "a group on all nodes has no conditions, so it keeps running; the groups that run with it get the condition")
		case !c.required:
			t.log.remark(l.Element, b, "it becomes a condition, so the group leaves a node that fails it whatever the other scores are")
		case needed > 1 && !c.each:
			t.log.remark(l.Element, b, "it becomes a condition, for which one answer is enough, not %d", needed)
		}
		b.unit.checks = append(b.unit.checks, c)
	}
}

func (t locations) bans(l *cib.Location, node int, p *probe, answers int) bool {
	score, _ := t.score(l, node, p, answers)
	return score == -cib.Infinity
}
