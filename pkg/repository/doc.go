// Package repository manages the repository volume: one preallocated file on a shared file system, or one raw block
// device, that all nodes of a cluster see. It holds a heartbeat and a mailbox for every node, and the store of the
// repository voter, the third vote of a cluster in which two nodes vote.
//
// It promises the following, as long as the disk keeps its own promise (a write that was reported complete is durable
// and visible to every reader, and a read returns what was written last or an error):
//
//   - A record whose Append returned nil is in the records of every later claim, whoever makes it, however long any
//     host was paused at any point, without relying on any clock.
//   - A block that was torn, misdirected, damaged, forged, taken from another volume or restored from an older copy of
//     this one is never trusted; the caller gets an error that says which block and what is wrong with it.
//   - A call returns in time even if the disk does not. It returns ErrHung, and this process writes nothing newer until
//     the hung write has ended.
//
// It does not promise that the disk keeps its promise (docs/design/0003-repository-volume.md lists what is assumed and
// what is detected), or that a heartbeat is fresh (the reader judges that by its own clock). Nor does it keep secret
// what was written before the volume was concealed (conceal.go), who the members are, or when they write.
//
// A node writes only its own blocks. The one exception is Format, which creates the volume and destroys what was there.
//
// The package knows nothing of the replicated log: its records are bytes. It decides only whether a claim holds.
package repository
