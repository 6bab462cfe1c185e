package problem

const compareGroup = "clmgr compare resource_group {object}"

// What the nodes have seen of running services, and how standbys differ from their holders.
var (
	ServiceSilent = declare(Kind{Code: "service_silent", Severity: Error, Class: "resource_group",
		Meaning: "A group's port is open, but its application accepts no connection. It probably hangs.",
		Remedy:  "Find out why it hangs, and run clmgr restart resource_group GROUP. With a monitor such as URL=, the cluster restarts it by itself.",
		What:    "{object} does not answer on {node}",
		Advice:  "If it has a monitor or an agent, the cluster restarts it once that fails too. Find out why it hangs. To restart it now",
		Command: "clmgr restart resource_group {object}"})

	PortClosed = declare(Kind{Code: "port_closed", Severity: Warning, Class: "resource_group",
		Meaning: "A group no longer listens on a port that it had. It is an error if no port is left.",
		Remedy:  "Repair or restart the application. If the port was closed on purpose, run clmgr clear resource_group GROUP.",
		What:    "{object} no longer listens on all its ports on {node}",
		Advice:  "Check the application. If that is on purpose, let the cluster learn the ports again", Command: "clmgr clear resource_group {object}"})
	AllPortsClosed = PortClosed.variant(Kind{Severity: Error, What: "{object} no longer listens on {node}"})
	PortElsewhere  = PortClosed.variant(Kind{Severity: Error, What: "{object} does not listen on {subject} at its service address on {node}",
		Advice: "Let the application listen at all addresses. To see the group's addresses", Command: "clmgr query resource_group {object}"})
	NoPortAtAddress = PortClosed.variant(Kind{What: "{object} listens on {node}, but not at its service address",
		Advice: "Let the application listen at all addresses. If clients reach it in another way, accept this", Command: "{waiver}"})

	ServiceUnreachable = declare(Kind{Code: "service_unreachable", Severity: Error, Class: "resource_group",
		Meaning: "A member could reach a port at a group's service address, and no longer can.",
		Remedy:  "Check the firewalls and the network. If members are locked out on purpose, run clmgr clear resource_group GROUP.",
		What:    "{node} no longer reaches {object} at its service address",
		Advice:  "Check the firewall of {holder} and the network. Only if your clients do reach it, end this warning; that repairs nothing",
		Command: "clmgr clear resource_group {object}"})

	PortBlocked = declare(Kind{Code: "port_blocked", Severity: Warning, Class: "resource_group",
		Meaning: "A group's port can be reached on its holder, but a firewall closes it on a standby.",
		Remedy:  "Open the port on the standby as on the holder. If a start opens it, add a waiver with the command that clmgr check -v shows.",
		What:    "clients may not reach {subject} of {object} after a takeover by {node}",
		Advice:  "Open the port in the firewall of {node}. If clients can reach it all the same, accept this", Command: "{waiver}"})

	PortBlockedOnHolder = declare(Kind{Code: "port_shut", Severity: Error, Class: "resource_group",
		Meaning: "A group has come to a node whose firewall closes its port, which was open on the last holder.",
		Remedy:  "Open the port, or move the group back. If clients reach it, add a waiver with the command that clmgr check -v shows.",
		What:    "the firewall of {node} closes {subject} of {object}, which runs there",
		Advice:  "Open the port in the firewall of {node}. If clients can reach it all the same, accept this", Command: "{waiver}"})

	StandbyDiffers = declare(Kind{Code: "standby_differs", Severity: Warning, Class: "resource_group",
		Meaning: "A standby lacks something that a group uses on its holder: a disk's size, an account, a program, a right or a free port.",
		Remedy:  "Make the standby like the holder, or accept the difference. clmgr compare resource_group GROUP shows it.",
		What:    "{object} may not work on {node} as on {holder}, because of {subject}",
		Advice:  "Repair this on {node}. To see the differences, and to copy or accept them", Command: compareGroup})
	RunsWithOtherRights = StandbyDiffers.variant(Kind{What: "{subject} gives {object} more rights on {holder} than it had when it ran on {node}",
		Advice:  "Check that {object} serves its clients now. Then give both files the mode and owner with which it serves. To see or accept the difference",
		Command: compareGroup})
	SecretOpen = StandbyDiffers.variant(Kind{What: "{subject} of {object} is more open on {node} than on {holder}",
		Advice: "Take those rights away on {node}. To see the difference, and to repair or accept it", Command: compareGroup})
	SecretOpenOnHolder = StandbyDiffers.variant(Kind{What: "{subject} of {object} is more open on {holder} than on {node}",
		Advice:  "Take those rights away on {holder}, unless {object} needs them. To see the difference, and to repair or accept it",
		Command: compareGroup})
	StandbyLacks = StandbyDiffers.variant(Kind{What: "{object} would probably not start on {node}, because of {subject}"})

	ConfigDiffers = declare(Kind{Code: "config_differs", Severity: Warning, Class: "resource_group",
		Meaning: "A file that a group uses has changed on one node only, or is missing on a standby. Comments and the nodes' own names do not count.",
		Remedy:  "Copy the right file to the other node, or accept the difference. clmgr compare resource_group GROUP shows it, and both commands.",
		What:    "{object} has another configuration on {node} than on {holder}, in {subject}",
		Advice:  "Make the files equal. To see the differences, and to copy or accept them", Command: compareGroup})
	VariableDiffers = ConfigDiffers.variant(Kind{
		Advice: "Make it equal with systemctl set-environment or unset-environment. To see the differences, and to accept them", Command: compareGroup})
	RunsWithOtherFile = ConfigDiffers.variant(Kind{What: "{object} was started on {holder} with another {subject} than it had on {former}",
		Advice: "Find out which is the right one. To see the differences, and to copy or accept them", Command: compareGroup})

	NotReviewed = declare(Kind{Code: "not_reviewed", Severity: Info, Class: "resource_group",
		Meaning: "Files of a group differ between two nodes, but have not changed on one node alone: they differed from the beginning, or both changed within minutes.",
		Remedy:  "Look at them once with clmgr compare resource_group GROUP, and then copy or accept them.",
		What:    "nobody has reviewed how {object} differs on {node}",
		Advice:  "To see the differences, and to copy or accept them", Command: compareGroup})

	DataOutside = declare(Kind{Code: "data_outside", Severity: Warning, Class: "resource_group",
		Meaning: "A group with storage keeps data on a disk that does not move with it. After a takeover that data would be missing or old.",
		Remedy:  "Put the data on a disk of the group, or add its disk to the group. A copy on the standby does not help. If a takeover may lose the files, add a waiver with the command that clmgr check -v shows.",
		What:    "{object} keeps data in {subject} on {node}, which does not move with it",
		Advice: "Put the data on a disk of the group, or add its disk to the group. A copy on another node would soon be old. " +
			"If a takeover may lose these files, accept this", Command: "{waiver}"})

	StartInDoubt = declare(Kind{Code: "start_in_doubt", Severity: Warning, Class: "resource_group",
		Meaning: "Something that a start needs has changed since the last start: an owner or a mode on the group's own disk, or a setting that an assistant finds wrong.",
		Remedy:  "Undo the change while the group still runs. If the application starts with it, add a waiver with the command that clmgr check -v shows.",
		What:    "{object} may not start again on any node, because of {subject}",
		Advice:  "Undo the change on {node} while the group still runs. If the application starts with it, accept it", Command: "{waiver}"})

	ProgramGone = declare(Kind{Code: "program_gone", Severity: Warning, Class: "resource_group",
		Meaning: "A program with which the application was started has been removed or renamed, and the start script still names it.",
		Remedy:  "Put the program back, or correct the start script, on all nodes and while the group still runs.",
		What:    "{object} may not start again on {node}, because {subject} is gone",
		Advice:  "Put it back on {node}, or correct the start script there. If the application starts without it, accept this", Command: "{waiver}"})

	ScriptSyntax = declare(Kind{Code: "script_syntax", Severity: Warning, Class: "resource_group",
		Meaning: "The shell finds a syntax error in a script that starts, stops or monitors an application, or in a file that it reads or calls.",
		Remedy:  "Correct the file while the group still runs. The shell's option -n shows the error, and runs nothing.",
		What:    "{object} may fail on {node}, because of a syntax error in {subject}",
		Advice:  "Correct the file on {node}. If the script works all the same, accept it", Command: "{waiver}"})

	CommitsUnflushed = declare(Kind{Code: "commits_unflushed", Severity: Warning, Class: "resource_group",
		Meaning: "A database on a group's disks is configured to confirm commits before they are on the disk. A crash of its node would lose the newest.",
		Remedy:  "Change the setting, and reload or restart the database. In Redis, use CONFIG SET first. If a crash may lose commits, add a waiver with the command that clmgr check -v shows.",
		What:    "{object} would lose confirmed commits if {node} crashed",
		Advice:  "Change the setting on all nodes, and reload or restart the database. If a crash may lose commits, accept this", Command: "{waiver}"})
	CommitsUnflushedByAlter = CommitsUnflushed.variant(Kind{
		Advice: "Change the setting on all nodes, or undo it with ALTER SYSTEM RESET, and then run SELECT pg_reload_conf(). If a crash may lose commits, accept this", Command: "{waiver}"})
	CommitsUnflushedByRedis = CommitsUnflushed.variant(Kind{
		Advice: "Change the setting on all nodes, and reload or restart the database. In Redis, use CONFIG SET first. If a crash may lose commits, accept this", Command: "{waiver}"})

	RejectsClients = DatabaseRecovers.variant(Kind{Class: "resource_group",
		What:   "the database of {object} rejects all connections on {node}, because it starts or recovers",
		Advice: "Wait for it. The server's log shows the progress. A restart or a move would only make the recovery begin again"})

	EvidenceOld = declare(Kind{Code: "evidence_old", Severity: Warning, Class: "cluster",
		Meaning: "A node's look at a service, or its comparison with a holder, has not ended for a minute, or the process that looks has failed.",
		What:    "{node} does not know whether the services answer and would be taken over",
		Advice:  "Find out what hangs, such as a disk or a file server. To see what was last seen", Command: "clmgr check -v"})
	ComparisonBroken = EvidenceOld.variant(Kind{What: "the comparison of standbys is not working on {node}",
		Advice: "Takeovers and monitors do not need it, and the daemon starts it again. If this stays, install the package holdfast again. " +
			"To see what was last seen", Command: "clmgr check -v"})
)
