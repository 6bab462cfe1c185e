package problem

// The checks of the verification whose waivers also accept a risky setting.
const (
	CheckFailsOver       = "V1305"
	CheckConfirmedWrites = "V1223"
	CheckLocksMove       = "V0440"
	CheckExportClients   = "V0441"
)

// Settings that can lose data, or give it away.
var (
	NoFailover = declare(Kind{Code: "no_failover", Severity: Info, Class: "application_monitor",
		Meaning: "A monitor has FAILUREACTION=notify, so its group does not move when the restarts are used up.",
		Remedy:  "Set FAILUREACTION=fallover, or waive " + CheckFailsOver + ".",
		What:    "{of} would not fail over if monitor {object} kept failing",
		Advice:  "To accept that, run {waiver}. To let it move", Command: "clmgr modify application_monitor {object} FAILUREACTION=fallover"})

	Asynchronous = declare(Kind{Code: "asynchronous", Severity: Warning, Class: "application_controller",
		Meaning: "A primary does not wait for a standby, so a takeover can lose confirmed writes.",
		Remedy:  "Set rep_mode:sync, which restarts the database, or waive " + CheckConfirmedWrites + ".",
		What:    "{object} replicates asynchronously, so a takeover can lose confirmed writes",
		Advice:  "To accept that, run {waiver}. To lose none, run this, which restarts the database",
		Command: "clmgr modify application_controller {object} PARAMS+=rep_mode:sync"})

	CopiesInOneRoom = declare(Kind{Code: "copies_in_one_site", Severity: Warning, Class: "site",
		Meaning: "A primary may wait only for a standby in its own site.",
		Remedy:  "Set WRITES_REACH=other_site, or waive " + CheckSiteCopy + ".",
		What:    "all current copies of {of} may be in site {object}",
		Advice:  "To accept that, run {waiver}. To wait for a standby in another site",
		Command: "clmgr modify resource_group {of} WRITES_REACH=other_site"})

	LocksStay = declare(Kind{Code: "nfs_locks_stay", Severity: Warning, Class: "resource_group",
		Meaning: "NFSv4 clients lose their locks when a group moves.",
		Remedy:  "Set NFS_STATE, or waive " + CheckLocksMove + ".",
		What:    "NFSv4 clients lose their locks when {object} moves",
		Advice:  "To accept that, run {waiver}. To keep later locks, run this, which ends the present ones",
		Command: "clmgr modify resource_group {object} NFS_STATE={directory}"})
	LocksCannotMove = LocksStay.variant(Kind{
		Advice: "See docs/tasks/nfs.md for what keeps them. To accept the loss", Command: "{waiver}"})

	ExportOpen = declare(Kind{Code: "export_open", Severity: Warning, Class: "nfs_export",
		Meaning: "An export names no client, so every host may mount it.",
		Remedy:  "Set CLIENTS. For every host, use '*'.",
		What:    "every host may mount {object}, because it names no client",
		Advice:  "Name the hosts or networks, or '*' for every host", Command: "clmgr modify nfs_export {object} CLIENTS=HOST,..."})
)
