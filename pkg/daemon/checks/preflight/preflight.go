package preflight

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/daemon/checks/readiness"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

const (
	rpcCheck   = "preflight"
	rpcInstall = "preflight-install"

	checkLimit = 15 * time.Second // for a node's own checks
	askLimit   = checkLimit + 3*time.Second
)

// A Preflight asks the nodes, and answers the other nodes.
type Preflight struct{ m *member.Member }

// A request asks a node to check a group of a definition that is not active.
type request struct {
	Definition *cluster.Definition `json:"definition"`
	Group      string              `json:"group"`
	Node       string              `json:"node"`
	// Probe has the node ask the network for the addresses. Two nodes that ask at once would answer each other.
	Probe bool `json:"probe,omitempty"`
}

// New begins to answer the other nodes.
func New(own *member.Member, executors executor.Registry) *Preflight {
	member.Serve(own, rpcCheck, func(ctx context.Context, _ string, q request) (report, error) {
		if q.Definition == nil || q.Definition.Group(q.Group) == nil {
			return report{}, errors.New("the request has no such group")
		}
		ctx, cancel := context.WithTimeout(ctx, checkLimit)
		defer cancel()
		r := checkNode(ctx, q, executors, readiness.Running(own.View(), own.Name()))
		return r, ctx.Err()
	})
	member.Serve(own, rpcInstall, func(ctx context.Context, _ string, files []string) (string, error) {
		return installCommand(ctx, own.Name(), files), nil
	})
	return &Preflight{own}
}

// Run checks the nodes of a group of d.
func (p *Preflight) Run(ctx context.Context, d *cluster.Definition, group string, staged bool) (api.Preflight, error) {
	g := d.Group(group)
	if g == nil {
		return api.Preflight{}, api.Errorf(api.CodeNotFound, "the definition has no resource group %q", group)
	}
	view := p.m.View()
	reports, unchecked := map[string]report{}, map[string]string{}
	var asked []string
	for _, node := range g.Nodes {
		switch n := view.Node(node); {
		case d.IsWitness(node):
		case n == nil, n.Incarnation == 0:
			unchecked[node] = "it has not joined the cluster yet"
		case !n.Alive() && node != p.m.Name():
			unchecked[node] = "it is down"
		default:
			asked = append(asked, node)
		}
	}
	var mu sync.Mutex
	var wg sync.WaitGroup
	failing := make([][]api.PreflightStep, len(asked))
	for i, node := range asked {
		wg.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, askLimit)
			defer cancel()
			failing[i] = p.tryConditions(ctx, d, g, node)
		})
		wg.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, askLimit)
			defer cancel()
			r, err := member.Ask[report](ctx, p.m, node, rpcCheck, request{Definition: d, Group: group, Node: node, Probe: i == 0})
			mu.Lock()
			defer mu.Unlock()
			if err == nil {
				reports[node] = r
			} else {
				unchecked[node] = member.PlainCause(err)
			}
		})
	}
	wg.Wait()
	c := comparison{group: g, reports: reports, install: func(node string, files []string) string {
		ctx, cancel := context.WithTimeout(ctx, checkLimit)
		defer cancel()
		command, _ := member.Ask[string](ctx, p.m, node, rpcInstall, files) // without an answer, the step has no command
		return command
	}}
	steps := c.steps()
	if onlyScriptsAndAddresses(d, g) && c.first(func(r report) bool { return r.Running }) == "" {
		startsNow := !staged && slices.ContainsFunc(g.Nodes, func(node string) bool { return view.Node(node).Up() })
		relax(steps, len(reports), startsNow)
	}
	return api.Preflight{Steps: append(steps, slices.Concat(failing...)...), Unchecked: unchecked}, ctx.Err()
}

func onlyScriptsAndAddresses(d *cluster.Definition, g *cluster.ResourceGroup) bool {
	return len(g.Applications) > 0 && len(g.FileSystems)+len(g.NFSExports) == 0 &&
		!slices.ContainsFunc(g.Applications, func(name string) bool { return d.ApplicationController(name).Agent != "" })
}

// relax turns steps into advice, unless the group would fail at once on every node. Scripts are often copied to the
// nodes after their group was defined.
func relax(steps []api.PreflightStep, nodes int, startsNow bool) {
	blocked := map[string]bool{}
	for _, s := range steps {
		if s.Blocks {
			blocked[s.Node] = true
		}
	}
	if startsNow && (blocked[""] || len(blocked) == nodes) {
		return
	}
	for i := range steps {
		steps[i].Blocks = steps[i].Unsafe
	}
}
