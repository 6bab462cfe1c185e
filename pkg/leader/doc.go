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
package leader
