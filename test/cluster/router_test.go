package cluster

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/daemon"
	"github.com/holdfast-ha/holdfast/pkg/resource/linux"
)

var routerAddress = netip.MustParseAddr("10.1.0.254")

// A router simulates the machines' default gateway, and their interfaces, which probe it by ARP.
type router struct {
	mu       sync.Mutex
	ignored  map[string]bool // the machines that get no answer
	gap      time.Duration   // minimum time between answers
	answered time.Time
	asked    int

	equip func(machine string, o *daemon.Options) // if set, adds to a machine's options
}

// ignore replaces the list of the machines that get no answer.
func (g *router) ignore(names ...string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.ignored = map[string]bool{}
	for _, n := range names {
		g.ignored[n] = true
	}
}

func (g *router) limit(gap time.Duration) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.gap = gap
}

func (g *router) questions() int {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.asked
}

func (g *router) answers(machine string) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.asked++
	if g.ignored[machine] || time.Since(g.answered) < g.gap {
		return false
	}
	g.answered = time.Now()
	return true
}

// connect gives a machine an interface from which it can probe the router and the other machines. Without a router the
// machine has none.
func (g *router) connect(m *machine, o daemon.Options) daemon.Options {
	if g == nil {
		return o
	}
	address := func(name string) netip.Addr {
		return netip.MustParseAddr(fmt.Sprintf("10.1.0.%d", slices.Index(m.r.names, name)+1))
	}
	o.WatchLinks = func(context.Context) (<-chan linux.LinkEvent, error) {
		links := make(chan linux.LinkEvent, 1)
		links <- linux.LinkEvent{Interface: "eth0", Index: 2, Present: true, Up: true, Carrier: true,
			Addresses: []netip.Prefix{netip.PrefixFrom(address(m.name), 24)}}
		return links, nil
	}
	o.Gateways = func() map[string][]netip.Addr { return map[string][]netip.Addr{"eth0": {routerAddress}} }
	o.AskNeighbours = func(ctx context.Context, _ string, _ []netip.Prefix, targets []netip.Addr, wait time.Duration) (bool, error) {
		if slices.Contains(targets, routerAddress) && g.answers(m.name) || slices.ContainsFunc(m.r.others(m.name), func(n string) bool {
			return slices.Contains(targets, address(n)) && m.r.machines[n].isOn() && m.r.lan.Open(m.name, n)
		}) {
			return true, nil
		}
		select {
		case <-ctx.Done():
		case <-time.After(wait):
		}
		return false, nil
	}
	if g.equip != nil {
		g.equip(m.name, &o)
	}
	return o
}
