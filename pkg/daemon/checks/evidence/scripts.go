package evidence

import (
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/drift"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

// scriptsOf lists the scripts that start, stop, reload and monitor an application.
func scriptsOf(d *cluster.Definition, a *cluster.ApplicationController) []string {
	scripts := []string{a.StartScript, a.StopScript, a.ReloadScript}
	for _, m := range d.MonitorsOf(a) {
		scripts = append(scripts, m.MonitorMethod)
	}
	return slices.DeleteFunc(scripts, func(path string) bool { return path == "" })
}

// scriptFaults finds the syntax errors in this node's scripts of a group, and those of the programs that its start scripts
// name in vain. No comparison would, if all nodes have the fault.
func (s *sight) scriptFaults(d *cluster.Definition, group string, programs []string) []finding {
	q := drift.ToParse{Launched: programs}
	for _, name := range d.Group(group).Applications {
		if a := d.ApplicationController(name); a != nil {
			if q.Scripts = append(q.Scripts, scriptsOf(d, a)...); a.StartScript != "" && len(programs) > 0 {
				q.Starts = append(q.Starts, a.StartScript)
			}
		}
	}
	if len(q.Scripts) == 0 {
		return nil
	}
	var f fact
	parsed := see(s, drift.Scripts, q)
	f.add(problem.ScriptSyntax, certainAfter, parsed.Broken) // a file may be half written
	f.add(problem.ProgramGone, likelyAfter, parsed.Gone)     // an update may be about to put it back
	return f.findings
}

// keepKnown reports whether known syntax errors or losses remain in a group that is not at rest. A restart mends no
// syntax error.
func (s *sight) keepKnown(view *state.State, group string) bool {
	k := key{api.FactStorage, group}
	s.mu.Lock()
	old := s.facts[k]
	s.mu.Unlock()
	if i := view.Instance(group, s.Name()); old == nil || !i.Held || i.State != state.Online {
		return false
	}
	f := fact{holder: s.Name(), text: "is not checked now, except for the faults that were known"}
	if f.findings, f.run = s.knownLosses(group); slices.ContainsFunc(old.findings, isSyntaxError) {
		f.findings = append(f.findings, s.scriptFaults(view.Definition, group, nil)...)
	}
	if s.failed(k) {
		return true
	}
	if len(f.findings) > 0 {
		s.set(k, f)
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

func isSyntaxError(f finding) bool { return f.kind == problem.ScriptSyntax }

// launched lists the programs that a group's processes were started with. uses may be nil.
func launched(uses *drift.Group) (list []string) {
	if uses != nil {
		for i := range uses.Applications {
			list = append(list, uses.Applications[i].Launched...)
		}
	}
	return list[:min(len(list), maxServers)]
}
