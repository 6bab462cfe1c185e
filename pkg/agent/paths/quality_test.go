package paths

import (
	"context"
	"math/rand/v2"
	"net"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/agent/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/sleep"
	"github.com/holdfast-ha/holdfast/pkg/state"
)

// A fault is what a cable does to round trips.
type fault struct {
	loss, pingLoss int // percent of all packets, and of pings alone
	largest        int
	connect        time.Duration
}

// A cable stands in for the network between two members.
type cable struct {
	mu sync.Mutex
	fault
	random *rand.Rand
	pings  int
}

func (c *cable) set(f fault) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.fault = f
}

func (*cable) FullSize(netip.Addr) int { return 1500 }

func (c *cable) Ping(ctx context.Context, _ netip.Addr, size int, wait time.Duration) (bool, error) {
	c.mu.Lock()
	c.pings++
	lost := c.random.IntN(100) < c.loss+c.pingLoss || c.largest > 0 && size > c.largest
	c.mu.Unlock()
	if lost {
		return false, sleep.For(ctx, wait)
	}
	return true, nil
}

func (c *cable) dial(ctx context.Context, _ string) (net.Conn, error) {
	c.mu.Lock()
	took := c.connect
	if c.random.IntN(100) < c.loss {
		took += time.Second
	}
	c.mu.Unlock()
	near, _ := net.Pipe()
	return near, sleep.For(ctx, took)
}

// watching runs n1's watch. seen waits, and returns the codes that were shown at any moment.
func watching(t *testing.T, test func(c *cable, seen func(time.Duration) string)) {
	synctest.Test(t, func(t *testing.T) {
		members := membertest.New(t, "n1", "n2")
		members.Show(&state.State{Definition: membertest.Definition("n1", "n2"), DefinitionVersion: 1,
			Nodes: map[string]*state.Node{"n1": {Incarnation: 1}, "n2": {Incarnation: 1}}})
		own, c := members.Member("n1"), &cable{random: rand.New(rand.NewPCG(1, 2))}
		own.Go((&Watch{Member: own, Dial: c.dial, Meter: c}).Keep)
		time.Sleep(time.Minute)
		test(c, func(d time.Duration) (codes string) {
			for range d / time.Second {
				time.Sleep(time.Second)
				for _, r := range own.Concerns.All(own.View()) {
					if !strings.Contains(codes, r.Code) {
						codes += r.Code
					}
				}
			}
			return codes
		})
	})
}

// A switch port with a small MTU, and a cable that lost every fifth packet each way, were not shown.
func TestLastingLossIsShownUntilItEnds(t *testing.T) {
	for code, f := range map[string]fault{"path_drops_large": {largest: 1400}, "path_lossy": {loss: 36}} {
		watching(t, func(c *cable, seen func(time.Duration) string) {
			c.set(f)
			time.Sleep(90 * time.Second)
			for range 10 {
				if got := seen(20 * time.Second); got != code {
					t.Errorf("got %q, want %s", got, code)
				}
			}
			c.set(fault{})
			time.Sleep(30 * time.Second)
			if got := seen(time.Minute); got != "" {
				t.Errorf("after the repair: %s", got)
			}
		})
	}
}

// Most connections fail then, as on a path that carries nothing.
func TestHeavyLossIsShown(t *testing.T) {
	watching(t, func(c *cable, seen func(time.Duration) string) {
		c.set(fault{loss: 76, connect: 2 * time.Second})
		if got := seen(50 * time.Second); !strings.Contains(got, "path_lossy") {
			t.Errorf("got %q", got)
		}
	})
}

func TestLateConnectionsAreSlowOnlyWithoutLoss(t *testing.T) {
	for code, f := range map[string]fault{"path_slow": {connect: time.Second}, "path_lossy": {connect: time.Second, pingLoss: 60}} {
		watching(t, func(c *cable, seen func(time.Duration) string) {
			c.set(f)
			if got := seen(20 * time.Minute); got != code {
				t.Errorf("got %q, want %s", got, code)
			}
		})
	}
}

func TestOrdinaryDaysShowNoLoss(t *testing.T) {
	for name, f := range map[string]fault{"pings are not admitted": {pingLoss: 100}, "pings are rationed": {pingLoss: 50},
		"a little loss": {loss: 2}} {
		watching(t, func(c *cable, seen func(time.Duration) string) {
			if c.set(f); seen(20*time.Minute) != "" {
				t.Errorf("an alarm when %s", name)
			}
		})
	}
	watching(t, func(c *cable, seen func(time.Duration) string) {
		if c.mu.Lock(); c.pings > 20 {
			t.Errorf("%d pings in a quiet minute", c.pings)
		}
		c.mu.Unlock()
		c.set(fault{loss: 50})
		during := seen(20 * time.Second)
		if c.set(fault{}); during+seen(2*time.Minute) != "" {
			t.Error("an alarm for a short loss")
		}
	})
}
