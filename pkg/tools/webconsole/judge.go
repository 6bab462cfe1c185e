package webconsole

import (
	"cmp"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/health"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// A sign shows a state at a glance. Its shape and mark work without colour, and a word always accompanies it.
type sign struct{ Mark, Class string }

var (
	well    = sign{"✓", "ok"}
	warning = sign{"!", "warn"}
	bad     = sign{"×", "bad"}
	unknown = sign{"?", "unknown"}
	moving  = sign{"…", "moving"}
	off     = sign{"–", "off"}
)

func signOf(s api.Severity) sign {
	switch s {
	case api.SeverityOK:
		return well
	case api.SeverityWarning:
		return warning
	case api.SeverityError:
		return bad
	case api.SeverityInfo:
		return off
	}
	return unknown
}

// one is a cluster as its pages show it.
type one struct {
	news
	index    int
	name     string
	verdict  health.Verdict
	old      bool // the following data is stale
	console  *console
	location *time.Location
	now      time.Time
}

func (c *console) one(r *http.Request, i int, n news) *one {
	o := &one{news: n, index: i, name: cmp.Or(c.Clusters[i].Name, "the cluster"), console: c, location: c.zoneOf(r), now: c.now()}
	if n.status != nil && n.status.Cluster.Name != "" {
		o.name = n.status.Cluster.Name
	}
	switch {
	case n.err != nil:
		p := api.Problem{Severity: api.SeverityUnknown, Class: "cluster", Object: o.name, What: "no answer from " + o.name, Why: n.err.Error()}
		if n.status != nil {
			p.Since, p.Advice = &n.seen, "This page shows the state from before. It continues by itself when the cluster answers"
		}
		o.old = true
		o.verdict = health.Unknown(health.NotKnown, p.What, p)
	case n.status == nil:
		o.old = true
		o.verdict = health.Unknown(health.NotKnownYet, "waiting for the first answer")
	default:
		o.verdict = health.Judge(n.status)
		o.old = n.status.Cluster.Stale()
	}
	if o.status == nil {
		o.status = &api.Status{}
	}
	return o
}

// page returns a page that follows the cluster, and has its verdict in the title.
func (o *one) page(name string) *page {
	p := o.still(name)
	p.Still, p.Title = false, signOf(o.verdict.Severity).Mark+" "+o.name+": "+string(o.verdict.Summary)+phrase.If(name != "", " - "+name)
	return p
}

// still returns a page that does not, and so makes no claim there.
func (o *one) still(name string) *page {
	p := &page{Up: "../", Name: o.name, Several: len(o.console.Clusters) > 1, Still: true, Title: o.name + ": " + name, Edits: o.edits()}
	if o.me.Login != "" {
		p.Login = o.me.Login + ", until " + o.clock(o.me.LoginEnds)
	}
	return p
}

// A row is a group, a node or another object with its state.
type row struct {
	Sign                    sign
	Page, Name, State, Note string // Page is the object's page, if any
	Since                   string
	Link                    string        // instead of Page: a page that is not about one object
	Settings, Defaults      []api.Setting // the defaults are folded away
	Buttons                 []button
}

// A button leads to a form or a plan.
type button struct{ Title, Page string }

// standings words the states of a group; @ stands for its nodes.
var standings = map[string]struct {
	sign sign
	text string
}{
	api.GroupOnline: {well, "online on @"}, api.GroupOffline: {off, "runs on no node"},
	api.GroupAcquiring: {moving, "starting on @"}, api.GroupReleasing: {moving, "stopping on @"},
	api.GroupError: {bad, "error on @"}, api.GroupTempError: {bad, "error on @"},
	api.Unknown: {unknown, "not known, last on @"}, api.GroupUnmanaged: {warning, "unmanaged on @"},
	health.Suspended: {warning, "suspended on @"}, health.Waiting: {moving, "waits for its start on @"},
	health.Failed: {bad, "application failed on @"}, health.Routing: {moving, "online on @, waits for its route"},
	health.NoRoute: {bad, "online on @, but without its route"}, health.NoNetwork: {bad, "online on @, but without its network"},
	health.NoAnswer: {bad, "online on @, but it does not answer"},
}

// groupRow says where a group is, as clmgr status does.
func (o *one) groupRow(g *api.Group) row {
	stands := health.StandingOf(o.status, g)
	words := standings[stands.State]
	r := row{Sign: words.sign, Page: "group", Name: g.Name, Since: o.since(stands.Since),
		State: strings.Replace(words.text, "@", cmp.Or(strings.Join(stands.Nodes, ", "), "no node"), 1)}
	if stands.State == api.GroupOffline && g.Wanted == api.GroupOffline {
		r.State = "offline, stopped by an operator"
	}
	var notes []string
	if stands.State == api.GroupOnline && g.Service.Down() {
		notes = append(notes, "it does not serve")
	}
	if r.Sign == well || r.Sign == off || r.Sign == warning {
		if worst := health.Worst(o.verdict.About("resource_group", g.Name)); worst != api.SeverityOK {
			r.Sign = signOf(worst)
		}
	}
	if text := readyStandbys(g); text != "" {
		notes = append(notes, text)
	}
	for i := range g.Resources {
		if a := g.Resources[i].Address; a != "" && !slices.Contains(notes, a) {
			notes = append(notes, a)
		}
	}
	r.Note = strings.Join(notes, ", ")
	return o.agedState(r, stands.State != api.Unknown)
}

// aged marks a row as stale so that it is not mistaken for current.
func (o *one) aged(r row) row { return o.agedState(r, r.Sign != unknown) }

// agedState is like aged, for a row whose sign does not tell whether its state was known.
func (o *one) agedState(r row, known bool) row {
	if o.old && known {
		r.State, r.Since = "was: "+r.State, ""
	}
	if o.old {
		r.Sign = unknown
	}
	return r
}

var nodeStates = map[string]struct {
	sign sign
	text string
}{
	api.NodeNormal:      {well, "up"},
	api.NodeOffline:     {off, "cluster services are stopped"},
	api.NodeUnmanaged:   {warning, "up, its groups are unmanaged"},
	api.NodeJoining:     {moving, "cluster services are starting"},
	api.NodeLeaving:     {moving, "cluster services are stopping"},
	api.NodeSilent:      {unknown, "does not answer"},
	api.NodeIsolated:    {warning, "no network connection"},
	api.NodeDead:        {bad, "down"},
	api.NodeQuarantined: {warning, "in quarantine"},
}

func (o *one) nodeRow(n *api.Node) row {
	r := row{Page: "node", Name: n.Name, Since: o.since(n.Since)}
	if s, ok := nodeStates[n.State]; ok {
		r.Sign, r.State = s.sign, s.text
	} else {
		r.Sign, r.State = unknown, "not known"
		if before, ok := nodeStates[n.Was]; ok {
			r.Note = "before: " + before.text
		}
	}
	if n.Witness {
		r.Sign, r.State = witnessState(n)
	}
	for i := range o.status.Conditions {
		c := &o.status.Conditions[i]
		if result := c.On(n.Name); r.Sign == well && result != nil && result.State == api.ConditionFails && !health.Selects(c) {
			r.Sign, r.State = warning, r.State+", condition "+c.Name+" fails"
		}
	}
	return o.agedState(r, n.State != api.Unknown)
}

// witnessState describes a witness by its vote. Its loss is only a warning, because it holds no group.
func witnessState(n *api.Node) (sign, string) {
	switch {
	case n.State == api.Unknown:
		return unknown, "witness, not known"
	case n.State == api.NodeNormal && n.Voter:
		return well, "witness, votes"
	case n.State == api.NodeNormal:
		return off, "witness, has no vote now"
	case n.Incarnation == 0:
		return warning, "witness, has not joined yet"
	}
	return warning, "witness, does not answer"
}

// may reports whether a request is offered: it is not if the state is old, or if the user's rights are known not to allow it.
func (o *one) may(r api.Request) bool {
	who := api.Caller{Role: o.me.Role, Groups: o.me.Groups}
	if who.Limited() {
		who.Role = api.RoleView
	}
	return !o.old && (o.me.Role == "" || r.Permitted(who) == nil)
}

// capital capitalises a sentence, unless it starts with a name.
func capital(s string) string {
	for _, word := range []string{"the ", "this ", "no ", "it ", "its ", "only ", "cluster services ", "a ", "an ", "services ", "condition ", "on "} {
		if strings.HasPrefix(s, word) {
			return strings.ToUpper(s[:1]) + s[1:]
		}
	}
	return s
}

// An eventRow is an event as the page shows it.
type eventRow struct {
	ID       uint64
	Sign     sign
	Time     string
	Sentence string
	Advice   string
}

// eventRows returns the latest wanted events, newest first.
func (o *one) eventRows(most int, wanted func(*api.Event) bool) []eventRow {
	var out []eventRow
	for i := range slices.Backward(o.events) {
		e := &o.events[i]
		if len(out) == most {
			break
		}
		if wanted(e) {
			out = append(out, eventRow{e.ID, signOf(cmp.Or(e.Severity, api.SeverityInfo)), o.clock(e.Time), o.local(problem.Plain(e.Sentence)), e.Advice})
		}
	}
	return out
}
