package overview

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/health"
)

// Up to manyGroups have a row each. Of more, only a few of each state have one, and those that serve have none.
const manyGroups, ofEachState = 12, 2

func (s Screen) groups(st *api.Status) []health.Line {
	rows := [][]string{{"GROUP", "STATE", "NODE", "STANDBY", "ADDRESS"}}
	var states []string
	shown, left := map[string]int{}, map[string]map[string]int{}
	for i := range st.Groups {
		g := &st.Groups[i]
		state, nodes := standing(st, g)
		if !s.All && len(st.Groups) > manyGroups && (state == api.GroupOnline || shown[state] == ofEachState) {
			if left[state] == nil {
				states, left[state] = append(states, state), map[string]int{}
			}
			left[state][strings.Join(nodes, ",")]++
			continue
		}
		shown[state]++
		var addresses []string
		for _, r := range g.Resources {
			if r.Address != "" && (r.Site == "" || r.Node != "") {
				addresses = append(addresses, r.Address)
			}
		}
		rows = append(rows, []string{g.Name, state, s.short(nodes), s.standbys(st, g), cmp.Or(strings.Join(addresses, ", "), "-")})
	}
	var out []health.Line
	if len(rows) > 1 {
		out = s.table(rows)
	}
	for _, state := range states {
		out = append(out, health.Fold(counted(st, state, left[state], shown[state] > 0), "", "  ", s.Width, "")...)
	}
	if len(states) > 0 {
		out = append(out, health.Line{Text: "(-v lists all)"})
	}
	return out
}

// counted describes the groups of one state that have no row.
func counted(st *api.Status, state string, byNode map[string]int, more bool) string {
	total := 0
	for _, n := range byNode {
		total += n
	}
	var places []string
	for i := range st.Nodes {
		if name := st.Nodes[i].Name; byNode[name] > 0 {
			places = append(places, fmt.Sprintf("%d on %s", byNode[name], name))
		}
	}
	text := fmt.Sprintf("%d %s", total, state)
	if more {
		text = fmt.Sprintf("%d more %s", total, state)
	}
	return strings.TrimSuffix(text+": "+strings.Join(places, ", "), ": ")
}

// standing returns the word for a group as a whole, and the nodes that it is about.
func standing(st *api.Status, g *api.Group) (state string, nodes []string) {
	for _, state = range []string{api.GroupOnline, api.GroupAcquiring, api.GroupReleasing, api.Unknown, api.GroupUnmanaged,
		api.GroupError, api.GroupTempError, api.GroupOffline} {
		for _, in := range g.Instances {
			if in.State == state && state != api.GroupOffline {
				nodes = append(nodes, in.Node)
			}
		}
		if len(nodes) > 0 {
			break
		}
	}
	if state == api.Unknown && st.Cluster.Stale() { // all other nodes are unknown, also those that never had it
		nodes = slices.DeleteFunc(nodes, func(node string) bool { return g.On(node).Was == api.GroupOffline })
	}
	switch {
	case g.Suspended:
		state = "SUSPENDED"
	case state == api.GroupOffline && g.Queued != nil:
		state, nodes = "WAITING", []string{g.Queued.Node}
	case state != api.GroupOnline:
	case slices.ContainsFunc(g.Applications, func(a api.Application) bool { return a.State == api.AppFailed }):
		state = "FAILED"
	case health.Unrouted(st, g.Name), g.Route != nil && g.Route.State == api.RouteFailed:
		state = "NO ROUTE"
	case g.Route != nil && g.Route.State == api.RoutePending:
		state = "ROUTING"
	case health.Unreachable(st, g):
		state = "NO NETWORK"
	case health.Unanswered(st, g):
		state = "NO ANSWER"
	}
	return state, nodes
}

func (s Screen) standbys(st *api.Status, g *api.Group) string {
	switch {
	case len(g.OnlineOn()) != 1 || st.Cluster.Stale():
		return "-"
	case g.Suspended:
		return "none"
	}
	if ready := health.Standbys(st, g); len(ready) > 0 {
		return s.short(ready)
	}
	return "none"
}

func (s Screen) short(nodes []string) string {
	const room = 16
	if s.All {
		return cmp.Or(strings.Join(nodes, ", "), "-")
	}
	return cmp.Or(fit(strings.Join(nodes, ", "), room), "-")
}
