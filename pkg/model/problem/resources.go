package problem

// CheckFileSystemRoom is the verification's check whose waivers also end FileSystemFull.
const CheckFileSystemRoom = "V2806"

// Problems of applications and other resources, on the node that has them or on a standby.
var (
	ApplicationFailed = declare(Kind{Code: "application_failed", Severity: Error, Class: "application_controller",
		Meaning: "A monitor has found that an application has failed, and no restart is under way.",
		What:    "the application {object} of {group} has failed on {node}",
		Advice:  "Repair the application, then restart it", Command: "clmgr restart resource_group {group}"})

	ApplicationFailedBesideStandby = ApplicationFailed.variant(Kind{
		Advice:  "To run it on its standby, use clmgr move resource_group {group} NODE={to}. Or repair the application, then restart it",
		Command: ApplicationFailed.Command})

	ApplicationStopping = ApplicationFailed.variant(Kind{What: "the application {object} of {group} has failed on {node} and is being stopped",
		Advice: "Wait until it has stopped. To see how far it is", Command: "clmgr explain {group}"})

	ServiceAwaited = declare(Kind{Code: "service_awaited", Severity: Warning, Class: "resource_group",
		Meaning: "A group was started, but a monitor, port or URL has not passed yet. After a failure, that is an error.",
		What:    "{object} was started on {node}, but does not serve yet",
		Advice:  "Wait for its monitors. If it does not take this long to start, check its log and where it listens", Command: "clmgr explain {object}"})

	ParentDown = declare(Kind{Code: "parent_down", Severity: Warning, Class: "resource_group",
		Meaning: "A group runs, but its parent does not serve. That is an error, unless planned work on the parent is under way.",
		What:    "{object} cannot serve, because its parent {parent} does not",
		Advice:  "Look at the parent", Command: "clmgr explain {parent}"})

	ApplicationRestarting = declare(Kind{Code: "application_restarting", Severity: Error, Class: "application_controller",
		Meaning: "An application has failed, and the cluster restarts it on the same node.",
		What:    "the application {object} of {group} has failed on {node} and is being restarted",
		Advice:  "Wait until it runs again. If it fails again, check the log of the application", Command: "clmgr explain {group}"})

	RestartDrags = ApplicationRestarting.variant(Kind{What: "the application {object} of {group} has failed on {node}, and no restart has brought it back yet",
		Advice: "Read its log on {node}, and check its monitor. To see what the cluster does next", Command: "clmgr explain {group}"})

	ApplicationTwice = declare(Kind{Code: "application_twice", Severity: Error, Class: "application_controller",
		Meaning: "A second process runs with the same program, user and arguments as the application.",
		What:    "the application {object} of {group} runs twice on {node}",
		Advice:  "Suspend the group before you start it by hand. To end the instance that the cluster did not start, run on {node}", Command: "kill {processes}"})

	StartTimedOut = declare(Kind{Code: "start_timed_out", Severity: Warning, Class: "application_controller",
		Meaning: "The start of an application was killed at its time limit, and its group does not run. A recovery after a crash may need longer.",
		What:    "the start of {object} on {node} was killed after {limit}",
		Advice:  "If it does not hang, but needs longer, raise its limit", Command: "clmgr modify application_controller {object} START_TIMEOUT={seconds}"})

	StopStalled = declare(Kind{Code: "stop_stalled", Severity: Error, Class: "application_controller",
		Meaning: "An application was told to stop, and has not. Its group cannot start elsewhere. Without a limit, such as STOP_TIMEOUT, the cluster does not kill it.",
		What:    "the stop of {object} on {node} makes no progress",
		Advice:  "Read its log, and remove the obstacle. Then repeat the signal on {node}; with kill -KILL, unsaved data is lost", Command: "kill {processes}"})
	StopOverlong = StopStalled.variant(Kind{Severity: Warning, What: "{object} is still active on {node}, over 2 minutes after it was told to stop",
		Advice:  "Wait if its log says that it saves its data. If it has refused to stop, remove the obstacle, and repeat the signal on {node}",
		Command: "kill {processes}"})
	StopCommandWaits = StopStalled.variant(Kind{Severity: Warning, What: "the command that stops {object} on {node} has not ended",
		Advice: "Find out on {node} what it waits for", Command: "ps -ef --forest"})

	StartStays = declare(Kind{Code: "start_stays", Severity: Warning, Class: "application_controller",
		Meaning: "A start script had not ended at its time limit. The application's monitors passed, so it counts as started.",
		What:    "the start script of {object} on {node} did not end within {limit}, and was left running because the application serves",
		Advice:  "If it needs longer, raise START_TIMEOUT. If it is meant to stay, spare each start that wait",
		Command: "clmgr modify application_controller {object} STARTUP_MODE=background"})

	NotMonitored = declare(Kind{Code: "not_monitored", Severity: Warning, Class: "application_controller",
		Meaning: "An application's monitor is suspended, broken or cannot tell, or its unit has no process to watch.",
		What:    "the application {object} of {group} is not monitored on {node}",
		Advice:  "Repair what its monitor lacks, because the cluster would not notice a failure of the application", Command: "clmgr explain {group}"})
	MonitorsSuspended = NotMonitored.variant(Kind{Why: "its monitors are suspended",
		Advice: "When the work on it is done", Command: "clmgr manage application_controller resume {object}"})
	NoProcessWatched = NotMonitored.variant(Kind{What: "application {object} is not monitored on {node}",
		Advice: "{advice}", Command: "{command}"})
	MonitorUnproven = NotMonitored.variant(Kind{What: "monitor {monitor} of {object} fails on {node}, but restarts nothing, because its script may be at fault",
		Advice:  "Correct the script on every node. If it is right, and the application has really failed",
		Command: "clmgr restart application_controller {object}"})
	MonitorUntried = declare(Kind{Code: "monitor_untried", Severity: Warning, Class: "application_controller",
		Meaning: "A new or changed monitor has never passed. After a move or a takeover, it would restart the application.",
		What:    "the new or changed monitor {monitor} of {object} has never passed on {node}, so it restarts nothing",
		Advice: "If the application serves, correct the monitor with clmgr modify application_monitor {monitor}, because its failure would " +
			"count after a takeover. To see its settings",
		Command: "clmgr query application_monitor {monitor}"})
	MonitorPassesAlone = NotMonitored.variant(Kind{What: "monitor {monitor} of {object} passes on {node}, although the processes that the start script left have ended",
		Advice:  "If SRC or systemd runs the application, define it with AGENT=src:NAME or AGENT=systemd:UNIT. If it is down, correct the monitor, which always passes",
		Command: "clmgr query application_monitor {monitor}"})
	DownUnnoticed = NoProcessWatched.variant(Kind{Severity: Error,
		What: "application {object} counts as running on {node}, but its service is down"})

	ApplicationGone = declare(Kind{Code: "application_gone", Severity: Warning, Class: "application_controller", Quiet: true,
		Meaning: "The unit, subsystem or monitored process of a suspended or unmanaged group does not run. See group_not_running.",
		What:    "the application {object} does not run on {node}",
		Advice:  "Give {group} back to the cluster after the maintenance. To see its state", Command: "clmgr explain {group}"})
	ApplicationUnseen = declare(Kind{Code: "application_unseen", Severity: Warning, Class: "application_controller", Quiet: true,
		Meaning: "The processes that the cluster started for a suspended or unmanaged group have ended. See group_not_running.",
		What:    "the processes that the cluster started for the application {object} on {node} have ended",
		Advice:  ApplicationGone.Advice, Command: ApplicationGone.Command})

	ResourceLost = declare(Kind{Code: "resource_lost", Severity: Warning, Class: "resource_group", Quiet: true,
		Meaning: "An address, a file system or another resource of a running group is gone or degraded.",
		What:    "{resource} is {state} on {node}",
		Advice:  "To see the cause, run on {node}", Command: "clmgr check -v"})
	OwnResourceLost = ResourceLost.variant(Kind{What: "{resource} of {object} is {state} on {holder}",
		Advice: "Check it on {holder}", Command: "clmgr query {class} {name}"})

	ResourceUnknown = declare(Kind{Code: "resource_unknown", Severity: Warning,
		Meaning: "The checks of a running group's resource have given no answer for at least 30 seconds. Nothing is stopped.",
		What:    "{kind} {object} of {group} cannot be checked on {node}",
		Advice:  "Repair the cause on {node}, because the cluster would not notice a failure. To see the cause", Command: "clmgr check -v"})

	FileSystemFull = declare(Kind{Code: "file_system_full", Severity: Warning,
		Meaning: "A file system of a group has almost no free space or inodes. A takeover does not help, because the disk moves too.",
		Remedy: "Delete files, or run clmgr extend file_system NAME SIZE=+10G. If the group cannot start, let it run without its " +
			"applications: run clmgr modify resource_group GROUP APPLICATIONS= and clmgr clear resource_group GROUP, make room on the " +
			"group's node, and set APPLICATIONS again. If the file system is full by design, add a waiver for " + CheckFileSystemRoom + ".",
		What:    "a file system of {group} is nearly full on {node}: {shortage}",
		Advice:  "Delete files there, or enlarge it with clmgr extend file_system. If it is full by design, accept that",
		Command: `clmgr add waiver full_{object} CHECK=` + CheckFileSystemRoom + ` OBJECT="{class} {object}" REASON="full by design"`})
	FullAndFailed = FileSystemFull.variant(Kind{What: "a file system of {group} was nearly full when the group failed on {node}: {shortage}",
		Advice: "Let the group mount it without its applications, and make room on the group's node. Then run clmgr modify " +
			"resource_group {group} APPLICATIONS={applications}. To begin",
		Command: "clmgr modify resource_group {group} APPLICATIONS=; clmgr clear resource_group {group}"})

	RemountFailed = declare(Kind{Code: "remount_failed", Severity: Warning,
		Meaning: "A file system of FILESYSTEM=ALL was unmounted, and mounting it again has failed. The group runs on while nothing needs it.",
		What:    "a file system of volume group {object} cannot be mounted again on {node}, and {group} runs without it",
		Advice:  "Repair and mount it, or remove it, because the group cannot start without it. To see the cause", Command: "clmgr check -v"})

	CannotLeave = declare(Kind{Code: "cannot_leave", Severity: Warning, Class: "resource_group",
		Meaning: "A container or another mount namespace has a copy of a group's mount that an unmount would not reach.",
		Remedy:  "End or restart the process without that mount. To give a container the host's files, use the option rslave.",
		What:    "{object} could not leave {node}, because the mount namespace of process {process} ({program}) holds {mount}",
		Advice:  "End that container or process, or start it again with the mount option rslave. To see it on {node}", Command: "ps -fp {process}"})

	NameMoved = declare(Kind{Code: "name_moved", Severity: Warning,
		Meaning: "A device name or a link now leads to something else than the running group holds.",
		Remedy:  "Before the group's next start, make the name lead to the right thing again, or change the definition.",
		What:    "a name of {kind} {object} no longer leads to what node {node} holds",
		Advice: "The group keeps what it has, but its next start goes by the name, and cannot tell a clone from its original. " +
			"Make the name lead to the right thing again, or change the definition. To see it", Command: "clmgr query {class} {object}"})

	NotReady = declare(Kind{Code: "not_ready", Severity: Warning,
		Meaning: "A node lacks something that a group needs, such as a script, a unit or a device.",
		What:    "{node} may fail to stop or restart application {object} of {group}",
		Advice:  "Repair this on {node}, then check the cluster", Command: "clmgr verify cluster"})
	StandbyNotReady = NotReady.variant(Kind{
		What: "{group} would not start on {node}"})
	StandbyBoots = NotReady.variant(Kind{Class: "node",
		What: "{node} can start no group yet", Why: "it has booted, and is still checking what runs there",
		Advice: "Wait: {node} ends that within half a minute. To see the result", Command: "clmgr status"})
	StandbyUnclear = NotReady.variant(Kind{
		What:   "the monitor of application {object} fails on the standby {node}, so {group} could get stuck there",
		Advice: "Repair the monitor on {node}, so that it says \"not running\" there. The node soon asks it again. To see the result", Command: "clmgr check"})

	OtherDisk = declare(Kind{Code: "other_disk", Severity: Warning,
		Meaning: "A device name leads to another file system on a node than the one that last served. The group cannot start there.",
		Remedy:  "Correct the device's name on that node. If the file system was made anew, accept it with clmgr confirm new_data.",
		What:    "{node} has the wrong disk for {group}, and would not start it",
		Advice:  "Make the name lead to the right disk on {node}. Then check the cluster", Command: "clmgr verify cluster"})

	ReadinessUnknown = declare(Kind{Code: "readiness_unknown", Severity: Warning,
		Meaning: "The check of whether a node could start a group has timed out.",
		What:    "it is unknown whether {group} would start on {node}",
		Advice:  "Find out what hangs on {node}", Command: "clmgr verify cluster"})

	StartsAtBoot = declare(Kind{Code: "starts_at_boot", Severity: Warning,
		Meaning: "The operating system is set to start an application at boot. The cluster prevents that only while it manages the group.",
		Remedy:  "Disable the unit on that node, with the command that clmgr check -v shows.",
		What:    "{node} starts application {object} at boot",
		Advice:  "{advice}", Command: "{command}"})

	RunsTwice = declare(Kind{Code: "runs_twice", Severity: Error,
		Meaning: "An application runs on a node that does not have its group, and the cluster could not stop it there.",
		What:    "application {object} runs on {node}, although another node has {group}",
		Why:     "the cluster's attempt to stop it there has not ended it, or something starts it again",
		Advice:  "Stop it on {node}, and find out what starts it", Command: "clmgr query events"})
	RunsTwiceByAgent = RunsTwice.variant(Kind{Why: RunsTwice.Why + ", or its agent reports the application of the other node"})
	SeemsToRunTwice  = RunsTwice.variant(Kind{Severity: Warning,
		What:    "application {object} seems to run on {node}, although another node has {group}",
		Why:     "the cluster does not stop it, because that might also stop application {other}, which belongs there",
		Advice:  "Stop it by hand if it runs there. Otherwise give the applications parameters that tell them apart",
		Command: "clmgr query events"})
)
