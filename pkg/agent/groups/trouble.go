package groups

import (
	"maps"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/agent/text"
	"github.com/holdfast-ha/holdfast/pkg/monitor"
	"github.com/holdfast-ha/holdfast/pkg/state"
)

// What is wrong with the applications that run here is known to every node: it goes into the log, and is taken back when a monitor sees the
// application well, or an operator has had it started again. Nothing is deduced from the group being ONLINE.

// appTrouble is what this node knows of an application that does not run as it should.
type appTrouble struct {
	Is  state.Trouble
	why string
	// deserted: its last process has ended while its monitor is content, so that the monitor's word does not count.
	Deserted bool
}

func (g *Group) trouble(app string, t appTrouble) {
	if g.Apps == nil {
		g.Apps = map[string]*appTrouble{}
	}
	t.why = asLogged(t.why)
	g.Apps[app] = &t
}

// asLogged is a text as it comes back from the log. What is repeated until the log shows it would else be repeated for ever.
func asLogged(s string) string { return strings.ToValidUTF8(text.ForLog(s), "\uFFFD") }

// inherit takes over what the daemon before this one has said of applications that run on.
func (g *Group) inherit(i state.Instance) {
	g.Apps = nil
	for name, a := range i.Apps {
		g.trouble(name, appTrouble{Is: a.Trouble, why: a.Sentence})
	}
}

// Heard takes what a monitor has seen.
func (g *Group) Heard(e monitor.Event) {
	switch e.Kind {
	case monitor.Recovered:
		delete(g.Apps, e.App)
	case monitor.Failed:
		// Before it gives up a monitor says what it has seen; only an application without any process is told just so.
		g.trouble(e.App, appTrouble{Is: state.TroubleFailed, why: e.Detail, Deserted: g.Apps[e.App] == nil})
	default:
		g.trouble(e.App, appTrouble{Is: state.TroubleRestarting, why: e.Detail})
	}
}

// TendApplications brings what is wrong with the applications here, and the end of a restart, into the log. It is repeated until the log shows it.
func (gs *Groups) ReconcileApplications(view *state.State) {
	if len(view.BehindFormat(9)) > 0 {
		return
	}
	for _, group := range slices.Sorted(maps.Keys(gs.groups)) {
		g, i := gs.groups[group], view.Instance(group, gs.Name())
		if view.Definition.Group(group) == nil || i.State != state.Online || !i.Held || i.Incarnation != gs.Shared.Incarnation || g.Known.Started != i.Generation {
			continue
		}
		gs.sayTroubles(view, group, g, i)
		if r := g.restarted; r != nil && i.Restart != nil && i.Restart.Number == r.number {
			gs.Once("restarted/"+group, &state.Command{Restarted: &state.Restarted{Node: gs.Name(), Incarnation: gs.Shared.Incarnation, Group: group,
				Generation: i.Generation, Number: r.number, Sentence: r.sentence, Failed: len(r.failed) > 0}})
		}
	}
}

func (gs *Groups) sayTroubles(view *state.State, group string, g *Group, i state.Instance) {
	names := slices.Clone(view.Definition.Group(group).Applications)
	for app := range i.Apps {
		if !slices.Contains(names, app) { // the group has lost it
			names = append(names, app)
			delete(g.Apps, app)
		}
	}
	for _, app := range names {
		var t appTrouble
		if g.Apps[app] != nil {
			t = *g.Apps[app]
		}
		if old := i.Apps[app]; old == nil && t.Is == "" || old != nil && old.Trouble == t.Is && old.Sentence == t.why {
			continue
		}
		gs.Once("application/"+group+"/"+app, &state.Command{AppReport: &state.AppReport{Node: gs.Name(), Incarnation: gs.Shared.Incarnation, Group: group,
			Generation: i.Generation, Application: app, Trouble: t.Is, Sentence: t.why}})
	}
}

// suspicious lets a monitor that begins say when it sees an application well of which that is not known.
func (g *Group) suspicious(c monitor.Config) monitor.Config {
	c.Suspect = g.Apps[c.App.Name] != nil
	return c
}
