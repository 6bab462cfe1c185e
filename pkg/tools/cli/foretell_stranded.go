package cli

import (
	"context"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// confirmStranded gets consent before a stop that should move groups takes one out of service. Whoever
// stops the last running nodes expects no move.
func confirmStranded(ctx context.Context, s *session.Session, what string, r api.Request) error {
	if r.Manage != api.ManageMove || len(r.Nodes) == 0 || s.Force || s.Yes || s.PlanOnly {
		return nil
	}
	names := stranded(ctx, s, r)
	if len(names) == 0 {
		return nil
	}
	return s.Consent(ctx, "No other node can take "+console.Join(names)+", so this causes an outage.", what)
}

// stranded lists the groups that a stop would end while other nodes keep running. It is empty if that is not known.
func stranded(ctx context.Context, s *session.Session, r api.Request) (names []string) {
	ctx, cancel := context.WithTimeout(ctx, session.PreviewPatience)
	defer cancel()
	st, err := s.Client.Status(ctx)
	if err != nil || !slices.ContainsFunc(st.Nodes, func(n api.Node) bool {
		return n.State == api.NodeNormal && !n.Witness && !slices.Contains(r.Nodes, n.Name)
	}) {
		return nil
	}
	p, err := s.Client.Preview(ctx, api.PreviewRequest{Op: r.Op, Nodes: r.Nodes, Manage: r.Manage})
	if err != nil {
		return nil
	}
	for i := range p.Groups {
		if p.Groups[i].Ends() {
			names = append(names, p.Groups[i].Group)
		}
	}
	return names
}

// warnOfNeededVote warns before maintenance on a node whose vote cannot be spared. A stop of cluster services keeps the
// vote, but a reboot often follows.
func warnOfNeededVote(ctx context.Context, s *session.Session, r api.Request) {
	if len(r.Nodes) != 1 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, session.PreviewPatience)
	defer cancel()
	st, err := s.Client.Status(ctx)
	if err != nil || st.Cluster.Quorum.Spare() != 0 {
		return
	}
	node, q := st.Node(r.Nodes[0]), &st.Cluster.Quorum
	othersServe := slices.ContainsFunc(st.Nodes, func(n api.Node) bool { return n.State == api.NodeNormal && !n.Witness && n.Name != r.Nodes[0] })
	if node != nil && node.Voter && node.State == api.NodeNormal && othersServe && (q.Bridge == "" || q.Bridge == node.Name) {
		s.Warn("do not reboot %s or stop its daemon now: without it the cluster has too few votes, and stops all groups. To see why: clmgr check -v", node.Name)
	}
}
