// Package arming is this node's side of its deadman: the connection, the arming and its timings, the lease, and
// resets of the node.
//
// # Arming
//
// A start follows these steps:
//
//  1. The daemon calls Arm. A new request goes out at once.
//  2. It commits Armed with Info().Watchdog, which is already doubled if nobody else holds the descriptor.
//  3. It calls HoldsSomething(true) and waits for success. Until then the deadman may disarm by itself.
//  4. It waits until Grant succeeds for a request made no earlier than Info().ArmedAt.
//  5. It takes the first step of the start.
//
// # The daemon's guard
//
// The daemon also times the lease (guard.go), in a goroutine that waits for no loop or disk. If anything is still held
// L_hard + p after the newest grant's t_req, it resets the node. That is in time, because the others wait A + W + R + p
// from a later moment, and L_hard is at most W.
//
// # Changing timings under running groups
//
// A proof by time uses the node's Armed fact, never the definition. Two nodes cannot hold one group as long as that
// fact, and every fact that can still enter the log, covers what the deadman does. lease.Pacer maintains this.
//
//   - To lengthen, the node names the lease on the repository volume, commits a numbered fact that covers the old and
//     the new settings, stores the settings, and sends them to the deadman. The device gets its timeout with the next
//     granted pet.
//   - To shorten, it stores and sends the settings, waits for the deadman's confirmation, and then commits a numbered
//     fact.
//
// A late short fact. A node shortens and proposes that. Before it lands, the node wants the long lease again, and the
// log still has the long fact. If it lengthened now, the short fact could land afterwards. So every lengthening first
// commits a new number, even with the same fact, and Apply refuses lower numbers. A number is a reading of the boot's
// clock, not a count: a restarted daemon thereby overtakes what its predecessor had proposed, without knowing of it. An
// arming's first number shortens nothing, so no short fact can be under way before there are numbers.
//
// Unconfirmed settings, after a lost answer or a restart, count as applied in every fact until the deadman confirms
// some.
//
// A lost settings file. The daemon cannot know the log yet when it connects, so it sends Params.Short: nothing longer
// than the profile's own values.
//
// What a watchdog can count. Devices do not tell their limit or their steps. Learning them while disarmed is not
// enough, because a node that is upgraded under running groups is never disarmed. So they are learned under the arming:
//
//   - Until the device has answered for a timeout W, the fact allows for W + max(W, 60 s), which covers rounding up to
//     a power of two or to minutes. It is shortened about a second later. A crash within that second costs a late
//     takeover.
//   - If the device refuses, the node halves the range between what was taken and what was refused, and fits its lease
//     to the result.
//   - A device that rounds up even further is committed as soon as it is seen. Until then L_hard and the daemon's own
//     guard still end the node in time; only the backstop is late.
package arming
