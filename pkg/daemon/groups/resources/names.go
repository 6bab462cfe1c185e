package resources

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/platform/iostall"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// Executors identify what this node holds by the device itself, so a name that moves or vanishes does no immediate
// harm. But the next start uses the name, and would get another disk or none, so the change is reported.

const (
	namesSource = "names"
	namesEvery  = 5 * time.Second
	namesShare  = 200 // the pause is at least this multiple of the check's duration, up to namesRarest
	namesRarest = time.Minute
	// retainersEvery is in rounds, because that look reads all processes.
	retainersEvery = 3
)

// WatchNames reports this node's resources whose names have moved or vanished, and those that another namespace
// keeps, until the context is done.
func (wk *Worker) WatchNames(ctx context.Context) {
	for pause, round := namesEvery, 1; ; round++ {
		if sleep.For(ctx, pause) != nil {
			return
		}
		began := wk.Now()
		wk.Concerns.Raise(namesSource, wk.strayedNames(ctx, wk.View()))
		if round%retainersEvery == 0 {
			wk.raiseRetainers(ctx)
		}
		pause = min(max(namesEvery, namesShare*wk.Now().Sub(began)), namesRarest)
	}
}

func (wk *Worker) strayedNames(ctx context.Context, view *state.State) []concern.Concern {
	d := view.Definition
	if d == nil {
		return nil
	}
	var out []concern.Concern
	for i := range d.ResourceGroups {
		g := &d.ResourceGroups[i]
		if !view.Instance(g.Name, wk.Name()).Held {
			continue
		}
		all, _ := Of(d, g, wk.Name()) // verify reports a definition that does not fit this node
		for _, r := range all {
			x, ok := wk.needs.Executors[r.Kind].(executor.Tracker)
			if !ok {
				continue
			}
			look, cancel := iostall.WithTimeout(ctx, ProbeLimit)
			if why := x.Strayed(look, r); len(why) > 0 {
				out = append(out, strayConcern(r, wk.Name(), why))
			}
			cancel()
		}
	}
	return out
}

func strayConcern(r executor.Resource, node string, why []string) concern.Concern {
	class := string(r.Kind)
	if r.All != nil {
		class = string(executor.KindVolumeGroup)
	}
	return concern.Of(problem.NameMoved.About(r.Name).OfClass(class).In(r.Group).On(node).Because(strings.Join(why, "; ")).
		With("kind", strings.ReplaceAll(class, "_", " ")).With("class", class))
}

// tenure returns the log's record of a resource on this node.
func (wk *Worker) tenure(r executor.Resource) executor.Tenure {
	view := wk.View()
	i := view.Instance(r.Group, wk.Name())
	if !i.Held {
		return executor.Foreign
	}
	_, started := wk.started.Load(r.Group)
	changing := slices.ContainsFunc(i.Changes, func(c state.Change) bool { return c.Thing == Key(r) })
	if started || changing || i.State == state.Acquiring || i.Incarnation != wk.Incarnation(view) {
		return executor.Acquired
	}
	return executor.Inherited
}
