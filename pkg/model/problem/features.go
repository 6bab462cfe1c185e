package problem

// Problems of backups, updates, notifications and clients. No group depends on them.
var (
	BackupFailed = declare(Kind{Code: "backup_failed", Severity: Warning, Class: "backup", Quiet: true,
		Meaning: "The last run of a backup has failed for a node or a group.",
		What:    "backup {object} of {subject} has failed",
		Advice:  "Repair the cause, then run the backup again", Command: "clmgr start backup {object}"})

	BackupOverdue = declare(Kind{Code: "backup_overdue", Severity: Warning, Class: "backup", Quiet: true,
		Meaning: "A backup has no good image that is recent enough.",
		What:    "backup {object} of {subject} is overdue",
		Advice:  BackupFailed.Advice, Command: BackupFailed.Command})

	ImageMissing = declare(Kind{Code: "image_missing", Severity: Warning, Class: "backup", Quiet: true,
		Meaning: "Images that the cluster has made and not deleted are gone from their store.",
		What:    "images of backup {object} of {subject} are missing",
		Advice:  "Check that the store has the right disk or share, and who has removed them. Then run the backup again",
		Command: BackupFailed.Command})

	NewestImageDamaged = declare(Kind{Code: "image_damaged", Severity: Warning, Class: "backup", Quiet: true,
		Meaning: "An image has changed in its store since it was made.",
		What:    "the newest image of backup {object} of {subject} is damaged",
		Why:     "image {object}/{subject}/{number} has changed in its store",
		Advice:  BackupFailed.Advice, Command: BackupFailed.Command})

	BackupAfterFailed = declare(Kind{Code: "backup_after_failed", Severity: Warning, Class: "backup",
		Meaning: "The program that runs after a backup has failed. The image may be good.",
		What:    "the program after backup {object} has failed on node {node}",
		Advice:  "The application may still be paused. Resume it, repair the program, then run the backup again",
		Command: BackupFailed.Command})

	StoreUnreachable = declare(Kind{Code: "store_unreachable", Severity: Warning, Class: "store",
		Meaning: "A backup store, or one of the nodes that keep it, cannot be used.",
		What:    "store {object} cannot be used from node {node}",
		Advice:  "Repair it; the cluster checks it every 30 seconds", Command: "clmgr query image"})
	StorePartUnreachable = StoreUnreachable.variant(Kind{What: "a part of store {object} cannot be used"})

	StoreFull = declare(Kind{Code: "store_full", Severity: Warning, Class: "store",
		Meaning: "A backup store has no room for the next images.",
		What:    "store {object} is full",
		Why:     "{place} has no room for the next backup",
		Advice:  "Make it larger, or delete images with clmgr delete image", Command: "clmgr query image"})

	UpdateFailed = declare(Kind{Code: "update_failed", Severity: Warning, Class: "update", Quiet: true,
		Meaning: "A rolling update has stopped at a step that failed.",
		What:    "the rolling update has failed",
		Advice:  "Repair the cause and run clmgr start update, or give it up with clmgr stop update", Command: "clmgr query update"})

	UpdateRunning = declare(Kind{Code: "update_running", Severity: Info, Class: "update", Quiet: true,
		Meaning: "A rolling update is under way. It stops one node after another, and moves their groups.",
		What:    "a rolling update is under way{where}",
		Advice:  "Wait until it has finished. To see how far it is", Command: "clmgr query update"})

	TurnTaken = declare(Kind{Code: "turn_taken", Severity: Info, Class: "update", Quiet: true,
		Meaning: "A patch run or another job may take one machine out. No other turn or rolling update begins meanwhile.",
		What:    "{owner} has had the turn for the maintenance of {node} since {since}",
		Advice:  "Wait for its end. If that work is over", Command: "clmgr stop turn {node}", Risky: true})

	UpdateStuck = declare(Kind{Code: "update_stuck", Severity: Warning, Class: "update",
		Meaning: "A rolling update has made no progress for a long time.",
		Remedy:  "Run clmgr query update to see what it waits for.",
		What:    "the rolling update seems stuck",
		Advice:  "{advice}", Command: "clmgr query update"})

	NotificationFailing = declare(Kind{Code: "notification_failing", Severity: Warning, Class: "method", Quiet: true,
		Meaning: "The messages of a notification method do not reach their receiver.",
		What:    "notifications of method {object} are not delivered{to}",
		Advice:  "Repair the receiver or the method, then end this warning with a test", Command: "clmgr test method {object}"})
	NotificationRetried = NotificationFailing.variant(Kind{
		Advice: "The messages are sent again. Repair the receiver or the method, then test it", Command: "clmgr test method {object}"})

	AccessExpiring = declare(Kind{Code: "access_expiring", Severity: Warning, Class: "client",
		Meaning: "The access file of a remote client expires soon.",
		Remedy:  "Delete the client with clmgr delete client. If it is still needed, make a new file with clmgr add client.",
		What:    "the access file of client {object} expires on {day}",
		Advice:  "Make a new file with {command} if it is still needed. First delete the client", Command: "clmgr delete client {object}"})

	AccessExpired = declare(Kind{Code: "access_expired", Severity: Warning, Class: "client",
		Meaning: "The access file of a remote client has expired, so the cluster refuses it.",
		Remedy:  AccessExpiring.Remedy,
		What:    "the access file of client {object} expired on {day}",
		Advice:  AccessExpiring.Advice, Command: AccessExpiring.Command})

	RecordsDamaged = declare(Kind{Code: "records_damaged", Severity: Warning, Class: "node",
		Meaning: "A node cannot read its records of backups, updates or the like, and no other node has supplied a copy.",
		What:    "{records} is damaged on {object}, so earlier failures may not be shown",
		Why:     "{file} cannot be read, and no other node has supplied a good copy",
		Advice:  "Start the nodes that are down. If all are up, the records are lost; to accept that, restart the daemon on {object}"})
)
