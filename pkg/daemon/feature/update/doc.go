// Package update updates the cluster's nodes one at a time, with an administrator's program or from an AIX lpp_source.
// The rules are in pkg/maintenance/update.
//
// The leader acts as an operator would: it stops and starts cluster services, and moves groups back, with the same
// requests. Nothing here decides who holds a group. The update's progress is kept in a ledger, and every live member
// has a copy before the leader acts on it. The replicated log gets only lines of history, and the turns of
// tools that update the machines by themselves.
//
// An update waits 10 minutes for a ready cluster, an hour for the groups to move, 15 minutes for cluster services to
// start, and SOAK plus an hour for quiet. It waits an hour for a standby that catches up, and 10 minutes for one that
// has failed. It does nothing while a witness is silent, and never updates a node that has the only current copy. Moved
// groups must run for SOAK seconds (at least 10, at most 300) between two checks, and may restart once later.
//
// On AIX the running system is updated and the copy keeps the old one, because a node that booted an updated copy would
// have to join again. A disk for the copy must be in no volume group and not in the definition. It must have no PVID
// and begin with 4 MiB of zeros, or have the last update's copy with its first 4 MiB unchanged.
package update
