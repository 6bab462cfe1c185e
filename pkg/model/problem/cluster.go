package problem

// Problems of the cluster as a whole: what is known, the votes, the log and the definition.
var (
	NotConfigured = declare(Kind{Code: "not_configured", Severity: Unknown, Class: "cluster",
		Meaning: "The daemon runs, but has neither founded nor joined a cluster.",
		What:    "this node does not belong to a cluster yet",
		Advice:  "Create a cluster with clmgr add cluster, or join one with a token from clmgr add token on a member", Command: "clmgr join cluster"})
	LeftOut = NotConfigured.variant(Kind{What: "{self} was left out when the cluster's configuration was forced",
		Advice: "Make a token, and run here the command that it prints. Run on {other}", Command: "clmgr add token {self}"})

	CutOff = declare(Kind{Code: "cut_off", Severity: Unknown, Class: "cluster",
		Meaning: "The rest of the cluster lives, but this node reaches it only through the repository volume.",
		What:    "no network connects {self} to the rest of the cluster",
		Why:     "the leader reaches it only through the repository volume, so it gives up its groups and does not learn where they run",
		Advice:  "Repair the networks of {self}. To see the state of the cluster, run on another node", Command: "clmgr check -v"})

	Stale = declare(Kind{Code: "stale", Severity: Unknown, Class: "cluster",
		Meaning: "This node has no recent news from the leader, so what it shows may be out of date.",
		What:    "{self} has not heard the cluster's leader for {seconds} s",
		Why:     "this node shows the state from before",
		Advice:  "Run clmgr check on another node. If no node has newer information, check the networks between the nodes",
		Command: "clmgr query cluster"})
	StaleSinceStart   = Stale.variant(Kind{What: "{self} has not heard the cluster's leader since its daemon started", Why: Stale.Why})
	StaleWithoutLease = Stale.variant(Kind{What: "{self} gets no lease from the cluster's leader"})
	StaleByStop       = Stale.variant(Kind{What: "{self} cannot join the cluster again until it finds {held} stopped"})
	StaleByDisk       = Stale.variant(Kind{What: "{self} has no news from a leader",
		Advice: "Check that disk and its paths, because its node cannot vote meanwhile. To look again", Command: "clmgr status"})
	StateUnread = Stale.variant(Kind{What: "the daemon of {self} has started, but has not read the cluster's state yet",
		Advice: "Wait a few seconds, or run on another node", Command: "clmgr check"})

	NoQuorum = declare(Kind{Code: "no_quorum", Severity: Unknown, Class: "cluster", Risky: true,
		Meaning: "This node reaches too few votes to decide anything. The others are down or out of reach, or they refuse it.",
		Remedy: "Run clmgr check on the other nodes. Start those that are down, or repair the network. If they are lost for good, follow " +
			"docs/tasks/recovery.md.",
		What: "{self} has no connection to a quorum of the cluster",
		Why:  "{self} gets no answer from {missing}, so only {votes} of {voters} votes are left, but {needed} are needed",
		Advice: "Start {missing} again{unit}, or repair the network. Let this node continue alone only if you are sure that {missing} will never " +
			"come back{harm}", Command: "clmgr confirm quorum_lost{attributes}"})
	NoQuorumWithoutLink = NoQuorum.variant(Kind{What: "all networks are down on {self}, so it has no connection to a quorum of the cluster",
		Advice: "Check the cables, switches and interfaces of {self}; the other nodes may be serving. Let this node continue alone only if " +
			"you are sure that {missing} will never come back{harm}", Command: NoQuorum.Command, Risky: NoQuorum.Risky})
	NoQuorumNorAddress = NoQuorum.variant(Kind{What: "{self} lacks its address {addresses}, so it has no connection to a quorum of the cluster",
		Why: "the members look for each other only at the addresses in the definition",
		Advice: "Give {self} that address again. If the machines have new ones, follow \"Change the nodes' addresses\" in docs/tasks/networks.md. " +
			"To look again", Command: "clmgr status"})
	NoQuorumNorForce = NoQuorum.variant(Kind{
		Advice: "Start {missing} again{unit}, or repair the network. This node cannot continue alone now: {refusal}. To look again", Command: "clmgr status"})
	NoLinkNorForce = NoQuorumWithoutLink.variant(Kind{
		Advice: "Check the cables, switches and interfaces of {self}. To see whether the groups are served, run on another node", Command: "clmgr status"})
	LeaderOutOfReach = NoQuorum.variant(Kind{Why: "{self} gets no answer from {missing}, but {other} still knows a leader",
		Advice: "Repair the network of {self}. To see the state of the cluster, run on {other}", Command: "clmgr status"})
	OtherKnowsMore = NoQuorum.variant(Kind{Why: "{self} gets no answer from {missing}, and {other} knows newer decisions than {self}",
		Advice: "Start {missing} again, or repair the network. For any other way out, run on {other}", Command: "clmgr status"})
	OnlyWitnessKnows = NoQuorum.variant(Kind{Risky: true,
		Why: "{self} gets no answer from {missing}. The cluster went on while {self} was away, and may have changed its votes. Only the " +
			"witness {other} knows those decisions, and a witness cannot lead",
		Advice: "Start {missing} again, or repair the network. Only if you are sure that {missing} will never come back, give those decisions " +
			"up: stop the witness, and then run clmgr confirm quorum_lost{attributes} here{harm}. To stop it, run on {other}",
		Command: "systemctl stop {unit}"})
	NotLetIn = NoQuorum.variant(Kind{What: "the cluster does not let {self} in",
		Why: "{nodes} refused its certificate, because {self} was removed from the cluster or restored from an older copy",
		Advice: "If it has left for good, run clmgr -f delete cluster on it. Otherwise let it join again: on {self} stop the daemon, remove the directory" +
			" raft in its state directory, start the daemon, and run clmgr join cluster with a token from another node", Command: "clmgr add token {self}"})
	WitnessAlone = NoQuorum.variant(Kind{What: "the witness {self} has no connection to a quorum of the cluster",
		Why:    "it gets no answer from {nodes}, which may be running without it",
		Advice: "Check the network of {self}. To see the state of the cluster, run on another node", Command: "clmgr check -v"})

	DecisionsLost = declare(Kind{Code: "decisions_lost", Severity: Warning, Class: "node",
		Meaning: "A majority of the votes was restored from snapshots, and went on while the member that knew better was away. " +
			"The cluster lacks the decisions that were made after those snapshots.",
		Remedy: "Repeat the decisions that you still want. If the definition was changed, the member has kept it as a snapshot. See " +
			"docs/tasks/recovery.md.",
		What:   "the cluster has gone back to an older state, and lacks decisions that {object} knew",
		Advice: "{snapshot}Repeat those that you still want, and then end this warning", Command: "clmgr clear node {object}"})

	NoLeader = declare(Kind{Code: "no_leader", Severity: Warning, Class: "cluster",
		Meaning: "The nodes are electing a leader. Groups keep running, but none can start or move.",
		What:    "the cluster has no leader at this moment, so it cannot start or move groups",
		Advice:  "Wait a few seconds until another node becomes the leader. If this takes longer, check which nodes answer",
		Command: "clmgr query cluster"})

	ClusterStopped = declare(Kind{Code: "cluster_stopped", Severity: Warning, Class: "cluster",
		Meaning: "No node runs cluster services, so no group runs. It is an error if the last node that served has failed.",
		What:    "cluster services are stopped on all nodes, so no group runs",
		Advice:  "Start cluster services", Command: "clmgr online cluster"})
	AllNodesFailed = ClusterStopped.variant(Kind{Severity: Error, What: "no group runs, because all nodes that can run one count as down",
		Advice: "Start them. If one runs, read on it why it has not joined again", Command: "clmgr view log clstrmgr.debug"})
	LastNodeFailed = ClusterStopped.variant(Kind{Severity: Error,
		What:   "no group runs, because {dead} down and cluster services are stopped on {nodes}",
		Advice: "Start cluster services", Command: "clmgr online node {list}"})

	QuorumRisk = declare(Kind{Code: "quorum_risk", Severity: Warning, Class: "cluster",
		Meaning: "The vote of a node, a witness or the repository volume is missing, so the next failure may stop all groups.",
		What:    "the cluster does not survive another failure: if one more vote is lost, it stops all groups",
		Why:     "{votes} of {voters} votes answer, which is the minimum",
		Advice:  "Bring back the missing votes. To see which they are", Command: "clmgr query cluster"})
	VoterAway = QuorumRisk.variant(Kind{Advice: "Bring {voter} back, because its vote is missing. To see what is known about it",
		Command: "clmgr query node {voter}"})
	VoterNotJoined = QuorumRisk.variant(Kind{What: "node {voter} has not joined the cluster: its token comes from clmgr add token {voter}",
		Command: "clmgr add token {voter}"})
	VotesBridged = QuorumRisk.variant(Kind{
		What:   "if {voter} fails, the cluster stops, because the other votes reach each other only through it",
		Advice: "Repair the paths that the verification names", Command: "clmgr verify cluster"})
	VolumeBridged = QuorumRisk.variant(Kind{
		What:   "if {voter} fails, the cluster stops, because {other} cannot use the repository volume {volume}",
		Advice: "Let {other} read and write {device}. Then run there", Command: "clmgr query repository {volume}"})
	NoThirdVote = QuorumRisk.variant(Kind{What: "two nodes have no repository volume: {choices}",
		Advice: "For a new cluster, give clmgr add cluster WITNESS=HOST or REPOSITORIES=PATH; in a cluster file, use witness: true or " +
			"repositories", Command: "clmgr add repository"})
	VolumeUnformatted = QuorumRisk.variant(Kind{
		What:   "the repository volume is not formatted: if one node fails, the cluster stops and nothing moves",
		Advice: "Format it", Command: "clmgr format repository {volume}"})
	VolumeUnformattedOneVoter = VolumeUnformatted.variant(Kind{
		What: "the repository volume is not formatted, so node {voter} votes alone: if {voter} fails, the cluster stops and nothing moves"})
	VolumeGivenUp = VolumeUnformatted.variant(Kind{
		Advice: "Format it. If it is the device that was given up as lost, add OVERWRITE=yes, which erases it", Command: VolumeUnformatted.Command})
	VolumeAwaitsNode = VolumeUnformatted.variant(Kind{
		Advice: "Bring {other} back, because both nodes are needed to format it. To see how", Command: "clmgr status"})
	VolumeNotVoting = QuorumRisk.variant(Kind{
		What:   "the repository volume {volume} does not vote yet: if one more vote fails, the cluster stops and nothing moves",
		Advice: "It votes when a node reaches {device}", Command: "clmgr query repository {volume}"})
	VolumeNotVotingOneVoter = QuorumRisk.variant(Kind{
		What: "the repository volume {volume} does not vote yet, so node {voter} votes alone: if {voter} fails, the cluster stops and " +
			"nothing moves",
		Advice: "It votes when both nodes run and reach {device}", Command: "clmgr query repository {volume}"})
	VolumeVoteUnseen = QuorumRisk.variant(Kind{
		What: "{self} does not see the vote of the repository volume {volume}, but finds no fault with the device. That is normal for some " +
			"seconds after the restart of a daemon",
		Advice: "If it lasts, another failure stops the cluster", Command: "clmgr query repository {volume}"})
	VolumeSilent = QuorumRisk.variant(Kind{
		What:    "the repository volume {volume} ({device}) does not answer: if a node fails, the cluster stops and nothing moves",
		Advice:  "If the device is lost, put another one in its place: clmgr add repository, clmgr format repository, clmgr replace repository",
		Command: "clmgr query repository {volume}"})
	VolumeSilentWithSpare = VolumeSilent.variant(Kind{
		Advice: "Its backup {spare} takes its place when no node could use it for {patience}; sooner", Command: "clmgr replace repository"})

	VolumeUnreached = declare(Kind{Code: "volume_unreached", Severity: Warning, Class: "node", Quiet: true,
		Meaning: "A node has not read and written the repository volume lately, so it could not use the volume's vote alone.",
		What:    "{object} cannot use the repository volume {volume}",
		Advice:  "Let {object} read and write {device}. Then run there", Command: "clmgr query repository {volume}"})

	VolumeRestored = declare(Kind{Code: "volume_restored", Severity: Warning, Class: "repository",
		Meaning: "The repository volume was put back to an earlier copy, or loses writes. Its vote cannot be relied on until it is formatted anew.",
		What:    "the repository volume {object} ({device}) has gone back to an older state: if a node fails now, the cluster may stop",
		Advice:  "The cluster formats it anew by itself, and no group stops for that. Wait, then check again", Command: "clmgr check"})
	VolumeRestoredStays = VolumeRestored.variant(Kind{
		Advice: "The cluster does not format it anew yet ({obstacle}). Change that, or put another device in its place: clmgr add repository, " +
			"clmgr format repository, clmgr replace repository",
		Command: "clmgr query repository {object}"})

	VoteAwaited = declare(Kind{Code: "vote_awaited", Severity: Info, Class: "node", Quiet: true,
		Meaning: "A node has not shown yet that it reaches another vote itself. That is normal for some seconds after a start.",
		What:    "waiting for {object} to reach {vote}",
		Advice:  "Wait a few seconds, then check again", Command: "clmgr check"})

	SpareUnusable = declare(Kind{Code: "backup_unusable", Severity: Warning, Class: "repository",
		Meaning: "A spare repository volume could not replace the one in use.",
		What:    "the backup repository {object} ({device}) cannot be used",
		Advice:  "Check this device on the nodes that cannot use it", Command: "clmgr query repository {object}"})

	LogStalled = declare(Kind{Code: "log_stalled", Severity: Error, Class: "cluster",
		Meaning: "No majority of the votes can store the cluster's decisions.",
		What:    "the cluster cannot decide anything, because the leader cannot write to the log",
		Advice:  "Groups keep running, but none can start or move. Check the disks with the state directories, and the networks"})
	LogStalledByDisks = LogStalled.variant(Kind{
		What:   "the cluster cannot decide anything, because the state disk does not answer on {nodes}",
		Advice: "Groups keep running, but none can start or move. Check the disks and their paths"})

	OtherWarning = declare(Kind{Code: "warning", Severity: Warning, Class: "cluster",
		Meaning: "The node that answered has a warning without a code of its own, for example about a full state disk.",
		What:    "{text}",
		Advice:  "Verify the cluster", Command: "clmgr verify cluster"})

	Remark = declare(Kind{Code: "remark", Severity: Info, Class: "cluster",
		Meaning: "A note about the deadman or the watchdog of the node that answered. It needs no action now.",
		What:    "{text}",
		Advice:  "Verify the cluster", Command: "clmgr verify cluster"})

	Unsynced = declare(Kind{Code: "unsynced", Severity: Info, Class: "cluster",
		Meaning: "Changes of the definition were staged, and are not in effect yet.",
		What:    "staged changes of the definition are waiting for a sync",
		Advice:  "Check them with clmgr diff, then activate them", Command: "clmgr sync cluster"})

	VerificationFailed = declare(Kind{Code: "verification_failed", Severity: Warning, Class: "cluster", Quiet: true,
		Meaning: "Two automatic verifications in a row have found the same error.",
		What:    "the verification fails: {check}",
		Advice:  "Repair the cause, or waive the finding. To see how", Command: "clmgr verify cluster"})
)
