// Package sandbox runs an application's programs when Holdfast only wants to look. On Linux they get a private view of the
// machine, in which writes go nowhere. Where no view can be had, they never run as root.
//
// It guards against a program's side effects, not against malice: a program can still ask a server to change something.
//
// # The private view
//
// An application's own test may write: `nginx -T` gives the running server's directories to the configured user. So
// assistants, `sh -n` and an agent's `validate-all` all run through this package. A keeper process makes a mount
// namespace for each run.
//
//   - All mounts are read-only and private. The kernel then refuses each write, and a later mount does not appear.
//   - A write gets a stand-in. seccomp holds up the call, and the keeper mounts a copy in memory over that one file or
//     directory. A change of an owner or a removal is only answered with success. Overlays would hide sockets, copy
//     each log that is opened, and falsify `df`.
//   - It holds no disk back. A namespace keeps its copy of a file system alive, but never makes `umount` fail. The
//     keeper watches the machine's mount table. When a file system goes, it kills the program and detaches all mounts,
//     which also works if a process hangs in the kernel. The program then runs anew. A release waits until the kernel
//     has given the disk up, so no other node mounts it earlier.
//   - Nothing stays. The keeper kills all processes of the namespace when the program ends or its caller dies. If the
//     keeper dies, the caller does that.
//
// Without a view, `sh -n` runs as `nobody`, as always. `validate-all` then runs like the agent's `monitor`, as root.
package sandbox
