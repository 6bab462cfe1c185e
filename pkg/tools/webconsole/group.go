package webconsole

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/client"
	"github.com/holdfast-ha/holdfast/pkg/model/attribute"
)

// group shows where a group is and why, its resources, and which nodes could run it.
func (c *console) group(r *http.Request, o *one) (*page, error) {
	name := r.URL.Query().Get("n")
	g := o.status.Group(name)
	if g == nil {
		return nil, errNoPage
	}
	why, nodes := c.candidates(r, o, g)
	settings, err := c.settings.get(r, o, pageWait, question[api.Settings]{key: name,
		version: fmt.Sprint(o.status.Instance, " ", o.status.Cluster.DefinitionVersion),
		ask: func(ctx context.Context, c *client.Client) (api.Settings, error) {
			return c.Settings(ctx, name)
		}})
	resources := table{Heading: "Resources", Rows: o.resourceRows(g, settings)}
	if err != nil {
		resources.Note = "The settings are not known: " + whyUnknown(err) + "."
	}
	policy := table{Heading: "Policies", Rows: policies(g), Details: attributesOf(settings, "resource_group", name), Buttons: o.editButtons("resource_group", name)}
	subject := o.groupRow(g)
	subject.Note = strings.Trim(g.Description+", "+subject.Note, ", ")
	day := c.chart(r, o, periodOf("day"), []string{name})
	return o.page(name).addAll("subject", subject, "seen", o.seenBy(),
		"problems", o.allCards(o.verdict.About("resource_group", name)), "orders", c.offer(r, o, api.ChoicesQuery{Group: name}),
		"work", o.work(name), "graph", o.dependencies(name),
		"tables", []table{{Heading: "Failures", Rows: o.failedStarts(name)}, o.copiesOf(g), resources, {Heading: "Conditions", Rows: o.conditionsOf(g)}, {Heading: "Nodes", Rows: nodes},
			c.evidenceTable(r, o, name), policy}, "why", why, "day", day,
		"events", o.eventRows(shortHistory, func(e *api.Event) bool { return e.Group == name }))
}

// candidates explains why a group is where it is, and whether each node could run it.
func (c *console) candidates(r *http.Request, o *one, g *api.Group) (why []string, nodes []row) {
	var e api.Explanation
	var err error = errNoContact
	if !o.old {
		e, err = c.explanations.get(r, o, pageWait, question[api.Explanation]{key: g.Name, version: o.version(),
			ask: func(ctx context.Context, c *client.Client) (api.Explanation, error) {
				return c.Explain(ctx, g.Name, "")
			}})
	}
	if err != nil {
		for i := range g.Instances {
			in := &g.Instances[i]
			nodes = append(nodes, o.agedState(row{Sign: unknown, Page: "node", Name: in.Node, State: instanceState(in), Note: o.local(in.Reason)},
				in.State != api.Unknown))
		}
		return nil, nodes
	}
	for _, n := range e.Nodes {
		f := row{Sign: off, Page: "node", Name: n.Node, State: "cannot run it", Note: o.local(n.Reason)}
		if n.Can {
			f.Sign, f.State = well, "can run it"
		}
		if in := g.On(n.Node); in != nil && in.State != api.GroupOffline {
			f.Sign, f.State = o.groupRow(g).Sign, instanceState(in)
		}
		nodes = append(nodes, f)
	}
	for _, sentence := range e.Sentences {
		why = append(why, o.local(sentence))
	}
	return why, nodes
}

func instanceState(in *api.Instance) string {
	if in.Text() == api.Unknown {
		return "not known"
	}
	return strings.ToLower(in.Text())
}

var (
	applicationSigns = map[string]sign{api.AppMonitored: well, api.AppNotMonitored: well, api.AppFailed: bad, api.AppOffline: off,
		api.AppMonFailed: warning, api.AppSuspended: warning}
	resourceSigns = map[string]sign{"running": well, "degraded": warning, "stopped": off}
)

// resourceRows are a group's applications, their monitors and its other resources, each with its state and settings.
func (o *one) resourceRows(g *api.Group, settings api.Settings) []row {
	var rows []row
	add := func(class string, f row) {
		for _, a := range attributesOf(settings, class, f.Name) {
			if a.Default {
				f.Defaults = append(f.Defaults, a)
			} else {
				f.Settings = append(f.Settings, a)
			}
		}
		if f.Sign != (sign{}) {
			f = o.aged(f)
		}
		f.Buttons = o.editButtons(class, f.Name)
		rows = append(rows, f)
	}
	for _, a := range g.Applications {
		state := strings.NewReplacer("online ", "online, ", "unknown", "not known").Replace(strings.ToLower(a.State))
		add("application_controller", row{Sign: cmp.Or(applicationSigns[a.State], unknown), Name: a.Name,
			State: "application, " + state + " on " + a.Node, Note: a.Reason})
	}
	for _, h := range g.Resources {
		class := h.Kind
		if class == "application" {
			if slices.ContainsFunc(g.Applications, func(a api.Application) bool { return a.Name == h.Name }) {
				continue
			}
			class = "application_controller"
		}
		add(class, o.resourceRow(&h, len(attributesOf(settings, class, h.Name)) > 0))
	}
	for _, s := range settings.Objects {
		if s.Class == "application_monitor" {
			add(s.Class, row{Name: s.Name, State: "monitor"})
		}
	}
	return rows
}

func (o *one) resourceRow(h *api.Resource, hasSettings bool) row {
	f := row{Sign: cmp.Or(resourceSigns[h.State], unknown), Name: h.Name, Note: h.Detail}
	state := h.State
	if f.Sign == unknown {
		state = "not known"
	}
	if h.Node != "" {
		state += " on " + h.Node
	}
	for _, p := range o.status.Concerns { // only the group's own node has such a loss in the resource's state
		if p.Code == "resource_lost" && p.Class == h.Kind && p.Object == h.Name && f.Sign == well {
			f.Sign, state, f.Note = warning, "has a problem on "+h.Node, p.What
		}
	}
	f.State = strings.ReplaceAll(h.Kind, "_", " ") + ", " + state
	if !hasSettings {
		f.Note = strings.TrimSpace(h.Address + " " + f.Note)
	}
	return f
}

func attributesOf(s api.Settings, class, name string) []api.Setting {
	for _, object := range s.Objects {
		if object.Class == class && object.Name == name {
			return object.Attributes
		}
	}
	return nil
}

func policies(g *api.Group) []row {
	var rows []row
	for _, p := range [][2]string{{"Startup", g.Startup}, {"Fallover", g.Fallover}, {"Fallback", g.Fallback}} {
		if p[1] != "" {
			rows = append(rows, row{Name: p[0], State: strings.ToLower(attribute.PolicyWords(p[1]))})
		}
	}
	if len(g.ApartFrom) > 0 {
		rows = append(rows, row{Name: "Runs apart", State: "from " + strings.Join(g.ApartFrom, ", ") + ", if there are enough nodes"})
	}
	return rows
}
