package evidence

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/drift"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/daemon/advice"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// The last round may be half a minute old, and people clean a disk and restart in one line. So a planned stop gets a
// look of its own.

const (
	rpcLosses = "evidence-losses"

	// A deleted file shows in the third look at the earliest, and the fourth confirms it.
	looksBeforeStop = 4
	stopWaitsAtMost = advice.LookLimit
	// An assistant that hangs must leave time for the other looks.
	assistantBeforeStop = 2 * time.Second
)

// LossesOfStop has the nodes look now whether a stop of their groups would lose data, and returns their warnings. groups
// is indexed by node. A node that does not hold a group says instead what speaks against its start there. A node that
// does not answer in time adds nothing.
func (e *Evidence) LossesOfStop(ctx context.Context, groups map[string][]string) (found concern.Board) {
	view := e.View()
	ctx, cancel := context.WithTimeout(ctx, stopWaitsAtMost)
	defer cancel()
	nodes := slices.DeleteFunc(e.alive(view), func(node string) bool {
		return !slices.ContainsFunc(groups[node], func(group string) bool { return hasData(view.Definition, group) })
	})
	answers, silent := member.AskAll[concern.Board](ctx, e.Member, nodes, rpcLosses, groups)
	for _, node := range nodes {
		if found = append(found, answers[node]...); silent[node] != "" {
			e.Log().Warn("no new look at the data before a stop", "node", node, "cause", silent[node])
		}
	}
	return found
}

// hasData reports whether a group has applications, and disks of its own on which they may keep data.
func hasData(d *cluster.Definition, group string) bool {
	if d == nil {
		return false
	}
	g := d.Group(group)
	return g != nil && len(g.Applications) > 0 && len(g.FileSystems)+len(g.VolumeGroups) > 0
}

func (e *Evidence) serveLosses(ctx context.Context, _ string, groups map[string][]string) (concern.Board, error) {
	if e.needs.Looker == nil || e.needs.Processes == nil {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, stopWaitsAtMost)
	defer cancel()
	select {
	case e.stopTurn <- struct{}{}: // so that looks do not pile up behind a disk that hangs
	case <-ctx.Done():
		return nil, fmt.Errorf("its last look at its disks has not ended: %w", ctx.Err())
	}
	done := make(chan struct{})
	go func() {
		defer func() { close(done); <-e.stopTurn }()
		var all sync.WaitGroup
		for _, group := range groups[e.Name()] {
			all.Go(func() {
				defer e.Recover()
				e.lookForLosses(ctx, group)
			})
		}
		all.Wait()
	}()
	select {
	case <-done:
	case <-ctx.Done():
		return nil, fmt.Errorf("its look at its disks does not end: %w", ctx.Err())
	}
	view := e.View()
	doubts, err := e.doubtsOfStart(ctx, slices.DeleteFunc(slices.Clone(groups[e.Name()]), func(group string) bool {
		return view.Instance(group, e.Name()).Held
	}))
	if err != nil {
		e.Log().Warn("no new comparison before a fallback", "error", err)
	}
	return append(doubts, slices.DeleteFunc(e.Concerns.All(e.View()), func(c concern.Raised) bool {
		return c.Node != e.Name() || c.Code != problem.StartLosesData.Code
	})...), nil
}

// lookForLosses also looks at a group that is suspended or whose monitor fails. If nothing is suspect, one look is enough.
func (e *Evidence) lookForLosses(ctx context.Context, group string) {
	view := e.View()
	d, generation := view.Definition, view.Instance(group, e.Name()).Generation
	online := func(now *state.State) bool {
		i := now.Instance(group, e.Name())
		return i.Held && i.State == state.Online && i.Generation == generation
	}
	if !hasData(d, group) || !online(view) {
		return
	}
	s, done := e.sight(ctx, d).while(online)
	defer done()
	uses, _, _ := e.consistsOf(ctx, d, d.Group(group)) // the round reports what cannot be learned
	uses.MountPoints = e.mountPoints(d, d.Group(group))
	q := drift.OnStorage{Group: *uses, OnlyLosses: true, EveryProcess: true}
	if old := e.lastingRun(group); old != nil {
		q.Memory = old.run.memory
	}
	var before []finding
	for looks := 1; ; looks++ {
		found := s.losses(d, group, &q)
		twice := slices.DeleteFunc(slices.Clone(found), func(x finding) bool { return !slices.ContainsFunc(before, x.same) })
		if len(twice) > 0 && s.err == nil && s.ctx.Err() == nil {
			e.addLosses(group, twice, runOf(q.Group.Applications, q.Memory))
			return
		}
		if s.err != nil || len(found) == 0 && !q.Memory.Undecided || looks == looksBeforeStop || sleep.For(s.ctx, certainAfter) != nil {
			return
		}
		before = found
	}
}

// losses finds how a stop or the next start would lose data. Each must be seen twice, because a look may fall between the
// closing of one log and the opening of the next.
func (s *sight) losses(d *cluster.Definition, group string, q *drift.OnStorage) []finding {
	var f fact
	s.listProcesses(q.Group.Applications)
	a := see(s, drift.Storage, *q)
	f.add(problem.StartLosesData, certainAfter, a.Deleted)
	q.Memory = a.Memory
	for i := range a.Running[:min(len(a.Running), len(q.Group.Applications))] {
		app := &q.Group.Applications[i]
		if app.Running = a.Running[i]; app.Everywhere {
			continue
		}
		reports := see(s, drift.Assist, drift.Consultation{Question: drift.Service, Application: *app, MountPoints: q.Group.MountPoints})
		if command := assistantOf(d, app.Name); command != nil {
			soon, cancel := context.WithTimeout(s.ctx, assistantBeforeStop)
			reports = append(reports, (&sight{Evidence: s.Evidence, ctx: soon, site: s.site}).askOwn(command, group, app.Name, userOf(app, nil))...)
			cancel()
		}
		for k := range reports {
			f.addReport(&reports[k], app.Name, problem.AssistantWarns)
		}
	}
	return slices.DeleteFunc(f.findings, func(x finding) bool { return x.kind.Code != problem.StartLosesData.Code })
}

// addLosses raises the warning at once, because the refusal sends the operator to clmgr check.
func (e *Evidence) addLosses(group string, found []finding, r run) {
	k, f := key{api.FactStorage, group}, fact{holder: e.Name(), text: "was checked for data that a stop would lose"}
	e.mu.Lock()
	if old := e.facts[k]; old != nil {
		f = *old
	}
	e.mu.Unlock()
	f.findings = slices.DeleteFunc(slices.Clone(f.findings), func(x finding) bool { return slices.ContainsFunc(found, x.same) })
	for _, x := range found {
		x.patience = 0
		f.findings = append(f.findings, x)
	}
	f.run = r
	e.holder.mu.Lock()
	if h := e.holder.groups[group]; h != nil { // so that the next round does not repeat an older answer
		h.doubted = true
	}
	e.holder.mu.Unlock()
	e.set(k, f)
	e.raise()
}
