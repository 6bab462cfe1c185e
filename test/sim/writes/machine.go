package writes

import (
	"fmt"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/core/nodeplan"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/copies"
)

// A machine is a node with its database.
type machine struct {
	database
	daemon
	w           *world
	name        string
	up          bool
	wiped       bool // it has lost its log and perhaps its data, and has not joined again yet
	incarnation uint64
	applied     int    // its place in the log
	promoted    uint64 // the generation of its newest promotion
	tombstone   uint64
	lingers     bool   // a promotion may still complete
	orphan      string // an earlier daemon's order to go on without this node may still take effect
	copying     bool   // its copy is being overwritten
}

// A daemon has what a restart of the daemon forgets.
type daemon struct {
	turn      nodeplan.CopyTurn
	drop      *drop
	look      *look
	report    *proposal
	overwrite *proposal
}

// A drop lets the primary go on without a standby.
type drop struct {
	node    string
	stale   *proposal
	allowed bool
}

// A look finds out whether a standby has caught up.
type look struct {
	nodeplan.CopyLook
	seen bool
}

func (m *machine) others() []*machine {
	return slices.DeleteFunc(slices.Clone(m.w.machines), func(o *machine) bool { return o == m })
}

func (m *machine) view() *state.State { return m.w.log[m.applied] }

func (m *machine) boot() {
	w := m.w
	id := fmt.Sprint(m.name, w.now.UnixMilli(), len(w.log))
	if m.wiped {
		w.commit(state.Command{SetMember: &state.SetMember{Node: m.name, RaftID: id}})
		for _, o := range m.others() { // joining takes longer than the timeout of a connection
			if o.primary != nil {
				delete(o.primary.flushed, m.name)
			}
		}
	}
	w.commit(state.Command{NodeBoot: &state.NodeBoot{Node: m.name, BootID: id, Replaces: w.latest().Nodes[m.name].Incarnation,
		AllStopped: true, Format: state.Format}})
	m.up, m.wiped, m.incarnation, m.applied = true, false, w.latest().Nodes[m.name].Incarnation, len(w.log)-1
}

func (m *machine) crash() {
	m.up, m.standby, m.lingers, m.copying = false, false, false, false
	m.demote()
	m.daemon = daemon{}
}

func (m *machine) demote() {
	m.primary, m.orphan, m.turn, m.drop, m.look = nil, "", nodeplan.CopyTurn{}, nil, nil
}

// restartDaemon leaves the database running. The new daemon acts only once it has caught up with the log.
func (m *machine) restartDaemon() {
	if m.drop != nil && m.drop.allowed {
		m.orphan = m.drop.node
		m.w.note("an order to resume outlives its daemon", m)
	}
	m.daemon, m.applied = daemon{}, len(m.w.log)-1
}

func (m *machine) send(c copies.Command) *proposal {
	c.Group, c.From = group, copies.Sender{Node: m.name, Incarnation: m.incarnation, Generation: m.promoted, Applied: m.view().Index}
	return m.w.propose(state.Command{Copy: &c})
}

func (m *machine) busy() bool { return m.report != nil && !m.report.over }

// act lets one of the machine's activities take a step.
func (m *machine) act() {
	switch n := m.w.rand.IntN(10); {
	case n < 2:
		m.applied += m.w.rand.IntN(len(m.w.log) - m.applied)
	case n < 4:
		m.obey()
	case m.lingers && m.w.oneIn(30):
		m.lingers = false
		m.promote()
	case m.primary == nil:
		m.keepStandby()
	case n < 7:
		m.serve()
	case n < 8:
		m.dropStandby()
	default:
		m.lookAtStandby()
	}
}

// obey starts and stops the primary, and reports that.
func (m *machine) obey() {
	i := m.view().Instance(group, m.name)
	if !i.Held || i.Incarnation != m.incarnation {
		return
	}
	outcome := state.OutcomeOnline
	switch {
	case i.State == state.Unmanaged:
		return
	case i.Generation <= m.tombstone:
		outcome = state.OutcomeAcquireFailed
	case i.State == state.Releasing || i.State == state.Unknown:
		if m.w.mishap(2) { // it writes while it stops
			return
		}
		m.demote()
		m.tombstone, outcome = i.Generation, state.OutcomeReleased
	case i.State == state.Online:
		return
	case m.promoted != i.Generation && m.w.mishap(8):
		m.tombstone, m.lingers = i.Generation, m.w.fault == PromotionLingers
		m.w.note("promotion refused", m)
		return
	case m.promoted != i.Generation:
		m.demote()
		m.promoted = i.Generation
		m.promote()
		return
	case m.w.mishap(12):
		m.demote()
		m.tombstone = i.Generation
		m.w.note("start failed after the promotion", m)
		return
	case m.w.mishap(2): // it writes while the rest of the group starts
		return
	}
	if !m.busy() {
		m.report = m.w.propose(state.Command{Report: &state.Report{Node: m.name, Incarnation: m.incarnation, Group: group,
			Generation: i.Generation, Outcome: outcome, Applied: m.view().Index}})
	}
}

// dropStandby takes one step in letting the primary go on without a standby.
func (m *machine) dropStandby() {
	w, d := m.w, m.drop
	switch {
	case m.orphan != "":
		if w.oneIn(10) {
			delete(m.primary.waits, m.orphan)
			m.orphan = ""
		}
	case d == nil:
		o := w.any()
		if _, connected := m.primary.flushed[o.name]; o == m || !m.primary.waits[o.name] || connected && !w.mishap(6) {
			return
		}
		if m.view().Instance(group, m.name).State == state.Unmanaged { // an operator does that, and tells nobody
			delete(m.primary.waits, o.name)
			return
		}
		m.turn.Interrupt()
		m.drop = &drop{node: o.name}
		if m.turn.Out(o.name) || w.fault == TrustsItsView && !m.view().Groups[group].Copies.IsCurrent(o.name) {
			m.allowDrop()
		}
	case d.allowed:
		if !w.calm && !w.oneIn(4) {
			return
		}
		delete(m.primary.waits, d.node)
		if m.drop = nil; w.fault != ResumesOutOfTurn {
			m.turn.Resume()
		}
	case d.stale != nil && (d.stale.accepted() || w.fault == ResumesBeforeCommit):
		m.turn.Committed(d.node)
		m.allowDrop()
	case d.stale != nil && d.stale.over && w.oneIn(4): // it gives up
		m.drop = nil
		m.turn.Resume()
	case d.stale == nil || d.stale.over:
		d.stale = m.send(copies.Command{Stale: &copies.Stale{Node: d.node}})
	}
}

func (m *machine) allowDrop() {
	if m.drop.allowed = true; m.w.fault == ResumesOutOfTurn {
		m.turn.Resume()
	}
}

// lookAtStandby takes one step in making a copy current. It also looks when its view says that the log would refuse.
func (m *machine) lookAtStandby() {
	set, l := m.view().Groups[group].Copies, m.look
	switch {
	case l == nil:
		o := m.w.any()
		if o == m || set.IsCurrent(o.name) || m.orphan != "" && m.w.fault != ForgetsOrphan {
			return
		}
		if begun, ok := m.turn.Look(o.name, set.Version); ok {
			m.look = &look{CopyLook: begun}
		}
	case !l.seen:
		if l.seen = m.caughtUp(l.Node); !l.seen {
			m.look = nil
		}
	case m.w.mishap(2):
	default:
		if m.w.fault == ReadsVersionLast {
			l.Version = set.Version
		}
		if m.look = nil; m.turn.Accept(l.CopyLook) || m.w.fault == ReadsVersionLast {
			m.send(copies.Command{Current: &copies.Current{Node: l.Node, Version: l.Version}})
		}
	}
}

// keepStandby takes one step in running the standby, and has it copied anew if it cannot follow.
func (m *machine) keepStandby() {
	w, v := m.w, m.view()
	set, duty := v.Groups[group].Copies, nodeplan.Standby(v, group, m.name, m.incarnation)
	primary := slices.IndexFunc(w.machines, func(o *machine) bool { return o.primary != nil })
	diverged := primary >= 0 && !m.isBehind(w.machines[primary])
	switch {
	case m.overwrite != nil && !m.overwrite.over:
		return
	case m.overwrite != nil:
		m.copying, m.overwrite = m.overwrite.accepted(), nil
		return
	case m.copying:
		m.data, m.ruined = nil, true
		if m.copying = primary >= 0 && !w.mishap(30); m.copying && w.oneIn(5) {
			m.data, m.ruined, m.copying = w.machines[primary].data, false, false
			w.note("overwritten", m)
		}
		return
	case duty == nodeplan.LeaveStandby:
		return
	case duty == nodeplan.RestStandby:
		m.standby = false
	case m.ruined && w.oneIn(3) || m.standby && (diverged && w.oneIn(10) || w.mishap(60)): // it may also just seem stuck
		m.standby = false
		if w.fault == OverwritesUnasked {
			m.copying = !set.IsCurrent(m.name) && !set.IsKept(m.name) && primary >= 0
		} else {
			m.overwrite = m.send(copies.Command{Overwrite: &copies.Overwrite{Empty: len(m.data) == 0}})
		}
		return
	default:
		m.standby = !m.ruined
	}
	r := copies.Report{State: copies.Stopped}
	if m.standby {
		r.State = copies.Running
	} else if m.ruined {
		r.State = copies.Failed
	}
	if set.Standbys[m.name].State != r.State && !m.busy() {
		m.report = m.send(copies.Command{Standby: &r})
	}
}
