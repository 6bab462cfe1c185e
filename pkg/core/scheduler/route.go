package scheduler

import "github.com/holdfast-ha/holdfast/pkg/core/state"

// escapeRoute looks for a node for members that clients cannot reach, because the agent of ROUTED_BY keeps failing on
// their holder. The node where it last succeeded comes first: the address probably still leads there, and the log never
// marks that node. Each other node is tried once. why is "" if they stay.
func escapeRoute(m *model, members []int, lead *group, at int) (c choice, why string) {
	here := m.nodes[at].name
	for _, i := range members {
		g := &m.groups[i]
		mark := g.st.Marks[here]
		if g.inst == nil || !g.st.Route.HasFailed(g.inst.Generation) || mark == nil || g.st.Route.Node == here {
			continue
		}
		in := intent{phase: state.PhaseRecover, fallover: lead.def.Fallover, lead: lead, calm: true, clean: []string{g.st.Route.Node}}
		if c = m.choose(members, in, at); c.node < 0 {
			in.clean = nil
			c = m.choose(members, in, at)
		}
		if c.node >= 0 {
			return c, "on " + here + ", " + mark.Sentence
		}
		m.note(g, "it stays on "+here+" although "+mark.Sentence+", because "+c.why)
	}
	return c, ""
}
