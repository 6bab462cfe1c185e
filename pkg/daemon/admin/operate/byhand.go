package operate

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// While a group is offline, failed, suspended or unmanaged, the administrator may start it by hand anywhere. So each
// request that gives it back to the cluster first asks the nodes what they have of it.

const rpcStartedOutside = "started-outside"

func (o *Operations) serveStartedOutside(ctx context.Context, _ string, group []byte) (string, error) {
	return o.needs.Mounts.StartedOutside(ctx, string(group))
}

func (q *inquiry) handBackDoesNoHarm(ctx context.Context) answer {
	return q.takingDoesNoHarm(ctx, handedBack(q.view, q.Request))
}

// takingDoesNoHarm refuses if a node, in taking a group over, would stop a service that works, start a second one, or
// hide files. A node that cannot tell refuses nothing. Force overrides this.
func (q *inquiry) takingDoesNoHarm(ctx context.Context, taken []holding) answer {
	if q.Force {
		return answer{}
	}
	ctx, cancel := context.WithTimeout(ctx, mountUsersLimit)
	defer cancel()
	for _, h := range taken {
		if why, err := member.Ask[string](ctx, q.o.Member, h.node, rpcStartedOutside, []byte(h.group)); err == nil && why != "" {
			return refusal(q.unchanged(h.group) + ", because " + why + ". Then run this command again; or use clmgr -f to go on anyway")
		}
	}
	return answer{}
}

// runsNowhereElse can be forced only against a suspicion, because a disk that two nodes mount is destroyed. What the
// group's next holder has is taken over.
func (q *inquiry) runsNowhereElse(ctx context.Context) answer {
	if q.o.needs.Adoption == nil {
		return answer{}
	}
	after := sync.OnceValue(func() *state.State { // it takes long for many groups
		_, after := releases(q.view, q.now, q.commands, among(q.view, q.Request, q.now))
		return after
	})
	var groups []string
	for _, h := range handedBack(q.view, q.Request) {
		groups = append(groups, h.group)
	}
	places := slices.ContainsFunc(q.Groups, func(g string) bool { return holderOf(q.view, g) == "" })
	for _, name := range q.view.GroupNames() {
		// Adoption.Prepare has looked for the groups that were never held.
		wakes := func(node string) bool { return starts(q.view, q.Request, node) && !state.Unclaimed(q.view, name, node) }
		if holderOf(q.view, name) == "" && (places && holderOf(after(), name) != "" || slices.ContainsFunc(q.view.Definition.Group(name).Nodes, wakes)) {
			groups = append(groups, name)
		}
	}
	groups = slices.DeleteFunc(groups, func(name string) bool { return q.view.Definition.Group(name).Concurrent() })
	var taken []holding
	for _, u := range q.o.needs.Adoption.InUse(ctx, groups) {
		held := holderOf(q.view, u.Group) != ""
		switch {
		case u.Suspected && (q.Force || q.Op == api.OpStart || holderOf(after(), u.Group) == ""):
			continue
		case u.Suspected:
			return refusal(fmt.Sprintf("%s, because node %s seems to run its %s: the start script has that command. Stop that there, and "+
				"try again. If it is something else, use clmgr -f", q.unchanged(u.Group), u.Node, u.Things))
		case held:
		case q.Op == api.OpStart && u.Diskless: // a boot may have started it, and nobody is there to ask; the node ends it
			continue
		case holderOf(after(), u.Group) == "":
			continue
		case holderOf(after(), u.Group) == u.Node:
			taken = append(taken, holding{u.Group, u.Node})
			continue
		}
		return refusal(fmt.Sprintf("%s, because node %s has its %s, outside the cluster. Stop and release that there, and try again",
			q.unchanged(u.Group), u.Node, u.Things) + phrase.If(!held && !u.Misplaced && (q.Op == api.OpOnline || q.Op == api.OpMove),
			". Or let the cluster take it over: clmgr online resource_group "+u.Group+" NODE="+u.Node))
	}
	return q.takingDoesNoHarm(ctx, taken)
}

// unchanged begins a refusal.
func (q *inquiry) unchanged(group string) string {
	switch q.Op {
	case api.OpResume:
		return "group " + group + " stays suspended"
	case api.OpManage:
		return "group " + group + " stays unmanaged"
	case api.OpStart:
		return "cluster services stay stopped, to protect group " + group
	}
	return "group " + group + " was not started"
}

func holderOf(view *state.State, group string) string {
	holder, _ := view.Group(group).Holder()
	return holder
}

func starts(view *state.State, r api.Request, node string) bool {
	return r.Op == api.OpStart && !view.Node(node).Up() && (len(r.Nodes) == 0 || slices.Contains(r.Nodes, node))
}

type holding struct{ group, node string }

// handedBack lists the groups whose maintenance a request ends, with their holders.
func handedBack(view *state.State, r api.Request) (list []holding) {
	if unknownNames(view, r) != nil {
		return nil
	}
	groups := r.Groups
	if r.Op == api.OpStart {
		groups = view.GroupNames()
	}
	for _, group := range groups {
		for _, node := range view.Definition.Group(group).Nodes {
			i := view.Instance(group, node)
			managed := i.State == state.Unmanaged && (r.Op == api.OpManage || starts(view, r, node))
			if i.Held && (managed || r.Op == api.OpResume && view.Group(group).Suspended) {
				list = append(list, holding{group, node})
			}
		}
	}
	return list
}
