package volume

import (
	"context"
	"reflect"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/cluster"
	"github.com/holdfast-ha/holdfast/pkg/sleep"
)

// A node that boots during a cut knows only the definition in its last snapshot. It needs the networks in it to show
// that it reaches the probe targets, and so to get the voter. By itself the log takes a snapshot only about twice an
// hour. An earlier one changes no decision, because it has only committed entries.

// A snapshot fails while the voters change, which they do after a new volume. The pause doubles.
const firstSnapshotPause, longestSnapshotPause = time.Second, 5 * time.Minute

// keepSnapshot takes a snapshot after each change that matters in a cut. kept is the definition at the daemon's start.
func keepSnapshot(ctx context.Context, vo *Volume, kept *cluster.Definition) {
	for pause := firstSnapshotPause; ctx.Err() == nil; {
		news, d := vo.News(), vo.View().Definition
		if d == kept || d == nil || d.Repository() == nil || kept != nil && sameInCut(d, kept) {
			kept, pause = d, firstSnapshotPause
			select {
			case <-news:
			case <-ctx.Done():
			}
			continue
		}
		if sleep.For(ctx, pause) != nil {
			return
		}
		d = vo.View().Definition
		// There is no timeout, because further requests would only queue behind a stalled disk.
		if err := vo.needs.Log.TakeSnapshot(ctx); err == nil {
			kept = d
		} else {
			vo.Log().Debug("a snapshot for a boot during a cut", "error", err)
			pause = min(2*pause, longestSnapshotPause)
		}
	}
}

func sameInCut(a, b *cluster.Definition) bool {
	return reflect.DeepEqual(a.Nodes, b.Nodes) && reflect.DeepEqual(a.Networks, b.Networks) && reflect.DeepEqual(a.Repositories, b.Repositories)
}
