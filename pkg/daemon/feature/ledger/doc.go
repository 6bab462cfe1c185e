// Package ledger replicates a feature's records outside the Raft log. Every member keeps a copy in a file. The leader
// publishes its copy after each change, and a new leader first gathers the copies of the others.
//
// This is not consensus: the feature's Merge decides between two copies, and nothing that affects a lease or a group
// may be kept here. File contents and messages are the feature's own bytes, which daemons of other versions read too.
//
// # Why the records are not in the log
//
// The log decides who holds a group, so whatever enters it can delay a failover. It is also written to the repository
// volume, which is small and slow, while these records change often and a queue of notifications can reach 900 KB. A
// new field in the log needs a format that every daemon understands, and a bug in applying it stops all nodes at once.
//
// These records need less than consensus. Backup catalogues merge in any order, and a notification may be sent twice.
// An update must not lose a step, so its leader acts only when every living member has the copy and its term is
// confirmed, and each node starts a program only once. So the ledger saves, shares and gathers copies, and each feature
// supplies its merge rule. Rebuilds use the log, because their admission is a join token.
package ledger
