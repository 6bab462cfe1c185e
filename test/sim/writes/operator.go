package writes

import (
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/core/scheduler"
	"github.com/holdfast-ha/holdfast/pkg/core/scheduler/replicas"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/copies"
)

// lead notices which machines are down, and commits the plan. A decision may be overtaken on its way.
func (w *world) lead() {
	m := w.any()
	switch n := w.latest().Nodes[m.name]; {
	case n.Dead != nil:
	case m.up && n.Lost != nil:
		w.commit(state.Command{NodeFound: &state.NodeFound{Node: m.name, Incarnation: n.Incarnation}})
	case !m.up && n.Lost != nil:
		w.commit(state.Command{Proof: &state.Proof{Node: m.name, Incarnation: n.Incarnation, Kind: state.ProofFenced}})
	case !m.up || w.mishap(30):
		w.commit(state.Command{NodeLost: &state.NodeLost{Node: m.name, Incarnation: n.Incarnation}})
	}
	for _, d := range scheduler.Plan(w.latest(), w.now).Decisions {
		if w.mishap(3) {
			w.propose(d.Command())
		} else if why := w.commit(d.Command()); why != "" {
			w.fail("the plan's %s on %s is refused: %s", d.Op, d.Node, why)
		}
	}
}

func (w *world) request(c state.Command) bool {
	a := scheduler.Admit(w.latest(), &c, w.now)
	return a.Refused == "" && !a.Already && w.commit(c) == ""
}

// disturb causes a fault on the machine, or has an operator change something.
func (w *world) disturb(m *machine) {
	switch n := w.rand.IntN(24); {
	case n < 4:
		m.crash()
		w.note("crash", m)
	case n < 5:
		for _, o := range w.machines {
			o.crash()
		}
		w.note("all crash", m)
	case n < 6:
		m.crash()
		m.wiped, m.ruined, m.data, m.precious = true, false, m.data[:w.rand.IntN(len(m.data)+1)], nil
		w.note("restored from an image", m)
	case n < 7:
		w.force(m)
	case n < 13:
		m.restartDaemon()
	case n < 17:
		w.request(state.Command{MoveGroup: &state.MoveGroup{Group: group, Node: m.name, Anew: true}})
	case n < 18:
		w.request(state.Command{UnmanageGroup: &state.UnmanageGroup{Group: group, Anew: true}})
	case n < 19:
		w.request(state.Command{NodeServices: &state.NodeServices{Stop: state.StopOffline}})
	case n < 21:
		modes := []state.StopMode{state.StopMove, state.StopUnmanage}
		w.request(state.Command{NodeServices: &state.NodeServices{Nodes: []string{m.name}, Stop: modes[w.rand.IntN(2)]}})
	default:
		w.confirmLoss(m)
	}
}

// force loses all other machines, and with them the entries that the survivor has not seen.
func (w *world) force(survivor *machine) {
	if !survivor.up || !survivor.view().Current(survivor.name, survivor.incarnation) {
		return
	}
	c := &state.NewEpoch{Epoch: survivor.view().Epoch + 1}
	for _, m := range survivor.others() {
		m.crash()
		m.wiped, c.Dead = true, append(c.Dead, m.name)
	}
	if survivor.applied < len(w.log)-1 {
		w.note("forced with an old log", survivor)
	}
	w.log, w.proposals = w.log[:survivor.applied+1], nil
	w.commit(state.Command{NewEpoch: c})
	survivor.restartDaemon()
	for _, m := range w.machines { // the log may have forgotten that they are kept
		m.precious = nil
	}
}

// confirmLoss names the machine's copy as the source. From then on only the writes that it has are promised, and the
// others must stay where they are.
func (w *world) confirmLoss(m *machine) {
	before := w.set()
	if !m.up || m.copying || m.ruined || !w.request(state.Command{Copy: &copies.Command{Group: group, Source: &copies.Source{Node: m.name, Version: before.Version}}}) {
		return
	}
	var kept, lost []int
	for _, n := range w.acked {
		if _, has := slices.BinarySearch(m.data, n); has {
			kept = append(kept, n)
		} else {
			lost = append(lost, n)
		}
	}
	w.acked, m.precious = kept, nil
	for _, o := range m.others() {
		if len(lost) > 0 && before.IsUsable(o.name) && o.lacks(lost) == 0 {
			o.precious = lost
			w.note("has writes that were given up", o)
		}
	}
}

// repair does what only an operator can. It gives up data only if the log knows no current copy.
func (w *world) repair(m *machine) {
	s := w.latest()
	stands := replicas.Stands(s, group)
	switch i := s.Instance(group, m.name); {
	case !m.up:
		m.boot()
	case !s.Nodes[m.name].Up():
		w.request(state.Command{NodeServices: &state.NodeServices{Nodes: []string{m.name}, Start: state.StartAuto}})
	case i.State == state.Unmanaged:
		w.request(state.Command{ManageGroup: &state.ManageGroup{Group: group}})
	case i.Held && len(w.set().Current) == 0, stands != nil && len(stands.Newest) == 0:
		w.confirmLoss(m)
	case s.Groups[group].Phase == state.PhaseParked:
		w.request(state.Command{OnlineGroup: &state.OnlineGroup{Group: group}})
	case w.set().IsKept(m.name) && w.oneIn(4):
		if w.request(state.Command{Copy: &copies.Command{Group: group, Discard: &copies.Discard{Node: m.name}}}) {
			m.precious = nil
		}
	}
}
