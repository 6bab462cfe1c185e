// Package opens records which files of the system's own disks an application opens while it starts. A running one has
// closed most of them: its configuration, its keys, its scripts and their modules.
//
// It only listens (fanotify(7) without permission events), so no process ever waits for it, or loses a lease by it.
// A process may end before its
// first event is read. It then counts for a start only if it was the first, or if its number lies between those of two of that start's processes.
//
// # What a start opens
//
// fanotify listens on the system's own file systems during a start, until no new file is opened for 3 s and for at most
// a minute. It keeps the events of the application's cgroup. `su` leaves that cgroup, so a script's processes are also
// known by their timer slack. A tracer would slow the start, and the files of all packages that a unit depends on would
// be mostly false alarms. This stays in the daemon, which must know when a start begins; it only notes names, at most
// 5,000.
//
// No start is seen on a kernel before 5.1. The kernel names only where a link leads, so a link counts if a text or a
// command line shows it. A listed directory counts if the start has read most of its files; otherwise it was only
// searched. A port that opens late counts after two minutes, and one whose number the kernel chose never counts.
//
// An event names its file by a handle (FAN_REPORT_FID), so nothing is opened, and no process loses a write lease. An
// overlay, such as a container's root, has no handles, and there the kernel opens the file of each event that is read.
// So the daemon leaves those events in the queue for 25 ms, and drops them unread if /proc/locks then shows a write
// lease on that file system. Only a lease that is taken during the reading itself can still be broken.
//
// A record is incomplete if the kernel has dropped events, if the machine has caused 500,000, if a limit is reached, or
// if a file system of the system cannot be watched. The files of the last whole record then count too, and
// `Not checked` says so.
package opens
