package groups

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

const keysEvery = time.Second

// keepKeys keeps a node from the disks that were taken from it, for as long as it may run. With several paths, AIX may
// admit every host that has registered, and the loser's driver may register again when a path comes back.
//
// The loser never does this to the new holder: it has no lease, and no log says that the holder's disks were taken.
func (gs *Groups) keepKeys(ctx context.Context, x executor.KeyKeeper, r executor.Resource, generation uint64) {
	failing := false
	for sleep.For(ctx, sleep.UntilTick(keysEvery)) == nil {
		loser := gs.View().DisksTakenFrom(r.Group)
		if loser == "" || loser == gs.Name() || !gs.mayChangeDisks(ctx, r, generation) {
			continue
		}
		disks, err := x.ExpelOthers(ctx, r)
		if len(disks) > 0 {
			gs.Submit(&state.Command{Note: &state.Note{Event: eventVGDegraded, Node: gs.Name(), Group: r.Group, Sentence: fmt.Sprintf(
				"another host had registered with %s of volume group %s, and may have written there. Its key is removed. Switch %s off now",
				strings.Join(disks, ", "), r.Name, loser)}})
		}
		if err != nil && !failing && ctx.Err() == nil {
			gs.Log().Error("cannot keep a lost node from its former disks", "node", loser, "volume_group", r.Name, "error", err)
		}
		failing = err != nil
	}
}
