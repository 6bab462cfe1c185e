// Package define changes the cluster's definition, either at once or staged until a sync. It asks the nodes whether
// they could run the additions, and keeps snapshots of definitions on all of them.
//
// # Live and staged
//
// In PowerHA an administrator edits a copy, verifies it and synchronises. That keeps a half-typed cluster from coming
// alive, but people forget to sync, and copies diverge. A replicated log has no copies: each change is one entry,
// active everywhere or nowhere. So only a change of several steps needs staging.
//
//   - A change counts at once, on all nodes.
//   - With --stage it waits, and everybody's further changes join it until "clmgr sync cluster" or "clmgr undo".
//     UNSYNCED_CHANGES is true meanwhile.
//   - CHANGES=staged makes every change wait, as in PowerHA.
//
// Live is the default because otherwise familiar commands would do nothing until a sync, and a failover in between
// would follow the old policy. Staged changes are in the log, so they survive their node and everybody sees them.
// Staging, syncing and undoing name the version that the caller saw (State.StagedVersion, which only grows), so two
// administrators cannot overwrite each other. The log refuses live changes while something is staged, because a merge
// of two lists is not what anybody typed. "clmgr add node" is always live, because only a node of the active definition
// can get a token.
//
// # Why a sync is safe
//
// Staging only stores text. Activate passes the same checks as a live change (unsafeDefinition, then "install"), so it
// cannot, for instance, take a group from its holder, and a refused sync drops nothing. Single ownership rests on
// Acquire and on proofs, which neither command touches.
//
// "clmgr sync cluster" first verifies on all nodes, and Activate refuses any version but the verified one. An error
// stops the sync, unless FORCE=yes or a waiver accepts it. Warnings never stop it, because people would switch blocking
// warnings off.
//
// # Concurrent administrators
//
// Commands change one definition, one after another, whichever node is asked and whatever fails.
//
//   - An acknowledged change counts exactly once. It carries an id, and a repetition gets the first answer. The log
//     remembers 512 ids; for an older one the outcome is unknown.
//   - A refused change never counts. If an unanswered attempt may have reached a leader, clmgr says "it may have been
//     done", even if a later attempt finds no leader.
//   - A change names the active and staged versions that it was made from, and Apply compares them, because another
//     entry can overtake the leader's own check.
//   - An answer that commits nothing is confirmed, because a deposed leader would answer from an old view. The leader
//     first reads its view, and then asks a majority to confirm its term. That shows that no newer leader had
//     acknowledged anything when the question came, and that this leader had applied all that older leaders
//     acknowledged.
//   - Reads are local, work without a quorum, and say how old they are. --confirmed waits for the index of a confirmed
//     view, and needs a quorum.
//   - The second of two changes is redone on top of the first, and clmgr says what that was. If both touch the same
//     attribute or object, it shows the difference and stops. A whole file is not applied if anything changed after its
//     plan was shown.
//
// A sync, a restore and an undo are one entry each. An operation on all nodes is not: it needs no leader, and has a
// result for each node, which is unknown if the daemon dies. "make changes" checks with porcupine that histories under
// faults are linearizable, and that local reads show a state that has existed.
//
// # Snapshots
//
// A snapshot is a cluster file with a comment header and a checksum, so it can be read, compared and applied like any
// other. Every node keeps the last 20 replaced definitions (auto.VERSION), and a change is refused if no node can save
// one first. A named snapshot goes to every node that answers, and the reply names the rest. Snapshots hold fence
// parameters, so they have mode 0600, and only administrators see their secrets. When a node leaves its cluster, named
// snapshots stay without their secrets, and the automatic ones are deleted. Restoring one is a live "apply", with plan
// and verification.
//
// PowerHA's .odm snapshots are translated where classes correspond, and the rest is listed. Their names come from
// memory of PowerHA 7 and public examples, not from a real file. File systems and volume groups are left out, because a
// snapshot does not name their devices.
package define
