package consensus

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// When heartbeats get through but large entries do not, another server becomes leader before the leases expire, and
// commits.
func TestLeaderThatCannotCommitStandsDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		defer c.close()
		lead := c.form("a", "b", "c")
		time.Sleep(5 * time.Second)
		c.lan.LoseLarge("a", 700)
		c.propose(lead, "small")
		large := strings.Repeat("x", 2000)
		start := time.Now()
		if _, err := lead.Propose(c.timeout(20*time.Second), []byte(large)); !errors.Is(err, ErrUnknown) {
			t.Errorf("the large entry: %v", err)
		}
		_, next := c.anyLead(5*time.Second, "b", "c")
		if took := time.Since(start); took > 2500*time.Millisecond {
			t.Errorf("another one leads after %v", took)
		}
		c.propose(next, large)
		time.Sleep(20 * time.Second)
		if err := context.Cause(next.Ctx); err != nil {
			t.Errorf("the new lead ended: %v", err)
		}
		c.lan.Heal()
		c.eventually(10*time.Second, "a has the entry of the new leader", func() bool { _, ok := c.server("a").fsm.when(large); return ok })
	})
}

// A leader without a viable successor keeps its lead: b answers, but has no majority without a.
func TestNoSuccessorWithoutAMajority(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		defer c.close()
		lead := c.form("a", "b", "c")
		time.Sleep(5 * time.Second)
		if to := lead.successor(lead.node.stalls.Writers(t.Context(), 0)); to == "" {
			t.Error("nobody could lead in a cluster that is well")
		}
		c.lan.Isolate("c")
		time.Sleep(5 * time.Second)
		if to := lead.successor(lead.node.stalls.Writers(t.Context(), 0)); to != "" || lead.Ctx.Err() != nil {
			t.Errorf("%q could lead; %v", to, context.Cause(lead.Ctx))
		}
	})
}

// A server that loses leadership right after gaining it must end up with a follower's timeouts, in whatever order its
// goroutines run.
func TestBriefLeadRestoresFollowerTimeouts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		defer c.close()
		c.form("a", "b", "c")
		time.Sleep(time.Second)
		b := c.server("b").node
		over, cancel := context.WithCancel(context.Background())
		cancel()
		b.beat(over) // it ran late
		if got := b.raft.Load().ReloadableConfig().HeartbeatTimeout; got != c.params.RaftHeartbeat {
			t.Errorf("a follower has the heartbeat timeout %v", got)
		}
	})
}
