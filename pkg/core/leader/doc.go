// Package leader decides what a leader proposes: which nodes are silent or heard again, which incarnations it can prove
// dead, which it fences, and when it plans again. It is pure: it does no I/O, has no clock, starts nothing, and does
// not depend on map order. The agent and the simulation (test/sim) call it in the same way, so the simulation tests the
// code that runs in production.
//
// It promises that the step that makes a proof of death also dooms its subject in the ledger of grants. So as long as
// the caller holds one lock across Findings and across each grant, no grant is given to an incarnation after a proof
// against it was made (attack A9). Only Answered lifts a doom, when the log has refused the proof, which has then freed
// nothing.
//
// It does not promise that a proof holds. state.Apply repeats the arithmetic of each and refuses an invalid one, so a
// mistake here costs an outage or a wasted proposal, never a second owner.
//
// # Tolerating silence
//
// Switches, arrays and hypervisors pause for 5 to 60 s. A cluster that takes each such pause for a death causes more
// outages than it ends. So elections stay quick, and evidence of death counts at once, but mere silence is tolerated
// for the time T.
//
// After Silence the leader calls a node lost, and polls the status of its power switches, all fence levels in parallel.
// If all switches of one level say "off", that level gets the order "off" at once. Otherwise the order waits until the
// node has given no sign on any path, the repository volume included, for T + Silence. It does not wait for a node
// whose lease is over, or that has announced its reset.
//
// Why it is safe. An answer frees nothing. The proof is still an order and then the status "off"; waiting only delays
// it.
//
// patience.go has four more rules:
//
//   - Silence from before the term does not count, because after a blackout the old leader's port may return last. The
//     exception is an election that the node's own silence caused, so a hung leader is replaced as fast as any node.
//   - Silence alone proves an unarmed standby dead, but that proof also waits for T.
//   - A fence's proof is proposed until the log answers, and the node gets no grant meanwhile. A stalled log is no
//     failure of the device.
//   - During a migration no switch is asked or used before the lease is over, because the old host calls the machine
//     off.
//
// A new leader counts its predecessor's silence from when it was last heard, so that it does not wait twice.
//
// # Live migration
//
// A migration is one entry in the log, which gives one node T = 120 s. The lease follows like any other change of
// timings. "start migration" returns when the node's deadman has the lease, its fact is in the log, and all living
// nodes have read the entry; otherwise it takes the entry back. Apply refuses to end the migration of a silent node,
// because the switch at its old host would then be believed. A forgotten migration ends after ten minutes, which each
// daemon counts by its own clock. On AIX, holdfast_migrate repeats the announcement for up to two hours.
//
// # The waiver for a lost server
//
// AIX has no watchdog for programs, and an HMC cannot confirm that a server without power is off. So nothing proves the
// death of its node, and by default the groups wait for the operator. Nothing here has run on AIX.
//
// LOST_SERVER=assume_dead (WAIVE_TIME_PROOF=true) assumes that a deadman in software has worked. The leader does not
// propose that proof while either of these holds:
//
//   - The node's heartbeat on the repository volume is fresh.
//   - No probe that ended in the last 3 s has found all its base and service addresses quiet. The probe is a TCP
//     connection to port 22. A refusal counts as an answer, because it comes from a kernel that runs. A new leader, or
//     a new silence, begins without a result.
//
// No disk is touched before the proof. The rule only delays a proof and adds none, so it cannot give a group to a
// second node. Fence devices and the operator's confirmation do not wait for it.
//
// The waiver remains an assumption. A node that is paused as a whole, or that hangs while the leader cannot reach it,
// looks dead and may write later. A synchronous copy keeps such a node from confirming writes, so V2012 judges each
// group by its storage. Adding shared storage under the waiver is never refused in a script, because released versions
// accept it.
//
// # Timeouts and intervals
//
// A silent node's switches are asked from silence on, with pauses of 250 ms or a tenth of the silence so far. A failed
// fence device is checked again after 10 s, and then every minute.
package leader
