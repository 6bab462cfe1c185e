package groups

import (
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/resource/monitor"
	"github.com/holdfast-ha/holdfast/pkg/util/redact"
)

// Faults of the applications that run here are visible to every node. A fault goes into the log, and is cleared when its
// monitors find the application healthy or an operator has it restarted. Nothing is inferred from the group being
// ONLINE.

// appTrouble describes an application that is not running properly.
type appTrouble struct {
	Is  state.Trouble
	why string
	// Deserted means that its monitor cannot tell whether it is well, so the monitor is not trusted.
	Deserted bool
}

func (g *Group) trouble(app string, t appTrouble) {
	if g.Apps == nil {
		g.Apps = map[string]*appTrouble{}
	}
	t.why = asLogged(t.why)
	g.Apps[app] = &t
}

// asLogged returns a text as the log will store it. Otherwise a report that is repeated until the log shows it would be
// repeated for ever.
func asLogged(s string) string { return strings.ToValidUTF8(redact.ForLog(s), "\uFFFD") }

// inherit takes over the previous daemon's reports about applications that are still running.
func (g *Group) inherit(i state.Instance) {
	g.Apps = nil
	for name, a := range i.Apps {
		g.trouble(name, appTrouble{Is: a.Trouble, why: a.Sentence})
	}
}

// Heard records a monitor's event.
func (g *Group) Heard(e monitor.Event) {
	switch e.Kind {
	case monitor.Recovered:
		delete(g.Apps, e.App)
	case monitor.Blind:
		g.trouble(e.App, appTrouble{Is: state.TroubleUnwatched, why: e.Detail, Deserted: true})
	case monitor.Failed:
		// A monitor reports a fault before it gives up. Only an application with no process left fails without such a
		// report.
		before := g.Apps[e.App]
		g.trouble(e.App, appTrouble{Is: state.TroubleFailed, why: e.Detail, Deserted: before == nil || before.Deserted})
	default:
		g.trouble(e.App, appTrouble{Is: state.TroubleRestarting, why: e.Detail})
	}
}

// ReconcileApplications reports the faults of the applications here, and the result of a restart, to the log. It repeats
// each report until the log shows it.
func (gs *Groups) ReconcileApplications(view *state.State) {
	for _, group := range gs.Names() {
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
		if !slices.Contains(names, app) { // it was removed from the group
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

// suspicious makes a new monitor of an application with a recorded fault report when it finds the application healthy.
func (g *Group) suspicious(c monitor.Config) monitor.Config {
	c.Suspect = g.Apps[c.App.Name] != nil
	return c
}
