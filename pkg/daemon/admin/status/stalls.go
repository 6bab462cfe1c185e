package status

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/health"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/quorum/consensus"
	"github.com/holdfast-ha/holdfast/pkg/util/unset"
)

// Concerns travel through the log, which a stalled disk holds up. So the nodes tell each other of stalls directly.

func (bd *Board) stalls() consensus.StallReport {
	if bd.needs.Log == nil {
		return consensus.StallReport{}
	}
	return bd.needs.Log.Stalls()
}

// lastingStall is how long a node's disk must have stalled before the log hears of it.
const lastingStall = 3 * time.Second

// StalledAt has, for each node with a reported stall, an index of the log that it could not store. It is kept for one term.
type StalledAt map[string]uint64

// ReportStalls tells the log of the nodes whose disks stall while the others go on. Such a node learns of no decision, so
// the planner must not choose it, and it cannot vote. Call it only from the leader's loop goroutine.
//
// A report stands until the node has caught up. That its probes have stopped shows nothing: its link may be cut, the
// leader may be new, or its daemon may have ended in the stall.
func (bd *Board) ReportStalls(term *member.Term, at StalledAt, view *state.State) {
	var list []concern.Concern
	stalls := bd.stalls()
	for _, s := range stalls.Stores {
		if stalls.Uncommitted == 0 && s.For >= lastingStall && !member.IsRepository(s.Server) {
			list = append(list, concern.Of(stalledDisk(s)))
			at[member.NodeOf(s.Server)] = view.Index
		}
	}
	for _, c := range view.Concerns.From("", stallSource) {
		at[c.Object] = cmp.Or(at[c.Object], view.Index)
		n := view.Node(c.Object)
		behind := n != nil && n.Dead == nil && term.Applied(c.Object) < at[c.Object]
		if behind && !slices.ContainsFunc(list, func(o concern.Concern) bool { return o.Object == c.Object }) {
			list = append(list, c)
		}
	}
	bd.Concerns.RaiseForCluster(stallSource, concern.Tidy(list))
}

const stallSource = "stalls"

// withOwnStall adds a lasting stall of this node's disk to the concerns, because the leader's report cannot arrive here.
func (bd *Board) withOwnStall(concerns []concern.Raised) []concern.Raised {
	for _, s := range bd.stalls().Stores {
		if !member.IsRepository(s.Server) && member.NodeOf(s.Server) == bd.Name() && s.For >= lastingStall {
			return append(slices.Clip(concerns), concern.Raised{Node: bd.Name(), Concern: concern.Of(stalledDisk(s))})
		}
	}
	return concerns
}

// withStalls puts this node's own knowledge of stalls before the other problems, and in place of the leader's reports.
func withStalls(stalls, problems []api.Problem) []api.Problem {
	return append(stalls, slices.DeleteFunc(problems, func(p api.Problem) bool {
		return slices.ContainsFunc(stalls, func(s api.Problem) bool { return s.Code == p.Code && s.Object == p.Object })
	})...)
}

// stallKey returns a value that changes when a stall starts or ends.
func (bd *Board) stallKey() string {
	stalls := bd.stalls()
	key := fmt.Sprint(stalls.Uncommitted > 0)
	for _, s := range stalls.Stores {
		key += " " + s.Server
	}
	return key
}

// stallProblems returns a problem for a leader that cannot commit, and for each stalled disk.
func stallProblems(stalls consensus.StallReport, self string, now time.Time) []api.Problem {
	var out []api.Problem
	add := func(c problem.Cause, age time.Duration) {
		p := health.ProblemOf(c)
		p.Since = unset.TimeOrNil(now.Add(-age).Round(time.Second))
		out = append(out, p)
	}
	var nodes []string
	for _, s := range stalls.Stores {
		nodes = append(nodes, member.NodeOf(s.Server))
	}
	if stalls.Uncommitted > 0 && len(nodes) > 0 {
		add(problem.LogStalledByDisks.New().With("nodes", strings.Join(nodes, ", ")), stalls.Uncommitted)
	} else if stalls.Uncommitted > 0 {
		add(problem.LogStalled.New(), stalls.Uncommitted)
	}
	for _, s := range stalls.Stores {
		c := stalledDisk(s)
		if c.Object == self {
			c.Kind = problem.OwnDiskStalled
		}
		add(c, s.For)
	}
	return out
}

func stalledDisk(s consensus.StoreHealth) problem.Cause {
	return problem.DiskStalled.About(member.NodeOf(s.Server)).With("place", s.Place)
}

func stalledDisks(stores []consensus.StoreHealth) string {
	var each []string
	for _, s := range stores {
		each = append(each, stalledDisk(s).What())
	}
	return strings.Join(each, "; ")
}

// Stalled describes the stall that blocks a command given here that needs the target node, which may be empty. It
// returns "" if there is none.
func (bd *Board) Stalled(target string) string {
	stalls := bd.stalls()
	var inTheWay []consensus.StoreHealth
	for _, s := range stalls.Stores {
		if node := member.NodeOf(s.Server); stalls.Uncommitted > 0 || node == bd.Name() || node == target {
			inTheWay = append(inTheWay, s)
		}
	}
	if len(inTheWay) == 0 && stalls.Uncommitted > 0 {
		return "the leader cannot write to the log"
	}
	return stalledDisks(inTheWay)
}
