package daemon

import (
	"context"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/drift"
	"github.com/holdfast-ha/holdfast/pkg/daemon/checks/evidence"
	"github.com/holdfast-ha/holdfast/pkg/daemon/metrics"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/worker"
	"github.com/holdfast-ha/holdfast/pkg/platform/host"
	"github.com/holdfast-ha/holdfast/pkg/platform/proc"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// openEvidence wires up package evidence. again says that the node was a member before this daemon started.
func (m *member) openEvidence(again bool) {
	needs := evidence.Needs{Executors: m.opt.Executors, Runner: m.opt.Runner, Looker: m.opt.Looker, CheckScript: executor.CheckScript,
		Ports: m.opt.Connections, Released: m.tombstones.Has,
		Volume: &m.volume, Holders: m.groups.Groups, Key: m.id.ClusterUUID, StateDir: m.opt.Node.StateDir, Member: again, Proofs: m.worker.Proofs}
	if census, ok := m.opt.Processes.(evidence.Census); ok && !m.opt.Node.OnAIX() {
		needs.Processes, needs.Census, needs.Firewall = processStates{}, census, true
		needs.Addresses = evidence.OwnAddresses
	} else if m.opt.Node.OnAIX() {
		needs.CommandLines = host.Processes
	}
	if m.opt.ownLooker {
		child := &drift.Child{Limits: drift.UsualLimits, Command: func() ([]string, error) {
			path, err := worker.Path()
			return []string{path, "look"}, err
		}}
		needs.Looker, needs.Trouble = child, child.Trouble
		context.AfterFunc(m.Context(), child.Close)
	}
	m.evidence = evidence.New(m.Member, needs)
	m.opt.Runner.SetCensor(m.evidence.LastWords)
}

type processStates struct{}

func (processStates) State(pid int) (alive, stopped bool) {
	s := proc.System.Stat(pid)
	return s.Alive, s.Stopped
}

// request answers api.CallRequest. What the nodes have learned is not in the log, so a clear must reach them too.
func (m *member) request(ctx context.Context, who api.Caller, r api.Request) (api.Reply, error) {
	reply, err := m.operations.Do(ctx, who, r)
	if err == nil && reply.Refused == "" && r.Op == api.OpClear {
		m.evidence.Clear(ctx, r.Groups)
		m.scripts.Clear(ctx, r.Groups)
	}
	return reply, err
}

// factSamples returns this node's facts for a scrape.
func (m *member) factSamples() (out []metrics.Fact) {
	for _, f := range m.evidence.Facts() {
		out = append(out, metrics.Fact{Kind: string(f.Kind), Group: f.Group, Known: f.State != api.FactUnknown, Holds: f.State == api.FactHolds,
			AgeSeconds: f.AgeSeconds, Unchecked: len(f.Unchecked)})
	}
	return out
}
