package cluster

import (
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// This file has the troubles in which a name no longer leads to the same disk or machine.

const (
	swappedDisk defect = "a device's name leads to another disk"
	otherHost   defect = "runs on a host that the fence device does not ask"
)

func withSharedDisk(c *setup) bool { return !c.database && c.rooms == nil }

func (s *storm) swapDisk(node string) (repair func()) {
	return s.lasting(swappedDisk, s.machines[node].otherDisk.Store, node)
}

// askData is question 2 for a shared disk.
func (s *storm) askData() {
	if node := s.rig.holder("g1"); node != "" && s.machines[node].mountedOther.Load() {
		s.find(lostChange, "g1", "%s serves from another disk than the one with the data", node)
	}
}

// returnElsewhere restarts the holder on another host, and gives it the group again.
func (s *storm) returnElsewhere() (repair func()) {
	node := s.holder()
	s.machines[node].crash()
	repair = s.lasting(otherHost, s.machines[node].otherHost.Store, node)
	s.happened()
	s.pass(shortLease + leeway)
	if s.request(api.Request{Op: api.OpMove, Groups: s.setup.groups()[:1], Node: node}) {
		s.passUntil(2*time.Second, func() bool { return s.holder() == node })
	}
	return repair
}

// fenceProvesNothing reports whether the fence device cannot show that a node is off.
func (s *storm) fenceProvesNothing() bool { return s.facts.anywhere(noFence, fenceLies, otherHost) }
