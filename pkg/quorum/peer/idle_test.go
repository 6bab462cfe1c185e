package peer

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

// pass advances fake time and lets everything that is due by then finish.
func pass(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

// count registers the method "count" on a node and returns a counter of its calls.
func count(p *Peer) *int {
	served := new(int)
	p.Handle("count", func(context.Context, string, []byte) ([]byte, error) { *served++; return nil, nil })
	return served
}

func TestFirstCallAfterRebootSucceeds(t *testing.T) {
	onLAN(t, nil, func(t *testing.T, c *cluster) {
		c.mustCall("n1", "n2", "echo", "to the old boot")
		c.lan.Host("n2").PowerOff()
		c.peers["n2"].Close()
		pass(trustFor)
		c.lan.Host("n2").PowerOn()
		served := count(c.start("n2", nil))
		if _, err := c.call("n1", "n2", "count", nil, time.Second); err != nil || *served != 1 {
			t.Errorf("served %d times: %v", *served, err)
		}
	})
}

func TestFirstCallAfterNetworkLossSucceeds(t *testing.T) {
	onLAN(t, []string{"net1", "net2"}, func(t *testing.T, c *cluster) {
		served := count(c.peers["n2"])
		c.mustCall("n1", "n2", "echo", "over net1")
		c.lan.Cut("n1", "n2", "net1")
		pass(trustFor)
		if _, err := c.call("n1", "n2", "count", nil, time.Second); err != nil || *served != 1 {
			t.Errorf("served %d times: %v", *served, err)
		}
	})
}

// Callers rely on this timeout to fall back to another node.
func TestIdleCallToDeadNodeFailsAtStallTimeout(t *testing.T) {
	onLAN(t, nil, func(t *testing.T, c *cluster) {
		c.mustCall("n1", "n2", "echo", "a")
		c.lan.Host("n2").PowerOff()
		pass(trustFor)
		start := time.Now()
		_, err := c.call("n1", "n2", "echo", nil, time.Minute)
		if took := time.Since(start); !errors.Is(err, ErrLost) || took > 1300*time.Millisecond {
			t.Errorf("after %v: %v", took, err)
		}
	})
}

func TestOnlyOrdinaryCallsPingIdleConnections(t *testing.T) {
	onLAN(t, nil, func(t *testing.T, c *cluster) {
		c.peers["n1"].SetQuick("inline")
		frames := func(method string, after time.Duration) int {
			pass(after)
			c.mu.Lock()
			c.heard["n2<n1"] = 0
			c.mu.Unlock()
			if _, err := c.call("n1", "n2", method, nil, time.Second); err != nil {
				t.Fatal(err)
			}
			c.mu.Lock()
			defer c.mu.Unlock()
			return c.heard["n2<n1"]
		}
		frames("echo", 0)
		frames("inline", 0)
		if busy, idle, quick := frames("echo", 0), frames("echo", time.Second), frames("inline", time.Second); busy != 1 || idle != 2 || quick != 1 {
			t.Errorf("frames for one call: %d on a busy connection, %d on an idle one, %d for a quick call; want 1, 2, 1", busy, idle, quick)
		}
	})
}
