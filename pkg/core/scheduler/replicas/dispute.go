package replicas

import (
	"maps"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/copies"
)

// rival returns a node other than but whose copy was made a primary by hand, or "". A start beside it would give two
// primaries, or a service that lacks its commits. While the group is held, that server is stopped and its copy kept.
func rival(g *state.Group, but string) (found string) {
	if holder, _ := g.Holder(); g.Copies == nil || holder != "" {
		return ""
	}
	for _, node := range slices.Sorted(maps.Keys(g.Copies.Attributes)) {
		switch apart := apartness(g, node); {
		case node == but:
		case apart == copies.RunsApart:
			return node
		case apart == copies.RanApart && found == "":
			found = node
		}
	}
	return found
}

// apartness heeds a node that is down only while an operator keeps the group offline. So it refuses that operator's
// request for a start, and never holds up a takeover.
func apartness(g *state.Group, node string) copies.Apartness {
	if g.Offline {
		return g.Copies.LastApart(node)
	}
	return g.Copies.Apart(node)
}

func rivalSentence(g *state.Group, node string) string {
	if apartness(g, node) == copies.RunsApart {
		if !g.Copies.Reports(node) {
			return "the copy of " + g.Name + " on " + node + " was running as a primary outside the cluster when that node last reported"
		}
		return "the copy of " + g.Name + " on " + node + " is running as a primary outside the cluster"
	}
	return "the copy of " + g.Name + " on " + node + " has run as a primary outside the cluster, and may have commits of its own"
}

// A Dispute is a copy that was made a primary by hand, and keeps its group from starting until an operator acts.
type Dispute struct {
	Node, What string
	// Advice leads to Command.
	Advice, Command string
}

// Disputed returns the dispute of a group, or nil if it has none. A copy that can itself take the group is in none.
func Disputed(g *state.Group) *Dispute {
	node := rival(g, "")
	if node == "" {
		return nil
	}
	s, d := g.Copies, &Dispute{Node: node, What: rivalSentence(g, node)}
	other := slices.IndexFunc(s.Current, func(n string) bool { return n != node })
	if fit := Of(g, node); (fit == Fit || fit == Starting) && (s.Reports(node) || other < 0) {
		return nil
	}
	choose, stop := "clmgr confirm data_loss "+g.Name+" NODE=", ""
	if apartness(g, node) == copies.RunsApart {
		stop = "Stop that server on " + node + " (pg_ctl stop), and remove a service address that you have added there. "
	}
	switch {
	case stop != "" && s.Reports(node) && (s.IsKept(node) || s.IsCurrent(node) && (s.Primary == node || other < 0)):
		d.Advice, d.Command = stop+"Then start the group", "clmgr online resource_group "+g.Name
	case other < 0:
		d.Advice, d.Command = stop+"To go on from that copy", choose+node
	default:
		first, second := s.Current[other], node
		if s.IsCurrent(node) && s.Reports(node) && !s.Reports(first) {
			first, second = second, first
		}
		d.Advice = stop + "Choose a copy; the other one is kept. " + option(s, first, node) + choose + first + ". " +
			option(s, second, node) + choose + second + ". To see the copies"
		d.Command = "clmgr explain " + g.Name
	}
	return d
}

// option says what it costs to choose a node's copy, when that on apart was made a primary by hand.
func option(s *copies.Set, node, apart string) string {
	text := "To go on from that on " + node
	switch {
	case node != apart:
		text += ", which lacks only what was written on " + apart + " outside the cluster"
	case s.IsCurrent(node) && s.Primary == node:
		text += ", which was the last primary"
	case s.IsCurrent(node):
		text += ", which was current until it was made a primary"
	default:
		text += ", which is stale and may lack writes that the cluster has confirmed"
	}
	if !s.Reports(node) {
		text += ", once " + node + " is back"
	}
	return text + ": "
}
