package leader

import (
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
)

// An idle node opened a session under the long lease and is cut off. It may never learn that the timings have become
// short since, so its locks end by the session's own limit.
func TestLocksExpireByTheirSessionLease(t *testing.T) {
	w := newWorld(t)
	w.must(state.Command{LockOpen: &state.LockOpen{Session: "session0000000000", Node: "n3", Incarnation: 1, TTL: 5 * time.Second, Soft: 33 * time.Second}})
	w.must(state.Command{Proof: &state.Proof{Node: "n3", Incarnation: 1, Kind: state.ProofNeverArmed}})
	w.want()
	w.pass(70*time.Second, "n2")
	w.want()
	w.pass(2*time.Second, "n2")
	w.want("locks-end n3 1")
}
