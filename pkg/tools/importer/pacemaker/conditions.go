package pacemaker

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/importer"
	"github.com/holdfast-ha/holdfast/pkg/tools/importer/pacemaker/cib"
)

// A probe sets a node attribute to the number of targets that answer, times a multiplier.
type probe struct {
	attribute  string
	hosts      []string
	nic        string // the interface whose link is watched, instead of hosts
	multiplier int
	// These are nil if the probe runs outside the CIB, as Heartbeat's pingd does.
	resource *cib.Resource
	block    *block
}

func (p *probe) targets() int { return max(1, len(p.hosts)) }

// A check is a unit's need for a probe.
type check struct {
	probe    *probe
	required bool
	each     bool // all targets must answer, not just one
}

const (
	maxTargets = 32
	// unknownMultiplier is higher than the threshold of any real rule, and far from infinity.
	unknownMultiplier = 100_000
)

func (t *translation) addProbe(b *block, r *cib.Resource) {
	p := &probe{attribute: cmp.Or(r.Params.Text("name"), "pingd"), multiplier: max(1, r.Params.Int(1, "multiplier")), resource: r, block: b}
	p.hosts = strings.Fields(r.Params.Text("host_list"))
	p.hosts = p.hosts[:min(len(p.hosts), maxTargets)]
	if r.Type == "ethmonitor" {
		p.nic = r.Params.Text("interface")
		p.attribute = cmp.Or(r.Params.Text("name"), "ethmonitor-"+p.nic)
	} else if len(p.hosts) == 0 {
		p.multiplier = unknownMultiplier
	}
	if t.probes[p.attribute] == nil {
		t.probes[p.attribute] = p
	}
	// With failure_score the resource itself fails, and takes with it what runs with it.
	if r.Params.Int(0, "failure_score") > 0 {
		b.unit.checks = append(b.unit.checks, check{probe: p, required: true})
	}
}

// probeFor returns the probe that sets an attribute, or nil.
func (t *translation) probeFor(attribute string) *probe {
	if t.probes[attribute] == nil && !t.cib.Fixed(attribute) && (strings.HasPrefix(attribute, "pingd") || attribute == "default_ping_set") {
		t.probes[attribute] = &probe{attribute: attribute, multiplier: unknownMultiplier}
	}
	return t.probes[attribute]
}

// conditions returns the names of a unit's conditions, and writes those that are new. What a clone needs on its node
// passes to the groups that follow it, because a group on all nodes has no conditions.
func (w *writer) conditions(u *unit) []string {
	var names []string
	checks := slices.Clone(u.checks)
	for _, clone := range w.followed(u) {
		checks = append(checks, clone.checks...)
		if clone.blocks[0].idle() {
			continue
		}
		if w.cloneConditions[clone] == "" {
			w.cloneConditions[clone] = w.b.NewName("condition", clone.name)
			w.def.Conditions = append(w.def.Conditions, cluster.Condition{Name: w.cloneConditions[clone], Group: clone.name, Required: true})
			b := clone.blocks[0]
			w.b.Translated(importer.Element{Kind: "colocation with clone", ID: b.ID, File: w.file, Line: b.Element.Line},
				importer.Object{Class: "condition", Name: w.cloneConditions[clone]})
		}
		names = append(names, w.cloneConditions[clone])
	}
	strictest := map[*probe]check{}
	for _, c := range checks {
		known := strictest[c.probe]
		strictest[c.probe] = check{c.probe, c.required || known.required, c.each || known.each}
	}
	for _, c := range checks {
		if c, pending := strictest[c.probe]; pending {
			delete(strictest, c.probe)
			if w.checkConditions[c] == nil {
				w.checkConditions[c] = w.writeCheck(c)
			}
			names = append(names, w.checkConditions[c]...)
		}
	}
	return names
}

// followed returns the clones that must run on a unit's node, directly or for each other.
func (w *writer) followed(u *unit) []*unit {
	found, seen := []*unit{u}, map[*unit]bool{u: true}
	for i := 0; i < len(found) && w.cib.Spend(len(found[i].follows)); i++ {
		for _, b := range found[i].follows {
			if !seen[b.unit] {
				seen[b.unit], found = true, append(found, b.unit)
			}
		}
	}
	return found[1:]
}

func (w *writer) writeCheck(c check) (names []string) {
	p, wish := c.probe, c.probe.attribute
	var interval time.Duration
	if p.resource != nil {
		wish = p.resource.ID
		if ops := monitorOps(&member{Resource: p.resource}); len(ops) > 0 {
			interval = min(max(ops[0].Interval, time.Second), time.Hour)
		}
	}
	hosts := slices.Compact(slices.Sorted(slices.Values(p.hosts)))
	lists := [][]string{hosts}
	if c.each {
		lists = slices.Collect(slices.Chunk(hosts, 1))
	}
	for _, list := range lists {
		into := importer.Object{Class: "condition", Name: w.b.NewName("condition", wish)}
		condition := cluster.Condition{Name: into.Name, Interval: interval, Required: c.required}
		switch {
		case p.nic != "":
			condition.Script, condition.Args = "/bin/grep", []string{"-qx", "1", "/sys/class/net/" + p.nic + "/carrier"}
		case len(list) == 0:
			condition.Ping = []string{w.b.FillIn(into, w.exampleAddress(), "the address that is pinged for %s; Heartbeat has it in ha.cf", p.attribute)}
		}
		for _, host := range list {
			if !isAddress(host) {
				host = w.b.FillIn(into, w.exampleAddress(), "the address of %s", host)
			}
			condition.Ping = append(condition.Ping, host)
		}
		w.def.Conditions, names = append(w.def.Conditions, condition), append(names, into.Name)
		if p.resource != nil {
			w.accountForProbe(p, into)
		}
	}
	return names
}

func (w *writer) accountForProbe(p *probe, into importer.Object) {
	w.log.translated(p.resource.Element, into)
	for _, name := range []string{"name", "host_list", "multiplier", "interface"} {
		w.log.translated(p.resource.Params[name].From, into)
	}
	if p.nic != "" {
		w.log.changed(p.resource.Element, into, "the condition looks only at the link of the interface")
	}
	rest := p.resource.Element
	if p.block.idle() && len(p.block.others) == 1 {
		rest = p.block.Element
		w.log.translated(rest, into)
	}
	w.log.leftOut(rest, "left out, because each node of a group checks its conditions in Holdfast's own way")
}
