package script

import (
	"context"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// Reload runs the reload script, which any kind of application may have. Processes that it leaves belong to the
// application, as those of a start do. A unit's processes are started only by systemd.
func Reload(ctx context.Context, run *executor.Runner, r executor.Resource) error {
	a, s := r.App, executor.ScopeOf(r)
	c := executor.Command{Scope: s, Op: "reload", Path: a.ReloadScript, Args: a.ReloadArgs, Redact: a.Secrets(),
		Env: Environment(run.Node(), r), Timeout: timeoutOr(a.StartTimeout)}
	if r.Kind != executor.KindSystemd {
		c.Keep, c.Env = true, append(c.Env, run.Trace(s)...)
	}
	return run.Run(ctx, c).Err
}
