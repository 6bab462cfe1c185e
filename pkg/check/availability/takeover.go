package availability

import (
	"cmp"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

const (
	// MaxTakeovers is how many takeovers are listed.
	MaxTakeovers = 20
	// givenUp is how long a group may lack a node before it counts as not taken over, because its start follows a repair.
	// An interruption that is no longer ago belongs to the same trouble.
	givenUp = 30 * time.Second
	// together is how far apart the groups of one silent node may be in a merged record.
	together = 2 * time.Second
)

// A way is the part of one group in a takeover. Its moments are the ends of the phases, or 0.
type way struct {
	group, node, proof                             string
	heard, noticed, elected, proven, given, served Moment
	unsteady                                       time.Duration
	unseen, left                                   bool
}

// Takeovers returns the newest takeovers from failed nodes, oldest first.
func (rd *Reading) Takeovers() (out []api.Takeover) {
	var ways []way
	var list []period
	for _, group := range rd.record.Groups() {
		var own []way
		list = rd.periods(group, list)
		for i := range list {
			if silent(&list[i]) && list[i].state == api.SpanOutage && (i == 0 || !silent(&list[i-1])) {
				if w := wayFrom(list, i); w.proven != 0 {
					w.group = group
					own = append(own[max(0, len(own)-MaxTakeovers+1):], w)
				}
			}
		}
		ways = append(ways, own...)
	}
	slices.SortStableFunc(ways, func(a, b way) int { return cmp.Or(cmp.Compare(a.node, b.node), cmp.Compare(a.heard, b.heard)) })
	for len(ways) > 0 {
		n := 1
		for n < len(ways) && ways[n].node == ways[0].node && ways[n].heard.Sub(ways[0].heard) < together && ways[n].group != ways[0].group {
			n++
		}
		out, ways = append(out, takeoverOf(ways[:n])), ways[n:]
	}
	return Newest(out)
}

// Newest sorts takeovers, and returns those that are listed.
func Newest(list []api.Takeover) []api.Takeover {
	slices.SortStableFunc(list, func(a, b api.Takeover) int { return a.At.Compare(b.At) })
	return list[max(0, len(list)-MaxTakeovers):]
}

func silent(p *period) bool { return p.fact.State == api.SpanSilent && p.parent == "" }

// wayFrom follows a group from the silence of its node until it serves, or until its next node is silent.
func wayFrom(list []period, first int) way {
	w := way{node: list[first].fact.Nodes, heard: list[first].from, noticed: list[first].from, unseen: first > 0 && list[first-1].fact.State == Gap}
	for i := first - 1; i >= 0 && w.heard.Sub(list[i].to) < givenUp; i-- {
		if silent(&list[i]) && list[i].fact.Nodes == w.node {
			w.unsteady = w.heard.Sub(list[i].from)
		}
	}
	for i := first; i < len(list); i++ {
		p := &list[i]
		if w.proven == 0 && p.fact.Proof != "" {
			w.proven, w.proof = p.from, p.fact.Proof
		}
		switch step := p.fact.Step; {
		case p.fact.State == api.SpanOnline:
			w.given, w.served = cmp.Or(w.given, p.from), p.from
			return w
		case p.state != api.SpanOutage, w.proven != 0 && silent(p), step == api.PhaseNoNode && (p.to.Sub(p.from) > givenUp || i == len(list)-1):
			w.left = true
			return w
		case w.proven != 0:
			if step == api.PhaseStart || step == api.PhaseAnswer {
				w.given = cmp.Or(w.given, p.from)
			}
		case step == api.PhaseNoticing:
			w.noticed = p.to
		case step == api.PhaseElection:
			w.elected = p.to
		}
	}
	return w
}

func takeoverOf(ways []way) api.Takeover {
	all := ways[0]
	t := api.Takeover{Node: all.node, At: all.heard.Time(), Proof: all.proof, Unseen: all.unseen, UnsteadySeconds: seconds(all.unsteady)}
	all.given, all.served = Forever, 0
	for _, w := range ways {
		switch all.proven = min(all.proven, w.proven); {
		case w.served != 0:
			t.Groups, all.given, all.served = append(t.Groups, w.group), min(all.given, w.given), max(all.served, w.served)
		case w.left:
			t.Left = append(t.Left, w.group)
		default:
			t.Waiting = append(t.Waiting, w.group)
		}
	}
	slices.Sort(t.Groups)
	at := all.heard
	phase := func(name api.PhaseName, end Moment) {
		end = max(at, end)
		t.Phases, at = append(t.Phases, api.Phase{Name: name, Seconds: seconds(end.Sub(at))}), end
	}
	phase(api.PhaseNoticing, all.noticed)
	phase(api.PhaseElection, all.elected)
	phase(api.PhaseProof, all.proven)
	if all.served != 0 {
		phase(api.PhaseCommit, all.given)
		phase(api.PhaseStart, all.served)
	}
	return t
}

// ProofWords says how a proof has shown that a node's groups were stopped.
func ProofWords(proof string) string {
	switch proof {
	case "time":
		return "its watchdog must have reset it"
	case "fenced":
		return "a fence device said that it was off"
	case "disks":
		return "its disks were taken"
	case "operator":
		return "an operator confirmed that it was down"
	case "boot":
		return "it had booted again"
	case api.ProofReleased:
		return "it had stopped its groups itself"
	}
	return "its groups were known to be stopped"
}
