// Package state is the replicated state of a cluster and the one function that changes it.
//
// Apply is pure: it reads no clock, does no I/O, starts no goroutine, and gives every replica the same answer for the
// same entry. It never decides where a group should run, which is package scheduler's job, but it refuses whatever
// would break a promise: it is the gate between a decision and its effect.
//
// # Why Apply never lets two nodes hold one exclusive group
//
// Call an instance of a group *held* when its node may have resources of the group, or may still start them
// (Instance.Held). For an exclusive group at most one instance is held, in every state that Apply can reach from an
// empty one:
//
//   - Only Acquire sets Held, and it refuses while another instance of an exclusive group is held, or when the subject
//     (node, incarnation) is not the newest, is dead, or is silent. (A NodeServices start and Manage keep what is held;
//     they set nothing.) SetDefinition refuses to make a group exclusive, to drop a group, or to drop a node, if that
//     would hide or duplicate a held instance.
//   - Held is cleared by exactly two things. One is a report from the holder itself (released, acquire failed, found
//     stopped) whose node, incarnation, group and generation all match the instance; by then the node has probed the
//     group, found it stopped and written a tombstone, so it will never start that generation again. The other is the
//     death of the incarnation, by a Proof whose arithmetic Apply repeats (time), whose premise it checks (never armed,
//     clean stop, boot), or for which somebody takes responsibility (fence device, operator). A boot that cannot see
//     everything stopped proves the death group by group: its report (Report.Former) frees the one group that it has
//     found stopped, and no other. An UNMANAGED instance lies outside every lease, so time and the absence of an Armed
//     fact never free it. A proof by disks frees only the groups whose disks were taken (see disks.go).
//   - A generation is issued only once in the life of a cluster, by Acquire, from one counter for all groups whose high
//     24 bits are the epoch. So a late, repeated or foreign report names a generation that no instance has any more,
//     and changes nothing.
//   - After a death Apply refuses every later fact of that incarnation, Armed above all, and an Acquire for it. A node
//     acts only under a committed Armed and a grant that lists (group, generation); grants are made from State.Holds.
//
// All of this is about one history. The log of a new era may lack decisions, so Acquire also refuses while a node is
// unaccounted for (cold.go).
//
// The argument assumes what the state cannot see: that a node keeps to the deadman timings that it committed in Armed,
// that it writes tombstones before it reports, and that clocks run at rates that differ by less than lease.Rho. It
// promises nothing about availability: a planner that decides badly can leave a group down, but nothing worse.
package state
