package cluster

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/copies"
	"github.com/holdfast-ha/holdfast/pkg/daemon/feature"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// withCopies runs a test for a replicated database and for a mirrored disk. Their node may be reset.
func withCopies(t *testing.T, test func(r *rig)) {
	prepared := func(r *rig) {
		r.mustRedefine(func(d *cluster.Definition) { d.Group("db").OnReleaseFailure = cluster.OnReleaseFailureReset })
		passes(time.Minute)
		test(r)
	}
	t.Run("database", func(t *testing.T) { withDatabase(t, prepared) })
	t.Run("mirror", func(t *testing.T) {
		var members sync.Map
		features := append([]feature.Feature{spy{realFeatures[0], &members}}, realFeatures[1:]...)
		o := options{nodes: 2, witnesses: 1, groups: []string{}, database: true, features: func(string) []feature.Feature { return features }}
		inBubble(t, o, func(r *rig) {
			r.addMirror(&members)
			prepared(r)
		})
	})
}

// addMirror starts group db on a mirrored disk, on n1. These machines have no disk that could be formatted.
func (r *rig) addMirror(members *sync.Map) {
	r.addDatabase(func(d *cluster.Definition, g *cluster.ResourceGroup) {
		d.MirroredDisks, g.MirroredDisks = []cluster.MirroredDisk{{Name: "db_data", Disk: "/dev/vg0/db"}}, []string{"db_data"}
	})
	leader, _ := members.Load(r.awaitLeader(time.Minute))
	res, err := leader.(*member.Member).Commit(context.Background(), &state.Command{Copy: &copies.Command{Group: "db", Source: &copies.Source{Node: "n1", Formatted: true}}})
	if err != nil || res.Refused != "" {
		r.fatal("name the source: %v %s", err, res.Refused)
	}
	r.awaitDatabase("n1", "n1", "n2")
}

func (r *rig) hangCopy(node string, busy bool) (heal func()) {
	return r.hangDiskOf("db_data", "db_data", node, busy)
}

// staysOnN1 fails if the database is stopped within four minutes.
func (r *rig) staysOnN1() {
	r.t.Helper()
	untouched := r.standbyUntouched("n1")
	if passes(4 * time.Minute); r.holder("db") != "n1" {
		r.fatal("db has left n1")
	}
	untouched("four minutes")
}

func TestGroupLeavesTheSilentDiskOfItsCopy(t *testing.T) {
	withCopies(t, func(r *rig) {
		untouched := r.standbyUntouched("n1")
		defer r.hangCopy("n1", true)()
		r.await(30*time.Second, "n2 names the disk", func() bool { return r.problem("n2", "disk_silent") != nil })
		passes(90 * time.Second)
		untouched("less than two minutes")
		r.await(2*time.Minute, "n2 has the group", func() bool { return r.holder("db") == "n2" })
	})
}

func TestSilentDiskOfAStandbyIsNamedAndIsNoRefuge(t *testing.T) {
	withCopies(t, func(r *rig) {
		defer r.hangCopy("n2", false)()
		r.await(30*time.Second, "n1 names the disk", func() bool { return r.problem("n1", "disk_silent") != nil })
		defer r.hangCopy("n1", true)()
		r.staysOnN1()
	})
}

func TestStaleCopyIsNoRefugeFromASilentDisk(t *testing.T) {
	withCopies(t, func(r *rig) {
		r.setLink(false)
		r.awaitDatabase("n1", "n1")
		defer r.hangCopy("n1", true)()
		r.staysOnN1()
		r.explains("n2", "db", "the copy of db on n2")
	})
}

func TestOnlyCurrentCopyIsStartedAlthoughItsDiskIsSilent(t *testing.T) {
	withDatabase(t, func(r *rig) {
		r.setLink(false)
		r.awaitDatabase("n1", "n1")
		r.do(api.Request{Op: api.OpOffline, Groups: []string{"db"}})
		r.await(time.Minute, "db is offline", func() bool { return r.holder("db") == "" })
		r.mustRedefine(func(d *cluster.Definition) { d.ApplicationController("db_data").StartTimeout = 10 * time.Minute })
		defer r.hangCopy("n1", false)()
		r.await(30*time.Second, "n2 names the disk", func() bool { return r.problem("n2", "disk_silent") != nil })
		r.snag(&snag{node: "n1", op: "start", resource: "db_data", delay: 3 * time.Minute}, 0)
		r.do(api.Request{Op: api.OpOnline, Groups: []string{"db"}})
		r.await(200*time.Second, "the start has ended, and was not given up", func() bool { return r.db.on("n1").primary })
	})
}
