// Package fencing switches silent nodes off, or takes their disks away, while this node is the leader. It also
// registers this node with its own disks.
//
// # Fencing is cancelled when its target returns
//
// A fence order may take seconds, in which the node may reboot or the cut may heal. Switching it off then is safe, but
// a needless outage. So the leader checks, just before the order and in every pass while the agent runs, that the
// committed entry's incarnation is still the newest, silent and not dead. A hello from a newer boot or life cancels the
// order at once, and is answered only after the agent has ended. A leader does not carry out its predecessor's order
// against a node that it hears. A cancelled order proves nothing. A needless outage remains possible if the device acts
// after its agent is dead, if the leader is paused between the check and the order, or if the new boot has not spoken
// yet (fence.go).
//
// # The proof by disks
//
// LOST_SERVER=take_disks waits for all that the waiver waits for (package leader), and for the failure of every power
// switch. Then it follows docs/design/0012-reservations.md: the node gets no more grants, its disks are taken, and only
// then does the leader propose a proof. A preempt that fails may have taken some disks. So the leader commits before
// the first that the node must reset, and no leader grants it again.
//
// With reserve_policy=PR_exclusive, the driver reserves a disk when LVM opens it. devrsrv cannot reserve, but PREEMPT
// AND ABORT passes a reservation on without a gap. PR_shared is not used, because reopening a disk may register the
// lost node again.
//
// Two nodes cannot write to one group's disks, for these reasons:
//
//  1. Every disk is taken, or the group waits. All reservations are read before the first is taken. The list of disks
//     is then read from the disks themselves, because the holder may have added some. Last, each disk must show this
//     node as its holder and its only key.
//  2. The proof frees only those groups. state.Apply repeats the lease's arithmetic, and requires the setting, the
//     trial, and that all of the group's data is on volume groups. The node's other groups wait for a fence device, a
//     boot or the operator. Its locks end by time.
//  3. The loser cannot take the disks back. Only a start under a proof preempts, so a group that was not yet online is
//     not freed.
//  4. A late order is harmless. It names the key that was read before the leader confirmed its term, and that key is
//     gone after any takeover.
//  5. A start never clears a reservation. If another node has taken the disks, the new owner preempts that one.
//
// With several paths, the reservation may admit every host that has registered, and the loser's driver may register
// again. So while the loser may run, the new owner reads the keys every second, preempts any other, and says so in an
// event. It needs its lease for that, and never registers there, so a node that was preempted itself cannot take the
// disks back this way.
//
// The rest depends on behaviour for which no source was found: whether devrsrv can register, whether varyonvg accepts a
// preempted disk, whether closing a disk ends the reservation, and whether the loser's driver takes the disk back. The
// emulator plays each answer. The trial runs the takeover's own functions on a spare disk, and fails under every answer
// that is unsafe. Its result is in the log, and not in the definition, so it cannot be copied to other machines.
//
// Nothing of this has run on AIX. These gaps remain:
//
//   - The reservation ends with the new owner's varyoff. Requests to stop, move or change the group are refused while
//     the loser may run. A shutdown, a failure of the group, or a dependency that moves it does not ask.
//   - An array that forgets its reservations in a power cut accepts the loser again.
//   - A loser that registers again can write until the next look at the keys, which is a second and the time of devrsrv
//     for each disk.
//   - The trial does not fail a path or move a partition, so it does not show what the driver does then.
//   - A loser that wakes up has its addresses until its deadman resets it.
//
// # Reservations that a node leaves behind
//
// An exclusive reservation outlives a crash. Without take_disks, the next owner clears it with "devrsrv -f", but only
// under a proof. That fences nobody. A shared reservation is never cleared, because it may be what keeps a fenced node
// out. If a persistent reservation still hides a disk, the volume group is not forced on, because each host could then
// use one half of a mirror.
//
// # What fence agents are believed
//
// A power switch must have reported the node's boot as on (state.DoubtsOff), or do so just before the order (level.go).
// One that has called a running node off gets no order until a check has passed.
//
// fence_lpar answers "Already OFF" for a partition that is migrating, in the state Error or out of reach, so that
// answer is never a proof.
//
// fence_powervs orders an immediate-shutdown. It reports off only for SHUTOFF without a task and with the health OK or
// WARNING, because in other states the instance may run, or IBM's record may be old. It takes only an ID as a plug,
// because a name can pass to another instance. It reads its options from standard input, because every user could read
// its arguments.
//
// A level is skipped if one of its devices would switch two nodes at once. Two addresses of one BMC cannot be
// recognised.
package fencing
