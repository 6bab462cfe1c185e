// Package drift is how the daemon looks at applications: it asks a child process, which reads their files, their
// processes and the firewall, and runs their assistants. Such input may be huge, or made to do harm, and a disk may
// hang. None of that must reach the process that renews the lease. Package footprint answers the calls.
//
// An answer is advice. The daemon bounds it, and decides nothing by it but which warnings to raise.
//
// # The child
//
// The child is `clworker look`. It has 256 MiB of data at most, a lower priority, and three minutes for one call. The
// daemon replaces it if it ends, misses eight pings or gives an answer that cannot be read. A look that fails changes
// no finding, so an open warning neither ends nor appears through it. No monitor uses the child.
//
//   - It keeps nothing busy. A path is followed one component at a time, and never into a group's mount point or a file
//     server. Only the holder looks at a group's file system, while the group is at rest. It has one file or directory
//     open at a time, and checks before each that no release has begun. The daemon kills a child that goes on for half
//     a second after that.
//   - It leaves no stale cache. A standby reads the start of a shared disk with O_DIRECT.
//   - It does not trust applications. A path from a process is a hint. Only regular files are opened, without following
//     a link. A shipped assistant runs as the very process whose program it asks, so no user gains a right.
//   - Only assistants connect. MySQL blocks a host after 100 connections that end early, and most servers log them. A
//     raw SYN, which the sender's kernel then resets, never reaches the application. A holder sends SYNs only to the
//     member that asks, and only to the ports of its own group.
package drift
