package evidence

import (
	"context"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/cause"
	"github.com/holdfast-ha/holdfast/pkg/cluster"
	"github.com/holdfast-ha/holdfast/pkg/footprint"
	"github.com/holdfast-ha/holdfast/pkg/state"
)

// scriptsOf lists the scripts that start, stop and monitor an application.
func scriptsOf(d *cluster.Definition, a *cluster.ApplicationController) []string {
	scripts := []string{a.StartScript, a.StopScript}
	for _, m := range d.MonitorsOf(a) {
		scripts = append(scripts, m.MonitorMethod)
	}
	return slices.DeleteFunc(scripts, func(path string) bool { return path == "" })
}

// brokenScripts finds the syntax errors in this node's scripts of a group. No comparison would, if all nodes have them.
func brokenScripts(ctx context.Context, look func() *footprint.Look, d *cluster.Definition, group string) (found []finding) {
	var scripts []string
	for _, name := range d.Group(group).Applications {
		if a := d.ApplicationController(name); a != nil {
			scripts = append(scripts, scriptsOf(d, a)...)
		}
	}
	if len(scripts) == 0 {
		return nil
	}
	for _, diff := range look().SyntaxErrors(ctx, scripts) { // they are seen twice, because a file may be half written
		found = append(found, finding{kind: cause.ScriptSyntax, subject: diff.Subject, fault: diff.Fault, patience: certainAfter})
	}
	return found
}

// keepKnown reports whether known syntax errors or losses remain in a group that is not at rest. A restart mends no
// syntax error.
func (e *Evidence) keepKnown(ctx context.Context, look func() *footprint.Look, view *state.State, group string) bool {
	k := key{api.FactStorage, group}
	e.mu.Lock()
	old := e.facts[k]
	e.mu.Unlock()
	if i := view.Instance(group, e.Name()); old == nil || !i.Held || i.State != state.Online {
		return false
	}
	f := fact{holder: e.Name(), text: "is not checked now, except for the faults that were known"}
	if f.findings, f.run = e.knownLosses(group); slices.ContainsFunc(old.findings, isSyntaxError) {
		f.findings = append(f.findings, brokenScripts(ctx, look, view.Definition, group)...)
	}
	if len(f.findings) > 0 {
		e.set(k, f)
	}
	return len(f.findings) > 0
}

// restartsWithSyntaxError keeps a standby's finding while the holder restarts an application. The caller holds the lock.
func (e *Evidence) restartsWithSyntaxError(view *state.State, group string) bool {
	if view.Group(group) == nil { // it has been removed
		return false
	}
	holder, i := view.Group(group).Holder()
	f := e.facts[key{api.FactStandby, group}]
	if f == nil || i == nil || holder != f.holder || !slices.ContainsFunc(f.findings, isSyntaxError) {
		return false
	}
	for _, a := range i.Apps {
		if a.Trouble == state.TroubleRestarting {
			return true
		}
	}
	return i.Restart != nil
}

func isSyntaxError(f finding) bool { return f.kind == cause.ScriptSyntax }

// launched lists the programs that a group's processes were started with. uses may be nil.
func launched(uses *footprint.Group) (list []string) {
	if uses != nil {
		for i := range uses.Applications {
			list = append(list, uses.Applications[i].Launched...)
		}
	}
	return list[:min(len(list), maxServers)]
}

// gonePrograms finds those of the programs that this node's start scripts name in vain. No comparison would, if the holder
// has lost them too.
func gonePrograms(look func() *footprint.Look, d *cluster.Definition, group string, programs []string) (found []finding) {
	for _, name := range d.Group(group).Applications {
		if a := d.ApplicationController(name); a != nil && a.StartScript != "" && len(programs) > 0 {
			for _, diff := range look().Gone(a.StartScript, programs) { // an update may be about to put it back
				found = append(found, finding{kind: cause.ProgramGone, subject: diff.Subject, fault: diff.Fault, patience: likelyAfter})
			}
		}
	}
	return found
}
