// Package aix holds the executors for AIX: addresses by ifconfig, volume groups by the LVM's commands, JFS2 file systems, NFS
// exports, subsystems of the System Resource Controller, and a watcher of the network interfaces.
//
// It does everything by the system's commands, which are looked up in configurable directories, so that it can be built and
// tested on other systems. It has been run against an emulator of those commands (test/fake/aix) and never on AIX: what it
// takes their answers to be comes from published texts. It matches message ids, not words, and what it cannot read is Unknown.
//
// It promises what executor.Executor says. It does not promise that a disk or a file system is in use on no other machine: that
// is the lease's and the fence's. Mount guard is a second lock, which the holder switches on.
//
// # Choices
//
//   - Plain `varyonvg`. Enhanced concurrent mode needs RSCT's group services, so `mode: enhanced` works only where they
//     are active. Otherwise the lease and fencing protect the disks, as they do every resource.
//   - `lsvg -o` decides. `lsvg -L` only describes, because it skips the lock and may be stale.
//   - `chvg -u` removes a lock only while no LVM command runs on the node; otherwise the start fails. The lock is in
//     the local ODM, so other nodes do not matter. LVM commands may show as `ksh`, so arguments and helper programs are
//     searched too.
//   - Success is read from the exit status, and "busy" from the mount table, because `mount` and `umount` print no
//     message numbers in the C locale.
//   - Mounts use /etc/filesystems, which names the log. Without an entry, Holdfast names the log itself.
//   - `varyonvg -O` needs a proof, like the mount guard. No source says which volume groups need it, and it does not
//     harm the others.
//   - A repository disk is named by PVID and opened raw, because a cached block device could return old ballots. The
//     volume begins after the PVID's block. Duplicate PVIDs are refused, because nodes could choose differently.
//   - A start breaks SCSI-2 reserves, which outlive their holder; the start is under a proof that the holder is gone.
//     FORCED_VARYON is tried last, if disks are still missing, and the start names them. The disks' states decide that,
//     not the message.
//   - Lost data is read from the map of partitions (`lsvg -M`), because without quorum a volume group stays on until
//     its last disk goes. The map is checked before `varyonvg -f` if a disk can supply it, since forcing declares the
//     remaining half good, and always afterwards.
//   - The concerns about single disks remember the old half of a mirror. Each holder takes them over from the last.
//     They can only refuse a forced varyon.
//   - Returned disks are taken back with `varyonvg -n`, and after a forced varyon with `chpv -v a`. `syncvg` runs for
//     one volume group at a time. A disk removed with `chpv -v r` stays out until the group's next start.
//   - A virtual adapter's link is lost when `entstat -d` shows `Bridge Status: Down`. That wording is assumed, so any
//     other change from `Up` counts too. As a guess, it counts only while another node could do better.
//   - A start holds the standby's disk tests back. `devrsrv` opens a disk exclusively without `-e`, and with
//     single_path even with it.
//   - An NFS mount is known only from the mount table, and is unmounted with `-f`. A look at it would hang while its
//     server is away.
//   - Only "inoperative" or "not on file" means stopped. A slow `lssrc` means unknown.
//   - Aliases use `ifconfig`, because those of `chdev` return at boot. They are deleted by `ifconfig en0 delete ADDR`;
//     the other order leaves a route (APAR IV21533). An alias that comes first would be the source address, which is
//     reported.
//   - An address is probed by deleting its ARP entry, sending a datagram, and seeing whether the entry returns.
//   - Probe targets are pinged, because the ARP table is too slow to read several times a second. Silence counts only
//     from a target that has answered before, so a packet filter moves no group.
//   - The mount precedes any check, so that the mount guard is seen before anything writes.
//   - The mount table is reread before `fuser -k`, which would otherwise kill the users of the enclosing file system.
//   - A new volume group is active on one node at a time while each imports it. It is not used if a node does not
//     answer.
//
// # Mount guard
//
// A set guard means that somebody mounted the file system and did not unmount it. That may be a dead node or an
// administrator on a living one, and only the log can tell. Group.Unreleased is set when a death frees the group, and
// cleared when the group is online again. Only then, and so under an accepted proof, does the executor override the
// guard (executor.WithProof). A break-glass start counts as proof too, and so does a release after a failure, because a
// node that has lost its disks cannot clear its marks.
//
// The field cannot give a group two owners, because Held alone decides whether it may start. If the field were lost, a
// valid start would be refused. If it were wrongly set, a guard would be cleared for a start that everything else
// allows. One gap remains: between a crash and the next start, a manual mount elsewhere looks like the dead node's.
//
// # A standby's copy of a volume group
//
// Each node has its own ODM and /etc/filesystems, and `varyonvg -O` works anywhere. So a standby runs `lsvg -o` every
// 20 s. Every 45 s it asks the holder for its working disks and its entries, and compares them with its own. `lsvg`
// always gets `-L` there, so it waits for no lock.
//
//   - A volume group that is on twice is reported, not stopped. Stopping the group would run stop scripts, which may
//     write to the file system. While the group is suspended or unmanaged, it counts only if the holder has it on too.
//   - New and removed file systems are no difference, because a takeover copes with them. Another mount point for the
//     same volume is one, and so is another volume for the same mount point.
//   - Of two entries for one volume, a start uses the one that its label names (`getlvcb`). Holdfast does not edit
//     /etc/filesystems.
//
// # Changes to a volume group that no group runs
//
// A node varies such a volume group on for the time of a change. Two nodes still cannot have it:
//
//  1. The cluster starts it nowhere, because it is in no resource group, or in one that is suspended and held by
//     nobody.
//  2. Every other node says that it has it varied off, or is proven dead.
//  3. The varyon overrides no mark and no reservation. So if two nodes pass these tests together, or somebody resumes
//     the group, LVM refuses the second.
//
// # Not available
//
// The deadman has class `process`, so a fence device is needed. WPARs, `fuser` on raw logical volumes and swapping
// addresses between interfaces are not supported. Virtual Ethernet reports a failure behind it only with
// poll_uplink=yes.
//
// The verification reads the mount table with `mount`. It lists these checks as not checked, because their facts come
// from Linux: devices (V0401, V0402, V0409, V0413), kernel settings (V0606, V1701, V1702), the servers of repository
// files (V1807) and free space (V2801 to V2804). V0407 and V1601 are about Linux's programs and units.
package aix
