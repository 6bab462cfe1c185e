package daemon

// A witness is a member that votes, keeps the log and relays
// between nodes, but holds no group, runs no program and has no deadman.
//
// It is the ordinary daemon, which starts only what a member needs. docs/tasks/witness.md says how to run one, and
// package voting when it votes.
//
// # What it lacks
//
// A witness has none of these:
//
//   - A deadman. It makes its lease requests itself, because the leader takes them as signs of life. A silent witness
//     is lost and then dead like any node that never armed. It is never fenced, and comes back without a reboot,
//     whatever the proof was.
//   - Executors, interfaces and the repository volume. It shows what the leader says of the volume.
//   - Programs. host.Start refuses them, and on Linux a seccomp filter denies execve, so no path can be forgotten.
//   - A term. Its log delivers no Lead and takes no proposal, and no member names it as the leader. Requests wait as
//     during an election.
//
// The daemon's kind must be the definition's. That is checked before a token is used, and stored with the identity. A
// witness that is started as an ordinary daemon, or the reverse, exits with status 3 and changes nothing.
//
// # Elections
//
// The leader and the witness may have committed an entry that the other node lacks. If the leader then dies, only the
// witness can win. So it stands, but only after it has refused a candidate for a shorter log, or after four election
// timeouts without a leader or another candidate. Once elected, it sends the log to a node and transfers the lead. That
// adds a few round trips to a takeover.
//
// With one node down, each lease needs a round trip to the witness, and an early election needs its answer within a
// quarter of Silence (160 ms by default). A witness that is further away than 100 ms there and back needs the careful
// profile.
//
// # Why two nodes still cannot hold one group
//
// A witness holds nothing: it is in no group's list, its cluster services never start, and it never arms.
//
// As a voter it keeps the promises of any other: the same store, the same rules for restored disks, and the same
// answers to rounds of confirmation. Only the moment at which it stands differs, and raft is safe whenever a server
// stands.
//
// Its own terms have no rounds, so they have no grants. For the lease they are like terms in which nobody won. The next
// leader counts from its own first commit, or from when a majority last confirmed any older term. That node may have
// been cut off for minutes while the old leader granted with the witness alone. But every majority has one of those
// two, and the witness reports its last confirmation, or its own start if it has forgotten.
// TestLeaseOutlastsLeadOfWitness fails if it reports an earlier time.
//
// So a witness's clock must keep the same 0.1 % as the others. A pause only makes its reports later, which is safe.
//
// # Memory
//
// A witness is not locked in memory, uses one processor, and collects garbage early. Most of its resident size is the
// program's file, whose pages it unmaps whenever it has grown beyond 22 MiB; those that it needs come back from the
// page cache. A join or a verification can exceed 25 MiB for a quarter of a second.
