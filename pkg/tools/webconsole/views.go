package webconsole

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/health"
)

// A judgement is the verdict at the top of a page.
type judgement struct {
	Sign          sign
	Heading, Text string
	Cause         string // links to the cards when they are below the groups
}

func (o *one) judgement(alarms []card) judgement {
	j := judgement{Sign: signOf(o.verdict.Severity), Heading: string(o.verdict.Summary)}
	if !o.old {
		j.Text = health.Counts(o.status)
	}
	if len(alarms) > 0 {
		j.Cause = capital(o.local(o.verdict.Brief()))
	}
	return j
}

// seenBy says whose view the page shows, and how old it is.
func (o *one) seenBy() string {
	if o.knownAt().IsZero() {
		return ""
	}
	return fmt.Sprintf("Seen by %s at %s", cmp.Or(o.status.Cluster.LocalNode, "the daemon"), o.clock(o.knownAt()))
}

// knownAt returns when the state that is shown was last known to be current.
func (o *one) knownAt() time.Time {
	if o.status.Cluster.Stale() {
		return o.status.Heard()
	}
	return o.seen
}

const shortHistory = 8

// current shows the first page: the verdict, the groups' locations, the problems and recent events.
func (c *console) current(r *http.Request, o *one) (*page, error) {
	alarms, notes := o.cards(o.verdict.Problems)
	var nodes []row
	for i := range o.status.Nodes {
		nodes = append(nodes, o.nodeRow(&o.status.Nodes[i]))
	}
	events := o.eventRows(shortHistory, func(e *api.Event) bool {
		return e.Group != "" || cmp.Or(e.Severity, api.SeverityInfo) != api.SeverityInfo
	})
	// The groups come before the problems, so that they are on the first screen of a phone.
	find := searchOf(r)
	find.Filters = true
	return o.page("").addAll("verdict", o.judgement(alarms), "seen", o.seenBy(), "search", find.ifNeeded(len(o.status.Groups)), "groups", o.grid(find), "problems", alarms,
		"graph", o.dependencies(""), "nodes", nodes, "safeguards", c.safeguards(r, o), "work", o.work(""), "notes", notes, "events", events)
}

// A table is a list of objects with a heading.
type table struct {
	Heading, Note string
	Rows          []row
	Details       []api.Setting // folded away
	Buttons       []button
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
	events := o.eventRows(keptEvents, func(e *api.Event) bool {
		return (f.Group == "" || e.Group == f.Group) && (f.Node == "" || e.Node == f.Node) && (severities == nil || slices.Contains(severities, e.Severity))
	})
	p := o.page("events")
	p.Filters = true
	// Without a leader nothing is written into the history, so what is wrong now comes first.
	var now []card
	if !o.status.Cluster.Quorum.Have || o.old {
		now, _ = o.cards(o.verdict.Problems)
	}
	return p.addAll("filter", f, "seen", o.seenBy(), "problems", now, "history", events)
}

// A failure describes what would happen if a node failed.
type failure struct {
	Node   string
	Groups []row // those that would not run first
	More   string
}

const simulationWait = 20 * time.Second

// whatIf simulates the failure of each node, once for each time that the page is loaded.
func (c *console) whatIf(r *http.Request, o *one) (*page, error) {
	p := o.still("what if")
	var answer struct {
		Refused string
		Nodes   []failure
		Sites   []table
	}
	answer.Sites = o.siteTables()
	find := searchOf(r)
	effects, err := c.simulate(r.Context(), o)
	if err != nil {
		answer.Refused = err.Error()
	}
	for i := range o.status.Nodes {
		n := o.status.Nodes[i].Name
		if s := o.status.Nodes[i].State; err != nil || s == api.NodeDead || s == api.NodeOffline {
			continue
		}
		f := failure{Node: n}
		for _, l := range effects.Losses {
			if l.Node != n {
				continue
			}
			w := row{Sign: well, Page: "group", Name: l.Group, State: "runs on " + strings.Join(l.To, ", "), Note: l.Why}
			if len(l.To) == 0 {
				w.Sign, w.State = bad, "runs on no node"
			} else if len(l.Failing) > 0 {
				w.Sign, w.State, w.Note = warning, w.State+", but may not serve there", strings.Join(l.Failing, "; ")
			}
			f.Groups = append(f.Groups, w)
		}
		for _, l := range effects.Restarts {
			if l.Node == n {
				f.Groups = append(f.Groups, row{Sign: moving, Page: "group", Name: l.Group, State: "restarts on " + strings.Join(l.To, ", "), Note: l.Why})
			}
		}
		f.Groups = slices.DeleteFunc(f.Groups, func(w row) bool { return !find.has(w.Name) })
		slices.SortStableFunc(f.Groups, func(a, b row) int { return compareSigns(a.Sign, b.Sign) })
		f.Groups, f.More = f.Groups[:min(len(f.Groups), mostListed)], leftOut(len(f.Groups), mostListed)
		answer.Nodes = append(answer.Nodes, f)
	}
	return p.addAll("title", "What if a node fails now?", "seen", o.seenBy(), "search", find.ifNeeded(len(o.status.Groups)), "whatif", answer)
}

func (c *console) simulate(ctx context.Context, o *one) (api.WhatIf, error) {
	ctx, cancel := context.WithTimeout(ctx, simulationWait)
	defer cancel()
	if o.old {
		return api.WhatIf{}, fmt.Errorf("the state of %s is not known now, so its failures cannot be simulated", o.name)
	}
	return c.client(o.index).WhatIf(ctx)
}

// A tile is one cluster among several.
type tile struct {
	Sign           sign
	Index          int
	Name, Headline string
	Seen           string
	Columns        []column
	allIsWell      bool
}

// tiles returns all clusters, worst first.
func (c *console) tiles(r *http.Request, all []news) []tile {
	var out []tile
	for i := range all {
		o := c.one(r, i, all[i])
		t := tile{Sign: signOf(o.verdict.Severity), Index: i + 1, Name: o.name, Headline: string(o.verdict.Summary) + ": " + o.local(o.verdict.Brief()),
			allIsWell: o.verdict.AllIsWell()}
		t.Seen = o.seenBy()
		t.Columns = o.wallColumns()
		out = append(out, t)
	}
	order := []sign{bad, unknown, warning, well}
	slices.SortStableFunc(out, func(a, b tile) int { return cmp.Compare(slices.Index(order, a.Sign), slices.Index(order, b.Sign)) })
	return out
}

// all shows several clusters. The healthy ones share a line.
func (c *console) all(r *http.Request, all []news) (*page, error) {
	tiles := c.tiles(r, all)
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
func (c *console) wall(r *http.Request, all []news) (*page, error) {
	tiles := c.tiles(r, all)
	p := &page{Wall: true, Title: tiles[0].Sign.Mark + " Holdfast"}
	const mostAcross = 6
	across := min(int(math.Ceil(math.Sqrt(float64(len(tiles))))), mostAcross)
	return p.addAll("wall", struct {
		Across int
		Tiles  []tile
	}{across, tiles})
}
