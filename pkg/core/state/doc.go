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
//
// # A decision holds only in its leader's term
//
// A leader may compute a proof, be deposed before committing it, and lead again later. Meanwhile another leader may
// have found the node alive, granted it a lease and started a group on it. The old proof's arithmetic could still hold,
// and would free a running group. So every decision carries its term (state.Command.Term), and Apply refuses it in an
// entry of another term.
//
// # A node that released in order returns without a reset
//
// A silent node releases everything at L_soft and disarms, while the others prove its incarnation dead by time. It
// holds nothing when it returns, so it durably starts a new life within the same boot, and is introduced as a new
// incarnation. The old incarnation gets no more grants, and its facts are refused. Only a node that is still armed, or
// may hold something, resets. After a death by fencing or by the operator's confirmation, the same boot is refused,
// because it should not exist.
//
// # A group that is managed again is not yet under a lease
//
// While a group is UNMANAGED, its node may disarm. If the operator manages it again and the node is cut off before
// hearing so, the group runs without a lease, and neither time nor a missing arming proves anything. So "manage" flags
// the instance (state.Instance.Outside), and only fencing, a boot proof or the operator frees it. The flag ends when
// the node reports the group online from a state in which it is managed. The node does that only after arming,
// committing Armed and adopting the group under a grant. An earlier report cannot end the flag, because reports name
// the index of their state.
//
// # What a running group loses
//
// A definition counts as soon as a majority has it. The holder of a group may not have heard of it, may be cut off, or
// may find a removed file system busy. Acquire guards only groups, so if that file system went to another group, two
// nodes would mount it. Therefore the activating entry notes what each held instance has lost and gained
// (state.Change), and keeps the definition needed to release it (State.Formers). Three rules follow:
//
//  1. A resource cannot be given to a group while another group's holder may have it, by the replaced definition or by
//     an unfinished change. Resources are compared by device, address, volume group or application, not by name.
//  2. A change ends only with the hold itself, or with its node's report for this version, made after seeing the
//     resource stopped.
//  3. A release also covers what the group has lost. The group is not stopped while that remains, so whatever ends a
//     hold ends all of it.
//
// A daemon notes in applied.json, in the run directory, how far it has applied the log. After a restart, the new daemon
// applies its own log up to that point. If the log has no later command, the new daemon knows all that any earlier one
// knew, and may disarm the deadman without a leader. pkg/quorum/consensus/resume.go says why.
//
// Otherwise the new daemon may have an older state than the one that the old daemon acted on. It may then not know a
// resource, or a whole group. So when it reports a release, it says which state it knew and that it has not caught up
// (Report.Stale). The report does not count if the group gained resources after that state (Instance.GrownAt). Such a
// daemon never disarms, so the deadman keeps the proof by time true whatever it overlooked. A daemon that has merely
// not heard of a change never acted on it.
//
// Moving a resource between running groups takes two commands, unlike PowerHA's DARE, because a failure between the two
// nodes' steps would leave it nowhere. The rules take UUID= and /dev/... for two devices; V0413 and each start compare
// what is behind them. Persistent addresses are not covered, but an address that answers is not taken.
//
// # Unaccounted nodes in a new era
//
// Before it grants anything, the first leader of an era commits Cold, which lists every node that has a server in the
// log as unaccounted for. While one is listed, Apply gives no exclusive group and no lock to anybody. Grants tell the
// nodes not to begin a start that was decided earlier. Running groups go on. What the log says of a node does not
// count, because it may be old. The wait for a node ends when:
//
//   - The node gives its account. It names the groups that it has started or adopted in this boot and not seen stopped
//     since, and those that the log or a grant lets it start. Those that the log's own proofs do not cover stay blocked
//     until it has stopped them. An isolated node answers by mail.
//   - Its machine is off. A power switch has seen it on and switched it off, or an operator confirms it.
//   - The longest lease has passed. It counts from t0, or from the node's last grant in this term. It is that of the
//     definition, or of any armed node if that is longer.
//
// An account never rests on a probe, which can fail on a node that runs the group and on one that never had it. The
// node writes each start to started.json in the run directory before its first step (pkg/daemon/groups/starts.go). That
// record outlasts the daemon and the renewal of its log, but not the boot. It has each group's exclusive resources too,
// because a restored definition may give them to a group of another name. That group then counts as started. While an
// account names a group, the status promises no takeover for it.
//
// The log may also have forgotten a longer lease. So a node that is still silent when its wait ends is fenced first, if
// its switch says "on". One round of failures, or a second lease, ends that attempt. A node that the log knows to be
// down, to migrate, or to run UNMANAGED groups is not switched off, because an administrator may be working on it.
package state
