//go:build linux

package e2e

import (
	"bytes"
	"os"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
	hardware "github.com/holdfast-ha/holdfast/test/machines"
	"github.com/holdfast-ha/holdfast/test/pacemaker"
)

// idleResources is like the lab's group, without its file system. Monitors run as often as their agents advise.
const idleResources = `primitive power stonith:fence_room params pcmk_host_list="node1 node2 node3"
primitive ip ocf:heartbeat:IPaddr2 params ip=` + recipeAddress + ` cidr_netmask=24 op monitor interval=10s
primitive app ocf:heartbeat:Dummy op monitor interval=10s
group service ip app
`

// An idler is a cluster in which nothing happens.
type idler struct {
	name  string
	nodes int
	// look returns what a node has used so far, and the lines of its log.
	look func(node int) (usage, int)
}

func (w *world) idler(name string) idler {
	w.whole()
	return idler{name, len(w.nodes), func(i int) (usage, int) {
		log, err := os.ReadFile(w.NodePath(w.nodes[i], "log", "log/clstrmgr.debug"))
		check(w.t, err)
		return w.use(w.nodes[i]), bytes.Count(log, []byte("\n"))
	}}
}

func idlePacemaker(b *testing.B) idler {
	room, nodes := bootRoom(b, hardware.Options{Machines: 3, Isolated: true})
	c, err := pacemaker.Start(b.Context(), room, idleResources)
	check(b, err)
	check(b, c.Await(b.Context(), nodes[0].hw, func(s pacemaker.Status) bool {
		return s.Roles["app@node1"]+s.Roles["app@node2"]+s.Roles["app@node3"] == "Started"
	}))
	return idler{"Pacemaker, three nodes", len(nodes), func(i int) (usage, int) {
		log := nodes[i].hw.Journal("-u", "pacemaker", "-u", "corosync")
		return useIn(b, nodes[i].hw.Init(), "pacemaker", "corosync"), bytes.Count([]byte(log), []byte("\n"))
	}}
}

// BenchmarkQuiet prints the table of idle nodes in docs/measurements.md. All clusters run side by side, for the same time.
func BenchmarkQuiet(b *testing.B) {
	all := []idler{
		begin(b, setup{noWatch: true}).idler("three nodes"),
		begin(b, setup{noWatch: true, nodes: 2}).idler("two nodes and a disk"),
	}
	if err := pacemaker.Unavailable(); err != nil {
		b.Log("left out: ", err)
	} else {
		all = append(all, idlePacemaker(b))
	}
	_ = sleep.For(b.Context(), *settleFor)
	sums := make([]struct{ cpu, written, packets, lines, pss, wakeUps float64 }, len(all))
	add := func(sign float64) {
		for i, c := range all {
			s, share := &sums[i], sign/float64(c.nodes)
			s.pss = 0
			for node := range c.nodes {
				u, lines := c.look(node)
				s.cpu, s.written, s.packets = s.cpu+share*u.cpu.Seconds(), s.written+share*float64(u.written), s.packets+share*float64(u.packets)
				s.lines, s.pss, s.wakeUps = s.lines+share*float64(lines), s.pss+share*float64(u.pss), s.wakeUps+share*float64(u.wakeUps)
			}
		}
	}
	add(-1)
	began := time.Now()
	for b.Loop() {
		_ = sleep.For(b.Context(), *idleSpan)
	}
	span := time.Since(began)
	add(1)
	sayLoad()
	figure("| Mean of the nodes | Share of a core | Memory | Written an hour | Packets a second | Wake-ups a second | Lines of log an hour |\n|---|---|---|---|---|---|---|")
	for i, s := range sums {
		figure("| %s | %.2f %% | %.0f MiB | %.1f MB | %.0f | %.0f | %.0f |", all[i].name, 100*s.cpu/span.Seconds(), s.pss/1024, s.written/1e6/span.Hours(),
			s.packets/span.Seconds(), s.wakeUps/span.Seconds(), s.lines/span.Hours())
	}
}
