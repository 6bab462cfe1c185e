package main

import (
	"fmt"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/health"
)

// A view is the data to display at one moment.
type view struct {
	status  *api.Status // the last one seen; nil before the first
	seen    time.Time   // when it was seen, by this machine's clock; zero: just now
	err     error       // why there is no newer one
	now     time.Time
	events  []api.Event // the newest, oldest first
	summary bool        // the overview instead of PowerHA's layout
}

// A line is one row of the screen. Marked lines must stand out at a glance; their words carry the meaning too, because
// no terminal colours or attributes are relied upon.
type line struct {
	text     string
	marked   bool
	severity api.Severity // colours the whole line; if empty, words are coloured individually
}

const title = "clstat - Holdfast Cluster Status Monitor"

// lines returns the whole display in the layout of PowerHA's clstat, with the warnings.
func (v view) lines() []line {
	p := &page{lines: v.picture()}
	if v.status != nil {
		for _, w := range v.status.Cluster.Warnings {
			p.mark("WARNING: %s", w)
		}
	}
	return p.lines
}

func (v view) picture() []line {
	p := &page{}
	p.add("                %s", title)
	p.add("                %s", strings.Repeat("-", len(title)))
	if v.status == nil {
		p.mark("no state yet: %s", v.trouble())
		return p.lines
	}
	st := v.status
	p.add("%-47s %s", fmt.Sprintf("Cluster: %s  (%d)", st.Cluster.Name, st.Cluster.ID), v.now.Format("Mon Jan _2 15:04:05 2006"))
	old := v.age()
	if old != "" {
		p.mark("STALE: %s, so this information is old", old)
	}
	p.cluster(st, old != "")
	for i := range st.Nodes {
		p.node(st, &st.Nodes[i])
	}
	p.elsewhere(st)
	return p.lines
}

func (v view) trouble() string {
	if v.err == nil {
		return "waiting for the daemon"
	}
	return v.err.Error()
}

// age describes how old the displayed status is. It returns "" if it is current.
func (v view) age() string {
	silent := time.Duration(0)
	if !v.seen.IsZero() && v.err != nil {
		silent = v.now.Sub(v.seen)
	}
	c := &v.status.Cluster
	switch {
	case v.err != nil:
		return fmt.Sprintf("the daemon has not answered for %s (%v)", span(silent), v.err)
	case !c.Stale():
		return ""
	case c.AgeSeconds == nil:
		return "this node has not heard a leader since its daemon started"
	}
	return fmt.Sprintf("this node has not heard a leader for %s", span(time.Duration(*c.AgeSeconds*float64(time.Second))))
}

func span(d time.Duration) string {
	if d < 10*time.Second {
		return fmt.Sprintf("%.1f s", d.Seconds())
	}
	return d.Round(time.Second).String()
}

// A page collects lines.
type page struct{ lines []line }

func (p *page) add(format string, args ...any)  { p.put(false, format, args...) }
func (p *page) mark(format string, args ...any) { p.put(true, format, args...) }

func (p *page) put(marked bool, format string, args ...any) {
	text := api.Printable(fmt.Sprintf(format, args...))
	p.lines = append(p.lines, line{text: strings.TrimRight(text, " "), marked: marked})
}

func (p *page) cluster(st *api.Status, stale bool) {
	state, sub := "UP", st.Cluster.State
	switch {
	case stale, sub == "":
		state, sub = api.Unknown, api.Unknown
	case sub == api.ClusterNotConfigured:
		state = "NOT CONFIGURED"
	case sub == api.ClusterOffline:
		state = "DOWN"
	}
	p.add("                State: %-17sNodes: %d", state, len(st.Nodes))
	p.put(sub == api.ClusterError, "                SubState: %s", sub)
}

func (p *page) node(st *api.Status, n *api.Node) {
	state := nodeState(n)
	p.put(state != "UP", "        Node: %-18sState: %s%s", n.Name, state, detail(n))
	for _, a := range n.Addresses {
		up := a.State
		if up == "" {
			up = api.Unknown
		}
		p.add("           Interface: %-24sAddress: %s", fmt.Sprintf("%s (%d)", a.Label, networkID(st, a.Network)), a.Address)
		p.put(up != api.Up, "           %-35sState:   %s", "", up)
	}
	for i := range st.Conditions {
		if r := st.Conditions[i].On(n.Name); r != nil && r.State == api.ConditionFails {
			p.mark("           Condition: %-24sState:   FAILED%s", st.Conditions[i].Name, inBrackets(r.Reason))
		}
	}
	for i := range st.Groups {
		g := &st.Groups[i]
		if in := g.On(n.Name); in != nil && in.State != api.GroupOffline {
			p.put(in.State != api.GroupOnline, "           Resource Group: %-19sState:  %s", g.Name, groupState(in))
		} else if in != nil && in.Secondary != "" {
			p.put(in.Secondary != api.GroupOnline, "           Resource Group: %-19sState:  %s", g.Name, standbyState(st, g, in))
		}
	}
}

// elsewhere lists the groups that no node above shows.
func (p *page) elsewhere(st *api.Status) {
	for i := range st.Groups {
		g := &st.Groups[i]
		nowhere, due := true, ""
		for k := range g.Instances {
			nowhere = nowhere && g.Instances[k].State == api.GroupOffline
			if due == "" && g.Instances[k].Due != "" {
				due = " (due to " + strings.ToLower(g.Instances[k].Due) + ")"
			}
		}
		if nowhere {
			p.mark("        Resource Group: %-22sState:  Off line%s", g.Name, due)
		}
	}
}

func networkID(st *api.Status, name string) int {
	for i := range st.Networks {
		if st.Networks[i].Name == name {
			return i
		}
	}
	return 0
}

// nodeState is the state in clstat's words.
func nodeState(n *api.Node) string {
	switch n.State {
	case api.NodeNormal, api.NodeUnmanaged:
		return "UP"
	case api.NodeOffline, api.NodeDead, api.NodeQuarantined:
		return "DOWN"
	case api.NodeJoining, api.NodeLeaving:
		return n.State
	}
	return api.Unknown
}

// detail returns the information that UP and DOWN alone leave out.
func detail(n *api.Node) string {
	var parts []string
	if n.Witness {
		parts = append(parts, "witness")
	}
	switch n.State {
	case api.NodeNormal, api.NodeJoining, api.NodeLeaving, "":
	default:
		parts = append(parts, strings.TrimSuffix(strings.ToLower(n.State)+": "+n.Reason, ": "))
	}
	return inBrackets(strings.Join(parts, ", "))
}

func inBrackets(text string) string {
	if text == "" {
		return ""
	}
	return " (" + text + ")"
}

// standbyState describes a group on a node that has its standby.
func standbyState(st *api.Status, g *api.Group, i *api.Instance) string {
	text := groupState(&api.Instance{State: i.Secondary}) + " (Secondary)"
	if i.Secondary != api.GroupOnline {
		text += ": " + health.LocalTimes(health.CopyIs(st, g, i.Node), time.Local, st.Time)
	}
	return text
}

func groupState(i *api.Instance) string {
	words := map[string]string{
		api.GroupOnline: "On line", api.GroupOffline: "Off line", api.GroupAcquiring: "Acquiring", api.GroupReleasing: "Releasing",
		api.GroupError: "Error", api.GroupTempError: "Temporary error", api.GroupUnmanaged: "Unmanaged",
	}
	w, ok := words[i.State]
	if !ok {
		w = "Unknown"
	}
	if i.Reason != "" && i.State != api.GroupOnline {
		w += " (" + i.Reason + ")"
	}
	return w
}
