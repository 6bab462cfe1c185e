package quality

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
)

// Every lease comes from the leader, so a leader behind a bad link would cost the groups on the other nodes their
// leases. Safety does not depend on who leads or hosts the repository voter.

const (
	handAgain = 2 * time.Second // the leader takes no changes while it tries
	// On the repository voter's host, the lead follows the voter, which moves through the volume. That gets this long,
	// because an election across the bad link may fail.
	voterWait = 5 * time.Second
	// For that long the node stands for no election, which it would often win, because it has the newest entries.
	holdBackFor = 8 * time.Second
)

// Voters can transfer leadership to another node.
type Voters interface {
	HandOverTo(fit func(node string) bool) bool
}

// yield gives the lead to a node with a clean link, and tells the parts that could take it back.
func (w *Watch) yield() {
	view, now := w.View(), w.Now()
	to := w.yieldsTo(view)
	if to == "" {
		w.Shared.YieldsTo.Store(nil)
		return
	}
	if w.Shared.YieldsTo.Swap(&to) == nil && w.RepositoryVotes() {
		if w.needs.HostsVoter(member.RepositoryServer(view.Definition)) {
			w.handsAt = now.Add(voterWait)
		}
		w.standsAt.Store(new(now.Add(holdBackFor)))
	}
	if w.Term() != nil && now >= w.handsAt {
		w.handsAt = now.Add(handAgain)
		w.standsAt.Store(new(now.Add(holdBackFor - voterWait))) // a deposed leader would stand again at once
		w.Go(func(context.Context) {
			if w.needs.Voters.HandOverTo(func(node string) bool { return node == to }) {
				w.Log().Info("this node's link loses packets; handing over the leadership", "to", to)
			}
		})
	}
}

// HoldsBack reports whether this node should leave elections to another, to which it is giving the lead.
func (w *Watch) HoldsBack() bool {
	at := w.standsAt.Load()
	return at != nil && w.Now() < *at
}

// yieldsTo returns a node with a clean link if this node's is bad, or "". A node that holds most of the groups is the
// better leader for them, whatever its link. So is one whose vote the next leader would need, across the same link.
func (w *Watch) yieldsTo(view *state.State) string {
	for _, network := range slices.Sorted(maps.Keys(w.links)) {
		v := &w.links[network].verdict
		if n := view.Node(v.other); v.bad() && n != nil && n.Dead == nil && !holdsMost(view, w.Name()) && member.OthersAreMajority(w.Member, view) {
			return v.other
		}
	}
	return ""
}

func holdsMost(view *state.State, own string) bool {
	here, elsewhere := 0, 0
	for _, g := range view.Groups {
		for node, i := range g.Instances {
			if i.Held && node == own {
				here++
			} else if i.Held {
				elsewhere++
			}
		}
	}
	return here > 0 && here >= elsewhere
}
