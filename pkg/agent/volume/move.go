package volume

import (
	"time"

	"github.com/holdfast-ha/holdfast/pkg/agent/voter"
	"github.com/holdfast-ha/holdfast/pkg/detector"
	"github.com/holdfast-ha/holdfast/pkg/lease"
	"github.com/holdfast-ha/holdfast/pkg/state"
)

// Moving the voter away from a node whose networks do not work: whoever hosts the voter wins a split, and should be the
// one that can serve. Safety does not rest on it: which host is chosen does not matter for that (docs/design/0004).

const (
	moveAgain = time.Minute             // between two attempts to move the voter: one that comes back was not wanted there
	moveHeard = time.Second             // the other node must have been heard in this time,
	moveWait  = 1500 * time.Millisecond // and that this long after this node lost its networks: so after the loss
	askAfter  = 3 * time.Second         // a daemon that finds no leader for this long after its start asks for the voter
	askAgain  = 10 * time.Second        // between two attempts to move the voter to a node that asks for it
)

// A mover decides when this node gives the voter away. It belongs to the goroutine that keeps the voter's processes.
type mover struct {
	*Volume
	downAt  lease.Instant // when this node lost the first network of those that it lacks; 0: it lacks none
	movedAt time.Time
}

// noteLoss keeps the moment of a loss of networks.
func (m *mover) noteLoss() {
	if m.down.Load() == 0 {
		m.downAt = 0
	} else if m.downAt == 0 {
		m.downAt = m.Now()
	}
}

// look gives away those of the voters that another node can use better.
func (m *mover) look(running map[string]*voterRun) {
	rested := time.Since(m.movedAt)
	for _, run := range running {
		if m.downAt != 0 && !m.cut.wins.Load() && m.move(run, rested) {
			m.movedAt = time.Now()
		}
	}
}

// move gives one voter away, if the time rested since the last move is long enough.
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
	for i := range view.Definition.Nodes {
		name := view.Definition.Nodes[i].Name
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

// hasMoreNetworks reports whether a node that takes part has lost fewer networks than this one.
//
// It must have been heard after the loss, over a network, or by its heartbeat on the volume: a node that has lost all
// its networks hears nobody else. The carrier of a direct cable is lost on both sides when one of the two dies: a voter
// that went to the dead node would leave the living one without a majority, for as long as this one is without its
// carrier. If both live, both have lost it, and the voter stays.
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

// wantsVoter reports whether this node asks for the voter. A node that boots cannot tell a leader without networks
// that it is back: its incarnation stays 0. Of the loop.
func (vo *Volume) wantsVoter(incarnation uint64) bool {
	return incarnation == 0 && vo.Now().Sub(vo.disk.began) >= askAfter && vo.Leader() == "" && vo.needs.Probes.Plugged()
}

// asksForVoter reports whether a node's heartbeat has lately asked for the voter. Those of a dead node are read once
// in Rest, and dated by the read before.
func (m *mover) asksForVoter(name string) bool {
	m.disk.mu.Lock()
	defer m.disk.mu.Unlock()
	at, ok := m.disk.asks[name]
	return ok && m.Now().Sub(at) < 3*Rest
}

// lostOnDisk is how many networks a node has lost, by a heartbeat on the volume that it wrote since the loss and lately;
// known is false if there is none.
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
