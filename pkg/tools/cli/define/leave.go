package define

import (
	"context"
	"fmt"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/goal"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// DeleteCluster takes this node out of its cluster.
func DeleteCluster(ctx context.Context, s *session.Session, t *grammar.Target) error {
	st, err := s.Look(ctx, nil, nil)
	if err != nil {
		// A node that was down while the cluster was deleted never gets its definition again, but must be able to leave.
		short, cancel := s.Limited(ctx)
		defer cancel()
		own, again := s.Client.Status(short)
		if again != nil || own.Cluster.State == api.ClusterNotConfigured {
			return err
		}
		st = &own
		s.Warn("this node has not reached the cluster since its daemon started, so it cannot check whether an unmanaged group runs here")
	}
	if t.Name() != "" && t.Name() != st.Cluster.Name {
		return exit.Fail(exit.NotFound, "this node does not belong to the cluster %q, but to %q", t.Name(), st.Cluster.Name)
	}
	for i := range st.Groups {
		if g := &st.Groups[i]; len(g.Nodes) > 1 && slices.Equal(g.Copies.Where(api.CopyCurrent), []string{st.Cluster.LocalNode}) {
			s.Warn("only %s has a current copy of %s. Without it, the group starts only after clmgr confirm data_loss", st.Cluster.LocalNode, g.Name)
		}
	}
	if err := s.Sure(fmt.Sprintf("This removes %s from the cluster %s. The node deletes its identity and its copies of the state and the definition. "+
		"Named snapshots stay, without their passwords.",
		st.Cluster.LocalNode, st.Cluster.Name), t.What()); err != nil {
		return err
	}
	ctx, cancel := s.Limited(ctx)
	defer cancel()
	reply, err := s.Client.Leave(ctx)
	if err != nil {
		return err
	}
	if others := stoppedMembers(st); len(others) > 0 {
		s.Notice("delete the cluster on %s too, unless you have already: a node that is left out may start the groups at its next boot",
			console.Join(others))
	}
	reply.Index = 0 // this node has no log to wait for
	return s.Finish(ctx, t.What(), reply, goal.Goal{
		Missing: func(st *api.Status) []string {
			if st.Cluster.State != api.ClusterNotConfigured {
				return []string{"waiting for this node to leave"}
			}
			return nil
		},
		Done: func(*api.Status) string { return "this node does not belong to a cluster any more" },
	})
}

// stoppedMembers returns the other nodes if cluster services run on none, as when the whole cluster is being removed.
func stoppedMembers(st *api.Status) []string {
	var others []string
	for i := range st.Nodes {
		n := &st.Nodes[i]
		if n.State != api.NodeOffline && !n.Witness {
			return nil
		}
		if n.Name != st.Cluster.LocalNode {
			others = append(others, n.Name)
		}
	}
	return others
}
