package preflight

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/daemon/checks/readiness"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/probeport"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/resources"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/platform/users"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/ocf"
)

// A report is what one node has found: its own steps, and the facts that mean something only beside the other nodes'.
type report struct {
	Steps []api.PreflightStep `json:"steps,omitempty"`
	// Software is by the application's name, Disks by the device's name, Users by the account's name.
	Software map[string]software `json:"software,omitempty"`
	Disks    map[string]disk     `json:"disks,omitempty"`
	Users    map[string]account  `json:"users,omitempty"`
	// Accounts and Groups are the local ones, by their id.
	Accounts map[string]string `json:"accounts,omitempty"`
	Groups   map[string]string `json:"groups,omitempty"`
	// Running says that an application of the group runs here, Unstoppable that Steps have no command that stops it.
	Running     bool `json:"running,omitempty"`
	Unstoppable bool `json:"unstoppable,omitempty"`
	// Addresses are those of the group that the node has, Answered those for which another machine answers.
	Addresses []string          `json:"addresses,omitempty"`
	Answered  map[string]string `json:"answered,omitempty"`
	// AnswersAll says that such a machine also answers for the node's own address.
	AnswersAll bool `json:"answers_all,omitempty"`
}

// software says whether a node has the unit, agent or scripts of an application.
type software struct {
	// Missing says what is not there, and Command installs it, if the node knows how.
	Missing string `json:"missing,omitempty"`
	Command string `json:"command,omitempty"`
	// Search is a command that lists what the node has.
	Search string `json:"search,omitempty"`
	// Near are similar agents that the node has, and NearSteps the steps for the only one.
	Near      []string            `json:"near,omitempty"`
	NearSteps []api.PreflightStep `json:"near_steps,omitempty"`
	Files     []string            `json:"files,omitempty"`
}

// A nodeCheck collects one node's report.
type nodeCheck struct {
	request
	executors executor.Registry
	report
	// settled are the resources whose faults the report already has.
	settled map[string]bool
}

func keyOf(r executor.Resource) string { return string(r.Kind) + " " + r.Name }

// checkNode checks a group on this node. Applications come first, because their file systems are busy until they stop.
func checkNode(ctx context.Context, q request, executors executor.Registry, running map[string]bool) report {
	q.Definition = q.Definition.Clone()
	c := &nodeCheck{request: q, executors: executors, settled: map[string]bool{},
		Software: map[string]software{}, Disks: map[string]disk{}, Users: map[string]account{}, Answered: map[string]string{}}
	list, err := resources.Of(q.Definition, q.Definition.Group(q.Group), q.Node)
	if err != nil {
		c.block(err.Error(), "")
	}
	for _, r := range list {
		if r.App != nil {
			c.application(ctx, r)
		}
	}
	for _, r := range list {
		switch {
		case r.FileSystem != nil:
			c.fileSystem(ctx, r)
		case r.IP != nil:
			c.address(ctx, r)
		}
	}
	if port := q.Definition.Group(q.Group).ProbePort; port != 0 && probeport.Taken(port) {
		c.block(fmt.Sprintf("another program listens on the probe port %d. Stop it, or choose another PROBE_PORT", port),
			fmt.Sprintf("ss -tlnp sport = :%d", port))
	}
	for _, f := range readiness.NewChecker(ctx, q.Definition, q.Node, executors, running).Group(ctx, q.Group) {
		c.finding(f)
	}
	if len(c.Users) > 0 {
		c.Accounts, c.Groups = users.Local.Names(users.User), users.Local.Names(users.Group)
	}
	return c.report
}

func (c *nodeCheck) block(problem, command string) {
	c.Steps = append(c.Steps, api.PreflightStep{Node: c.Node, Problem: problem, Command: command, Blocks: true})
}

func (c *nodeCheck) advise(problem, command string) {
	c.Steps = append(c.Steps, api.PreflightStep{Node: c.Node, Problem: problem, Command: command})
}

func (c *nodeCheck) stepsOf(p executor.Preflight) []api.PreflightStep {
	var out []api.PreflightStep
	for _, s := range p.Steps {
		out = append(out, api.PreflightStep{Node: c.Node, Problem: s.Problem, Command: s.Command, Blocks: !s.Optional})
	}
	return out
}

// useInstead is the step to name one of these agents.
func useInstead(why string, agents []string) api.PreflightStep {
	var words []string
	for _, agent := range agents {
		words = append(words, "AGENT="+executor.ShellWord(strings.TrimSuffix(agent, ".service")))
	}
	return api.PreflightStep{Problem: why, Command: strings.Join(words, " or "), Blocks: true}
}

func (c *nodeCheck) application(ctx context.Context, r executor.Resource) {
	x, ok := c.executors[r.Kind].(executor.Preflighter)
	if !ok {
		c.agentOrScripts(ctx, r)
		return
	}
	p := x.Preflight(ctx, r)
	if p.Refused != "" {
		c.settled[keyOf(r)] = true
		c.Steps = append(c.Steps, api.PreflightStep{Problem: p.Refused, Blocks: true})
		return
	}
	c.addUser(ctx, p.User)
	if p.Missing {
		c.settled[keyOf(r)] = true
		c.Software[r.Name] = software{Missing: p.Why, Near: p.Instead, NearSteps: c.stepsOf(p), Search: "systemctl list-unit-files --type=service"}
		return
	}
	c.Software[r.Name] = software{Files: p.Files}
	watched := slices.ContainsFunc(c.Definition.MonitorsOf(r.App), func(m cluster.ApplicationMonitor) bool { return m.Type != "agent" })
	if watched {
		p.Steps = slices.DeleteFunc(p.Steps, func(s executor.Step) bool { return s.Optional && s.Command == "" })
	}
	// An umbrella of several parts makes sense with a monitor. The steps for a single part would take it from its umbrella.
	if p.Why != "" && (!p.Umbrella || !watched || len(p.Instead) == 1) {
		c.Steps = append(c.Steps, useInstead(p.Why, p.Instead))
		c.settled[keyOf(r)] = len(p.Instead) != 1
		if len(p.Instead) == 1 {
			c.Definition.ApplicationController(r.Name).Agent = p.Instead[0] // the other checks are for the right one
		}
	}
	if other := c.sameAgent(r); other != "" { // the steps would stop that one
		c.block(fmt.Sprintf("application %s has the same unit, so a stop of one would stop both. Use another AGENT or other NODES", other), "")
		return
	}
	c.Steps, c.Running = append(c.Steps, c.stepsOf(p)...), c.Running || p.Running
}

// sameAgent names an application of another group on this node that has the same agent.
func (c *nodeCheck) sameAgent(r executor.Resource) string {
	own, _ := cluster.ParseAgent(c.Definition.ApplicationController(r.Name).Agent) // the definition is valid
	for i := range c.Definition.ResourceGroups {
		g := &c.Definition.ResourceGroups[i]
		for _, name := range g.Applications {
			if other, _ := cluster.ParseAgent(c.Definition.ApplicationController(name).Agent); other == own && g.Name != c.Group && g.Has(c.Node) {
				return name
			}
		}
	}
	return ""
}

// agentOrScripts notes the files of an application, and whether its agent finds it running.
func (c *nodeCheck) agentOrScripts(ctx context.Context, r executor.Resource) {
	if r.App.Agent == "" {
		c.scripts(r)
		return
	}
	x := c.executors[r.Kind]
	if fitter, ok := x.(executor.Fitter); x == nil || ok && fitter.Fit(ctx, r) != nil || c.sameAgent(r) != "" {
		return
	}
	running := x.Probe(ctx, r).Status == executor.Running
	name, _ := cluster.ParseAgent(r.App.Agent) // the definition is valid
	var steps []api.PreflightStep
	unitRuns := false
	if units, ok := c.executors[executor.KindSystemd].(executor.Preflighter); ok && name.Class == cluster.AgentOCF && ocf.PackagedUnit(name.Type) != "" {
		unit := &cluster.ApplicationController{Name: r.Name, Agent: cluster.AgentSystemd + ":" + ocf.PackagedUnit(name.Type)}
		if p := units.Preflight(ctx, executor.Resource{Kind: executor.KindSystemd, Name: r.Name, App: unit}); !p.Missing && !c.hasUnit(unit.Agent) {
			c.addUser(ctx, p.User)
			steps, unitRuns = c.stepsOf(p), p.Running
		}
	}
	for _, s := range steps {
		if s.Blocks = s.Blocks && running; !running { // the unit may run another instance
			s.Problem = "if " + r.App.Agent + " is to run the same instance: " + s.Problem
		}
		c.Steps = append(c.Steps, s)
	}
	c.Running = c.Running || running
	if running && !unitRuns {
		c.Unstoppable = true
		c.block(r.App.Agent+" finds the application running. Stop it; the cluster will start it on one node", "")
	}
}

// hasUnit reports whether the cluster runs that unit, or an instance of it.
func (c *nodeCheck) hasUnit(agent string) bool {
	return slices.ContainsFunc(c.Definition.ApplicationControllers, func(a cluster.ApplicationController) bool { return strings.HasPrefix(a.Agent, agent) })
}

// scripts notes the scripts that are missing. Those on a file system of the cluster may be mounted elsewhere.
func (c *nodeCheck) scripts(r executor.Resource) {
	paths := []string{r.App.StartScript, r.App.StopScript}
	for _, m := range c.Definition.MonitorsOf(r.App) {
		paths = append(paths, m.MonitorMethod)
	}
	for _, path := range paths {
		shared := slices.ContainsFunc(c.Definition.FileSystems, func(f cluster.FileSystem) bool { return strings.HasPrefix(path, f.MountPoint+"/") })
		if path == "" || shared {
			continue
		}
		c.Software[path] = software{Files: []string{path}}
		if _, err := os.Lstat(path); os.IsNotExist(err) && !behindLink(path) && !c.Definition.Group(c.Group).AllFileSystems {
			c.Software[path], c.settled[keyOf(r)] = software{Missing: path + " does not exist"}, true
		}
	}
	c.wrappedScripts(r.App)
	if x, ok := c.executors[r.Kind].(executor.Seeker); ok {
		if pids := x.Suspects(r); len(pids) > 0 {
			c.Running, c.Unstoppable = true, true
			c.block(fmt.Sprintf("the processes %v run a command of the start script, so the application seems to run already. "+
				"Stop it; the cluster will start it on one node", pids), "")
		}
	}
}

// wrappedScripts refuses an unsafe script behind a wrapper such as a shell. The daemon would run it unless it is
// detached, so as not to stop the groups that exist.
func (c *nodeCheck) wrappedScripts(a *cluster.ApplicationController) {
	err := cmp.Or(executor.CheckWrapped(c.Node, a.StartScript, a.StartArgs), executor.CheckWrapped(c.Node, a.StopScript, a.StopArgs))
	if err != nil && !a.Detached {
		fix, _ := errors.AsType[executor.Fix](err)
		c.block("a script of application "+a.Name+": "+strings.TrimSuffix(err.Error(), "; "+fix.Error()), string(fix))
	}
}

// behindLink reports whether a path leads through a symbolic link whose target is missing, and may be mounted later.
func behindLink(path string) bool {
	for ; path != "/"; path = filepath.Dir(path) {
		if _, err := os.Lstat(path); err == nil {
			_, err = os.Stat(path)
			return err != nil
		}
	}
	return false
}

func (c *nodeCheck) address(ctx context.Context, r executor.Resource) {
	x := c.executors[r.Kind]
	w, err := r.IP.Wanted()
	if x == nil || err != nil {
		return
	}
	if status := x.Probe(ctx, r).Status; status == executor.Running || status == executor.Degraded {
		c.Addresses = append(c.Addresses, w.Addr.String())
		c.block(fmt.Sprintf("the address %s is configured here. Also remove it from the node's network settings", w.Addr), removeAddress(w.Addr))
	} else if witness, ok := x.(executor.Witness); ok && c.Probe {
		if who, _ := witness.Others(ctx, r); who != "" { // a probe that fails has found nobody
			c.Answered[w.Addr.String()] = who
			r.IP = new(*r.IP)
			r.IP.Address = w.Node.String()
			proxy, _ := witness.Others(ctx, r)
			c.AnswersAll = c.AnswersAll || proxy == who
		}
	}
}

// missingAgent describes an OCF agent or a resource type whose file is missing.
func missingAgent(agent, file string) software {
	s := software{Missing: "the agent " + agent + " is not installed", Command: installAgent(agent, file)}
	if strings.HasPrefix(agent, cluster.AgentUser+":") {
		file = filepath.Dir(file) // the type's directory
	}
	s.Files, s.Search = []string{file}, "ls "+executor.ShellWord(filepath.Dir(file))
	if near := cluster.Nearest(filepath.Base(file), siblingsOf(file)); near != "" && near != filepath.Base(file) && s.Command == "" {
		s.Near = []string{strings.TrimSuffix(agent, filepath.Base(file)) + near}
	}
	return s
}

// finding turns what the checks of readiness have found into a step.
func (c *nodeCheck) finding(f readiness.Finding) {
	r := f.Resource
	problem, command := strings.TrimPrefix(f.Why, "application "+r.Name+": "), string(f.Fix)
	problem = strings.TrimSuffix(problem, "; "+f.Fix.Error())
	switch {
	case c.settled[keyOf(r)]:
	case f.Kind == readiness.Doubtful:
		c.advise(strings.TrimSuffix(problem, ".")+". That need not prevent a start; to see the parameters, run: clmgr describe agent "+r.App.Agent, command)
	case f.Kind == readiness.Unanswered:
		c.advise(problem, command)
	case f.Kind != readiness.NotReady: // the unit's own steps have it, or it cannot be known yet
	case r.Export != nil:
		if s := (api.PreflightStep{Node: c.Node, Problem: problem, Command: startNFSServer(), Blocks: true}); !slices.Contains(c.Steps, s) {
			c.Steps = append(c.Steps, s)
		}
	case f.Missing != "" && !r.Routes && r.Kind != executor.KindSystemd && r.App != nil && r.App.Agent != "":
		c.Software[r.Name] = missingAgent(r.App.Agent, f.Missing)
	default:
		c.block(problem, command)
	}
}
