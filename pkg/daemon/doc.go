// Package daemon is the daemon: one event loop and the wiring around it. It observes, turns its observations into facts,
// lets package scheduler decide on the newest committed state, acts on its own node with executors, and reports.
//
// The loop makes no decision that package scheduler, state or lease could make, and never blocks: commits, executors,
// fence devices and probes run in other goroutines and report back as events. The agent guarantees that it starts
// nothing without a grant that lists it, feeds the deadman only while it makes progress, and stops everything that it
// may no longer hold.
//
// # An idle node
//
// An idle process pays mainly for waking up, so periodic work is batched.
//
//   - Chores wake on the same tick (sleep.Tick).
//   - Raft's heartbeats leave together, at 0.36 of the heartbeat timeout. Raft's leader lease is the whole timeout,
//     because no node lease depends on it. An empty append announces each commit at once, so the commit timeout can be
//     long.
//   - Each grant says when to ask again. That can only bring a request forward, and the deadman still draws the nonce
//     and t_req, so the lease's argument is untouched. The leader waits briefly for all requests, closes the list, and
//     only then begins the round. Urgent requests are served at once. A round asks a majority, in turns, and the other
//     voters only if an answer is late.
//   - The Go runtime's monitor thread gets a timer slack of 10 ms (cmd/clstrmgrd/slack_linux.go), which children do not
//     inherit. The deadman's gets no slack, because a delayed monitor thread could hold a lock that the real-time
//     thread needs.
//
// With GOMAXPROCS=1 a disk write would hold up everything, and rarer heartbeats would weaken detection.
//
// An idle node must not wear out its disk either. These writes are left:
//
//   - An empty entry, within a second of a command. It is the stamp of how far the log is committed.
//   - An empty entry, every second while a store stalls, or the majority is silent. It shows whether the leader can
//     still commit.
//   - An empty entry, every 12 s. It shows a restored store, and a disk that reads but does not write.
//   - The marks of the repository volume, with each such entry. They show a restored volume.
//   - A sign of life for the record, every 10 s on the leader. It says when a power cut of all nodes began.
//
// To notice a disk that hangs, each member reads one block of its log directly every second, and writes no bytes, which
// waits for a frozen file system. That needs Linux with ext4, XFS or F2FS. Elsewhere a read may come from memory, so
// the member makes a test write instead.
//
// # Time limits while disks stall
//
// When a monitor, probe, start or stop has used half of its time limit, or 2 s, the node writes and reads 4 KiB on the
// disks that it depends on. The time until they answer is not counted. On AIX this test only writes. Before a monitor
// counts as failed, the group's own disks are tested too, including raw disks and volume groups.
//
// On Linux the daemon locks itself in memory, so that it needs no disk to run. Without CAP_IPC_LOCK, as in some
// containers, it logs that it cannot.
//
// # Preparing before the proof
//
// While a death is being proven or a deadman armed, candidate nodes probe whether the service addresses are free
// (executor.Preparer), which saves that time later. A probe changes nothing and needs no lease. Its result counts once,
// for half a second, and only if nobody answered. IPv6 is left out, because two nodes that solicit one address take
// each other for its holder.
//
// # Records of actions are not synced
//
// They must outlive the daemon, not the machine: after a boot nothing that they name runs. Syncing them would let a
// hung root disk block a stop. Tombstones must survive a boot, and are synced.
//
// # Waiting before a healthy service is stopped
//
// The waits in docs/reference/healthy-services.md do not use the time of day, so setting the clock changes none of
// them. A new leader begins them anew.
//
// A node checks its readiness again when its cluster services start. If that check takes longer than the tolerance, its
// result comes too late to prevent a fallback.
//
// A restarted daemon waits for no application, and takes up a release that was under way. If it reaches no other node,
// it still knows its groups, and acts as in any other cut. The exception is a cut in the very moment of a decision. The
// daemon then cannot prove that it knows all that runs, and the node is reset.
//
// A cause that comes and goes counts if it holds for more than four fifths of the time. A profile without a tolerance
// waits for Silence.
//
// # Priority
//
// The daemon runs at nice -10, from Nice= in its unit or "mkssys -E" on AIX. The repository voter and the helper that
// tests disks inherit that. host.Start and host.DropPriority give the usual priority to applications, scripts, agents
// and clworker. Linux compares nice values only within one scheduling group, so another service with a CPUWeight= or an
// autogroup of its own still gets its share.
//
// # No helper process for children
//
// A thread that starts a program from a stalled disk waits in vfork, and the next garbage collection waits for that
// thread, unless the runtime knows that it is in a system call. host.Start tells it so; on AIX, Go uses a plain fork.
// The children stay the daemon's own, so cgroups, exit statuses and adoption need no second process. The unit has no
// LimitMEMLOCK=: root does not need it, and applications would inherit it.
//
// # A check that waits behind clients
//
// A move breaks every connection, and the same clients then fill the next node. So silence counts as unknown while the
// server sends data to clients. Handshakes and instant refusals do not count, because a proxy whose backends all hang
// still sends those. The data may come from another backend, so a condition that passes elsewhere is excused for 20 s
// only. Load may thus cost two moves. A prompt error is put down to load only while the server sends data.
//
// Where that cannot be seen, the pattern shows it: the condition failed here and passed soon after the group left, then
// failed on another node, and now fails here again soon after the group's return. One move proves too little, because
// two nodes may hang in turn. The holder decides this (pkg/daemon/groups/conditions/load.go), because the log does not know
// whether a port was closed or silent. A restarted daemon learns it anew.
//
// # A stop that hangs
//
// A unit may allow a quarter of an hour for its stop, so that a database can write its buffers. A deadlocked one would
// use all of it. So an application that a monitor has found failed is killed after 20 s without progress. Progress is
// any I/O to storage, a thread that waits for a disk, 1% of a CPU, or 1 MiB through other descriptors. The kill costs a
// crash recovery and no confirmed write. It spares the stop's own commands, which still decide the result. A healthy
// application, one that spins, and a replicated database keep their whole limit.
//
// At the limit, all processes are killed. A unit without processes of its own fails instead, because what it controls
// may still run.
//
// # Failures that need no operator
//
// docs/reference/failure-modes.md lists those that need one.
//
//   - The leader dies. The others elect a new one. Only its own groups move.
//   - The others answer the leader, but nothing is committed. After 1.75 s the leader asks another node to lead.
//   - A node crashes while a command asks it. The command may fail, and says that the connection was lost.
//   - The records of backups, updates or notifications are damaged. The node sets the file aside, and gets a copy from
//     another node.
//   - The state disk gets another device number. That does no harm, because the node knows the disk's UUID.
//   - An application prints without end. Its output file is cut.
//   - Another program has an application's name, or the number in its old pid file. It is not taken for the
//     application.
//   - A volume group was extended on another node. The new disk is found at the takeover.
//
// A firewall that drops only UDP is reported after about 25 s with two nodes, and 4 s later for each further node.
package daemon
