package aix

import (
	"context"
	"fmt"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/executor"
)

var _ executor.Watcher = (*FileSystems)(nil)

// Monitor is like Probe, but also reports a file system that is read-only contrary to its definition.
func (x *FileSystems) Monitor(ctx context.Context, r executor.Resource, _ int) executor.Result {
	res := x.Probe(ctx, r)
	if res.Status != executor.Degraded || contains(strings.Split(r.FileSystem.Options, ","), "ro") {
		return res
	}
	if d, err := x.find(ctx, r); err == nil && d.here != nil && !d.held.ReadOnly && contains(d.here.options, "ro") {
		res.Err = fmt.Errorf("%s: %w", res.Detail, executor.ErrUnusable)
	}
	return res
}
