package problem

// The disks of groups, as the nodes' own tests find them.
var (
	DiskSilent = declare(Kind{Code: "disk_silent", Severity: Error, Class: "physical_volume",
		Meaning: "A disk of a group completes no reads or no writes on a node. It is a warning on a standby.",
		Remedy: "Repair the disk or the paths to it. After two minutes the group moves to a node whose disks answer. If its release hangs, " +
			"clmgr modify resource_group GROUP ON_RELEASE_FAILURE=reset resets the node and ends the wait.",
		What:    "disk {object} of {group} does not answer on {node}",
		Advice:  "Repair the disk or the paths to it. After two minutes the group moves, if its disks answer on another node. To see more on {node}",
		Command: "{look}"})
	DiskSilentOnStandby = DiskSilent.variant(Kind{Severity: Warning,
		Advice: "Repair the disk or the paths to it, so that {node} can take over. To see more there", Command: "{look}"})
	DiskSilentButStays = DiskSilent.variant(Kind{
		Advice: "Repair the disk or the paths to it. The cluster does not move {group} for this. To see more on {node}", Command: "{look}"})
	DiskBlocksRelease = DiskSilent.variant(Kind{
		Advice: "No other node may start {group} while writes wait on {node}. It moves when the disk answers again. " +
			"To end the wait now, let the cluster move the other groups away and reset {node}",
		Command: "clmgr modify resource_group {group} ON_RELEASE_FAILURE=reset"})
	// DiskFailed is about the node whose disks answer. The planner acts on it.
	DiskFailed = declare(Kind{Code: "disk_failed", Severity: Error, Class: "node", Quiet: true,
		Meaning: "A disk of a group has not answered on its node for two minutes, and does answer on another node.",
		What:    "disk {disk} of {group} has not answered on {node} for two minutes, but answers on {object}",
		Advice:  "The cluster moves the group if it can. To see how far it is", Command: "clmgr explain {group}"})
	DiskPathLost = declare(Kind{Code: "disk_path_lost", Severity: Warning, Class: "physical_volume",
		Meaning: "A disk of a group has lost a path on a node.",
		Remedy: "Repair the path; multipath -ll shows the paths on Linux, and lspath on AIX. If you have removed it on purpose, restart the daemon " +
			"on Linux, or remove its definition with rmpath on AIX.",
		What:   "disk {object} of {group} has lost {lost} of its {paths} paths on {node}",
		Advice: "Repair that before the next path fails. To see the paths there", Command: "{look}"})
	DiskUntested = declare(Kind{Code: "disk_untested", Severity: Warning, Class: "physical_volume",
		Meaning: "A node cannot test a disk of a group, so it would not notice if the disk hung.",
		What:    "node {node} cannot test disk {object} of {group}",
		Advice:  "Repair the cause. For more, read the daemon's log there", Command: "clmgr view log clstrmgr.debug"})
)
