package gossip

import (
	"testing"
	"time"
)

func TestPing(t *testing.T) {
	onLAN(t, "default", []string{"net1"}, []string{"n1", "n2"}, func(t *testing.T, c *cluster) {
		c.await("all up", 5*time.Second, func() bool { return c.all(true) })
		if _, err := c.nodes["n1"].Ping("net1", "n2"); err != nil {
			t.Errorf("a member that answers: %v", err)
		}
		for _, bad := range [][2]string{{"net1", "n3"}, {"net2", "n2"}} {
			if _, err := c.nodes["n1"].Ping(bad[0], bad[1]); err == nil {
				t.Errorf("%v answers", bad)
			}
		}
	})
}
