package collect

import (
	"context"

	"github.com/holdfast-ha/holdfast/pkg/platform/host"
)

// clockSteps reports whether the clock may be stepped back on a system where Go's timers follow it, that is, on AIX. It
// returns nil if that is irrelevant or unknown.
func clockSteps(ctx context.Context) *bool {
	if !host.OnAIX() {
		return nil
	}
	_, slews, err := host.TimeService(ctx)
	if err != nil {
		return nil
	}
	steps := !slews
	return &steps
}
