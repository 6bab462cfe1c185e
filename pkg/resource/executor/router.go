package executor

import (
	"context"
	"fmt"
)

// A RouteAction is what the agent of an address's ROUTED_BY is asked to do. Its stop is never called.
type RouteAction string

// The actions.
const (
	RouteSet   RouteAction = "start"   // make the address lead to this node, wherever it leads now
	RouteCheck RouteAction = "monitor" // succeed if the platform says that it leads here
)

// A RouteSetter is an Executor of agents that can also call one to route an address. r is the result of RouterOf.
type RouteSetter interface {
	Route(ctx context.Context, r Resource, action RouteAction) error
}

// RouterOf returns the agent that routes an address, as a resource with the address's name.
func RouterOf(address Resource) (r Resource, ok bool) {
	if address.IP == nil || address.IP.Router == nil {
		return r, false
	}
	return Resource{Kind: KindOf(address.IP.Router), Name: address.Name, Group: address.Group, App: address.IP.Router, Routes: true}, true
}

// Route calls the agent of an address with ROUTED_BY.
func (x Registry) Route(ctx context.Context, address Resource, action RouteAction) error {
	r, _ := RouterOf(address)
	setter, ok := x[r.Kind].(RouteSetter)
	if !ok {
		return fmt.Errorf("this system cannot run the agent of address %s", address.Name)
	}
	return setter.Route(ctx, r, action)
}
