package resources

import (
	"context"
	"fmt"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// Routes keeps telling the platform where the groups of this node are. Its calls never outlast what they are about.
type Routes interface {
	// Arrived is told of an address with ROUTED_BY that is up. It does not wait.
	Arrived(address executor.Resource)
	// Withdraw ends the work on one address, or with "" on all of the group, and waits for that.
	Withdraw(group, label string)
}

// SetRoute calls the agent of an address with ROUTED_BY once. It is for a start without a daemon.
func (wk *Worker) SetRoute(ctx context.Context, address executor.Resource) error {
	return wk.needs.Executors.Route(ctx, address, executor.RouteSet)
}

// withdraw makes sure that no call of an agent can configure the address again after its release.
func (wk *Worker) withdraw(address executor.Resource) error {
	if address.Kind != executor.KindServiceIP || wk.needs.Routes == nil {
		return nil
	}
	wk.needs.Routes.Withdraw(address.Group, address.Name)
	if len(wk.needs.Runner.Unfinished(executor.ScopeOf(address))) > 0 && address.IP.Routed {
		return fmt.Errorf("the agent that routes address %s %w", address.Name, executor.ErrStuck)
	}
	return nil
}

// OpenProbePort is the last step of a start. A failure is no reason to stop the group: the port is tried again.
func (wk *Worker) OpenProbePort(ctx context.Context, t Target) error {
	if g := t.Definition.Group(t.Group); g != nil && g.ProbePort != 0 && wk.needs.Ports != nil {
		return wk.needs.Ports.Set(ctx, t.Group, g.ProbePort)
	}
	return nil
}

// CloseProbePort is the first step of a release. The release goes on after a failure, because the port guards no data.
func (wk *Worker) CloseProbePort(ctx context.Context, group string) error {
	if wk.needs.Routes != nil {
		wk.needs.Routes.Withdraw(group, "")
	}
	if wk.needs.Ports == nil {
		return nil
	}
	return wk.needs.Ports.Set(ctx, group, 0)
}
