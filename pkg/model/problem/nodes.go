package problem

// Problems of nodes, their networks and their fence devices.
var (
	NodeDown = declare(Kind{Code: "node_down", Severity: Warning, Class: "node",
		Meaning: "A node is down, does not answer, or has lost all its networks.",
		What:    "{object} is down",
		Advice: "Start the machine. If it runs, check its networks and its own clmgr status, and start its daemon there with systemctl start holdfast " +
			"(AIX: startsrc -s clstrmgrES). If it was reinstalled, let it join with clmgr add token {object}. To see what is known about it", Command: "clmgr query node {object}"})
	NodeSilent = NodeDown.variant(Kind{What: "{object} does not answer",
		Advice:  "Check that the machine and its daemon run, and that its networks work. To see what is known about it",
		Command: "clmgr query node {object}"})
	NodeIsolated = NodeDown.variant(Kind{What: "no network connection to {object}",
		Advice: "Check that its daemon runs, and repair its networks; if this lasts, its groups move to other nodes. To see what is known " +
			"about it", Command: "clmgr query node {object}"})
	NodeLeftOut = NodeDown.variant(Kind{What: "{object} was left out when the configuration was forced",
		Advice: "When its machine runs, make a token, and run there the command that it prints", Command: "clmgr add token {object}"})
	NodeWithoutLease = NodeDown.variant(Kind{What: "{object} does not renew its lease"})

	NodeMayRun = declare(Kind{Code: "node_may_run", Severity: Error, Class: "node", Quiet: true,
		Meaning: "LOST_SERVER would give a silent node's groups to another, but one of its addresses answers. Its groups wait.",
		What:    "node {object} is silent but may still run",
		Advice:  "Switch it off. If its groups still wait then, see", Command: "clmgr help confirm node_down"})

	DisksTaken = declare(Kind{Code: "disks_taken", Severity: Warning, Class: "node", Quiet: true,
		Meaning: "The cluster has taken the disks of a silent node. The node may only hang, and the disks refuse its writes only while " +
			"another node has them in use.",
		What:   "node {object} has lost its disks, but nothing shows that it is off",
		Advice: "Switch it off or boot it before you stop its former groups. If it stays off", Command: "clmgr confirm node_down {object}"})

	DisksUntried = declare(Kind{Code: "disks_untried", Severity: Warning, Class: "node",
		Meaning: "LOST_SERVER=take_disks counts for a node only after a trial has shown that it cannot write to a disk that was taken from it.",
		What:    "if the server of {object} is lost, its groups wait for you",
		Why:     "LOST_SERVER=take_disks counts only after a trial on a spare disk has passed",
		Advice:  "If the last trial has failed, repair the cause first. The trial erases the spare disk; see", Command: "clmgr help qualify cluster"})

	DisksUnsupported = declare(Kind{Code: "disks_unsupported", Severity: Warning, Class: "node",
		Meaning: "LOST_SERVER=take_disks works only on AIX. On Linux, a fence device with STORAGE=yes takes disks away.",
		What:    "LOST_SERVER=take_disks has no effect on {object}",
		Why:     "it works only on AIX",
		Advice:  "To take disks away on Linux, add a fence device with STORAGE=yes. To remove the setting",
		Command: "clmgr modify cluster LOST_SERVER=wait"})

	DisksNotTakeable = declare(Kind{Code: "disks_not_takeable", Severity: Warning, Class: "resource_group",
		Meaning: "LOST_SERVER=take_disks needs every disk of a group to be reserved by its holder, and to answer the node that would take it.",
		What:    "if its server is lost, group {object} waits for you",
		Advice:  "Repair the disks. To see their reservations, run devrsrv -c query -l DISK on each node. To list them", Command: "clmgr query physical_volume"})

	WitnessDown = declare(Kind{Code: "witness_down", Severity: Warning, Class: "node",
		Meaning: "A witness does not answer, so its vote is missing. It holds no groups.",
		What:    "the witness {object} does not answer",
		Advice: "Check that the machine, its network and its daemon ({unit}) work; it returns by itself, unless its journal asks for a repair." +
			" To see what is known about it", Command: "clmgr query node {object}"})
	WitnessLeftOut = WitnessDown.variant(Kind{What: "the witness " + NodeLeftOut.What,
		Advice: "When its daemon runs, make a token, and run there the command that it prints", Command: NodeLeftOut.Command})
	LastSpareVoteDown = WitnessDown.variant(Kind{
		What: "the witness {object} does not answer, so the failure of a node would now stop all groups"})

	NodeQuarantined = declare(Kind{Code: "node_quarantined", Severity: Warning, Class: "node",
		Meaning: "The cluster keeps groups away from a node that was reset, until an operator has looked at it.",
		What:    "{object} is in quarantine and cannot run groups",
		Advice:  "Find out why the node was reset, repair the cause, then end the quarantine", Command: "clmgr clear node {object}"})

	NodeStopped = declare(Kind{Code: "node_stopped", Severity: Info, Class: "node",
		Meaning: "The daemon of a node runs, but its cluster services are stopped, so it takes no groups.",
		What:    "cluster services are stopped on {object}",
		Advice:  "Start them when the node should run groups again", Command: "clmgr online node {object}"})

	NodeMigrating = declare(Kind{Code: "node_migrating", Severity: Warning, Class: "node", Quiet: true,
		Meaning: "A live migration is announced, so the cluster waits longer before it treats the node as failed.",
		What:    "a live migration of node {object} is announced",
		Why:     "if the node crashes now, a takeover waits for {time} or more",
		Advice:  "end it when the node has moved", Command: "clmgr stop migration {object}"})

	DeadmanGone = declare(Kind{Code: "deadman_gone", Severity: Warning, Class: "node", Quiet: true,
		Meaning: "A daemon cannot reach its deadman, so the node gets no lease and starts no groups.",
		Remedy:  "Check that the machine has a watchdog, and start the deadman with the command that clmgr check -v shows.",
		What:    "{object} cannot start groups",
		Why:     "its daemon cannot reach the deadman",
		Advice:  "To start the deadman, run on {object}", Command: "{command}"})

	StateDamaged = declare(Kind{Code: "state_damaged", Severity: Warning, Class: "node",
		Meaning: "A daemon cannot use its state directory. The node has no vote and starts no groups. It hands its groups over when other nodes can take them all.",
		Remedy: "When the node holds no groups, repair the disk and restart the daemon. If the daemon still refuses its files, remove raft from the " +
			"state directory, restart the daemon, and let the node join again. Then start its cluster services.",
		What: "{object} has no vote and starts no groups, because its state directory is damaged",
		Why:  "{error}",
		Advice: "When {object} holds no groups, repair its disk and restart its daemon. If the daemon still refuses its files, remove raft from the " +
			"state directory, restart the daemon, and run clmgr join cluster there with a new token",
		Command: "clmgr add token {object}"})

	NotRegistered = declare(Kind{Code: "not_registered", Severity: Warning, Class: "node", Quiet: true,
		Meaning: "A node could not register with the disks of a storage fence device, so it starts no groups.",
		What:    "{object} cannot start groups",
		Why:     "it is not registered with its disks",
		Advice:  "To see the cause, run on {object}", Command: "clmgr check -v"})

	LeaseTooShort = declare(Kind{Code: "lease_too_short", Severity: Warning, Class: "node",
		Meaning: "A node tolerates a shorter pause than TOLERANCE asks for.",
		Remedy:  "If its watchdog cannot count that far, use another or lower TOLERANCE. Otherwise repair its access to the repository volume.",
		What:    "the lease of node {object} lasts {actual} instead of {wanted}",
		Why:     "its watchdog counts no further than {limit}",
		Advice:  "use another watchdog, or accept this", Command: "clmgr modify cluster TOLERANCE={tolerance}"})
	LeaseUnwritten = LeaseTooShort.variant(Kind{Why: "it cannot write its longer lease on the repository volume",
		Advice: "look at the volume", Command: "clmgr query repository"})

	DiskStalled = declare(Kind{Code: "disk_stalled", Severity: Warning, Class: "node",
		Meaning: "Writes to the state directory of a node do not finish.",
		What:    "the disk with {place} on {object} does not answer",
		Advice: "Check the disk and its paths. {object} keeps its groups for about a minute, or for as long as no majority can write. It " +
			"cannot restart an application meanwhile, so check that yours answer"})
	OwnDiskStalled = DiskStalled.variant(Kind{Why: "this node receives no changes meanwhile, so what it shows may be out of date"})

	StateDiskFull = declare(Kind{Code: "state_disk_full", Severity: Warning, Class: "node", Quiet: true,
		Meaning: "The disk with a node's state directory is full, so groups try that node last. The node's own warning has the figures, " +
			"and is shown instead.",
		What:   "the state disk of {object} is full",
		Advice: "Free some space there"})

	ProgramsUnlimited = declare(Kind{Code: "programs_unlimited", Severity: Warning, Class: "node",
		Meaning: "The key programs in a node.yaml is empty. That looks like a ban, but allows all programs of root.",
		What:    "node {object} lets the cluster run all programs of root",
		Why:     "programs: in its node.yaml has no entries",
		Advice:  "List the allowed directories there, or remove the key. Then restart the daemon"})

	NodeFileRefused = declare(Kind{Code: "node_file_refused", Severity: Warning, Class: "node",
		Meaning: "A daemon could not start with its node.yaml, and uses the settings that worked last.",
		What:    "the daemon of {object} could not start as configured, and runs with its previous settings",
		Advice:  "Before the next boot, repair this and restart the daemon. To test node.yaml and the machine, run on {object}",
		Command: "clstrmgrd --check"})

	NetworkDown = declare(Kind{Code: "network_down", Severity: Warning, Class: "network",
		Meaning: "A node has lost a network, and cannot run the groups that have an address there.",
		What:    "network {object} is down on {node}",
		Advice:  "Check the cables, switches and interfaces of {node}", Command: "clmgr query node {node}"})
	NetworkDownUnderGroups = NetworkDown.variant(Kind{What: "network {object} is down on {node}, so clients there cannot reach {groups}"})

	NetworkSilent = declare(Kind{Code: "network_silent", Severity: Warning, Class: "network", Quiet: true,
		Meaning: "A node has a link, but its probes get no answers, while those of another node do.",
		What:    "{node} has a link to network {object}, but gets no answers",
		Advice:  "Check the switch port and the VLAN of {node}"})

	BondLinkLost = declare(Kind{Code: "bond_link_lost", Severity: Warning, Class: "network",
		Meaning: "A bond that carries one of the cluster's networks has lost a link, and works on the rest.",
		What:    "{bond} of {node} has lost a link to network {object}",
		Advice:  "Check the cable, the switch port and the adapter. To see the links, run on {node}", Command: "ip link show master {bond}"})
	UplinkUnknown = declare(Kind{Code: "uplink_unknown", Severity: Warning, Class: "network",
		Meaning: "A virtual adapter of AIX does not say that the way out of its server is up. If it has said so before, and another node " +
			"has its networks, that counts as a lost link.",
		What: "{interface} of {node} may have lost its uplink to network {object}", Why: "its bridge status is {status}",
		Advice: "Check the shared adapter of the Virtual I/O Server. To see the status, run on {node}", Command: "entstat -d {interface}"})

	NodeShutIn = declare(Kind{Code: "node_shut_in", Severity: Warning, Class: "node",
		Meaning: "A node can connect to the others, but none of them can connect to it.",
		What:    "no other node can open a connection to {object}",
		Advice:  "Check its firewall, and the listen setting in its node.yaml. To see all paths that fail", Command: "clmgr verify cluster"})

	NoDirectPath = declare(Kind{Code: "no_direct_path", Severity: Warning, Class: "node",
		Meaning: "Two members are both up, but no network connects them directly.",
		What:    "{node} has no direct connection to {object}",
		Why:     "{node} cannot connect to port {port} of {addresses}",
		Advice:  "Check the firewalls, routes and switches between them. To see all paths that fail", Command: "clmgr verify cluster"})

	PathDown = declare(Kind{Code: "path_down", Severity: Warning, Class: "node",
		Meaning: "Two members reach each other on only some of their networks.",
		What:    "{node} does not reach {object} on every network",
		Why:     NoDirectPath.Why,
		Advice:  NoDirectPath.Advice, Command: NoDirectPath.Command})

	PathSlow = declare(Kind{Code: "path_slow", Severity: Warning, Class: "node",
		Meaning: "A round trip between two members takes so long that leases are late.",
		What:    "{node} has a slow connection to {object}",
		Why:     "a round trip from {node} takes {times}",
		Advice:  "Look for traffic that fills the link, such as a backup. To measure all paths", Command: "clmgr verify cluster"})

	GossipBlocked = declare(Kind{Code: "gossip_blocked", Severity: Warning, Class: "node",
		Meaning: "Two members are connected by TCP, but the UDP packets of one do not reach the other.",
		What:    "{node} gets no UDP heartbeats from {object} on network {networks}",
		Why:     "TCP works between them, so a firewall probably drops UDP port {port}",
		Advice:  "Open TCP and UDP port {port} between {node} and {object}, in both directions. Then check again", Command: "clmgr check"})

	FenceDown = declare(Kind{Code: "fence_down", Severity: Warning, Class: "fence_device",
		Meaning: "A fence device has failed its regular check or its last order to switch off, or has reported a running node as off.",
		What:    "the fence device {object} does not answer",
		Advice:  "Repair it soon, because the cluster could not switch off a failed node", Command: "clmgr query fence_device {object}"})
	FenceFalseOff  = FenceDown.variant(Kind{What: "the fence device {object} has reported a running node as off"})
	FenceOffFailed = FenceDown.variant(Kind{What: "the fence device {object} answers, but could not switch a node off",
		Advice: "Repair it, and check that its user may switch the power. This warning ends when it has switched a node off, or " +
			"when you change it with clmgr modify fence_device", Command: "clmgr query fence_device {object}"})

	FenceShared = declare(Kind{Code: "fence_shared", Severity: Warning, Class: "fence_device",
		Meaning: "A fence device would switch the same outlet or machine for two nodes.",
		What:    "the fence device {object} cannot tell two nodes apart",
		Advice:  "Correct it soon, because the cluster does not use it for these nodes", Command: "clmgr -v query fence_device {object}"})

	FenceIdle = declare(Kind{Code: "fence_idle", Severity: Warning, Class: "fence_device",
		Meaning: "A fence device is only a heuristic, and its level has no device for it to guard.",
		What:    "the fence device {object} has no effect",
		Advice:  "Correct its levels, or delete it", Command: "clmgr -v query fence_device {object}"})

	FenceUnfit = declare(Kind{Code: "fence_unfit", Severity: Warning, Class: "fence_device",
		Meaning: "A node cannot run the agent of a fence device, or the agent refuses its parameters.",
		What:    "the fence device {object} is not set up correctly on {node}",
		Advice:  "Correct it soon, because {node} may be unable to switch off a failed node",
		Command: "clmgr -v query fence_device {object}"})
)
