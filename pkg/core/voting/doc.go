// Package voting says which servers of the replicated log should vote. It is apart from package consensus so that a
// simulation can use it without raft.
//
// # Who votes
//
// One node votes alone. Clusters of three or more have three or five votes, and the repository keeps the log without
// voting. The repository gets a vote when exactly two living nodes vote: in a cluster of two, once both have caught up,
// or when the others are proven dead. It gives the vote up when a third node votes again. Losing the volume changes no
// vote. Two nodes without a repository or a witness are refused.
//
// A cluster that should survive a failure but currently would not says so in its warnings, V3009, holdfast_quorum_spare
// and, after 10 s, quorum_at_risk.
//
// Witnesses and the repository cannot lead, so together they never have a majority. Otherwise a pair that gave a dead
// node's vote away could lose its other node, and the first could not take over when it returns.
//
// With witnesses, the voters depend on the number of nodes:
//
//   - One node: the node.
//   - Two nodes: both, dead or alive, and one third vote.
//   - Three nodes: all. The third vote replaces a dead one until it is back.
//   - Four nodes: all, and one witness.
//   - More nodes: five nodes. One witness replaces a dead one if no node can.
//
// With sites, the votes are chosen so that no site has a majority, if the members allow that.
//
// The third vote is the repository's while that works, because it also works when all networks fail. After 10 s of
// silence a witness takes it. The repository gets it back when it answers again. Further witnesses are spares. The
// leader is always a node and never removes itself, and a witness refuses a forced configuration, so a witness is never
// the only voter.
//
// Rejoining costs nobody a vote. A node's old server is removed before its new one is added. PlanVoters knows how many
// nodes the definition has, so the cluster does not look smaller meanwhile, and the repository keeps its vote.
// Admitting and planning exclude each other, and each step is planned on the current configuration. No step leaves a
// cluster surviving fewer failures, down to what its size promises, and no vote is removed before its replacement is
// there. A new leader reads the state only after it sees that it leads, because Apply does not check changes of voters.
//
// # Who stands for election
//
// Stand has one table: for each occasion, whether the server asks first or stands at once, and which holds make it
// wait. Every election passes it, also those of raft's own timer, and the simulation runs it. It changes when elections
// begin, and no rule of votes. No hold of the timer lasts without a leader, so some voter stands in the end. Raft has
// no call to start an election, so the order is a made-up message (docs/design/0024-made-up-messages.md).
//
// Followers stand for an early election in turn. The silent leader gets no turn, because raft's own timers could split
// the vote during that idle time.
package voting
