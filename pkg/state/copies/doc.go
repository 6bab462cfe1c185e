// Package copies records which copies of a group's replicated resource are current, and which must be kept. Package
// state stores one Set for each such group, and gives the group only to a node whose copy is current.
//
// # Why no confirmed write is lost
//
// The claim is that each node in Set.Current has every write that was confirmed since an operator last named the source.
// Every holder comes from that list, so it has them too. The claim holds when the source is named, and survives each
// change:
//
//   - A write is confirmed. The holder has one duty: it commits Stale before it confirms a write that a current copy
//     lacks. Stale counts in every state of the holder, because a primary also writes while it starts and stops. An
//     unmanaged group has nobody to do that duty, so its other copies leave the list at once.
//   - A node enters the list. Current says that the holder has seen the copy with all its writes, and waits for it from
//     then on. It names the version that the holder read before it looked. Whatever could have spoilt that look raises
//     the version: each Stale, even for a node that is out, an Overwrite, a replaced node, a new holder, and the end of
//     an unmanaged time. The holder never looks between a Stale and its effect (package agent/standby/turn).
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
package copies
