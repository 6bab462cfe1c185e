package cluster

import (
	"time"
)

// This file has the second instance that somebody starts by hand.

func withAgent(c *setup) bool { return !c.database }

func (s *storm) startByHand() func() {
	if node := s.standby(); s.machines[node].isOn() && len(s.ledger.holding(node)) == 0 {
		s.machines[node].byHand.Store(true)
		s.handStarts[node] = time.Now()
	}
	return nil
}

// askByHand is question 1 for such an instance. A standby that can see and stop it must do so in its published time.
func (s *storm) askByHand() {
	for node, since := range s.handStarts {
		m, holder := s.machines[node], s.server("g1")
		switch {
		case !m.isOn() || !m.byHand.Load():
			m.byHand.Store(false)
			delete(s.handStarts, node)
		case holder == "" || m.agent() == nil || !s.decides(node) || !s.decides(holder) || s.facts.anywhere(unmanaged) ||
			s.facts.has(node, cutOff, opStop, opMonitor, servicesStopped) ||
			len(s.names) == 2 && s.facts.anywhere(cutLink): // which cuts it off too
			s.handStarts[node] = time.Now()
		case time.Since(since) > standbyFaultShows+monitorInterval:
			s.find(twoHolders, "g1", "the application still runs on %s by hand after %v, beside %s", node, time.Since(since), holder)
		}
	}
}
