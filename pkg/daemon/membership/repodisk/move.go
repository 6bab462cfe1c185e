package repodisk

import (
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/detector"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/membership/repodisk/voter"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// This file moves the voter away from a node whose networks do not work. The voter's host wins a split, so it should be
// the node that can serve. Safety does not depend on which host is chosen (pkg/daemon/membership/repodisk/doc.go).

const (
	moveAgain = time.Minute             // between attempts to move the voter; one that comes back was not wanted there
	moveHeard = time.Second             // the other node must have been heard within this time
	moveWait  = 1500 * time.Millisecond // checked this long after losing the networks, so it was heard after the loss
	askAfter  = 3 * time.Second         // a daemon that finds no leader for this long after its start asks for the voter
	askAgain  = 10 * time.Second        // between two attempts to move the voter to a node that asks for it
)

// A mover decides when this node gives the voter away. It belongs to the goroutine that keeps the voter's processes.
type mover struct {
	*Volume
	downAt  lease.Instant // when the first of the currently lost networks was lost; 0 if none
	movedAt time.Time
}

// noteLoss records when networks were lost.
func (m *mover) noteLoss() {
	if m.down.Load() == 0 {
		m.downAt = 0
	} else if m.downAt == 0 {
		m.downAt = m.Now()
	}
}

// look gives away the voters that another node can use better.
func (m *mover) look(running map[string]*voterRun) {
	rested := time.Since(m.movedAt)
	for _, run := range running {
		if !m.cut.wins.Load() && (m.downAt != 0 && m.move(run, rested) || m.yield(run, rested)) {
			m.movedAt = time.Now()
		}
	}
}

// move gives one voter away, if at least rested has passed since the last move.
func (m *mover) move(run *voterRun, rested time.Duration) (moved bool) {
	rep := run.report.Load()
	if rep == nil || rep.State != voter.Running {
		return false
	}
	down := int(m.down.Load())
	view := m.View()
	if down == 0 || view.Definition == nil {
		return false
	}
	for _, name := range view.Definition.ServingNodes() {
		if name == m.Name() {
			continue
		}
		if rested >= moveAgain && m.hasMoreNetworks(view, name, down) ||
			rested >= askAgain && down >= len(view.Definition.Networks) && m.asksForVoter(name) {
			m.Log().Warn("moving the repository voter to another node, because this node has lost networks", "networks_lost", down, "to", name)
			run.proc.HandOver(name)
			return true
		}
	}
	return false
}

// yield gives one voter away if this node's link loses packets. The other node's leases would depend on that link.
func (m *mover) yield(run *voterRun, rested time.Duration) (moved bool) {
	to, rep := m.Shared.YieldsTo.Load(), run.report.Load()
	if to == nil || rep == nil || rep.State != voter.Running || rested < askAgain || !m.heardLately(*to, m.Now()) {
		return false
	}
	m.Log().Warn("moving the repository voter to another node, because this node's link loses packets", "to", *to)
	run.proc.HandOver(*to)
	return true
}

// hasMoreNetworks reports whether a participating node has lost fewer networks than this one.
//
// That node must have been heard after the loss, either over a network or by its heartbeat on the volume, since a node
// that has lost all its networks hears no other. When one of two directly cabled nodes dies, both ends lose the
// carrier. A voter that moved to the dead node would leave the live one without a majority for as long as it has no
// carrier. If both are alive, both have lost the carrier, and the voter stays.
func (m *mover) hasMoreNetworks(view *state.State, name string, down int) bool {
	n, now := view.Node(name), m.Now()
	if n == nil || n.Dead != nil || n.Incarnation == 0 {
		return false
	}
	lost, known := m.lostOnDisk(n, name, now)
	if !known && n.Lost == nil && now.Sub(m.downAt) >= moveWait && m.heardLately(name, now) {
		known = true
		for _, w := range view.Definition.Networks {
			if n.NetworkDown(w.Name) {
				lost++
			}
		}
	}
	return known && lost < down
}

// wantsVoter reports whether this node asks for the voter. A booting node cannot tell a leader without networks that it
// is back, so its incarnation stays 0. Call it only from the loop goroutine.
func (vo *Volume) wantsVoter(incarnation uint64) bool {
	return incarnation == 0 && vo.Now().Sub(vo.disk.began) >= askAfter && vo.Leader() == "" && vo.needs.Probes.Plugged()
}

// asksForVoter reports whether a node's heartbeat has recently asked for the voter. A dead node's heartbeats are read
// once every Rest, and dated by the previous read.
func (m *mover) asksForVoter(name string) bool {
	m.disk.mu.Lock()
	defer m.disk.mu.Unlock()
	at, ok := m.disk.asks[name]
	return ok && m.Now().Sub(at) < 3*Rest
}

// lostOnDisk returns how many networks a node has lost, according to a recent heartbeat that it wrote on the volume
// after the loss. known is false if there is none.
func (m *mover) lostOnDisk(n *state.Node, name string, now lease.Instant) (lost int, known bool) {
	b, ok := m.disk.beatOf(name)
	if !ok || b.at <= m.downAt || now.Sub(b.at) >= m.Params().Silence || b.beat.Incarnation != n.Incarnation || len(b.beat.Networks) == 0 {
		return 0, false
	}
	for _, w := range b.beat.Networks {
		if !w.Up {
			lost++
		}
	}
	return lost, true
}

// heardLately reports whether this node itself had a message from the other within moveHeard.
func (m *mover) heardLately(name string, now lease.Instant) bool {
	heard := false
	m.Detector(func(d *detector.Detector) {
		silent, ok := d.Silent(name, now)
		heard = ok && silent < moveHeard
	})
	return heard
}
