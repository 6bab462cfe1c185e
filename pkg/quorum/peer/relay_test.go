package peer

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/test/fake"
)

// withRelays runs a test in fake time with members that may relay for one another.
func withRelays(t *testing.T, f func(t *testing.T, c *cluster)) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, fake.NewLAN(), "n1", "n2", "n3")
		defer c.close()
		for _, p := range c.peers {
			p.SetRelays([]string{"n1", "n2", "n3"})
		}
		f(t, c)
	})
}

func (c *cluster) wayTo(from, to string) string {
	c.peers[from].mu.Lock()
	defer c.peers[from].mu.Unlock()
	return c.peers[from].good[to]
}

// passed counts the connections that a member is currently relaying.
func (c *cluster) passed(by string) int {
	r := &c.peers[by].relays
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.all
}

// Two members whose direct path is cut talk through the third, under their own names. They talk directly again once the
// path is restored.
func TestRelay(t *testing.T) {
	withRelays(t, func(t *testing.T, c *cluster) {
		c.mustCall("n1", "n2", "echo", "a")
		c.lan.Cut("n1", "n2")
		start := time.Now()
		for {
			got, err := c.call("n1", "n2", "echo", []byte("b"), 250*time.Millisecond)
			if err == nil {
				if string(got) != "n1:b" {
					t.Errorf("the other side took the caller for another: %q", got)
				}
				break
			}
			if time.Since(start) > time.Second {
				t.Fatal(err)
			}
		}
		if took := time.Since(start); took > 500*time.Millisecond {
			t.Errorf("the way through n3 took %v", took)
		}
		if way := c.wayTo("n1", "n2"); way != viaRelay+"n3" {
			t.Errorf("n2 is reached %q", way)
		}
		big := bytes.Repeat([]byte("x"), MaxFrame-100)
		if got, err := c.call("n2", "n1", "echo", big, 2*time.Second); err != nil || len(got) != len(big)+3 {
			t.Errorf("the other way round: %d bytes, %v", len(got), err)
		}

		// Streams of the log too.
		l := c.peers["n2"].Listener(ProtoRaft)
		conn, err := c.peers["n1"].Dial(context.Background(), "n2", ProtoRaft)
		if err != nil {
			t.Fatal(err)
		}
		far, err := l.Accept()
		if err != nil || PeerOf(far) != "n1" || PeerOf(conn) != "n2" {
			t.Fatalf("%q and %q, %v", PeerOf(far), PeerOf(conn), err)
		}

		c.lan.Heal()
		time.Sleep(3 * lookDirect)
		if way := c.wayTo("n1", "n2"); strings.HasPrefix(way, viaRelay) {
			t.Errorf("after the heal n2 is reached %q", way)
		}
		if _, err := far.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
			t.Errorf("the stream through n3 was not closed: %v", err)
		}
		c.mustCall("n1", "n2", "echo", "c")
		if n := c.passed("n3"); n != 0 {
			t.Errorf("n3 still passes on %d connections", n)
		}
	})
}

// A relay that hangs or dies in its handshake must not keep a caller from a node that has come back.
func TestSilentRelayDoesNotDelayDirectWay(t *testing.T) {
	withRelays(t, func(t *testing.T, c *cluster) {
		over := make(chan struct{})
		defer close(over)
		c.peers["n3"].server.GetConfigForClient = func(*tls.ClientHelloInfo) (*tls.Config, error) {
			<-over
			return nil, io.EOF
		}
		c.lan.Cut("n1", "n2")
		time.AfterFunc(2*connectTimeout, func() { c.lan.Heal() })
		if _, err := c.call("n1", "n2", "echo", nil, 4*connectTimeout); err != nil {
			t.Error(err)
		}
	})
}

// If no member reaches the node either, it counts as unreachable.
func TestNoRelay(t *testing.T) {
	withRelays(t, func(t *testing.T, c *cluster) {
		c.lan.Cut("n2", "n3")
		if _, err := c.call("n3", "n2", "echo", nil, 2*time.Second); err != nil {
			t.Errorf("the call through n1: %v", err)
		}
		c.lan.Isolate("n2")
		time.Sleep(5 * time.Second)
		if _, err := c.call("n3", "n2", "echo", nil, time.Second); err == nil {
			t.Error("a node that nobody reaches has answered")
		}
	})
}

// A relay only connects members to members, and stops when their membership ends.
func TestRelayRefusesRemovedMembers(t *testing.T) {
	withRelays(t, func(t *testing.T, c *cluster) {
		c.lan.Cut("n1", "n2")
		if _, err := c.call("n1", "n2", "echo", nil, 2*time.Second); err != nil {
			t.Fatal(err)
		}
		c.mu.Lock()
		c.stale = map[string]map[string][]string{"n1": {"n1": c.members["n1"], "n2": c.members["n2"], "n3": c.members["n3"]}}
		c.mu.Unlock()
		c.remove("n2")
		if _, err := c.call("n1", "n2", "echo", nil, 2*time.Second); err == nil {
			t.Error("a removed node was reached through another one")
		}
		n3 := c.peers["n3"]
		n3.conns.mu.Lock()
		defer n3.conns.mu.Unlock()
		for conn := range n3.conns.conns {
			if conn.node == "n2" {
				t.Error("n3 still has a connection with the removed node")
			}
		}
	})
}

// A dead daemon's refusal reaches the caller at once, even if the relay is silent.
func TestRefusalDoesNotWaitForRelays(t *testing.T) {
	withRelays(t, func(t *testing.T, c *cluster) {
		c.lan.Host("n2").CloseAll()
		c.lan.Host("n3").PowerOff()
		for range 20 {
			start := time.Now()
			_, _, err := c.peers["n1"].dial(context.Background(), "n2", ProtoPeer)
			if !errors.Is(err, syscall.ECONNREFUSED) || time.Since(start) > 0 || strings.Contains(err.Error(), viaRelay) {
				t.Fatalf("after %v: %v", time.Since(start), err)
			}
			time.Sleep(100 * time.Millisecond)
		}
	})
}

func TestRelayLeadsRoundFirewallThatRejects(t *testing.T) {
	withRelays(t, func(t *testing.T, c *cluster) {
		c.lan.Reject("n1", "n2")
		if _, err := c.call("n1", "n2", "echo", nil, 2*firstBackoff); err != nil {
			t.Fatal(err)
		}
		if _, way, err := c.peers["n1"].dial(context.Background(), "n2", ProtoRaft); way != viaRelay+"n3" {
			t.Errorf("the log reaches n2 %q: %v", way, err)
		}

		c.lan.Heal()
		time.Sleep(3 * lookDirect)
		c.mustCall("n1", "n2", "echo", "a")
		if n := c.passed("n3"); n != 0 {
			t.Errorf("after the repair n3 still passes on %d connections", n)
		}
	})
}

// The order of two goroutines decided this once in some hundred rounds.
func TestKnownRelayIsAskedHoweverSoonTheRejectionComes(t *testing.T) {
	rejects := func(context.Context) (net.Conn, string, error) { return nil, "", syscall.ECONNREFUSED }
	relays := func(context.Context) (net.Conn, string, error) { return nil, viaRelay + "n3", nil }
	for round := range 100_000 {
		if _, way, err := raceWays(t.Context(), rejects, relays, 0, func() {}); way != viaRelay+"n3" {
			t.Fatalf("round %d: %v", round, err)
		}
	}
}

func TestDaemonThatDiesBehindFirewallRefuses(t *testing.T) {
	withRelays(t, func(t *testing.T, c *cluster) {
		c.lan.Reject("n1", "n2")
		c.mustCall("n1", "n2", "echo", "a")
		c.lan.Host("n2").CloseAll()
		start := time.Now()
		if _, _, err := c.peers["n1"].dial(context.Background(), "n2", ProtoPeer); !errors.Is(err, syscall.ECONNREFUSED) || time.Since(start) > 0 {
			t.Errorf("after %v: %v", time.Since(start), err)
		}
	})
}

// A node that is down puts little load on the relays. They are asked less and less often, however many callers want to
// reach it.
func TestRelayAttemptsToDeadNodeBackOff(t *testing.T) {
	t.Run("machine", func(t *testing.T) { expectBackoff(t, (*fake.Host).PowerOff) })
	t.Run("daemon", func(t *testing.T) { expectBackoff(t, (*fake.Host).CloseAll) })
}

func expectBackoff(t *testing.T, kill func(*fake.Host)) {
	withRelays(t, func(t *testing.T, c *cluster) {
		c.mustCall("n1", "n2", "echo", "a")
		var asked atomic.Int32
		server := c.peers["n3"].server
		today := server.GetConfigForClient
		server.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
			if slices.Contains(hello.SupportedProtos, protoRelay) {
				asked.Add(1)
			}
			return today(hello)
		}
		kill(c.lan.Host("n2"))
		for range 100 {
			go func() { _, _ = c.peers["n1"].Dial(context.Background(), "n2", ProtoRaft) }()
			_, _ = c.call("n1", "n2", "echo", nil, 100*time.Millisecond)
			time.Sleep(200 * time.Millisecond)
		}
		if n := asked.Load(); n == 0 || n > 12 {
			t.Errorf("in 30 s a relay was asked %d times", n)
		}
	})
}
