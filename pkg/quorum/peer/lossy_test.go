package peer

import (
	"bytes"
	"context"
	"maps"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// A carrier takes the datagrams of n1 and n2, whose connections pass nothing any more.
type carrier struct {
	*cluster
	lossy    atomic.Bool
	served   atomic.Int32 // calls of "count"
	doubts   atomic.Int32
	measured atomic.Int64 // the round trip of single packets

	lock  sync.Mutex
	ends  map[string]*Peer
	sent  map[string][][]byte // by receiver
	spoil func(to string, packet []byte) []byte
}

func (c *carrier) Loses(string) bool { return c.lossy.Load() }

func (c *carrier) Doubt(string) { c.doubts.Add(1) }

func (c *carrier) RoundTrip(string) (time.Duration, bool) {
	took := time.Duration(c.measured.Load())
	return took, took != 0
}

func (c *carrier) Send(node string, packet []byte) bool {
	c.lock.Lock()
	defer c.lock.Unlock()
	if c.sent[node] = append(c.sent[node], packet); c.spoil != nil {
		packet = c.spoil(node, bytes.Clone(packet))
	}
	go c.ends[node].ReceiveDatagram(packet)
	return true
}

// spoilWith changes all further packets, and returns those that were sent so far.
func (c *carrier) spoilWith(f func(to string, packet []byte) []byte) map[string][][]byte {
	synctest.Wait()
	c.lock.Lock()
	defer c.lock.Unlock()
	c.spoil = f
	return maps.Clone(c.sent)
}

func (c *carrier) restart(node string, change func(*Config)) {
	_ = c.peers[node].Close()
	p := c.start(node, func(cfg *Config) {
		if cfg.Ways = c; change != nil {
			change(cfg)
		}
	})
	p.SetQuick("count")
	p.Handle("count", func(context.Context, string, []byte) ([]byte, error) {
		return []byte(strconv.Itoa(int(c.served.Add(1)))), nil
	})
	c.lock.Lock()
	defer c.lock.Unlock()
	c.ends[node] = p
}

// count returns n2's answer, or "".
func (c *carrier) count() string {
	answer, _ := c.call("n1", "n2", "count", nil, 600*time.Millisecond)
	return string(answer)
}

func withStalledConnections(t *testing.T, test func(t *testing.T, c *carrier)) {
	onLAN(t, nil, func(t *testing.T, nodes *cluster) {
		c := &carrier{cluster: nodes, ends: map[string]*Peer{}, sent: map[string][][]byte{}}
		c.lossy.Store(true)
		c.restart("n1", nil)
		c.restart("n2", nil)
		if got := c.count(); got != "1" || len(c.spoilWith(nil)) > 0 {
			t.Fatalf("a connection that works needs no datagram: the answer is %q", got)
		}
		c.lan.Cut("n1", "n2")
		if got := c.count(); got != "2" {
			t.Fatalf("the answer by datagram is %q", got)
		}
		test(t, c)
	})
}

func TestQuickCallsCrossLossyLink(t *testing.T) {
	withStalledConnections(t, func(t *testing.T, c *carrier) {
		sent := map[string]int{}
		c.spoilWith(func(to string, packet []byte) []byte {
			if sent[to]++; sent[to]%2 == 1 {
				return nil
			}
			return packet
		})
		for want := 3; want < 40; want++ { // for longer than a ticket lasts
			if got := c.count(); got != strconv.Itoa(want) {
				t.Fatalf("call %d got the answer %q", want, got)
			}
		}
	})
}

func TestInsistentCallOutlastsManyLosses(t *testing.T) {
	withStalledConnections(t, func(t *testing.T, c *carrier) {
		for _, methods := range [][]string{nil, {"count"}} {
			c.peers["n1"].SetInsistent(methods...)
			c.spoilWith(func(string, []byte) []byte { return nil })
			answered := make(chan bool)
			go func() {
				_, err := c.call("n1", "n2", "count", nil, 3*time.Second)
				answered <- err == nil
			}()
			time.Sleep(2 * time.Second)
			if c.spoilWith(nil); <-answered != (methods != nil) {
				t.Errorf("the wrong outcome with the insistent methods %v", methods)
			}
		}
	})
}

func TestInsistentCallsUseDatagramsOnlyIfSmallAndNeeded(t *testing.T) {
	withStalledConnections(t, func(t *testing.T, c *carrier) {
		c.peers["n1"].SetInsistent("count")
		for size, want := range map[int]bool{mostInsistent: true, mostInsistent + 1: false} {
			if _, err := c.call("n1", "n2", "count", make([]byte, size), time.Second); (err == nil) != want {
				t.Errorf("a request of %d bytes: %v", size, err)
			}
		}
		if c.lossy.Store(false); c.count() != "" || c.peers["n1"].ByDatagram("n2") {
			t.Error("datagrams go on after the loss")
		}
	})
}

// A connection's answer that has waited for lost packets made elections take seconds.
func TestSinglePacketsOverruleAConnectionsRoundTrip(t *testing.T) {
	withStalledConnections(t, func(t *testing.T, c *carrier) {
		p := c.peers["n1"]
		time.Sleep(p.cfg.StallTimeout / 2)
		if p.trips.record("n2", time.Second); p.RoundTrip("n2") != time.Second || c.doubts.Load() == 0 {
			t.Errorf("without other figures the round trip is %v, after %d doubts", p.RoundTrip("n2"), c.doubts.Load())
		}
		if c.measured.Store(int64(60 * time.Millisecond)); p.RoundTrip("n2") != 60*time.Millisecond {
			t.Errorf("the round trip is %v", p.RoundTrip("n2"))
		}
	})
}

// The patience with a lossy way must not keep a node from finding a relay around a cut.
func TestLossyWayThatIsCutIsLeft(t *testing.T) {
	withStalledConnections(t, func(t *testing.T, c *carrier) {
		if p := c.peers["n1"]; !p.ByDatagram("n2") || p.ByDatagram("n3") {
			t.Error("only n2 is known to take datagrams")
		}
		c.spoilWith(func(string, []byte) []byte { return nil })
		c.lossy.Store(false) // as the table says of a cut
		for _, p := range c.peers {
			p.SetRelays([]string{"n1", "n2", "n3"})
		}
		for began := time.Now(); c.count() == ""; {
			if time.Since(began) > time.Second {
				t.Fatal("no call goes through n3")
			}
		}
	})
}

// An old confirmation would let a deposed leader grant a lease.
func TestRecordedDatagramAnswersNoLaterCall(t *testing.T) {
	withStalledConnections(t, func(t *testing.T, c *carrier) {
		old := c.spoilWith(nil)["n1"]
		c.spoilWith(func(to string, packet []byte) []byte {
			if to == "n1" {
				return old[len(old)-1]
			}
			return packet
		})
		if got := c.count(); got != "" {
			t.Errorf("the answer is %q", got)
		}
	})
}

// Old requests would renew the lease of a dead node, and so hold back the takeover.
func TestRecordedDatagramIsNoSignOfLife(t *testing.T) {
	withStalledConnections(t, func(t *testing.T, c *carrier) {
		heard := func() int {
			c.mu.Lock()
			defer c.mu.Unlock()
			return c.heard["n2<n1"] + c.heard["n1<n2"]
		}
		old, before := c.spoilWith(nil), heard()
		for second := range 10 {
			if second == 8 {
				c.restart("n2", nil)
			}
			for _, packet := range slices.Concat(old["n1"], old["n2"]) {
				c.Send("n1", packet)
				c.Send("n2", packet)
			}
			time.Sleep(time.Second)
		}
		if c.served.Load() != 2 || heard() != before {
			t.Errorf("%d calls were served, and the nodes heard %d more", c.served.Load(), heard()-before)
		}
	})
}

func TestChangedDatagramIsRefused(t *testing.T) {
	withStalledConnections(t, func(t *testing.T, c *carrier) {
		packet := c.spoilWith(nil)["n2"][0]
		for i := range packet {
			changed := bytes.Clone(packet)
			changed[i] ^= 0x40
			if receive := c.peers["n2"].datagrams.Receive; receive(changed) == nil || receive(packet[:i]) == nil {
				t.Errorf("accepted with a change or an end at byte %d", i)
			}
		}
	})
}

func TestDatagramsServeNoOtherCalls(t *testing.T) {
	for name, change := range map[string]func(*carrier){
		"no loss is measured":        func(c *carrier) { c.lossy.Store(false) },
		"connections stay dead":      func(*carrier) { time.Sleep(bridgeFor) },
		"not quick for the caller":   func(c *carrier) { c.peers["n1"].SetQuick() },
		"not quick for the receiver": func(c *carrier) { c.peers["n2"].SetQuick() },
		"the caller was removed":     func(c *carrier) { c.remove("n1") },
		"another epoch":              func(c *carrier) { c.restart("n2", func(cfg *Config) { cfg.Epoch = 2 }) },
		"a void certificate": func(c *carrier) {
			c.restart("n2", func(cfg *Config) { cfg.Floor = func(string) uint64 { return 1 } })
		},
		"another cluster": func(c *carrier) {
			c.restart("n1", func(cfg *Config) { cfg.Identity = identities(c.t, "n1")["n1"] })
		},
		"another member's certificate": func(c *carrier) {
			_ = c.peers["n3"].Close()
			c.ids["n3"].Node = "n1"
			c.restart("n1", func(cfg *Config) { cfg.Identity = c.ids["n3"] })
		},
	} {
		t.Run(name, func(t *testing.T) {
			withStalledConnections(t, func(t *testing.T, c *carrier) {
				change(c)
				if got := c.count(); got != "" || c.served.Load() != 2 {
					t.Errorf("the answer is %q, and %d calls were served", got, c.served.Load())
				}
			})
		})
	}
}
