// Package preflight checks all nodes of a group that is about to be added, and lists what an administrator must do on
// each of them first, with commands. It changes nothing. Package readiness finds what would make a start fail; this
// package adds what matters only at the handover: the service still runs, is mounted, or starts at boot.
//
// # The first copy of the data
//
// For an empty disk, `clmgr add resource_group` offers to copy from the only node that has files in the mount point, or
// that runs the application. If that is unclear, it shows what each node has, and the administrator chooses. `-f`
// overrides the checks, unless the disk is in use.
//
// If the disk already has data, a node's own files in the mount point cause a warning. They cause a refusal if they are
// newer than the disk's top directory, because the copy may then be outdated. Holdfast can read that time from ext2,
// ext3, ext4 and XFS.
package preflight
