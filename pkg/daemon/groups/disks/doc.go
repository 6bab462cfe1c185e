// Package disks tests the disks of all groups that may run on this node, and shows those that do not answer. When a disk
// of a group that is held here has been silent for too long, it asks the standbys to test theirs, and tells the planner
// which of them answer.
//
// It stops nothing itself. The move is an ordinary release and an ordinary start, which state.Apply refuses until the
// release is in the log or this node is proven dead. So a wrong result can cost a move, but cannot give a group to two
// nodes.
//
// # Silent disks
//
// On Linux one helper process does all reads. Under multipath it reads through a path, so that it never keeps a map or
// a logical volume open.
//
// The helper (`clstrmgrd disks`) reads 4 KiB past the cache. A disk is silent if it completes no request for 10 s, or
// none of its waiting writes. A disk that only returns errors counts too, unless it belongs to a volume group or a
// mirror. On AIX, `lqueryvg` reads and `lspath` shows the paths. Opening a raw disk, or a standby's disk without
// no_reserve, could reserve it, so those are only asked with `devrsrv -c query`.
//
// A replicated database's disks are found from the mount table, by the places to which its directories lead. Where the
// helper cannot open such a disk, as in a container, it writes and reads one block of an unnamed file instead. A
// primary whose WAL's disk is silent leaves no running standby behind, because it could not commit alone either, and
// the group would have no copy to move to.
//
// A path that has disappeared counts as lost until the daemon restarts. If a reservation keeps a standby from reading,
// its kernel logs each refused test.
//
// A takeover is safe because a release waits for the kernel. A file system is not released while the kernel holds its
// disk, even after `umount -l`. On Linux, a raw disk is not released while writes to it wait.
package disks
