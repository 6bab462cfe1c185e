package ocf

import (
	"context"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

var _ executor.RouteSetter = (*Applications)(nil)

// Route runs one action, and keeps no record of an application. The monitor has the interval 0, because agents ask their
// platform only then.
func (x *Applications) Route(ctx context.Context, r executor.Resource, action executor.RouteAction) error {
	a, err := x.fit(ctx, r)
	if err != nil {
		return err
	}
	cmd, err := x.command(ctx, r, a, call{action: string(action), unrecorded: action == executor.RouteCheck})
	if err != nil {
		return err
	}
	// The agent may configure the address. In its scope, a call that an earlier daemon has left holds up the release.
	cmd.Scope.Kind = executor.KindServiceIP
	if err := x.run.Blocked(cmd.Scope); err != nil {
		return err
	}
	return explain(string(action), x.run.Run(ctx, cmd))
}

// subject names what an agent runs.
func subject(r executor.Resource) string {
	if r.Routes {
		return "ROUTED_BY of address " + r.Name
	}
	return "application " + r.Name
}
