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
// confirms an older one. The process ends when its store has stalled for stallLimit while a majority without it could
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
//
// # Stalled stores
//
// A storage path fails over in 15 to 60 s, and nodes that boot from one array stall together. A grant needs the first
// commit of the leader's term, and a confirmation round that began after the request arrived. It needs no later
// commits, so a leader that cannot commit keeps granting, and decides nothing.
//
// Noting the term before the write would be worse in two ways. An election during a stall would take the leader's
// majority away and bring no new leader, so a network hiccup would reset every node. And a restart could lose a term
// that was only in memory: the voter would confirm the old term again, after telling the new leader when it last did
// so.
//
// After a restart. Every noted term is on disk. If an interrupted write arrived, the voter refuses the old term, which
// is always safe. If it did not, nobody has heard of that term from this voter. Confirmations from before the restart
// count as given when the new process started.
//
// A stalled voter and a newer leader. Raft's main loop sits in the write, so it cannot enter the new term. Heartbeats
// are answered outside it: the node learns who leads, and ends its own lead. It also confirms the newer term,
// truthfully, since it has taken part in nothing newer still. It reports the age 0, which brings no proof forward.
// Otherwise two nodes would lose their leases when the leader's disk stalls first and the others follow. A failed lease
// request is also sent to the other members, whomever raft names as leader.
//
// Handing over. An election needs disks. So a leader that cannot commit asks all voters for a test write, once a
// second, and asks one to stand only if a majority without itself has just passed.
//
// The limit. A failed store ends the daemon, and a slow one does not. A stalled one ends it after 65 s in which a
// majority without it could write. Only that time counts, because disks that stall together return one by one. The
// node's groups then move by a proof of its death, since a release needs a tombstone on that disk. The repository voter
// keeps a short limit: another host can replace it, and two daemons are a majority without it.
//
// What people see. The requests for test writes also say whose store stalls and since when nothing was committed, so
// every node shows both without the log (disk_stalled, log_stalled). A command that needs a stalled disk is refused,
// and clmgr retries for a while. Queued, it could take effect minutes later.
//
// What is not survived. If the leader is lost while no majority can write, the leases run out. A daemon that starts
// during a stall cannot open its store. The scheduler ignores stalls, so a group that it gives to a stalled node waits
// for the disk or the limit.
//
// # A slow leader
//
// Raft's leader steps down after 500 ms without answers, and the library cannot change that while it runs. The code in
// slow.go therefore answers overdue heartbeats in the followers' place, for a limited time. Commits and grants still
// need real answers. Until a majority answers, such a leader proposes nothing, calls nobody silent, and shows no leader
// in its status. Followers take its requests for confirmation as heartbeats.
//
// An early election keeps its short limits. So a quick majority replaces a slow leader at once, and a slow majority
// leaves its leader alone. Gossip keeps its timers too: it may call a slow member missing, but that only causes a
// probe.
//
// With a repository disk the leader waits like this only while it hosts the voter. Otherwise the other node is a
// majority without any network, and the leader must step down to ask for its lease by mail.
//
// # A machine that pauses
//
// A starved machine runs for moments between long pauses, and all its timers are due whenever it runs. Each such moment
// must be enough for a grant:
//
//   - Raft takes its own pause for the followers' silence, and steps down. So a leader that has stepped down asks for
//     pre-votes at once, and stands if a majority agrees. Voters that follow a newer leader refuse.
//   - The repository voter holds back like a witness. Otherwise it and its host would each vote for itself.
//   - A pause uses up at most an eighth of the limits for an access to the volume and for the voter's lead
//     (sleep.AfterAwake), and does not break a stream of the log. Leases count every pause, because other nodes do.
//   - From the third term in a row without a leader, elections get more time, as if the round trip had grown.
//
// None of this changes a rule of votes, commits or grants.
//
// TestUnansweredLeaderOnlyWaits shows that answers in a follower's place commit and confirm nothing.
// TestRepositoryVoterLeavesElectionToNode and TestFormerLeaderDeposesNobody cover the elections. With real daemons,
// TestLastingDelayIsSurvivedAndShown and TestLeaderCrashesDuringDelay cover a delay.
//
// # Timeouts and intervals
//
// The repository voter may lead as long as a leader without answers keeps its term, at least 2 s. From the third failed
// term on, elections allow for a round trip of half an election timeout, doubling up to an eighth of the wait for an
// answer. A message of the log gets 1 s. Admitted voters may win before a new era opens: they get 100 ms in an
// election, and a heartbeat timeout in a round. A store counts as stalled after 1 s (careful 2 s); it is checked every
// second, and written at least every 12 s. A leader that commits nothing hands over after 1.75 s (careful 2.5 s).
package consensus
