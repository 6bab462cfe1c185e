package lab

import (
	"context"
	"errors"
	"time"
)

// CloudAPIPort is where the router of a cloud lab offers its API to the nodes.
const CloudAPIPort = 7000

// An APIState says how the router's API treats the calls that arrive from now on.
type APIState string

// The states of the API.
const (
	APIWorking APIState = "working"
	APIAway    APIState = "away"   // each call fails at once
	APISilent  APIState = "silent" // no call is answered or carried out
	APISlow    APIState = "slow"   // a call takes effect at once, and is answered after the delay
	APILate    APIState = "late"   // a change takes effect after the delay, even if its caller is gone by then
)

// The kinds of the router's events. Their Detail is the address.
const (
	EventRouteAsked = "route_asked" // the API has accepted a change from the node
	EventRoute      = "route"       // the address now leads to the node
)

// A Balancer sends an address to the nodes whose port answers.
type Balancer struct {
	Port int  `json:"port"`
	HTTP bool `json:"http,omitempty"` // the answer must have status 200; otherwise a connection is enough
}

// CloudStatus is the state of the router.
type CloudStatus struct {
	API    APIState            `json:"api"`
	Routes map[string][]string `json:"routes"` // the nodes to which each address leads
}

// Prefix is the prefix length of the nodes' addresses.
func (c *Config) Prefix() int {
	if c.HostPrefix {
		return 32
	}
	return 24
}

// validateCloud keeps a cloud to the shapes in which all traffic passes the router.
func (c *Config) validateCloud() error {
	switch {
	case c.HostPrefix && !c.Cloud:
		return errors.New("--host-prefix needs --cloud")
	case c.Cloud && (c.Ports() > 1 || c.NoGateway || c.System == "aix"):
		return errors.New("--cloud needs Linux nodes with one interface and a gateway")
	case c.Cloud && len(c.Sites) > 0 && !c.SiteSubnets:
		return errors.New("--cloud with sites needs --site-subnets")
	}
	return nil
}

// Route sends an address to a node, as somebody at the cloud's console would. Without a node it removes the route.
func (l *Lab) Route(ctx context.Context, address, node string) error {
	return l.order(ctx, Request{Op: OpRoute, What: address, Node: node})
}

// Balance puts an address behind a load balancer, which probes all nodes.
func (l *Lab) Balance(ctx context.Context, address string, b Balancer) error {
	return l.order(ctx, Request{Op: OpBalance, What: address, Balancer: &b})
}

// SetAPI changes the state of the router's API. Only APISlow and APILate have a delay.
func (l *Lab) SetAPI(ctx context.Context, state APIState, delay time.Duration) error {
	return l.order(ctx, Request{Op: OpAPI, What: string(state), Delay: &delay})
}
