// Package scheduler decides which group runs where and when, and says why.
//
// Plan is a pure function of the committed state and the time. It is level-triggered: it sees only the state, so an
// event that is lost or arrives twice costs a pass, not correctness. The plan for a settled state is empty. Every
// decision carries one sentence that says why, and so does every refusal.
//
// All policies live here and nowhere else. The package promises usefulness, not safety: whatever it decides,
// state.Apply refuses a start whose proof is not in the log. It does no I/O, reads no clock, and gives the same answer
// for the same input, in the same order.
//
// Package nodeplan has the same kind of function for one node.
package scheduler
