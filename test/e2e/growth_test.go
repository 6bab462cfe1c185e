//go:build linux

package e2e

import (
	"encoding/json"
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

var (
	settleFor = flag.Duration("settle", 3*time.Minute, "BenchmarkGrowth: the wait for the first comparisons of the standbys")
	idleSpan  = flag.Duration("idle-span", 2*time.Minute, "BenchmarkGrowth: how long the idle nodes are measured")
)

const sleeperScript = `case $1 in
start) sleep 86400 </dev/null >/dev/null 2>&1 & echo $! >/run/$2.pid ;;
stop) [ ! -f /run/$2.pid ] || kill $(cat /run/$2.pid); rm -f /run/$2.pid ;;
esac
`

// manyGroups defines groups with an address, a script and a monitor each. Their homes are the three nodes in turn.
func manyGroups(count int) string {
	var ips, apps, monitors, groups strings.Builder
	for i := range count {
		fmt.Fprintf(&ips, "  - {name: ip%d, address: 10.78.%d.%d, prefix: 16, network: net1}\n", i, i/250, i%250+1)
		fmt.Fprintf(&apps, "  - {name: a%d, start_script: /bin/sh, start_args: [/shared/sleeper, start, a%[1]d], stop_script: /bin/sh, "+
			"stop_args: [/shared/sleeper, stop, a%[1]d], monitors: [m%[1]d]}\n", i)
		fmt.Fprintf(&monitors, "  - {name: m%d, type: process, pid_file: /run/a%[1]d.pid, stabilization: 1s}\n", i)
		fmt.Fprintf(&groups, "  - {name: g%d, nodes: [node%d, node%d], fallback: FBHPN, service_ips: [ip%[1]d], applications: [a%[1]d]}\n", i, i%3+1, (i+1)%3+1)
	}
	return "service_ips:\n" + ips.String() + "application_controllers:\n" + apps.String() + "application_monitors:\n" + monitors.String() +
		"resource_groups:\n" + groups.String()
}

// awaitHomes waits until each of manyGroups runs at home.
func (w *world) awaitHomes() {
	w.t.Helper()
	w.await("all groups run at home", func() string {
		_ = sleep.For(w.t.Context(), time.Second) // a status of a thousand groups would slow their start
		st, err := w.status("node2")
		if err != nil || st.Cluster.State != api.ClusterStable {
			return "the cluster is busy"
		}
		for i := range st.Groups {
			if !slices.Equal(st.Groups[i].OnlineOn(), w.nodes[i%3:i%3+1]) {
				return st.Groups[i].Name + " does not"
			}
		}
		return ""
	})
}

// timeTakeover crashes node1, and returns the time until its last group is online on node2, as the cluster has recorded it.
func (w *world) timeTakeover() (took time.Duration) {
	w.t.Helper()
	crashed := time.Now()
	check(w.t, w.Crash(w.ctx(), "node1"))
	w.await("the takeover is recorded", func() string {
		_ = sleep.For(w.t.Context(), time.Second)
		var list []api.Takeover
		if json.Unmarshal([]byte(w.clmgr("node2", "-o", "json", "query", "takeover")), &list) != nil || len(list) == 0 ||
			crashed.Sub(list[0].At) > time.Second || len(list[0].Waiting) > 0 {
			return "not yet"
		}
		if len(list[0].Left) > 0 {
			w.t.Fatalf("%d groups were not taken over", len(list[0].Left))
		}
		for _, p := range list[0].Phases {
			took += time.Duration(p.Seconds * float64(time.Second))
		}
		figure("%d groups taken over: %v", len(list[0].Groups), list[0].Phases)
		return ""
	})
	check(w.t, w.Boot(w.ctx(), "node1"))
	return took
}

// BenchmarkGrowth measures what more groups add to an idle node, a one-line change and a takeover without a fence device.
func BenchmarkGrowth(b *testing.B) {
	for _, count := range []int{20, 200, 1000} {
		b.Run(fmt.Sprintf("groups=%d", count), func(b *testing.B) {
			sayLoad()
			w := begin(b, setup{noWatch: true, body: manyGroups(count), share: map[string]string{"sleeper": sleeperScript}})
			w.awaitHomes()
			_ = sleep.For(b.Context(), *settleFor)
			percent, memory := w.idleUse(*idleSpan)
			figure("%d groups, an idle node: %.2f %% of a core, %.0f MiB PSS", count, percent, memory)
			var changes, takeovers []time.Duration
			for b.Loop() {
				began := time.Now()
				w.clmgr("node2", "modify", "application_controller", "a1", fmt.Sprintf("START_TIMEOUT=%d", 41+len(changes)))
				changes = append(changes, time.Since(began))
				_ = sleep.For(b.Context(), 3*time.Second)
				takeovers = append(takeovers, w.timeTakeover())
				w.awaitHomes()
				_ = sleep.For(b.Context(), 10*time.Second)
			}
			figure("%d groups, a change: %s", count, spread(changes))
			report(b, fmt.Sprintf("%d groups, a takeover", count), takeovers)
		})
	}
}

// idleUse returns the nodes' mean use of a core, in per cent, and of memory, in MiB.
func (w *world) idleUse(span time.Duration) (percent, memory float64) {
	var cpu time.Duration
	for _, n := range w.nodes {
		cpu -= w.use(n).cpu
	}
	_ = sleep.For(w.t.Context(), span)
	for _, n := range w.nodes {
		u := w.use(n)
		cpu, memory = cpu+u.cpu, memory+float64(u.pss)/1024
	}
	nodes := float64(len(w.nodes))
	return 100 * cpu.Seconds() / span.Seconds() / nodes, memory / nodes
}
