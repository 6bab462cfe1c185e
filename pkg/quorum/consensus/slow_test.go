package consensus

import (
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// The answers that raft gets in the followers' place keep the term, but commit and confirm nothing.
func TestUnansweredLeaderOnlyWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		defer c.close()
		c.params, _ = lease.Choice{Tolerance: 30 * time.Second}.Params()
		lead := c.form("a", "b", "c")
		c.lan.Isolate("a")
		if _, err := lead.Propose(c.timeout(3*time.Second), []byte("x")); !errors.Is(err, ErrUnknown) {
			t.Errorf("a proposal at the start of the cut: %v", err)
		}
		if _, err := lead.Confirm(c.timeout(3 * time.Second)); err == nil {
			t.Error("the term was confirmed")
		}
		if _, err := lead.Propose(c.timeout(time.Second), []byte("y")); !errors.Is(err, ErrNotLeader) {
			t.Errorf("a later proposal: %v", err)
		}
		if leader, _ := lead.node.Leader(); leader != "" || lead.Ctx.Err() != nil {
			t.Errorf("it names the leader %q, and its term has ended by %v", leader, lead.Ctx.Err())
		}
		time.Sleep(c.params.Limits().RoundTrip)
		if lead.Ctx.Err() == nil {
			t.Error("it never steps down")
		}
	})
}

// All three are candidates whose first election has failed, and each measurement of the round trip differs.
func TestJitterDoesNotPutOffElections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		defer c.close()
		var slow atomic.Bool
		c.tune = func(cfg *Config) {
			cfg.RoundTrip = func(string) time.Duration {
				if !slow.Load() {
					return 0
				}
				return 1500*time.Millisecond - time.Duration(time.Now().Unix()%100)*time.Millisecond
			}
		}
		c.form("a", "b", "c")
		c.lan.Isolate("a")
		c.lan.Isolate("b")
		time.Sleep(10 * time.Second)
		slow.Store(true)
		time.Sleep(30 * time.Second)
		c.lan.Heal()
		c.anyLead(20*time.Second, "a", "b", "c")
	})
}
