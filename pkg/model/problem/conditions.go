package problem

// Problems of the conditions that groups have.
var (
	ConditionUnmet = declare(Kind{Code: "condition_unmet", Severity: Error, Class: "condition",
		Meaning: "A condition fails where its group runs, so the service is probably down. A ping or a coming move is only a warning.",
		Remedy:  "Make the condition pass. clmgr query condition shows where it fails, and why.",
		What:    "{failure}; the service is probably down",
		Advice:  "{repair}. To see the condition", Command: "clmgr query condition {object}"})
	ConditionUnmetMildly = ConditionUnmet.variant(Kind{Severity: Warning,
		What: "{failure}"})
	ConditionUnmetStays = ConditionUnmet.variant(Kind{Advice: "{repair}. To see why the group does not move",
		Command: "clmgr explain {first}"})
	ConditionUnmetMildlyStays = ConditionUnmetStays.variant(Kind{Severity: Warning,
		What: "{failure}"})

	ConditionFailed = declare(Kind{Code: "condition_failed", Severity: Warning, Class: "condition",
		Meaning: "A condition fails on a standby, so its groups cannot move there.",
		Remedy:  ConditionUnmet.Remedy,
		What:    "condition {object} fails on {nodes}, so {groups} cannot move there",
		Advice:  "{repair}; the cluster notices that by itself. To see the condition", Command: "clmgr query condition {object}"})

	ConditionSelects = declare(Kind{Code: "condition_selects", Severity: Info, Class: "condition",
		Meaning: "A required script passes on some nodes and fails on others, which may be its purpose.",
		What:    ConditionFailed.What,
		Advice:  "No repair is needed if the script is meant to pick one node, such as the leader of a database. To see the condition",
		Command: "clmgr query condition {object}"})

	ConditionAwaited = declare(Kind{Code: "condition_awaited", Severity: Info, Class: "condition",
		Meaning: "A node has not finished its first check of a condition.",
		What:    "condition {object} is being checked for the first time on {nodes}",
		Advice:  "Wait for the result", Command: "clmgr query condition {object}"})

	ConditionUnknown = declare(Kind{Code: "condition_unknown", Severity: Warning, Class: "condition",
		Meaning: "A running node reports no result for a condition, so a failure there would not be noticed.",
		What:    "it is not known whether condition {object} passes on {nodes}",
		Why:     "no check has been reported, so a failure there would not be noticed",
		Advice:  "Look for the cause in the daemon's log on {nodes}", Command: "clmgr view log clstrmgr.debug"})

	ConditionUnchecked = declare(Kind{Code: "condition_unchecked", Severity: Warning, Class: "condition",
		Meaning: "A node cannot run the check of a condition.",
		Remedy:  "Repair the cause that clmgr check -v names on that node.",
		What:    "node {node} cannot check condition {object}",
		Advice:  "Repair the cause on {node}. Until then the last result stands. To see the results", Command: "clmgr query condition {object}"})

	ConditionFollowsGroup = declare(Kind{Code: "condition_follows_group", Severity: Warning, Class: "condition",
		Meaning: "A condition has failed on each node that got its group, and passed again once the group had left. The group's own load is probably the cause, so it stays. That ends after 30 s of successes. After 10 minutes without a success, one more move is tried.",
		Remedy:  "Raise the service's limits, or check something that does not wait behind its clients.",
		What:    "condition {object} fails wherever its group runs, so the group stays on {node}; the service is probably overloaded",
		Advice:  "Raise the service's limits, or check something that does not wait behind its clients. To see the moves",
		Command: "clmgr query events"})

	ConditionLeavesProcesses = declare(Kind{Code: "condition_leaves_processes", Severity: Warning, Class: "condition",
		Meaning: "The script of a condition passes, but each check leaves processes running, which Holdfast then ends.",
		What:    "the script of condition {object} starts processes on {node} at each check, and Holdfast ends them",
		Why:     "if the script starts the service, the condition passes although the service is down",
		Advice:  "Make the script wait for its processes. Or, to let them run",
		Command: "clmgr modify condition {object} DETACHED=true"})
)
