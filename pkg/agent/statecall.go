package agent

import (
	"cmp"
	"context"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/state"
	"github.com/holdfast-ha/holdfast/pkg/state/downgrade"
)

// oldestState answers api.CallState. Its callers name no format, and may be of any release.
func (a *Agent) oldestState(ctx context.Context, _ api.Nothing) (api.State, error) {
	return a.stateUpTo(ctx, api.StateQuery{})
}

// stateUpTo answers api.CallStateUpTo.
func (a *Agent) stateUpTo(_ context.Context, q api.StateQuery) (api.State, error) {
	format := int(min(cmp.Or(q.Format, downgrade.Oldest), state.Format))
	if format < downgrade.Oldest {
		return api.State{}, api.Errorf(api.CodeInvalid, "format=%d: use %d or more", format, downgrade.Oldest)
	}
	m, err := a.configured()
	if err != nil {
		return api.State{}, err
	}
	b, err := downgrade.Encode(m.View(), format)
	return api.State{Encoded: b}, err
}
