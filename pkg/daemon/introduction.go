package daemon

import (
	"context"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups"
	"github.com/holdfast-ha/holdfast/pkg/daemon/liveness/boot"
	base "github.com/holdfast-ha/holdfast/pkg/daemon/member"
)

// deadmanPatience is how long an introduction waits for the deadman, which knows the device's boot status.
const deadmanPatience = 2 * time.Second

// openIntroduction wires up package boot.
func (m *member) openIntroduction() {
	m.introduction = boot.New(m.Member, boot.Needs{Version: m.opt.Version, Life: m.life,
		Newcomer: boots{m}, Leader: boots{m}, Members: boots{m}})
}

// boots implements the interfaces of boot.Needs.
type boots struct{ m *member }

func (b boots) FormerEnd() (boot.FormerEnd, bool) {
	m := b.m
	if !m.opt.Node.Witness && m.watchdog.Deadman() == nil && m.Now().Sub(m.loop.node.started) < deadmanPatience {
		return boot.FormerEnd{}, false
	}
	bootID, why, fired := m.watchdog.FormerEnd()
	e := boot.FormerEnd{Fired: fired}
	if bootID != "" {
		e.Note = &boot.ResetNote{BootID: bootID, Why: why}
	}
	return e, true
}

func (b boots) StopAll() func(context.Context, *boot.Cluster) bool {
	busy, n := b.m.groups.Working(), b.m.View().Node(b.m.Name())
	survived := n != nil && n.BootID == b.m.opt.BootID && n.Dead != nil && n.Dead.Kind == state.ProofTime && !b.m.watchdog.Armed() && !b.Anew()
	return func(ctx context.Context, c *boot.Cluster) bool {
		if b.m.opt.Node.Witness { // it has probed nothing, so it must not vouch for a node that may have held groups
			return c.Definition.IsWitness(b.m.Name())
		}
		booted := &groups.Boot{Definition: c.Definition, Generations: c.Generations, Outside: c.Outside, Survived: survived}
		return b.m.groups.StopEverything(ctx, booted, busy)
	}
}

func (b boots) Anew() bool { return b.m.recovery.KnowsBetter() }

func (b boots) Known() {
	b.m.loop.node.unknown = false
	b.m.watchdog.Renew()
}

func (b boots) ComesBack(t *base.Term, view *state.State, node, bootID, life string) bool {
	led := b.m.lead.Load()
	if led.Term != t {
		return true // a new term has begun, so the node must ask again
	}
	return b.m.fencing.ComesBack(led.fencing, view, node, bootID, life)
}

func (b boots) Daemons(ctx context.Context, nodes []string) map[string]boot.Daemon {
	out := map[string]boot.Daemon{}
	for name, f := range b.m.inspection.Facts(ctx, nodes) {
		out[name] = boot.Daemon{Version: f.Version, Format: f.Format}
	}
	return out
}

func (b boots) GiveWay(why error) { b.m.a.fail(why) }
