// Package watchdog drives a deadman's backend: a kernel watchdog device, the lab's emulation of one or, if there is
// neither, just the reset of the node.
//
// Pet, SetTimeout, Timeout and Reset neither allocate nor wait for a disk. A Device is not safe for concurrent use.
//
// The package cannot guarantee that a device honours its timeout. Measure once on each machine how long it survives
// after the last pet.
//
// # Classes and drivers
//
// A device is "independent" unless it is set to do nothing (ipmi_watchdog with action=none). A software watchdog is
// "independent" only with nowayout on bare metal. The backends that only reboot or halt are "process".
//
// A driver without magic close stops its timer at any close, so it is refused without nowayout. IPMI has magic close
// without saying so. iTCO_wdt may take two timeouts, so it counts twice until measured.
//
// # The habits of drivers
//
// Some drivers reset the machine before or after the timeout that they report. docs/reference/timing.md lists them.
//
//   - A late reset is slack: a fixed delay, and a share of W. The node adds it to R in its Armed fact. Two nodes still
//     cannot hold one group, because a leader of any release waits for the sum in that fact.
//   - A pretimeout ends when the device is opened, and again after each new timeout. Ending it pets many devices, so a
//     successor waits for its first grant.
//   - IPMI hides the refusal of a timeout, but not that of a pet. So a shorter timeout counts only if the controller
//     takes a pet right after it, and the next ten pets set it again.
//
// The deadman sends the slack as notes, and also adds it to the timeout that it reports. The daemon takes it out again. A
// deadman without the note KnowsHabits gives no proof by time, and is not armed.
//
// habits_linux_test.go runs the deadman over a stand-in for each driver. The reset must come after L_soft and before
// the proof, and each habit must break that when the deadman cannot see it.
package watchdog
