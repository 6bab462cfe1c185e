package powerha

import (
	"context"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// editCollection makes this node the source of a collection that is to be copied automatically and has none, because
// PowerHA has no such attribute. A client on another machine is on no node.
func editCollection(ctx context.Context, s *session.Session, t *grammar.Target, own command) error {
	if valueOf(s, t, "SOURCE") != nil || valueOf(s, t, "SYNC_WITH_CLUSTER") == nil && valueOf(s, t, "SYNC_WHEN_CHANGED") == nil || s.Client.OverNetwork() {
		return own(ctx, s, t)
	}
	st, err := s.Look(ctx, nil, nil)
	if err != nil {
		return err
	}
	here, chosen := st.Cluster.LocalNode, false
	s.Amend = func(d *cluster.Definition, change func(*cluster.Definition) error) error {
		if err := change(d); err != nil {
			return err
		}
		at := slices.IndexFunc(d.FileCollections, func(c cluster.FileCollection) bool {
			return (c.SyncWithCluster || c.SyncWhenChanged) && c.Source == "" && !d.IsWitness(here) && (len(c.Nodes) == 0 || slices.Contains(c.Nodes, here))
		})
		if chosen = at >= 0; chosen {
			d.FileCollections[at].Source = here
		}
		return nil
	}
	if err = own(ctx, s, t); err == nil && chosen {
		s.Notice("%s gets SOURCE=%s. Edit its files only on that node, because they overwrite those of the others", t.Name(), here)
	}
	return err
}
