package peer

import (
	"context"
	"net"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

func TestLinesEndWhenNobodyNeedsThem(t *testing.T) {
	for name, end := range map[string]func(*cluster){
		"the direct way works": func(c *cluster) { c.mustCall("n2", "n1", "echo", "a") },
		"they are never used":  func(*cluster) { time.Sleep(unusedLine) },
	} {
		withRelays(t, func(t *testing.T, c *cluster) {
			lender := c.peers["n1"]
			expect := func(want int) {
				t.Helper()
				time.Sleep(time.Second)
				synctest.Wait()
				lender.lines.mu.Lock()
				defer lender.lines.mu.Unlock()
				if got := lender.lines.lent["n2"]; got != want {
					t.Errorf("%s: %d lines, want %d", name, got, want)
				}
			}
			lender.Lend("n2")
			lender.Lend("n2")
			expect(1)
			end(c)
			expect(0)
		})
	}
}

func TestMemberIsShutInUntilItsFirewallOpens(t *testing.T) {
	withRelays(t, func(t *testing.T, c *cluster) {
		var open atomic.Bool
		c.peers["n2"].Close()
		borrower := c.start("n2", func(cfg *Config) {
			cfg.Dial = func(ctx context.Context, address string) (net.Conn, error) {
				if !open.Load() {
					return nil, syscall.ECONNREFUSED
				}
				return c.lan.Host("n2").Dial(ctx, address)
			}
		})
		lender := c.peers["n1"]
		lender.Lend("n2")
		if time.Sleep(time.Second); lender.Entrance() != NoCaller {
			t.Error("an unused line counts")
		}
		if c.mustCall("n2", "n1", "echo", "a"); lender.Entrance() != OnlyLines {
			t.Error("a call over a line does not count")
		}
		open.Store(true)
		if time.Sleep(3 * lookDirect); lender.Entrance() != OpenPort || borrower.lines.has("n1") {
			t.Errorf("after the repair: entrance %v, lines left %v", lender.Entrance(), borrower.lines.has("n1"))
		}
	})
}

func TestDeadLineDoesNotDelayKnownRelay(t *testing.T) {
	withRelays(t, func(t *testing.T, c *cluster) {
		c.peers["n1"].Lend("n2")
		time.Sleep(time.Second)
		c.lan.Cut("n1", "n2")
		borrower := c.peers["n2"]
		lookForRelay(borrower, "n1", []string{"n3"})
		time.Sleep(time.Second)
		if _, way, err := borrower.dial(t.Context(), "n1", ProtoRaft); way != viaRelay+"n3" {
			t.Errorf("the log reaches n1 %q: %v", way, err)
		}
	})
}
