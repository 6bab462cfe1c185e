package boot

import (
	"context"
	"encoding/json"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
)

// A newcomer is n2, which has booted again in a cluster that n1 leads.
type newcomer struct {
	*Introduction
	t       *testing.T
	c       *membertest.Cluster
	known   int  // calls of Known
	stops   int  // how many times it stopped everything
	stopped bool // the result of those stops
	ready   bool // the end of the former boot is known
	wait    bool // the leader is still cancelling a fencing
	meet    func()
}

func (n *newcomer) Anew() bool { return false }

func (n *newcomer) Known() { n.known++ }

func (n *newcomer) ComesBack(*member.Term, *state.State, string, string, string) bool { return n.wait }

func (n *newcomer) FormerEnd() (FormerEnd, bool) {
	return FormerEnd{Note: &ResetNote{BootID: "boot-n2", Why: "its lease ran out"}}, n.ready
}

func (n *newcomer) StopAll() func(context.Context, *Cluster) bool {
	return func(_ context.Context, c *Cluster) bool {
		n.stops++
		if c.Definition == nil {
			n.t.Error("asked to stop everything without a definition")
		}
		n.meet()
		return n.stopped
	}
}

func boots(t *testing.T) *newcomer {
	t.Helper()
	c := membertest.New(t, "n1", "n2", "n3")
	c.Found(membertest.Definition("n1", "n2", "n3"))
	n := &newcomer{t: t, c: c, stopped: true, ready: true, meet: func() {}}
	for _, name := range []string{"n1", "n3"} {
		New(c.Member(name), Needs{Leader: n})
	}
	life, err := OpenLife(t.TempDir(), "second-boot")
	if err != nil {
		t.Fatal(err)
	}
	n.Introduction = New(c.Member("n2"), Needs{Version: "9.9", Life: life, Newcomer: n})
	return n
}

// pass calls f as the loop does, and waits for everything to finish.
func (n *newcomer) pass(f func()) {
	n.OnLoop(f)
	synctest.Wait()
	time.Sleep(200 * time.Millisecond) // Begin pauses between two attempts
	synctest.Wait()
}

func (n *newcomer) logged() *state.Node { return n.View().Node("n2") }

func TestIntroduction(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := boots(t)
		before := n.logged().Incarnation
		n.pass(n.Begin)
		w := n.logged()
		if w.BootID != "second-boot" || w.Incarnation <= before || w.Version != "9.9" || w.Format != state.Format || n.known != 1 || n.stops != 1 {
			t.Errorf("the log knows %+v; told %d times, stopped %d times", w, n.known, n.stops)
		}
		n.pass(n.Begin)
		if n.logged().Incarnation != w.Incarnation || n.stops != 1 || n.known != 2 {
			t.Error("a boot that is known was introduced again")
		}
	})
}

// Nothing is stopped or reported before it is known how the previous boot ended, or while the leader cancels a fencing
// of that boot.
func TestIntroductionWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := boots(t)
		n.ready = false
		n.pass(n.Begin)
		n.ready, n.wait = true, true
		n.pass(n.Begin)
		if n.stops > 0 || n.known > 0 || n.logged().BootID != "boot-n2" {
			t.Errorf("stopped %d times, told %d times", n.stops, n.known)
		}
		n.wait = false
		n.pass(n.Begin)
		if n.known != 1 {
			t.Error("it is not introduced after the wait")
		}
	})
}

// An answer to one leader's nonce is invalid for the next leader, even the same node in a later term. The node asks
// again and stops everything again, since it may have been given something meanwhile.
func TestIntroductionRestartsAfterLeaderLoss(t *testing.T) {
	for _, next := range []string{"n1", "n3", ""} {
		t.Run("next leader "+next, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := boots(t)
				n.meet = func() { n.c.Lead(next) }
				n.pass(n.Begin)
				if n.known > 0 || n.logged().BootID != "boot-n2" || n.UnderWay() {
					t.Fatal("the old answer was taken")
				}
				n.meet = func() {}
				n.c.Lead("n3")
				n.pass(n.Begin)
				if n.known != 1 || n.stops != 2 {
					t.Errorf("told %d times, stopped %d times", n.known, n.stops)
				}
			})
		})
	}
}

// Resources that could not be stopped stay with the previous boot, and this is reported to the log.
func TestUnstoppedGroupsStayWithPreviousBoot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := boots(t)
		n.stopped = false
		var all *bool
		n.c.Intercept = func(_, _, method string, body []byte, call func() ([]byte, error)) ([]byte, error) {
			if method == methodBoot {
				var q bootRequest
				if err := json.Unmarshal(body, &q); err != nil {
					t.Error(err)
				}
				all = &q.AllStopped
			}
			return call()
		}
		n.pass(n.Begin)
		if all == nil || *all {
			t.Error("the leader was told that all was stopped")
		}
	})
}

// An upgrade within a boot reports the new version, and does not create a new incarnation.
func TestUpgradeKeepsIncarnation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := boots(t)
		n.pass(n.TellVersion)
		if n.logged().Version != "" {
			t.Error("a boot that is not introduced has told its version")
		}
		n.pass(n.Begin)
		incarnation := n.logged().Incarnation
		time.Sleep(2 * time.Second) // the first daemon is done
		upgraded := New(n.Member, Needs{Version: "10.0", Life: n.needs.Life})
		n.c.Lead("") // it is reported as soon as there is a leader
		n.pass(upgraded.TellVersion)
		n.c.Lead("n3")
		n.pass(upgraded.TellVersion)
		time.Sleep(2 * time.Second)
		synctest.Wait()
		if w := n.logged(); w.Version != "10.0" || w.Incarnation != incarnation || n.stops != 1 {
			t.Errorf("the log knows version %q, incarnation %d after %d", w.Version, w.Incarnation, incarnation)
		}
	})
}
