package agent

import (
	"time"

	"github.com/holdfast-ha/holdfast/pkg/agent/decisions"
	"github.com/holdfast-ha/holdfast/pkg/agent/fencing"
	base "github.com/holdfast-ha/holdfast/pkg/agent/member"
	"github.com/holdfast-ha/holdfast/pkg/agent/status"
	"github.com/holdfast-ha/holdfast/pkg/agent/volume"
	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/consensus"
	"github.com/holdfast-ha/holdfast/pkg/leader"
	"github.com/holdfast-ha/holdfast/pkg/lease"
	"github.com/holdfast-ha/holdfast/pkg/state"
)

// A leadership is one term in which this node is the leader. All work that only a leader may do uses its context, which
// is cancelled when the term ends.
type leadership struct {
	*base.Term
	decisions *decisions.Lead
	fencing   *fencing.Lead
	volume    *volume.Lead

	// Accessed only from the loop goroutine:
	voters lease.Instant // when the voters were last checked
	stalls status.StalledAt
}

func (m *member) newLeadership(l *consensus.Lead) *leadership {
	t := base.NewTerm(l.Ctx, l.Term, l)
	t.Began = m.Now()
	led := &leadership{Term: t, volume: volume.NewLead(t), decisions: m.decisions.NewLead(t), stalls: status.StalledAt{}}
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
		m.keys.Lead(led.Term, led.volume, view, now)
	}
	m.decisions.Pass(led.decisions, view, now, func(s leader.Shot) { m.fencing.Fence(led.fencing, view, s, now) })
}

// openDecisions wires up package decisions.
func (m *member) openDecisions() {
	m.decisions = decisions.New(m.Member, decisions.Needs{Metrics: m.opt.Metrics, Heartbeats: m.heartbeats,
		Log: &m.raft, LossesOfStop: m.lookBeforePreference, TookOver: func(t api.Takeover) { m.shown.TookOver(t) }})
}
