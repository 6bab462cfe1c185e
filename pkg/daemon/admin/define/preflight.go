package define

import (
	"context"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// Preflight answers api.CallPreflight.
func (defs *Definitions) Preflight(ctx context.Context, _ api.Caller, q api.PreflightRequest) (api.Preflight, error) {
	d, err := Decode(defs.View().Upgraded(), "", q.YAML)
	if err != nil {
		return api.Preflight{}, err
	}
	return defs.preflight.Run(ctx, d, q.Group, q.Stage)
}
