// Package copies records which copies of a group's replicated resource are current, and which must be kept. Package
// state stores one Set for each such group, and gives the group only to a node whose copy is current.
//
// # Why no confirmed write is lost
//
// The claim is that each node in Set.Current has every write that was confirmed since an operator last named the
// source. Every holder comes from that list, so it has them too. The claim holds when the source is named, and survives
// each change:
//
//   - A write is confirmed. The holder has one duty: it commits Stale before it confirms a write that a current copy
//     lacks. Stale counts in every state of the holder, because a primary also writes while it starts and stops. An
//     unmanaged group has nobody to do that duty, so its other copies leave the list at once.
//   - A node enters the list. Current says that the holder has seen the copy with all its writes, and waits for it from
//     then on. It names the version that the holder read before it looked. Whatever could have spoilt that look raises
//     the version: each Stale, even for a node that is out, an Overwrite, a replaced node, a new holder, and the end of
//     an unmanaged time. The holder never looks between a Stale and its effect (package daemon/standby/turn).
//   - A copy loses writes. Overwrite is refused for a current copy, and the node must report that its standby runs
//     before it can become current again. A node that joins anew or is rebuilt leaves the list.
//   - The log loses entries. A forced configuration empties the list. After a voter was found to be restored, no copy is
//     usable until every node has spoken, and then only those that are current in each history (restored.go).
//   - The definition changes. The record follows the data's key, which cannot change while the group is held.
//
// Writes that were never confirmed may be on any copy, and may appear or vanish with the next holder. A copy that has
// one which the holder lacks cannot follow, so it is stale before the holder confirms anything.
//
// When an operator names a source, the other copies are kept until they follow by themselves or are discarded, so what
// was given up can still be read. So is a copy whose own node finds that the assumptions below did not hold (Keep).
//
// The argument uses no clock. It assumes that there is one holder (package state), that the primary waits for each
// current copy and not just for one of them, that disks keep what they have confirmed, and that nobody promotes or
// exchanges a copy by hand. With asynchronous replication the duty is not done, and current only means that the copy
// followed at the last look. Package test/sim/writes checks the claim, and test/mutate removes each guard in turn.
//
// # The record
//
// For each such group the log lists the copies that are current, those that are kept, and those that are half copied,
// under a version. It also has each node's last report on its standby.
//
// These entries change it:
//
//   - Acquire, from the leader. It is refused unless the copy is current and whole.
//   - Stale, from the holder. It is refused for the last current copy, and while the holder is silent, or about to be
//     fenced or reset.
//   - Current, from the holder. It is refused like Stale, for an old version, and unless the group is online and the
//     standby runs.
//   - Overwrite, from a standby. It is refused for a current copy, for a kept one that has data, and unless the group
//     is online on a current copy.
//   - Keep, from a standby. It is refused for a current copy.
//   - Source, from an operator. It is refused while the group is held, for a half copied one, and if the version has
//     changed since it was shown.
//   - Discard, from an operator. It is never refused, and allows a kept copy to be overwritten.
//
// # What the rules prevent
//
// A holds the group, and B is its standby.
//
//   - A's Current for B is delayed, and arrives after A has gone on alone. Each Stale raises the version, even if B was
//     out.
//   - A's order to go on alone takes effect only after B is current again. A looks at no copy between a Stale and its
//     effect.
//   - A is about to be fenced, and its Stale would leave nobody to take over. It is refused.
//   - A and the witness are lost, and B's older log calls B current. A forced configuration makes all copies stale. An
//     operator names the source, which may be a holder that still runs.
//   - The witness is restored, and its old log calls A current while B is away. No copy is promoted until B has spoken.
//   - A's promotion times out, and completes after B's. After a failed promotion, released means that no process is
//     left.
//   - B's promotion is refused. Acquire leaves the list alone, so A can take the group back.
//   - A sees the old connection of a standby that is being overwritten. Current needs a report made after the
//     Overwrite.
//   - A returns, writes and fails again while an operator confirms the loss of its data. Acquire raises the version.
//   - A looks at B while the group is unmanaged. Becoming online raises the version.
//   - The group is renamed while B is stale. The record follows the data.
//
// A suspended group keeps its list, because its holder still does its duty. An unmanaged one has only its own copy.
//
// # Data that is exchanged behind the log's back
//
// The log knows which node had a current copy, not what is on its disk now. So each node also records the identity of
// its current copy: PostgreSQL's system identifier and last checkpoint, or DRBD's generation. A copy that contradicts
// its record is not started. That can only refuse a start, and "clmgr confirm data_loss" overrules it. Once it is not
// current, it is kept. The node also records which copy it has while that lasts, and a Discard covers no other.
//
// The record has gaps. With synchronous PostgreSQL it misses a copy that lacks only the last ten seconds before a
// crash; the other copy is then kept. With DRBD, after a crash it sees an older copy only if
// DRBD has run without its peer since. Such a standby is verified and repaired once it follows a primary.
//
// # Limits
//
//   - A new primary may make the old one's copy stale before its own start has completed. If that start then fails,
//     only the new node is tried again, because it may have confirmed writes. "clmgr confirm data_loss" goes back.
//   - If a node fails while it is being promoted, it may already have the only current copy. The group then waits for
//     that node.
//   - A move does not wait for the archiver. The former primary's node runs archive_command for the WAL that was left.
//   - An application that has used up its restarts is stopped and tried again later, even if no other copy is current.
//   - Deleting a group, or changing the place of its data, forgets the record. An operator names the source again, and
//     the other copies are kept.
package copies
