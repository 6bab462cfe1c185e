// Package writes simulates a replicated group under writes, and checks that no acknowledged write is missing at any
// holder. It runs the real state.Apply, scheduler.Plan and Admit, nodeplan.Standby, and the daemon's ordering of Stale
// and Current (package nodeplan). A seed always gives the same run.
//
// There is no time here. Each step picks one of the things that could happen next, so any action can be overtaken by any
// number of others. Proposals are lost, repeated and committed long after their sender has given up or died, and nodes
// see the log late.
//
// The database is a model of synchronous replication: a copy is a list of writes, a standby can follow only a primary
// whose list begins with its own, and the primary acknowledges a write once all standbys that it waits for have it.
//
// It assumes what package executortest checks, that a node is proven dead only when it is. Disks are honest.
//
// Machines crash or are restored from images, daemons restart, promotions fail, and operators move, unmanage, force the
// configuration and confirm the loss of data. After each step the check also covers every node that could become a
// holder, and that no kept copy is overwritten. Afterwards all copies must become current again. The package has its
// own planted faults. `-writes.runs` and `-writes.seed` search further.
package writes
