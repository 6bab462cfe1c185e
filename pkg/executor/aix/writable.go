package aix

import (
	"context"
	"fmt"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/executor"
)

var _ executor.Watcher = (*FileSystems)(nil)

// Monitor is Probe, and tells a file system that is read-only although the definition does not want it so.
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
