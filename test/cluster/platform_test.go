package cluster

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

const (
	routeAgent = "ocf:heartbeat:route"
	// A call takes apiTakes. While the API is away it fails after apiTimeout, and while it is late it acts after apiLate.
	apiTakes, apiTimeout, apiLate = 300 * time.Millisecond, 5 * time.Second, 20 * time.Second
)

var errNoAPI = errors.New("could not connect to the endpoint")

// A platform is a stand-in for a cloud's table of routes and its API. It does not know which caller is right.
type platform struct {
	away, late atomic.Bool
	lies       atomic.Bool // it accepts a change, and does nothing
	calls      atomic.Int32
	blind      atomic.Bool // its monitor sees only the node, as that of gcp-vpc-move-route does

	mu     sync.Mutex
	routes map[string]string // the node, by the name of the address
}

func (p *platform) leadsTo(address string) string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.routes[address]
}

func (p *platform) set(address, node string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.routes == nil {
		p.routes = map[string]string{}
	}
	p.routes[address] = node
}

// A routingAgent is an ocfAgent that can also stand in for an agent such as aws-vpc-move-ip.
type routingAgent struct {
	*ocfAgent
	h *hand
}

func (a routingAgent) Route(ctx context.Context, r executor.Resource, action executor.RouteAction) error {
	p, node := a.h.p, a.h.p.m.name
	api := &p.m.r.platform
	api.calls.Add(1)
	if err := a.h.pass(ctx, "route", r); err != nil {
		return err
	}
	if api.blind.Load() && action == executor.RouteCheck {
		return nil
	}
	if api.away.Load() {
		return errors.Join(p.sleep(ctx, apiTimeout), errNoAPI)
	}
	if err := p.sleep(ctx, apiTakes); err != nil || api.leadsTo(r.Name) == node {
		return err
	}
	if action == executor.RouteCheck {
		return errors.New("not running")
	}
	if api.lies.Load() {
		return nil
	}
	if !api.late.Load() {
		api.set(r.Name, node)
		return nil
	}
	go func() { // the request has left, so it outlives its caller
		if sleep.For(p.m.r.t.Context(), apiLate) == nil {
			api.set(r.Name, node)
		}
	}()
	return p.sleep(ctx, apiLate+apiTakes)
}
