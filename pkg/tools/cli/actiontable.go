package cli

import (
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/tools/cli/check"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/define"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/lock"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/manual"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/powerha"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/scriptcheck"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/testtool"
)

// The table is built in init because help refers back to it, which would be an initialisation cycle in a variable.
func init() {
	grammar.Actions = buildTable(actions(),
		clusterCommands(), siteCommands(), groupCommands(), storageCommands(), snapshotCommands(), checkCommands(),
		historyCommands(), accessCommands(), systemCommands(), lockCommands(), migrationCommands(), turnCommands(), orderCommands(), agentCommands(),
		replicatedCommands(), newDataCommands(), differenceCommands(),
		backupCommands(), imageCommands(), updateCommands(), rebuildCommands(),
		nimSetupCommands(), nimCommands(), nimOutpostCommands(), nimPeerCommands(), powerha.Commands(), scriptcheck.Commands())
	powerha.Translate(grammar.Actions)
}

// commands holds the operations of one subject, by the name of their action. A new operation sets Since, so that it
// takes no abbreviation away from an older one.
type commands map[string][]grammar.Operation

// buildTable gives each action the operations that the subjects have for it. It panics on a mistake in the table.
func buildTable(table []grammar.Action, subjects ...commands) []grammar.Action {
	for _, subject := range subjects {
		for name, operations := range subject {
			i := slices.IndexFunc(table, func(a grammar.Action) bool { return a.Name == name })
			if i < 0 {
				panic("the table of commands has no action " + name)
			}
			for _, o := range operations {
				if slices.ContainsFunc(table[i].Operations, func(x grammar.Operation) bool { return x.Class == o.Class }) {
					panic("the table of commands has " + name + " " + o.Class + " twice")
				}
				table[i].Operations = append(table[i].Operations, o)
			}
		}
	}
	return table
}

// actions lists the first words of all commands, in the order of the help, the manual and the menus.
func actions() []grammar.Action {
	return []grammar.Action{
		// The definition.
		{Name: "add", Aliases: []string{"a", "create", "make", "mk"}, Doc: "define an object", AnyClass: &grammar.Operation{
			Usage: "NAME ATTR=VALUE ...", Names: grammar.NamesOptional, Doc: "define an object. The change is active at once on all nodes", Run: define.AddObject}},
		{Name: "query", Aliases: []string{"q", "qu", "ls", "get", "list", "show"}, Doc: "show objects and their state", AnyClass: &grammar.Operation{
			Usage: "[NAME[,NAME]] [ATTR=VALUE ...]", Names: grammar.NamesListOpt, Run: queryObjects,
			Doc: "without a name, list the names of all objects; with -v, -a or a condition, show the objects. ATTR=VALUE shows only objects that match"}},
		{Name: "modify", Aliases: []string{"mod", "ch", "change"}, Doc: "change an object", AnyClass: &grammar.Operation{
			Usage: "NAME ATTR=VALUE ...", Names: grammar.NamesOptional, Doc: "change attributes. ATTR= resets an attribute to its default, " +
				"NAME=new renames the object. " +
				"ATTR+=VALUE and ATTR-=VALUE add to a list and remove from it", Run: define.ModifyObject}},
		{Name: "set", Doc: "set a policy of a group; with any other class: modify", AnyClass: &grammar.Operation{Usage: "NAME ATTR=VALUE ...", Names: grammar.NamesOptional, Doc: "the same as modify", Run: define.ModifyObject}},
		{Name: "unset", Doc: "forget an operator's setting"},
		{Name: "delete", Aliases: []string{"del", "rm", "remove", "er", "erase"}, Doc: "remove an object", AnyClass: &grammar.Operation{
			Usage: "NAME[,NAME]", Names: grammar.NamesListOpt, Doc: "remove objects. With -f, also remove the references to them", Run: define.DeleteObjects}},
		{Name: "extend", Aliases: []string{"grow"}, Doc: "make storage larger while it is in use"},
		{Name: "sync", Aliases: []string{"sy"}, Doc: "synchronise the definition"},
		{Name: "undo", Doc: "discard staged changes", Bare: &grammar.Operation{Names: grammar.NamesNone, Run: define.Undo,
			Doc: "discard the staged changes. The active definition does not change"}},
		{Name: "diff", Doc: "show staged changes, or what a file would change", Bare: &grammar.Operation{Usage: "[-f FILE] [--exit-code]", Names: grammar.NamesNone, Run: define.Diff,
			Doc:     "compare the staged changes or a cluster file with the active definition, and show the effect on running groups. Nothing is changed",
			Options: []grammar.Argument{{"f", "FILE", "the cluster file; '-' is standard input"}, {session.ExitCode, "", "end with 1 if there is a difference"}}}},
		{Name: "apply", Doc: "activate a cluster file", Bare: &grammar.Operation{Usage: "-f FILE [--no-stop] [--if-version N]", Names: grammar.NamesNone, Run: define.Apply,
			Doc: "replace the definition by a cluster file, in one step. clmgr first shows what the file adds, changes and deletes, and which " +
				"services stop. On a terminal it asks before it deletes or stops something. With --yes it does not ask, with --plan it only shows " +
				"the changes. If the file has errors, clmgr shows each with its line and column, and changes nothing",
			Options: define.ApplyOptions, Attrs: []grammar.Argument{grammar.TimeoutAttr}}},
		{Name: "export", Doc: "the definition as YAML", Bare: &grammar.Operation{Names: grammar.NamesNone, Run: define.Export, Verbatim: true, Doc: "print the active definition as one YAML file"}},
		importAction(),
		{Name: "compare", Doc: "compare snapshots, or the nodes of a group"},
		{Name: "accept", Doc: "accept differences between the nodes of a group"},

		// Inspect.
		statusAction(),
		check.Action(),
		{Name: "describe", Doc: "show an agent with its parameters"},
		{Name: "explain", Doc: "why a group runs where it does, or why it was down", Bare: &grammar.Operation{Usage: "GROUP [NODE] | NODE | outage GROUP [TIME]", Names: grammar.NamesAll, Run: explainAny,
			Doc: "show why a group runs where it does. With NODE, show why it does or does not run on that node. " +
				"With a node alone, show what it runs and what its failure would do. " +
				"With a problem code such as group_error in place of GROUP, show its meaning and remedy. " +
				"explain outage tells the newest outage of a group, or the one nearest to TIME: its cause, its steps, and what came before it"}},
		{Name: "view", Aliases: []string{"vi", "cat"}, Doc: "show a log or a report"},
		consoleAction(),

		// Operate.
		{Name: "online", Aliases: []string{"start", "on"}, Doc: "start cluster services, bring groups online"},
		{Name: "offline", Aliases: []string{"stop", "off"}, Doc: "stop cluster services, bring groups offline"},
		{Name: "move", Aliases: []string{"mv"}, Doc: "move groups"},
		restartAction(),
		reloadAction(),
		{Name: "clear", Doc: "clear errors"},
		{Name: "recover", Doc: "clear the errors of all groups"},
		{Name: "discover", Doc: "nothing, because the nodes are always asked"},
		{Name: "suspend", Doc: "maintenance of single groups"},
		{Name: "resume", Doc: "end the maintenance of single groups"},
		{Name: "unmanage", Doc: "stop managing groups, but leave them running"},
		{Name: "manage", Aliases: []string{"mg"}, Doc: "take groups back, restore snapshots, collect logs"},
		{Name: "trigger", Doc: "trigger an event of your own"},

		// Verify and test.
		{Name: "verify", Aliases: []string{"ve", "ver"}, Doc: "verify the definition"},
		{Name: "test", Doc: "test failovers, deadmen and notifications"},
		testtool.QualifyAction(),
		{Name: "simulate", Doc: "show what the cluster would decide", Bare: &grammar.Operation{Usage: "FILE ['STEP'...] | --live 'STEP'...", Names: grammar.NamesAll, Run: simulate,
			Doc: "show what the cluster would decide, without doing it. FILE is a scenario, or a cluster file with steps after it, such as " +
				"'online cluster' 'crash node1'. It needs no daemon. With --live, the steps are applied to the current state of this cluster"}},

		// Members, the repository and keys.
		{Name: "join", Doc: "join a cluster"},
		{Name: "leave", Doc: "leave the cluster"},
		{Name: "confirm", Doc: "confirm that nodes are down, or that data is lost"},
		{Name: "discard", Doc: "let a kept copy of replicated data be overwritten"},
		{Name: "format", Doc: "format a repository volume or a mirrored disk"},
		{Name: "replace", Aliases: []string{"rep", "switch", "swap"}, Doc: "replace the repository in use"},
		{Name: "rotate", Doc: "renew certificates and keys while the cluster runs"},

		// Update and restore systems.
		{Name: "update", Doc: "update the nodes one after another"},
		{Name: "restore", Doc: "restore files from a backup, or undo a sync"},
		{Name: "rebuild", Doc: "restore a dead node from its image"},
		{Name: "install", Doc: "install AIX machines with NIM"},

		// Locks.
		{Name: "lock", Doc: "run a command under a cluster-wide lock", Bare: &grammar.Operation{
			Usage: "run NAME [-s|--shared] [-w SECONDS|--try] [-E STATUS] [--ttl SECONDS] [--lost=term|kill|ignore] -- COMMAND ...", Names: grammar.NamesAll, Run: lock.Used,
			Doc: "wait for the lock NAME, run COMMAND while holding it, and exit with the status of COMMAND. It works as flock(1), but for all " +
				"nodes together. Other exit statuses: 123 the lock was lost and the command was ended, 124 the lock was not free (-E changes " +
				"this), 125 clmgr could not request the lock, 126 the command cannot be run, 127 the command was not found"}},
		{Name: "release", Aliases: []string{"rel"}, Doc: "release a lock by force"},

		{Name: "version", Doc: "the version of clmgr", Bare: &grammar.Operation{Names: grammar.NamesNone,
			Run: grammar.ShowVersion, Doc: "print the version of clmgr, as --version does"}},

		// Shells and menus.
		{Name: "completion", Doc: "completion for a shell", Bare: &grammar.Operation{Usage: "bash|zsh|ksh", Names: grammar.NamesOne, Run: manual.CompletionScript, Verbatim: true,
			Doc: "print the completion script for a shell. deploy/completion has the same files"}},
		{Name: "smit", Doc: "menus on the whole terminal", Bare: &grammar.Operation{Usage: "[FAST_PATH]", Names: grammar.NamesAll, Run: grammar.Smit,
			Doc: "menus and forms for all commands, as in SMIT. FAST_PATH is a menu, a class, or an action and a class. See docs/tasks/clsmit.md"}},
	}
}
