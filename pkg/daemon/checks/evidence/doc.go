// Package evidence finds out, without any setting, whether the running groups answer and whether their standbys have
// what they use. The holder describes a group as it runs, and each standby compares itself with that.
//
// What is learned here only raises concerns, which package objection treats as advice. A child process does the looking
// (package drift), no lease waits for it, and a panic stops only this part.
//
// A list of known faults never ends, so "All is well" (docs/reference/all-is-well.md) also needs facts that a node has
// seen (docs/reference/evidence.md). The definition names little of what a service needs. The running service shows the
// rest, so the holder describes it, and each standby compares itself.
//
// # Findings are advice
//
// No cluster manager can know all about somebody else's application, so all that this part finds is a guess. It only
// raises concerns. No lease, vote or proof reads them, so it cannot give a group to a second node. One table,
// pkg/model/objection, says what a finding may do (docs/reference/evidence.md), and the planner and the operator's
// commands ask nothing else. When in doubt, a finding is advice.
//
// A mistake inside an application that we only fail to notice belongs in an assistant (docs/tasks/assistants.md), or
// nowhere. test/arch refuses the names of applications in the daemon. PostgreSQL's executor stays there, because the
// safety of data rests on the order of its steps.
//
// # How the holder knows
//
//   - Disks: the devices of the group's file systems and raw disks.
//   - Users: the users and groups of its processes.
//   - Programs, libraries, modules, keys, certificates: what the processes have mapped, what the start has opened, and
//     what the configuration names.
//   - Places to write: where the application has written on the system's own disks.
//   - Directories: where the application works, and the unit's WorkingDirectory, ReadWritePaths and ReadOnlyPaths.
//   - A reload, with CHECK=: the configuration, a file that it names or a used name in /etc/hosts has changed, and a
//     new process has followed.
//
// A node has missed a reload if something had another content when its newest process began, and another node has
// loaded that change. Without the other node, a program that reloads in place would look the same. The node keeps this
// in accepted-differences.json until it has a newer process, because the other node may be the one that fails. A change
// that the daemon has not seen may be that of a comment, so it counts only if the other node was reloaded within five
// minutes of it.
//
// A file counts as the application's own if a process has written it, or if it belongs to the application's user and
// lies where programs keep their state. Only its change on a standby is a warning, because the application cannot have
// made that.
//
// systemd is asked for its variables every 30 s, and only if a unit's start uses one.
//
// # Telling a fault from a difference
//
// A false alarm does as much harm as a false "All is well", because people then stop reading.
//
//   - Like is compared with like. A right is needed only if the user has it on the holder, and a port must be open only
//     if it is open there.
//   - The standby's own package manager tells damage from an update. It is asked only about files that differ.
//   - Time tells drift from nature (pkg/check/drift). Each node compares a file's change time only with its own clock's
//     time at the last look, so the clocks need not agree. A file that is written again with the same content keeps its
//     time.
//   - A run proves nothing. A broker that starts with an empty database opens its ports too.
//
// Both nodes keep the record of each difference in accepted-differences.json, because either may be the one that is
// left. A standby without that record, of a pair that has one, was installed anew. The ID of a difference is made of
// both digests, so it is the same on both nodes. Differences that exist at an upgrade from a release without these
// checks are accepted. Backup files such as x.bak are skipped.
//
// An acceptance or a waiver carries a mark of the difference: the distance between the sums of both files' line
// digests. It outlasts an edit that both nodes get, and needs no stored state. A later change of the lines' order alone
// keeps the mark. Other marks are made of a code and a topic, never of a sentence.
//
// Of a directory that the configuration names, only certificates, keys, lists and settings count, and none if its key
// names a place for data or for searching. A certificate's date counts only if its private key is in use too, which
// leaves out bundles of authorities.
//
// The digests are keyed with the cluster's UUID. That keeps them from being looked up in a table, but a member can test
// guesses, as with any comparison.
//
// # Scripts
//
// Nobody watches what a stop script or a monitor reads, and on AIX not a start either. There the text stands in, parsed
// by mvdan.cc/sh. It shows the users that a script becomes with their profiles, the directories of its redirections,
// and the scripts that it calls. Each counts only if the holder has it.
//
// A mistake on all nodes is no difference, so each node gives each new text to the script's own shell with `-n`. Only
// `sh`, `dash`, `bash` and the Korn shells are asked. An error behind a final `exit` does not count, and neither does a
// file that is sourced after `su`, whose shell may be another. Only the line's number is shown, because a shell's
// message quotes the text.
//
// AIX does not show who has a port. So a standby runs `ps` every 30 s, and looks for the holder's command lines by
// their digests. One that also runs beside the application on the holder is left out: two of them can evidently share a
// node.
//
// A program that the holder has lost is in no description. Its command line still names it, so each node checks whether
// its own start script does.
//
// Of /etc/services only the lines count whose name or port is in a compared text, that are named after the
// application's user, as Db2's are, or at whose port the group listens. Another program's port does not count, because
// a backup agent may be on one node only.
//
// # The way to the clients
//
// The holder lists the routes in force for packets from each service address: the default route, and those that were
// configured on the address's network. The standby follows its own rules and tables to each destination, and warns if
// it finds no way, another network or another gateway. So the same way may be set up differently. A missing default
// route is also reported for the holder.
//
// # A group's own disks
//
// No comparison finds data on a local disk, because a copy makes both nodes look alike. So the holder reports it, and
// leaves the place out of its description. It is data if
//
//   - a link or a mount on the group's disks leads to files of the application's user, which have changed during this
//     run or are closed to other users. On AIX a link to a file of root's counts too, if only root runs the application
//     and the file changes twice within a minute;
//   - a process has a binary file open to read and write, in two looks. That tells a redo log from a log. Redis's
//     append-only file counts by its name. Among backups and archives the file must also stay unchanged between the
//     looks, because a copy is closed once it is written;
//   - a process writes a binary file of a numbered series, as journals are. Exports and captures have a date instead;
//   - a disk of no group is mounted for writing inside the group's file systems, for 25 s. No takeover would mount it,
//     even with `noauto`. This needs only the mount table, so it also holds on AIX, for one `mount` command in each
//     round.
//
// Logs, caches, temporary files, keys, backups and installed code are told by their names. A disk that a script may
// mount, or that /etc/fstab has with `noauto`, does not count. Nor does another group's, if this group has a
// dependency.
//
// A change on these disks is the same for all nodes, so it is compared with the last start. The holder keeps the rights
// of the working directory and its entries in accepted-differences.json. It warns if the user has lost a right, or if a
// private directory or key was opened. The files that a configuration there names join the description.
//
// A stop destroys a deleted file. One counts if a look has seen it with a name, which spares temporary files, and if it
// has changed twice since, which spares dropped tables and removed WAL. It must be binary or have the name of a
// database, which spares rotated logs. An assistant may know better: Redis never keeps its log open without a name, and
// PostgreSQL empties a table's file before it removes it.
//
// A database runs well with the wrong data. So a standby whose assistant would load other data is a warning even if the
// files have always differed. Redis's assistant reads files, because `CONFIG GET` needs a login and does not say what
// the next start finds.
//
// # Planned moves
//
// Before each stop that belongs to a fallback, the leader asks the holder and the next node for a new look, and plans
// again with the result. A difference then counts at once, because a fallback is due sooner than a warning. Starts,
// proofs and the release of a failed group do not wait for the look.
//
// Warnings do not stop a rolling update that has begun, whose nodes differ on purpose and which moves back after a
// failure, or a node whose state disk is full. A shutdown uses force.
//
// People clean a disk and restart in one line, which is faster than any round. So the leader has the holders look for
// lost data before it accepts a request or a change that stops an application. The planner says which groups would
// stop, so one that must yield its node to another counts too. This look reads all processes, for up to a second. One
// look is enough if nothing is suspect. Otherwise there are up to four, a second apart, because a finding must be seen
// twice and a deleted file must be seen to change. A node that does not answer refuses nothing, because a group must be
// able to leave a disk that hangs.
//
// # Cost
//
// More than 20 groups take turns, so all intervals grow in proportion. A change or a move has only its own groups looked at
// early. Nothing is written to the log unless a concern changes. A
// file is read again only when its inode, size, mode or change time differs. A description travels only when it has
// changed. At most 24 processes of an application are read, every two minutes or when a port opens. For a group with
// storage they are read every 15 s, with at most 200 of its directories. A path of 4,096 bytes or more, or with more
// than 64 components, is not followed.
package evidence
