// Package simulate says what would happen: it drives the real state machine and the real scheduler with simulated nodes and
// executors, in virtual time, through the steps of a scenario file, and checks after each step what was expected and, always,
// what the product promises.
//
// It serves `clmgr simulate`, and the tests: every file in test/scenarios is one. Simulated executors succeed at once unless
// told otherwise, so a scenario says what is decided and in which order, and nothing about how long it takes. The checker of
// the promises (checker.go) looks only at the definition and at what the simulated nodes run; it shares no code with the
// scheduler.
//
// # Random clusters
//
// The tests also draw random clusters with every policy and dependency, and compare with a much simpler placement.
// After each random step they check the promises, and that:
//
//   - the plan is deterministic, also after the state was stored and read;
//   - nothing oscillates, and every decision has a reason;
//   - an accepted request takes effect unless something fails;
//   - the leader does not sleep past a moment at which it would plan differently.
//
// HOLDFAST_FIRST and HOLDFAST_WORLDS search further, and HOLDFAST_SEED replays one case.
package simulate
