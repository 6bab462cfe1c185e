package problem

// Problems that the executors of replicated data find. Each sentence follows "group GROUP on NODE".
var (
	CopiesDiffer = declare(Kind{Code: "copies_differ", Severity: Warning,
		Meaning: "A verification of a mirrored disk has found blocks that differ between its copies.",
		What:    "has other data than its copy on {node}",
		Why:     "drbdadm verify has found blocks that differ, so a disk or the network may be faulty",
		Advice:  "Move the group to the node whose disk you trust. To copy those blocks, run on the other one: drbdadm disconnect {object}"})

	WritesStranded = declare(Kind{Code: "writes_stranded", Severity: Error,
		Meaning: "A copy of a database may have confirmed writes that the primary lacks.",
		What:    "may have confirmed writes that the primary lacks",
		Advice:  "Nothing overwrites this copy. Save those writes, as docs/tasks/replicated-data.md describes. To see the copies",
		Command: "clmgr explain {group}"})

	CopySetAside = declare(Kind{Code: "copy_set_aside", Severity: Warning,
		Meaning: "A copy of a database, or files in it, were saved before it was overwritten, because the primary lacked something of them.",
		What:    "has set an earlier copy aside in {path}",
		Why:     "both nodes were down, and its last commits are missing on the primary",
		Advice:  "If you have restored a node from a snapshot, save those commits. Otherwise no client saw them. Then remove that directory"})
	FilesSetAside = CopySetAside.variant(Kind{
		What:   "has moved files from its data directory to {path}",
		Why:    "its copy was overwritten, and the primary lacks these files or has others",
		Advice: "Save what you need outside the data directory. Then remove that directory"})

	ReplicationRefused = declare(Kind{Code: "replication_refused", Severity: Warning,
		Meaning: "PostgreSQL's primary would refuse its standby's next connection.",
		What:    "has a standby that could not connect to the primary again",
		Advice:  "Correct the password in .pgpass on all nodes, or on the primary the role's LOGIN and VALID UNTIL, pg_hba.conf or max_wal_senders"})

	ReplayLags = declare(Kind{Code: "replay_lags", Severity: Warning,
		Meaning: "PostgreSQL's standby receives WAL but is late with its replay, so a takeover would take longer.",
		What:    "has a standby that does not keep up with its replay",
		Why:     "a query holds it up, or it is too slow, so a takeover would take longer",
		Advice:  "End the long queries there, or wait until it has caught up. The cluster restarts a standby whose replay hangs"})
	ReplayHeldByOption = ReplayLags.variant(Kind{Why: "it runs with {option}",
		Advice: "Take that out of the application's start options"})
	ReplayPaused = ReplayLags.variant(Kind{Why: "the replay is paused",
		Advice: "Run there: SELECT pg_wal_replay_resume()"})

	StandbyBehind = declare(Kind{Code: "standby_behind", Severity: Warning,
		Meaning: "An asynchronous standby is far behind, so a takeover would lose confirmed writes.",
		What:    "has a standby that would lose confirmed writes in a takeover",
		Why:     "it lacks more than the last {seconds} s of them",
		Advice:  "Check its network and its disk. The parameter maxlag, in bytes, forbids a takeover by such a standby"})

	DatabaseRecovers = declare(Kind{Code: "database_recovers", Severity: Error,
		Meaning: "PostgreSQL recovers from a crash, or is still starting up, and serves no clients meanwhile.",
		What:    "serves no clients",
		Why:     "it replays its WAL, because one of its processes has crashed",
		Advice:  "Wait for it. The server's log shows the cause and the progress"})

	DatabaseUnasked = declare(Kind{Code: "database_unasked", Severity: Warning,
		Meaning: "PostgreSQL runs, but the cluster cannot log in to check it.",
		What:    "runs, but does not answer the cluster's queries",
		Advice: "Keep a connection free for the database's user, and let it log in locally: by peer in pg_hba.conf, or with a password in its " +
			".pgpass"})
	LoginsHang = DatabaseUnasked.variant(Kind{Severity: Error, What: "lets a new login wait without an answer",
		Advice: "Look for a statement that locks a system catalog or a whole database, such as REINDEX or VACUUM FULL, and wait for it or " +
			"cancel it. Otherwise check the node's load and disks"})
	StandbyLoginsHang = LoginsHang.variant(Kind{Severity: Warning, What: "has a standby that does not answer in time",
		Advice: "Look on the primary for a statement that locks a system catalog, because a standby replays its locks. Otherwise check " +
			"the load and the disks of the standby's node"})

	SlotFailed = declare(Kind{Code: "slot_failed", Severity: Warning,
		Meaning: "PostgreSQL's primary cannot create the slots that keep WAL for its standbys.",
		What:    "cannot create its standbys' replication slots",
		Advice:  "Raise max_replication_slots, or correct the parameter replication_slot_name"})

	SlotsStayBehind = declare(Kind{Code: "slots_stay_behind", Severity: Warning,
		Meaning: "PostgreSQL's standby lacks replication slots of the primary, so their consumers would stop after a move.",
		What:    "has replication slots that {node} lacks",
		Why:     "after a move, the consumers of {slots} cannot go on",
		Advice: "Create physical slots there too. PostgreSQL 17 or later can copy logical ones (sync_replication_slots). Otherwise set the " +
			"consumers up again after a move"})

	SlotsLeftBehind = declare(Kind{Code: "slots_left_behind", Severity: Warning,
		Meaning: "Unused replication slots on PostgreSQL's standby can fill its disk with WAL.",
		What:    "has unused replication slots on {node}",
		Why:     "{slots} can hold WAL there until the disk is full",
		Advice:  "Run on {node}: SELECT pg_drop_replication_slot('{slot}')"})

	StandbyNamesake = declare(Kind{Code: "standby_namesake", Severity: Error,
		Meaning: "Another replica uses the name of the cluster's standby, so it can confirm commits that the standby lacks.",
		What:    "cannot rely on what is confirmed in the name of {node}",
		Advice:  "Give every other replica an application_name of its own in its primary_conninfo, and reload it"})

	SettingsDiffer = declare(Kind{Code: "settings_differ", Severity: Warning,
		Meaning: "PostgreSQL's primary and standby have different settings, which clients would notice after a move.",
		What:    "differs from its standby on {node} in {settings}",
		Why:     "clients would notice that after a move or a takeover",
		Advice: "Make the same change on both nodes, and reload or restart. Put a setting that is meant to differ into an included file named " +
			"local.conf"})

	CommitsHang = declare(Kind{Code: "commits_hang", Severity: Error,
		Meaning: "PostgreSQL's commits wait for a standby that does not confirm them.",
		What:    "confirms no writes",
		Why:     "its commits wait for a standby that does not confirm them (synchronous_standby_names is '{names}')",
		Advice:  "Repair the standby, or what keeps the primary from going on alone. To see all findings", Command: "clmgr check -v"})

	CommitsUnsafe = declare(Kind{Code: "commits_unsafe", Severity: Warning,
		Meaning: "Some or all of PostgreSQL's commits do not wait for the standby, so a takeover can lose them.",
		Remedy:  "Set synchronous_commit to on for the server, each role and each database, and let the clients connect again.",
		What:    "can lose confirmed writes in a takeover",
		Why:     "synchronous_commit is {value}, so commits do not wait for the standby",
		Advice:  "Run there: ALTER SYSTEM SET synchronous_commit = on; then: SELECT pg_reload_conf()"})
	CommitsExempt = CommitsUnsafe.variant(Kind{What: "can lose some confirmed writes in a takeover",
		Why:    "synchronous_commit is off or local for {names}, so those commits do not wait for the standby",
		Advice: "Run there: {statements}"})
	SessionsExempt = CommitsExempt.variant(Kind{
		Why:    "some sessions began while synchronous_commit was off or local for them, and keep that value",
		Advice: "Let the clients connect again. To end the first such session, run there: SELECT pg_terminate_backend({pid})"})

	StandbyOverridden = declare(Kind{Code: "standby_overridden", Severity: Warning,
		Meaning: "The cluster cannot set synchronous_standby_names on PostgreSQL's primary.",
		What:    "cannot choose its synchronous standby",
		Why:     "synchronous_standby_names stays '{names}' after a reload",
		Advice:  "Correct the server's configuration, and take that setting out of its start options. The cluster keeps trying"})

	PositionUnrecorded = declare(Kind{Code: "position_unrecorded", Severity: Warning,
		Meaning: "PostgreSQL's primary cannot write the file that notes which commits its standby has.",
		What:    "cannot note which commits its standby has",
		Advice:  "Repair that file. After a crash, it decides whether this copy may be rewound"})

	NotListening = declare(Kind{Code: "not_listening", Severity: Warning,
		Meaning: "PostgreSQL does not listen on the group's address. It is an error on the primary.",
		What:    "does not listen on {address}",
		Why:     "clients and standbys reach the primary at that address",
		Advice:  "Add that address to listen_addresses there, or set it to '*', and restart that server"})
	PrimaryNotListening = NotListening.variant(Kind{Severity: Error})
	WillNotListen       = NotListening.variant(Kind{What: "would not listen on {address} after its next start",
		Why:    "a new value of listen_addresses waits for a restart",
		Advice: "Add that address to listen_addresses there. If it is listed, the cluster may not set ip_nonlocal_bind on that node, so use '*'"})

	ConfigurationInvalid = declare(Kind{Code: "configuration_invalid", Severity: Warning,
		Meaning: "A configuration file of PostgreSQL has a mistake, so that server could not start again.",
		What:    "cannot load its configuration ({fault})",
		Why:     "that server could not start again, and as the primary it may hold all writes when its standby fails",
		Advice:  "Correct that file"})
	ConfigurationUnread = ConfigurationInvalid.variant(Kind{What: "has a configuration that cannot be read as the user {user}",
		Advice: "Correct that on this node. Until then the cluster uses the settings that it read last"})

	LimitRaised = declare(Kind{Code: "limit_raised", Severity: Warning,
		Meaning: "PostgreSQL runs with a higher limit than is configured, because it cannot start with less than the last primary had.",
		What:    "runs with {limit}, although {configured} is configured",
		Why:     "the server starts as a standby, which cannot have less than the last primary",
		Advice:  "Configure {value}. To lower it instead, suspend the group, stop and start the primary by hand, and resume the group"})

	ConnectionsFull = declare(Kind{Code: "connections_full", Severity: Warning,
		Meaning: "All of PostgreSQL's connections are in use, so it refuses new clients.",
		What:    "refuses new clients",
		Why:     "all of max_connections are in use",
		Advice:  "Close idle connections. Do not let applications connect as a superuser, so that the reserved ones stay free"})

	WALUnarchived = declare(Kind{Code: "wal_unarchived", Severity: Warning,
		Meaning: "PostgreSQL has written WAL that is in no archive, so a restore could not get past that point.",
		What:    "has WAL that no archive has",
		Why:     "the archiver fails, hangs or falls behind",
		Advice:  "Repair the archive. The server's log and pg_stat_archiver say more"})
	WALOwed = WALUnarchived.variant(Kind{What: "has written WAL that no archive has",
		Advice: "Repair the archive; the cluster keeps trying. Or take a new base backup, and then run there: rm -r {directory}"})
)
