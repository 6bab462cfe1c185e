package cluster

import (
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// This file has what the storm's troubles do to machines, disks and networks.

func (s *storm) crashApplication() func() {
	node, app := s.holder(), executor.Resource{Kind: executor.KindOCF, Name: s.setup.application(), Group: s.setup.groups()[0]}
	if s.db != nil {
		s.db.do(s.db.servers[node].stop)
	} else {
		s.world.Executor(app.Kind, node).Stop(s.t.Context(), app)
	}
	s.ledger.vanished(node, app.Name)
	s.crashed = time.Now()
	return nil
}

func (s *storm) fillDisk(node string) (repair func()) {
	return s.lasting(fullDisk, func(holds bool) {
		if s.machines[node].full.Store(holds); !holds {
			s.diskFreed = time.Now()
		}
	}, node)
}

// lasting holds a fault of a node until its last repair, and tells set whenever that changes.
func (s *storm) lasting(f defect, set func(holds bool), node string) (repair func()) {
	if !s.facts.has(node, f) {
		set(true)
	}
	release := s.facts.hold(f, node)
	return func() {
		if release(); !s.facts.has(node, f) {
			set(false)
		}
	}
}

// switched turns a fault that returns its repair into one for lasting.
func (s *storm) switched(f defect, node string, begin func() (end func())) (repair func()) {
	return s.lasting(f, func(holds bool) {
		if holds {
			s.ends[fact{f, node}] = begin()
		} else {
			s.ends[fact{f, node}]()
		}
	}, node)
}

func (s *storm) hangStateDisk(node string) (repair func()) {
	if s.lastHang = time.Now(); s.facts.has("", wasCold) && time.Since(s.sickSince[node]) < hungDiskShows { // it may not have said what it runs
		s.startedBesideHang = time.Now()
	}
	return s.switched(hungDisk, node, s.machines[node].stallStore)
}

func (s *storm) silenceRepository(nodes ...string) (repair func()) {
	var repairs []func()
	for _, n := range nodes {
		repairs = append(repairs, s.switched(noRepository, n, func() func() {
			return s.machines[n].disturb(&diskTrouble{what: "silent", hang: make(chan struct{})})
		}))
	}
	return all(repairs...)
}

func (s *storm) takeFenceAway() (repair func()) { return s.lasting(noFence, s.fenceBroken.Store, "") }

// letFenceLie notes whether the cluster gets a quiet time in which a check can find the lie.
func (s *storm) letFenceLie() (repair func()) {
	s.lieUnchecked = time.Now().Add(3 * fenceCheck)
	if s.facts.anywhere(staysOff, cutOff, cutLink, hungDisk, noFence, lossy, empty) {
		s.facts.note(lieWasHidden, "")
	}
	return s.lasting(fenceLies, s.rig.fenceLies.Store, "")
}

func (s *storm) losePackets(node string, rate float64) (repair func()) {
	return s.switched(lossy, node, func() func() {
		s.lan.SetLinkLoss(node, rate)
		return func() { s.lan.SetLinkLoss(node, 0) }
	})
}

func (s *storm) setClock(node string, ahead time.Duration) (repair func()) {
	s.facts.note(clockWasWrong, "")
	return s.switched(wrongClock, node, func() func() {
		s.machines[node].skew.Store(int64(ahead))
		return func() { s.machines[node].skew.Store(0) }
	})
}

func (s *storm) cutOff(node string) (repair func()) {
	s.fallsSilent(node)
	defer s.rewire()
	return all(s.facts.hold(cutOff, node), s.rewire)
}

func (s *storm) cutLink() (repair func()) {
	here, there := []string{s.holder()}, []string{s.standby()}
	if rooms := s.setup.rooms; rooms != nil {
		here, there = rooms[0], rooms[1]
	}
	var repairs []func()
	for _, a := range here {
		for _, b := range there {
			repairs = append(repairs, s.facts.hold(cutLink, a+" "+b))
		}
	}
	s.rewire()
	return all(append(repairs, s.rewire)...)
}

func (s *storm) mute(node string, d time.Duration) {
	defer s.rewire()
	defer s.facts.hold(cutOff, node)()
	for _, other := range s.others(node) {
		s.lan.CutOneWay(node, other)
	}
	s.pass(d)
}

func (s *storm) freeze(node string, d time.Duration) {
	defer s.rewire()
	defer s.facts.hold(cutOff, node)()
	s.machines[node].freeze(false)
	s.pass(d)
	s.machines[node].resume(false)
}

// rewire makes the LAN and the router follow the facts.
func (s *storm) rewire() {
	for i, a := range s.names {
		for _, b := range s.names[:i] {
			if s.facts.reaches(a, b) {
				s.lan.Join(a, b)
			} else {
				s.lan.Cut(a, b)
			}
		}
	}
	for _, a := range s.names {
		for _, b := range s.others(a) {
			if s.facts.has(a, deaf) && s.facts[fact{cutOff, a}] == 1 && !s.facts.has(b, cutOff) && !s.facts.anywhere(cutLink) {
				s.lan.Join(a, b)
				s.lan.CutOneWay(b, a)
			}
		}
	}
	if s.router != nil {
		s.router.ignore(slices.DeleteFunc(slices.Clone(s.names), func(n string) bool { return !s.facts.has(n, cutOff) && !s.facts.has("", gatewaySilent) })...)
	}
}

// fallsSilent notes a node that has not been able to tell whether a group is stopped there.
func (s *storm) fallsSilent(n string) {
	if s.machines[n].isOn() && s.suspects[n] && s.facts.has(n, opMonitor) && len(s.ledger.holding(n)) == 0 {
		s.facts.note(leftInDoubt, n)
	}
}

func (s *storm) keepOff(nodes ...string) (repair func()) {
	var repairs []func()
	for _, n := range nodes {
		s.fallsSilent(n)
		s.machines[n].crash()
		repairs = append(repairs, s.facts.hold(staysOff, n))
	}
	return all(repairs...)
}

// A machineImage is a snapshot of a whole machine.
type machineImage struct {
	image
	rows    []int
	foreign bool
	holder  string // of the first group, at that time
}

func (s *storm) backUp() {
	for _, n := range s.names {
		s.backups[n] = s.imageOf(n)
	}
}

func (s *storm) imageOf(node string) machineImage {
	b := machineImage{image: s.image(node), holder: s.holder()}
	if s.db != nil {
		server := s.db.on(node)
		b.rows, b.foreign = slices.Clone(server.rows), server.foreign
	}
	return b
}

// revert puts machines back to their snapshots. The repository disk is not part of those.
func (s *storm) revert(nodes ...string) {
	s.beforeRestore(nodes)
	if holder := s.holder(); s.db != nil && slices.Contains(nodes, holder) &&
		len(s.db.on(holder).rows)-len(s.backups[holder].rows) <= int((promiseEvery+time.Second)/databaseTick) {
		s.facts.note(primaryWentBack, holder)
	}
	boot := s.keepOff(nodes...)
	s.pass(bootTime) // a dead daemon of the rig still saves some files
	defer boot()
	s.lastRestore = time.Now()
	if s.manyRestored = s.manyRestored || len(nodes) > 1 || s.facts.anywhere(wasReverted); s.db != nil {
		s.db.do(func() { s.rowsAtRestore = s.db.written })
	}
	for _, n := range nodes {
		s.backups[n].revert()
		if s.db != nil {
			s.db.do(func() {
				s.db.servers[n].rows, s.db.servers[n].foreign = slices.Clone(s.backups[n].rows), s.backups[n].foreign
			})
		}
		s.facts.note(wasReverted, n)
		if n != s.lastHolder {
			s.facts.note(unfollowed, n)
		}
		s.suspects[s.backups[n].holder] = true
	}
}

// revertBriefly loses so little of a copy that the guard of the database mostly misses it.
func (s *storm) revertBriefly() func() {
	standby := s.standby()
	old := s.backups[standby]
	s.backups[standby] = s.imageOf(standby)
	s.machines[standby].kill9() // the log learns of a start that the snapshot lacks
	s.pass(2 * time.Second)
	boot := s.keepOff(s.names...)
	s.revert(standby)
	s.backups[standby] = old
	boot()
	return nil
}

// revertRepository lets the standby go on with the disk's vote, and then takes that history from the disk.
func (s *storm) revertRepository() (repair func()) {
	holder, putBack := s.holder(), s.copyDisk()
	heal, reconnect := s.cutOff(holder), s.silenceRepository(holder)
	s.happened()
	s.pass(shortLease + leeway)
	s.makePromise()
	s.beforeRestore(nil)
	s.facts.note(wasReverted, repositoryDisk)
	s.ledger.rewind()
	putBack()
	reconnect()
	return heal
}

// tend boots the machines that were reset, and starts the daemons that have ended. Neither works on a disk that hangs.
func (s *storm) tend() {
	for _, n := range s.names {
		m := s.machines[n]
		m.mu.Lock()
		on, gone, proc := m.on, time.Since(m.died), m.proc
		m.mu.Unlock()
		switch {
		case s.facts.has(n, staysOff, hungDisk):
		case !on && gone > bootTime:
			m.boot()
			s.noteStart(n)
		case on && proc == nil:
			m.startAgent()
			s.noteStart(n)
		}
	}
}

func (s *storm) noteStart(node string) {
	s.sickSince[node] = time.Now()
	if 2*(len(s.living())-1) <= len(s.names) {
		s.facts.note(wasCold, "")
	}
	if slices.ContainsFunc(s.living(), func(n string) bool { return s.facts.has(n, hungDisk) }) {
		s.startedBesideHang = time.Now()
	}
}

// leader returns the member that leads, or else the holder.
func (s *storm) leader() string {
	if a := s.desk(); a != nil && s.machines[a.Status().Cluster.Leader] != nil {
		return a.Status().Cluster.Leader
	}
	return s.holder()
}

// restartLeaders waits first, so that the log has been idle for a while.
func (s *storm) restartLeaders() func() {
	s.pass(time.Duration(12000+s.random(12000)) * time.Millisecond)
	for range 3 {
		if leader := s.leader(); !s.facts.has(leader, hungDisk) {
			s.machines[leader].kill9()
		}
		s.pass(time.Duration(2000+s.random(3000)) * time.Millisecond)
	}
	return nil
}

// pauseHolder outlasts the lease only where a fence device can end the machine, because no watchdog runs meanwhile.
func (s *storm) pauseHolder() func() {
	holder, d := s.holder(), time.Duration(1+s.random(2000))*time.Millisecond
	if s.setup.fence && len(s.repairs) == 0 && s.settled && !s.facts.anywhere(wasReverted, wasCold) {
		d = 2 * shortLease
	}
	if m := s.machines[holder]; m.agent() != nil {
		defer s.rewire()
		defer s.facts.hold(cutOff, holder)()
		go m.pause(d)
		s.pass(d + stormStep)
	}
	return nil
}

// revertIdle loses more of a copy than the database's guard may miss, and less than an idle log may notice.
func (s *storm) revertIdle() (repair func()) {
	holder, standby := s.holder(), s.standby()
	old := s.backups[standby]
	s.pass(time.Duration(s.random(12000)) * time.Millisecond)
	s.backups[standby] = s.imageOf(standby)
	s.pass(time.Duration(12000+s.random(11000)) * time.Millisecond)
	repair = s.keepOff(holder)
	boot := s.keepOff(s.others(holder)...)
	s.revert(standby)
	s.backups[standby] = old
	boot()
	return repair
}
