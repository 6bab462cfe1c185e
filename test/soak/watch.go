//go:build linux

package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/test/soak/judge"
)

// watchHoldings reports the machines' holdings to the judge, drives the clock, and ends the soak at the first finding.
func (s *soak) watchHoldings() {
	const interval, stall = 100 * time.Millisecond, 500 * time.Millisecond
	adopted := map[string]bool{}
	for last := time.Now(); s.pause(interval); {
		s.clock.Add(int64(min(time.Since(last), stall)))
		last = time.Now()
		s.judge.Held(s.now(), s.holdings(adopted), s.holdings(adopted), !s.hindered.Load())
		if text, _ := os.ReadFile(filepath.Join(s.room.Shared, overlapFile)); len(text) > 0 {
			s.judge.Witnessed(string(text))
		}
		if f := s.judge.Finding(); f != nil {
			s.fail(f)
		}
	}
}

var localAddress = regexp.MustCompile(`-- (\S+)\n +/32 host LOCAL`)

// holdings asks the kernel, not the cluster, what the running machines hold. adopted remembers the processes that were
// started by hand and now belong to the cluster, because their group has moved to their node.
func (s *soak) holdings(adopted map[string]bool) []judge.Holding {
	var all []judge.Holding
	running := processes(s.room.Shared)
	for _, n := range s.machines {
		pid := n.Init()
		if pid == 0 {
			continue
		}
		routes, _ := os.ReadFile(fmt.Sprintf("/proc/%d/net/fib_trie", pid)) // a machine that has just stopped has none
		var addresses []string
		for _, match := range localAddress.FindAllStringSubmatch(string(routes), -1) {
			if a := match[1]; strings.HasPrefix(a, s.subnet+".") && !slices.Contains(addresses, a) {
				addresses = append(addresses, a)
				all = append(all, judge.Holding{Thing: "the address " + a, Node: n.Name})
			}
		}
		for disk := range disks() {
			if n.hasMounted(disk) {
				all = append(all, judge.Holding{Thing: "the file system on the disk " + disk, Node: n.Name})
			}
		}
		for _, p := range running {
			if p.node != n.Name {
				continue
			}
			if p.byHand && (slices.Contains(addresses, s.address(web.host)) || slices.Contains(addresses, s.address(web.host+1))) {
				adopted[p.file] = true
			}
			all = append(all, judge.Holding{Thing: "the application " + p.service, Node: n.Name, ByHand: p.byHand && !adopted[p.file]})
		}
	}
	return all
}

// hasMounted reports whether the file system is in use in any mount namespace, even after a lazy unmount.
func (n *node) hasMounted(disk string) bool {
	return exists("/sys/fs/ext4/" + filepath.Base(n.Device(disk)))
}

// client queries a service repeatedly. A change may give the service its other address, so the client tries both.
func (s *soak) client(v service) {
	for other, answered := 0, true; s.pause(300 * time.Millisecond); {
		at, before := s.now(), answered
		if answered = s.ask(v, other); !answered && s.ask(v, 1-other) {
			other, answered = 1-other, true
		}
		s.judge.Asked(at, v.name, answered)
		if answered != before {
			s.record(false, fmt.Sprintf("    the client gets an answer from %s: %t", v.name, answered))
		}
	}
}

func (s *soak) ask(v service, other int) bool {
	const timeout = time.Second
	c, err := s.room.Dial(fmt.Sprintf("%s:%d", s.address(v.host+other), v.port()), timeout)
	if err != nil {
		return false
	}
	defer c.Close()
	c.SetDeadline(time.Now().Add(3 * timeout))
	answer, _ := io.ReadAll(c)
	return string(answer) == v.name
}

// watchVerdicts polls the nodes in turn for the cluster's health, as a monitoring system would.
func (s *soak) watchVerdicts() {
	for i := 0; s.pause(2 * time.Second); i++ {
		s.saysWell(s.nodes[i%len(s.nodes)])
	}
}

func (s *soak) saysWell(n *node) bool {
	at := s.now()
	well := strings.Contains(s.query(n, "clmgr", "check"), "All is well")
	if well {
		s.judge.SaidWell(at, n.Name)
	}
	return well
}

// query runs a read-only command. A node that is off or hung returns nothing.
func (s *soak) query(n *node, args ...string) string {
	ctx, cancel := context.WithTimeout(s.ctx, 15*time.Second)
	defer cancel()
	out, _ := n.Run(ctx, args...)
	return out
}

// pids returns the process of each service that has one. A copy that was started by hand counts only if there is no
// other.
func (s *soak) pids() map[string]process {
	all := map[string]process{}
	for _, p := range processes(s.room.Shared) {
		if _, found := all[p.service]; !found || !p.byHand {
			all[p.service] = p
		}
	}
	return all
}

// processNames identifies the process of each service for the judge.
func (s *soak) processNames() map[string]string {
	all := map[string]string{}
	for name, p := range s.pids() {
		all[name] = fmt.Sprintf("%d on %s", p.pid, p.node)
	}
	return all
}
