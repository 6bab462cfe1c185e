// Package consensus keeps one replicated log among the cluster's nodes: it wraps hashicorp/raft and its stores, and is
// the only package that imports them. It gives the agent leadership as a context, proposals whose outcome is reported
// truthfully, the confirmation of a leader's term by a majority of the voters, and the choice of who votes.
//
// It promises that a Lead is delivered only after an entry of its own term was committed and applied here; that a round
// of term confirmation serves only requests that arrived before the round's first message left; that a voter never
// confirms a term after it has taken part in a newer one; and that the process ends when a call to its store fails.
//
// A confirmation never waits for a disk. While stores stall, a Lead stays valid and is confirmed, although it commits
// nothing. This is safe because a confirmation only has to say that the voter has sent no vote and acknowledged no
// entry in a newer term. Raft does neither before the write of that term has returned, and the term is noted just
// before it returns. So the answer is true while the write hangs, and true after a restart, because every noted term is
// on the disk. A newer leader's first commit needs a majority that has noted its term, so from then on no majority
// confirms an older one. The process ends when its store has stalled for stall.Limit while a majority without it could
// write.
//
// It does not promise that a Lead is still the leader while its context is live, because a deposed leader finds out
// late. Callers that need to know use Lead.Confirm. The package does not interpret the log; it opens no sockets of its
// own (streams and the messages of a round come from the caller) and authenticates nobody. Bit rot in the newest meta
// page of the store's file loses that file's last transaction, which this package cannot detect. Stores that were
// restored from snapshots are handled by ballot.go and parted.go, with package era.
//
// Close ends all of its goroutines. One drains raft's leadership notifications; one forwards messages to raft; one
// checks an idle store; one probes the others while the store stalls, and one makes a test write when asked. While this
// server leads, one delivers the Lead, one sends heartbeats, one hands over when nothing can be committed although the
// others answer, one per follower announces commits, and one per round and voter asks for a confirmation.
// A proposal and a heartbeat each have one while they wait. A store call has a timer.
//
// Everything exported is safe for concurrent use, unless documented otherwise.
package consensus
