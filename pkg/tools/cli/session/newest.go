package session

import (
	"context"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/goal"
)

// A command that finds nothing to do sends nothing, so no leader would notice that it has read an old definition.

// NewestStaged is like Client.Staged, but a node whose knowledge is old must first catch up with a leader.
func (s *Session) NewestStaged(ctx context.Context, what string) (api.Definition, error) {
	st, err := s.Client.Status(ctx)
	if err != nil {
		return api.Definition{}, err
	}
	if st.Cluster.Stale() {
		return Send(ctx, s, what, s.Client.Confirmed().Staged)
	}
	return s.Client.Staged(ctx)
}

// nothingToDo answers a change that leaves the definition as it was read. It is a conflict if there is a newer one.
func (s *Session) nothingToDo(ctx context.Context, what string, read api.Definition) (api.Reply, error) {
	now, err := s.NewestStaged(ctx, what)
	if err != nil {
		return api.Reply{}, err
	}
	if now.Version != read.Version || now.StagedVersion != read.StagedVersion {
		return api.Reply{}, api.Errorf(api.CodeConflict, "%s: nothing was changed, because someone else is changing the definition right now. Try again", what)
	}
	return api.Reply{Already: true, DefinitionVersion: now.Version}, nil
}

// WarnIfOld is for commands that only read the definition, and so work without a leader.
func (s *Session) WarnIfOld(ctx context.Context) {
	if s.Form == FormJSON {
		return
	}
	if st, err := s.Client.Status(ctx); err == nil && st.Cluster.Stale() && len(st.Nodes) > 0 {
		s.Warn("%s, so its definition may be old", goal.Staleness(&st.Cluster))
	}
}
