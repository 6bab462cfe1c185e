package overview

import (
	"cmp"
	"fmt"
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
		stands := health.StandingOf(st, g)
		state, nodes := stands.State, stands.Nodes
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
