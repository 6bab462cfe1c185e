// Package era lets raft survive voters that have forgotten. Any process may have been started on a restored snapshot,
// and cannot tell. So a voter's word counts in full only once it has been admitted since its start.
//
// The terms are divided into eras. Within one era only admitted voters elect and confirm leaders, so raft's promises
// hold there, and an era has one history. If those are no majority, a new era is opened, in which anybody may vote. Its
// log may lack decisions, so package state starts nothing in it until the nodes are accounted for. Its number is partly
// random, so two logs that have parted do not meet in one term, and raft sees that they differ. The rest comes from the
// wall clock, so raft prefers the log that has served last.
//
// docs/design/safety.md has the argument. The package is pure, and the simulation runs it too.
//
// # Admission
//
// The terms are divided into eras of 10,000. A process counts in an era only once it is admitted there, in one of two
// ways:
//
//   - It has voted in the era's first term. The era is then younger than the process.
//   - A leader has admitted it, after admitted voters had confirmed that leader in a round which began after the
//     process did. The leader tells it where the log ends, and it votes for no shorter log. That replaces what it may
//     have forgotten.
//
// A process that is not admitted still stores entries. But it votes only in the first term of an era, and its
// confirmations do not count. If the admitted voters are no majority, a candidate skips to a new era. A leader that
// needs a newcomer for its majority does the same. So within one era no voter that counts has forgotten anything, and
// raft's promises hold. Only the first leader of an era can lack decisions, and its log shows that by its term.
//
// An era's number comes from the wall clock, plus a random part of up to two seconds, and is at least the present one
// plus two. Raft prefers the log with the higher term, so the history that has served since a restore wins against the
// one that it has replaced. The random part keeps two histories out of one term. A clock that is over an hour behind
// the present era, or beyond 2080, is left out, and the step is then wholly random. A wrong clock only changes which
// history is given up, so safety does not rest on it. Terms stay below 2^53, which readers of JSON and Prometheus hold
// exactly.
//
// A restart is admitted within two rounds, so takeovers do not open eras. A start of all members does, and so does the
// restart of a voter while the majority depends on it. The repository voter is a new process after each move. It counts
// for its own host if that has watched the volume since another node wrote two heartbeats for the published claim. Such
// a heartbeat says how many records there must be, so the host would have noticed a restore (package repository). A
// single one may be a late write, and other signs of life can land on a restored volume unnoticed. A store that has
// never been used counts in the first era that it meets.
package era
