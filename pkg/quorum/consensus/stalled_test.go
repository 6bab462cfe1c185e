package consensus

import (
	"context"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/voting"
)

// disks can stall the stores of servers a, b and c in a cluster.
type disks struct {
	*cluster
	gates sync.Map // server -> chan struct{}
}

func withDisks(t *testing.T, test func(t *testing.T, d *disks, lead *Lead)) {
	synctest.Test(t, func(t *testing.T) {
		d := &disks{cluster: newCluster(t)}
		defer d.close()
		defer d.resume("a", "b", "c")
		d.tune = func(cfg *Config) {
			cfg.BeforeStoreCall = func() {
				if gate, ok := d.gates.Load(cfg.ID); ok {
					<-gate.(chan struct{})
				}
			}
		}
		lead := d.form("a", "b", "c")
		time.Sleep(2 * time.Second)
		test(t, d, lead)
	})
}

func (d *disks) stall(ids ...string) {
	for _, id := range ids {
		d.gates.Store(id, make(chan struct{}))
	}
}

func (d *disks) resume(ids ...string) {
	for _, id := range ids {
		if gate, ok := d.gates.LoadAndDelete(id); ok {
			close(gate.(chan struct{}))
		}
	}
}

// confirms fails the test unless the lead is confirmed twice a second for the given time and no process exits.
func (d *disks) confirms(lead *Lead, long time.Duration) {
	d.t.Helper()
	for began := time.Now(); time.Since(began) < long; time.Sleep(500 * time.Millisecond) {
		if _, err := lead.Confirm(d.timeout(time.Second)); err != nil {
			d.t.Fatalf("after %v: %v", time.Since(began), err)
		}
	}
	for _, s := range d.all() {
		if len(s.exits) > 0 {
			d.t.Fatalf("%s has ended: %s", s.id, <-s.exits)
		}
	}
}

// When no majority can write, no server is asked to stand for election. The leader stays, and commits as soon as the
// disks recover.
func TestNoHandOverWhileMajorityStalls(t *testing.T) {
	for _, stalled := range []string{"a b c", "b c", "a b", "a c"} {
		t.Run(stalled, func(t *testing.T) {
			withDisks(t, func(t *testing.T, d *disks, lead *Lead) {
				ids := strings.Fields(stalled)
				d.stall(ids...)
				d.confirms(lead, 2*time.Minute)
				for _, s := range d.all() {
					if got := s.node.Stalls(); len(got.Stores) != len(ids) || got.Uncommitted < 110*time.Second {
						t.Errorf("%s knows %+v", s.id, got)
					}
				}
				d.resume(ids...)
				began := time.Now()
				d.propose(lead, "after")
				if took := time.Since(began); took > time.Second {
					t.Errorf("the first commit after the stall took %v", took)
				}
				d.confirms(lead, 5*time.Second)
				for _, s := range d.all() {
					if got := s.node.Stalls(); len(got.Stores) != 0 || got.Uncommitted != 0 {
						t.Errorf("afterwards %s knows %+v", s.id, got)
					}
				}
			})
		})
	}
}

// A leader whose store stalls hands over, learns who the new leader is and confirms the new term, even if it is the
// only follower.
func TestStalledLeaderFollowsSuccessor(t *testing.T) {
	withDisks(t, func(t *testing.T, d *disks, old *Lead) {
		d.stall("a")
		s, lead := d.anyLead(3*time.Second, "b", "c")
		d.propose(lead, "meanwhile")
		time.Sleep(2 * time.Second)
		if id, term := d.server("a").node.Leader(); id != s.id || term != lead.Term || old.Ctx.Err() == nil {
			t.Errorf("a takes %q for the leader in term %d; its own lead: %v", id, term, context.Cause(old.Ctx))
		}
		third := map[string]string{"b": "c", "c": "b"}[s.id]
		d.lan.Isolate(third)
		d.confirms(lead, 2*time.Minute)
		d.resume("a")
		d.propose(lead, "after")
	})
}

// No entry comes that would show it.
func TestStallOfAnIdleFollowerIsKnownWithinTwoSeconds(t *testing.T) {
	withDisks(t, func(t *testing.T, d *disks, lead *Lead) {
		time.Sleep(5 * time.Second)
		d.stall("c")
		time.Sleep(2*time.Second + 50*time.Millisecond)
		if got := lead.node.Stalls(); len(got.Stores) != 1 || got.Stores[0].Server != "c" || got.Uncommitted != 0 {
			t.Errorf("the leader knows %+v", got)
		}
	})
}

// A server that has yet to receive its first entry knows no configuration, and so nobody to tell but the leader.
func TestStallOfAnEmptyServerIsKnown(t *testing.T) {
	withDisks(t, func(t *testing.T, d *disks, lead *Lead) {
		d.start("d")
		d.stall("d")
		defer d.resume("d")
		must(t, lead.node.AddNonvoter(d.timeout(time.Second), "d"))
		d.confirms(lead, 2*stallLimit)
		if got := lead.node.Stalls(); len(got.Stores) != 1 || got.Stores[0].Server != "d" {
			t.Errorf("the leader knows %+v", got)
		}
	})
}

// An election that starts during a stall makes no progress and does not affect the leader.
func TestElectionDuringStallDoesNotDeposeLeader(t *testing.T) {
	withDisks(t, func(t *testing.T, d *disks, lead *Lead) {
		d.stall("a", "b", "c")
		must(t, d.server("b").node.Stand(voting.LeaderSilent))
		must(t, d.server("c").node.Stand(voting.LeaderSilent))
		d.confirms(lead, time.Minute)
	})
}

// The limit counts only while the others can write, so the last disk to recover is tolerated like a single stalled
// disk.
func TestStaggeredDiskRecoveryIsTolerated(t *testing.T) {
	withDisks(t, func(t *testing.T, d *disks, lead *Lead) {
		d.stall("a", "b", "c")
		d.confirms(lead, 2*time.Minute)
		d.resume("b", "c")
		_, lead = d.anyLead(5*time.Second, "b", "c")
		d.confirms(lead, 55*time.Second)
		select {
		case <-d.server("a").exits:
		case <-time.After(stallLimit):
			t.Error("a goes on beyond the limit")
		}
	})
}
