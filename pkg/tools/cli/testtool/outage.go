package testtool

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
)

// An outageClient connects to addresses repeatedly, as the users of a service do, and records how long its calls go
// unanswered.

const (
	callEvery = 50 * time.Millisecond
	callLimit = 250 * time.Millisecond // on a local network; a lost packet is repeated by the next call
	// closedPort is used if no port was named. Nothing needs to listen there, because the refusal comes from the
	// machine that has the address.
	closedPort = "9"
)

type outageClient struct {
	targets []*outageTarget
	stop    context.CancelFunc
	calls   sync.WaitGroup
}

type outageTarget struct {
	name    string // as the report shows it
	address string // host:port

	mu    sync.Mutex
	since time.Time // of the last answer
	gaps  []gap
	heard bool
}

// A gap is a time without an answer.
type gap struct{ from, to time.Time }

// newOutageClient calls the service addresses of online groups, and the named addresses. A named host:port replaces the
// call to the service address with that host.
func newOutageClient(d *cluster.Definition, st *api.Status, named []string) (*outageClient, error) {
	c := &outageClient{}
	hosts := map[string]bool{}
	for _, n := range named {
		host, port, err := net.SplitHostPort(n)
		if err != nil || host == "" || port == "" {
			return nil, exit.Fail(exit.Incorrect, "CLIENT=%s: use an address with a port, for example 10.1.1.10:8080", n)
		}
		hosts[host] = true
		c.targets = append(c.targets, &outageTarget{name: n, address: n})
	}
	for i := range d.ResourceGroups {
		g := &d.ResourceGroups[i]
		if now := st.Group(g.Name); now == nil || len(now.OnlineOn()) == 0 {
			continue
		}
		for _, label := range g.ServiceIPs {
			ip := d.ServiceIP(label)
			if ip == nil || hosts[ip.Address] || ip.Site != "" { // an address of one site is silent while the group is in another
				continue
			}
			if _, err := netip.ParseAddr(ip.Address); err == nil {
				c.targets = append(c.targets, &outageTarget{name: label + " (" + ip.Address + ")", address: net.JoinHostPort(ip.Address, closedPort)})
			}
		}
	}
	return c, nil
}

func (c *outageClient) start(ctx context.Context) {
	ctx, c.stop = context.WithCancel(ctx)
	for _, t := range c.targets {
		t.since = time.Now()
		c.calls.Go(func() { t.call(ctx) })
	}
}

func (c *outageClient) end() {
	if c.stop != nil {
		c.stop()
		c.calls.Wait()
	}
}

func (t *outageTarget) call(ctx context.Context) {
	dialer := net.Dialer{Timeout: callLimit}
	tick := time.NewTicker(callEvery)
	defer tick.Stop()
	for {
		conn, err := dialer.DialContext(ctx, "tcp", t.address)
		if err == nil {
			_ = conn.Close()
		}
		if ctx.Err() != nil {
			return
		}
		// An explicit port probes an application, so a refusal is an outage.
		if err == nil || errors.Is(err, syscall.ECONNREFUSED) && strings.HasSuffix(t.address, ":"+closedPort) {
			t.answered(time.Now())
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
	}
}

func (t *outageTarget) answered(now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if now.Sub(t.since) > 2*callEvery && t.heard {
		t.gaps = append(t.gaps, gap{t.since, now})
	}
	t.since, t.heard = now, true
}

// longest returns the longest gap that ended after the given time or is still open, and whether it is still open.
func (t *outageTarget) longest(after, now time.Time) (length time.Duration, open bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, g := range t.gaps {
		if g.to.After(after) {
			length = max(length, g.to.Sub(g.from))
		}
	}
	if quiet := now.Sub(t.since); quiet > callLimit+2*callEvery {
		return max(length, quiet), true
	}
	return length, false
}

// An Outage is how long a client had no answer.
type Outage struct {
	Address string  `json:"address"`
	Seconds float64 `json:"seconds"`
	// Open means that there was still no answer at the end.
	Open bool `json:"open,omitempty"`
}

// outages lists the outages since a given time, longest first. Addresses that never answered measure nothing and are
// omitted.
func (c *outageClient) outages(after time.Time) []Outage {
	var out []Outage
	now := time.Now()
	for _, t := range c.targets {
		t.mu.Lock()
		heard := t.heard
		t.mu.Unlock()
		if length, open := t.longest(after, now); heard && length > 0 {
			out = append(out, Outage{Address: t.name, Seconds: length.Seconds(), Open: open})
		}
	}
	slices.SortStableFunc(out, func(a, b Outage) int {
		if a.Seconds > b.Seconds {
			return -1
		}
		return 1
	})
	return out
}

// deaf lists the addresses that have never answered.
func (c *outageClient) deaf() []string {
	var out []string
	for _, t := range c.targets {
		t.mu.Lock()
		if !t.heard {
			out = append(out, t.name)
		}
		t.mu.Unlock()
	}
	return out
}
