// Package linux holds the executors for Linux: service and persistent addresses by netlink, file systems by mount(8), and a
// watcher of the network interfaces.
//
// The executors act on the network and mount namespace of the calling process. They promise what executor.Executor says; they
// do not promise that an address is reachable from elsewhere, nor that a file system is mounted on no other machine: that is
// the lease's.
//
// # Volume groups
//
// An LVM2 volume group is active only where its group runs. Its system id names the host that may use it, and LVM on
// other hosts refuses to touch it. Clustered volume groups and those of `lvmlockd` are refused.
//
// # A system id is a label, not a fence
//
// LVM checks the id only before a command. A second machine can take it and activate while the first keeps writing,
// without an error on either, and `vgchange -aey` does not help without a lock manager. So safety rests on the usual
// argument instead:
//
//  1. A start is an Acquire, which state.Apply refuses while another instance is held.
//  2. A hold ends by the holder's report, made after the kernel shows none of the devices and the tombstone is written,
//     or by a proof that the holder's boot has ended: fencing, time under an armed watchdog, a new boot that found
//     everything stopped, or the operator.
//  3. A holder that cannot renew its lease deactivates at L_soft, and is reset before the proof by time holds.
//
// Only then does the start take the id. The usual assumptions (docs/reference/failure-modes.md) apply.
//
// The id still keeps boots, installers and administrators on other nodes from activating the volume group, and reveals
// manual work. If it names another living node, the start asks that node, and fails on any answer but "stopped".
// Silence does not fail it, because an orderly release is in the log. An id of a host outside the cluster is never
// taken. Each node's id must be its name, optionally with a domain (`system_id_source = "uname"`). A node with another
// id activates nothing, which V0411 reports beforehand.
//
// # The kernel says what is active
//
// The probe reads /sys/block/dm-*, because LVM says "not found" when an array disappears although the devices and
// mounts remain. That state is degraded. A release then uses `dmsetup remove`, never forced, and fails if a device is
// open. LVM that hangs or prints nonsense means unknown.
//
// Exit statuses are not trusted, because LVM can fail after doing its work, or succeed without effect. Each step is
// checked against `lvm fullreport` or the kernel. Warnings inside the report are recognised by their first character.
//
// # Hidden and missing disks
//
// After one node has extended a volume group, LVM on the others may overlook the new disk because of its hints, its
// devices file or a filter. So hints are never used, and a start that misses disks asks again with all devices. It adds
// a disk to an existing devices file (`vgimportdevices`), but never creates that file, because LVM would then use
// nothing else. A filtered disk fails the start even with FORCED_VARYON, which is meant for disks that the node cannot
// see.
//
// LVM has no quorum, so FORCED_VARYON means what it does on AIX: it is needed with half of the disks or fewer, and for
// incomplete volumes. LVM cannot change the id while a disk is missing, so such a volume group is activated under its
// old one (local/extra_system_ids), and relabelled by the next complete start.
//
// The first start switches automatic activation off. LVM before 2.03.12 cannot do that for one volume group, so each
// start warns that auto_activation_volume_list must name the others.
//
// Running volume groups are checked every 10 s, on AIX too. A missing disk raises vg_degraded. Lost data, the loss of
// all disks, or lost quorum on AIX raises vg_lost after two checks 2 s apart, and the group moves. With CRITICAL=yes
// the node resets (FAILUREACTION=halt) or only notifies instead. A check without a result is no loss.
//
// # All file systems of a volume group
//
// FILESYSTEM=ALL gives each volume group a resource file_systems_of/NAME.
//
// The resource mounts what the node's own table lists: `noauto` lines of /etc/fstab that name a logical volume by path,
// UUID or label, or /etc/filesystems on AIX. A separate record would compete with the table that administrators edit.
// Verification compares the tables (V0412), and refuses mounts at boot (V0411). A volume without a line may be a
// snapshot or swap, so it only causes a warning. A volume group without any line is refused, because the application
// would write into empty directories. On AIX, one that has only raw logical volumes is accepted.
//
// It unmounts whatever the kernel has mounted from those devices, by anybody and anywhere, and whatever is mounted
// inside.
//
// The order is the group's. Before a file system, the resource mounts those of the other volume groups that it lies in.
// Its release unmounts those that lie inside its own. So every order of the resources gives the same tree.
//
// It is running when something is mounted and all of that is healthy. Its monitor also knows what has been mounted, and
// misses each that is still in the table. That record survives a restart of the daemon. A clean unmount proves that no
// file was open, so while the directory beneath is empty, a new mount cannot split the application's data. A new line
// takes effect at the next start, not when the daemon restarts.
//
// If the directory beneath is empty, the file system is mounted again after 15 s and nothing stops. If that fails, the
// node tries again with pauses of up to 5 minutes, and the group moves only if an export or a stopped application needs
// the file system. In all other cases the applications are stopped for the mount, and a failure or a second unmount
// moves the group. After an upgrade from a release without that record, a missing file system is mounted only if its
// directory is empty.
//
// A group that loses ALL, or a volume group under it, keeps the whole volume group until its node sees nothing mounted.
// Switching between ALL and a list remounts, which the plan announces. If a file system lies inside one of another
// volume group, that one must be listed first, or the start refuses to hide it.
//
// # Raw disks
//
// A raw disk is always present on every node, so the group acquires a name for it: /dev/holdfast/NAME, with the
// requested owner and mode. On Linux that is a device node, which udev ignores and a boot removes. On AIX it is a link
// to the `rhdisk` with that PVID.
//
// Removing the name ends nobody's access. So the disk is stopped only when no process has it open or mapped for
// writing, and the kernel allows an exclusive open, which rules out mounts, swap and stacked devices in any namespace.
// A release kills remaining writers, and fails if the kernel uses the disk. A start refuses a disk in use, and writers
// on other nodes are killed like any stray resource. On AIX `fuser` finds the users, including readers. No reservation
// is taken.
//
// # NFS from the other nodes
//
// PowerHA's cross mounts are a separate group (docs/guides/migration.md) on all nodes, which mounts from the service
// IP. Moving the server only stalls hard mounts. A release tries an orderly unmount for half of its time, and then a
// forced, lazy one. That is allowed only for network file systems, which several nodes may mount at once. nfs_state
// (docs/tasks/nfs.md) is the stable storage path.
//
// # Timeouts and intervals
//
// An address is probed for 50 ms before it is taken.
package linux
