// Package voter implements the process that votes for the repository volume, and the code with which the daemon starts
// it and talks to it.
//
// The voter must behave as one raft server, whoever hosts it. So it rereads all ballots before any promise counts.
// docs/design/safety.md has the argument.
//
// # The gate
//
// The re-read, called the gate, stands in four places. A candidate counts its own vote, and a leader its own copy of an
// entry, without any answer. So LogStore, StableStore and SnapshotStore return only after write and re-read, and the
// transport passes every answer through the gate. It disables raft's heartbeat fast path, so that there is one way in,
// and keeps pre-votes. Term confirmations pass the gate too. Their age counts from the claim, because the previous host
// may have confirmed an older term until then. To save disk accesses, the leader asks the voter only if the nodes are
// no majority, or one refuses or takes 20 ms. That is the same as a lost answer: a majority is still needed.
//
// A superseded voter can do no harm. Its requests as leader or candidate carry no promise that it has not stored, and
// any entry that it counts was stored, reread and so inherited. It leads for at most 2 s, and then exits.
//
// A restored node or volume is a voter that has forgotten (attack A10). The voter has no standing of its own after a
// move, and counts for its host: a node that has read the volume since the copy was made never claims it, and the
// cluster formats it anew once all nodes are up. A node that has just started is not admitted itself. So A and the
// volume may start alone, but only in a new era, in which they wait for B or for the end of its lease.
//
// # The voter's process
//
// Each node runs "clstrmgrd voter" once the definition names a formatted volume, so a takeover need not start a
// process. Only the host listens on the voter's port (during a replacement, also the next port), as repository-voter
// with a key that is never stored. When the host changes, connections to the old one are closed at once rather than
// left to time out.
//
// The process outlives its daemon by 5 s, so a restarted daemon finds it in place. A daemon that stops cleanly first
// gives up the voter, and passes the lead to a node, never to the repository. A node that has lost more networks than
// the other gives the voter away, unless the rules of a split say otherwise. For that, the other node's heartbeat on
// the volume is enough, if it was written after the loss. A node whose link loses packets gives the voter away too,
// once its groups have left.
//
// A booting node cannot tell a leader without networks that it is back. So after 3 s without a leader it asks for the
// voter in its heartbeat (wants_host), if one of its addresses has a carrier. Without a definition it cannot say what
// runs on it, so that heartbeat names no boot and is no sign of life. A host that has lost all networks then hands the
// voter over. Two nodes still cannot hold one group: this is an ordinary claim, and the new leader needs the usual
// release or proof.
//
// Behind a silent port, only the probe targets show who is cut off, and a booting node knows only the definition in its
// last snapshot. So each node takes a snapshot soon after every change of the definition, and after every start or stop
// of cluster services.
//
// A node that starts alone needs the voter to update its log, but would need that log's definition to find the volume.
// So it stores the active volume with the definition's version, and ignores older definitions while it replays its log.
package voter
