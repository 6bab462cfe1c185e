package daemon

import (
	"github.com/holdfast-ha/holdfast/pkg/daemon/membership/repodisk"
	"github.com/holdfast-ha/holdfast/pkg/daemon/network/interfaces"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/quorum/repository"
)

// openVolume wires up package repodisk.
func (m *member) openVolume() {
	m.volume.Volume = repodisk.New(m.Member, repodisk.Needs{Node: m.opt.Node, Identity: m.id, Logger: m.a.log, Clock: m.opt.Clock,
		StartVoter: m.opt.StartVoter, Format: m.opt.FormatVolume, Open: m.opt.OpenVolume,
		Loop: &m.progress, Log: &m.raft, Links: &m.links, Granter: m.grants, Watchdog: m.watchdog,
		Probes: probes{m}, Holder: holder{m}, StateStalls: m.stateStalls})
}

// probes implements repodisk.Probes.
type probes struct{ m *member }

func (p probes) Apart(apart bool) { p.m.nics.SetCutOff(apart) }

func (p probes) Reach(cut lease.Instant) map[string]repository.Reach {
	words := map[interfaces.Reach]repository.Reach{interfaces.Asking: repository.Asking, interfaces.Reached: repository.Reached,
		interfaces.Missed: repository.Missed}
	out := map[string]repository.Reach{}
	for network, r := range p.m.nics.ReachSince(cut) {
		out[network] = words[r]
	}
	return out
}

func (p probes) Unanswered() []string { return p.m.nics.Unanswered() }

func (p probes) Plugged() bool {
	own, _ := p.m.addresses.Of(p.m.Name())
	return p.m.nics.Plugged(own)
}

// holder implements repodisk.Holder.
type holder struct{ m *member }

func (h holder) Own() repodisk.Own {
	own := repodisk.Own{Down: h.m.networks.Lost(), Lease: h.m.watchdog.Timings().Lease}
	for _, g := range h.m.groups.Held() {
		own.Held = append(own.Held, repository.Held{Group: g.Group, Generation: g.Generation})
	}
	return own
}

func (h holder) MayRun() bool { return h.m.groups.MayRun(h.m.View()) }
