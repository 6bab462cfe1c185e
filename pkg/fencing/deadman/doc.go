// Package deadman is the agent's connection to its deadman. Over it, the agent relays the deadman's lease requests to
// the leader and the leader's grants back, and tells the deadman when it is armed.
//
// The deadman itself is a separate process (cmd/cldeadman). Its rules are in package keeper, and the devices it pets
// are in package watchdog. Safety does not depend on this package: if the agent dies, hangs or misleads by delaying
// messages, the deadman still resets the node in time. The agent must only get the order of its own steps right, as
// documented on Arm, HoldsSomething and Disarm.
//
// docs/design/safety.md says what the deadman assumes, and what may die or hang. On a connected node no death of these
// processes affects a group, if a new process starts before the lease ends.
//
// # Structure
//
//	daemon -- unix socket, frames of 128 bytes --> cldeadman -- descriptor --> /dev/watchdog, or the lab's socket
//	                                                   |                             | the same open file
//	                                                   +-- hands a copy to --> cldeadman hold, or systemd's store
//
// The work is divided like this:
//
//   - pkg/fencing/deadman/keeper decides. It is a state machine without I/O, clock, goroutines or randomness, which the
//     simulation and the real process share.
//   - cmd/cldeadman obeys it in one loop of raw system calls, on CLOCK_BOOTTIME. The loop uses no network, allocation,
//     disk, log or wall clock.
//   - The deadman draws the nonce and reads t_req. The daemon only carries requests and grants. A new daemon
//     connection, or an arming, voids open requests.
package deadman
