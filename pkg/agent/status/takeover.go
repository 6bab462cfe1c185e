package status

import (
	"slices"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/cause/objection"
	"github.com/holdfast-ha/holdfast/pkg/scheduler"
	"github.com/holdfast-ha/holdfast/pkg/state"
	"github.com/holdfast-ha/holdfast/pkg/state/concern"
)

// takeovers notes in the status which groups would not survive a crash, correcting the estimate from the votes alone.
func (bd *Board) takeovers(s *api.Status, view *state.State, concerns []concern.Raised) {
	gaps, waiting := bd.gaps.of(view, concerns, s.Time)
	sayWhatWaits(s, waiting)
	all := true
	for i := range s.Groups {
		g := &s.Groups[i]
		if gap, ok := gaps[g.Name]; ok {
			g.NoTakeover = &api.NoTakeover{Node: gap.Node, Why: gap.Why, ByDesign: gap.ByDesign, Advice: gap.Advice, Command: gap.Command}
			addObstacles(g, gap.Obstacles)
		}
		pinned := slices.ContainsFunc(g.Instances, func(i api.Instance) bool {
			return i.State == api.GroupUnmanaged || g.Suspended && i.State == api.GroupOnline
		})
		all = all && g.NoTakeover == nil && !pinned
	}
	if q := &s.Cluster.Quorum; !all && q.Spare() > 0 {
		q.Sentence = "the votes survive another failure, but not every group does"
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
	mu      sync.Mutex
	view    *state.State
	blocks  []concern.Raised
	at      time.Time
	gaps    map[string]scheduler.Gap
	waiting []scheduler.Wait
}

// of returns the gaps of a view, and the moves that wait. The caller must not change them.
func (c *gapCache) of(view *state.State, concerns []concern.Raised, now time.Time) (map[string]scheduler.Gap, []scheduler.Wait) {
	blocks := blocking(concerns)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.view != view || now.Sub(c.at).Abs() > gapsKept || !slices.Equal(c.blocks, blocks) {
		c.view, c.blocks, c.at, c.gaps = view, blocks, now, scheduler.Gaps(view, now, concern.Board(blocks).Unready())
		if c.waiting = nil; len(view.Concerns.Advice()) > 0 {
			c.waiting = scheduler.Plan(view, now).Waiting
		}
	}
	return c.gaps, c.waiting
}

func blocking(concerns []concern.Raised) []concern.Raised {
	return slices.DeleteFunc(slices.Clone(concerns), func(r concern.Raised) bool { return r.Sort() != objection.Fact })
}
