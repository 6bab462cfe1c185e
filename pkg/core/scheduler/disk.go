package scheduler

import (
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/core/scheduler/replicas"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

// The nodes test their disks and keep the time themselves (package daemon/disks). A holder whose disk has failed names the
// standbys on which it answers, and withdraws that when either changes. For replicated data those are the standbys' own
// disks, which help only if the copy on them can take the group.

// silentDisk describes a disk of the group that does not answer on the node, or returns "".
func silentDisk(m *model, g *group, k int) string {
	for i := range m.v.Concerns {
		if r := &m.v.Concerns[i]; r.Code == problem.DiskSilent.Code && r.Group == g.def.Name && r.Node == m.nodes[k].name {
			return r.What
		}
	}
	return ""
}

// diskObstacle keeps a group from a node where its disk is silent, unless no available node is better off. It holds even
// against the operator's placement, which would otherwise bring the group straight back.
func diskObstacle(m *model, g *group, k int) obstacle {
	why := silentDisk(m, g, k)
	if why == "" || !slices.ContainsFunc(g.list, func(other int) bool { return couldStart(m, g, other) && silentDisk(m, g, other) == "" }) {
		return obstacle{}
	}
	return obstacle{bar: barUnready, other: why}
}

// couldStart reports whether the node is available, has not failed to start the group, and has the group's data.
func couldStart(m *model, g *group, k int) bool {
	n := &m.nodes[k]
	return n.bar == barNone && !contains(g.st.Tried, n.name) && replicas.Of(g.st, n.name) == replicas.Fit
}

// refuges returns the nodes on which the group's disks answer, if they have failed on this one.
func refuges(m *model, g *group, at int) (nodes []string) {
	for i := range m.v.Concerns {
		if r := &m.v.Concerns[i]; r.Code == problem.DiskFailed.Code && r.Group == g.def.Name && r.Node == m.nodes[at].name {
			nodes = append(nodes, r.Object)
		}
	}
	return nodes
}

// escapeDisk looks for a node for members of which one has a silent disk. silent is "" if none has, and why is "" if they
// stay.
func escapeDisk(m *model, members []int, lead *group, at int) (c choice, why, silent string) {
	for _, i := range members {
		g := &m.groups[i]
		here := silentDisk(m, g, at)
		if here == "" {
			continue
		}
		silent = here
		stays := "it moves only after two minutes, and only to a node whose disks have answered for a minute"
		if among := refuges(m, g, at); len(among) > 0 {
			c = m.choose(members, intent{phase: state.PhaseRecover, fallover: lead.def.Fallover, lead: lead, displace: true, optional: true, among: among}, at)
			if c.node >= 0 {
				return c, here + "; this has lasted for two minutes, and it answers on " + m.nodes[c.node].name, silent
			}
			stays = c.why
		}
		m.note(g, "it stays on "+m.nodes[at].name+" although "+here+", because "+stays)
	}
	return c, "", silent
}

// abandonStart ends a start that waits for a disk which has failed, if another node's disks answer.
func abandonStart(m *model, g *group) leaving {
	ready := func(node string) bool {
		k, ok := m.nodeIdx[node]
		return ok && couldStart(m, g, k) && unreadyFor(m, []int{g.index}, k) == ""
	}
	why := silentDisk(m, g, g.holder)
	if why == "" || g.def.Fallover == cluster.FalloverBringOffline || !slices.ContainsFunc(refuges(m, g, g.holder), ready) {
		return leaving{}
	}
	return leaving{cause: state.CauseDisk, to: -1, why: why + "; this has lasted for two minutes"}
}
