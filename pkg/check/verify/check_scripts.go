package verify

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/attribute"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/platform/shellscript"
	"github.com/holdfast-ha/holdfast/pkg/util/timezone"
)

var scriptChecks = []Check{
	{ID: "V0901", Severity: api.SeverityWarning, Title: "every resource is used", run: checkUnused,
		Why: "a resource that belongs to no group is never started, monitored or moved", Fix: "add it to a group, or delete it"},
	{ID: "V0902", Severity: api.SeverityWarning, Title: "no group is empty", run: checkEmptyGroup,
		Why: "an empty group comes online but does nothing", Fix: "add addresses, file systems or applications to it"},
	{ID: "V1201", Severity: api.SeverityError, Title: "scripts exist", run: checkScriptThere, Needs: []string{"files"},
		Why: "it cannot run on this node; a group that needs it cannot be started, stopped or monitored here", Fix: "copy the script to the node; it must be the same file as on the other nodes"},
	{ID: "V1202", Severity: api.SeverityError, Title: "scripts are executable", run: checkScriptExecutable, Needs: []string{"files"},
		Why: "the group cannot be started, stopped or monitored on this node", Fix: "chmod 0755 (FIX=yes does it)"},
	{ID: "V1203", Severity: api.SeverityError, Title: "only root can change scripts", run: checkScriptSafe, Needs: []string{"files"},
		Why: "scripts run as root, so anyone who can change one has root's rights. The daemon refuses to run such a script", Fix: "run chown root FILE and chmod go-w FILE; FIX=yes removes the write permissions, but does not change the owner"},
	{ID: "V1204", Severity: api.SeverityWarning, Title: "scripts are the same on all nodes", run: checkScriptSame, Needs: []string{"files"},
		Why: "after a failover the application would be started in another way", Fix: "copy the right script to all nodes"},
	{ID: "V1205", Severity: api.SeverityError, Title: "scripts can be executed", run: checkScriptHead, Needs: []string{"files"},
		Why: "the system can run only programs, and scripts whose first line is #! and an interpreter", Fix: "begin the script with #!/bin/sh, and use Unix line ends"},
	{ID: "V1206", Severity: api.SeverityError, Title: "the scripts' interpreters are installed", run: checkInterpreter, Needs: []string{"files"},
		Why: "the script cannot run on this node", Fix: "install the interpreter, or correct the script's first line"},
	{ID: "V1207", Severity: api.SeverityError, Title: "scripts are not empty", run: checkScriptEmpty, Needs: []string{"files"},
		Why: "an empty script reports success but does nothing", Fix: "copy the right script to the node"},
	{ID: "V1208", Severity: api.SeverityWarning, Title: "start and stop differ", run: checkStartStop,
		Why: "the same command would both start and stop the application", Fix: "use two scripts, or different arguments"},
	{ID: "V1209", Severity: api.SeverityWarning, Title: "scripts are not on a shared file system", run: checkScriptShared, Needs: []string{"files"},
		Why: "root of any machine that mounts the file system can change the script, and this node runs it as root", Fix: "copy the script to a local directory on every node"},
}

var policyChecks = []Check{
	{ID: "V1301", Severity: api.SeverityWarning, Title: "there is a node for each group with STARTUP=OUDP", run: checkDistribution,
		Why: "each node starts at most one group with STARTUP=OUDP, so the other groups stay offline", Fix: "add nodes, or give some of the groups another startup policy"},
	{ID: "V1302", Severity: api.SeverityWarning, Title: "dynamic node priority can choose between nodes", run: checkDynamic,
		Why: "with only one other node there is no choice", Fix: "use FALLOVER=FNPN, or add nodes to the group"},
	{ID: "V1303", Severity: api.SeverityWarning, Title: "groups can fail over", run: checkOneNode,
		Why: "no other node can take the group", Fix: "add nodes to its list"},
	{ID: "V1304", Severity: api.SeverityWarning, Title: "applications are monitored", run: checkUnwatched,
		Why: "if the application fails, its users notice it first", Fix: "add an application monitor (clmgr add application_monitor NAME TYPE=process ... APPLICATIONS=app)"},
	{ID: problem.CheckFailsOver, Severity: api.SeverityWarning, Title: "a failed application is moved, or somebody is told", run: checkNotifyOnly,
		Why: "when the restarts are used up, the group stays on the node where its application does not work", Fix: "set FAILUREACTION=fallover, or a NOTIFYMETHOD that tells somebody"},
	{ID: "V1306", Severity: api.SeverityWarning, Title: "the result of a start is checked", run: checkBackground,
		Why: "the group becomes ONLINE even if the start script fails", Fix: "set STARTUP_MODE=foreground, or add a startup monitor"},
	{ID: "V1307", Severity: api.SeverityInfo, Title: "groups move when their node fails", run: checkBringOffline,
		Why: "with FALLOVER=BO the group stays offline when its node fails, although other nodes could take it", Fix: "set FALLOVER=FNPN"},
	{ID: "V1308", Severity: api.SeverityInfo, Title: "on AIX, a group's port is checked", run: checkPortOnAIX,
		Why: "AIX does not show the application's ports, so nobody notices if it does not listen at the service address", Fix: "set PORT= or URL= for the group"},
	{ID: "V1401", Severity: api.SeverityWarning, Title: "a parent has as many nodes as its child", run: checkParentNodes,
		Why: "if the parent's nodes fail, the child stops too, wherever it runs", Fix: "add nodes to the parent's list"},
	{ID: "V1501", Severity: api.SeverityWarning, Title: "fallback timers are used", run: checkTimerUnused,
		Why: "the timer has no effect", Fix: "name it in FALLBACK_AT= of a group, or delete it"},
	{ID: "V1502", Severity: api.SeverityWarning, Title: "fallback timers are in the future", run: checkTimerPast,
		Why: "the timer never fires again, so its groups do not fall back", Fix: "set a date in the future"},
	{ID: "V1503", Severity: api.SeverityInfo, Title: "the settling time has an effect", run: checkSettling,
		Why: "only groups with STARTUP=OFAN wait for it", Fix: "set RG_SETTLING_TIME=0, or use STARTUP=OFAN for a group"},
}

// A use is one program that the definition names, with the nodes that must have it.
type use struct {
	path, object string
	nodes        []string
	// away means that the program is on a file system of its group, and is visible only where that is mounted.
	away bool
	// maybe means that the group has all file systems of its volume groups; the program is on one of them if the node's
	// table says so.
	maybe bool
	// wrapped means that a wrapper such as a shell runs the file, or may run it. Only its owners are checked.
	wrapped bool
	// detached means that the shell runs the file if it has no #! line.
	detached bool
}

// uses lists the programs of the definition.
func uses(d *cluster.Definition) []use {
	var out []use
	add := func(p, object string, g *cluster.ResourceGroup, nodes []string) {
		if p != "" {
			out = append(out, use{path: p, object: object, nodes: nodes, away: g != nil && insideGroup(d, g, p),
				maybe: g != nil && g.AllFileSystems})
		}
	}
	addCommand := func(p string, args []string, detached bool, object string, g *cluster.ResourceGroup, nodes []string) {
		if add(p, object, g, nodes); p != "" {
			out[len(out)-1].detached = detached
			out = append(out, wrappedUses(out[len(out)-1], args)...)
		}
	}
	for i := range d.ResourceGroups {
		g := &d.ResourceGroups[i]
		add(g.NodePriorityScript, "resource_group "+g.Name, g, g.Nodes)
		for _, name := range g.Applications {
			a := d.ApplicationController(name)
			if a == nil {
				continue
			}
			object := "application_controller " + a.Name
			addCommand(a.StartScript, a.StartArgs, a.Detached, object, g, g.Nodes)
			addCommand(a.StopScript, a.StopArgs, a.Detached, object, g, g.Nodes)
			addCommand(a.ReloadScript, a.ReloadArgs, false, object, g, g.Nodes)
			for _, mon := range a.Monitors {
				m := d.ApplicationMonitor(mon)
				if m == nil {
					continue
				}
				object := "application_monitor " + m.Name
				addCommand(m.MonitorMethod, m.MonitorArgs, false, object, g, g.Nodes)
				for _, p := range []string{m.NotifyMethod, m.CleanupMethod, m.RestartMethod} {
					add(p, object, g, g.Nodes)
				}
			}
		}
	}
	eachCondition(d, func(g *cluster.ResourceGroup, c *cluster.Condition) {
		// It also runs where the group's file systems are not mounted.
		addCommand(c.Script, c.Args, c.Detached, "condition "+c.Name, nil, g.Nodes)
	})
	all := d.ServingNodes()
	for i := range d.FenceDevices {
		add(d.FenceDevices[i].Agent, "fence_device "+d.FenceDevices[i].Name, nil, all)
	}
	for i := range d.Methods {
		nodes := d.Methods[i].Nodes
		if len(nodes) == 0 || d.Methods[i].Type == cluster.MethodNotify { // any node may become leader and send notifications
			nodes = all
		}
		add(d.Methods[i].File, "method "+d.Methods[i].Name, nil, nodes)
	}
	for i := range d.UserEvents {
		e := &d.UserEvents[i]
		nodes := e.Nodes
		if len(nodes) == 0 {
			nodes = all
		}
		add(e.Condition, "user_event "+e.Name, nil, nodes)
		if e.RunOn == cluster.RunOnAll {
			nodes = all
		}
		if e.Recovery != "" {
			add(e.Recovery, "user_event "+e.Name, nil, nodes)
		}
	}
	for i := range d.Backups {
		b := &d.Backups[i]
		nodes := b.Nodes
		if g := d.Group(b.ResourceGroup); g != nil {
			nodes = g.Nodes
		} else if len(nodes) == 0 {
			nodes = all
		}
		for _, path := range []string{b.Command, b.Before, b.After} {
			add(path, "backup "+b.Name, nil, nodes)
		}
	}
	for i := range d.Events {
		e := &d.Events[i]
		for _, path := range slices.Concat([]string{e.Notify, e.Recovery}, e.Pre, e.Post) {
			if path != "" {
				add(path, "event_command "+e.Name, nil, all)
			}
		}
	}
	return out
}

// wrappedUses lists the files that a command runs through a wrapper. A detached one must be there, because nobody would
// notice its failure.
func wrappedUses(wrapper use, args []string) []use {
	var out []use
	for _, p := range shellscript.Wrapped(slices.Concat([]string{wrapper.path}, args)) {
		u := wrapper
		u.path, u.wrapped = path.Clean(p.Name), p.Read || !u.detached
		if p.Node != "" {
			u.nodes = slices.DeleteFunc(slices.Clone(u.nodes), func(node string) bool { return node != p.Node })
		}
		if path.IsAbs(u.path) {
			out = append(out, u)
		}
	}
	return out
}

func insideGroup(d *cluster.Definition, g *cluster.ResourceGroup, p string) bool {
	return slices.ContainsFunc(g.FileSystems, func(name string) bool {
		fs := d.FileSystem(name)
		return fs != nil && fs.MountPoint != "" && strings.HasPrefix(p, strings.TrimSuffix(fs.MountPoint, "/")+"/")
	})
}

// inTable reports whether the path lies in a file system of the system's table that is not mounted at boot.
func inTable(table []Mount, p string) bool {
	return slices.ContainsFunc(table, func(m Mount) bool {
		return !m.Auto && m.Point != "" && strings.HasPrefix(p, strings.TrimSuffix(m.Point, "/")+"/")
	})
}

// eachScript calls f once for each program on each of its nodes.
func (in *Input) eachScript(f func(n *cluster.Node, u use, file File)) { in.eachUse(false, f) }

// eachUse calls f once for each file that is wrapped, or that is not, on each of its nodes.
func (in *Input) eachUse(wrapped bool, f func(n *cluster.Node, u use, file File)) {
	if in.Definition == nil {
		return
	}
	list := slices.DeleteFunc(uses(in.Definition), func(u use) bool { return u.wrapped != wrapped })
	in.each([]string{"files"}, func(n *cluster.Node, facts *Facts) {
		seen := map[string]bool{}
		for _, u := range list {
			file, looked := facts.Files[u.path]
			if !looked || seen[u.path+u.object] || !slices.Contains(u.nodes, n.Name) || !file.Exists && (u.away || u.maybe && inTable(facts.Boot, u.path)) {
				continue
			}
			seen[u.path+u.object] = true
			f(n, u, file)
		}
	})
}

func checkScriptThere(in *Input, h *hits) {
	in.eachScript(func(n *cluster.Node, u use, f File) {
		switch {
		case f.Error != "":
			h.add(n.Name, u.object, "%s cannot be checked: %s", u.path, f.Error)
		case !f.Exists:
			h.add(n.Name, u.object, "%s does not exist", u.path)
		case f.Kind != "file":
			h.add(n.Name, u.object, "%s is a %s", u.path, f.Kind)
		}
	})
}

func isScript(f File) bool { return f.Exists && f.Error == "" && f.Kind == "file" }

func checkScriptExecutable(in *Input, h *hits) {
	in.eachScript(func(n *cluster.Node, u use, f File) {
		if isScript(f) && f.Mode&0o111 == 0 {
			h.add(n.Name, u.object, "%s has the mode %04o", u.path, f.Mode).fixBy(Action{Kind: ActionChmod, Path: u.path, Mode: 0o755})
		}
	})
}

func checkScriptSafe(in *Input, h *hits) {
	report := func(n *cluster.Node, u use, f File, why string) {
		hit := h.add(n.Name, u.object, "%s", why)
		if f.Mode&0o022 != 0 {
			hit.fixBy(Action{Kind: ActionChmod, Path: u.path, Mode: f.Mode &^ 0o022})
		}
	}
	in.eachScript(func(n *cluster.Node, u use, f File) {
		if isScript(f) && f.Mode&0o111 != 0 && f.Unsafe != "" {
			report(n, u, f, f.Unsafe)
		}
	})
	in.eachUse(true, func(n *cluster.Node, u use, f File) {
		if isScript(f) && f.Changeable != "" {
			report(n, u, f, f.Changeable)
		}
	})
}

func checkScriptSame(in *Input, h *hits) {
	digests := alike[string]{}
	in.eachScript(func(n *cluster.Node, u use, f File) {
		if f.Digest == "" {
			return
		}
		if first, differs := digests.differs(u.path+u.object, n.Name, f.Digest); differs {
			hit := h.add(n.Name, u.object, "%s differs from the file on node %s (SHA-256 %.12s here, %.12s there)", u.path, first.node, f.Digest, first.value)
			if strings.HasPrefix(u.object, "condition ") {
				hit.Why = "the nodes would be judged by different rules"
			}
		}
	})
}

func checkScriptHead(in *Input, h *hits) {
	in.eachScript(func(n *cluster.Node, u use, f File) {
		switch {
		case !isScript(f) || f.Size == 0:
		case f.CRLF:
			h.add(n.Name, u.object, "the first line of %s ends with a carriage return, so the system looks for the interpreter %q", u.path, f.Script+`\r`)
		case f.NoHead && !u.detached:
			h.add(n.Name, u.object, "%s is not a program and does not begin with #!", u.path)
		}
	})
}

func checkInterpreter(in *Input, h *hits) {
	in.eachScript(func(n *cluster.Node, u use, f File) {
		if isScript(f) && f.Script != "" && !f.Runner && !f.CRLF {
			h.add(n.Name, u.object, "%s needs %s, which is not installed", u.path, f.Script)
		}
	})
}

func checkScriptEmpty(in *Input, h *hits) {
	in.eachScript(func(n *cluster.Node, u use, f File) {
		if isScript(f) && f.Size == 0 {
			h.add(n.Name, u.object, "%s is empty", u.path)
		}
	})
}

func checkStartStop(in *Input, h *hits) {
	if in.Definition == nil {
		return
	}
	for i := range in.Definition.ApplicationControllers {
		a := &in.Definition.ApplicationControllers[i]
		if a.StartScript != "" && !a.Detached && a.StartScript == a.StopScript && slices.Equal(a.StartArgs, a.StopArgs) {
			h.add("", "application_controller "+a.Name, "%s is both the start and the stop command", a.StartScript)
		}
	}
}

func checkUnused(in *Input, h *hits) {
	d := in.Definition
	if d == nil {
		return
	}
	for _, class := range []string{"service_ip", "volume_group", "file_system", "raw_disk", "nfs_export", "application_controller", "application_monitor"} {
		c, err := attribute.FindClass(class)
		if err != nil {
			continue
		}
		users := d.UsersByName(class)
		for _, n := range c.Names(d) {
			if !slices.ContainsFunc(users[n], func(u string) bool { return !strings.HasPrefix(u, "waiver ") }) {
				h.add("", class+" "+n, "no group uses it")
			}
		}
	}
	addUnusedConditions(d, h)
}

func (in *Input) eachGroup(f func(g *cluster.ResourceGroup)) {
	if in.Definition == nil {
		return
	}
	for i := range in.Definition.ResourceGroups {
		f(&in.Definition.ResourceGroups[i])
	}
}

func checkEmptyGroup(in *Input, h *hits) {
	in.eachGroup(func(g *cluster.ResourceGroup) {
		if g.Empty() {
			h.add("", "resource_group "+g.Name, "it has no resources")
		}
	})
}

func checkDistribution(in *Input, h *hits) {
	n := 0
	in.eachGroup(func(g *cluster.ResourceGroup) {
		if g.Startup == cluster.OnlineUsingDistribution {
			n++
		}
	})
	if in.Definition != nil && n > len(in.Definition.ServingNodes()) {
		h.add("", "cluster "+in.Definition.Name, "%d groups have STARTUP=OUDP, but there are only %d nodes", n, len(in.Definition.ServingNodes()))
	}
}

func checkDynamic(in *Input, h *hits) {
	in.eachGroup(func(g *cluster.ResourceGroup) {
		if g.Fallover == cluster.FalloverUsingDNP && len(g.Nodes) < 3 {
			h.add("", "resource_group "+g.Name, "it has FALLOVER=FUDNP but only %d nodes", len(g.Nodes))
		}
	})
}

func checkOneNode(in *Input, h *hits) {
	in.eachGroup(func(g *cluster.ResourceGroup) {
		if len(g.Nodes) == 1 && !g.Concurrent() {
			h.add("", "resource_group "+g.Name, "its list has only the node %s", g.Nodes[0])
		}
	})
}

func (in *Input) eachApplication(f func(a *cluster.ApplicationController)) {
	in.eachGroup(func(g *cluster.ResourceGroup) {
		for _, n := range g.Applications {
			if a := in.Definition.ApplicationController(n); a != nil {
				f(a)
			}
		}
	})
}

func (in *Input) monitorsOf(a *cluster.ApplicationController, mode string) []*cluster.ApplicationMonitor {
	var out []*cluster.ApplicationMonitor
	for _, n := range a.Monitors {
		if m := in.Definition.ApplicationMonitor(n); m != nil && (m.Mode == mode || m.Mode == "both") {
			out = append(out, m)
		}
	}
	return out
}

func checkUnwatched(in *Input, h *hits) {
	in.eachApplication(func(a *cluster.ApplicationController) {
		if a.Agent == "" && !a.Detached && len(in.monitorsOf(a, "longrunning")) == 0 { // an agent watches what it starts
			h.add("", "application_controller "+a.Name, "no monitor watches it while it runs")
		}
	})
}

func checkNotifyOnly(in *Input, h *hits) {
	in.eachApplication(func(a *cluster.ApplicationController) {
		for _, m := range in.monitorsOf(a, "longrunning") {
			if m.FailureAction != "fallover" && m.NotifyMethod == "" && !tellsOfFailures(in.Definition) {
				h.add("", "application_monitor "+m.Name, "it has FAILUREACTION=notify, but no NOTIFYMETHOD and no notify method for events").
					fixed("clmgr modify application_monitor " + m.Name + " FAILUREACTION=fallover")
			}
		}
	})
}

// tellsOfFailures reports whether a method of the cluster sends a notification when an application has failed
// permanently.
func tellsOfFailures(d *cluster.Definition) bool {
	return slices.ContainsFunc(d.Methods, func(m cluster.Method) bool { return m.Type == cluster.MethodNotify })
}

func checkBackground(in *Input, h *hits) {
	in.eachApplication(func(a *cluster.ApplicationController) {
		if a.StartupMode == "background" && len(in.monitorsOf(a, "startup")) == 0 {
			h.add("", "application_controller "+a.Name, "it has STARTUP_MODE=background but no startup monitor")
		}
	})
}

func checkBringOffline(in *Input, h *hits) {
	in.eachGroup(func(g *cluster.ResourceGroup) {
		if g.Fallover == cluster.FalloverBringOffline && !g.Concurrent() && len(g.Nodes) > 1 {
			h.add("", "resource_group "+g.Name, "it has FALLOVER=BO and %d nodes", len(g.Nodes))
		}
	})
}

func checkPortOnAIX(in *Input, h *hits) {
	in.eachGroup(func(g *cluster.ResourceGroup) {
		onAIX := slices.ContainsFunc(g.Nodes, func(n string) bool { return in.Nodes[n] != nil && in.Nodes[n].System.OS == "aix" })
		asked := slices.ContainsFunc(g.Conditions, func(name string) bool {
			c := in.Definition.Condition(name)
			return c != nil && c.Host == "" && (c.Port != 0 || c.URL != "")
		}) || slices.ContainsFunc(g.Applications, func(name string) bool {
			a := in.Definition.ApplicationController(name)
			return a != nil && slices.ContainsFunc(in.monitorsOf(a, "longrunning"), func(m *cluster.ApplicationMonitor) bool { return m.Asks() })
		})
		if onAIX && !asked && len(g.ServiceIPs) > 0 && len(g.Applications) > 0 {
			hit := h.add("", "resource_group "+g.Name, "it has a service address, but no check of a port")
			if len(g.Applications) == 1 {
				hit.fixed("name the application's port: clmgr modify resource_group " + g.Name + " PORT=NUMBER")
			} else {
				hit.fixed("name a port and its application: clmgr add application_monitor NAME TYPE=Port PORT=NUMBER APPLICATIONS=APPLICATION")
			}
		}
	})
}

func checkParentNodes(in *Input, h *hits) {
	if in.Definition == nil {
		return
	}
	for _, x := range in.Definition.Dependencies {
		p, c := in.Definition.Group(x.Parent), in.Definition.Group(x.Child)
		if p != nil && c != nil && len(p.Nodes) < len(c.Nodes) {
			h.add("", "resource_group "+p.Name, "it has %d nodes, but its child %s has %d", len(p.Nodes), c.Name, len(c.Nodes))
		}
	}
}

func checkTimerUnused(in *Input, h *hits) {
	if in.Definition == nil {
		return
	}
	for _, t := range in.Definition.FallbackTimers {
		if len(in.Definition.Users("fallback_timer", t.Name)) == 0 {
			h.add("", "fallback_timer "+t.Name, "no group has FALLBACK_AT=%s", t.Name)
		}
	}
}

func checkTimerPast(in *Input, h *hits) {
	if in.Definition == nil {
		return
	}
	for _, t := range in.Definition.FallbackTimers {
		at := fmt.Sprintf("%04d-%02d-%02d %02d:%02d", t.Year, t.Month, t.DayOfMonth, t.Hour, t.Minute)
		if t.Repeats == "never" && at < timezone.Of(t.TimeZone).Reading(in.Now).Format("2006-01-02 15:04") {
			h.add("", "fallback_timer "+t.Name, "it was due at %s %s", at, timezone.Of(t.TimeZone))
		}
	}
}

func checkSettling(in *Input, h *hits) {
	if in.Definition == nil || in.Definition.Settings.SettlingTime == 0 {
		return
	}
	found := false
	in.eachGroup(func(g *cluster.ResourceGroup) { found = found || g.Startup == cluster.OnlineOnFirstAvailable })
	if !found {
		h.add("", "cluster "+in.Definition.Name, "RG_SETTLING_TIME is %v, but no group has STARTUP=OFAN", in.Definition.Settings.SettlingTime)
	}
}

// Paths lists the files that a node must check for the definition.
func Paths(d *cluster.Definition) []string {
	seen := map[string]bool{}
	for _, u := range uses(d) {
		seen[path.Clean(u.path)] = true
	}
	for i := range d.FileSystems {
		seen[d.FileSystems[i].MountPoint] = true
	}
	delete(seen, "")
	return slices.Sorted(maps.Keys(seen))
}
