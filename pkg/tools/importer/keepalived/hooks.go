package keepalived

import (
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/importer"
)

// A hook is a notify script, as it is called for one state.
type hook struct {
	*statement
	node    *node
	command command
	remarks []string
}

// hooksFor lists the scripts that keepalived runs when the group enters a state, in its order.
func (t *translation) hooksFor(g *group, state string) []hook {
	var hooks []hook
	for _, i := range g.blocks() {
		for _, s := range []*statement{i.last("notify_" + strings.ToLower(state)), i.last("notify")} {
			if s == nil {
				continue
			}
			var more []string
			if s.keyword() == "notify" {
				more = notifyArguments(g, i, state)
			}
			c, remarks, problem := parseCommand(s.arg(1), more...)
			if problem != "" {
				t.of(g.name).refuse(s, "%s", problem)
				continue
			}
			c, asUser := c.as(i.node.account(s.words[2:]))
			if s.arg(2) != "" && asUser != nil {
				asUser = append(asUser, "if that was meant as an argument, put the whole command in quotes")
			}
			hooks = append(hooks, hook{s, i.node, c, append(remarks, asUser...)})
		}
	}
	return hooks
}

// notifyArguments returns what keepalived passes to the script for all states. The priority is the best node's, so that
// all nodes can have one command.
func notifyArguments(g *group, i instance, state string) []string {
	if i.keyword() == "vrrp_sync_group" {
		return []string{"GROUP", i.arg(1), state, "0"}
	}
	priority, _ := g.routers[0].byPriority()[0].priority()
	return []string{"INSTANCE", i.arg(1), state, strconv.Itoa(priority)}
}

// roles says what becomes of each kind of notify script.
var roles = map[string]string{
	"notify_master": "it is the start script, and begins when the address is up",
	"notify_backup": "it is the stop script, and also runs when a node starts its cluster services",
	"notify_fault":  "it is the stop script, so it also runs for a planned move, and not on a standby",
	"notify_stop":   "it runs when a node stops its cluster services",
	"notify": "it is called with MASTER when the group starts, with BACKUP when it stops or a node starts its cluster services, " +
		"and with STOP when a node stops them. It is never called with FAULT, and the priority is the same on all nodes",
}

// hooks turns the notify scripts into an application of the group. keepalived also calls them on a node that begins as
// a standby, and a script that switches a database's role depends on that. So hooks returns a second group for those
// calls, which runs on all nodes, and starts there before the first.
func (t *translation) hooks(g *group) []cluster.ResourceGroup {
	master, backup, stop := t.hooksFor(g, "MASTER"), t.hooksFor(g, "BACKUP"), t.hooksFor(g, "STOP")
	fault := slices.DeleteFunc(t.hooksFor(g, "FAULT"), func(h hook) bool { return h.keyword() == "notify" })
	release := slices.Clone(backup)
	for _, h := range fault {
		if slices.ContainsFunc(backup, func(b hook) bool { return b.node == h.node }) {
			t.dropped(h.statement, "not run: a group has one stop script, and after a fault too that is the script for BACKUP")
		} else {
			release = append(release, h)
		}
	}
	if len(release) > 0 {
		t.warnOfStoppedServices(g)
	}
	if len(master)+len(release) > 0 {
		g.result.Applications = append(g.result.Applications, t.application(g, g.name+"_notify", master, release))
	}
	if len(backup)+len(stop) == 0 {
		return nil
	}
	standby := cluster.ResourceGroup{Name: t.NewName("resource_group", g.name+"_standby"), Nodes: slices.Clone(g.result.Nodes),
		Startup: cluster.OnlineOnAllAvailable, Fallover: cluster.FalloverBringOffline, Fallback: cluster.NeverFallback}
	standby.Applications = []string{t.application(g, standby.Name, backup, stop)}
	ready := cluster.Condition{Name: t.NewName("condition", standby.Name), Group: standby.Name}
	t.Def.Conditions = append(t.Def.Conditions, ready)
	g.result.Conditions = append(g.result.Conditions, ready.Name)
	t.Serves(importer.Group(standby.Name), g.object(), "runs the notify scripts of "+g.name+" when a node starts or stops its cluster services")
	if len(backup) > 0 {
		t.Note("If a notify script switches the role of a database, Holdfast knows no more than keepalived whether the standby's data is current")
	}
	return []cluster.ResourceGroup{standby}
}

// warnOfStoppedServices says what follows if a notify script stops what the group checks. The import does not read scripts.
func (t *translation) warnOfStoppedServices(g *group) {
	for _, name := range g.result.Conditions {
		if c := t.Def.Condition(name); c != nil && (c.Detached || len(c.Processes) > 0) {
			t.Note("If a notify script stops the service that condition %s checks, the condition always fails on the standby. "+
				"clmgr check then warns, and %s does not move there when the service fails. "+
				"Take that stop out of the script, so that the service runs on all nodes", name, g.name)
		}
	}
}

// application defines an application that runs hooks. As in keepalived, nobody waits for them, and their failure changes
// nothing.
func (t *translation) application(g *group, name string, start, stop []hook) string {
	a := cluster.ApplicationController{Name: t.NewName("application_controller", name), Detached: true, Sequence: g.name}
	into := importer.Object{Class: "application_controller", Name: a.Name}
	script := func(hooks []hook) (string, []string) {
		c, differs := g.forNodes(func(n *node) command {
			var own []command
			for _, h := range hooks {
				if h.node == n {
					own = append(own, h.command)
				}
			}
			return together(own)
		})
		for _, h := range hooks {
			remarks := append([]string{roles[h.keyword()]}, h.remarks...)
			if differs {
				remarks = append(remarks, differsRemark)
			}
			if !h.reported {
				t.outcome(h.statement, into, remarks...)
			}
		}
		return t.program(into, c)
	}
	a.StartScript, a.StartArgs = script(start)
	a.StopScript, a.StopArgs = script(stop)
	t.Def.ApplicationControllers = append(t.Def.ApplicationControllers, a)
	t.Note("As in keepalived, the address does not wait for the end of a notify script, its exit status is ignored, and what it " +
		"starts keeps running. To keep their order, a start script waits for up to 3 s if the script before it has only " +
		"just begun, and a stop script for up to 1 s")
	t.Note("Unlike in keepalived, the script for BACKUP begins just before the address is removed, a notify script is not " +
		"ended when cluster services stop, and a node whose start script is missing or unsafe cannot take the address")
	t.Note(scriptNote)
	return a.Name
}
