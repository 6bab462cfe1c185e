package agent

import (
	"context"

	"github.com/holdfast-ha/holdfast/pkg/agent/fencing"
	"github.com/holdfast-ha/holdfast/pkg/cluster"
	"github.com/holdfast-ha/holdfast/pkg/verify"
)

// Fencer switches nodes off; *fence.Fencer is one.
type Fencer = fencing.Fencer

// openFencing wires the package fencing.
func (m *member) openFencing() {
	m.fencing = fencing.New(m.Member, fencing.Needs{Fencer: m.opt.Fencer, Runner: m.opt.Runner, Metrics: m.opt.Metrics,
		Own: func() fencing.Own {
			g, requested, soft := m.watchdog.Lease()
			return fencing.Own{Incarnation: m.loop.node.incarnation, Grant: g, Requested: requested, Soft: soft}
		},
		NothingRuns: m.groups.NothingRuns, AskForGrant: func() { m.watchdog.AskForGrant() }, Changed: func() { m.loop.node.version++ }})
}

// fenceFaults makes the function that lists for a verification what a node finds wrong with the fence devices.
func fenceFaults(fencer Fencer, node string) func(context.Context, *cluster.Definition) []verify.FenceFault {
	judge, ok := fencer.(fencing.Judge)
	if !ok {
		return nil
	}
	return func(ctx context.Context, d *cluster.Definition) (out []verify.FenceFault) {
		for _, f := range judge.Faults(ctx, d.FenceDevices, node) {
			out = append(out, verify.FenceFault{Device: f.Device, Kind: string(f.Kind), Text: f.Text})
		}
		return out
	}
}
