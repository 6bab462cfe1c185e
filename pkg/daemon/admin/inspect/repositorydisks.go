package inspect

import (
	"context"

	"github.com/holdfast-ha/holdfast/pkg/check/verify"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/quorum/repository"
)

// inspectRepositoryDisks records the AIX repository disks that this node cannot see, or would reserve.
func inspectRepositoryDisks(ctx context.Context, d *cluster.Definition, f *verify.Facts) {
	for _, r := range d.Repositories {
		if r.Lost {
			continue
		}
		if err := repository.CheckDisk(ctx, r.Device); err != nil && ctx.Err() == nil {
			f.Resources = orMap(f.Resources)
			f.Resources["repository "+r.Name] = err.Error()
		}
	}
}
