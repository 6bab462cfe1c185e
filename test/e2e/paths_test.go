//go:build linux

package e2e

import (
	"encoding/binary"
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"
)

// lose makes a node's interface drop packets silently, using a kernel packet filter program (classic BPF, tc-bpf(8))
// that sees the whole frame.
func (w *world) lose(node, direction, program string) {
	w.t.Helper()
	if out := w.run(node, "tc", "qdisc", "show", "dev", "eth0"); !strings.Contains(out.Stdout, "clsact") {
		w.must(node, "tc", "qdisc", "add", "dev", "eth0", "clsact")
	}
	w.must(node, "tc", "filter", "add", "dev", "eth0", direction, "bpf", "da", "bytecode", program)
}

func (w *world) loseNothing(nodes ...string) {
	w.t.Helper()
	for _, n := range nodes {
		w.must(n, "tc", "qdisc", "del", "dev", "eth0", "clsact")
	}
}

// fromHost drops packets from an IPv4 address. The protocol is at offset 12, and the sender at 26.
func fromHost(address string) string {
	ip := netip.MustParseAddr(address).As4()
	return fmt.Sprintf("6,40 0 0 12,21 0 3 2048,32 0 0 26,21 0 1 %d,6 0 0 2,6 0 0 0", binary.BigEndian.Uint32(ip[:]))
}

// longerThan drops frames longer than size.
func longerThan(size int) string {
	return fmt.Sprintf("4,128 0 0 0,37 0 1 %d,6 0 0 2,6 0 0 0", size)
}

// The network fails partially: two nodes cannot reach each other, or a port drops large frames. The affected node leads
// and serves. Nothing moves, the client notices nothing, and changes can be made on every node.
func TestHalfBrokenNetworks(t *testing.T) {
	w := begin(t, setup{profile: "default"})
	w.ask()
	leader := w.leader()
	w.place(leader)
	w.answersFrom(leader)
	since, pid := w.lastEvent(), w.appPID(leader)
	others := []string{w.other(leader)}
	others = append(others, w.other(leader, others[0]))
	// The nodes' kernels offload segmentation to the hardware, and this virtual wire has none.
	for _, n := range append(others, leader) {
		w.must(n, "ip", "link", "set", "dev", "eth0", "gso_max_segs", "1")
	}

	changes := 0
	change := func(node string) {
		t.Helper()
		changes++
		began := time.Now()
		defer func() { t.Logf("a change on %s took %.2f s", node, time.Since(began).Seconds()) }()
		w.await("a change is made on "+node, func() string {
			r := w.run(node, "clmgr", "modify", "resource_group", group, fmt.Sprintf("PRIORITY=%d", changes))
			if r.Code != 0 {
				return r.Stderr
			}
			return ""
		})
	}
	calm := func(what string) {
		t.Helper()
		for _, e := range w.events(since) {
			switch e.Kind {
			case "node_lost", "node_dead", "rg_move_release", "rg_move_acquire":
				t.Errorf("%s: %s %s: %s", what, e.Kind, e.Node, e.Sentence)
			}
		}
		if now := w.appPID(leader); now != pid {
			t.Errorf("%s: the application was started again: process %s, then %s", what, pid, now)
		}
		if t.Failed() {
			w.dump()
			t.FailNow()
		}
	}

	w.lose(leader, "ingress", fromHost(w.nodeAddress(others[0])))
	w.lose(others[0], "ingress", fromHost(w.nodeAddress(leader)))
	time.Sleep(8 * time.Second)
	if now := w.leader(); now != leader {
		t.Errorf("%s does not reach %s, and %s leads now", others[0], leader, now)
	}
	change(others[0])
	change(leader)
	calm("the cut between two nodes")
	w.loseNothing(leader, others[0])
	time.Sleep(3 * time.Second)

	w.lose(leader, "ingress", longerThan(700))
	w.lose(leader, "egress", longerThan(700))
	for _, n := range append(others, leader) {
		change(n)
	}
	time.Sleep(8 * time.Second)
	change(others[1])
	calm("the loss of large frames")
	w.loseNothing(leader)
	w.whole()
	for _, o := range w.outages() {
		if interrupted(o) {
			t.Errorf("the client had no answer for %v", o.Length)
		}
	}
	w.loserFirst()
}
