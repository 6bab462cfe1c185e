package clutils

import (
	"cmp"
	"context"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/attribute"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// rule is the line of dashes of clRGinfo.
var rule = strings.Repeat("-", 77)

// rginfo implements clRGinfo. The formats match PowerHA's character for character, because scripts read them.
func rginfo(_ context.Context, t *ToolCall) error {
	groups, err := t.groups(t.args)
	if err != nil {
		return err
	}
	t.widths = widthsOf(&t.st, groups)
	switch {
	case t.has('s'), t.has('c'):
		t.rgColon(groups)
	case t.has('p'):
		t.rgPriority(groups)
	case t.has('v'):
		t.rgVerbose(groups)
	case t.has('t'):
		t.rgTimers(groups)
	case t.has('m'):
		t.rgMonitors(groups)
	case t.has('a'):
		t.rgLocations(groups)
	default:
		t.rgTable(groups)
		if t.Env.Columns > 0 { // on a terminal, only people read the output
			t.line("")
			session.Concerns(t.Out, &t.st, t.Env.Location)
		}
	}
	return nil
}

// A table's columns have PowerHA's widths, and grow to fit longer values.
type widths struct{ name, state, node int }

func widthsOf(st *api.Status, groups []*api.Group) widths {
	w := widths{15, 17, 16}
	for _, g := range groups {
		w.name = max(w.name, len(g.Name)+1)
		for i := range g.Instances {
			w.state = max(w.state, len(g.Instances[i].Text())+1)
			w.node = max(w.node, len(atSite(st, g.Instances[i].Node))+1)
		}
	}
	return w
}

func (t *ToolCall) rgTable(groups []*api.Group) {
	t.line("%s", rule)
	t.line("%s%sNode", Column("Group Name", t.widths.name), Column("Group State", t.widths.state))
	t.line("%s", rule)
	for k, g := range groups {
		if k > 0 {
			t.line("")
		}
		t.instances(g, func(string) string { return "" })
	}
}

// instances prints the rows of one group, with its name in the first row only.
func (t *ToolCall) instances(g *api.Group, last func(node string) string) {
	name := g.Name
	for i := range g.Instances {
		in := &g.Instances[i]
		t.line("%s%s%s%s", Column(name, t.widths.name), Column(in.Text(), t.widths.state), Column(atSite(&t.st, in.Node), t.widths.node), last(in.Node))
		name = ""
	}
	if len(g.Instances) == 0 {
		t.line("%s%s", Column(name, t.widths.name), api.Unknown)
	}
}

func (t *ToolCall) rgHead(g *api.Group, first bool) {
	if first {
		t.line("Cluster Name: %s", t.st.Cluster.Name)
	}
	t.line("")
	t.line("Resource Group Name: %s", g.Name)
}

func (t *ToolCall) rgNodes(g *api.Group) {
	t.line("%sGroup State", Column("Node", 29))
	t.line("%s %s", strings.Repeat("-", 28), strings.Repeat("-", 15))
	for i := range g.Instances {
		t.line("%s%s", Column(atSite(&t.st, g.Instances[i].Node), 29), g.Instances[i].Text())
	}
}

func (t *ToolCall) rgVerbose(groups []*api.Group) {
	for k, g := range groups {
		t.rgHead(g, k == 0)
		t.line("Startup Policy: %s", attribute.PolicyWords(g.Startup))
		t.line("Fallover Policy: %s", attribute.PolicyWords(g.Fallover))
		t.line("Fallback Policy: %s", attribute.PolicyWords(g.Fallback))
		t.line("Site Policy: %s", attribute.SitePolicyWords(g.SitePolicy))
		t.rgNodes(g)
	}
}

func sitePolicy(g *api.Group) string {
	return cmp.Or(map[string]string{"primary": "PPS", "either": "OES", "both": "OBS"}[g.SitePolicy], "ignore")
}

func (t *ToolCall) rgPriority(groups []*api.Group) {
	for k, g := range groups {
		t.rgHead(g, k == 0)
		if g.Override != nil {
			t.line("Primary instance(s):")
			t.line("The following node temporarily has the highest priority for this instance:")
			t.line("%s, user-requested rg_move performed on %s", g.Override.Node, t.stamp(g.Override.Time))
			t.line("")
		}
		t.rgNodes(g)
	}
}

func (t *ToolCall) rgTimers(groups []*api.Group) {
	t.line("%s%s%sDelayed Timers", Column("Group Name", t.widths.name), Column("Group State", t.widths.state), Column("Node", t.widths.node))
	t.line("%s", rule)
	for k, g := range groups {
		if k > 0 {
			t.line("")
		}
		t.instances(g, func(node string) string {
			// A timer belongs to the group: it is shown in the row of the group's node, or in the first row if the
			// group runs nowhere.
			on := g.OnlineOn()
			if len(on) > 0 && on[0] == node || len(on) == 0 && len(g.Instances) > 0 && g.Instances[0].Node == node {
				return t.timers(g)
			}
			return ""
		})
	}
}

func (t *ToolCall) timers(g *api.Group) string {
	var out []string
	for _, x := range g.Timers {
		word := "Fallback Timer"
		if x.Kind == api.TimerSettling {
			word = "Settling Timer"
		}
		out = append(out, word+": "+t.stamp(x.At))
	}
	return strings.Join(out, ", ")
}

// rgMonitors uses PowerHA's columns: the first node's state appears under State, that of each further node under
// Application state. A node's applications follow its line, indented by one space, which distinguishes them from
// groups.
func (t *ToolCall) rgMonitors(groups []*api.Group) {
	t.line("%s", rule)
	t.line("%s%s%sNode", Column("Group Name", t.widths.name), Column("State", t.widths.state), Column("Application state", 29))
	t.line("%s", rule)
	for _, g := range groups {
		for i := range g.Instances {
			in := &g.Instances[i]
			if i == 0 {
				t.line("%s%s%s%s", Column(g.Name, t.widths.name), Column(in.Text(), t.widths.state), Column("", 29), in.Node)
			} else {
				t.line("%s%s%s", Column("", t.widths.name+t.widths.state), Column(in.Text(), 29), in.Node)
			}
			for _, a := range g.Applications {
				if a.Node == in.Node || a.Node == "" && i == 0 {
					t.line("%s%s", Column(" "+a.Name, t.widths.name+t.widths.state), a.State)
				}
			}
		}
	}
}

// rgLocations is for scripts that run during an event.
func (t *ToolCall) rgLocations(groups []*api.Group) {
	t.line("%s", rule)
	t.line("%s%s%sPre-event Node", Column("Group Name", t.widths.name), Column("Group State", t.widths.state), Column("Node", t.widths.node))
	t.line("%s", rule)
	for k, g := range groups {
		if k > 0 {
			t.line("")
		}
		first := true
		t.instances(g, func(string) string {
			if !first {
				return ""
			}
			first = false
			return strings.Join(g.PreviousNodes, ",")
		})
	}
}

// rgColon prints the format for programs: group, state, node, concurrent or not, policies, site policy, the node's site,
// and empty fields. Like PowerHA 7.2.9 it prints 16 fields; older releases have 15, so monitoring made for PowerHA
// cannot rely on their number.
func (t *ToolCall) rgColon(groups []*api.Group) {
	for _, g := range groups {
		kind := "non-concurrent"
		if g.Startup == "OAAN" {
			kind = "concurrent"
		}
		for i := range g.Instances {
			in := &g.Instances[i]
			t.line("%s:%s:%s:%s:%s:%s:%s:%s:%s:: : ::::", g.Name, in.Text(), in.Node, kind, g.Startup, g.Fallover, g.Fallback, sitePolicy(g), t.st.SiteOf(in.Node))
		}
	}
}
