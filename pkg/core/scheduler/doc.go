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
//
// # Placement of replicated data
//
// A node is a candidate if its copy is current and its standby runs. Waiting for one leaves no failure record and is
// not an ERROR. A start prefers the last primary, unless the group falls back anyway, and waits up to 30 s for its
// standby. A takeover waits for no better node, except for a rebooted primary whose replication is asynchronous. A
// same-node set goes only where all its data is. When the whole cluster stops, standbys stop last.
//
// # Sites
//
// A site is a label that an operator has typed, so it may be wrong. It therefore never takes part in a proof. A group
// is free only when its holder has released it, or when that one node's death is proven, as without sites. "The whole
// room is silent" is no proof, because a cut link looks the same. site_down follows the proofs, and decides nothing.
//
// Sites enter four decisions:
//
//   - Placement: sites order the nodes, and bar some. That is safe because the state machine still gives a group to one
//     node, and only when it is free.
//   - Votes: sites choose which members vote. That is safe because each change is one step of raft's own, and the vote
//     is given before another is taken.
//   - Addresses: sites leave out those of other sites. That is safe because a node releases what it has recorded as
//     acquired.
//   - The awaited standby: sites prefer one in another site. That is safe because the former one is recorded as stale
//     before the primary stops waiting for it.
//
// The answers about a site's loss are forecasts. Nothing is decided by them.
//
// These choices were made:
//
//   - No site wins a tie. PowerHA can let a preferred site go on alone. A majority with a third place needs no such
//     rule, which would either run a group twice or stop both rooms when the preferred one burns.
//   - A same-site set has no common start. One member changes the site and the others follow, so that a recovery waits
//     for nobody. A member that is only following never displaces another group, because that could stop the one that
//     it follows.
//   - WRITES_REACH waits for one standby, not for a near and a far one. Commits cost one round trip, and the ledger of
//     copies keeps its one rule. The price is that a single crash changes the site.
//   - Writes go on while the other site is away. To hold them would turn the loss of the spare room into an outage.
//   - Half a mirror is never taken by itself. Nothing tells the newer half from the older one, until a real machine has
//     passed the disk trial (package daemon/fencing).
//
// The simulation gives a quarter of its clusters sites, and takes their power or links. pkg/check/simulate checks on random
// clusters that planning ends, and that the forecasts come true. TestSiteFaults runs PostgreSQL through faults of whole
// sites.
package scheduler
