package health

import (
	"cmp"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

// noQuorum reports that this node sees too few votes to elect a leader. It advises to force a configuration only where
// that would be accepted.
func noQuorum(j *judge) {
	c := &j.st.Cluster
	q, s := &c.Quorum, cmp.Or(c.Quorum.Standstill, &api.Standstill{})
	missing, lost := slices.Clone(q.Unheard), s.Lost
	if r := c.Repository; r != nil && r.Voter && !r.Alive {
		missing, lost = append(missing, "the repository volume "+r.Name), union(slices.Clone(lost), r.Name)
	}
	votes := q.Voters - len(missing)
	p := j.ofCluster(problem.NoQuorum).With("missing", join(missing)).With("attributes", forceAttributes(q.Unheard, lost)).
		With("harm", harmOfForce(j.st)).WithNumber("votes", max(0, votes)).WithNumber("voters", q.Voters).WithNumber("needed", q.Needed)
	if slices.ContainsFunc(j.st.Nodes, func(n api.Node) bool { return n.Witness && slices.Contains(q.Unheard, n.Name) }) {
		p = p.With("unit", brackets("the witness's daemon is "+WitnessUnit(j.st)))
	}
	switch ahead := j.st.Node(s.Ahead); {
	case !c.Stale():
	case len(q.RefusedBy) > 0: // they are alive, so forcing quorum here would create a second cluster
		j.add(p.OfKind(problem.NotLetIn).With("nodes", join(q.RefusedBy)))
	case len(missing) == 0:
	case len(s.Lacks) > 0 && !hasNoLink(j.st.Node(c.LocalNode)):
		j.add(p.OfKind(problem.NoQuorumNorAddress).With("addresses", join(s.Lacks)))
	case s.Led != "":
		j.add(p.OfKind(problem.LeaderOutOfReach).With("other", s.Led))
	case ahead != nil && ahead.Witness:
		j.add(p.OfKind(problem.OnlyWitnessKnows).With("other", s.Ahead).With("unit", WitnessUnit(j.st)).
			With("attributes", forceAttributes(append(slices.Clone(q.Unheard), s.Ahead), lost)))
	case s.Ahead != "":
		j.add(p.OfKind(problem.OtherKnowsMore).With("other", s.Ahead))
	case votes >= q.Needed:
	case s.Refused != "" && hasNoLink(j.st.Node(c.LocalNode)):
		j.add(p.OfKind(problem.NoLinkNorForce))
	case s.Refused != "":
		j.add(p.OfKind(problem.NoQuorumNorForce).With("refusal", s.Refused))
	case hasNoLink(j.st.Node(c.LocalNode)):
		j.add(p.OfKind(problem.NoQuorumWithoutLink))
	default:
		j.add(p)
	}
}

func forceAttributes(dead, lost []string) (text string) {
	if len(dead) > 0 {
		text = " DEAD=" + strings.Join(dead, ",")
	}
	if len(lost) > 0 {
		text += " LOST=" + strings.Join(lost, ",")
	}
	return text
}

func harmOfForce(st *api.Status) string {
	notes := []string{"otherwise a group may run twice"}
	if reset := ResetByForce(st); len(reset) > 0 {
		notes = append(notes, "this resets "+join(reset)+", which must then join again")
	}
	if len(st.Fences) > 0 {
		notes = append(notes, "it switches the named nodes off; if their fence devices are lost too, or have not seen them on, add FENCE=no")
	}
	return brackets(strings.Join(notes, "; "))
}

// ResetByForce lists the nodes that answer, and that a forced configuration on this one would leave out.
func ResetByForce(st *api.Status) []string {
	s := cmp.Or(st.Cluster.Quorum.Standstill, &api.Standstill{})
	return slices.DeleteFunc(slices.Clone(s.Answering), func(name string) bool { return st.Node(name) != nil && st.Node(name).Witness })
}

// OwnGroups says which groups a node that hears no leader has given up, or returns "". It is all that this node
// knows for certain.
func OwnGroups(st *api.Status) string {
	if !st.Cluster.Stale() {
		return ""
	}
	var stopped, stopping, parts []string
	for i := range st.Groups {
		g := &st.Groups[i]
		switch in := g.On(st.Cluster.LocalNode); {
		case in == nil:
		case in.State == api.GroupReleasing:
			stopping = append(stopping, g.Name)
		case in.State == api.GroupOffline && slices.Contains([]string{api.GroupOnline, api.GroupAcquiring, api.GroupReleasing}, in.Was):
			stopped = append(stopped, g.Name)
		}
	}
	say := func(verb string, groups []string) {
		if len(groups) > 0 {
			parts = append(parts, verb+Some(groups))
		}
	}
	say(" has stopped ", stopped)
	say(" is stopping ", stopping)
	if len(parts) == 0 {
		return ""
	}
	return st.Cluster.LocalNode + strings.Join(parts, ", and")
}

func ownGroupsFirst(j *judge) {
	if own := OwnGroups(j.st); own != "" && j.blind {
		j.found[0].What = own + "; " + j.found[0].What
	}
}

// leftOut comes before the rules for nodes that are down, because neither power nor a network brings these back.
func leftOut(j *judge) {
	j.eachNode(func(n *api.Node) {
		if n.LeftOut && n.Witness {
			j.add(problem.WitnessLeftOut.About(n.Name))
		} else if n.LeftOut {
			j.add(problem.NodeLeftOut.About(n.Name))
		}
	})
}
