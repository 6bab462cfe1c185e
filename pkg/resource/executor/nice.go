package executor

import (
	"context"
	"os/exec"

	"github.com/holdfast-ha/holdfast/pkg/platform/host"
)

// startAtUsualPriority keeps a program from competing with the heartbeats, on a system where host.Start can change its
// priority only just after its start. An application may detach at once, so it goes through nice. Other programs do
// not, because nice would make a monitor that cannot be executed look like a failed application.
func startAtUsualPriority(ctx context.Context, cmd *exec.Cmd, application bool) error {
	if application && host.DropPriority(cmd) {
		return host.StartFavoured(ctx, cmd)
	}
	return host.Start(ctx, cmd)
}
