// Package repodisk manages the repository volume. It keeps this node's voter process running, and exchanges heartbeats
// and mail with the other nodes over the volume. On the leader it also maintains the volume's list of members, puts
// a spare volume to use when the one in use is lost, and renews one that has gone back to an older state.
//
// docs/design/safety.md says why two nodes and a volume are safe. Package repository has the volume's layout and
// protocol, and package voter the process that votes.
//
// # The isolated node
//
// A node that no network reaches, but whose heartbeat on the volume continues, is isolated. Without a lease it would be
// reset at L_hard, even in the middle of a slow stop. So lease requests, grants and release reports also travel through
// the volume's mailbox.
//
//  1. Each daemon writes a heartbeat with its incarnation, boot, life, groups, networks and the term that it leads, but
//     only while its loop makes progress, so that a hung daemon is lost.
//  2. When a node has been isolated for half of Silence, the leader commits NodeLost, so that it gets no more groups.
//     The leader neither fences it nor proves it dead, unless it takes no grant for L_hard, or its heartbeat stops.
//     Only a completed read shows that: it must begin Silence after the last change was seen, or 1.5 times Silence if
//     the heartbeat has outlasted the networks. So neither a short pause of the node nor a slow read causes a fence
//     order. A power switch that says "off" counts at once, and a volume that hangs or is gone is waited for until 3 s
//     after its last read.
//  3. The node mails its deadman's requests to whoever claims on the volume to lead. Each grant lists what the log
//     gives the node, for stopping only.
//  4. While the node tolerates the cut, such a grant only renews its lease, and its groups keep running.
//  5. Then it stops its groups, however long that takes, writes their tombstones, reports by mail, and disarms. The
//     leader commits the reports, and the groups start elsewhere. The node later returns as the same incarnation.
//
// Why this cannot give two owners. Heartbeats and mail free nothing. As always, only a committed release or a proof
// does.
//
//   - A grant by mail is a grant. The request carries the deadman's nonce and t_req. The leader's round begins after it
//     has read the mail, hence after t_req. The same code that serves the network then reads the state under the
//     ledger's lock, refuses a doomed node, and notes the grant. The deadman accepts it only for an open nonce, and
//     counts from its t_req. So t0 is not before any granted t_req, whichever way the grant took, and the proof by time
//     stands.
//   - The mailbox may delay, repeat and reorder. A late grant ends no later for it, and a leftover one has a used
//     nonce. A request that is read twice, or by a later leader, yields a grant that nobody takes, which can only delay
//     a proof. Mail is no sign of life. Only a changed heartbeat is one, for the boot and life that it names, and it is
//     dated to the previous poll, the earliest time at which it can have been written.
//   - It allows less. It starts nothing, and is given only while the log calls the node silent, when nothing new is
//     placed there. The node may stop groups before applying the grant's index, because stopping needs no permission.
//     It does not hand over a group that it acquired after that grant.
//   - It covers a node that keeps running. The leader need not tell a node that tolerates the cut from one that stops
//     slowly: the grant is in its ledger either way. The node keeps the list of its last grant by network
//     (Grant.RenewsOnly). Those groups are still its own in the log, because only its release or a proof takes them,
//     and a proof by time counts from the last grant by mail. When those grants end, the lease runs out as usual.
//   - A release by mail is a promise too. The tombstone precedes the report (A7). The report names incarnation, group
//     and generation, and Apply takes it only if all match (A9), so mail from an earlier life is refused.
//   - A group that the node never received is returned likewise. The log may give it one between the cut and its
//     detection. The node learns of it from the grant, sees it stopped, writes the tombstone and reports. None of its
//     daemons has started that generation: a daemon starts only what it has applied, and only a daemon whose state was
//     once as new as a grant returns groups in this way. If a node that has not armed does not do so within one lease,
//     the leader stops waiting. Apply takes that proof only while no Armed is in the log, and no daemon starts a group
//     before it is. A log that may have forgotten one keeps the node unaccounted for, and then no such proof is proposed.
//   - A deposed leader that still reads mail cannot confirm its term, so it grants nothing. Leads in a heartbeat only
//     says whom to write to.
//   - Waiting frees nothing. The leader only refrains from fencing and proving, and cancels an order under way.
//   - Poison frees nothing. This message tells a proven-dead incarnation that still claims a freed group to reset. It
//     names incarnation, boot and life, because the next boot will read it too. A node that has seen that nothing runs
//     on it ignores it.
//   - What is outside the lease stays outside. UNMANAGED groups are in no list: they keep running, and the node is left
//     alone while its heartbeat continues. A group that was managed again without the node's knowledge is listed, but
//     the node does not touch it. Only fencing, a boot proof or the operator frees it, or the node's own release after
//     it has heard. That node's deadman may be disarmed, and nothing here assumes otherwise: grants by mail only delay
//     proofs, and Armed never travels by mail.
//
// All members share the volume's key, so a lying member could forge mail. Members trust each other here as they do in
// the log. The maximum age A must cover two polls, a round and the accesses, which sets the polling interval.
//
// An operator's placement on an isolated node ends when the node hands the group over, or the group would move back
// when the cut heals. If only the way to the node is cut, its lease may end while it is still heard. So the leader
// holds a mailed report until the log calls the node silent, for at most twice Silence. Committing a release later
// frees nothing sooner.
//
// After a crash, the last heartbeat on the volume may be up to one raft heartbeat newer than the last message. For that
// long a dead node counts as isolated, and nothing is committed.
//
// # Which node goes on
//
// The voter's host wins a split, so the voter moves to the node that should win. The choice of host does not affect
// safety.
//
// A node that has not heard the other for Silence says so in its heartbeat. Both then probe their targets, and write
// for each network "reached", "missed", "asking", or nothing if no target answered in the 7 s before the cut. A network
// counts only if both nodes report on it. Otherwise a gateway that never answers would make a dead port look like a
// general outage, and the holder would keep its groups for good. A daemon that has started in the cut knows of no
// earlier answer. It writes "missed" where it gets none while the other node writes "reached".
//
// The function rule in split.go is a pure function of the two heartbeats. The patience is the tolerance T plus 1.5 s
// for connections to return, or 0 without a tolerance.
//
// A node without a majority keeps its groups for a time that depends on the case:
//
//   - One node has lost all links, or cannot write its log. The vote goes to the other, and the first keeps its groups for the patience.
//   - One node reaches targets on more networks. The vote goes to it, and it keeps its groups for 2 min while the vote
//     moves. The other keeps them for the patience.
//   - Neither reaches the targets, or neither has a link. The vote goes to the only node with groups, or else stays.
//     The time is 2 min.
//   - Both reach the targets. The vote moves in the same way. The time is 2 min for the only node with groups, or else
//     the patience, and at least L_soft.
//   - No network counts. The vote stays, but returns to the only node with groups if a
//     restart there has let it go. The time is the patience.
//   - More than two nodes vote. The time is the patience.
//
// In every case it keeps them for 2 min if no other node was ready for any of them before the cut, unless the leader
// has booted since. A node that holds groups also reports a cut after 0.4 T without a grant, because a firewall may
// block the vote but not the heartbeats.
//
// A holder that has used a third of its lease keeps the vote for up to 2 s more, to renew it first. A node that gets
// the vote while the way to the leader is slow stands for election. If it lacks entries, the voter stands at once, and
// passes the log and the lead on to it. A leader that sees a later term on the volume uses the mail like any other
// node.
//
// If the patience ends while handing over is useless, because no node leads or neither reaches the targets, it restarts
// when that changes. After a blackout ports return one by one, and the last must not cause a failover.
//
// The node asks by mail at once. If it waited for T, only 0.4 s of its lease would remain for TCP to recover or mail to
// go round. And in a blackout one side's groups would stop although no client reaches the other side either. The two
// minutes are a limit because such a node gets no log: it obeys no command, and a restarted daemon adopts nothing.
//
// If the host crashes, the survivor claims after one missed heartbeat, which is about when three nodes would begin
// their election. As soon as its voter runs, it stands for election, or asks the voter again if it stands already. So
// it leads before the other node counts as lost. The proof by time counts from the claim, so this shortens takeovers
// with and without fencing.
//
// # The list of members
//
// The volume's list of members follows the cluster. The leader compares it when its term begins, when members change,
// and once a minute. Safety does not depend on it: a missing node merely cannot claim. A rebuilt leader without a slot
// has the other node write the list. Orders of an older term are refused.
//
// # Replacing a volume
//
// Two volumes are two servers. During a replacement both vote, each with its own process, lock, high-water marks and
// area. A voter's certificate names its server id, so a connection to one never carries the other's answers. Otherwise
// a leader could count as stored on the new disk what only the old one has.
//
// The new volume is formatted, receives the log without a vote, and votes once it has caught up. Only then is the old
// one removed. Its process runs until that is committed, even across a restart, because each node remembers all
// formatted volumes. With both nodes and the old volume present, each step survives one failure: 2 of 3, 3 of 4, 2 of
// 3. With the old volume lost, none is survived, but the two nodes can commit each step.
//
// A replaced volume that returns has no vote. Its server id contains the volume's UUID, and is no longer in the
// configuration. No process opens it. Configurations change one server at a time, with the new vote first. So a stale
// node and the old volume lack entries that a majority of their configuration has stored, and cannot win.
//
// "clmgr format repository" needs both nodes, because the key is sealed to them. One volume is formatted at a time, a
// repeated request gets the first answer, and nothing is destroyed unless the leader's term is confirmed. Only
// formatting sets a volume's id: a definition with another id is refused, and one without keeps it. "clmgr replace
// repository" checks that every node reaches the new volume, waits for its vote, and removes the old one.
//
// # Spare volumes
//
// Formatted volumes that are not in use are spares (REPOSITORY_BACKUPS). When no node can use the active volume for
// REPOSITORY_LOSS_TIME, the first spare in the definition that all nodes can use replaces it, unless
// REPOSITORY_AUTO_REPLACE=false. No group moves. By default a hanging volume gets three minutes, which outlasts an
// array's controller failover. The time restarts after a stall of 10 s or more, so that the voter can start.
//
// The leader decides. It asks each node that is not proven dead how long it has been unable to use the volume, and
// whether it finds the right id and its own slot on each spare. A node can use the volume if its voter process hosts it
// or sees a host; a process that has only just started does not count, or a read-only volume would never be replaced.
// leader.VolumeLost requires that throughout that time the voter gave the leader no answer and no node could use the
// volume, that every node has just answered, and that none is silent. Apply accepts ReplaceVolume in its leader's term
// if the old volume is still active, the new one still a spare, and the settings allow it. It marks the old one as
// lost, also in staged changes.
//
// Why two nodes still cannot hold one group. The entry changes only the definition, and an ordinary replacement does
// the rest. A wrong decision costs a working volume, but cannot create a second majority:
//
//   - The entry needs a majority without the volume. A leader that has lost its majority cannot commit it, and a
//     deposed one is refused by its term.
//   - The old disk may return. Its server knows at most {A, B, old}, where any majority needs A or B. Both took part in
//     committing {A, B, old, new}, because with the old volume silent that takes A, B and the new one. So its partner
//     either has an entry that it lacks, or counts the two of them as two of four.
//   - Nothing reuses it by accident. An old file, a staged change or a reordered list does not remove the flag Lost;
//     only "clmgr format repository" or "clmgr replace repository" does. So n volumes allow at most n - 1 automatic
//     replacements, and none goes back and forth.
//
// A lone node cannot replace the volume. It cannot know whether the other node is dead or continues with a volume that
// only this node has lost. If it could give a spare a vote by itself, the other node could be doing the same with the
// old volume. With one vote of three it commits nothing, and releases its groups at L_soft. The cluster resumes when
// the other node or the volume returns, or by a forced configuration.
//
// Nothing is replaced while a node is silent and not proven dead. That would be safe, but the volume may be the only
// way to that node. Until the new volume votes, no node failure is survived. For one commit afterwards the new volume
// is needed too, as three of four, so it gets its vote only if it answered in the last second.
//
// Spares' lists of members follow the cluster, and an unusable spare raises repository_backup_down. The check only
// reads, so a read-only spare is found out when it never comes to vote. The next spare then replaces it, and the old
// volume keeps its vote until then.
//
// # Renewing a restored volume
//
// A volume that has gone back is formatted anew. A node that has seen an older state raises volume_restored. It waits
// for a quarter of REPOSITORY_LOSS_TIME, so that the restore can finish, and then asks the leader (renew.go):
//
//  1. Every node opens the device. It needs a header that a member has signed, with a key for this node, and all must
//     find the same id. That is the id in use, an ancestor of it, or a successor that was never claimed, which an
//     interrupted renewal leaves. A renewed id keeps the first half of the old one, has 46 new random bits, and counts
//     the renewals.
//  2. Every node stops its voter and its heartbeat, and waits until its machine's locks on the volume are free.
//  3. The leader has its term confirmed, which the nodes now do without the volume.
//  4. It checks that both format blocks still have the id that was found, formats the device, and commits the new id.
//     repository_renewed says so, and the new voter replaces the old one as a spare would.
//
// Why two nodes still cannot hold one group. No high-water mark is ever lowered, so a host still never claims a volume
// that it knows to be old. The old voter only falls silent for good, like a lost disk. The new one is another server,
// has promised nothing, and gets its vote by a committed change. A late write under the old id is never believed,
// because each block names its volume. test/cluster/restoredvolume_test.go checks that a lone node gets no majority
// from an old volume.
//
// There is no renewal while a node is away or runs a daemon that cannot leave the volume, if REPOSITORY_AUTO_REPLACE is
// false, or after three renewals within a day, which suggest a disk that loses writes. If both nodes go back to before
// a renewal and the disk does not, its id is newer than theirs. It may then be the only one to know some decisions, so
// it is left to the administrator.
//
// A node that goes back without the disk needs no renewal: its high-water marks are only lower, and it continues from
// the numbers on the volume.
//
// # Faults that need no operator
//
// The cluster handles these by itself:
//
//   - The host dies, or loses the disk. The other node becomes host.
//   - The host loses all its cables. The other node becomes host and takes the groups, if it writes to the disk and has
//     lost fewer networks. With a direct cable, the host stays.
//   - An isolated node dies, or loses the disk too. It is silent, then dead.
//   - An isolated node's daemon restarts. It gets no log, so its groups move, or it is declared dead.
//   - An isolated node is confirmed as down by mistake. The disk tells it to reset at once.
//   - A block is damaged. It is written again, or its copy is used. If both are damaged, the disk is lost.
//   - The volume is full. The voter makes room, or ends.
//   - A rebuilt node joins again. It gets a new slot on the disk.
//
// Each node must read and write the disk, and see the other's heartbeat there. After 5 s without that, "clmgr check"
// says "In progress", and 10 s later it warns (quorum_risk).
//
// # Known gaps
//
// If an area fills with records that are all still needed, no voter can start on that volume. This was seen only at 8
// MiB, which only the lab allows. If a leader is deposed while it formats a device, and its successor formats the same
// one, the volume's id may differ from the definition's. The volume is then not used.
//
// # Timeouts and intervals
//
// Lease requests go by mail after renew + silence/2 without a grant. Heartbeats on the volume come every 1 s and are
// valid for silence. While a node is suspect (silent for silence/3), and for silence afterwards, they come every
// silence/3, at most T_host/4. The volume is polled every 1 s, and every 100 ms (at most A/5) while a node is suspect.
// Spares are checked every minute, and every 3 s while the active volume is lost. An isolated node's facts other than
// group reports do not travel by mail.
package repodisk
