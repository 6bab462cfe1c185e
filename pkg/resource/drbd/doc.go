// Package drbd is the executor of mirrored disks. It drives the kernel's DRBD with drbdsetup and drbdmeta, and lets the
// cluster's log decide which copy counts. It was tested with DRBD 8.4. Version 9 is tested on a stand-in and on metadata
// that the real drbdmeta wrote, and was tried once by hand with the module 9.2.21. numbers.go has its node numbers.
//
// # Why no confirmed write is lost
//
// With protocol C a write ends when both disks have it. With the fencing policy resource-and-stonith the primary freezes
// as it loses the connection, and the fence-peer handler only wakes the daemon and fails. Two things let a primary go on
// alone, and both follow Cluster.Stale: resume-io, and a promotion without a connection, for which the policy is lifted.
// The policy is set again before each connection.
//
// A connection is always ended with --force. After a polite goodbye the primary would go on without freezing.
//
// DRBD does not freeze when a disk fails, so Stale follows within a second instead. Until then the node whose disk has
// failed does not attach it again.
//
// # Why no copy is overwritten by mistake
//
// DRBD starts to copy as soon as it connects, so only an invitation leads to a connection. The holder invites a peer that
// is neither current nor kept, with a new secret. The peer accepts once Cluster.Overwrite has succeeded. Whenever the
// holder goes on alone, it ends the connection and forgets the secret. The secret travels over the cluster's own TLS, and
// is stored only in the two kernels.
//
// A disk that has taken the place of a node's copy is kept instead, and a discard covers only that disk (identity.go).
//
// The secret also keeps a node that has booted from a primary that is still frozen. DRBD would refuse that connection, and
// confirm the pending writes as it does so.
//
// # Why the settings need no guard
//
// Unlike PostgreSQL, a mirrored disk needs no guard for its settings, because the cluster gives them to the kernel
// itself. Each connection has its own random secret, which is never written to a disk or given to a program.
package drbd
