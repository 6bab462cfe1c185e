package evidence

import (
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/monitor"
)

// A standby runs no monitor, so it cannot tell a script that works from one that was edited wrongly. The holder tells it
// which have passed.

// scriptedMonitors lists the monitors of a group that run a script, by a key that is the same on all nodes.
func scriptedMonitors(d *cluster.Definition, group string) map[string]monitor.Subject {
	out := map[string]monitor.Subject{}
	g := d.Group(group)
	if g == nil {
		return out
	}
	for _, name := range g.Applications {
		a := d.ApplicationController(name)
		if a == nil {
			continue
		}
		for _, m := range d.MonitorsOf(a) {
			if m.MonitorMethod != "" {
				out[name+"@"+m.Name] = monitor.Subject{App: name, Monitor: m.Name}
			}
		}
	}
	return out
}

func (e *Evidence) proofsOf(d *cluster.Definition, group string) map[string]monitor.Proof {
	if e.needs.Proofs == nil {
		return nil
	}
	out := map[string]monitor.Proof{}
	for key, s := range scriptedMonitors(d, group) {
		out[key] = e.needs.Proofs.Of(s)
	}
	return out
}

func (e *Evidence) learnProofs(d *cluster.Definition, group string, theirs map[string]monitor.Proof) {
	if e.needs.Proofs == nil {
		return
	}
	for key, s := range scriptedMonitors(d, group) {
		if err := e.needs.Proofs.Learn(s, theirs[key]); err != nil {
			e.Log().Warn("cannot record which script of a monitor has passed", "monitor", s.Monitor, "cause", err.Error())
		}
	}
}
