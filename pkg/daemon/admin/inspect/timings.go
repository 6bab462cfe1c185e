package inspect

import (
	"time"

	"github.com/holdfast-ha/holdfast/pkg/check/verify"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
)

// silencesFor is how long a silence is remembered.
const silencesFor = 30 * 24 * time.Hour

// addTimings adds the log's timing data to a verification: the timings in force, and the silences from which nodes have
// recovered.
func addTimings(in *verify.Input, view *state.State) {
	if in.Active {
		in.Params = state.Timings(view, "")
	}
	in.Migrating, in.Silences = map[string]bool{}, map[string]time.Duration{}
	for _, node := range view.NodeNames() {
		in.Migrating[node] = state.Migrating(view, node)
	}
	lost, announced := map[string]time.Time{}, map[string]bool{}
	for _, e := range view.Events(0) {
		switch e.Name {
		case state.EventMigration, state.EventMigrationComplete:
			announced[e.Node] = e.Name == state.EventMigration
		case state.EventNodeDead:
			delete(announced, e.Node)
			delete(lost, e.Node)
		case state.EventNodeLost:
			lost[e.Node] = e.At
		case state.EventNodeFound:
			if since, ok := lost[e.Node]; ok && !announced[e.Node] && in.Now.Sub(e.At) < silencesFor {
				in.Silences[e.Node] = max(in.Silences[e.Node], e.At.Sub(since)+in.Params.Silence)
			}
			delete(lost, e.Node)
		}
	}
}
