package webconsole

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/verdict"
)

// A judgement is the first thing on a page.
type judgement struct {
	Sign          sign
	Heading, Text string
}

func (o *one) judgement() judgement {
	j := judgement{Sign: signOf(o.verdict.Severity), Heading: o.heading()}
	if !o.old {
		j.Text = verdict.Counts(o.status)
	}
	return j
}

// seenBy says whose view the page shows, and how old it is.
func (o *one) seenBy() string {
	if o.seen.IsZero() {
		return ""
	}
	at := o.seen
	if c := &o.status.Cluster; c.Stale() {
		if c.AgeSeconds == nil {
			return ""
		}
		at = at.Add(-time.Duration(*c.AgeSeconds * float64(time.Second)))
	}
	return fmt.Sprintf("Seen by %s at %s", cmp.Or(o.status.Cluster.LocalNode, "the daemon"), o.clock(at))
}

const shortHistory = 8

// current is the page Now: is it well, what is wrong, where is everything, what happened.
func (c *console) current(_ *http.Request, o *one) (*page, error) {
	alarms := o.verdict.Alarms()
	notes := o.verdict.Problems[len(alarms):]
	var groups, nodes []row
	for i := range o.status.Groups {
		groups = append(groups, o.groupRow(&o.status.Groups[i]))
	}
	for i := range o.status.Nodes {
		nodes = append(nodes, o.nodeRow(&o.status.Nodes[i]))
	}
	events := o.happenings(shortHistory, func(e *api.Event) bool {
		return e.Group != "" || cmp.Or(e.Severity, api.SeverityInfo) != api.SeverityInfo
	})
	return o.page("").addAll("verdict", o.judgement(), "seen", o.seenBy(), "problems", o.findings(alarms), "groups", groups, "nodes", nodes,
		"notes", o.findings(notes), "events", events)
}

const explainWait = 3 * time.Second

// group shows where a group is and why, and which nodes could run it.
func (c *console) group(r *http.Request, o *one) (*page, error) {
	name := r.URL.Query().Get("n")
	g := o.status.Group(name)
	if g == nil {
		return nil, errNoPage
	}
	var why []string
	var nodes, holds []row
	var e api.Explanation
	err := errors.New("the state is old")
	if !o.old {
		e, err = c.explain(r.Context(), o, name)
	}
	if err == nil {
		why = e.Sentences
		for _, n := range e.Nodes {
			f := row{Sign: off, Page: "node", Name: n.Node, State: "cannot run it", Note: n.Reason}
			if n.Can {
				f.Sign, f.State = well, "can run it"
			}
			if in := g.On(n.Node); in != nil && in.State != api.GroupOffline {
				f.State = strings.ToLower(in.Text())
				f.Sign = o.groupRow(g).Sign
			}
			nodes = append(nodes, f)
		}
	} else {
		for i := range g.Instances {
			in := &g.Instances[i]
			nodes = append(nodes, row{Sign: unknown, Page: "node", Name: in.Node, State: strings.ToLower(in.Text()), Note: in.Reason})
		}
	}
	for _, a := range g.Applications {
		f := row{Name: a.Name, State: strings.ToLower(a.State) + " on " + a.Node, Note: a.Reason, Sign: well}
		switch a.State {
		case api.AppFailed:
			f.Sign = bad
		case api.AppOffline:
			f.Sign = off
		case api.AppMonFailed, api.AppSuspended:
			f.Sign = warning
		case api.Unknown:
			f.Sign = unknown
		}
		holds = append(holds, f)
	}
	for _, h := range g.Resources {
		if h.Kind == "application" {
			continue
		}
		f := row{Name: h.Name, State: strings.ReplaceAll(h.Kind, "_", " ") + ", " + cmp.Or(h.State, "unknown"), Note: strings.TrimSpace(h.Address + " " + h.Detail), Sign: unknown}
		switch h.State {
		case "running":
			f.Sign = well
		case "degraded":
			f.Sign = warning
		case "stopped":
			f.Sign = off
		}
		if h.Node != "" {
			f.State += " on " + h.Node
		}
		holds = append(holds, f)
	}
	if o.old {
		for i := range holds {
			holds[i].Sign = unknown
		}
	}
	return o.page(name).addAll("subject", o.groupRow(g), "seen", o.seenBy(), "problems", o.findings(o.verdict.About("resource_group", name)), "why", why,
		"orders", o.orders(o.groupOrders(g)),
		"tables", []table{{"Nodes", nodes}, {"Resources", holds}}, "events", o.happenings(shortHistory, func(e *api.Event) bool { return e.Group == name }))
}

// explain asks the daemon once for each version of its status, however many pages are open. A page that closes does not end the question.
func (c *console) explain(ctx context.Context, o *one, group string) (api.Explanation, error) {
	key := fmt.Sprint(o.index, " ", group)
	c.mu.Lock()
	e := c.explained[key]
	if e == nil || e.instance != o.status.Instance || e.version != o.status.Version {
		e = &explained{instance: o.status.Instance, version: o.status.Version, ready: make(chan struct{})}
		c.explained[key] = e
		c.desk.run(func() {
			ctx, cancel := context.WithTimeout(c.desk.ctx, explainWait)
			defer cancel()
			if e.answer, e.err = c.client(o.index).Explain(ctx, group, ""); e.err != nil { // the next page asks again
				c.mu.Lock()
				delete(c.explained, key)
				c.mu.Unlock()
			}
			close(e.ready)
		})
	}
	c.mu.Unlock()
	select {
	case <-e.ready:
		return e.answer, e.err
	case <-ctx.Done():
		return api.Explanation{}, ctx.Err()
	}
}

// A table is a list of objects with a heading.
type table struct {
	Heading string
	Rows    []row
}

// node shows a node, what runs there, and its addresses.
func (c *console) node(r *http.Request, o *one) (*page, error) {
	name := r.URL.Query().Get("n")
	n := o.status.Node(name)
	if n == nil {
		return nil, errNoPage
	}
	var why []string
	problems := o.verdict.About("node", name)
	if n.Reason != "" && len(problems) == 0 { // a problem says it already
		why = []string{n.Reason}
	}
	var runs, addresses, more []row
	for i := range o.status.Groups {
		g := &o.status.Groups[i]
		if in := g.On(name); in != nil {
			f := row{Sign: off, Page: "group", Name: g.Name, State: strings.ToLower(in.Text()), Note: in.Reason}
			if in.State != api.GroupOffline {
				f.Sign = o.groupRow(g).Sign
			} else if on := g.OnlineOn(); len(on) > 0 {
				f.State, f.Note = "runs on "+strings.Join(on, ", "), ""
			}
			runs = append(runs, f)
		}
	}
	for _, a := range n.Addresses {
		f := row{Sign: unknown, Name: a.Address, State: strings.ToLower(a.State), Note: a.Label + ", " + a.Kind + ", " + a.Network}
		switch {
		case o.old:
		case a.State == api.Up:
			f.Sign = well
		case a.State == api.Down:
			f.Sign = bad
		}
		addresses = append(addresses, f)
	}
	if l := n.Lease; l != nil {
		f := row{Name: "Lease", State: "the deadman is not armed, so this node cannot run groups now"}
		if l.Armed {
			f.State = "the deadman is armed"
			if l.MarginSeconds != nil && *l.MarginSeconds < o.status.Cluster.StaleSeconds/2 { // a lease that is renewed in time is no news
				f.Note = fmt.Sprintf("%.1f s are left until the node must stop its groups, unless the lease is renewed", *l.MarginSeconds)
			}
		}
		more = append(more, f)
	}
	if n.Version != "" {
		more = append(more, row{Name: "Version", State: n.Version})
	}
	return o.page(name).addAll("subject", o.nodeRow(n), "seen", o.seenBy(), "problems", o.findings(problems), "why", why, "orders", o.orders(o.nodeOrders(n)),
		"tables", []table{{"Groups", runs}, {"Addresses", addresses}, {"Protection", more}},
		"events", o.happenings(shortHistory, func(e *api.Event) bool { return e.Node == name }))
}

// A filter is the form above the events.
type filter struct {
	Severity, Group, Node string
	Groups, Nodes         []string
}

// history shows the events of a cluster.
func (c *console) history(r *http.Request, o *one) (*page, error) {
	q := r.URL.Query()
	f := filter{Severity: q.Get("severity"), Group: q.Get("group"), Node: q.Get("node")}
	for i := range o.status.Groups {
		f.Groups = append(f.Groups, o.status.Groups[i].Name)
	}
	for i := range o.status.Nodes {
		f.Nodes = append(f.Nodes, o.status.Nodes[i].Name)
	}
	severities := map[string][]api.Severity{"warning": {api.SeverityWarning, api.SeverityError}, "error": {api.SeverityError}}[f.Severity]
	events := o.happenings(keptEvents, func(e *api.Event) bool {
		return (f.Group == "" || e.Group == f.Group) && (f.Node == "" || e.Node == f.Node) && (severities == nil || slices.Contains(severities, e.Severity))
	})
	p := o.page("events")
	p.Form = f
	return p.addAll("seen", o.seenBy(), "history", events)
}

// A failure is what would happen if a node failed.
type failure struct {
	Node   string
	Groups []row
}

const simulationWait = 20 * time.Second

// whatIf simulates the failure of each node, once for each time that the page is loaded.
func (c *console) whatIf(r *http.Request, o *one) (*page, error) {
	p := o.page("what if")
	p.Still = true
	var answer struct {
		Refused string
		Nodes   []failure
	}
	losses, err := c.losses(r.Context(), o)
	if err != nil {
		answer.Refused = err.Error()
	}
	for i := range o.status.Nodes {
		n := o.status.Nodes[i].Name
		if s := o.status.Nodes[i].State; err != nil || s == api.NodeDead || s == api.NodeOffline {
			continue
		}
		f := failure{Node: n}
		for _, l := range losses {
			if l.Node != n {
				continue
			}
			w := row{Sign: well, Page: "group", Name: l.Group, State: "runs on " + strings.Join(l.To, ", "), Note: l.Why}
			if len(l.To) == 0 {
				w.Sign, w.State = bad, "runs on no node"
			}
			f.Groups = append(f.Groups, w)
		}
		answer.Nodes = append(answer.Nodes, f)
	}
	return p.addAll("seen", o.seenBy(), "whatif", answer)
}

func (c *console) losses(ctx context.Context, o *one) ([]api.Loss, error) {
	ctx, cancel := context.WithTimeout(ctx, simulationWait)
	defer cancel()
	if o.old {
		return nil, fmt.Errorf("the state of %s is not known now, so its failures cannot be simulated", o.name)
	}
	answer, err := c.client(o.index).WhatIf(ctx)
	return answer.Losses, err
}

// A tile is one cluster among several.
type tile struct {
	Sign           sign
	Index          int
	Name, Headline string
	Seen           string
	Groups, Nodes  []row
	allIsWell      bool
}

// tiles are all clusters, the worst first.
func (c *console) tiles(all []news) []tile {
	var out []tile
	for i := range all {
		o := c.one(i, all[i])
		t := tile{Sign: signOf(o.verdict.Severity), Index: i + 1, Name: o.name, Headline: o.verdict.Headline, allIsWell: o.verdict.AllIsWell()}
		if !o.seen.IsZero() {
			t.Seen = o.clock(o.seen)
		}
		for j := range o.status.Groups {
			t.Groups = append(t.Groups, o.groupRow(&o.status.Groups[j]))
		}
		for j := range o.status.Nodes {
			t.Nodes = append(t.Nodes, o.nodeRow(&o.status.Nodes[j]))
		}
		out = append(out, t)
	}
	order := []sign{bad, unknown, warning, well}
	slices.SortStableFunc(out, func(a, b tile) int { return cmp.Compare(slices.Index(order, a.Sign), slices.Index(order, b.Sign)) })
	return out
}

// all shows several clusters. Those that are well share a line.
func (c *console) all(_ *http.Request, all []news) (*page, error) {
	tiles := c.tiles(all)
	n := slices.IndexFunc(tiles, func(t tile) bool { return t.Sign == well })
	if n < 0 {
		n = len(tiles)
	}
	j := judgement{Sign: tiles[0].Sign, Heading: "All clusters are well"}
	switch {
	case n == 0 && slices.ContainsFunc(tiles, func(t tile) bool { return !t.allIsWell }):
		j.Heading = "No cluster needs attention"
	case n == 1:
		j.Heading = "1 cluster needs attention"
	case n > 1:
		j.Heading = fmt.Sprintf("%d clusters need attention", n)
	}
	j.Text = fmt.Sprintf("%d of %d clusters are well", len(tiles)-n, len(tiles))
	p := &page{Several: true, Title: j.Sign.Mark + " " + j.Heading}
	return p.addAll("verdict", j, "clusters", struct{ Bad, Well []tile }{tiles[:n], tiles[n:]})
}

// wall is for a screen that is read from across the room: signs and names.
func (c *console) wall(_ *http.Request, all []news) (*page, error) {
	tiles := c.tiles(all)
	p := &page{Wall: true, Title: tiles[0].Sign.Mark + " Holdfast"}
	return p.addAll("wall", tiles)
}
