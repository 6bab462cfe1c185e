package operate

import (
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/scheduler"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// commandsOf is like translate, and finds the nodes for a request that names a site. It takes the groups in turn, so
// that each leaves room for the one before it.
func commandsOf(view *state.State, r api.Request, now time.Time) (all []*state.Command, err error) {
	if r.Site == "" || len(r.Groups) == 0 || r.Op != api.OpMove && r.Op != api.OpOnline {
		return translate(r)
	}
	if err := unknownNames(view, r); err != nil {
		return nil, err
	}
	d := view.Definition
	if d.Site(r.Site) == nil {
		return nil, api.Errorf(api.CodeNotFound, "no site %q; there are: %s", r.Site, phrase.ListOr(d.SiteNames(), "none"))
	}
	for _, group := range r.Groups {
		if d.Group(group).Concurrent() {
			return nil, api.Errorf(api.CodeInvalid, "group %s runs on all available nodes (OAAN); name a node instead of a site", group)
		}
		one := r
		if one.Groups, one.Node = []string{group}, scheduler.NodeInSite(view, group, r.Site, now); one.Node == "" {
			return nil, api.Errorf(api.CodeRefused, "group %s has no node in site %s; to add one: clmgr modify resource_group %[1]s NODES+=NODE", group, r.Site)
		}
		commands, err := translate(one)
		if err != nil {
			return nil, err
		}
		trial := *commands[0]
		trial.At = now
		view, _ = state.Apply(view, state.Entry{Index: view.Index + 1, Command: &trial})
		all = append(all, commands...)
	}
	return all, nil
}

// destinations returns the node to which a request takes each of its groups, if it names a node or a site.
func destinations(view *state.State, r api.Request, now time.Time) map[string]string {
	commands, _ := commandsOf(view, r, now) // the request itself reports an error
	nodes := map[string]string{}
	for _, c := range commands {
		if c.MoveGroup != nil {
			nodes[c.MoveGroup.Group] = c.MoveGroup.Node
		} else if c.OnlineGroup != nil {
			nodes[c.OnlineGroup.Group] = c.OnlineGroup.Node
		}
	}
	return nodes
}
