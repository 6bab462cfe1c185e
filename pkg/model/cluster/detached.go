package cluster

// detached checks that nothing depends on the end of a detached application's scripts, or on its processes.
func (v resourceRules) detached(p string, a *ApplicationController) {
	switch {
	case !a.Detached && a.Sequence != "":
		v.add(p+".sequence", "leave it out, or set detached", "only detached scripts have a sequence")
	case !a.Detached:
	case a.Agent != "":
		v.add(p+".detached", "leave it out", "only scripts can be detached, but the agent %s runs the application", a.Agent)
	case len(a.Monitors) > 0:
		v.add(p+".monitors", "leave them out, and give the group a condition",
			"a detached application cannot have monitors, because Holdfast does not know when it has started or stopped")
	}
}

// detached keeps a group from giving its data to another node while a stop script is still at work.
func (v groupRules) detached(p string, g *ResourceGroup) {
	if len(g.VolumeGroups)+len(g.FileSystems)+len(g.RawDisks)+len(g.MirroredDisks) == 0 {
		return
	}
	for _, name := range g.Applications {
		if k, ok := v.known["application_controller"][name]; ok && v.d.ApplicationControllers[k].Detached {
			v.add(p+"applications", "an application that is not detached",
				"Holdfast does not wait for the detached application %s to stop, so it could still use the group's storage", name)
		}
	}
}
