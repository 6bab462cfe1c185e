package daemon

import (
	"context"
	"log/slog"
	"net"
	"net/netip"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/verify"
	"github.com/holdfast-ha/holdfast/pkg/check/verify/collect"
	"github.com/holdfast-ha/holdfast/pkg/daemon/admin/inspect"
	"github.com/holdfast-ha/holdfast/pkg/daemon/network/interfaces"
)

// openHost creates the part that describes this node, with or without a cluster.
func (a *Agent) openHost() {
	a.host = &inspect.Host{Node: a.opt.Node, NodeFile: a.opt.NodeFile, Version: a.opt.Version, IdentityDir: a.IdentityDir(), Log: a.log, Metrics: a.metricsHandler()}
}

func (a *Agent) auditLog() *slog.Logger { return a.host.AuditLog() }

// openInspection wires up package inspect.
func (m *member) openInspection() {
	m.Concerns.Raise("node_file", append(inspect.NodeFileConcerns(m.opt.Node, m.Name()), inspect.RefusedNodeFile(m.opt.NodeFileRefusal, m.Name())...))
	needs := inspect.Needs{Host: m.a.host, Identity: m.id, Executors: m.opt.Executors, Epoch: m.recovery.Epoch(),
		Run: m.opt.Runner.Run, Look: m.lookWithTargets, Dial: func(ctx context.Context, address string) (net.Conn, error) { return m.links.DialTCP(ctx, address) },
		OpenVolume: m.opt.OpenVolume, Fencer: m.opt.Fencer,
		Fencing: m.fencing, Watchdog: m.watchdog, Board: m.shown, Daemon: m.a, Rings: &m.rings, Log: &m.raft, Links: &m.links}
	if !m.opt.Node.Witness {
		needs.PrivateLines = m.evidence.PrivateLines
	}
	m.inspection = inspect.New(m.Member, needs)
}

func (m *member) ownSource(address string) netip.Addr {
	return interfaces.OwnSource(m.View().Definition, m.Name(), address)
}

// lookWithTargets collects this node's facts for a verification, and adds whether the node file is usable, clworker is
// there and the probe targets answer.
func (m *member) lookWithTargets(ctx context.Context, o collect.Options) *verify.Facts {
	f := m.opt.Inspect(ctx, o)
	if check := m.opt.CheckNodeFile; check != nil {
		if err := check(); err != nil {
			f.NodeFile = err.Error()
		}
	}
	if find := m.opt.FindWorker; find != nil && !m.opt.Node.Witness {
		if _, err := find(); err != nil {
			f.Worker = err.Error()
		}
	}
	if o.Definition != nil && !m.opt.Node.Witness {
		f.Rivals, f.Evidence = m.adoption.Rivals(o.Definition), m.evidence.Findings()
		for _, r := range m.standbys.Waivable() {
			f.Evidence = append(f.Evidence, verify.EvidenceFinding{Check: r.Check, Object: r.Subject, Saw: r.What})
		}
		f.Layouts = m.readiness.LayoutFindings()
		f.EndlessQueues = m.disks.EndlessQueues(ctx, o.Definition)
	}
	if d := m.View().Definition; d != nil && len(d.ServingNodes()) == 2 && !m.opt.Node.Witness {
		f.Targets = m.nics.CheckTargets(ctx)
	}
	return f
}

// audit answers api.CallAudit.
func (a *Agent) audit(ctx context.Context, q api.AuditQuery) (api.AuditList, error) {
	if m := a.current(); m != nil {
		return m.inspection.Audit(ctx, q.Count())
	}
	list, err := a.host.Audit(q.Count())
	return api.AuditList{Records: list}, err
}

// collectLogs answers api.CallLogs.
func (a *Agent) collectLogs(ctx context.Context, r api.LogsRequest) (api.LogsPart, error) {
	if m := a.current(); m != nil {
		return m.inspection.CollectLogs(ctx, r)
	}
	return a.host.CollectLogs(ctx, r)
}
