// Package recovery protects what a cluster must not forget. It lets a member that was restored from a snapshot catch
// up, reports the decisions that such members have lost, shuts out nodes that a forced configuration has left behind,
// and forces a configuration when the majority is lost for good.
//
// docs/design/safety.md has the argument for both restored snapshots and forced configurations. Package era says which
// voters count, and package state what a new era waits for.
//
// # A starting member defers to one that knows more
//
// A voter whose store was restored from an image may vote twice in one term, or lose what it acknowledged. Before a
// daemon gives a member a vote, an acknowledgement or a term confirmation, it therefore asks what that member knows. It
// asks all members before opening the log, for 200 ms or until a leader answers, and the rest before their first
// message. That only drops messages, which raft tolerates.
//
// A starting member asks the others how far their logs go. It neither stands nor votes for a log that is behind that of
// a member which still answers. So no decision is lost while somebody who knows it is there. The wait ends after ten
// election timeouts, because that member may be unable to win. After a boot the repository voter gets two host timeouts
// to begin answering, because only it knows more if both nodes were restored. Safety does not rest on this rule. The
// code is in ahead.go.
//
// # Two histories never merge
//
// Two logs that have parted are in different eras, so raft sees where they differ. Each message of a leader is compared
// with what the receiver knows to be committed (pkg/quorum/consensus/parted.go). To know that after a boot, the leader's empty
// entries carry its commit index. A leader's snapshot is compared by its history of events.
//
// At a contradiction the member takes no more entries and casts no vote. It stores its state in lost.json, and stops
// its groups by the definition that started them. Then it moves its log to raft.aside, and goes on with an empty one
// under the same id. Once it has caught up, it commits Forgotten: the lost decisions for "clmgr check", the highest
// generation, and the copies that were current. It keeps a lost definition as a snapshot. The repository voter empties
// its records, and leaves the report to its host.
//
// If a stop has failed, and the cluster's definition lacks one of that group's resources, the node resets instead of
// giving its account (pkg/daemon/groups/leftover.go). Nothing else could stop that resource, and the definition may know
// its service under another name. If its deadman only raises events, starts wait until an administrator has rebooted
// it. For the same reason an account by mail carries a digest of its groups' resources, and the leader ignores it if
// its own definition gives another one.
//
// # Evidence of a restore, for replicated data
//
// The log of a new era may call a copy current that a forgotten Stale had left behind. Waiting for every node would
// keep the database down after each loss of power that one node does not survive. So the copies wait only on evidence
// that a voter was restored:
//
//   - another log has a start of that voter which its store lacks;
//   - its store lacks more than 16 entries, or those of 11 s, that were written while its node was present. For this an
//     idle leader writes an empty entry every 12 s;
//   - its directory is a copy, or the log's file was changed after its last write.
//
// Then no copy is promoted until every node of the group has given its account, or an operator has named the source. A
// holder that has served all along waits for nobody. A node that has parted reports before it gives its account or
// touches its copy. It does not report as current the copy of a node that has booted into the other history without
// such a report, because that copy may have gone back with its machine. Afterwards only a copy that is current in both
// histories stays so. If there is none, or the holder's is not one of them, the others are kept
// (pkg/core/state/copies/restored.go). The guards on the WAL (package postgres) apply as always.
//
// A restored node's own copy may have gone back by less than those guards can see. So if it is the only restored node,
// and does not run the group, its account takes its copy out of the current ones. The last current copy stays, and so
// does that of an asynchronous primary. The leader may have committed Cold before it heard of the restore. So a
// restored standby also gives its copy up by itself, before its account.
//
// # What a forced configuration changes
//
// With "clmgr confirm quorum_lost" one node continues. In one write, in a new term with its own vote, its log gets
// NewEpoch, the definition without a lost volume's id, a history line with the operator's name and words, and a
// configuration with this node as the only voter. A crash leaves all of that or nothing. raft.RecoverCluster is not
// used, because it would leave a moment in which the new configuration exists and the state machine has not heard of
// it. Every entry on this disk now counts as committed, so nothing acknowledged that is stored here is lost. What only
// the dead have stored is lost, and the prompt says so.
//
// Afterwards:
//
//   - the named nodes are dead by the operator's proof, and their groups are free;
//   - every other node, including this one, counts as holding all its groups under unknown timings (Forced). Neither
//     time nor a missing Armed frees them, only the node's report in the new epoch, fencing, its next boot or "confirm
//     node_down";
//   - new generations are above any that the old epoch can have given.
//
// # Why a forced configuration gives no group two holders
//
// The usual argument needs two majorities to share a voter, so that no older leader granted anything after t0. The old
// and the new configuration need not share one, so each consequence gets another support:
//
//  1. Nodes that are not named. An old leader may still be granting them, so time never frees their groups. A new boot
//     does, with everything seen stopped, under the new leader's nonce. They can reach that leader only after joining
//     the new epoch, and so after leaving the old epoch (5).
//  2. Named nodes are freed by the operator, exactly as by "confirm node_down", after the checks below.
//  3. Old leaders and votes. The epoch is part of the protocol names in every handshake. So no append, vote, grant,
//     confirmation, boot message or report passes between epochs, even with daemons that know no epochs. Only the
//     tools' API crosses, and it carries no grant or vote. The volume is given up too; its successor has another id and
//     key.
//  4. This node's past. It forces only while disarmed, so nothing here runs under an old grant. The log marks what it
//     held UNKNOWN, and it probes, stops and reports before starting anything.
//  5. Returning members. A refused node asks for the other's epoch, over a connection that proves both names. If its
//     own is older, it durably notes that, stops all log traffic and resets (in mode "e", a human does). At its next
//     start it sets its log aside (raft.epochN; nothing is deleted), and belongs to no cluster until it is joined under
//     a new server id. A daemon asks every member before it uses its log. So two old members that start together learn
//     of the new epoch before electing each other, if they reach any of its members. Asking needs no membership or
//     certificate, so even a removed node learns of it.
//
// # Checks before forcing
//
// Each of these must hold:
//
//   - The names are known, exclude this node, and are given twice ("-f" does not replace that). Otherwise they may be a
//     mistake.
//   - The unnamed votes are less than a majority. Otherwise the cluster can recover by itself.
//   - Neither this node nor one that answers knows a leader. Otherwise it has a majority.
//   - No answering node has more of the log. Otherwise forcing belongs there.
//   - No named node answers, is heard, or writes to the volume. Otherwise it is alive.
//   - A volume in use is named, and cannot be read here if it votes. Otherwise its vote would give a majority.
//   - The voter of a volume without a vote has said that it has nothing newer. Otherwise the volume may have more of
//     the log.
//   - This node is disarmed. Otherwise it holds something by an old grant.
//   - Each named node's fence device says off (FENCE=no skips this, and is recorded). Otherwise it may be running.
//
// The checks repeat every 250 ms for the longest expiry that the log knows. So an independent watchdog has by then
// reset any named node that lost its leader before the command.
//
// A witness cannot force a configuration, because it cannot lead. If it has more of the log than the surviving node,
// the command is refused until the operator stops it and names it as dead.
//
// # When the operator is wrong
//
//   - A named node lives, alone. It has no majority and releases everything within L_hard, which the wait covers.
//   - The named votes live and are a majority, or are restarted out of sight. They keep serving while their groups
//     start here too, so two nodes hold one group until one is heard. With fence devices the command first switches
//     them off or is refused, and with a readable volume it is refused. Without either, no software on this side can
//     notice, and the prompt says so. Nodes declared dead must stay off, or join anew.
//
// # Why LAST_STANDING is not built
//
// This setting would let the last of three nodes without a volume continue without an operator. It is not built:
// setting it is refused, and in an old definition it has no effect, which verification reports. Three nodes that lose
// one continue with two of three votes, and the last one needs "clmgr confirm quorum_lost". A repository volume or a
// witness gives the same service by a majority.
//
// Why it is hard. Removing the dead third voter gains nothing, because two of two needs the same nodes as two of three.
// So the last node, A, would have to continue without B's vote. That is a forced configuration issued by a program, and
// each simple trigger has a counterexample:
//
//  1. Silence. A and B are cut from each other, and both continue.
//  2. Time. B's expired lease proves that its groups are free, not that its vote is gone. A node that released at
//     L_soft, or held nothing, is alive and reasons the same about A.
//  3. Fencing. A fences B, acknowledges commands alone, and dies. B is switched on, fences A, and continues from its
//     old state (P8). A's commands are lost (P3).
//  4. Fencing by a node that has not been away. This closes 3: A continues alone only after B's boot has ended, so a
//     boot that has committed with A cannot have missed that. But C may return. B, leading, makes it a voter, and they
//     acknowledge commands while A is cut off. A still knows {A, B}, fences B, and continues without those commands,
//     which C has.
//  5. Fencing in the wrong configuration. B, leading {A, B, C}, writes that C leaves, and is cut off before A stores
//     that. B assumes {A, B}, fences A and continues. But A and a rebooted C knew {A, B, C}, and what they committed
//     meanwhile is lost.
//
// What would be safe, as far as it has been thought through, uses two entries, Standing and StandingEnd. A may continue
// alone if:
//
//   - the newer of the two in its log, applied or not, is Standing, and {A, B} is known to be committed. Standing is
//     written under {A, B}, so both have stored it and all that was acknowledged before (against 5);
//   - no voter is added before a StandingEnd is committed under {A, B}, hence stored by A, which ends A's right
//     (against 4);
//   - an entry of A's current boot was committed under {A, B} (against 3). This is kept in memory, so it assumes that
//     no image with memory is restored;
//   - B's fence device says off after the order (against 1 and 2). No other proof counts, so every node needs a device.
//
// If both fence each other, either one is off before it gets its answer, or both are: an outage, but no second holder.
//
// What it would need touches safety everywhere, and half of it would only weaken what holds:
//
//   - Fencing without a leader, which must be recorded, authorised and cancelled without the log.
//   - A new epoch on an armed node. It would have to stop its groups, wait and restart them, as the operator's command
//     does, or carry leases across epochs.
//   - Rejoining without an operator's token.
//   - Support in PlanVoters, the format and the simulation.
//
// # Two nodes with fence devices
//
// Two nodes without a third vote stay refused, even if each can switch the other off. They are the case above from the
// start: the survivor would have to continue without the other's vote, and needs everything in the last list. The
// result would still not take over when a server loses its power together with its management controller, nor start one
// machine alone after a power cut. A witness, a file on an NFS server or a small disk does both.
//
// # A known gap
//
// A daemon that knows no epochs is admitted to a new epoch, but reaches nobody.
package recovery
