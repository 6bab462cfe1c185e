package daemon

import (
	"context"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/nodeplan"
	"github.com/holdfast-ha/holdfast/pkg/core/scheduler"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/resources"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// ownState is this node's local state. It is accessed only from the loop goroutine.
type ownState struct {
	unknown bool   // the leader does not know this boot
	asked   uint64 // Grant.Account of the last grant

	recovered bool // an earlier agent's actions have been terminated
	busy      bool // as Options.Busy was last told
	renewing  bool // the next life of this boot is being stored
	started   lease.Instant
	planner   nodeplan.Planner
	throttle  throttle
}

// beginNode terminates the actions that an earlier agent left running, before anything is probed or reported (attack
// A8). It blocks the loop's first pass, but lease requests do not wait for it.
func (m *member) beginNode(ctx context.Context) {
	if m.opt.Node.Witness {
		m.loop.node.recovered = true
		return
	}
	recovering, recovered := context.WithCancel(ctx)
	m.opt.Runner.HoldUntil(recovering)
	m.Go(func(context.Context) {
		orphans, err := m.opt.Runner.Recover(ctx)
		recovered()
		if len(orphans) > 0 {
			m.Log().Warn("ended what an earlier daemon was still doing", "count", len(orphans))
		}
		if err != nil {
			// Resources whose actions could not be terminated are blocked individually, and are reported only as
			// unknown.
			m.Log().Error("cannot end what an earlier daemon was still doing", "error", err)
		}
		m.OnLoop(func() { m.loop.node.recovered = true })
	})
}

// nodePass is one pass of this node's local work: it passes the node's state to nodeplan.Local, and carries out the
// resulting actions.
func (m *member) nodePass(view *state.State, now lease.Instant) {
	n := &m.loop.node
	m.volume.ObeyPoison()
	m.groups.HurryEvents(now)
	if !n.recovered {
		return // nothing may be probed, reported or done until the orphans are terminated (attack A8)
	}
	m.watchdog.Reconcile(view, now)
	m.watchdog.ReconcileNote(now)
	resetIfFrozen(m, now)
	if n.renewing {
		return // nothing runs here, and nothing may start under the life that is ending
	}
	m.introduce(view, now)
	m.scripts.Take(m.Context(), view, m.Shared.Incarnation != 0)
	if m.introduction.UnderWay() {
		return // the introduction probes and stops by itself; one action per group at a time
	}
	if m.opt.salvaging == nil { // the log must not take this for a start of the node's store
		m.recovery.Pass(view, m.Shared.Incarnation != 0)
	}
	if m.loop.chores.due {
		m.groups.ReconcileWatches(view)
		m.groups.ReconcileHandovers(view)
		m.groups.Prepare(view)
	}
	m.fencing.ReconcileRegistration(view, now)
	grant, requested, _ := m.watchdog.Lease()
	n.throttle.leaseLate = now.Sub(requested) > 2*m.Params().Renew
	m.Shared.CaughtUp = m.Shared.CaughtUp || nodeplan.CaughtUp(view, grant)
	if !m.recovery.KnowsBetter() { // the log must first learn what this node knows of the copies
		m.standbys.Pass(view)
	}
	if m.watchdog.Deadman() != nil {
		m.groups.InheritStarts(view, m.watchdog.Armed(), m.recovery.HasParted())
	}
	local := m.localView(view, now)
	actions := n.throttle.throttled(n.planner.Local(view, m.Name(), grant, local), &local, len(m.groups.Working()))
	for _, a := range actions {
		m.doLocal(view, a)
	}
	if len(actions) > 0 { // they change what the chores report
		m.loop.chores.due, m.loop.chores.news = true, true
	}
	if busy := len(m.groups.Working()) > 1; busy != n.busy && m.opt.Busy != nil {
		n.busy = busy
		m.opt.Busy(busy)
	}
	m.account(view, grant, local)
	if m.loop.chores.due || m.groups.Changes.Pending() {
		m.groups.Changes.Reconcile(view, now)
	}
	if m.loop.chores.due {
		m.groups.ReconcileApplications(view)
		reportUnreachable(m, view)
	}
	m.groups.ReconcileSwaps(view, now)
	if m.loop.chores.due && m.shown.SeeGroups(m.groups.Standing(view)) {
		m.Shared.StatusChanged()
	}
	m.networks.Report(view, now)
	m.conditions.Pass(view)
	m.routes.Pass(view, m.groups.Groups)
	m.groups.Announce(view, now)
}

// account tells the log of a new era what may run here. A node that has parted from the log leaves it instead, once its
// groups are stopped.
func (m *member) account(view *state.State, grant *lease.Grant, local nodeplan.LocalView) {
	switch {
	case m.watchdog.Deadman() == nil && !m.recovery.HasParted():
	case m.recovery.KnowsBetter():
		if m.recovery.HasParted() && m.watchdog.Deadman() != nil {
			m.groups.LeaveLog(view, local.Armed)
		}
		m.recovery.Leave(!local.Armed || len(m.groups.Working()) == 0 && !local.Started())
	case m.Shared.Incarnation == 0 && m.loop.node.asked == 0:
		// The log still takes this node's last boot for alive, and would give groups to that one.
	case m.groups.ResetForLeftOvers(view):
	default:
		if f := m.recovery.Disowns(view); f != nil && m.loop.node.asked == 0 {
			m.Once("disowned", &state.Command{Forgotten: f})
		} else if c := m.loop.node.planner.Account(view, m.Name(), grant, m.loop.node.asked, local); c != nil {
			m.Once("account", &state.Command{Account: c})
		}
	}
}

// introduce makes this boot and this daemon's version known to the log.
func (m *member) introduce(view *state.State, now lease.Instant) {
	n := &m.loop.node
	switch inc := m.Incarnation(view); {
	case inc != 0:
		m.Shared.Incarnation = inc
		m.introduction.TellVersion()
	case m.Shared.Incarnation != 0 && !n.unknown, m.recovery.HasParted():
	case len(m.groups.Working()) == 0 || now.Sub(n.started) > groups.BootStop:
		m.introduction.Begin()
	case view.Node(m.Name()).Alive() && view.Node(m.Name()).BootID != m.opt.BootID:
		m.groups.ShowDelayedBoot(view, now.Sub(n.started))
	}
}

func (m *member) localView(view *state.State, now lease.Instant) nodeplan.LocalView {
	v := nodeplan.LocalView{BootID: m.opt.BootID, Incarnation: m.Shared.Incarnation, CaughtUp: m.Shared.CaughtUp,
		Resumed: m.raft.Resumed(), Now: now}
	m.watchdog.Show(&v)
	v.Soft = v.Soft || m.recovery.HasParted()
	v.SuspendedStops = scheduler.SuspendedStops(view, m.Name(), m.Wall())
	v.Groups = m.groups.Local(view)
	return v
}

// doLocal carries out one action, outside the loop.
func (m *member) doLocal(view *state.State, a nodeplan.LocalAction) {
	switch a.Kind {
	case nodeplan.DoProbe:
		if seen := m.groups.Get(a.Group).SeenAt; seen == 0 || m.Now().Sub(seen) >= probePause {
			m.groups.BeginJob(view, a.Group, 0, resources.JobProbe)
		}
	case nodeplan.DoStart:
		switch ready, why := m.mayStart(view); {
		case ready:
			m.groups.BeginJob(view, a.Group, a.Generation, resources.JobStart)
		case why != "": // the next node is tried
			g := m.groups.Get(a.Group)
			g.Known.StartFailed, g.Known.StartWhy = a.Generation, why
		}
	case nodeplan.DoAdopt:
		m.groups.Adopt(view, a.Group, a.Generation)
	case nodeplan.DoStop:
		m.groups.StopLocal(view, a)
	case nodeplan.DoUnmanage:
		m.groups.LetRun(a.Group)
	case nodeplan.DoRestart:
		m.groups.BeginRestart(view, a.Group)
	case nodeplan.DoTombstone:
		m.groups.Forbid(a.Group, a.Generation)
	case nodeplan.DoReport:
		m.Once("report/"+a.Group+"/"+string(a.Outcome), &state.Command{Report: &state.Report{Node: m.Name(), Incarnation: m.Shared.Incarnation, Group: a.Group, Generation: a.Generation,
			Outcome: a.Outcome, Sentence: a.Reason, Applied: view.Index, Stale: !m.Shared.CaughtUp, Former: a.Former, Starting: a.Starting, Down: a.Down}})
	case nodeplan.DoArm:
		m.watchdog.SetArmed(true)
	case nodeplan.DoDisarm:
		m.watchdog.SetArmed(false)
	case nodeplan.DoProposeArmed:
		m.watchdog.CommitArmed(view)
	case nodeplan.DoTellDisarmed:
		m.Once("disarmed/"+a.Arming, &state.Command{Disarmed: &state.Disarmed{Node: m.Name(), Incarnation: m.Shared.Incarnation, Arming: a.Arming}})
	case nodeplan.DoRequestGrant:
		m.watchdog.AskForGrant()
	case nodeplan.DoNewLife:
		m.beginNewLife(a.Reason)
	case nodeplan.DoReset:
		n := view.Node(m.Name())
		m.Log().Warn("the log demands a reset", "index", view.Index, "incarnation", m.Shared.Incarnation, "in_log", n.Incarnation, "dead", n.Dead != nil,
			"boot", m.opt.BootID, "boot_in_log", n.BootID, "why", a.Reason)
		m.watchdog.Reset(a.Reason)
	}
}

// probePause is the minimum time between probes of a group after an inconclusive one. The end of a probe wakes the
// loop, which would otherwise probe again at once, for ever.
const probePause = 500 * time.Millisecond

// beginNewLife makes this boot rejoin as a new incarnation.
func (m *member) beginNewLife(reason string) {
	n := &m.loop.node
	m.Log().Info("this boot rejoins the cluster as a new incarnation", "why", reason)
	n.renewing = true
	m.Save("life", func() {
		begin, err := m.life.Next()
		if err != nil {
			m.a.fail(err)
			return
		}
		m.OnLoop(func() {
			begin()
			m.Shared.Incarnation, n.unknown, n.renewing = 0, false, false
			m.watchdog.NewLife()
			m.volume.NewLife()
			m.groups.NewLife()
		})
	})
}
