// Package reload has the holders of groups reload their applications. A reload is a side job of a group that is online,
// so it starts nothing anywhere else, and it is cancelled when the group must leave.
package reload

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/script"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

const (
	rpcReload = "reload"
	// busyLimit is how long a reload waits for the group's other work.
	busyLimit = 30 * time.Second
	busyPause = 100 * time.Millisecond
)

// Groups runs a job beside a group that is online here.
type Groups interface {
	Beside(groups.SideJob) api.RemoteResult
}

// Reloads is this node's part in reloads.
type Reloads struct {
	*member.Member
	groups Groups
	run    *executor.Runner
}

// New returns a Reloads that answers the other nodes. run is nil if this daemon runs no programs.
func New(own *member.Member, gs Groups, run *executor.Runner) *Reloads {
	rs := &Reloads{own, gs, run}
	member.ServeLong(own, rpcReload, rs.here)
	return rs
}

// Do answers api.CallReload. It goes on after a failure, because one application's files are no concern of the next.
func (rs *Reloads) Do(ctx context.Context, who api.Caller, r api.Reload) (api.Reloaded, error) {
	list, err := plan(rs.View(), r)
	for i := range list {
		a := &list[i]
		res, err := member.AskLong[api.RemoteResult](ctx, rs.Member, a.Node, rpcReload, a)
		if a.State, a.Detail = res.State, res.Detail; err != nil {
			a.State, a.Detail = api.RemoteUnknown, "no answer came: "+member.PlainCause(err)
		}
		if a.State != api.RemoteRefused {
			rs.Submit(&state.Command{Note: &state.Note{Event: state.EventRemote, Node: a.Node, Group: a.Group,
				Sentence: fmt.Sprintf("reload of %s by %s: %s", a.Name, who.Signature(), a.State)}})
		}
		if !who.Role.Allows(api.RoleAdmin) && a.State == api.RemoteFailed { // it has a program's output
			a.Detail = "an administrator finds the cause with clmgr view log, on " + a.Node
		}
	}
	return api.Reloaded{Applications: list}, err
}

// plan lists what is to be reloaded, or refuses the whole request.
func plan(view *state.State, r api.Reload) (list []api.ReloadedApplication, err error) {
	for _, name := range r.Groups {
		def := view.Definition.Group(name)
		if def == nil {
			return nil, api.Errorf(api.CodeNotFound, "there is no resource group %q%s", name, cluster.DidYouMean(name, view.GroupNames()))
		}
		nodes := slices.DeleteFunc(slices.Clone(def.Nodes), func(node string) bool { return view.Instance(name, node).State != state.Online })
		if len(nodes) == 0 || view.Group(name).Suspended {
			return nil, api.Errorf(api.CodeRefused, "group %s is %s, so nothing was reloaded. See clmgr explain %[1]s", name,
				map[bool]string{true: "not online", false: "suspended"}[len(nodes) == 0])
		}
		for _, node := range nodes {
			for _, app := range def.Applications {
				if len(r.Applications) == 0 || slices.Contains(r.Applications, app) {
					list = append(list, api.ReloadedApplication{Name: app, Group: name, Node: node})
				}
			}
		}
	}
	if len(list) == 0 {
		return nil, api.Errorf(api.CodeRefused, "there is no application to reload in %s", phrase.And(r.Groups))
	}
	return list, nil
}

func (rs *Reloads) here(ctx context.Context, _ string, a api.ReloadedApplication) (api.RemoteResult, error) {
	j := groups.SideJob{Group: a.Group, Until: ctx, Work: rs.reload, Is: func(r executor.Resource) bool { return r.App != nil && r.Name == a.Name }}
	for range busyLimit / busyPause {
		if res := rs.groups.Beside(j); res.State != api.RemoteWaiting {
			return res, nil
		} else if sleep.For(ctx, busyPause) != nil {
			break
		}
	}
	return api.RemoteResult{State: api.RemoteRefused, Detail: "its group was busy the whole time. See clmgr explain " + a.Group}, nil
}

func (rs *Reloads) reload(ctx context.Context, x executor.Executor, r executor.Resource) api.RemoteResult {
	err := executor.ErrNoReload
	if own, can := x.(executor.Reloader); r.App.ReloadScript != "" && rs.run != nil {
		err = script.Reload(ctx, rs.run, r)
	} else if can {
		err = own.Reload(ctx, r)
	}
	switch {
	case errors.Is(err, executor.ErrNoReload):
		return api.RemoteResult{State: api.RemoteRefused, Detail: fmt.Sprintf("%v. Restart it, or give it one: clmgr modify application_controller %s RELOADSCRIPT=PATH", err, r.Name)}
	case err != nil:
		return api.RemoteResult{State: api.RemoteFailed, Detail: err.Error()}
	}
	return api.RemoteResult{State: api.RemoteDone}
}
