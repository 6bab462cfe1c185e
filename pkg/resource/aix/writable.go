package aix

import (
	"context"
	"fmt"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

var _ executor.Watcher = (*FileSystems)(nil)

// Monitor is like Probe, but also reports a file system that is hidden, or read-only contrary to its definition.
func (x *FileSystems) Monitor(ctx context.Context, r executor.Resource, _ int) executor.Result {
	d, res := x.probe(ctx, r)
	if d.above != nil {
		res.Status = executor.Degraded
	}
	if d.here != nil && !d.held.ReadOnly && contains(d.here.options, "ro") && !contains(strings.Split(r.FileSystem.Options, ","), "ro") {
		res.Err = fmt.Errorf("%s: %w", res.Detail, executor.ErrUnusable)
	}
	return res
}
