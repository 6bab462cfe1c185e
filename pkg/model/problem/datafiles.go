package problem

// Problems of the files in a copy of a database.
var (
	FilesLost = declare(Kind{Code: "files_lost", Severity: Error,
		Meaning: "PostgreSQL's primary lacks files of tables, indexes or databases that its catalog names.",
		What:    "has lost files of its database",
		Why:     "{directory} lacks {files}",
		Advice: "Move the group to a standby that has them. Otherwise take the rows from a kept copy or a backup, and drop or " +
			"reindex what is damaged. To see the copies",
		Command: "clmgr explain {group}"})

	StandbyLacksFiles = declare(Kind{Code: "standby_files_lost", Severity: Warning,
		Meaning: "PostgreSQL's standby has lost files of its data or its WAL. The cluster repairs it if the primary can supply them.",
		What:    "has a standby that has lost files of its database",
		Why:     "in {directory}, these are missing or emptied: {files}",
		Advice:  "If this lasts and the primary has the files, stop the standby with pg_ctl and move {directory} away, so that it is copied anew"})
	StandbyWALLost = StandbyLacksFiles.variant(Kind{What: "has a standby that has lost WAL, and may be unable to take over",
		Why: "{directory}/pg_wal lacks the file that ends in {file}"})

	WALLost = declare(Kind{Code: "wal_lost", Severity: Warning,
		Meaning: "PostgreSQL's primary lacks WAL files that it would need after a crash.",
		What:    "has lost WAL, so this copy could not recover from a crash",
		Why:     "{directory}/pg_wal lacks the file that ends in {file}",
		Advice:  "Run there: SELECT pg_switch_wal(); CHECKPOINT"})

	FileUnreadable = declare(Kind{Code: "file_unreadable", Severity: Warning,
		Meaning: "PostgreSQL's data directory has a file that the database's user cannot read, which fails pg_rewind and base backups.",
		What:    "has a file that keeps other nodes from copying its database",
		Why:     "the user {user} cannot read {path}",
		Advice:  "On that node, move {path} out of the data directory, or give it to the user {user}"})
)
