package peer

import (
	"testing"
	"time"
)

func TestQuickCallOutlastsTheStartOfADelay(t *testing.T) {
	onLAN(t, nil, func(t *testing.T, c *cluster) {
		p := c.peers["n1"]
		p.SetQuick("echo")
		c.mustCall("n1", "n2", "echo", "before")
		c.lan.SetDistance("n2", time.Second)
		if _, err := c.call("n1", "n2", "echo", nil, 2100*time.Millisecond); err != nil {
			t.Fatal(err)
		}
		pass(time.Second)
		if got := p.RoundTrip("n2").Round(time.Second); got != 2*time.Second {
			t.Errorf("measured %v", got)
		}
		if _, err := c.call("n1", "n2", "inline", nil, 10*time.Second); err != nil {
			t.Errorf("a new connection over the slow path: %v", err)
		}
		c.lan.SetDistance("n2", 0)
		pass(3 * time.Second)
		if got := p.RoundTrip("n2"); got != 0 {
			t.Errorf("still %v after the delay", got)
		}
	})
}

// One lost message blocks a connection, as TCP's growing pauses do after a cut.
func TestNewConnectionOvertakesBlockedOne(t *testing.T) {
	onLAN(t, nil, func(t *testing.T, c *cluster) {
		c.peers["n1"].SetQuick("echo")
		c.mustCall("n1", "n2", "echo", "before")
		c.lan.LoseLarge("n2", 0)
		if _, err := c.call("n1", "n2", "echo", nil, 100*time.Millisecond); err == nil {
			t.Fatal("the message was not lost")
		}
		c.lan.LoseLarge("n2", MaxFrame)
		pass(1200 * time.Millisecond)
		if _, err := c.call("n1", "n2", "echo", nil, 100*time.Millisecond); err != nil {
			t.Error(err)
		}
	})
}
