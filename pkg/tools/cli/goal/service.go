package goal

import (
	"github.com/holdfast-ha/holdfast/pkg/api"
)

// NotServing says why a group that is ONLINE, on the node or on any, does not serve. A monitor that cannot tell is not
// waited for, and neither is what only other nodes see, because no command of the operator has caused that.
func NotServing(st *api.Status, g *api.Group, node string) []string {
	var out []string
	for k := range g.Instances {
		switch i := &g.Instances[k]; {
		case i.State != api.GroupOnline || node != "" && i.Node != node:
		case i.Service == api.ServiceStarting:
			out = append(out, "waiting for the monitors of "+g.Name+" on "+i.Node)
		case i.Service == api.ServiceRestarting:
			out = append(out, "restarting the application of "+g.Name+" on "+i.Node+InBrackets(failureOn(g, i.Node)))
		case i.Service == api.ServiceFailed:
			out = append(out, g.Name+" could not be made to serve on "+i.Node+InBrackets(failureOn(g, i.Node))+repairIt+g.Name)
		}
	}
	if len(out) > 0 || !g.Service.Down() {
		return out
	}
	for _, d := range st.Dependencies {
		if d.Kind == api.DependsOnParent && d.Groups[1] == g.Name && st.Group(d.Groups[0]) != nil {
			out = append(out, NotServing(st, st.Group(d.Groups[0]), "")...)
		}
	}
	return out
}

// StartedSince reports whether a group, or an application of it, was started after the earlier status.
func StartedSince(before *api.Status, g *api.Group) bool {
	if before == nil {
		return false
	}
	old := before.Group(g.Name)
	return old == nil || old.Generation != g.Generation || len(ApplicationsOf(old)) < len(ApplicationsOf(g))
}

func failureOn(g *api.Group, node string) string {
	for i := range g.Applications {
		if a := &g.Applications[i]; a.Node == node && a.State == api.AppFailed && a.Reason != "" {
			return a.Reason
		}
	}
	return ""
}
