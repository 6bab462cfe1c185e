package daemon

import (
	"context"
	"errors"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// absent is the executor of a kind of replicated resource that AIX does not have. Such a resource is known to be stopped
// there, so its group does not disturb the AIX nodes of a mixed cluster.
type absent struct{ kind executor.Kind }

func (a absent) Kind() executor.Kind { return a.kind }

func (a absent) Validate(context.Context, executor.Resource) error {
	if a.kind == executor.KindMirroredDisk {
		return errors.New("AIX has no mirrored disks, because DRBD runs only on Linux: use a volume group on shared disks")
	}
	return errors.New("AIX cannot run promotable applications, because their agents run only on Linux: put the data on shared disks")
}

func (a absent) Fit(ctx context.Context, r executor.Resource) error { return a.Validate(ctx, r) }

func (a absent) Start(ctx context.Context, r executor.Resource) executor.Result {
	return executor.Result{Status: executor.Stopped, Err: a.Validate(ctx, r)}
}

func (a absent) Stop(ctx context.Context, r executor.Resource) executor.Result {
	return a.Probe(ctx, r)
}

func (absent) Probe(context.Context, executor.Resource) executor.Result {
	return executor.Result{Status: executor.Stopped, Detail: "it cannot run on AIX"}
}
