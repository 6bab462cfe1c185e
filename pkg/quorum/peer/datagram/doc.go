// Package datagram carries small calls between members in signed packets, which it repeats at a steady pace. TCP
// doubles its pause after each loss, so on a bad link it is soon silent for longer than a lease.
//
// As on a connection, an answer comes from the member that was called, and was made after the call began: it is signed,
// and names the call's random ID. A recorded request is not served again, because it needs a recent ticket of the
// called process, which remembers the IDs of that time. The carrier must encrypt the packets.
//
// # Leases across a bad link
//
// If 30 % of the frames are lost, a connection is soon silent for longer than a lease, and a new one takes seconds. So
// while the way to a member loses packets, pkg/quorum/peer repeats each overdue quick call by datagram (pkg/quorum/peer/datagram):
// lease requests, confirmations of a term, probes, and the comparison of links. The first answer counts. Gossip carries
// and encrypts the packets, so they need no other port. The repository voter gets none.
//
// Two nodes still cannot hold one group, because the same handlers answer, and a datagram proves what a connection
// proves:
//
//   - It is signed with the certificate of the node's connections, and names the receiver and the epoch. Removed
//     members and void certificates are refused.
//   - An answer names the random ID of its call, so it was made after that call began. A repeated answer is only a late
//     one.
//   - A call may be served on both ways. The leader records each grant, which can only postpone a proof of death, and
//     the deadman counts from its request.
//
// A recorded request cannot keep a dead node alive either. It needs a ticket of the receiving process, which lasts 4 s,
// and is served once on it.
//
// A node that kept its lease without the log could neither stop a group nor say so. So if that member takes datagrams,
// pkg/quorum/peer offers the log a detour (pkg/quorum/consensus/detour.go). Raft's messages and the reports to the leader are quick
// calls too. They change no rule either:
//
//   - A message is screened like one from a stream, and raft tolerates late copies. Only the request to stand for
//     election needs a term, which it gets.
//   - Entries go in pieces of about two frames, because a datagram is lost with any of its fragments. A piece commits
//     nothing beyond its own end.
//   - The leader commits only the first copy of a report.
//
// Entries and reports above 8 KiB, snapshots and commands still need connections. So does a grant above 16 KiB, which
// lists some 300 groups. Connections get 5 s more before they are given up, as long as the table shows that the way is
// not cut. On Linux they also repeat lost packets without doubling the pause.
//
// Behind a very bad link, a lease that runs out frees the groups sooner than an orderly move. So a way gets no
// datagrams if it has lost more than 74 % of its round trips in 30 s, which is about half of the packets each way. Nor
// does it if no connection has brought anything for a minute. The datagrams do not count as traffic that fills the
// link.
package datagram
