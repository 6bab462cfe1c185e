package resources

import (
	"context"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// A holder tells the log which data its groups serve, and each start demands that data (state.Served).

const (
	// identifyEvery notices a UUID that an administrator has changed while the group ran.
	identifyEvery = 5 * time.Minute
	identifyAgain = 2 * time.Second // after the log has not taken a report
	identifyPause = 50 * time.Millisecond
)

// dataKey returns "" for a resource without data of its own.
func dataKey(r executor.Resource) string {
	switch {
	case r.VolumeGroup != nil:
		return cluster.VolumeGroupKey(r.Name)
	case r.FileSystem != nil:
		return r.FileSystem.DataKey()
	}
	return ""
}

// ExpectedID returns the identity of the data that a start of the resource on the node demands, or "" for any.
func ExpectedID(view *state.State, r executor.Resource, node string, now time.Time) string {
	id := view.Expected(dataKey(r), node)
	if id == "" {
		return ""
	}
	d := view.Definition
	if g := d.Group(r.Group); g == nil || !slices.Contains(d.DataOf(g), dataKey(r)) || d.MayDiffer(g, string(r.Kind)+" "+r.Name, now) {
		return ""
	}
	return id
}

func (wk *Worker) expected(r executor.Resource) executor.Expected {
	return executor.Expected{ID: ExpectedID(wk.View(), r, wk.Name(), wk.Wall()), Accept: "clmgr confirm new_data " + r.Group + " NODE=" + wk.Name()}
}

// hasOtherData says that somebody has acquired the resource here with other data than last served, or returns "".
func (wk *Worker) hasOtherData(ctx context.Context, r executor.Resource) string {
	x, identifies := wk.needs.Executors[r.Kind].(executor.Identifier)
	want := wk.expected(r)
	if !identifies || want.ID == "" {
		return ""
	}
	found := x.Identify(executor.WithTenure(ctx, wk.tenure(r)), r)
	if found == "" || found == want.ID {
		return ""
	}
	return (&executor.OtherDataError{Place: string(r.Kind) + " " + r.Name + " on " + wk.Name(), Found: found, Expected: want}).Error()
}

// An occasion changes whenever a group that runs here may have got other data, or the log may have lost what it knew.
type occasion struct {
	since, version, era uint64
	changes, unsettled  int
}

// A report is the last one about a group.
type report struct {
	occasion
	again time.Time
}

// WatchData reports the data of the groups that are online here, until the context is done.
func (wk *Worker) WatchData(ctx context.Context) {
	var reports map[string]report
	for sleep.For(ctx, identifyPause) == nil { // a burst of entries costs one round
		news := wk.News()
		reports = wk.reportData(ctx, wk.View(), reports)
		wait := identifyEvery
		for _, r := range reports {
			wait = min(wait, time.Until(r.again))
		}
		select {
		case <-news:
		case <-time.After(wait):
		case <-ctx.Done():
		}
	}
}

// reportData sends the reports that are due. It returns the last one for each group that is online here.
func (wk *Worker) reportData(ctx context.Context, view *state.State, last map[string]report) map[string]report {
	if view.Definition == nil || !view.Upgraded() {
		return nil
	}
	next := map[string]report{}
	for i := range view.Definition.ResourceGroups {
		g := &view.Definition.ResourceGroups[i]
		if len(g.VolumeGroups)+len(g.FileSystems) == 0 {
			continue
		}
		inst := view.Instance(g.Name, wk.Name())
		// While a group is suspended, anything may be mounted in place of its data.
		if !inst.Held || inst.State != state.Online || inst.Incarnation != wk.Incarnation(view) || view.Group(g.Name).Suspended {
			continue
		}
		keys := view.Definition.DataOf(g)
		now := occasion{since: inst.Since, version: view.DefinitionVersion, era: view.Era, changes: len(inst.Changes)}
		for _, key := range keys {
			if view.Served[key].Accepted != "" {
				now.unsettled++
			}
		}
		r := last[g.Name]
		if r.occasion != now || !time.Now().Before(r.again) {
			r = report{now, time.Now().Add(identifyEvery)}
			if !wk.tellData(ctx, view, g, keys) {
				r.again = time.Now().Add(identifyAgain)
			}
		}
		next[g.Name] = r
	}
	return next
}

// tellData reports the identities that the log lacks, and returns false if it has not taken them.
func (wk *Worker) tellData(ctx context.Context, view *state.State, g *cluster.ResourceGroup, keys []string) bool {
	ctx, cancel := context.WithTimeout(ctx, ProbeLimit)
	defer cancel()
	inst, ids := view.Instance(g.Name, wk.Name()), map[string]string{}
	all, _ := Of(view.Definition, g, wk.Name()) // verify reports a definition that does not fit this node
	for _, r := range all {
		x, identifies := wk.needs.Executors[r.Kind].(executor.Identifier)
		if !identifies || !slices.Contains(keys, dataKey(r)) {
			continue
		}
		id, last := x.Identify(executor.WithTenure(ctx, wk.tenure(r)), r), view.Served[dataKey(r)]
		if last.Accepted == wk.Name() || id != "" && last != (state.Served{ID: id}) {
			ids[dataKey(r)] = id
		}
	}
	if len(ids) == 0 {
		return true
	}
	res, err := wk.Report(ctx, &state.Command{Serves: &state.Serves{Node: wk.Name(), Incarnation: inst.Incarnation, Group: g.Name,
		Generation: inst.Generation, IDs: ids}})
	return err == nil && res.Refused == ""
}
