package session

import (
	"context"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
)

// Complete gives an edited definition the safe defaults, as the daemon would. The notes say what was
// chosen.
func (s *Session) Complete(ctx context.Context, before, d *cluster.Definition) (notes []string, err error) {
	if s.Before == nil {
		if st, err := s.Client.Status(ctx); err == nil {
			s.Before = &st
		}
	}
	deleted := slices.DeleteFunc(slices.Clone(before.ResourceGroups), func(g cluster.ResourceGroup) bool {
		a := before.NFSStateOf(&g)
		return a == nil || d.ApplicationController(a.Name) != nil
	})
	d.DropStaleNFSStates(before)
	if err := refusal(d, nfsStateProblems(d)); err != nil {
		return nil, err
	}
	notes, problems := d.SafeDefaults(s.Before == nil || s.Before.Cluster.OnAIX, before) // the daemon knows its system in any case
	for i := range deleted {
		if name := before.NFSStateOf(&deleted[i]).Name; d.ApplicationController(name) != nil {
			return nil, exit.Fail(exit.Failed, "nothing was changed, because %s keeps the NFSv4 locks of %s. To do without: "+
				"clmgr modify resource_group %[2]s NFS_STATE=%s", name, deleted[i].Name, cluster.NoNFSState)
		}
	}
	return notes, refusal(d, problems)
}

// nfsStateProblems finds the wrong values of NFS_STATE, which the defaults would replace by an application.
func nfsStateProblems(d *cluster.Definition) []cluster.Problem {
	if !slices.ContainsFunc(d.ResourceGroups, func(g cluster.ResourceGroup) bool { return g.NFSState != "" && g.NFSState != cluster.NoNFSState }) {
		return nil
	}
	return d.Validate()
}
