package problem

// How a stop or the next start would lose data that a running application has.
var (
	StartLosesData = declare(Kind{Code: "start_loses_data", Severity: Warning, Class: "resource_group",
		Meaning: "The next start of a group, on any node, would not find the data that it has now: a file that it writes or needs for a recovery is deleted, its log is turned off, or its configuration makes it a copy of another server.",
		Remedy:  "Do not stop the group. Save its data while it runs, and then remove the cause. If that data may be lost, add a waiver with the command that clmgr check -v shows.",
		What:    "{object} would lose data if it stopped on {node}, because {subject} is deleted",
		Advice: "Do not stop it. Let the application write the file anew (in Redis: BGREWRITEAOF), or export its data. " +
			"If the file may be lost, accept this", Command: "{waiver}"})
	TableDeleted = StartLosesData.variant(Kind{What: "{object} would lose a table's rows if it stopped on {node}, because {subject} is deleted",
		Advice: "Do not stop it, and end no session. Copy the file back from /proc/PID/fd of a process that has it open, with its owner and mode. " +
			"Run VACUUM FULL on the table, and then end the sessions that have the old file open. If the table may be lost, accept this", Command: "{waiver}"})
	LogNotWritten = StartLosesData.variant(Kind{What: "{object} would start with old data or none, because it does not write {subject} on {node}",
		Advice: "Do not stop it. Turn the log on while it runs (CONFIG SET appendonly yes), or correct the configuration on all nodes. " +
			"If the data may be lost, accept this", Command: "{waiver}"})
	WALMissing = StartLosesData.variant(Kind{What: "{object} would lose rows or fail to start after a crash of {node}, because a file was removed from {subject}",
		Advice: "Do not stop or restart it. Run CHECKPOINT in the database now. If the warning stays, run SELECT pg_switch_wal() and CHECKPOINT again. " +
			"If the data may be lost, accept this", Command: "{waiver}"})
	StartsAsCopy = StartLosesData.variant(Kind{What: "{object} would replace its data at the next start, because of {subject}",
		Advice: "Remove the setting on all nodes. If the group is meant to be a copy of another server, accept this", Command: "{waiver}"})

	StandbyLoadsOtherData = StandbyDiffers.variant(Kind{What: "{object} may load other data on {node} than on {holder}",
		Advice: "Give {node} the setting of {holder}, or change it in the running application first. If both lead to the same data, accept this", Command: "{waiver}"})
)
