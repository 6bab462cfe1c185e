// Package backup is the backup feature. The leader finds the jobs that are due and asks nodes for their parts. Each node
// reads its files in a child process, and reports. The rules are in pkg/model/backup, and the images in pkg/maintenance/archive.
//
// Nothing here decides who holds a group. The records of runs are a ledger, of which each member has a copy. The
// replicated log gets one line of history for each run.
//
// # Backups across failures
//
// A new leader continues a run. When a group moves, its new node repeats the backup, and removes any snapshot that a
// crash has left.
//
// The leader compares the stores with its catalog. It reports missing images if the newest good image of a node or
// group is gone or lacks copies, or if fewer than KEEP of its images are left. An image.json without its archive counts
// as missing. The leader compares nothing while that backup runs, or while the store or one of its nodes does not
// answer. A warning about a store ends within a minute of the repair.
//
// A run waits up to 10 minutes for a stable cluster, and has the lowest priority for processor and disks. A run whose
// AFTER has failed is not repeated. The leader looks at the stores every 5 minutes, after each run, and for
// `clmgr query image`. If a store does not answer, a list gives up after 15 seconds (6 for a store on the nodes), and
// other work after 2 minutes. An image that cannot be read neither counts nor is deleted, and is tried again each day.
//
// In a store on the nodes, an image goes to the next node in the list that is up and has room, and each node counts its
// images for KEEP separately. The route to a store decides which network a backup uses. A store must not belong to
// another user, and needs the sticky bit if all users can write to it or to a directory above it. Only a new store is
// refused for that, because a backup that fails protects nothing. Each backup's result and `clmgr query image` warn of
// any other way in which other users could replace a store.
package backup
