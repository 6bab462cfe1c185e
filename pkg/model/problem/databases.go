package problem

// The checks of a verification by which a waiver accepts what the nodes find all the time.
const (
	CheckServiceAnswers = "V1213"
	CheckLikeHolder     = "V1214"
)

// Problems of a database server that runs, and that clients or its next start would meet. Each sentence follows
// "group GROUP on NODE".
var (
	DatabaseBroken = declare(Kind{Code: "database_broken", Severity: Error,
		Meaning: "PostgreSQL runs, but has lost its files or its shared memory, so nobody can log in. It is a warning on a standby.",
		Remedy: "The cluster stops such a primary only if a restart can mend it, or a standby can take over. Otherwise save what the open " +
			"connections can still read, and then bring the standby back or restore a backup. Have a standby copied anew.",
		What:   "can let no client in",
		Advice: "It runs on for its open connections, because no standby could take over. Repair that, bring the standby back, or restore a backup"})
	StandbyBroken = DatabaseBroken.variant(Kind{Severity: Warning, What: "has a standby that can let no client in",
		Advice: "A restart has not helped. Repair that, or stop the server there and move its data directory away, so that it is copied anew"})
	DatabaseFilesLost = DatabaseBroken.variant(Kind{What: "cannot read the {subject}", Why: "nobody can log in to that database",
		Advice: "The server's log names the file. Put it back, or move the group to a standby that has it"})
	StandbyFilesLost = StandbyBroken.variant(Kind{What: "has a standby that cannot read the {subject}",
		Why:    "nobody could log in to that database after a takeover",
		Advice: "Put them back, or stop the server there and move its data directory away, so that it is copied anew"})

	DatabaseLacks = declare(Kind{Code: "database_lacks", Severity: Warning,
		Meaning: "A node lacks a library, a locale, a text search file or a tablespace that PostgreSQL's databases use. Replication does not bring those.",
		Remedy:  "Install or mount it on that node. If nothing uses it, drop what names it, or add a waiver with the command that clmgr check -v shows.",
		What:    "lacks the {subject}",
		Why:     "a database or a role uses it, so logins or statements fail",
		Advice:  "Install or mount it on that node, or drop what uses it"})
	StandbyCannotServe = DatabaseLacks.variant(Kind{What: "has a standby that lacks the {subject}",
		Why: "a database or a role uses it, so logins or statements would fail after a takeover"})

	CollationDiffers = declare(Kind{Code: "collation_differs", Severity: Warning,
		Meaning: "A node has another version of a collation than PostgreSQL's indexes were built with, so queries there can miss rows.",
		What:    "may not have the {subject}",
		Why:     "its C or ICU library has another version than the indexes were built with, so queries there can miss rows",
		Advice:  "Give all nodes the same version. If that is a new one, run REINDEX, and then refresh the version with ALTER DATABASE or ALTER COLLATION"})

	StartHindered = declare(Kind{Code: "start_hindered", Severity: Warning,
		Meaning: "PostgreSQL runs, but could not start again, because a file is missing, or has the wrong owner or mode.",
		What:    "has a server that could not start again",
		Advice:  "Correct that on this node. The server needs no restart"})
	StartHinderedByRights = StartHindered.variant(Kind{Advice: "Run there", Command: "{command}"})

	DatabaseRoleEnds = declare(Kind{Code: "database_role", Severity: Warning,
		Meaning: "The password of PostgreSQL's role for the standbys or the monitor has expired, or will within 14 days.",
		Remedy:  "Give it a later VALID UNTIL with ALTER ROLE, on the primary.",
		What:    "has the role {role}, whose password is valid until {time}",
		Why:     "the standbys or the monitor connect as that role",
		Advice:  "Give it a later VALID UNTIL with ALTER ROLE"})
	DatabaseCertificateExpires = declare(Kind{Code: "database_certificate", Severity: Warning,
		Meaning: "PostgreSQL's certificate on a node has expired, is about to, or lacks a name or the issuer that the primary's has.",
		Remedy:  "Replace it on that node, and reload the server. If no client verifies it, add a waiver with the command that clmgr check -v shows.",
		What:    "has the certificate {file}, which expires at {time}",
		Why:     "clients that verify it cannot connect while that server is the primary",
		Advice:  "Renew it on that node, and reload the server"})
	DatabaseCertificateExpired = DatabaseCertificateExpires.variant(Kind{What: "has the certificate {file}, which expired at {time}",
		Why: DatabaseCertificateExpires.Why})
	DatabaseCertificateEarly = DatabaseCertificateExpires.variant(Kind{What: "has the certificate {file}, which is not valid before {time}",
		Why: DatabaseCertificateExpires.Why, Advice: "Check the clock of that node, and that of the issuer"})
	DatabaseCertificateUnloaded = DatabaseCertificateExpires.variant(Kind{What: "still shows a certificate with the limit {time}",
		Why: "{file} has another, but the server has not read it", Advice: "Reload the server on that node"})
	DatabaseCertificateUnlike = DatabaseCertificateExpires.variant(Kind{What: "has a standby on {node} whose certificate {file} {fault}",
		Why:    "the primary's is, so clients that verify it may not connect after a move or a takeover",
		Advice: "Give both nodes certificates from the same issuer with the service's names, and reload the servers"})

	HostDiffers = SettingsDiffer.variant(Kind{What: "differs from its standby on {node} in what the name {name} in pg_hba.conf stands for",
		Why:    "it matches {here} here and {there} there, so other clients would be let in after a move or a takeover",
		Advice: "Correct /etc/hosts or the name service, so that the name leads to the client's address and back on both nodes"})

	DatabaseReadOnly = declare(Kind{Code: "database_read_only", Severity: Warning,
		Meaning: "PostgreSQL's primary refuses writes, unless a session asks for them.",
		What:    "refuses writes",
		Why:     "default_transaction_read_only is on for the server, or for each of its databases",
		Advice:  "Take that setting out of the configuration on all nodes and reload, or reset it with ALTER DATABASE"})

	PasswordOutdated = ReplicationRefused.variant(Kind{What: "has a replication password that would be refused after the next move or takeover",
		Advice: "Correct the password in the .pgpass of the database's user on that node. The file must have the mode 600"})
	PasswordRefused       = PasswordOutdated.variant(Kind{What: "has a standby whose password the primary does not accept"})
	ReplicationUnanswered = ReplicationRefused.variant(Kind{What: "has a standby whose new connections the primary does not answer",
		Advice: "Check whether the primary hangs, and whether a firewall drops new connections. The cluster restarts a primary that hangs"})
)
