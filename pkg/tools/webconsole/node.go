package webconsole

import (
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// node shows a node, its groups, its addresses and its vote.
func (c *console) node(r *http.Request, o *one) (*page, error) {
	name := r.URL.Query().Get("n")
	n := o.status.Node(name)
	if n == nil {
		return nil, errNoPage
	}
	var why []string
	problems := o.verdict.About("node", name)
	if n.Reason != "" && len(problems) == 0 { // a problem says it already
		why = []string{o.local(n.Reason)}
	}
	tables := []table{{Heading: "Groups", Rows: o.groupsOn(name)}, {Heading: "Conditions", Rows: o.conditionsOn(name)},
		{Heading: "Addresses", Rows: o.addressRows(n)}, o.nodeProtection(n)}
	slices.SortStableFunc(tables[0].Rows, func(a, b row) int { return compareSigns(a.Sign, b.Sign) })
	if more := len(tables[0].Rows) - mostListed; more > 0 {
		tables[0].Rows, tables[0].Note = tables[0].Rows[:mostListed], fmt.Sprintf("%d more are left out. The first page has a search.", more)
	}
	if n.Witness {
		tables[0].Note = "None: a witness only votes."
	}
	return o.page(name).addAll("subject", o.nodeRow(n), "seen", o.seenBy(), "problems", o.allCards(problems), "why", why,
		"orders", c.offer(r, o, api.ChoicesQuery{Node: name}), "work", o.work(name), "tables", tables,
		"events", o.eventRows(shortHistory, func(e *api.Event) bool { return e.Node == name }))
}

// groupsOn lists the groups that a node can run. A group that runs elsewhere is shown with its location.
func (o *one) groupsOn(node string) []row {
	var rows []row
	for i := range o.status.Groups {
		g := &o.status.Groups[i]
		in := g.On(node)
		if in == nil {
			continue
		}
		f := o.groupRow(g)
		f.Note = ""
		switch on := g.OnlineOn(); {
		case in.State != api.GroupOffline:
			f = o.agedState(row{Sign: f.Sign, Page: f.Page, Name: f.Name, State: instanceState(in) + " here"}, in.State != api.Unknown)
			if in.State != api.GroupOnline {
				f.Note = o.local(in.Reason)
			}
		case in.Secondary != "":
			f = o.copyRow(g, g.Copies.On(node))
			f.Page, f.Name = "group", g.Name
		case len(on) > 0:
			f = o.aged(row{Sign: off, Page: f.Page, Name: f.Name, State: "runs on " + strings.Join(on, ", ")})
		}
		rows = append(rows, f)
	}
	return rows
}

func (o *one) addressRows(n *api.Node) []row {
	var rows []row
	for _, a := range n.Addresses {
		f := row{Sign: unknown, Name: a.Address, State: "not known", Note: a.Label + ", " + a.Kind + ", " + a.Network}
		switch a.State {
		case api.Up:
			f.Sign, f.State = well, "up"
		case api.Down:
			f.Sign, f.State = bad, "down"
		}
		rows = append(rows, o.aged(f))
	}
	return rows
}

func (o *one) nodeProtection(n *api.Node) table {
	t := table{Heading: "Protection", Rows: []row{{Name: "Vote", State: "has none"}}}
	if n.Voter {
		t.Rows[0].State = "has one"
	}
	if repo := o.status.Cluster.Repository; repo != nil && repo.Host == n.Name && repo.Alive && !o.old {
		t.Rows[0].State += ", and hosts that of the repository disk " + repo.Name
	}
	detail := func(name, value string) {
		if value != "" {
			t.Details = append(t.Details, api.Setting{Name: name, Value: value})
		}
	}
	detail("Version", n.Version)
	detail("Boot number", strconv.FormatUint(n.Incarnation, 10))
	l := n.Lease
	if l == nil || o.err != nil || n.State == api.Unknown {
		return t
	}
	f := row{Name: "Lease", State: "the deadman is not armed"}
	if l.Armed {
		f.State = "the deadman is armed"
		// The time left matters only where the lease is not being renewed.
		if l.MarginSeconds != nil && *l.MarginSeconds > 0 && (o.old || n.State == api.NodeSilent) {
			f.Note = fmt.Sprintf("%.1f s are left until the node must stop its groups, unless the lease is renewed", *l.MarginSeconds)
		}
	}
	t.Rows = append(t.Rows, f)
	detail("Deadman", strings.TrimSpace(l.Class+" "+l.Backend))
	detail("Deadman mode", l.Mode)
	return t
}
