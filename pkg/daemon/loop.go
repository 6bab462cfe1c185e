package daemon

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/detector"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/liveness/grants"
	"github.com/holdfast-ha/holdfast/pkg/daemon/liveness/heartbeat"
	base "github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/daemon/membership/voters"
	"github.com/holdfast-ha/holdfast/pkg/daemon/network/quality"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// loopState holds the state that only the loop goroutine accesses.
type loopState struct {
	node       ownState // this node's groups, grant and deadman
	definition *cluster.Definition
	chores     chores

	idle     int  // ticks since the last event
	caughtUp bool // since the daemon started, the view has reached the state behind a grant

	nextLoan   lease.Instant // see lendLines
	deadmanDue lease.Instant // from then on, a missing deadman is reported
}

// progress tells other goroutines whether the loop still runs. It implements grants.Loop.
type progress struct {
	clock lease.Clock
	last  atomic.Int64 // the lease.Instant of the last pass
}

func (p *progress) passed(now lease.Instant) { p.last.Store(int64(now)) }

// Alive reports whether the loop has made a pass within grants.ProgressLimit.
func (p *progress) Alive() bool {
	return p.clock.Now().Sub(lease.Instant(p.last.Load())) < grants.ProgressLimit
}

// pace returns how often the loop runs a pass without being woken. Every event wakes it; the pace is for work that is
// due only to time passing.
func (m *member) pace() time.Duration {
	if p := m.Params(); p.Silence < 500*time.Millisecond {
		return 50 * time.Millisecond
	}
	return 100 * time.Millisecond
}

// runLoop is the agent's one loop: collect, decide, act, publish. Nothing in it blocks.
func (m *member) runLoop(ctx context.Context) {
	m.loop.node.started, m.loop.node.throttle.runnable = m.Now(), m.opt.Runnable
	m.progress.passed(m.Now())
	m.links.SetQuick(append(heartbeat.Calls(), grants.Method, voters.MethodConfirm, quality.MethodProof, methodLog, base.MethodQuickReport)...)
	m.links.SetInsistent(quality.MethodProof, methodLog, base.MethodQuickReport)
	m.links.SetRelays(m.addresses.Members())
	m.serveClients()
	tick := time.NewTimer(m.pace())
	defer tick.Stop()
	defer m.watchdog.Close()
	defer m.groups.Close()
	defer m.routes.Close()
	for {
		select {
		case <-ctx.Done():
			return
		case <-m.mail.ready:
			list, news := m.mail.take()
			for _, f := range list {
				f()
			}
			m.loop.idle, m.loop.chores.news = 0, m.loop.chores.news || news
		case <-tick.C:
			m.loop.idle++
		}
		now := m.Now()
		m.progress.passed(now)
		view := m.View()
		tick.Reset(m.nextLook(view, now))
		if news := m.heartbeats.Tick(now); !news && m.loop.idle%idleTicks != 0 && !m.urgent(view, now) {
			// Nothing has happened, so check only whether the leader is silent.
			if m.leading() == nil {
				m.heartbeats.Follow(now)
			}
			continue
		}
		followTimings(m, view)
		if view.DefinitionVersion != m.Shared.Defined {
			m.putIntoEffect(view)
		}
		if m.opt.salvaging == nil { // a new key would be lost with the copy of the state directory
			m.keys.Pass(view, now)
		}
		if led := m.leading(); led != nil {
			// A state read before the leadership was noticed may be older than the term's first entry. A leader that
			// acted on it could, for example, remove a voter whose arrival it has not applied yet, because Apply does
			// not see changes of the voters.
			view = m.View()
			if !m.raft.Unanswered() {
				m.leadPass(led, view, now)
			}
		} else {
			m.heartbeats.Follow(now)
		}
		m.loop.chores.begin(view, now)
		if m.opt.Node.Witness {
			m.witnessPass(view, now)
		} else {
			m.nodePass(view, now)
			m.lastKnown.Pass(view, now)
			m.lendLines(view, now)
			m.reportShutIn(view)
		}
		m.Concerns.Send(view, now)
		m.publish(view, now)
		took := m.Now().Sub(now)
		if m.loop.node.throttle.passed(now.Add(took), took); took > slowPass {
			m.Log().Warn("a pass of the loop was slow", "took", took)
		}
	}
}

// idleTicks is the number of ticks without an event after which a full pass runs.
const idleTicks = 4

// nextLook returns the delay before the loop runs again without being woken. It is short while timed work may be due;
// otherwise it lasts until the silence of the leader, or of a node, would start to matter.
func (m *member) nextLook(view *state.State, now lease.Instant) time.Duration {
	if m.urgent(view, now) || m.heartbeats.Suspects() {
		return m.pace()
	}
	if m.leading() != nil {
		var next time.Duration
		m.Detector(func(d *detector.Detector) { next = d.Next(now).Sub(now) })
		// This node's own grants wake the loop slightly sooner, so a separate tick would be an extra wake-up.
		return max(min(next, m.Params().Renew), m.pace()/2)
	}
	ago, ok := m.raft.LastContact()
	if !ok || ago >= heartbeat.HurryAfter(m.Params()) {
		return m.pace() / 2
	}
	return max(heartbeat.HurryAfter(m.Params())-ago, m.pace()/2)
}

// urgent reports whether timed work may be due in this pass: the end of a lease, a job that waits, or a proof.
func (m *member) urgent(view *state.State, now lease.Instant) bool {
	if m.opt.Node.Witness {
		return m.Shared.Incarnation == 0
	}
	if m.watchdog.LeaseEnds(now, 2*m.pace()) || m.loop.node.throttle.holdsBack {
		return true
	}
	if m.Shared.Incarnation == 0 || m.watchdog.Deadman() == nil {
		return true
	}
	if m.leading() != nil {
		for _, node := range view.Nodes {
			if node.Lost != nil {
				return true
			}
		}
	}
	return false
}

// slowPass is longer than any pass should take, since nothing in a pass waits.
const slowPass = 100 * time.Millisecond

// watchLeadership handles the start of each term in which this node is the leader.
func (m *member) watchLeadership(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case l := <-m.raft.Leads():
			led := m.newLeadership(l)
			if !m.introduction.MayLead(led.Context) || !m.decisions.Open(led.Term) {
				continue
			}
			led.Began = m.Now()
			m.heartbeats.Lead(led.Began)
			m.Log().Info("this node leads the cluster", "term", l.Term)
			m.lead.Store(led)
			m.SetTerm(led.Term)
			m.opt.Metrics.Leading(true)
			if silent, ok := m.heartbeats.LeaderSilent(); ok {
				m.opt.Metrics.Phase("elect", silent) // the time without a leader, from the previous one's last sign of life
			}
			m.mail.wake()
			m.Go(func(context.Context) {
				// Ask for the voters' ages at once, to bring t0 forward before it is needed.
				ctx, cancel := context.WithTimeout(led.Context, time.Second)
				defer cancel()
				if err := led.Confirm(ctx); err != nil {
					m.Log().Debug("the first round of the term", "error", err)
				}
			})
			m.Go(func(context.Context) {
				<-led.Context.Done()
				m.Detector(func(d *detector.Detector) {
					if m.leading() == nil {
						d.Follow()
					}
				})
				m.opt.Metrics.Leading(false)
				m.Log().Info("this node no longer leads", "term", l.Term, "why", context.Cause(led.Context))
				m.mail.wake()
			})
		}
	}
}

// putIntoEffect makes this node follow a new definition: rings, links, persistent addresses.
func (m *member) putIntoEffect(view *state.State) {
	if view.Definition == nil {
		return
	}
	old, oldVersion := m.loop.definition, m.Shared.Defined // a node that catches up skips versions
	m.Shared.Defined = view.DefinitionVersion
	m.Detector(func(d *detector.Detector) { d.Watch(view.NodeNames(), m.Now()) })
	m.rings.Reconcile(view.Definition)
	m.links.CheckMembers()
	m.addresses.Follow(view.Definition)
	m.links.SetRelays(m.addresses.Members())
	if old != nil {
		m.Go(func(context.Context) { m.definitions.KeepOld(old, oldVersion) })
	}
	m.loop.definition = view.Definition
	if m.opt.Node.Witness {
		return
	}
	m.Save("volume", func() { m.volume.Remember(view) })
	if s := &view.Definition.Settings; m.opt.Runner != nil {
		m.opt.Runner.SetWarnAfter(s.MaxEventTime + s.MaxGroupTime)
	}
	m.groups.Changes.Follow(view, old)
	m.nics.Defined()
}
