package readiness

import (
	"context"
	"maps"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/daemon/advice"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
)

const rpcProbe = "readiness-probe"

// LookBefore has the targets of planned moves probe their agents now. One that has broken since the last round would keep the
// group for good, because it could never say "stopped".
func (rd *Readiness) LookBefore(ctx context.Context, steps []concern.Step) (found concern.Board) {
	ctx, cancel := context.WithTimeout(ctx, advice.LookLimit)
	defer cancel()
	view, groups, nodes := rd.View(), []string{}, map[string]bool{}
	for _, s := range steps {
		if s.From != "" && s.To != "" && s.To != s.From && view.Node(s.To).Alive() {
			groups, nodes[s.To] = append(groups, s.Group), true
		}
	}
	answers, _ := member.AskAll[concern.Board](ctx, rd.Member, slices.Sorted(maps.Keys(nodes)), rpcProbe, groups) // a guess holds nothing back
	for _, node := range slices.Sorted(maps.Keys(answers)) {
		found = append(found, answers[node]...)
	}
	return found
}

// serveProbe probes at most fullSlowRound applications, so that the move of many groups is not held up.
func (rd *Readiness) serveProbe(ctx context.Context, _ string, groups []string) (found concern.Board, _ error) {
	c, view, left := rd.checker.Load(), rd.View(), fullSlowRound
	if c == nil {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, advice.LookLimit)
	defer cancel()
	for _, it := range c.items {
		x := c.executors[it.Kind]
		if x == nil || it.App == nil || it.Routes || !rd.slow(it) || !slices.Contains(groups, it.Group) || !rd.mayTakeOver(view, it.Group) {
			continue
		} else if left--; left < 0 {
			break
		}
		var r slowResult
		for r.noteProbe(x.Probe(ctx, it.Resource)); r.unclear > 0 && r.unclear < unclearProbes; {
			r.noteProbe(x.Probe(ctx, it.Resource))
		}
		for _, f := range r.all(it) {
			if raised, _ := f.concern(rd.Name(), false); ctx.Err() == nil && !f.Waived(view.Definition, rd.Name(), rd.Wall()) {
				found = append(found, concern.Raised{Node: rd.Name(), Concern: raised})
			}
		}
	}
	return found, nil
}
