package ocf

import (
	"context"
	"fmt"
	"maps"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// Command returns the command for one action of an application's agent, for executors that order the actions
// themselves. It checks the parameters, but accepts promotable agents. A monitor is a recurring one, not a probe.
func (x *Applications) Command(ctx context.Context, r executor.Resource, action string) (executor.Command, error) {
	if r.App == nil {
		return executor.Command{}, errMissing
	}
	a, err := x.from.find(ctx, r)
	if err != nil {
		return executor.Command{}, fmt.Errorf("application %s: %w", r.Name, err)
	}
	params := maps.Clone(r.App.Params)
	if r.App.Promotable {
		delete(params, cluster.ParamRepMode) // it is for Holdfast, and only one of the agents knows it
	}
	if err := a.meta.Check(params); err != nil {
		return executor.Command{}, fmt.Errorf("application %s (%s): %w", r.Name, a.name, err)
	}
	return x.command(ctx, r, a, call{action: action, watching: action == "monitor"})
}

// Explain describes the outcome of an agent's action in a sentence. It returns nil if the action ended with 0.
func Explain(action string, o executor.Outcome) error { return explain(action, o) }
