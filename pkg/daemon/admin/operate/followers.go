package operate

import (
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// A follower is a group with a condition that names another group. Like a child, it is not stopped or moved as a side
// effect of a request about that other group.

// followed returns the condition by which g follows the named group, or nil.
func followed(d *cluster.Definition, g *cluster.ResourceGroup, named string) *cluster.Condition {
	for _, name := range g.Conditions {
		if c := d.Condition(name); c != nil && c.Group == named {
			return c
		}
	}
	return nil
}

// strandsFollower returns why a request may not take a group offline, or "" if no follower runs where it would stop.
func strandsFollower(view *state.State, r api.Request) string {
	if r.Op != api.OpOffline || r.Force || view.Definition == nil {
		return ""
	}
	for _, named := range r.Groups {
		var names, facts []string
		for i := range view.Definition.ResourceGroups {
			g := &view.Definition.ResourceGroups[i]
			c, now := followed(view.Definition, g, named), view.Group(g.Name)
			if c == nil || now == nil {
				continue
			}
			node, inst := now.Holder()
			if inst == nil || r.Node != "" && r.Node != node || !view.Instance(named, node).Held {
				continue
			}
			canStop := !now.Suspended && inst.State != state.Error && inst.State != state.Unmanaged
			if canStop && (now.Offline || slices.Contains(r.Groups, g.Name)) {
				continue // the planner stops it first
			}
			is := string(view.Shown(g.Name, node).State)
			if now.Suspended {
				is = "suspended"
			}
			names, facts = append(names, g.Name), append(facts, g.Name+" needs it (condition "+c.Name+") and is "+is+" on "+node)
		}
		if len(names) == 0 {
			continue
		}
		list := strings.Join(names, ",")
		first := "clmgr offline resource_group " + list
		if r.Node != "" {
			first = "clmgr move resource_group " + list + " NODE=..., or " + first
		}
		return "group " + named + " cannot be brought offline, because " + strings.Join(facts, ", and ") + ". First run " + first +
			", or use clmgr -f to go on anyway"
	}
	return ""
}

// followersFirst puts the groups that others follow last, so that a follower is not moved just before it is stopped.
func followersFirst(d *cluster.Definition, groups []string) []string {
	var first, last []string
	for _, name := range groups {
		if slices.ContainsFunc(d.Conditions, func(c cluster.Condition) bool { return c.Group == name }) {
			last = append(last, name)
		} else {
			first = append(first, name)
		}
	}
	return append(first, last...)
}
