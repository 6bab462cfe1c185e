// Package diskprobe finds out whether the disks of a Linux node answer, without changing what is on them.
//
// A test follows a device down to its disks, and reads one block of each past the cache. It never opens a logical volume
// or a multipath map, because a read that hangs would keep that from being removed. Of a map it asks the kernel for the
// paths, and reads through one that works. The kernel's counters tell a slow disk from a silent one, and show writes that
// hang while reads go on. A node's own disk that cannot be opened is tested by a block in an unnamed file instead.
//
// A thread that waits for a disk cannot be killed, and keeps the sockets and locks of its process open. So every call that
// can hang is made by one helper process, which the daemon does not wait for.
package diskprobe
