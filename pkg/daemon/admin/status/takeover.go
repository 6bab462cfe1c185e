package status

import (
	"slices"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/health"
	"github.com/holdfast-ha/holdfast/pkg/core/scheduler"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/model/objection"
)

// takeovers notes in the status which groups would not survive a crash, correcting the estimate from the votes alone.
func (bd *Board) takeovers(s *api.Status, view *state.State, concerns []concern.Raised) {
	found := bd.gaps.of(view, concerns, s.Time)
	sayWhatWaits(s, found.waiting)
	all, unsure := true, slices.ContainsFunc(concerns, func(r concern.Raised) bool { return r.Sort() == objection.Anchor })
	for i := range s.Groups {
		g := &s.Groups[i]
		if gap, ok := found.gaps[g.Name]; ok {
			g.NoTakeover = &api.NoTakeover{Node: gap.Node, Why: gap.Why, ByDesign: gap.ByDesign, Advice: gap.Advice, Command: gap.Command}
			addObstacles(g, gap.Obstacles)
		}
		pinned := slices.ContainsFunc(g.Instances, func(i api.Instance) bool {
			return i.State == api.GroupUnmanaged || g.Suspended && i.State == api.GroupOnline
		})
		named := slices.ContainsFunc(view.Awaited(g.Name), func(node string) bool { return len(view.Node(node).Unaccounted.Groups) > 0 })
		// The planner forecasts only groups that run. So nothing is promised for one that could not be stopped, or that
		// starts or stops on its only current copy.
		copies := view.Group(g.Name).Copies
		stuck := slices.ContainsFunc(g.Instances, func(i api.Instance) bool {
			return view.Instance(g.Name, i.Node).Held &&
				(i.State == api.GroupError || i.State != api.GroupOnline && copies != nil && len(copies.Current) == 1)
		})
		down := g.Wanted == api.GroupOnline && g.Queued == nil && g.Forecast == "" && health.Holder(g) == ""
		all = all && !down && g.NoTakeover == nil && !pinned && !named && !stuck
		unsure = unsure || g.Route != nil && g.Route.State != api.RouteSet
	}
	ofSites := bd.answerForSites(s, view, found.sites)
	switch q := &s.Cluster.Quorum; {
	case q.Spare() <= 0:
	case !all:
		q.Sentence = "the votes survive another failure, but not every group does"
	case unsure:
		q.Sentence = "the votes survive another failure, but a routed address may not follow its group"
	case ofSites != "" && !waitsAfterServerLoss(view):
		q.Sentence = "one more failure is survived" + ofSites
	}
}

// sayWhatWaits adds to a warning which move it holds back.
func sayWhatWaits(s *api.Status, waiting []scheduler.Wait) {
	said := map[string]bool{}
	for _, w := range waiting {
		at := slices.IndexFunc(s.Concerns, func(p api.Problem) bool {
			return p.Code == w.For.Code && p.Group == w.For.Group && p.Node == w.For.Node
		})
		if at >= 0 && !said[w.Group] {
			s.Concerns[at].What += "; so " + w.Group + " does not fall back to " + w.To
			said[w.Group] = true
		}
	}
}

// gapsKept bounds the age of cached gaps, because the marks of failed applications expire while the state stays the same.
const gapsKept = 5 * time.Second

// A gapCache keeps the newest gaps: finding them takes a plan for each node, and many callers ask about one state.
type gapCache struct {
	mu     sync.Mutex
	view   *state.State
	blocks []concern.Raised
	at     time.Time
	found  forecasts
}

// forecasts are what the planner says of one view.
type forecasts struct {
	gaps    map[string]scheduler.Gap
	waiting []scheduler.Wait // the moves that wait
	sites   map[string][]scheduler.Fate
}

// of returns the forecasts of a view. The caller must not change them.
func (c *gapCache) of(view *state.State, concerns []concern.Raised, now time.Time) forecasts {
	blocks := blocking(concerns)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.view != view || now.Sub(c.at).Abs() > gapsKept || !slices.Equal(c.blocks, blocks) {
		unready := concern.Board(blocks).Unready()
		c.view, c.blocks, c.at = view, blocks, now
		c.found = forecasts{gaps: scheduler.Gaps(view, now, unready), sites: lossesOfSites(view, now, unready)}
		if len(view.Concerns.Advice()) > 0 {
			c.found.waiting = scheduler.Plan(view, now).Waiting
		}
	}
	return c.found
}

func blocking(concerns []concern.Raised) []concern.Raised {
	return slices.DeleteFunc(slices.Clone(concerns), func(r concern.Raised) bool { return r.Sort() != objection.Fact && r.Sort() != objection.Anchor })
}
