//go:build linux

package e2e

import (
	"fmt"
	"slices"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// The follower's firewall answers the leader with resets, which look like those of a dead daemon. The log still reaches
// the follower, through the witness.
func TestWitnessRelaysRoundFirewallThatRejects(t *testing.T) {
	long(t)
	needPrograms(t, "nft")
	t.Parallel()
	w := begin(t, setup{nodes: 2, witness: true})
	w.whole()
	st := w.seen()
	leader := st.Cluster.Leader
	follower := w.other(leader)
	w.must(follower, "nft", fmt.Sprintf("add table inet t; add chain inet t i { type filter hook input priority 0; }; "+
		"add rule inet t i ip saddr %s meta l4proto tcp reject with tcp reset", st.Node(leader).Addresses[0].Address))
	w.await("the follower names the pair", func() string {
		st, err := w.status(follower)
		if err != nil {
			return err.Error()
		}
		return lacks(slices.ContainsFunc(st.Problems, func(p api.Problem) bool { return p.Code == "no_direct_path" }), fmt.Sprint(st.Problems))
	})
	to := w.other(w.online(group))
	w.clmgr(follower, "move", "resource_group", group, "NODE="+to)
	if on := w.online(group); on != to {
		t.Errorf("the group is on %s", on)
	}
	w.must(follower, "nft", "delete table inet t")
	w.whole()
}
