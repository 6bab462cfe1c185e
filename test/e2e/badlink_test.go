//go:build linux

package e2e

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

var (
	lossPercent = flag.Int("loss-percent", 30, "the tests of a bad link: the share of frames that it loses in each direction")
	lossOnAll   = flag.Int("loss-on-all", 20, "the same, where all links are bad")
	lossFor     = flag.Duration("loss", 20*time.Second, "the tests of a bad link: how long the application must live on")
)

// spoilLink drops frames in both directions at the node's port of the bridge. A filter on the node itself would tell
// its TCP about each frame that it drops.
func (w *world) spoilLink(node string, percent int) { w.spoilLinkOf(node, "", percent) }

// spoilLinkOf drops only frames that match.
func (w *world) spoilLinkOf(node, match string, percent int) {
	w.t.Helper()
	drop := fmt.Sprintf("p%dn1 %s numgen random mod 100 < %d drop", slices.Index(w.nodes, node)+1, match, percent)
	w.filterAtSwitch("table bridge loss { " +
		"chain from { type filter hook prerouting priority 0; iifname " + drop + "; }; " +
		"chain towards { type filter hook postrouting priority 0; oifname " + drop + "; }; }")
}

func (w *world) filterAtSwitch(command string) {
	w.t.Helper()
	st, err := w.Status(w.ctx())
	check(w.t, err)
	if out, err := exec.Command("nsenter", "-t", strconv.Itoa(st.PID), "-n", "nft", command).CombinedOutput(); err != nil {
		w.t.Fatalf("nft %s: %v: %s", command, err, out)
	}
}

func needNftables(t *testing.T) {
	t.Helper()
	if _, err := exec.LookPath("nft"); err != nil || os.Geteuid() != 0 {
		t.Skip("needs root and nftables")
	}
}

// behindBadLink runs a test in each kind of cluster in which the holder's leases must cross its own link.
func behindBadLink(t *testing.T, settings string, percent int, test func(w *world, holder string)) {
	t.Helper()
	needNftables(t)
	follower := func(w *world) string { return w.other(w.leader()) }
	for _, c := range []struct {
		name   string
		setup  setup
		holder func(w *world) string
	}{
		{"disk", setup{nodes: 2}, func(w *world) string { return w.other(w.host()) }},
		{"witness", setup{nodes: 2, witness: true}, (*world).leader},
		{"three", setup{}, follower},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			c.setup.profile, c.setup.settings = "default", settings
			w := begin(t, c.setup)
			w.whole()
			holder := c.holder(w)
			w.place(holder)
			w.spoilLink(holder, percent)
			test(w, holder)
			for _, n := range w.nodes {
				if seen := w.lookAt(n); seen.Boots != 1 || seen.PID == 0 {
					t.Errorf("%s was reset", n)
				}
			}
		})
	}
}

// livesOn fails the test unless the application keeps its process on the node for that long.
func (w *world) livesOn(node string, span time.Duration) {
	w.t.Helper()
	pid := w.appPID(node)
	_ = sleep.For(w.t.Context(), span)
	if w.appPID(node) != pid || w.run(node, "kill", "-0", pid).Code != 0 {
		w.t.Errorf("the application on %s was stopped", node)
	}
}

// The group leaves, and the bad link does not disturb its new node.
func TestGroupLeavesBadLink(t *testing.T) {
	t.Parallel()
	behindBadLink(t, "", *lossPercent, func(w *world, holder string) {
		began := time.Now()
		next := w.elsewhere(holder)
		w.t.Logf("%s: served by another node after %.1f s", w.t.Name(), time.Since(began).Seconds())
		w.livesOn(next, *lossFor)
	})
}

// The link between two sites loses packets. No cable is to blame, and the group is no better off in the other site.
func TestLossBetweenSitesMovesNothing(t *testing.T) {
	t.Parallel()
	needNftables(t)
	w := begin(t, setup{nodes: 4, witness: true, rooms: true, profile: "default"})
	w.place("node2")
	pid, rules := w.appPID("node2"), ""
	for from, to := range map[string][2]string{"p1n1, p2n1": {"node3", "node4"}, "p3n1, p4n1": {"node1", "node2"}} {
		rules += fmt.Sprintf("iifname { %s } ip daddr { %s, %s } numgen random mod 100 < 20 drop; ", from, w.nodeAddress(to[0]), w.nodeAddress(to[1]))
	}
	w.filterAtSwitch("table bridge loss { chain between { type filter hook prerouting priority 0; " + rules + "}; }")
	w.await("the link between the sites is named", func() string {
		out := w.run("node1", "clmgr", "check", "-v").Stdout
		if strings.Contains(out, "the link of node") || w.appPID("node2") != pid {
			t.Fatalf("a clean link is blamed, or the group was stopped:\n%s", out)
		}
		_ = sleep.For(t.Context(), time.Second)
		return lacks(strings.Contains(out, "the link between the sites a and b loses packets"), out)
	})
	w.livesOn("node2", *lossFor/2)
}

// No node is better off, so the application lives on. A fifth on each link is the most that the manual promises for.
func TestGroupStaysWhenAllLinksAreBad(t *testing.T) {
	t.Parallel()
	behindBadLink(t, "", *lossOnAll, func(w *world, holder string) {
		for _, n := range w.nodes {
			if n != holder {
				w.spoilLink(n, *lossOnAll)
			}
		}
		w.livesOn(holder, 2**lossFor)
	})
}

// Where the cluster only advises the move, the application lives on.
func TestGroupStaysBehindBadLink(t *testing.T) {
	t.Parallel()
	behindBadLink(t, "bad_link: advise", *lossPercent, func(w *world, holder string) { w.livesOn(holder, *lossFor) })
}

// A filter drops only TCP. Datagrams keep the lease, and no link is to blame.
func TestGroupStaysWhenOnlyTCPIsLost(t *testing.T) {
	t.Parallel()
	behindBadLink(t, "", 0, func(w *world, holder string) {
		w.spoilLinkOf(holder, "meta l4proto tcp", 40)
		w.livesOn(holder, 3**lossFor)
	})
}

// Many networks lose a packet now and then. -loss 1h makes this a measurement.
func TestGroupStaysBehindSlightLoss(t *testing.T) {
	t.Parallel()
	behindBadLink(t, "", 1, func(w *world, holder string) {
		since := w.lastEvent()
		w.livesOn(holder, *lossFor)
		w.timeline(since)
	})
}
