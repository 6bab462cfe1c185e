//go:build linux

package main

import (
	"strings"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// The documented rule is three resets in 30 minutes. The window has a margin, because the cluster counts a reset only
// when the node has booted.
const (
	quarantineResets = 3
	quarantineWindow = 35 * time.Minute
)

// resetLog holds the times of a node's resets since its last quarantine.
type resetLog struct {
	mu    sync.Mutex
	times []time.Time
}

func (l *resetLog) add(at time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.times = append(l.times, at)
}

func (l *resetLog) forget() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.times = nil
}

// explainsQuarantine reports whether the latest resets were close enough together.
func (l *resetLog) explainsQuarantine() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	n := len(l.times)
	return n >= quarantineResets && l.times[n-1].Sub(l.times[n-quarantineResets]) < quarantineWindow
}

// endQuarantines clears the nodes that the soak itself has brought into quarantine. Its faults come faster than real
// ones, and the lab's watchdog also stands in for the reboot of an update. Any other quarantine fails the soak.
func (s *soak) endQuarantines() {
	for _, n := range s.nodes {
		if !n.resets.explainsQuarantine() ||
			strings.TrimSpace(s.query(n, "clmgr", "-cS", "-a", "STATE", "query", "node", n.Name)) != api.NodeQuarantined {
			continue
		}
		s.note("  %s# clmgr clear node %s, after %d resets", n.Name, n.Name, quarantineResets)
		if s.try(n, "clmgr clear node "+n.Name) {
			n.resets.forget()
		}
	}
}
