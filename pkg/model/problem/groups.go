package problem

// Problems of resource groups: where they run, and whether they would be taken over.
var (
	GroupError = declare(Kind{Code: "group_error", Severity: Error, Class: "resource_group",
		Meaning: "A group could not be started or stopped on a node.",
		What:    "{object} is in ERROR on {node}",
		Advice:  "Repair the cause, then let the cluster try again", Command: "clmgr clear resource_group {object}"})
	GroupErrorButServes = GroupError.variant(Kind{Severity: Warning})
	GroupStuck          = GroupError.variant(Kind{
		Advice:  "Repair the cause. {node} repeats the stop by itself, unless the group is suspended. To repeat it now",
		Command: GroupError.Command})

	GroupUnknown = declare(Kind{Code: "group_unknown", Severity: Error, Class: "resource_group", Risky: true,
		Meaning: "The node of a group is silent, and may still run it. It is only a warning while the cluster expects a proof by itself.",
		What:    "it is not known whether {object} still runs on {node}",
		Advice:  "The group starts elsewhere when {node} is proven to be off. Confirm this only if you have checked it",
		Command: "clmgr confirm node_down {node}"})
	GroupOnNodeLeftOut = GroupUnknown.variant(Kind{What: "{object} waits until {node} has joined again, or is known to be off", Risky: true,
		Why:    "a node that was left out may know of a start that this one does not",
		Advice: "Only if {node} cannot join, and you have checked that it is off", Command: GroupUnknown.Command})
	GroupOfEarlierBoot = GroupUnknown.variant(Kind{Risky: true,
		Advice: "Only if you have checked that nothing of {object} runs on {node}, confirm that its earlier boot is over", Command: GroupUnknown.Command})
	GroupUnprobed = GroupUnknown.variant(Kind{
		Advice: "{node} finds that out by itself. If this lasts for a minute, check the group's monitors there. To look again", Command: "clmgr status"})
	TakeoverAwaited = GroupUnknown.variant(Kind{Severity: Warning,
		What:   "{node} does not answer; {forecast}",
		Advice: "Wait while the cluster handles this", Command: "clmgr explain {object}"})

	StopUnconfirmed = declare(Kind{Code: "stop_unconfirmed", Severity: Warning, Class: "resource_group",
		Meaning: "After a boot or a restore, a node cannot stop a group, or cannot tell that it is stopped. No node starts the group meanwhile.",
		What:    "{node} cannot confirm that {object} is stopped there",
		Advice:  "Repair that monitor or stop on {node}, or switch {node} off. The node tries again by itself. To see the result", Command: "clmgr status"})
	GroupUnseen   = StopUnconfirmed.variant(Kind{Severity: Error, What: "{node} cannot tell whether {object} runs there"})
	CheckedAtBoot = StopUnconfirmed.variant(Kind{Why: "it has booted, and is still checking",
		Advice: "Wait: {node} ends that within half a minute. To see the result", Command: "clmgr status"})

	GroupRecovering = declare(Kind{Code: "group_recovering", Severity: Warning, Class: "resource_group",
		Meaning: "A group is being stopped or started because of a failure. It is an error if a start has failed too, or if a replicated group has waited for a minute.",
		What:    "{object} is being recovered after a failure",
		Advice:  "Wait while the cluster handles this. To see how far it is", Command: "clmgr explain {object}"})
	StartRetried = GroupRecovering.variant(Kind{Severity: Error,
		What:   "{object} could not be started, and the cluster is trying again",
		Advice: "Repair the cause. To see where it has failed", Command: "clmgr explain {object}"})
	RecoveryDrags = GroupRecovering.variant(Kind{Severity: Error,
		What:   "{object} serves no clients, and its recovery has taken more than a minute",
		Advice: "Look at the server's log and the disks on {node}. To see what it waits for", Command: "clmgr explain {object}"})
	RecoverySlow = GroupRecovering.variant(Kind{What: "{object} is being recovered after a failure, and its step on {node} has taken more than a minute",
		Advice: "If it does not need this long, find out which command hangs. Run on {node}", Command: "clmgr view log hacmp.out"})
	StartRetriedButServes = StartRetried.variant(Kind{Severity: Warning})

	GroupStarting = declare(Kind{Code: "group_moving", Severity: Info, Class: "resource_group",
		Meaning: "A planned start, stop or restart of a group is under way.",
		What:    "{object} is being started on {node}",
		Advice:  "Wait until the cluster has finished", Command: "clmgr explain {object}"})
	GroupStopping   = GroupStarting.variant(Kind{What: "{object} is being stopped on {node}"})
	GroupRestarting = GroupStarting.variant(Kind{What: "the applications of {object} are being restarted on {node}"})
	GroupQueued     = GroupStarting.variant(Kind{What: "{object} waits for its start on {node}"})

	GroupSlow = declare(Kind{Code: "group_slow", Severity: Warning, Class: "resource_group",
		Meaning: "A start, stop or change of a group takes longer than the cluster's limits for an event.",
		What:    "{step}, for more than {seconds} s",
		Advice:  "Find out on {node} which command hangs", Command: "clmgr view log hacmp.out"})
	GroupWaitsLong = GroupSlow.variant(Kind{Advice: "Find out what it waits for", Command: "clmgr explain {object}"})

	GroupOffline = declare(Kind{Code: "group_offline", Severity: Info, Class: "resource_group",
		Meaning: "An operator has stopped a group, or cluster services on all its nodes.",
		Remedy:  "When it is needed again, run clmgr online resource_group GROUP. If its nodes are stopped, run clmgr online node NODE.",
		What:    "{object} is offline because an operator stopped it",
		Advice:  "Start it when it is needed again", Command: "clmgr online resource_group {object}"})
	GroupWithoutServices = GroupOffline.variant(Kind{What: "{object} is offline because cluster services do not run on {nodes}",
		Advice: "Start cluster services when it is needed again", Command: "clmgr online node {first}"})

	GroupNowhere = declare(Kind{Code: "group_nowhere", Severity: Error, Class: "resource_group",
		Meaning: "A group should run, but no node can take it: each is down, or lacks a network, a condition, a parent or current data.",
		What:    "{object} runs on no node",
		Advice:  "Find out why no node can run it", Command: "clmgr explain {object}"})
	GroupStartsSoon = GroupNowhere.variant(Kind{Severity: Warning,
		Advice: "Wait: {forecast}", Command: "clmgr explain {object}"})
	HomeAwaited = GroupNowhere.variant(Kind{Advice: "To start it on {other} without its home node",
		Command: "clmgr online resource_group {object} NODE={other}"})
	StartBlocked     = GroupNowhere.variant(Kind{What: "{object} runs on no node, and its start on {node} cannot begin"})
	SuspendedNowhere = GroupNowhere.variant(Kind{Advice: "The cluster does not start it while it is suspended. If the maintenance is over",
		Command: "clmgr resume resource_group {object}"})
	GroupHeldUp = GroupNowhere.variant(Kind{Severity: Warning, Advice: "Repair the node that it waits for. To see which", Command: GroupNowhere.Command})
	GroupBarred = GroupNowhere.variant(Kind{What: "{object} is offline, because its required condition {condition} passes on no node",
		Advice: "{repair}; the group then starts by itself. To see the condition", Command: "clmgr query condition {condition}"})
	GroupLacksData = GroupNowhere.variant(Kind{What: "{object} is offline, because {lack}"})

	GroupSuspended = declare(Kind{Code: "group_suspended", Severity: Warning, Class: "resource_group",
		Meaning: "An operator has suspended a group, so it is neither monitored nor taken over.",
		What:    "{object} is suspended, so no other node takes it over if its node fails",
		Advice:  "Resume it after the maintenance", Command: "clmgr resume resource_group {object}"})

	GroupUnmanaged = declare(Kind{Code: "group_unmanaged", Severity: Warning, Class: "resource_group",
		Meaning: "A group was left running without the cluster's control.",
		Remedy:  "After the maintenance, run clmgr manage resource_group GROUP. If its whole node is unmanaged, run clmgr online node NODE.",
		What:    "{object} runs unmanaged on {holder}, so the cluster does not watch it or take it over",
		Advice:  "Let the cluster manage it again after the maintenance", Command: "clmgr manage resource_group {object}"})
	HolderUnmanaged = GroupUnmanaged.variant(Kind{Advice: GroupUnmanaged.Advice, Command: "clmgr online node {holder}"})

	GroupNotRunning = declare(Kind{Code: "group_not_running", Severity: Warning, Class: "resource_group",
		Meaning: "A suspended or unmanaged group has stopped, or may have. It is an error if its node is certainly down.",
		Remedy:  "After the maintenance, give the group back to the cluster with the command that clmgr check shows.",
		What:    "{object} does not run on {holder}, and the cluster does not start it while it is {how}",
		Advice:  "Give it back to the cluster after the maintenance", Command: "{command}"})
	GroupPerhapsNotRunning = GroupNotRunning.variant(Kind{
		What: "it is not known whether {object} still runs on {holder}, where it was left {how}"})
	GroupDownWithNode = GroupNotRunning.variant(Kind{Severity: Error,
		Advice: "Start {holder} again. Or start the group on another node", Command: "clmgr online resource_group {object}"})
	GroupPerhapsDownWithNode = GroupPerhapsNotRunning.variant(Kind{Risky: true,
		Advice: "Start the daemon of {holder} again. Only if you have checked that the machine is off, confirm that; " +
			"you can then start the group on another node",
		Command: "clmgr confirm node_down {holder}"})

	ChangeFailed = declare(Kind{Code: "change_failed", Severity: Error, Class: "resource_group",
		Meaning: "A change could not be applied to a running group. A part of the group may be stopped and unwatched.",
		What:    "a change of {object} failed on {node}",
		Advice:  "Repair the cause, then finish the change", Command: "clmgr clear resource_group {object}"})

	ChangeWaiting = declare(Kind{Code: "change_waiting", Severity: Info, Class: "resource_group",
		Meaning: "A change of the definition is being applied to a running group.",
		What:    "{object} is being changed on {node}",
		Advice:  "Wait until the cluster has finished", Command: "clmgr explain {object}"})

	GroupsTogether = declare(Kind{Code: "groups_together", Severity: Warning, Class: "resource_group",
		Meaning: "Two groups that should run apart share a node.",
		What:    "{other} and {object} should run apart, but both run on {node}",
		Why:     "a failure of {node} would stop both at once{unavailable}",
		Advice:  "The cluster separates them when another node can take one. To see what each node lacks", Command: "clmgr explain {object}"})
	GroupsPlacedTogether = GroupsTogether.variant(Kind{Advice: "An operator has moved {placed} there. To let the cluster separate them",
		Command: "clmgr unset priority {placed}"})
	GroupsBoundApart = GroupsTogether.variant(Kind{What: "{other} and {object} must run apart, but both still run on {node}",
		Advice: "A new dependency stops no group. Move one of them. To see where it can go", Command: "clmgr explain {object}"})

	NoTakeover = declare(Kind{Code: "no_takeover", Severity: Warning, Class: "resource_group",
		Meaning: "A group runs, but would run nowhere after a crash of its node.",
		What:    "no node could take over {groups} if {holder} fails",
		Advice:  "To see what each node lacks", Command: "clmgr explain {object}"})
	TakeoverAsLastResort = NoTakeover.variant(Kind{What: "if {holder} fails, no node that passes the conditions could take over {groups}"})

	NoStandby = declare(Kind{Code: "no_standby", Severity: Info, Class: "resource_group",
		Meaning: "The definition gives a group no standby, for example because its list has one node.",
		What:    "by definition no node takes over {groups} if {holder} fails",
		Advice:  "To see what each node lacks", Command: "clmgr explain {object}"})

	OtherManager = declare(Kind{Code: "other_manager", Severity: Warning, Class: "resource_group",
		Meaning: "Another cluster manager on a node could start or stop the resources of a group.",
		Remedy:  "Take the resources out of the other manager, or stop and disable it. clmgr check -v says how.",
		What:    "on {node} {claim}",
		Why:     "two managers can start the service twice",
		Advice:  "{remedy}"})
	OtherManagerActs   = OtherManager.variant(Kind{Severity: Error})
	OtherManagerUnread = OtherManager.variant(Kind{What: "another cluster manager on {object} may have the cluster's resources"})
)
