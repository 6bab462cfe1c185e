// Package postgres runs PostgreSQL with standbys. An application names the OCF agent pgsql or pgsqlms, whose
// parameters and time limits apply. But the agents' actions are not run: as root they write where the database's user
// chooses, and they promote and stop a server without regard to its position.
//
// Package copies relies on the holder to commit Stale before its primary confirms a write alone. That is done in
// tracker.go and lead.go. Two more guards assume nothing about the server's settings: a copy is promoted only at the end
// of its WAL and of what was promised (replay.go), and is overwritten only if it has no commit that may be confirmed and
// that the primary lacks (repair.go), or if an operator has discarded that very copy (consent.go).
//
// # Positions
//
// The holder's duty rests on PostgreSQL's settings, which people change. So two guards look only at the WAL. Both can
// only refuse, so neither affects who may hold a group.
//
// A copy of PostgreSQL is current only while its own node and the primary report the same, over one and the same
// connection. The primary's node checks synchronous_standby_names, synchronous_commit and the names of its replicas
// every second.
//
// Before a promotion the node reads its WAL files, and waits until no complete record follows the replayed position.
// That position must also include the promise, an attribute in which the last primary has recorded how far it had
// confirmed: every ten seconds, and its last commit after a planned stop. Only then are the other copies made stale, so
// a refusal leaves the old primary able to go on.
//
// Before an overwrite the node finds where its history leaves the primary's, and counts its commits from there. After an
// ordinary crash there are some, whose clients were still waiting. To tell those apart, the primary's node notes in
// PGDATA.holdfast/tail, four times a second, how far the proven standby has confirmed. It erases that note whenever a
// commit could end without that standby. Commits are given up only if the note exists and lies before the fork, and only
// up to the end of that run of the server. The note reaches the disk once a second, so the copy is set aside first if
// the next primary may have gone back by that second (aside.go).
//
// A primary that is restored by hand stays on its timeline, and soon passes its old position. So its node compares the
// last bytes of WAL that it saw before the restart. If they differ, the primary gets a new lineage, and the other
// copies are kept. A standby that is promoted by hand may take the same timeline number as the next primary, so a copy
// that last ran as a primary starts only if the group goes on from it, or after the comparison.
//
// Numbers cannot decide that comparison once the primary has moved on to a later timeline. So if a copy is or was kept,
// or has run as a primary on a timeline that the cluster did not give it, its node also compares the last two pages of
// WAL that the two should share. That needs the rights of pg_rewind. If they differ or cannot be read, the copy is
// kept, and after its discard it gets a base backup. A kept copy is down while no primary serves, because it would
// connect to the next one unexamined.
//
// A node whose copy is made a primary by hand while nobody holds the group says so in an attribute, also after that
// server's stop. The planner then uses no other copy, until an operator has chosen one or the group has run on that
// one. This only takes candidates away. It counts only beside a report of the node's present life, so a node that is
// down blocks no takeover. While an operator keeps the group offline, the last word of such a node counts too, and
// refuses "online". The cluster does not stop that server, because it may be the only service that clients have.
//
// A start as a standby empties unlogged tables. So a primary that has rows in them stays down after a planned stop, and
// puts its last checkpoint into the log. If its node is the next holder, it starts as a primary on its old timeline.
// That needs the same grant as a promotion, and follows the same Stale. It loses no commit, because another node's
// promotion would have made the copy stale, and each start removes the checkpoint from the log before it writes.
//
// A former primary first recovers in single-user mode, which discards nothing and serves no client. Then pg_rewind
// follows. A base backup is taken if that fails, if the copy is empty or half made, if the primary has removed WAL that
// it needs, or if it has not followed for a minute. A promotion, or the start of a current copy, waits one second for
// each call of restore_command, or 30 s if the copy is not synchronous.
//
// A copy that has only fallen behind is not replaced while the primary refuses its login or its slot. Its report quotes
// the refusal. After two copies that have not led to a connection, each further one waits longer (stuck.go).
//
// A panic in this executor fails its application. The call's result is unknown, a primary's monitor fails, a standby is
// reported as failed, and no copy becomes current. A stop goes on, and succeeds only if a look at the processes does.
//
// The agents pgsql and pgsqlms are not run. At each action they create, append to or chown paths of the database's user
// as root, and they order a promotion before anybody has compared positions.
//
// # A server that runs, but could not serve
//
// A failed login is a refusal unless damage is proven. psql shows only the server's message, which is translated. So
// the node then begins a login of its own, without a password, and reads the error's SQLSTATE and the source file that
// has raised it. One thread of the daemon connects with the IDs of the database's user, and talks only to the
// postmaster. Errors of shared memory, storage and the database's locale are damage, and so is a database's missing
// directory. Shortages are not, because they come from load. Nor is an unknown error.
//
// A server is broken if the damage comes before the authentication, or if each database that is no template has some. A
// broken primary fails its monitor after a second look, if a restart can mend it or a current standby runs. Otherwise
// it runs on as CRITICAL, because its open connections and open files are all that is left. A broken standby is
// restarted, and each standby is looked at before its promotion. Where the local login needs a password, damaged
// catalogues still look like a refusal.
//
// A replay hangs if a complete record waits, no query, pause or restore_command explains that, and the startup process
// and the checkpointer use neither processor nor disk. The standby is restarted after 20 s while a primary serves, and
// after 8 s before a promotion.
//
// The WAL does not bring everything. Each node logs in to each database, at most once in 30 s and to one in 5 s. It
// looks for the libraries of functions and roles, the files of text search, locales, the versions of collations, and
// tablespaces. It loads no library, because that would run its code, so it misses one that is there but does not load.
// A database that refuses the cluster is not examined. A lack keeps moves away from a standby, but not a takeover: most
// of the service is better than none.
//
// Some things are read only at a start: the owner and mode of the directory, the programs, the TLS key, and the
// password that the primary's node will need as a standby. That node tries it against its own server. Only a wrong or
// missing password counts, because the rules need not let a node replicate from itself.
//
// # Files
//
// A position says what a copy was sent, not what it still has. A replay makes a deleted file anew with empty pages, and
// pg_rewind trusts every page that the WAL does not name. So each node audits its running server every ten seconds. It
// logs in to a database only if that database's directories have changed, or after 15 minutes. It looks for:
//
//   - the files that the catalog names, twice, because a DROP may be half done;
//   - on a standby, files that begin with an empty page, although the primary's page is older than the standby's
//     restart point;
//   - the WAL from the last checkpoint's beginning on;
//   - files that the database's user cannot read, which fail both ways of copying.
//
// Each finding has an answer:
//
//   - A standby has not been audited since its start, or lacks what the primary has. It does not become current.
//   - A standby has lost relation files. It is marked unsound and stopped, if the primary has them and has lost none
//     itself. Otherwise the loss is only shown.
//   - A standby has lost WAL. It is restarted, and fetches that again. If the primary no longer has it, the copy is
//     unsound.
//   - A former primary's own recovery fails. It is unsound. The mark is written first, because such a copy can look
//     like one that was shut down.
//   - The primary has lost files. That is shown, and announced in an attribute. A copy that has one of them is kept
//     instead of overwritten.
//   - The primary cannot read a file. No overwrite begins.
//
// An unsound copy is repaired only by a base backup. An overwrite waits for the holder's first audit. A standby is
// stopped for its files at most once in ten minutes, and never without a primary: a damaged copy may take over, because
// the other one is then kept.
//
// A promotion is refused before any Stale if the WAL file is gone in which the replay has ended. After the order to
// promote, nothing proves that no client was admitted, so the old primary stays stale.
//
// The audit misses changed bytes, a lost later segment of a large relation, an emptied file on the primary, and the
// relations of templates. The comparison with the primary needs the rights of pg_rewind.
package postgres
