package problem

// Problems of replicated data, as the cluster sees them.
var (
	NoReadyStandby = declare(Kind{Code: "one_copy", Severity: Warning, Class: "resource_group",
		Meaning: "No standby has a current copy and is ready, so a failure of the primary stops the group.",
		What:    "no standby of {object} is ready, so a failure of {node} stops the group",
		Advice:  "Bring a standby back. To see the copies", Command: "clmgr explain {object}"})
	OneCopy          = NoReadyStandby.variant(Kind{What: "only {current} has a current copy of {object}, so its failure stops the group"})
	StandbyCatchesUp = NoReadyStandby.variant(Kind{Advice: "Wait until {node} has caught up. To see how far it is",
		Command: "clmgr explain {object}"})
	StandbyStalled = NoReadyStandby.variant(Kind{
		Advice:  "Read the log of the standby on {node}, and check its way to {holder}: firewall, address and password. To see the copies",
		Command: "clmgr explain {object}"})
	StandbyWithoutServices = NoReadyStandby.variant(Kind{Advice: "Start cluster services on {node}, so that it catches up",
		Command: "clmgr online node {node}"})
	NoCurrentCopy = NoReadyStandby.variant(Kind{Risky: true,
		What:   "no copy of {object} is known to be current, so it would not start again",
		Advice: "If no other node has newer data than {node}, confirm that", Command: "clmgr confirm data_loss {object} NODE={node}"})
	CopyInDoubt = NoReadyStandby.variant(Kind{What: NoCurrentCopy.What,
		Why:     "a member was restored from a snapshot, and there may be newer data on {absent}",
		Advice:  "Start {absent}, or repair the network. Otherwise the next start of {object} waits for your confirmation. To see the copies",
		Command: "clmgr explain {object}"})

	StandbyFailed = declare(Kind{Code: "standby_failed", Severity: Warning, Class: "resource_group",
		Meaning: "The standby of a replicated group has failed on a node.",
		What:    "the standby of {object} has failed on {node}",
		Advice:  "Repair it on {node}, which cannot take the group over until then. To see the copies", Command: "clmgr explain {object}"})

	CopyKept = declare(Kind{Code: "copy_kept", Severity: Warning, Class: "resource_group", Risky: true,
		Meaning: "A copy may have data that no other has, so the cluster does not overwrite it. It is not a standby meanwhile.",
		What:    "the copy of {object} on {node} is kept, and does not follow the primary",
		Why:     "it may have data that no other copy has",
		Advice:  "Save what you need from {node}. Only then let its copy be overwritten", Command: "clmgr discard copy {object} NODE={node}"})
	CopyMayBeNeeded = CopyKept.variant(Kind{Advice: "Leave it alone until {object} runs again, because you may need it. To see the copies",
		Command: "clmgr explain {object}"})

	CopyApart = declare(Kind{Code: "copy_apart", Severity: Error, Class: "resource_group", Risky: true,
		Meaning: "A copy of a database was made a primary by hand while its group was offline, so the group is not started on another.",
		Remedy:  "Stop that server. Then choose the copy to go on from, with the commands that clmgr check -v shows.",
		What:    "{object} cannot be started, because {dispute}"})

	WritesWait = declare(Kind{Code: "writes_wait", Severity: Error, Class: "resource_group",
		Meaning: "A primary holds its writes until the cluster has recorded that a copy is no longer current.",
		What:    "group {object} confirms no writes on {node}",
		Why:     "its copy on {standby} has fallen behind, and the cluster cannot record that: {obstacle}",
		Advice:  "Writes go on once a majority of the votes can store its decisions again. To see the votes", Command: "clmgr query cluster"})

	StandbyNotStopped = declare(Kind{Code: "standby_not_stopped", Severity: Warning, Class: "node",
		Meaning: "A standby was taken out of the definition, but could not be stopped.",
		What:    "{resource} of group {owner} is no longer defined for {object}, but may still run there",
		Advice:  "Stop it by hand on {object}"})

	AttributeRefused = declare(Kind{Code: "attribute_refused", Severity: Warning, Class: "resource_group",
		Meaning: "The cluster has refused to store a node attribute for the agent of a replicated group.",
		Remedy:  "clmgr check -v names the cause. Correct the agent or its parameters.",
		What:    "the agent of group {object} on {node} cannot store an attribute"})
)
