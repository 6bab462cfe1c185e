package evidence

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/verify"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

const (
	rpcFacts = "evidence-facts"
	rpcClear = "evidence-clear"

	answerLimit = 2 * time.Second // the nodes answer from memory
)

// Facts returns what this node has seen itself.
func (e *Evidence) Facts() []api.Fact {
	view := e.View()
	if view.Definition == nil || e.Stopped() != nil {
		return nil
	}
	out := e.votes(view)
	e.mu.Lock()
	defer e.mu.Unlock()
	for k, f := range e.facts {
		out = append(out, f.shown(k, view.Definition, e.Name(), e.Wall()))
	}
	return out
}

func (e *Evidence) serveFacts(_ context.Context, _ string, q api.EvidenceQuery) ([]api.Fact, error) {
	return slices.DeleteFunc(e.Facts(), func(f api.Fact) bool { return q.Group != "" && f.Group != q.Group }), nil
}

// Ask answers api.CallEvidence.
func (e *Evidence) Ask(ctx context.Context, _ api.Caller, q api.EvidenceQuery) (api.Evidence, error) {
	view := e.View()
	if q.Group != "" && view.Groups[q.Group] == nil {
		return api.Evidence{}, api.Errorf(api.CodeNotFound, "there is no resource group %q", q.Group)
	}
	ctx, cancel := context.WithTimeout(ctx, answerLimit)
	defer cancel()
	out := api.Evidence{Facts: []api.Fact{}, Silent: map[string]string{}}
	var mu sync.Mutex
	var all sync.WaitGroup
	for _, node := range e.alive(view) {
		all.Go(func() {
			facts, err := member.Ask[[]api.Fact](ctx, e.Member, node, rpcFacts, q)
			mu.Lock()
			defer mu.Unlock()
			if out.Facts = append(out.Facts, facts...); err != nil {
				out.Silent[node] = member.PlainCause(err)
			}
		})
	}
	all.Wait()
	for i := range out.Facts {
		if f := &out.Facts[i]; f.State != api.FactUnknown {
			f.Seen = e.Wall().Add(-time.Duration(f.AgeSeconds * float64(time.Second)))
		}
	}
	slices.SortFunc(out.Facts, func(a, b api.Fact) int {
		return cmp.Or(cmp.Compare(a.Group, b.Group), cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Node, b.Node))
	})
	return out, nil
}

func (e *Evidence) alive(view *state.State) []string {
	return slices.DeleteFunc(view.NodeNames(), func(node string) bool { return node != e.Name() && !view.Node(node).Alive() })
}

// Findings returns what a verification lists for this node.
func (e *Evidence) Findings() (out []verify.EvidenceFinding) {
	if e.Stopped() != nil {
		return nil
	}
	d := e.View().Definition
	e.mu.Lock()
	defer e.mu.Unlock()
	for k, f := range e.facts {
		for _, x := range f.findings {
			if x.kind != nil && (x.lasted || x.accepted) {
				out = append(out, verify.EvidenceFinding{Check: x.check(), Object: x.object(d), Accepted: x.accepted || x.kind == problem.NotReviewed,
					Saw: fmt.Sprintf("it %s (group %s)", x.fault, k.group)})
			}
		}
	}
	return out
}

// Clear makes all nodes learn the ports of these groups again.
func (e *Evidence) Clear(ctx context.Context, groups []string) {
	ctx, cancel := context.WithTimeout(ctx, answerLimit)
	defer cancel()
	member.AskAll[struct{}](ctx, e.Member, e.alive(e.View()), rpcClear, groups) // a node that misses it keeps its concern
}

func (e *Evidence) serveClear(_ context.Context, _ string, groups []string) (struct{}, error) {
	for _, group := range groups {
		if e.View().Groups[group] != nil {
			e.clearedPorts.Store(group, true)
			e.clearedReach.Store(group, true)
		}
	}
	return struct{}{}, nil
}
