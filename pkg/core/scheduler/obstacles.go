package scheduler

import "slices"

// An Obstacle is a node that cannot have a group, or a network, condition or other group that it lacks there.
type Obstacle struct{ Class, Name string }

// obstaclesOn names a node that cannot have a group, and what the group lacks there.
func (m *model) obstaclesOn(g *group, k int) []Obstacle {
	n := &m.nodes[k]
	out := []Obstacle{{"node", n.name}}
	if n.bar != barNone {
		return out
	}
	for _, name := range g.nets {
		if n.st.NetworkDown(name) {
			out = append(out, Obstacle{"network", name})
		}
	}
	for _, f := range m.checks.findings([]int{g.index}, k) {
		out = append(out, Obstacle{"condition", f.condition.Name})
	}
	for _, i := range slices.Concat(g.parents, g.targets) {
		if first := &m.groups[i]; first.status != online && first.target < 0 && !first.def.Concurrent() {
			out = append(out, Obstacle{"resource_group", first.def.Name})
		}
	}
	return out
}

// Obstacles names the given nodes of a defined group, and what it lacks on them.
func (o *Outlook) Obstacles(name string, nodes []string) (out []Obstacle) {
	m := o.plan()
	g := &m.groups[m.grpIdx[name]]
	for _, k := range g.list {
		if slices.Contains(nodes, m.nodes[k].name) {
			out = append(out, m.obstaclesOn(g, k)...)
		}
	}
	return out
}
