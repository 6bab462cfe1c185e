//go:build linux

package e2e

import (
	"slices"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/test/marks"
)

// standbyReverts happen to a database with a standby and a witness. A node's snapshot has its copy of the data too.
var standbyReverts = []standbyFault{
	{"the witness is reverted", func(r *faultRun) { r.revertAfterWrites(standbyWitness) }},
	{"the standby is reverted", func(r *faultRun) { r.revertAfterWrites(r.standby) }},
	{"the primary is reverted", func(r *faultRun) { r.revertAfterWrites(r.primary) }},
	{"the reverted standby starts first", func(r *faultRun) { r.startRevertedFirst(r.standby) }},
	{"the witness forgets a takeover", (*faultRun).witnessForgetsTakeover},
	{"all lose power, and the primary stays off", func(r *faultRun) { r.coldStartWithout(r.primary) }},
}

var rarerStandbyReverts = []standbyFault{
	{"the primary is reverted while all are off", func(r *faultRun) { r.revertAfterWrites(r.primary, r.standby, standbyWitness) }},
	{"the standby is reverted while all are off", func(r *faultRun) { r.revertAfterWrites(r.standby, r.primary, standbyWitness) }},
	{"the reverted primary starts first", func(r *faultRun) { r.startRevertedFirst(r.primary) }},
	{"all lose power, and the standby stays off", func(r *faultRun) { r.coldStartWithout(r.standby) }},
}

// The revert of any one member loses no confirmed row, and needs no operator.
func TestStandbyReverts(t *testing.T) {
	t.Parallel()
	long(t)
	kinds := standbyReverts
	if *revertCount > usualReverts {
		kinds = slices.Concat(kinds, rarerStandbyReverts)
	}
	r := beginFaults(t, *faultSeed, setup{profile: "default"}, map[string]int{})
	for _, f := range chosenFaults(t, kinds) {
		r.suffer(f)
	}
	t.Logf("%d rows were confirmed, and none is missing", len(r.record.Confirmed("")))
}

// startRevertedFirst boots a reverted node with the witness, long before the node that has all rows.
func (r *faultRun) startRevertedFirst(node string) {
	other := r.other(node, standbyWitness)
	r.putBack(node, r.crashAfterSnapshot(node, standbyWitness, other), inPlace)
	r.boot(standbyWitness)
	r.boot(node)
	r.waitsFor(other)
}

// revertAfterWrites reverts a member to a snapshot that lacks confirmed rows. The others named are off meanwhile.
func (r *faultRun) revertAfterWrites(node string, off ...string) {
	snapshot := r.crashAfterSnapshot(node, off...)
	how := manners[r.dice.IntN(len(manners))]
	r.t.Logf("%s is put back %s", node, how)
	r.putBack(node, snapshot, how)
}

func (r *faultRun) crashAfterSnapshot(node string, others ...string) string {
	snapshot := r.copyDisks(node)
	r.recover()
	r.linger(4 * time.Second)
	r.writes()
	r.crash(append(others, node)...)
	return snapshot
}

// witnessForgetsTakeover boots the reverted witness with the former primary, while the new one is cut off.
func (r *faultRun) witnessForgetsTakeover() {
	snapshot := r.copyDisks(standbyWitness)
	r.recover()
	r.crash(r.primary)
	r.elsewhere(r.primary)
	r.writes()
	check(r.t, r.Cut(r.ctx(), r.standby, "", ""))
	r.crash(standbyWitness)
	r.putBack(standbyWitness, snapshot, inPlace)
	r.boot(standbyWitness)
	r.boot(r.primary)
	r.waitsFor(r.standby)
}

// waitsFor checks that the database does not start without the absent node, and says why.
func (r *faultRun) waitsFor(absent string) {
	present := r.other(absent, standbyWitness)
	r.await("the wait for a lease is over", func() string {
		s := r.stateOf(present)
		return lacks(s != nil && s.AwaitsWord(absent) && len(s.Awaited(group)) == 0, "it is not, or the copies do not wait")
	})
	r.explains(present, group, "newer data", "Start "+absent, "clmgr confirm data_loss "+group)
	r.linger(4 * time.Second)
	if st, err := r.status(present); err != nil || st.Group(group).On(present).State != api.GroupOffline {
		r.t.Fatalf(marks.Overlap+": the group is not offline on %s, which lacks confirmed rows (%v)", present, err)
	}
}

// coldStartWithout checks that a plain loss of power is not taken for a revert.
func (r *faultRun) coldStartWithout(absent string) {
	r.crash(standbyWitness, r.other(absent, standbyWitness), absent)
	r.boot(standbyWitness)
	r.boot(r.other(absent, standbyWitness))
	r.writes()
}
