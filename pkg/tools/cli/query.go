package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/attribute"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/goal"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/powerha"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// queryObjects shows objects of a class of the definition.
func queryObjects(ctx context.Context, s *session.Session, t *grammar.Target) error {
	ctx, cancel := s.Limited(ctx)
	defer cancel()
	d, now, err := s.Editable(ctx)
	if err != nil {
		return err
	}
	if now.Staged {
		s.Warn("staged changes are waiting for a sync. The attributes below include them (clmgr diff shows the changes)")
	}
	st, err := s.Client.Status(ctx)
	if err != nil {
		return err
	}
	columns, err := grammar.ChosenAttributes(t.Class, s.Attrs)
	if err != nil {
		return err
	}
	bare := len(t.Names) == 0 && !t.Class.Singleton && !s.Verbose && len(s.Attrs) == 0 && len(s.Set) == 0
	view := powerha.NewView(ctx, s, d, &st, t, bare)
	all, names := t.Class.Names(d), view.Names
	objects := newCatalogue(d, &st, t.Class, all)
	objects.view = view
	for _, n := range names {
		if _, ok := objects.place[n]; !ok {
			return exit.Fail(exit.NotFound, "there is no %s %q%s", t.Class.Name, n, cmp.Or(view.Doubt, cluster.DidYouMean(n, all)))
		}
	}
	if bare && s.Form != session.FormJSON {
		return s.PrintNames(t.Class.Name, view.Listed())
	}
	list, err := matching(s, objects, names, columns)
	if err != nil {
		return err
	}
	if st.Cluster.Stale() && s.Form != session.FormJSON {
		s.Warn("%s, so the states below are old", goal.Staleness(&st.Cluster))
	}
	return s.PrintRecords(t.Class.Name, list)
}

// matching builds the records of the objects that meet the conditions ATTR=VALUE; VALUE may have * for any text.
func matching(s *session.Session, objects *catalogue, names, columns []string) ([]session.Record, error) {
	c := objects.class
	for _, cond := range s.Set {
		if _, err := grammar.ChosenAttributes(c, []string{cond.Attribute}); err != nil {
			return nil, err
		}
	}
	var list []session.Record
	for _, n := range names {
		all := objects.record(n)
		if !slices.ContainsFunc(s.Set, func(a attribute.Assignment) bool {
			return !matches(a.Value, all.Value(grammar.Canonical(c, a.Attribute)))
		}) {
			r := make(session.Record, 0, len(columns))
			for _, col := range columns {
				r = append(r, session.Pair{col, all.Value(col)})
			}
			list = append(list, r)
		}
	}
	if len(list) == 0 && len(s.Set) > 0 {
		return nil, exit.Fail(exit.NoMatch, "no %s matches the conditions", c.Name)
	}
	return list, nil
}

func matches(pattern, value string) bool {
	parts := strings.Split(pattern, "*")
	for i := range parts {
		parts[i] = regexp.QuoteMeta(parts[i])
	}
	re, err := regexp.Compile("(?is)^" + strings.Join(parts, ".*") + "$")
	if err != nil { // too long for the engine
		return false
	}
	if re.MatchString(value) {
		return true
	}
	return slices.ContainsFunc(cluster.SplitList(value), re.MatchString)
}

// A catalogue finds the objects of one class without searching, so that a query of all of them takes linear time.
type catalogue struct {
	d      *cluster.Definition
	st     *api.Status
	class  *attribute.Class
	place  map[string]int // in the class's names
	view   *powerha.View
	groups map[string][]api.Group // the groups that are the object or contain it
}

func newCatalogue(d *cluster.Definition, st *api.Status, class *attribute.Class, names []string) *catalogue {
	c := &catalogue{d: d, st: st, class: class, place: make(map[string]int, len(names)), groups: map[string][]api.Group{}}
	for i, n := range names {
		c.place[n] = i
	}
	kind := strings.TrimSuffix(class.Name, "_controller") // a group's resource is called application
	for _, g := range st.Groups {
		if class.Name == "resource_group" {
			c.groups[g.Name] = []api.Group{g}
		}
		for _, r := range g.Resources {
			if r.Kind == kind {
				c.groups[r.Name] = append(c.groups[r.Name], g)
			}
		}
	}
	return c
}

// record returns an object with all its attributes; the live ones follow the name.
func (c *catalogue) record(name string) session.Record {
	st := *c.st
	if groups, ok := c.groups[name]; ok { // the live attributes search the groups
		st.Groups = groups
	}
	var r session.Record
	for i, v := range c.class.Values(c.d, c.place[name], name) {
		r = append(r, session.Pair{c.class.Attributes[i].Name, v})
		if i == 0 {
			for _, l := range grammar.LiveAttributes[c.class.Name] {
				if l.Get != nil {
					r = append(r, session.Pair{l.Name, l.Get(&st, name)})
				}
			}
		}
	}
	return c.view.Complete(name, r)
}

// queryStatus shows everything that the node knows.
func queryStatus(ctx context.Context, s *session.Session, _ *grammar.Target) error {
	ctx, cancel := s.Limited(ctx)
	defer cancel()
	st, err := s.Client.Status(ctx)
	if err != nil {
		return err
	}
	return console.WriteJSON(s.Out, st)
}

// queryEvents shows the history.
func queryEvents(ctx context.Context, s *session.Session, _ *grammar.Target) error {
	tail, since, follow := 100, uint64(0), false
	v, limited := s.Take("TAIL")
	if limited {
		n, err := strconv.Atoi(v)
		if err != nil || n < 1 || n > api.MaxEvents {
			return exit.Fail(exit.Incorrect, "TAIL=%s: use a number from 1 to %d", v, api.MaxEvents)
		}
		tail = n
	}
	if v, ok := s.Take("SINCE"); ok {
		var err error
		if since, err = eventBefore(ctx, s, v); err != nil {
			return err
		}
		if _, err := strconv.ParseUint(v, 10, 64); err != nil && !limited { // a period is meant whole
			tail = api.MaxEvents
		}
	}
	if v, ok := s.Take("FOLLOW"); ok {
		var err error
		if follow, err = cluster.ParseBool(v); err != nil {
			return exit.Fail(exit.Incorrect, "FOLLOW=%s: use yes or no", v)
		}
	}
	keep := map[string]string{}
	for _, a := range []string{"NODE", "GROUP", "KIND"} {
		if v, ok := s.Take(a); ok {
			keep[a] = v
		}
	}
	if follow {
		return followEvents(ctx, s, since, tail, keep)
	}
	ctx, cancel := s.Limited(ctx)
	defer cancel()
	// Conditions are applied here, so more than TAIL events may have to be read.
	ask := tail
	if len(keep) > 0 || since > 0 {
		ask = api.MaxEvents
	}
	list, err := s.Client.Events(ctx, since, ask)
	if err != nil {
		return err
	}
	var out []api.Event
	for _, e := range list.Events {
		if wantsEvent(keep, e) {
			out = append(out, e)
		}
	}
	if len(out) > tail {
		out = out[len(out)-tail:]
	}
	if len(out) == 0 && len(keep) > 0 {
		return exit.Fail(exit.NoMatch, "no event matches the conditions")
	}
	if list.Lost {
		s.Warn("the history no longer has the events between %d and the first one below", since)
	}
	return printEvents(s, out)
}

// followEvents shows events as they arrive, until interrupted. TAIL is applied before the conditions, because future
// events cannot be counted.
func followEvents(ctx context.Context, s *session.Session, since uint64, tail int, keep map[string]string) error {
	if s.YAML || s.Form == session.FormXML {
		return exit.Fail(exit.Incorrect, "query event: FOLLOW=yes does not work with %s. Use -o json, -c or text",
			map[bool]string{true: "-o yaml", false: "-x"}[s.YAML])
	}
	err := s.Client.Follow(ctx, since, tail, func(e api.Event) error {
		switch {
		case !wantsEvent(keep, e):
			return nil
		case s.Form == session.FormJSON:
			return json.NewEncoder(s.Out).Encode(e)
		}
		defer func() { s.NoHeader = true }()
		return printEvents(s, []api.Event{e})
	}, func(sentence string) { s.Warn("%s", sentence) })
	if ctx.Err() != nil {
		return nil // an interrupt is the normal way to stop
	}
	return err
}

func wantsEvent(keep map[string]string, e api.Event) bool {
	return wants(keep, "NODE", e.Node) && wants(keep, "GROUP", e.Group) && wants(keep, "KIND", e.Kind)
}

func wants(keep map[string]string, attr, value string) bool {
	p, ok := keep[attr]
	return !ok || matches(p, value)
}

func printEvents(s *session.Session, list []api.Event) error {
	switch {
	case s.Form == session.FormJSON:
		if list == nil {
			list = []api.Event{}
		}
		return console.WriteJSON(s.Out, list)
	case s.Form != session.FormText || len(s.Attrs) > 0:
		var out []session.Record
		for _, e := range list {
			out = append(out, session.Record{{"ID", strconv.FormatUint(e.ID, 10)}, {"TIME", eventTime(s, e)}, {"KIND", e.Kind}, {"NODE", e.Node}, {"GROUP", e.Group},
				{"SENTENCE", e.Sentence}, {"USER", e.User}})
		}
		return s.PrintChosen("event", out)
	}
	for _, e := range list {
		who := ""
		if e.User != "" {
			who = " [" + e.User + "]"
		}
		fmt.Fprintln(s.Out, console.Printable(fmt.Sprintf("%6d %s %-24s %s%s", e.ID, eventTime(s, e), e.Kind, problem.Plain(e.Sentence), who)))
	}
	return nil
}

func eventTime(s *session.Session, e api.Event) string {
	return e.Time.In(s.Env.Location).Format("2006-01-02 15:04:05.000")
}
