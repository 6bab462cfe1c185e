package powerha

import (
	"context"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/model/attribute"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

var suspendAttrs = []grammar.Argument{{"RESOURCE_GROUP", "group", "only in this group"}, grammar.TimeoutAttr}

func suspendMonitors(ctx context.Context, s *session.Session, t *grammar.Target) error {
	verb := strings.ToLower(t.Name())
	if len(t.Names) < 2 || verb != "suspend" && verb != "resume" {
		return exit.Fail(exit.Missing, "%s needs suspend or resume, and a name; usage: %s", t.What(), t.Usage())
	}
	group, _ := s.Take("RESOURCE_GROUP")
	s.Live = true
	d, err := editable(ctx, s)
	if err != nil {
		return err
	}
	names, err := watched(d, t.Class, cluster.SplitList(t.Names[1]), group)
	if err != nil {
		return err
	}
	sentence := "the monitors of " + console.Join(names) + " watch again"
	if verb == "suspend" {
		sentence = "the monitors of " + console.Join(names) + " are suspended, also after a move, until you resume them"
	}
	return change(ctx, s, t.What()+" "+verb+" "+t.Names[1], sentence, func(d *cluster.Definition) error {
		for i := range d.ApplicationControllers {
			if a := &d.ApplicationControllers[i]; slices.Contains(names, a.Name) {
				a.MonitorsSuspended = verb == "suspend"
			}
		}
		return nil
	})
}

// watched lists the applications with monitors that the names stand for.
func watched(d *cluster.Definition, class *attribute.Class, names []string, group string) (out []string, err error) {
	all := slices.Equal(names, []string{"ALL"}) && !class.Has(d, "ALL")
	for _, name := range names {
		if !all && !class.Has(d, name) {
			return nil, exit.Fail(exit.NotFound, "there is no %s %q%s", class.Name, name, cluster.DidYouMean(name, class.Names(d)))
		}
	}
	if group != "" && d.Group(group) == nil {
		return nil, exit.Fail(exit.NotFound, "there is no resource group %q", group)
	}
	for i := range d.ApplicationControllers {
		a := &d.ApplicationControllers[i]
		called := []string{a.Name}
		if class.Name == "application_monitor" {
			called = a.Monitors
		}
		if (all || slices.ContainsFunc(called, func(name string) bool { return slices.Contains(names, name) })) &&
			(len(d.MonitorsOf(a)) > 0 || a.MonitorsSuspended) && (group == "" || slices.Contains(d.Group(group).Applications, a.Name)) {
			out = append(out, a.Name)
		}
	}
	if len(out) == 0 {
		return nil, exit.Fail(exit.NotFound, "%s stands for no application with a monitor%s; nothing was done", strings.Join(names, ","), phrase.If(group != "", " in "+group))
	}
	return out, nil
}

// addController has PowerHA's default in its dialect, because a start script that was written for it may never end.
func addController(ctx context.Context, s *session.Session, t *grammar.Target, own command) error {
	if valueOf(s, t, "STARTSCRIPT") != nil && valueOf(s, t, "STARTUP_MODE") == nil && valueOf(s, t, "DETACHED") == nil {
		if d, err := editable(ctx, s); err == nil && speaksPowerHA(d) {
			set(s, "STARTUP_MODE", "background")
			s.Notice("%s has PowerHA's default STARTUP_MODE=background, so the exit status of its start script does not count", t.Name())
		}
	}
	return own(ctx, s, t)
}

// deleteMonitors needs no -f, because it stops nothing.
func deleteMonitors(ctx context.Context, s *session.Session, t *grammar.Target, own command) error {
	var users []string
	s.Amend = func(d *cluster.Definition, remove func(*cluster.Definition) error) error {
		users = nil
		for i := range d.ApplicationControllers {
			a := &d.ApplicationControllers[i]
			if rest := slices.DeleteFunc(slices.Clone(a.Monitors), func(name string) bool { return slices.Contains(t.Names, name) }); len(rest) < len(a.Monitors) {
				a.Monitors, users = rest, append(users, a.Name)
			}
		}
		return remove(d)
	}
	err := own(ctx, s, t)
	if err == nil && len(users) > 0 && !s.Force {
		s.Notice("%s is taken out of MONITORS of %s", console.Join(t.Names), console.Join(users))
	}
	return err
}
