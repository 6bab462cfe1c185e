package agent

import (
	"context"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/agent/groups"
	"github.com/holdfast-ha/holdfast/pkg/agent/introduction"
	base "github.com/holdfast-ha/holdfast/pkg/agent/member"
	"github.com/holdfast-ha/holdfast/pkg/state"
)

// deadmanPatience is how long an introduction waits for the deadman, which knows the device's boot status.
const deadmanPatience = 2 * time.Second

// openIntroduction wires up package introduction.
func (m *member) openIntroduction() {
	m.introduction = introduction.New(m.Member, introduction.Needs{Version: m.opt.Version, Life: m.life,
		Newcomer: boots{m}, Leader: boots{m}, Members: boots{m}})
}

// boots implements the interfaces of introduction.Needs.
type boots struct{ m *member }

func (b boots) FormerEnd() (introduction.FormerEnd, bool) {
	m := b.m
	if !m.opt.Node.Witness && m.watchdog.Deadman() == nil && m.Now().Sub(m.loop.node.started) < deadmanPatience {
		return introduction.FormerEnd{}, false
	}
	bootID, why, fired := m.watchdog.FormerEnd()
	e := introduction.FormerEnd{Fired: fired}
	if bootID != "" {
		e.Note = &introduction.ResetNote{BootID: bootID, Why: why}
	}
	return e, true
}

func (b boots) StopAll() func(context.Context, *introduction.Cluster) bool {
	busy := b.m.groups.Working()
	return func(ctx context.Context, c *introduction.Cluster) bool {
		if b.m.opt.Node.Witness { // it has probed nothing, so it must not vouch for a node that may have held groups
			return c.Definition.IsWitness(b.m.Name())
		}
		boot := &groups.Boot{Definition: c.Definition, Generations: c.Generations, Outside: c.Outside}
		return b.m.groups.StopEverything(ctx, boot, busy)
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

func (b boots) Daemons(ctx context.Context, nodes []string) map[string]introduction.Daemon {
	out := map[string]introduction.Daemon{}
	for name, f := range b.m.inspection.Facts(ctx, nodes) {
		out[name] = introduction.Daemon{Version: f.Version, Format: f.Format}
	}
	return out
}

func (b boots) GiveWay(why error) { b.m.a.fail(why) }
