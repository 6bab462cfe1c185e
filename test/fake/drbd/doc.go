// Package drbd is a STAND-IN for the kernel's DRBD and its programs, for machines that cannot load the module. It proves
// nothing about DRBD itself: make vm VM=mirror does.
//
// It plays one resource on two machines, as far as the executor of mirrored disks uses it. Outputs, exit statuses and
// refusals are those of DRBD 8.4.11 with drbd-utils 9.22, as seen on emulated machines. It keeps DRBD's traps:
//
//   - A copy starts as soon as two nodes connect, and leaves its target half copied until it ends.
//   - A peer of the same generation gets only what was written while it was away, even if it lacks more.
//   - After a polite disconnect, and after a disk's failure, the primary goes on without freezing.
//   - A frozen primary confirms its pending writes when a peer that has booted tries to connect.
//   - No copy starts unless drbdadm's configuration has the device.
//   - A disk does not attach until its activity log is applied.
//
// With UseNine it plays DRBD 9 instead, mostly from its source. That adds these traps:
//
//   - The metadata keeps the node's number and the peer's. Other numbers fail to attach, and to connect.
//   - An up-to-date disk that is promoted alone begins its generation only at the first write.
//
// The metadata is in the last block of each disk's file. The data is only a list of numbered writes.
package drbd
