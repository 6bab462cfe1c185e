package daemon

import (
	"context"
	"time"

	base "github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// Until it finds a leader, a node that boots knows only the log's last snapshot. It takes its persistent addresses and
// probe targets from there, and shows it to those who must start a service by hand. By itself the log takes a snapshot
// only about twice an hour. An earlier one changes no decision, because it has only committed entries.

// The first pause lets a series of changes share a snapshot. It doubles after a failure, as while the voters change.
const firstSnapshotPause, longestSnapshotPause = time.Second, time.Minute

// snapshotChanges takes a snapshot after each change of the active or the staged definition, and after each start or
// stop of cluster services. That includes the changes for which an earlier daemon took none.
func snapshotChanges(ctx context.Context, m *member) {
	kept := m.fsm.RestoredRevision()
	for pause := firstSnapshotPause; ctx.Err() == nil; {
		if news := m.News(); base.RevisionOf(m.View()) == kept {
			select {
			case <-news:
			case <-ctx.Done():
			}
			continue
		}
		if sleep.For(ctx, pause) != nil {
			return
		}
		revision := base.RevisionOf(m.View())
		// There is no timeout, because further requests would only queue behind a stalled disk.
		if err := m.raft.TakeSnapshot(ctx); err == nil {
			kept, pause = revision, firstSnapshotPause
		} else {
			m.Log().Debug("a snapshot after a change", "error", err)
			pause = min(2*pause, longestSnapshotPause)
		}
	}
}
