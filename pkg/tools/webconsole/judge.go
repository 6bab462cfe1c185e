package webconsole

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/health"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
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

func (c *console) one(i int, n news) *one {
	o := &one{news: n, index: i, name: cmp.Or(c.Clusters[i].Name, "the cluster"), console: c, location: c.Location, now: c.now()}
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

func (o *one) page(name string) *page {
	p := &page{Up: "../", Name: o.name, Several: len(o.console.Clusters) > 1}
	p.Title = signOf(o.verdict.Severity).Mark + " " + o.name + ": " + o.heading()
	if name != "" {
		p.Title += " - " + name
	}
	return p
}

// heading summarises the verdict in a few words.
func (o *one) heading() string {
	if o.verdict.Severity == api.SeverityError {
		if n := o.verdict.CountCauses(); n > 1 {
			return fmt.Sprintf("%d problems", n)
		}
	}
	return string(o.verdict.Summary)
}

// clock formats a time of day, with the date if it was not today.
func (o *one) clock(t time.Time) string {
	t, now := t.In(o.location), o.now.In(o.location)
	if t.YearDay() == now.YearDay() && t.Year() == now.Year() {
		return t.Format("15:04:05")
	}
	return t.Format("2 Jan 15:04")
}

func (o *one) since(t *time.Time) string {
	if t == nil || t.IsZero() {
		return ""
	}
	return o.clock(*t)
}

// A row is a group, a node or another object with its state.
type row struct {
	Sign                    sign
	Page, Name, State, Note string // Page is the object's page, if any
	Since                   string
	Link                    string        // instead of Page: a page that is not about one object
	Settings, Defaults      []api.Setting // the defaults are folded away
}

// groupRow says where a group is.
func (o *one) groupRow(g *api.Group) row {
	r := row{Page: "group", Name: g.Name}
	on := map[string][]string{}
	was := map[string][]string{}
	for i := range g.Instances {
		in := &g.Instances[i]
		on[in.State] = append(on[in.State], in.Node)
		if in.Was != "" {
			was[in.Was] = append(was[in.Was], in.Node)
		}
		if in.State != api.GroupOffline && in.Since != nil {
			r.Since = o.since(in.Since)
		}
	}
	var notes []string
	list := func(nodes []string) string { return strings.Join(nodes, ", ") }
	switch {
	case len(on[api.GroupAcquiring]) > 0:
		r.Sign, r.State = moving, "starting on "+list(on[api.GroupAcquiring])
	case len(on[api.GroupReleasing]) > 0:
		r.Sign, r.State = moving, "stopping on "+list(on[api.GroupReleasing])
	case len(on[api.GroupOnline]) > 0:
		r.Sign, r.State = well, "online on "+list(on[api.GroupOnline])
		if text := readyStandbys(g); text != "" { // not in the state, which is followed by the time of the start
			notes = append(notes, text)
		}
	case len(on[api.GroupUnmanaged]) > 0:
		r.Sign, r.State = warning, "unmanaged on "+list(on[api.GroupUnmanaged])
	case len(on[api.GroupError]) > 0:
		r.Sign, r.State = bad, "error on "+list(on[api.GroupError])
	case len(on[api.Unknown]) > 0:
		r.Sign, r.State = unknown, "not known on "+list(on[api.Unknown])
		if n := was[api.GroupOnline]; len(n) > 0 {
			r.State = "not known"
			notes = append(notes, "was online on "+list(n))
		} else if o.old {
			r.State = "not known"
		}
	case g.Queued != nil:
		r.Sign, r.State = moving, "waits for its start on "+g.Queued.Node
	case g.Wanted == api.GroupOffline:
		r.Sign, r.State = off, "offline, stopped by an operator"
	default:
		r.Sign, r.State = bad, "runs on no node"
	}
	known := r.Sign != unknown
	if g.Suspended {
		r.State += ", suspended"
	}
	for i := range g.Instances {
		if in := &g.Instances[i]; in.Observed == api.GroupOffline {
			r.State += ", but not running on " + in.Node
		} else if in.Observed != "" {
			r.State += ", but perhaps not running on " + in.Node
		}
	}
	if at := slices.IndexFunc(g.Applications, func(a api.Application) bool { return a.State == api.AppFailed }); at >= 0 {
		r.State, r.Since = r.State+", application failed", o.since(g.Applications[at].Since)
	} else if health.Unanswered(o.status, g) {
		r.State, r.Since = r.State+", but it does not answer", ""
	}
	if on := on[api.GroupOnline]; len(on) == 1 {
		if failing := o.status.Failing(g, on[0]); len(failing) > 0 {
			r.State += ", condition " + failing[0].Name + " fails"
		}
	}
	if worst := health.Worst(o.verdict.About("resource_group", g.Name)); r.Sign == well && worst != api.SeverityOK {
		r.Sign = signOf(worst)
	}
	for i := range g.Resources {
		if a := g.Resources[i].Address; a != "" && !slices.Contains(notes, a) {
			notes = append(notes, a)
		}
	}
	r.Note = strings.Join(notes, ", ")
	return o.agedState(r, known)
}

// aged marks a row as stale so that it is not mistaken for current.
func (o *one) aged(r row) row { return o.agedState(r, r.Sign != unknown) }

// agedState is like aged, for a row whose sign does not tell whether its state was known.
func (o *one) agedState(r row, known bool) row {
	if o.old && known {
		r.State = "was: " + r.State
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

// may reports whether an operation is offered: it is not if the state is old, or if the user's role is known not to allow it.
func (o *one) may(need api.Role) bool { return !o.old && (o.role == "" || o.role.Allows(need)) }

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
			out = append(out, eventRow{e.ID, signOf(cmp.Or(e.Severity, api.SeverityInfo)), o.clock(e.Time), problem.Plain(e.Sentence), e.Advice})
		}
	}
	return out
}
