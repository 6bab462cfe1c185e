package repodisk

import (
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/daemon/membership/repodisk/voter"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/quorum/repository"
)

func TestHolderRenewsAnOldLeaseBeforeItGivesTheVoteAway(t *testing.T) {
	m, run := leading(t, state.New()), &voterRun{}
	run.report.Store(&voter.Report{State: voter.Running, Host: "n1"})
	m.repo.runs["volume"] = run
	holds, asked := &diskFacts{held: []repository.Held{{Group: "db"}}}, m.Now()
	m.Granted(&lease.Grant{}, asked, asked)
	late := asked.Add(m.Params().Soft / 2)
	if m.cut.renewsFirst(holds, time.Second, asked) || m.cut.renewsFirst(&diskFacts{}, time.Second, late) || m.cut.renewsFirst(holds, 0, late) {
		t.Error("it keeps the vote with a fresh lease, without groups, or without a tolerance")
	}
	if !m.cut.renewsFirst(holds, time.Second, late) || m.cut.renewsFirst(holds, time.Second, late.Add(renewTime)) {
		t.Error("with an old lease it must keep the vote, but only for a moment")
	}
}

func TestOnlyASlowLeaderIsFar(t *testing.T) {
	for trip, want := range map[time.Duration]bool{0: false, 100 * time.Millisecond: false, 1500 * time.Millisecond: true} {
		members := membertest.New(t, "n1", "n2")
		members.RoundTrip = trip
		if c := (&cut{Volume: &Volume{Member: members.Member("n2")}}); c.farFromLeader() != want {
			t.Errorf("a round trip of %v: want %v", trip, want)
		}
	}
}
