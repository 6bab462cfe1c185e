// Package keeper makes a deadman's decisions: when to request a grant, which grant to accept, when to pet the watchdog
// and under which time limit, and when to reset the node.
//
// It is a state machine without I/O, clocks, goroutines or randomness. The surrounding process reads the clocks,
// generates nonces, talks to the device and does what Next says. Driven that way, the keeper guarantees that no pet
// under a lease starts after t_req + A + p of a grant that this same keeper requested over its newest agent connection.
// A pet for a late grant may start as much later as its timeout is shorter. The keeper does not guarantee that the
// process survives to pet. It allocates nothing after New, and is not safe for concurrent use.
//
// # The pet
//
//	arm a kernel timer that sends SIGKILL to this process at t_req + A + p
//	read the clock; reset if the kill time has come
//	pet
//	disarm the timer
//	read the clock; reset if the kill time has come
//
// The timer also kills a stopped process. The last close of the device pets it (A2), but this death closes only one of
// two copies of the descriptor; a holder keeps the other. The second line is needed because a timer set for a past
// moment fires some microseconds later, and a process that was stopped before arming it could pet in that gap.
//
// A grant that is too old is merely refused. A pet after its kill time resets the node, because it may have come later
// than the leader assumes.
//
// # States
//
// The deadman is in one of four states:
//
//   - Disarmed. It pets freely, every second or W/4. Nothing happens when grants stop, even with nowayout.
//   - Armed, with nothing started. It pets under grants. When they stop, it disarms at L_hard, and says so.
//   - Armed, with something started. It pets under grants. When they stop, it resets the node at L_hard. The device is
//     the backstop.
//   - Armed in mode "e". It pets freely. When grants stop, it raises one event at L_hard.
//
// The deadman checks L_hard before it reads any input, so a grant that waited while it was stopped cannot revive the
// lease. Setting the device's timeout pets it, so an armed deadman answers "pending" and applies a new timeout with the
// next timely grant. If it made the daemon wait instead, the daemon could not bring that grant.
//
// # Late grants
//
// A larger A would be added to every takeover by time. But the proof relies only on a sum: the watchdog has fired by
// t_req + A + p + W. So for a grant that is older than A, the deadman pets before t_req + A + k + p with the timeout W
// - k, where k is whole seconds. L_soft and L_hard count from t_req as always. The Armed fact and the proof do not
// change, so the leader may be of any release.
//
//   - Setting a timeout pets, so a device that rounds up must be known beforehand. The deadman tries W - 1 s and its
//     shortest timeout once, at a moment when it may pet with W. Without an exact answer it refuses late grants. IPMI's
//     answer means nothing (package watchdog), so it gets neither.
//   - It reads every timeout back. If the device refuses one for a late grant, there is no pet. If it takes a longer
//     one, the node resets.
//   - Opening a device pets it with the timeout that it has. So a successor that must open it anew needs one grant that
//     comes in time.
//   - A new tolerance also needs one grant that arrives well within A. So a link that is always slow needs a larger
//     max_age.
//   - A grant is refused if rounding would bring the watchdog's reset forward. Under late grants that reset may still
//     precede L_hard by less than a second, which shortens the time for stopping.
//
// # Pauses
//
// A grant shows that nobody has taken over, so a clock that lost time before it is only reported. Three grants in a row
// that show a loss mean a clock that is slower than every proof by time assumes, and reset the node. A suspended
// machine is still reset at once: its watchdog slept while its lease ran.
//
// world_test.go checks the bound under seeded pauses, kills and cuts, and must fail when any one defence is removed.
package keeper
