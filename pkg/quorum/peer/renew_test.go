package peer

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/quorum/identity"
	"github.com/holdfast-ha/holdfast/test/fake"
)

// numbered runs f on a cluster whose nodes refuse certificates with numbers below floors.
func numbered(t *testing.T, f func(c *cluster, floors map[string]*atomic.Uint64)) {
	synctest.Test(t, func(t *testing.T) {
		floors := map[string]*atomic.Uint64{}
		c := &cluster{t: t, lan: fake.NewLAN(), ids: identities(t, "n1", "n2", "n3"), peers: map[string]*Peer{}, members: map[string][]string{},
			heard: map[string]int{}}
		for n := range c.ids {
			floors[n], c.members[n] = &atomic.Uint64{}, c.lan.Host(n).Addresses(port)
		}
		for n := range c.ids {
			c.start(n, func(cfg *Config) { cfg.Floor = func(node string) uint64 { return floors[node].Load() } })
		}
		f(c, floors)
		c.close()
	})
}

// older counts a node's connections that were made with an older certificate of its own.
func older(p *Peer, number uint64) int {
	return len(p.conns.where(func(t *tracked) bool { return t.out && t.own < number }))
}

// When a node renews its certificate with calls in flight in both directions, every call is answered, the connections
// are replaced, and the old certificate is refused.
func TestRenewLosesNoCall(t *testing.T) {
	numbered(t, func(c *cluster, floors map[string]*atomic.Uint64) {
		release := make(chan struct{})
		for _, p := range c.peers {
			p.Handle("wait", func(ctx context.Context, from string, _ []byte) ([]byte, error) {
				select {
				case <-release:
				case <-ctx.Done():
				}
				return []byte(from), ctx.Err()
			})
		}
		answers := make(chan error, 2)
		for from, to := range map[string]string{"n1": "n2", "n3": "n1"} {
			go func() {
				got, err := c.call(from, to, "wait", nil, 20*time.Second)
				if err == nil && string(got) != from {
					err = fmt.Errorf("answer %q", got)
				}
				answers <- err
			}()
		}
		synctest.Wait()
		raft := c.peers["n1"].Listener(ProtoRaft)
		_, err := c.peers["n2"].Dial(context.Background(), "n1", ProtoRaft)
		if err != nil {
			t.Fatal(err)
		}
		in, err := raft.Accept()
		if err != nil {
			t.Fatal(err)
		}

		check := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		check(c.ids["n1"].Renew(7))
		renewed := make(chan error, 1)
		go func() { renewed <- c.peers["n1"].Renewed(context.Background()) }()
		time.Sleep(time.Second)
		c.mustCall("n1", "n2", "echo", "over the new connection")
		go func() { time.Sleep(5 * time.Second); close(release) }()
		check(<-renewed) // after the calls are answered
		if n := older(c.peers["n1"], 7); n != 0 {
			t.Errorf("%d connections with the old certificate are left", n)
		}
		floors["n1"].Store(7)
		for _, p := range c.peers {
			p.CheckCertificates()
		}
		for range 2 {
			check(<-answers)
		}
		time.Sleep(time.Second)
		c.mustCall("n3", "n1", "echo", "a")
		c.mustCall("n1", "n3", "echo", "b")
		for n, p := range c.peers {
			if left := p.conns.where(func(t *tracked) bool { return t.theirs < floors[t.node].Load() }); len(left) != 0 {
				t.Errorf("%s has %d connections to a void certificate", n, len(left))
			}
		}
		// For the other protocols, the dialling side has closed the connection, because the other end had presented the
		// old certificate.
		in.SetReadDeadline(time.Now().Add(time.Second))
		if _, err := in.Read(make([]byte, 1)); err == nil || errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("a raft connection to a void certificate is open: %v", err)
		}
		in.Close()
	})
}

// Voiding a certificate immediately closes its connections, and further attempts are refused and counted. The node's
// newer certificate is accepted, even by a node that has not seen it yet.
func TestVoidCertificates(t *testing.T) {
	numbered(t, func(c *cluster, floors map[string]*atomic.Uint64) {
		c.mustCall("n3", "n1", "echo", "a")
		floors["n3"].Store(5)
		c.peers["n1"].CheckCertificates()
		synctest.Wait()
		heard := c.heard["n1<n3"]
		_, err := c.call("n3", "n1", "echo", nil, 2*time.Second)
		if !errors.Is(err, ErrUnreachable) || !strings.Contains(err.Error(), "the certificate is void") {
			t.Errorf("a call under a void certificate: %v", err)
		}
		if by := c.peers["n3"].RefusedBy(); !slices.Equal(by, []string{"n1"}) || len(c.peers["n2"].RefusedBy()) > 0 {
			t.Errorf("n3 knows that %v refuse it", by)
		}
		if _, err := c.call("n1", "n3", "echo", nil, time.Second); !errors.Is(err, identity.ErrRevoked) {
			t.Errorf("a call of a node with a void certificate: %v", err)
		}
		if got := c.peers["n1"].Refused(); got.Void == 0 || got.Stranger != 0 || got.Unknown != 0 {
			t.Errorf("counted as %+v", got)
		}
		if c.heard["n1<n3"] != heard {
			t.Error("it was heard")
		}
		if err := c.ids["n3"].Renew(9); err != nil {
			t.Fatal(err)
		}
		c.mustCall("n3", "n1", "echo", "newer than the floor")
		if by := c.peers["n3"].RefusedBy(); len(by) > 0 {
			t.Errorf("n3 is let in again, and takes %v for nodes that refuse it", by)
		}
		c.remove("n3")
		if _, err := c.call("n3", "n1", "echo", nil, time.Second); err == nil {
			t.Error("a removed node is served")
		}
	})
}

// An attacker with a copy of a removed node's disk signs a certificate with a member's name and any number. Once the
// members' keys are listed, the attacker's connections are closed and refused, while members carry on.
func TestCAKeyAloneGrantsNoAccess(t *testing.T) {
	numbered(t, func(c *cluster, _ map[string]*atomic.Uint64) {
		forged, err := c.ids["n3"].As("n2", "n2")
		if err == nil {
			err = forged.Renew(1 << 40)
		}
		if err != nil {
			t.Fatal(err)
		}
		c.ids["thief"] = forged
		c.start("thief", nil)
		c.mustCall("n1", "n2", "echo", "a")
		if got, err := c.call("thief", "n1", "echo", []byte("b"), time.Second); err != nil || string(got) != "n2:b" {
			t.Fatalf("before the keys are listed: %q, %v", got, err)
		}
		c.remove("n3")
		ring := &identity.Keyring{At: 10, Keys: map[string]string{"n1": c.ids["n1"].KeyDigest(), "n2": c.ids["n2"].KeyDigest()}}
		for _, n := range []string{"n1", "n2"} {
			c.ids[n].FollowKeys(ring)
			c.peers[n].CheckCertificates()
		}
		synctest.Wait()
		if left := c.peers["n1"].conns.where(func(t *tracked) bool { return t.theirs == 1<<40 }); len(left) != 0 {
			t.Errorf("%d of his connections are open", len(left))
		}
		if _, err := c.call("thief", "n1", "echo", nil, time.Second); !errors.Is(err, ErrUnreachable) {
			t.Errorf("n1 serves him: %v", err)
		}
		if c.peers["n1"].Refused().Void == 0 {
			t.Error("he is not counted")
		}
		c.mustCall("n1", "n2", "echo", "a")
		c.mustCall("n2", "n1", "echo", "b")
	})
}

// Many refusals produce only one log line, so cheap traffic cannot fill the log.
func TestRefusalLoggingIsRateLimited(t *testing.T) {
	numbered(t, func(c *cluster, floors map[string]*atomic.Uint64) {
		r := &c.peers["n1"].refused
		for range 1000 {
			c.peers["n1"].refuse("10.0.0.1:1", fmt.Errorf("x: %w", identity.ErrRevoked))
			c.peers["n1"].refuse("10.0.0.1:1", net.ErrClosed)
		}
		if got := c.peers["n1"].Refused(); got.Void != 1000 || got.Unknown != 1000 || r.lines.kept != 999 {
			t.Errorf("%+v, %d kept back", got, r.lines.kept)
		}
	})
}
