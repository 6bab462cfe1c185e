package groups

import (
	"context"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/platform/iostall"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// unmountedEvery is seldom, because on Linux the look reads each logical volume that is not mounted.
const unmountedEvery = 5 * time.Minute

// An unmountedWatch finds the file systems of a volume group that nobody mounts. Only two looks in a row count, because
// a change may be about to mount one.
type unmountedWatch struct {
	points     []string
	looked     time.Time
	definition uint64
}

func (w *unmountedWatch) concerns(ctx context.Context, gs *Groups, r executor.Resource) []concern.Concern {
	view := gs.View()
	x, lists := gs.needs.Executors[r.Kind].(executor.UnmountedLister)
	if g := view.Definition.Group(r.Group); !lists || g == nil || g.AllFileSystems ||
		view.Definition.Waived(problem.CheckAllMounted, gs.Name(), "volume_group "+r.Name, gs.Wall()) {
		*w = unmountedWatch{}
		return nil
	}
	before := w.points
	if len(before) > 0 || w.definition != view.DefinitionVersion || time.Since(w.looked) > unmountedEvery {
		ctx, cancel := iostall.WithTimeout(ctx, vgLookLimit)
		defer cancel()
		if points, err := x.Unmounted(ctx, r); err == nil && len(view.Instance(r.Group, gs.Name()).Changes) == 0 {
			*w = unmountedWatch{points, time.Now(), view.DefinitionVersion}
		}
	}
	if len(before) == 0 || len(w.points) == 0 {
		return nil
	}
	return []concern.Concern{concern.Of(problem.NotMounted.About(r.Name).In(r.Group).On(gs.Name()).With("points", strings.Join(w.points, ", ")))}
}
