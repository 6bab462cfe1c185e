// Package detector combines what one node hears from the others, on several paths, into one verdict per node.
//
// It is pure: no I/O, no clock, no goroutine, no log; the caller passes the time, and the same calls give the same
// answers. A Detector belongs to one loop and is not safe for concurrent use.
//
// A verdict frees nothing. Lost means that it is time to look for a proof (expiry of the lease, fencing, ...); a false
// Lost costs an application restart at worst, if there is a fence device, and a late one costs time. The rules are:
//
//   - Lease requests and disk heartbeats count. A node that has sent neither for Silence is Lost, or Isolated while
//     only its disk heartbeat continues.
//   - Raft and peer traffic, and probes that are answered or even refused, show that the node or its kernel is running.
//     They delay Lost, at most until Patience after the last lease request: a daemon that is being restarted is given
//     the time that its lease gives it, and one whose loop hangs is not kept alive by its other goroutines.
//   - Gossip, which carries the other nodes' opinions, only triggers an earlier check: a node that gossip reports down
//     on all its networks is Suspect at once, and the caller probes it. That never shortens Silence. (In simulation,
//     shortening it to 60% after a gossip report and two unanswered probes gains nothing in the default and fast
//     profiles, where gossip takes longer than Silence. In the careful profile it gains 0.4 s, but declares live nodes
//     lost that paused for a second.)
//   - The observer's own stalls do not count as another node's silence. If the loop has not run for more than
//     Silence/3, that time is subtracted from all silences (on a saturated machine the messages are waiting in the
//     socket, not missing).
//   - A disk heartbeat has stopped only when a completed read shows that (AwaitsRead).
//   - A slow node gets its measured round trip on top of Silence.
package detector
