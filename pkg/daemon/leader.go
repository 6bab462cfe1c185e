package daemon

import (
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/leader"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/admin/status"
	"github.com/holdfast-ha/holdfast/pkg/daemon/failover/decisions"
	"github.com/holdfast-ha/holdfast/pkg/daemon/failover/fencing"
	base "github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/daemon/membership/repodisk"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/quorum/consensus"
)

// A leadership is one term in which this node is the leader. All work that only a leader may do uses its context, which
// is cancelled when the term ends.
type leadership struct {
	*base.Term
	decisions *decisions.Lead
	fencing   *fencing.Lead
	volume    *repodisk.Lead

	// Accessed only from the loop goroutine:
	voters lease.Instant // when the voters were last checked
	stalls status.StalledAt
}

func (m *member) newLeadership(l *consensus.Lead) *leadership {
	t := base.NewTerm(l.Ctx, l.Term, l)
	t.Began = m.Now()
	led := &leadership{Term: t, volume: repodisk.NewLead(t), decisions: m.decisions.NewLead(t), stalls: status.StalledAt{}}
	led.fencing = fencing.NewLead(t, led.decisions.Duties)
	led.Grants.SetVoters(base.VotersOf(m.raft.Configuration()))
	led.Grants.Committed(l.FirstCommit)
	return led
}

// leading returns the current leadership, or nil if this node is not the leader.
func (m *member) leading() *leadership {
	l := m.lead.Load()
	if l == nil || l.Context.Err() != nil {
		return nil
	}
	return l
}

// leadPass is one pass of the leader's duties: first the findings of package leader (facts, then proofs), then the
// plan. It proposes and never waits. Nothing is planned while a batch is in flight, because the state is about to
// change.
func (m *member) leadPass(led *leadership, view *state.State, now lease.Instant) {
	m.heartbeats.LookAtSuspects(now)
	m.fencing.CallOff(led.fencing, view)
	m.fencing.AskAboutBoots(led.fencing, view, now)
	m.nics.Lead(led.Term, view)
	if now.Sub(led.voters) > time.Second {
		led.voters = now
		m.voters.Pass(led.Term, view)
		m.volume.Members.Keep(led.volume, view, now)
		m.volume.Spares.Pass(led.volume, view, now)
		m.shown.ReconcileRisk(led.Term, view, now)
		m.shown.ReportStalls(led.Term, led.stalls, view)
		m.fencing.CheckDevices(led.fencing, view, now)
		m.fencing.PowerOn(led.fencing, view, now)
		m.fencing.AskForConfirmation(led.fencing, view, now)
		m.orders.Pass(led.Term, view, now)
		m.keys.Lead(led.Term, led.volume, view, now)
	}
	m.decisions.Pass(led.decisions, view, now, func(s leader.Shot) { m.fencing.Fence(led.fencing, view, s, now) })
}

// openDecisions wires up package decisions.
func (m *member) openDecisions() {
	m.decisions = decisions.New(m.Member, decisions.Needs{BootID: m.opt.BootID, Metrics: m.opt.Metrics, Heartbeats: m.heartbeats,
		Log: &m.raft, LossesOfStop: m.lookBeforePreference})
}
