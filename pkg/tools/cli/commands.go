package cli

import (
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/tools/cli/clutils"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/cspoc"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/define"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/discover"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/lock"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/testtool"
)

var nodeList = grammar.Argument{"NODES", "node[,node]", "only these nodes"}

// clusterCommands create a cluster, change its members, and start and stop cluster services.
func clusterCommands() commands {
	return commands{
		"add": {
			{Class: "cluster", Usage: "[NAME] [NODES=...] [WITNESS=node] [REPOSITORIES=path,...] [ADDRESSES=...] | FILE=cluster.yaml", Names: grammar.NamesOptional, Run: define.AddCluster,
				Doc: "create a cluster with this node as its first member, and print a join token for each other node",
				Attrs: append([]grammar.Argument{
					{"NODES", "node[,node]", "the nodes of the cluster, including this one (default: only this node, by its host name)"},
					{"REPOSITORIES", "path,...", "the shared disk or file that gives two nodes a third vote; further ones are backups. Nothing is " +
						"written to them yet: run clmgr format repository when the other node has joined. REPOSITORY is the same"},
					{"REPOSITORY", "path", "the same as REPOSITORIES"},
					{"ADDRESSES", "node:network:address/prefix,...", "the addresses of the nodes. Without it, this node resolves their names. With one " +
						"node: network:address/prefix"},
					{"FILE", "path", "read everything from this cluster file (YAML) instead"},
					{"TTL", "SECONDS", "how long the join tokens are valid"},
					{"WITNESS", "node", "a further machine that only votes, and gives two nodes a third vote without a shared disk"},
				}, define.FirstSettings()...)},
			{Class: "node", Usage: "NAME ADDRESS=network:address/prefix ...", Names: grammar.NamesOne, Run: define.AddNode, Sets: true,
				Doc: "add a node to the definition and print a one-time token for it. Then run clmgr join cluster on the new node"},
			{Class: "token", Usage: "NODE", Names: grammar.NamesOne, Run: define.AddToken, Doc: "print a new one-time token for a node that is in the definition",
				Attrs: []grammar.Argument{{"TTL", "SECONDS", "how long it is valid"}}},
		},
		"delete": {
			{Class: "cluster", Usage: "[NAME]", Names: grammar.NamesOptional, Run: define.DeleteCluster,
				Doc: "remove this node from its cluster (asks, or needs -f). To remove the whole cluster, run clmgr offline cluster, " +
					"and then this command on each node. See docs/tasks/remove.md"},
		},
		"online": {
			{Class: "cluster", Usage: "[NAME]", Names: grammar.NamesOptional, Run: startServices, Doc: "start cluster services on all nodes",
				Attrs: startAttrs(nodeList), Options: startOptions},
			{Class: "node", Usage: "NODE[,NODE]", Names: grammar.NamesList, Run: startServices, Doc: "start cluster services on nodes",
				Attrs: startAttrs(), Options: startOptions},
		},
		"offline": {
			{Class: "cluster", Usage: "[NAME]", Names: grammar.NamesOptional, Run: stopServices, Doc: "stop cluster services on all nodes",
				Attrs: stopAttrs(nodeList), Options: stopOptions},
			{Class: "node", Usage: "NODE[,NODE]", Names: grammar.NamesList, Run: stopServices, Doc: "stop cluster services on nodes",
				Attrs: stopAttrs(), Options: stopOptions},
		},
		"clear": {
			{Class: "node", Usage: "NODE", Names: grammar.NamesOne, Run: clearNode, Attrs: []grammar.Argument{grammar.TimeoutAttr}, Doc: "end the quarantine of a " +
				"node, and the warning of the lost decisions that it knew"},
		},
		"confirm": {
			{Class: "node_down", Usage: "NODE", Names: grammar.NamesOne, Run: confirmNodeDown, Attrs: []grammar.Argument{grammar.TimeoutAttr},
				Doc: "confirm that NODE is down: its power is off, or it cannot reach the shared disks. If it still runs, two nodes may write to the same file system"},
			{Class: "quorum_lost", Usage: "DEAD=NODE[,NODE] [LOST=REPOSITORY[,REPOSITORY]] [CONFIRM=name,...] [FENCE=no]", Names: grammar.NamesNone, Run: confirmQuorumLost,
				Doc: "let this node continue alone after the majority is lost for good. Name the nodes and repositories that are dead or lost; they " +
					"must never come back as they are. All other voters together must be less than a majority. This node first listens for as long as " +
					"any lease could last. It refuses if it hears one of the named nodes or a leader, or if another node has a newer log. Fence " +
					"devices must report that the named nodes are off. If one of them still runs, two nodes may write to the same file system",
				Attrs: []grammar.Argument{{"DEAD", "node[,node]", "nodes that are dead: their power is off, or they are destroyed"},
					{"LOST", "repository[,repository]", "repository volumes that are lost; needed if one is in use"},
					{"CONFIRM", "name[,name]", "the same names again, for scripts. On a terminal, clmgr asks for them. -f does not replace this"},
					{"FENCE", "yes|no", "no: do not ask the fence devices, because you have checked yourself that the power is off (default yes)"}, grammar.TimeoutAttr}},
		},
		"join": {
			{Class: "cluster", Usage: "[TOKEN=token] [ADDRESS=host:port,...]", Names: grammar.NamesNone, Run: define.JoinCluster,
				Doc: "join this node to a cluster. clmgr asks for the token that add cluster or add node printed. In a script, it reads the token from standard input",
				Attrs: []grammar.Argument{{"TOKEN", "token", "the token itself. Other users of this machine can then see it in the process list; '-' " +
					"reads standard input"}, {"TOKEN_FILE", "path", "a file that contains the " +
					"token"},
					{"ADDRESS", "host:port[,...]", "the members to contact (default: those in the token)"}, {"NODE", "name", "the name of this node (default: the one " +
						"in the token)"}, grammar.TimeoutAttr}},
		},
		"leave": {
			{Class: "cluster", Names: grammar.NamesNone, Run: define.DeleteCluster, Doc: "remove this node from its cluster (needs -f)"},
		},
	}
}

// groupCommands operate resource groups and set their policies.
func groupCommands() commands {
	return commands{
		"online": {
			{Class: "resource_group", Usage: "RG[,RG] [NODE=node|SITE=site]", Names: grammar.NamesList, Run: onlineGroups,
				Doc: "bring groups online. With --break-glass, start one group on this node without the cluster",
				Attrs: []grammar.Argument{{"NODE", "node", "start them on this node, which becomes their first priority"},
					{"SITE", "site", "likewise, on a node of this site that the cluster chooses"}, grammar.AtAttr, grammar.TimeoutAttr,
					{"CONFIRM", "\"RG NODE...\"", "with --break-glass in a script: the group, and every other node of the cluster. This confirms that " +
						"these nodes are down"}},
				Options: []grammar.Argument{{session.BreakGlass, "", "start the group without the cluster, on a node where cluster services do not " +
					"run. clmgr checks the node and asks first. The cluster does not protect the group then; see docs/tasks/recovery.md"},
					{"f", "FILE", "with --break-glass: use this cluster file instead of the last definition that this node received"}}},
		},
		"offline": {
			{Class: "resource_group", Usage: "RG[,RG] [NODE=node]", Names: grammar.NamesList, Run: offlineGroups, Doc: "bring groups offline",
				Attrs:   []grammar.Argument{{"NODE", "node", "only on this node (for groups that run on several nodes)"}, grammar.AtAttr, grammar.UntilAttr, grammar.TimeoutAttr},
				Options: []grammar.Argument{{session.BreakGlass, "", "stop a group that was started on this node with --break-glass"}}},
		},
		"move": {
			{Class: "resource_group", Usage: "RG[,RG] NODE=node|SITE=site", Names: grammar.NamesList, Run: moveGroups,
				Doc: "move groups to a node. The node is their first priority until you run clmgr unset priority RG",
				Attrs: []grammar.Argument{{"NODE", "node", "the node to move them to"}, {"SITE", "site", "the site to move them to; the cluster chooses a node there"},
					{"CHILDREN", "restart", "stop the groups that depend on them first, and start those again afterwards"}, grammar.AtAttr, grammar.TimeoutAttr}},
		},
		"set": {
			{Class: "failover", Aliases: []string{"fallover"}, Usage: "-g RG -m MODE", Names: grammar.NamesNone, Run: define.SetFallover, Doc: "where a group goes when its node fails",
				Options: []grammar.Argument{{"g", "RG[,RG]", "the groups"}, {"m", strings.Join(grammar.Modes(grammar.FalloverModes), "|"), grammar.ModeHelp(grammar.FalloverModes)},
					{"p", "mem|cpu|disk", "with -m dynamic: choose the node by this value (default cpu)"}}},
			{Class: "fallback", Usage: "-g RG -m MODE", Names: grammar.NamesNone, Run: define.SetFallback, Doc: "whether a group returns when a better node comes back",
				Options: []grammar.Argument{{"g", "RG[,RG]", "the groups"}, {"m", strings.Join(grammar.Modes(grammar.FallbackModes), "|"), grammar.ModeHelp(grammar.FallbackModes)}}},
			{Class: "startup", Usage: "-g RG -m MODE", Names: grammar.NamesNone, Run: define.SetStartup, Doc: "where a group comes online when the cluster starts",
				Options: []grammar.Argument{{"g", "RG[,RG]", "the groups"}, {"m", strings.Join(grammar.Modes(grammar.StartupModes), "|"), grammar.ModeHelp(grammar.StartupModes)}}},
		},
		"unset": {
			{Class: "priority", Usage: "RG[,RG] | -g RG", Names: grammar.NamesListOpt, Run: unsetPriority, Doc: "forget on which node an operator has " +
				"placed the groups",
				Options: []grammar.Argument{{"g", "RG[,RG]", "the groups"}}, Attrs: []grammar.Argument{grammar.TimeoutAttr}},
		},
		"clear": {
			{Class: "resource_group", Usage: "RG[,RG]", Names: grammar.NamesList, Run: clearGroups, Attrs: []grammar.Argument{grammar.TimeoutAttr},
				Doc: "clear the ERROR state and earlier failures, so that the cluster tries again"},
		},
		"suspend": {
			{Class: "resource_group", Usage: "RG[,RG]", Names: grammar.NamesList, Run: suspendGroups, Attrs: []grammar.Argument{grammar.UntilAttr, grammar.TimeoutAttr},
				Doc: "the cluster does not monitor, start, stop or move the groups. They are shown in their last state"},
		},
		"resume": {
			{Class: "resource_group", Usage: "RG[,RG]", Names: grammar.NamesList, Run: resumeGroups, Attrs: []grammar.Argument{grammar.TimeoutAttr},
				Doc: "the cluster starts, stops and moves the groups again"},
		},
		"unmanage": {
			{Class: "resource_group", Usage: "RG[,RG]", Names: grammar.NamesList, Run: unmanageGroups, Attrs: []grammar.Argument{grammar.UntilAttr, grammar.TimeoutAttr},
				Doc: "the groups keep running, but the cluster does not watch them or take them over"},
		},
		"manage": {
			{Class: "resource_group", Usage: "RG[,RG]", Names: grammar.NamesList, Run: manageGroups, Attrs: []grammar.Argument{grammar.TimeoutAttr},
				Doc: "the cluster manages the groups again, where they run"},
		},
		"add": {
			define.GroupAddition(),
		},
	}
}

// agentCommands list and describe the agents of this machine.
func agentCommands() commands {
	here := discover.Local()
	agents, fenceAgents := []string{"agents"}, []string{"fence_agents"}
	return commands{
		"query": {
			{Class: discover.AgentClass, Aliases: agents, Usage: "[TEXT]", Names: grammar.NamesOptional, Run: here.Query,
				Doc: "the OCF agents, systemd services and resource types on this machine. With TEXT, only those that have it " +
					"in their name or description. This needs neither a cluster nor root"},
			{Class: discover.FenceAgentClass, Aliases: fenceAgents, Usage: "[TEXT]", Names: grammar.NamesOptional, Run: here.Query,
				Doc: "the fence agents on this machine. With TEXT, only those that have it in their name or description"},
		},
		"describe": {
			{Class: discover.AgentClass, Usage: "NAME", Names: grammar.NamesOne, Run: here.Describe,
				Doc: "show the parameters and time limits of an agent on this machine, whether Holdfast can use it, and an example. " +
					"NAME is ocf:heartbeat:pgsql, systemd:nginx or just pgsql"},
			{Class: discover.FenceAgentClass, Usage: "NAME", Names: grammar.NamesOne, Run: here.Describe,
				Doc: "show the parameters of a fence agent on this machine, whether Holdfast can use it, and an example. " +
					"NAME is fence_ipmilan, ipmilan or a path"},
		},
	}
}

// storageCommands manage shared disks and the repository.
func storageCommands() commands {
	return commands{
		"add": {
			{Class: "repository", Aliases: []string{"rp", "repo"}, Usage: "NAME DEVICE=path | PATH[,PATH] | hdiskN[,hdiskN]", Names: grammar.NamesList, Run: define.AddRepositories, Sets: true,
				Doc: "add repository volumes to the definition. If you give paths or disks, each volume is named after the last part of its path. " +
					"Nothing is written to a volume until you run clmgr format repository. The cluster uses the volume that is formatted first; the " +
					"others are backups"},
			{Class: "file_system", Usage: "NAME ATTR=VALUE ...", Names: grammar.NamesOne, Run: define.AddFileSystem, Sets: true, Attrs: define.NewFileSystemAttrs,
				Doc: "define an existing file system. With VOLUME_GROUP and SIZE, create a new one while its group runs, and add it to the group"},
		},
		"delete": {
			{Class: "file_system", Usage: "NAME[,NAME] [DESTROY=yes]", Names: grammar.NamesList, Run: define.DeleteFileSystems,
				Doc: "remove file systems from the definition. With -f, also remove the references to them. Their data is kept unless you set DESTROY=yes",
				Attrs: []grammar.Argument{{"DESTROY", "yes|no", "also delete the logical volume and all data on it, on the node that runs the group " +
					"(asks, or needs -f; default no)"}, grammar.TimeoutAttr}},
		},
		"extend": {
			{Class: "file_system", Usage: "NAME [SIZE=+10G]", Names: grammar.NamesOne, Run: cspoc.ExtendFileSystem,
				Doc: "make a file system and its logical volume larger, on the node where it is mounted. Without SIZE, it grows to the size of its " +
					"device, for example after the disk was enlarged in the storage system",
				Attrs: []grammar.Argument{{"SIZE", "+10G|50G", "how much to add (+10G), or the new size (50G), in M, G or T of 1024 each. A file " +
					"system cannot be made smaller"}}},
			{Class: "volume_group", Usage: "NAME PHYSICAL_VOLUMES=path,...", Names: grammar.NamesOne, Run: define.ExtendVolumeGroup, Doc: "add disks to a volume group, on the " +
				"node where it is active",
				Attrs: []grammar.Argument{{"PHYSICAL_VOLUMES", "path,...", "unused disks. Give paths that are the same on all nodes, below " +
					"/dev/disk/by-id or /dev/mapper"}}},
		},
		"format": {
			{Class: "repository", Aliases: []string{"rp", "repo"}, Usage: "[NAME] [SIZE=64M] [OVERWRITE=yes]", Names: grammar.NamesOptional, Run: define.FormatVolume,
				Doc: "format the device of the repository NAME and start to use it. All data on the device is lost (asks, or needs -f). Without NAME, " +
					"format the repository that is not formatted yet",
				Attrs: []grammar.Argument{{"SIZE", "64M", "if the path does not exist, create a file of this size first (64M or more; M, G or T, of 1024 each)"},
					{"OVERWRITE", "yes", "also format a device that has a file system, a partition table or another volume on it"}, grammar.TimeoutAttr}},
		},
		"replace": {
			{Class: "repository", Aliases: []string{"rp", "repo"}, Usage: "[NAME]", Names: grammar.NamesOptional, Run: replaceRepository,
				Doc: "replace the repository in use with the formatted repository NAME (default: the next one), while the cluster runs. The old " +
					"repository votes until the new one does. Then it is removed from the definition and is not used again",
				Attrs: []grammar.Argument{grammar.TimeoutAttr}},
		},
		"query": {
			cspoc.DiskQuery(),
		},
	}
}

// snapshotCommands save, compare and restore definitions.
func snapshotCommands() commands {
	return commands{
		"add": {
			{Class: "snapshot", Aliases: define.SnapshotWords, Usage: "NAME [DESCRIPTION=text] [FILE=path]", Names: grammar.NamesOne, Run: define.AddSnapshot,
				Doc:   "save the active definition under a name on all nodes. With FILE=, save a cluster file or import a snapshot of PowerHA (.odm) instead",
				Attrs: []grammar.Argument{{"DESCRIPTION", "text", "up to 255 bytes"}, {"FILE", "path", "a cluster file or an .odm file instead of the active definition"}}},
		},
		"query": {
			{Class: "snapshot", Aliases: define.SnapshotWords, Usage: "[NAME[,NAME]]", Names: grammar.NamesListOpt, Run: define.QuerySnapshots,
				Doc: "the saved definitions and the nodes that have them. The cluster itself saves one before each change, with a name that begins with auto"},
		},
		"delete": {
			{Class: "snapshot", Aliases: define.SnapshotWords, Usage: "NAME[,NAME]", Names: grammar.NamesList, Run: define.DeleteSnapshots, Doc: "remove snapshots from all nodes"},
		},
		"manage": {
			{Class: "snapshot", Aliases: define.SnapshotWords, Usage: "restore NAME [CONFIGURE=no] [FORCE=yes]", Names: grammar.NamesUpToTwo, Run: define.RestoreSnapshot,
				Doc: "activate a saved definition while the cluster runs. clmgr first verifies it on all nodes and shows the changes",
				Attrs: []grammar.Argument{{"CONFIGURE", "yes|no", "no: only show what it would do (default yes)"},
					{"FORCE", "yes|no", "continue even if the verification finds errors (default no)"}, grammar.TimeoutAttr}},
		},
		"view": {
			{Class: "snapshot", Aliases: define.SnapshotWords, Usage: "NAME", Names: grammar.NamesOne, Run: define.ViewSnapshot, Verbatim: true, Doc: "print a snapshot: a heading and a cluster file"},
		},
		"compare": {
			{Class: "snapshot", Aliases: define.SnapshotWords, Usage: "NAME [NAME]", Names: grammar.NamesUpToTwo, Run: define.CompareSnapshots,
				Doc: "show what would change if you restored the snapshot now. With a second name, compare the two snapshots"},
		},
	}
}

// checkCommands verify and test the cluster.
func checkCommands() commands {
	return commands{
		"sync": {
			{Class: "cluster", Usage: "[NAME] [VERIFY=yes] [FIX=yes] [FORCE=yes]", Names: grammar.NamesOptional, Run: define.SyncCluster,
				Doc: "verify the staged changes on all nodes and activate them together. If the verification finds an error, nothing is activated " +
					"(unless you set FORCE=yes). If nothing is staged, verify the active definition",
				Attrs: define.SyncAttrs},
		},
		"verify": {
			{Class: "cluster", Usage: "[NAME] [FIX=yes] [FILE=path] ...", Names: grammar.NamesOptional, Run: define.VerifyCluster,
				Doc: "check the definition and all nodes (clmgr help checks lists the checks). The exit status is 1 if there is an error without a " +
					"waiver. -v also shows remarks",
				Attrs: define.VerifyAttrs},
			{Class: "method", Usage: "NAME[,NAME]", Names: grammar.NamesList, Run: define.VerifyMethod, Doc: "run only these verification methods of " +
				"your own, on their nodes"},
		},
		"test": {
			{Class: "cluster", Usage: "[NAME] [PLAN=default|FILE]", Names: grammar.NamesOptional, Run: testtool.TestCluster, Attrs: testtool.ClusterTestAttrs,
				Doc: "simulate the loss of each node, and show where each group would go. Nothing is touched. The exit status is 0 if every group " +
					"survives the loss of any one node, otherwise 1. With PLAN=, clmgr runs real tests, as PowerHA's Cluster Test Tool does"},
			{Class: "deadman", Usage: "[NODE[,NODE]] [RESET=yes]", Names: grammar.NamesListOpt, Run: testtool.TestDeadman,
				Attrs: []grammar.Argument{{"RESET", "yes|no", "really reset the named nodes by their deadmen, one after another. Their groups are " +
					"moved away first (default no)"}, grammar.TimeoutAttr},
				Doc: "show the deadmen of the nodes without a reset: armed or not, timeouts, margins and problems. The exit status is 1 if a " +
					"deadman could not reset its node"},
			{Class: "method", Usage: "NAME", Names: grammar.NamesOne, Run: testMethod, Attrs: []grammar.Argument{grammar.TimeoutAttr},
				Doc: "send a test message to the contacts of a method of TYPE=notify, and wait for the results. The exit status is 1 if one of them failed"},
		},
	}
}

// historyCommands show the status, events and logs.
func historyCommands() commands {
	return commands{
		"query": {
			{Class: "event", Aliases: []string{"events", "ev"}, Names: grammar.NamesNone, Run: queryEvents, Doc: "the cluster's history, oldest first",
				Attrs: []grammar.Argument{{"TAIL", "n", "the last n (default 100, or all since a time)"},
					{"SINCE", "2h|14:30|date|id", "only events of this last period, since this time, or after this id"}, {"NODE", "node", "only events of this " +
						"node"},
					{"GROUP", "group", "only events of this group"}, {"KIND", "name", "for example node_down"},
					{"FOLLOW", "yes|no", "keep showing new events until you press Ctrl-C. With -o json, each event is one line (default no)"}}},
			{Class: "notification", Aliases: []string{"notifications"}, Usage: "[METHOD[,METHOD]]", Names: grammar.NamesListOpt, Run: queryNotifications,
				Doc:   "the methods that send notifications (TYPE=notify), the queue, and the results of the newest messages",
				Attrs: []grammar.Argument{{"STATE", "waiting|delivered|given_up", "only messages of this state"}, {"TAIL", "n", "the last n messages (default 100)"}}},
			{Class: "status", Names: grammar.NamesNone, Run: queryStatus, Doc: "everything that this node knows about the cluster (best with -o json)"},
		},
		"manage": {
			{Class: "logs", Aliases: []string{"log"}, Usage: "collect [DIRECTORY=path] [NODES=node,...]", Names: grammar.NamesOne, Run: cspoc.CollectLogs,
				Doc: "collect logs, definition, state, history, metrics and system information of all nodes in one archive (tar.gz), as snap does on " +
					"AIX. Keys, tokens and passwords are left out. If a node does not answer, clmgr names it and the exit status is 1",
				Attrs: []grammar.Argument{{"DIRECTORY", "path", "where to write it (default: here)"}, nodeList}},
		},
		"trigger": {
			{Class: "user_event", Aliases: []string{"ue", "event"}, Usage: "NAME [NODE=node]", Names: grammar.NamesOne, Run: triggerEvent,
				Attrs: []grammar.Argument{{"NODE", "node", "the node of the event (default: this node)"}, grammar.TimeoutAttr},
				Doc:   "act as if the condition of the event had become true on the node: notifications are sent, and its RECOVERY runs"},
		},
		"view": {
			{Class: "log", Aliases: []string{"lo"}, Usage: "[NAME]", Names: grammar.NamesOptional, Run: viewLog, Doc: "show a log of this node; without a " +
				"name, list the logs",
				Attrs: []grammar.Argument{{"TAIL", "n", "the last n lines"}, {"HEAD", "n", "the first n lines"}, {"FILTER", "expression", "only lines that match"},
					{"CASE", "sensitive|insensitive", "for FILTER"}}},
			{Class: "subsystem", Aliases: []string{"ssys"}, Usage: "[clstrmgrES]", Names: grammar.NamesOptional, Run: clutils.ShowSubsystem,
				Doc: "the state of this node's daemon, in the form of lssrc -ls clstrmgrES. Scripts look for the first line, Current state: ST_STABLE"},
			reportView(),
		},
	}
}

// accessCommands control who may use the cluster, and renew its keys.
func accessCommands() commands {
	return commands{
		"add": {
			{Class: "client", Aliases: clientWords,
				Usage: "NAME ROLE=view|operate|admin|console [TTL=365d] [FILE=path]",
				Names: grammar.NamesOne, Run: addClient,
				Doc: "allow a machine outside the cluster to use clmgr, clRGinfo and clstat over the network. The command writes an access file with " +
					"a key, certificates and the addresses of the nodes. Copy it to that machine as ~/.holdfast/access.json, or name it with --access",
				Attrs: []grammar.Argument{
					{"ROLE", "view|operate|admin|console", "what it may do; admin is root on all nodes. " +
						"A shared console has the role console, which may do nothing by itself"},
					groupsAttr,
					{"URL", "text", "with ROLE=console: where browsers reach it, as https://HOST:PORT"},
					{"TTL", "SECONDS", "how long the access is valid, for " +
						"example 8h or 90d (default 365d, at most 3650d)"},
					{"FILE", "path", "the file to write. It must not exist yet (default NAME.access.json in this directory). If its name " +
						"ends in .pem, it has the key and certificates in the form for Prometheus, curl and other programs"}}},
			loginAddition(),
		},
		"query": {
			{Class: "client", Aliases: clientWords, Usage: "[NAME[,NAME]]", Names: grammar.NamesListOpt, Run: queryClients,
				Doc: "the clients that may use the cluster over the network. With -v or a name, also their roles, when they expire, who added them, " +
					"and their last calls"},
			{Class: "timeline", Usage: "[GROUP]", Names: grammar.NamesOptional, Run: queryTimeline,
				Doc: "where each group ran in the last week, and how long its outages were"},
			{Class: "takeover", Aliases: []string{"takeovers"}, Names: grammar.NamesNone, Run: queryTakeover,
				Doc: "where the seconds went in the last takeover from a failed node. With -v, in the last 20. clmgr explain outage GROUP tells more"},
			{Class: "audit", Names: grammar.NamesNone, Run: queryAudit, Doc: "all changes: who made them, on which node, and with which result. " +
				"Refused attempts are included",
				Attrs: []grammar.Argument{{"TAIL", "n", "the last n (default 100)"}, {"USER", "name", "only changes by this user"}, {"NODE", "node", "only changes made on this " +
					"node"}, {"RESULT", "word", "for example done, refused, " +
					"forbidden"}}},
		},
		"delete": {
			{Class: "client", Aliases: append([]string{"login"}, clientWords...), Usage: "NAME[,NAME]", Names: grammar.NamesList, Run: deleteClients, Attrs: []grammar.Argument{grammar.TimeoutAttr},
				Doc: "revoke certificates of clients, or logins, at once. Their open connections are closed"},
		},
		"rotate": {
			{Class: "certificates", Aliases: []string{"certificate"}, Usage: "[NODES=node[,node]]", Names: grammar.NamesNone, Run: rotateCertificates,
				Doc: "renew the keys and certificates of nodes, one node after another. The old ones are then invalid. All groups keep running. A " +
					"node that is down renews when it is back", Attrs: []grammar.Argument{nodeList, grammar.TimeoutAttr}},
			{Class: "ca", Usage: "[WITHOUT=node[,node]]", Names: grammar.NamesNone, Run: rotateCA,
				Doc: "replace the CA of the cluster, the certificates of all nodes and the heartbeat key. All nodes first trust both CAs, then use " +
					"the new one, then forget the old one. All groups keep running. The command waits for nodes that are down; run it again to see how " +
					"far it is. Unused join tokens become invalid. Clients keep working",
				Attrs: []grammar.Argument{{"WITHOUT", "node[,node]", "continue without these nodes, which are down. They must join the cluster again (needs -f)"}, grammar.TimeoutAttr}},
			{Class: "gossip_key", Usage: "", Names: grammar.NamesNone, Run: rotateGossipKey,
				Doc:   "change the key of the heartbeats in three steps: add, use, remove. A node that is down gets the new key when it is back",
				Attrs: []grammar.Argument{grammar.TimeoutAttr}},
		},
	}
}

// systemCommands keep users, groups and files the same on all nodes.
func systemCommands() commands {
	return commands{
		"add": {
			{Class: "user", Aliases: cspoc.UserWords, Usage: "NAME [ID=number] [GROUPS=GROUP,...] [PASSWORD=ask] ...", Names: grammar.NamesOne, Run: cspoc.ChangeAccount, Attrs: cspoc.UserAttrs,
				Doc: "create a system user on all nodes, with the same ID everywhere. Nodes that have the user already are only compared. Nodes " +
					"without it get it as the other nodes have it, with its password"},
			{Class: "group", Aliases: cspoc.GroupWords, Usage: "NAME [ID=number]", Names: grammar.NamesOne, Run: cspoc.ChangeAccount, Attrs: cspoc.GroupAttrs,
				Doc: "create a group of users on all nodes, with the same ID everywhere (for a resource group use resource_group or rg)"},
		},
		"query": {
			{Class: "user", Aliases: cspoc.UserWords, Usage: "[NAME[,NAME]]", Names: grammar.NamesListOpt, Run: cspoc.QueryAccounts, Attrs: cspoc.AccountNodes,
				Doc: "the system users of the nodes, and where the nodes differ: DIFFERENT, MISSING, or UNKNOWN if a node did not answer. Without a " +
					"name, users with an ID from 1000 on"},
			{Class: "group", Aliases: cspoc.GroupWords, Usage: "[NAME[,NAME]]", Names: grammar.NamesListOpt, Run: cspoc.QueryAccounts, Attrs: cspoc.AccountNodes,
				Doc: "the groups of users on the nodes, and where the nodes differ (for resource groups use resource_group or rg)"},
		},
		"modify": {
			{Class: "user", Aliases: cspoc.UserWords, Usage: "NAME ATTR=VALUE ...", Names: grammar.NamesOne, Run: cspoc.ChangeAccount, Attrs: cspoc.UserAttrs,
				Doc: "change a system user on all nodes. With ID=, Linux also changes the owner of the files in its home directory, but not of other files"},
			{Class: "group", Aliases: cspoc.GroupWords, Usage: "NAME ID=number", Names: grammar.NamesOne, Run: cspoc.ChangeAccount, Attrs: cspoc.GroupAttrs,
				Doc: "change the ID of a group of users on all nodes. Files keep the old ID"},
		},
		"delete": {
			{Class: "user", Aliases: cspoc.UserWords, Usage: "NAME[,NAME]", Names: grammar.NamesList, Run: cspoc.ChangeAccount, Attrs: cspoc.AccountNodes,
				Doc: "remove system users from all nodes. Their files are kept (asks, or needs -f)"},
			{Class: "group", Aliases: cspoc.GroupWords, Usage: "NAME[,NAME]", Names: grammar.NamesList, Run: cspoc.ChangeAccount, Attrs: cspoc.AccountNodes,
				Doc: "remove groups of users from all nodes (asks, or needs -f)"},
		},
		"sync": {
			{Class: "file_collection", Usage: "[NAME[,NAME]] [SOURCE=node] [NODES=node,...]", Names: grammar.NamesListOpt, Run: syncCollections,
				Attrs: append([]grammar.Argument{cspoc.OverwriteAttr, {"RELOAD", "RG,...", "reload these groups once all nodes have the files"}}, cspoc.CollectionAttrs...),
				Doc:   "copy the files of collections from their source to all other nodes, and report each node where this failed"},
		},
		"restore": {
			{Class: "file", Usage: "PATH NODE=node", Names: grammar.NamesOne, Run: cspoc.RestoreFile,
				Doc:   "undo the last sync of a file on one node: put its content, owner, mode, access list and extended attributes back, or remove it if it was new",
				Attrs: []grammar.Argument{{"NODE", "node", "the node on which the file was replaced"}, grammar.TimeoutAttr}},
		},
		"verify": {
			{Class: "file_collection", Usage: "[NAME[,NAME]] [SOURCE=node] [NODES=node,...]", Names: grammar.NamesListOpt, Run: cspoc.VerifyCollections, Attrs: cspoc.CollectionAttrs,
				Doc: "compare the files of collections on all nodes with their source. Nothing is changed. The exit status is 1 if something differs"},
		},
	}
}

// lockCommands show and release locks.
func lockCommands() commands {
	return commands{
		"query": {
			{Class: "lock", Aliases: []string{"locks"}, Usage: "[NAME[,NAME]]", Names: grammar.NamesListOpt, Run: lock.QueryLocks,
				Doc: "the locks of the cluster: their holders with tokens, and the queue"},
		},
		"release": {
			{Class: "lock", Usage: "NAME SESSION=id", Names: grammar.NamesOne, Run: lock.ReleaseLock, Attrs: []grammar.Argument{{"SESSION", "id", "the session; clmgr query lock NAME " +
				"shows it"}, grammar.TimeoutAttr},
				Doc: "take the lock away from a session that holds it or waits for it. The command of that session is notified, but may still run for " +
					"a moment while the next session has the lock"},
		},
	}
}

func startAttrs(more ...grammar.Argument) []grammar.Argument {
	return append(more, grammar.Argument{"WHEN", "now|restart|both", "restart: only set START_ON_BOOT=true of the nodes; both: also start now (default now)"},
		grammar.Argument{"MANAGE", "auto|manual", "manual: do not start any groups (default auto)"}, grammar.AtAttr, grammar.TimeoutAttr)
}

func stopAttrs(more ...grammar.Argument) []grammar.Argument {
	return append(more, grammar.Argument{"WHEN", "now|restart|both", "restart: only set START_ON_BOOT=false of the nodes; both: also stop now (default now)"},
		grammar.Argument{"MANAGE", "offline|move|unmanage", "offline: stop the groups; move: move them to other nodes; unmanage: leave them " +
			"running, unmanaged (default offline)"},
		grammar.AtAttr, grammar.UntilAttr, grammar.TimeoutAttr)
}

var startOptions = []grammar.Argument{{"o", "home|available|manual", "where groups start. home: each on its home node, otherwise the " +
	"command fails; available: as their policies say (default); manual: nowhere"}}

var stopOptions = []grammar.Argument{{"m", strings.Join(grammar.Modes(grammar.StopModes), "|"), grammar.ModeHelp(grammar.StopModes)}}
