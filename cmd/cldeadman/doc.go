// Cldeadman is the deadman: the process that pets a node's watchdog for as long as the cluster's leader confirms the
// node's lease, and resets the node when the lease ends. It is deliberately small, with no network, no consensus and
// nothing else it does not need, because it has to run when the rest of the machine barely does.
//
// It serves one agent over a unix socket. Its safety rules are in pkg/fencing/deadman/keeper. Run as "cldeadman hold", it is
// the second holder of the watchdog's descriptor and does nothing else; "cldeadman rest" pets a device that cannot be
// stopped while there is no deadman. "cldeadman scribe" writes down why the node is about to be reset.
//
// It does not promise to survive everything. It promises that, whatever stops it, the watchdog is no longer petted.
//
// # Succession
//
// The deadman keeps a record in /run: the boot, the device, its state, the start of L_hard, and its settings. It writes
// the record before the daemon hears of a change. A slightly stale record is safe, because a missing grant only ends
// the lease sooner. A successor acts only after it has seen, through a pidfd, that its predecessor is gone.
//
// The successor goes by what it finds:
//
//   - The descriptor, from systemd or the holder. It continues as the record says; without a record, as armed with
//     something started.
//   - Only a record "armed": the holder died too, and the device runs on. It opens the device with its first pet, which
//     needs its own grant. Without one it resets at the old grant's L_hard.
//   - Only a record "disarmed". It opens the device and pets freely.
//   - Neither, and the device runs. It leaves the device to reset the node.
//
// # Choices
//
// At a clean stop with nowayout, a disarmed deadman leaves "cldeadman rest" to pet the device, even after the package
// is removed, until the next deadman starts. At shutdown that process sets the longest possible timeout, up to 10
// minutes.
//
// A lost holder is not restarted, because the loop may not start processes. The deadman looks for a new one every
// second, and reports W twice meanwhile. Under systemd it uses the descriptor store (FileDescriptorStoreMax=2,
// FileDescriptorStorePreserve=yes, KillMode=process), because a holder in its cgroup would be killed with it. A holder
// closes standard error, or a reader of that pipe would wait for ever.
//
// Memory is locked with MCL_ONFAULT after touching the program's pages, and without huge pages, because a plain
// mlockall populates the Go runtime's reservations. The 4 MiB budget is checked against the resident size, since VmLck
// counts address space and Locked divides shared pages. Without CAP_IPC_LOCK the lock may fail, which is a warning.
//
// The priority SCHED_RR 20 is set before the program re-executes itself, so all threads inherit it. Kernels with
// CONFIG_RT_GROUP_SCHED refuse that to a service with a CPU weight, so there the deadman moves to the root cgroup, as
// sbd and corosync do. Without the priority a busy node may wake later than p and be reset, so it warns.
//
// The first nonce is drawn before raising the priority and opening the device, because getrandom can take seconds early
// in a boot.
//
// Signals are ignored, not blocked, because the Go runtime unblocks them. SIGTERM wakes the loop through an eventfd.
//
// AIX has class "process", and no holder, kill timer or memory lock. Go's monotonic time is the wall clock there, so
// package bootclock reads CLOCK_MONOTONIC itself and the loop polls every 20 ms. The constant for reboot() is
// unchecked, so "halt -q" follows.
//
// # Costs
//
// The deadman takes 2.7 MiB of locked memory, and its holder 2.4 MiB. One renewal takes 0.2 ms (median). Beside 16 busy
// threads, 99 % of its wake-ups are at most 0.20 ms late; without real-time priority, 147 ms (go test -bench Wake
// ./cmd/cldeadman). Its kill timer ends a stopped process in 0.46 ms (median), at most 15 ms (100 runs, load 8 to 20).
package main
