package operate

import (
	"context"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
)

const rpcStartedOutside = "started-outside"

func (o *Operations) serveStartedOutside(ctx context.Context, _ string, group []byte) (string, error) {
	return o.needs.Mounts.StartedOutside(ctx, string(group))
}

// harmfulResume returns why the end of a maintenance would stop a service that works, or "". A node that cannot tell
// refuses nothing. Force overrides this.
func (o *Operations) harmfulResume(ctx context.Context, r api.Request) string {
	view := o.View()
	if r.Op != api.OpResume || r.Force || unknownNames(view, r) != nil {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, mountUsersLimit)
	defer cancel()
	holders := suspendedOn(view, r.Groups)
	for _, name := range r.Groups {
		holder := holders[name]
		if holder == "" {
			continue
		}
		if why, err := member.Ask[string](ctx, o.Member, holder, rpcStartedOutside, []byte(name)); err == nil && why != "" {
			return "group " + name + " stays suspended, because " + why + ". Then resume the group again; or use clmgr -f to go on anyway"
		}
	}
	return ""
}

// suspendedOn returns the holder of each of the groups that is suspended.
func suspendedOn(view *state.State, groups []string) map[string]string {
	holders := map[string]string{}
	for _, name := range groups {
		if holder, _ := view.Group(name).Holder(); holder != "" && view.Group(name).Suspended {
			holders[name] = holder
		}
	}
	return holders
}
