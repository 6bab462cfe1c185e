package routes

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/daemon/advice"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

const (
	rpcLook   = "routes-look"
	lookLimit = advice.RouteLookLimit - time.Second
)

var errSlow = errors.New("its monitor has not answered within " + lookLimit.String())

// LookBefore is for a move that stops a service which clients can reach. The holders ask their platform, and the next
// nodes look at their probe ports. A node that does not answer has no objection.
func (rt *Routes) LookBefore(ctx context.Context, steps []concern.Step) concern.Board {
	groups := map[string][]string{}
	for _, s := range steps {
		if s.From != "" && s.To != "" {
			groups[s.From], groups[s.To] = append(groups[s.From], s.Group), append(groups[s.To], s.Group)
		}
	}
	return rt.Look(ctx, groups)
}

// Look is like LookBefore. groups lists by node those that would leave or come.
func (rt *Routes) Look(ctx context.Context, groups map[string][]string) (found concern.Board) {
	view := rt.View()
	var names, nodes []string
	for node, list := range groups {
		for _, name := range list {
			g := view.Definition.Group(name)
			if held := view.Instance(name, node).Held; held && ledLastTo(view, name, node) || !held && g != nil && g.ProbePort != 0 {
				names, nodes = append(names, name), append(nodes, node)
			}
		}
	}
	if len(names) == 0 {
		return nil
	}
	slices.Sort(names)
	slices.Sort(nodes)
	nodes = slices.DeleteFunc(slices.Compact(nodes), func(node string) bool { return !view.Node(node).Alive() })
	ctx, cancel := context.WithTimeout(ctx, advice.RouteLookLimit)
	defer cancel()
	answers, _ := member.AskAll[concern.Board](ctx, rt.Member, nodes, rpcLook, slices.Compact(names))
	for _, node := range nodes {
		found = append(found, answers[node]...)
	}
	return found
}

func (rt *Routes) serveLook(ctx context.Context, _ string, groups []string) (found concern.Board, _ error) {
	ctx, cancel := context.WithTimeout(ctx, lookLimit)
	defer cancel()
	view := rt.View()
	var all sync.WaitGroup
	var mu sync.Mutex
	add := func(c problem.Cause) {
		mu.Lock()
		defer mu.Unlock()
		found = append(found, concern.Raised{Concern: concern.Of(c), Node: rt.Name()})
	}
	for _, name := range groups {
		g := view.Definition.Group(name)
		if g != nil && rt.isTaken(view, g) {
			add(rt.portCause(problem.ProbePortTaken, name, g.ProbePort))
		}
		if view.Instance(name, rt.Name()).State != state.Online || view.Group(name).Suspended {
			continue
		}
		for _, s := range view.Definition.RoutedByAgent(g, rt.Name()) {
			r := addressOf(name, s)
			all.Go(func() {
				err := rt.needs.Executors.Route(ctx, r, executor.RouteCheck)
				if err == nil {
					return
				} else if ctx.Err() != nil {
					err = errSlow
				}
				add(rt.causeOf(r, problem.RouteUnknown, err.Error()))
				rt.doubt(key{name, s.Name})
			})
		}
	}
	all.Wait()
	return found, nil
}

// doubt makes a job check its route now, so that the status shows what a look has found.
func (rt *Routes) doubt(k key) {
	rt.mu.Lock()
	defer rt.mu.Unlock()
	if j := rt.jobs[k]; j != nil {
		select {
		case j.doubted <- struct{}{}:
		default:
		}
	}
}
