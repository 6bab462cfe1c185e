// Package breakglass starts and stops a resource group on a node without the cluster, and keeps such a start and the
// daemon mutually exclusive.
//
// Every other start follows a committed proof. A break-glass start has no log, so single ownership rests on the
// operator's confirmation. This package makes that explicit, contradicts it where it can, and keeps the cluster away
// until the group is released.
//
// # Why two nodes still do not hold one group
//
// Let N be the starting node, and O any other.
//
// O may hold it already. The operator has named O as down. Three things can contradict that:
//
//   - O's daemon answers on any of its addresses.
//   - O answers for the service address, which N probes before taking it.
//   - Somebody writes a heartbeat, or the repository voter moves, on the volume, which N watches for the longest expiry
//     that it knows from the definition, the others' Armed facts and their heartbeats.
//
// With two nodes that window is itself a proof by time. N does not vote, because the command holds daemon.lock. The
// repository voter promises nothing, because each promise needs a host, and a host writes. So O has no majority, no
// leader confirms a term, and no grant is given. Whatever O held under its last grant is released at L_soft, or ended
// by its deadman or watchdog before the window ends. This needs an independent deadman in mode "a"; otherwise the
// command says so.
//
// With more nodes, the others can form a majority without any volume. So the operator must name all of them, not only
// the group's: two survivors would elect a leader, and start the group on the next of its nodes to boot. The volume is
// checked again before each step, because the operator may take any time to confirm.
//
// O may take it later. O and the volume are a majority that knows nothing of N's start, and in whose log the group is
// free, or becomes free by a proof that is right about leases. So before its first step N declares the group in its
// heartbeat (Beat.BreakGlass). The declaration is no sign of life, and does not expire. No daemon starts a group that
// another node declares, and a daemon's first start waits up to 2 s to read the volume. This check can only refuse. If
// there is no volume, or O cannot reach it, only the executors'
// own checks remain, and the command says so first.
//
// Somebody may start N's own daemon. It refuses to run, because all that it would do is wrong. Its vote could elect a
// leader that starts the group elsewhere, its boot proof would stop the group, and its deadman could reset the node. A
// watch-only daemon would add a second kind of membership for the rarest state.
//
// A durable mark, written before the first step, names the boot, and is removed once everything is seen stopped. An
// unreadable mark counts as current. One from an earlier boot is void, because the boot ended the group and the daemon
// probes everything anyway. The kernel's daemon.lock keeps daemon and command from running together. The command also
// refuses to run beside a deadman, which would reset the node midway if it were armed.
//
// A node without the cluster may never have learned of another's longer lease. So each node names its lease in its
// heartbeat on the repository volume before it uses it, and break-glass waits for the longest that it reads there. A
// node that cannot write the volume keeps its shorter lease, and status says so. Without a volume, and in a forced
// configuration, only the operator's confirmation covers a lease that this node never heard of.
//
// # What it reads
//
// N's log does not say which of its last entries were committed, so the store is never opened. The daemon keeps the
// applied definition and Armed facts in last-known.json, written at most once a second. The release uses the mark's
// copy of the definition, and writes a tombstone for the last known generation. If the log still places that generation
// here, N reports it released instead of adopting it.
//
// The executors treat the start as proven, so on AIX it overrides a mount guard.
//
// The command exits with 0 on success, 1 if it was refused or failed, and 2 if the node file cannot be used. The audit
// log records each attempt, log/break-glass.debug each step, and break-glass/GROUP.json in the state directory what
// runs.
package breakglass
