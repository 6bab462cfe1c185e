package pacemaker

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/importer"
	"github.com/holdfast-ha/holdfast/pkg/tools/importer/pacemaker/cib"
)

// A writer puts the units that are not refused into the definition.
type writer struct {
	*translation
	networks        networks
	cloneConditions map[*unit]string
	checkConditions map[check][]string
	load            []int  // by node: the members whose home it is
	dimension       string // the kind of utilization that becomes weight and capacity
	examples        int
}

func newWriter(t *translation) *writer {
	return &writer{translation: t, cloneConditions: map[*unit]string{}, checkConditions: map[check][]string{},
		networks: networks{t.b, map[netip.Prefix]string{}, map[string]string{}}, load: make([]int, len(t.nodes.source))}
}

// exampleAddress returns an unused address for a marked place.
func (w *writer) exampleAddress() string {
	if w.examples++; w.examples < 255 {
		return fmt.Sprint("203.0.113.", w.examples)
	}
	return fmt.Sprintf("2001:db8:1::%x:%x", w.examples>>16, w.examples&0xffff)
}

func (w *writer) groups() {
	units := slices.DeleteFunc(slices.Clone(w.units), func(u *unit) bool { return !u.imported() })
	for _, u := range units {
		u.name = w.b.Name("resource_group", u.main().ID)
	}
	w.chooseDimension(units)
	lists := map[*unit][]int{}
	for _, u := range slices.SortedStableFunc(slices.Values(units), func(a, b *unit) int { return b.priority() - a.priority() }) {
		lists[u] = byScore(u, w.load)
		if !u.everywhere() {
			w.load[lists[u][0]] += len(u.members)
		}
	}
	for _, u := range units {
		w.group(u, lists[u])
	}
	w.networks.first()
	w.chooseMirrorNetworks()
	w.nodes.corosync.addWitness()
}

// group writes a unit. If it has several parts, the last one has its name.
func (w *writer) group(u *unit, nodes []int) {
	policies := cluster.ResourceGroup{Nodes: w.nodes.namesOf(nodes), Startup: cluster.OnlineOnAllAvailable, Fallover: cluster.FalloverBringOffline,
		Fallback: cluster.NeverFallback, Priority: u.priority(), OnReleaseFailure: w.onReleaseFailure(u)}
	if !u.everywhere() {
		policies.Startup, policies.Fallover = cluster.OnlineOnFirstAvailable, cluster.FalloverToNextPriority
		policies.Fallback, policies.Conditions = w.fallback(u, nodes), w.conditions(u)
	}
	parts := make([][]*member, u.members[len(u.members)-1].part+1)
	for _, m := range u.members {
		if !m.absorbed {
			parts[m.part] = append(parts[m.part], m)
		}
	}
	var names []string
	for i, members := range parts {
		g := policies
		g.Name, g.Nodes, g.Conditions = u.name, slices.Clone(g.Nodes), slices.Clone(g.Conditions)
		if i == len(parts)-1 {
			g.Weight = weight(u, w.dimension)
			w.probePort(u, &g)
		} else {
			b := members[slices.IndexFunc(members, func(m *member) bool { return m.kind.replicated() })].block
			g.Name = w.b.NewName("resource_group", b.ID)
			w.log.changed(b.Element, importer.Group(g.Name), "a group has one replicated resource, so it gets a group of its own, which runs with %s", u.name)
		}
		for _, first := range []bool{true, false} { // The others need the mirror's name.
			for _, m := range members {
				if isMirror(m) == first {
					w.add(&g, m)
				}
			}
		}
		keepOrder(&g, members)
		w.def.ResourceGroups, names = append(w.def.ResourceGroups, g), append(names, g.Name)
	}
	u.entry = names[0]
	if b := u.main(); b.Kind == cib.Primitive { // The primitive itself is reported as the group's resource.
		w.b.Translated(importer.Element{Kind: "placement of primitive", ID: b.ID, File: w.file, Line: b.Element.Line}, importer.Group(u.name))
	}
	if len(names) > 1 {
		w.def.Dependencies = append(w.def.Dependencies, cluster.Dependency{SameNode: names})
	}
	for i := 1; i < len(names); i++ {
		w.def.Dependencies = append(w.def.Dependencies, cluster.Dependency{Parent: names[i-1], Child: names[i]})
	}
	for _, b := range u.blocks {
		b.Walk(func(r *cib.Resource) { w.options(r, importer.Group(u.name)) })
	}
}

// add writes a member, and lists it in a group.
func (w *writer) add(g *cluster.ResourceGroup, m *member) {
	write, list := w.application, &g.Applications
	switch m.kind {
	case mirror:
		write, list = w.mirroredDisk, &g.MirroredDisks
	case volumeGroup:
		write, list = w.volumeGroup, &g.VolumeGroups
	case address:
		write, list = w.serviceIP, &g.ServiceIPs
	case fileSystem:
		write, list = w.fileSystem, &g.FileSystems
	}
	into := write(m)
	w.log.translated(m.Element, into)
	m.name, *list = into.Name, append(*list, into.Name)
}

// fallback returns FBHPN if the best node's score beats that of the next one together with the stickiness.
func (w *writer) fallback(u *unit, nodes []int) cluster.Fallback {
	var stickiness cib.Score
	for _, m := range u.members {
		if m.kind == database {
			return cluster.NeverFallback // A former primary is not fit to take over just because it is back.
		}
		if !m.block.Promotable { // There it keeps the instances on their nodes, not the promotion.
			stickiness = stickiness.Plus(cib.ParseScore(m.Meta.Text("resource-stickiness")))
		}
	}
	moves := func(from, to int) bool { return u.scores[nodes[to]] > u.scores[nodes[from]].Plus(stickiness) }
	if len(nodes) < 2 {
		return cluster.NeverFallback
	}
	policy, exact := cluster.NeverFallback, !moves(len(nodes)-1, 0)
	if moves(1, 0) {
		policy, exact = cluster.FallbackToHigherPriority, true
		for i := 2; i < len(nodes); i++ {
			exact = exact && moves(i, i-1)
		}
	}
	if !exact {
		w.log.remark(u.main().Element, u.main(), "Pacemaker falls back between some of its nodes only, but the policy %s holds for all", policy)
	}
	return policy
}

// onReleaseFailure resets the node if Pacemaker would fence it after the failed stop of each member.
func (w *writer) onReleaseFailure(u *unit) string {
	fenced := w.cib.Properties.Bool("stonith-enabled", true)
	var spared []*member
	for _, m := range u.members {
		if slices.ContainsFunc(m.Ops, func(op *cib.Op) bool {
			return op.Name == "stop" && slices.Contains([]string{"block", "ignore"}, op.Meta.Text("on-fail"))
		}) {
			spared = append(spared, m)
		}
	}
	switch {
	case fenced && len(spared) == 0:
		return cluster.OnReleaseFailureReset
	case fenced && len(spared) < len(u.members):
		w.log.remark(spared[0].Element, u.main(), "its failed stop does not fence the node, and that now holds for its whole group, "+
			"which waits for you after any failed stop. To reset the node instead, set on_release_failure: reset")
	}
	return cluster.OnReleaseFailureError
}

var classes = map[kind]string{mirror: "mirrored_disk", volumeGroup: "volume_group", address: "service_ip",
	fileSystem: "file_system", application: "application_controller", database: "application_controller"}

// keepOrder gives the group the least rules that start its members in the CIB's order.
func keepOrder(g *cluster.ResourceGroup, members []*member) {
	position, names := map[*member]int{}, map[string]int{}
	for i, m := range members {
		position[m] = i
		names[m.name]++
	}
	name := func(m *member) string {
		if names[m.name] > 1 {
			return classes[m.kind] + "/" + m.name
		}
		return m.name
	}
	after, chain := map[string][]string{}, true
	for i, m := range members {
		follows, seen := i == 0, map[*member]bool{}
		for _, w := range m.after {
			if k, here := position[w.on]; here && !seen[w.on] {
				seen[w.on], follows = true, follows || k == i-1
				after[name(m)] = append(after[name(m)], name(w.on))
			}
		}
		chain = chain && follows
	}
	for _, g.FSBeforeIP = range []bool{false, true} {
		if !slices.ContainsFunc(members, func(m *member) bool { return !inDefaultOrder(g, m) }) {
			return
		}
	}
	g.FSBeforeIP = false
	if !chain {
		g.After = after
		return
	}
	for _, m := range members {
		g.Serial = append(g.Serial, name(m))
	}
}

// inDefaultOrder reports whether a group without rules starts a member after all that it waits for.
func inDefaultOrder(g *cluster.ResourceGroup, m *member) bool {
	return !slices.ContainsFunc(m.after, func(w wait) bool {
		switch order := cmp.Compare(g.Phase(classes[w.on.kind]), g.Phase(classes[m.kind])); {
		case w.on.part != m.part:
			return false
		case order != 0:
			return order > 0
		case m.kind == fileSystem:
			outer := mountPoint(w.on)
			return !enclosing(mountPoint(m), func(dir string) bool { return dir == outer })
		}
		return m.kind == address // Addresses come up side by side, and all else in the order of its list.
	})
}

// remainder accounts for the resources that are in no group.
func (w *writer) remainder() {
	for _, b := range w.blocks {
		if u := b.unit; u.refusal != "" {
			b.Walk(func(r *cib.Resource) {
				if v := w.log.verdicts[r.Element]; v == nil || v.outcome != importer.Refused {
					w.log.refused(r.Element, "its group is left out whole, because of %s", u.refusal)
				}
			})
			continue
		}
		fences := false
		for _, r := range b.others {
			switch k, _ := classify(r, w.cib.Properties); k {
			case fenceDevice:
				fences = true
			case reachability:
				w.log.leftOut(r.Element, "left out, because no imported group depends on its result")
			default:
				w.log.leftOut(r.Element, "left out, because it only serves Pacemaker; Holdfast has its own status, notifications and metrics")
			}
		}
		if b.idle() && !fences {
			w.log.leftOut(b.Element, "left out, because it holds nothing that Holdfast has to start")
		}
	}
}
