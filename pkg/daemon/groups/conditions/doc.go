// Package conditions checks the conditions of this node's groups, and keeps the log informed of the results. It decides
// nothing: the leader bars a node while a condition fails there.
//
// # When a group moves
//
// A condition bars a node only while it fails there, and leaves no failure record. A running group moves only to a node
// that fails a strict subset of the conditions that its own node fails. So a condition that fails everywhere does not
// disable the others, and a group cannot go back and forth between nodes that fail different ones. The move is an
// ordinary release and start, so a wrong report can cost a move, but cannot give a group to two nodes.
//
// These rules prevent needless moves:
//
//   - After a restart of the daemon or a change of the condition, one failed check never moves a running group. The
//     daemon's own start may have disturbed that check.
//   - A script that fails while the node or its disks stall is repeated before it counts.
//   - On the group's own node, one good check of a process is enough to pass again. If all nodes restart the process
//     together, the group must not leave only because another node has recovered first.
//   - While a condition fails on all nodes, the group does not fall back, and does not leave a group that it should
//     stay apart from.
//   - A group does not leave for a condition that is not required, if that would stop a group that it stops after. Nor
//     does it leave while a group that it starts after is offline.
//
// A group leaves at once when a process ends. For a script, a port or a URL it first waits a little more than one
// interval, and for a ping one and a half, to see whether the other node is about to fail too. The move avoids a node
// where the application has failed within FAILURE_WINDOW. A node reports the first ten recoveries of a flapping
// condition at once, and then one every 30 s; it never delays a failure. Once an address has answered a ping, ARP does
// not count for it until the daemon restarts. AIX finds processes with `ps`, and notices an end within 0.1 s, or 5 s
// for a zombie.
//
// When a condition passes again, the group follows its fallback policy, even if `clmgr move` had placed it on the node
// that it left.
//
// The trial before a change refuses only what it knows. A node that does not answer, or a check that takes more than
// 10 s, causes no refusal. A node that has not reported a condition for two intervals and 5 s gives the warning
// condition_unknown. A required script that is missing or unsafe, or exits with 126 or 127, gives condition_unchecked,
// because it does not pick a node on purpose.
//
// A detached script runs by keepalived's rules: PATH includes /usr/local/sbin and /usr/local/bin, HOME is not set, and
// /bin/sh runs a script without a #! line. The later output of what it starts is discarded. At the time limit, a daemon
// that has left the script's process group is spared.
//
// A process that gets its name long after its start, as by exec in a script, may be found late. Among 2,000 processes
// that takes up to two minutes.
package conditions
