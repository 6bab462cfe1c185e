package salvage

import (
	"context"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/scheduler"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// Operator has the leader carry out a request.
type Operator interface {
	Do(ctx context.Context, who api.Caller, r api.Request) (api.Reply, error)
}

const (
	source    = "salvage" // of the concern
	lookEvery = time.Second
	tryAgain  = 15 * time.Second // after a refusal
)

// HandOver reports the damage, and stops this node's cluster services as an operator would, whenever other nodes can
// take all its groups. Until then the groups run on here. It returns when ctx is done.
func HandOver(ctx context.Context, own *member.Member, operator Operator, why string) {
	own.Concerns.Raise(source, concern.Only(problem.StateDamaged.About(own.Name()).With("error", why)))
	who := api.Caller{User: "the damaged state directory of " + own.Name(), UID: -1, Role: api.RoleOperate}
	for pause := lookEvery; sleep.For(ctx, pause) == nil; {
		pause = lookEvery
		if view := own.View(); own.Leader() == "" || !view.Node(own.Name()).Up() || !othersCanTakeAll(view, own.Name(), own.Wall()) {
			continue
		}
		reply, err := operator.Do(ctx, who, api.Request{ID: member.NewID(), Op: api.OpStop, Nodes: []string{own.Name()}, Manage: api.ManageMove})
		if err != nil || reply.Refused != "" {
			own.Log().Warn("cannot hand over this node's groups; trying again", "refused", reply.Refused, "error", err)
			pause = tryAgain
		}
	}
}

// othersCanTakeAll reports whether each group that the node serves could be served without it.
func othersCanTakeAll(view *state.State, node string, wall time.Time) bool {
	for _, name := range view.GroupNames() {
		g := view.Definition.Group(name)
		takes := func(other string) bool {
			if other == node || g.Concurrent() {
				return other != node && view.Shown(name, other).State == state.Online
			}
			return scheduler.Admit(view, &state.Command{MoveGroup: &state.MoveGroup{Group: name, Node: other}}, wall).Refused == ""
		}
		if inst := view.Instance(name, node); inst.Held && !slices.ContainsFunc(g.Nodes, takes) {
			return false
		}
	}
	return true
}
