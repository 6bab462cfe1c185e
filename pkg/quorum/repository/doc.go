// Package repository manages the repository volume: one preallocated file on a shared file system, or one raw block
// device, that all nodes of a cluster see. It holds a heartbeat and a mailbox for every node, and the store of the
// repository voter, the third vote of a cluster in which two nodes vote.
//
// It promises the following, as long as the disk keeps its own promise (a write that was reported complete is durable
// and visible to every reader, and a read returns what was written last or an error):
//
//   - A record whose Append returned nil is in the records of every later claim, whoever makes it, however long any
//     host was paused at any point, without relying on any clock.
//   - A block that was torn, misdirected, damaged, forged, taken from another volume or restored from an older copy of
//     this one is never trusted; the caller gets an error that says which block and what is wrong with it.
//   - A call returns in time even if the disk does not. It returns ErrHung, and this process writes nothing newer until
//     the hung write has ended.
//
// It does not promise that the disk keeps its promise (docs/design/safety.md lists what is assumed),
// or that a heartbeat is fresh (the reader judges that by its own clock). Nor does it keep secret
// what was written before the volume was concealed (conceal.go), who the members are, or when they write.
//
// A node writes only its own blocks. The one exception is Format, which creates the volume and destroys what was there.
//
// The package knows nothing of the replicated log: its records are bytes. It decides only whether a claim holds.
//
// # Layout
//
// Blocks have 4 KiB. N is the number of node slots, 4 to 32.
//
// In this order, the volume has:
//
//   - At 0, copied to the last block, 1 block, written by Format: cluster, volume UUID, N, size of the areas.
//   - At 1, N x 2 blocks, written by the voter. The ballots: newest claim, newest published claim, its area, released,
//     successor.
//   - At 1 + 2N, N blocks, written by the voter. The host heartbeats: ballot, end of the acknowledged records, term.
//   - At 1 + 3N, N blocks, written by the daemon. The heartbeats: incarnation, boot, groups, networks, probe targets,
//     lease.
//   - At 1 + 4N, N x N blocks, written by the daemon. The mail; each inbox is contiguous.
//   - Then, N x 2 x 24 blocks, written by the daemon. The headers: members, sealed keys, timings; two copies, used in
//     turn.
//   - Then, N x 2 areas, written by the voter: the records of a claim.
//
// Each block carries a magic number, version, kind, cluster, volume UUID, writer, key id, position, sequence, CRC-32C
// and HMAC-SHA256. So damage, foreign or outdated blocks, misplaced writes and forgeries can be told apart.
//
// Daemon and voter write separate blocks, because two writers of one block could undo each other. Heartbeats are JSON,
// so different versions share layout 1: readers ignore unknown keys, and a missing key must mean "unknown".
//
// Ballots and records are stored twice. Both copies of a ballot are written, one after the other, before the writer
// relies on it. A torn write leaves the other copy, so a host that dies while writing does not take the volume with it,
// and one damaged block never hides a higher ballot. A batch of records is written twice in one access. Otherwise an
// acknowledged last batch that was damaged would look like an unfinished one.
//
// The header is signed, rather than authenticated by the keys that it holds. Those are sealed to each member's
// certificate. A new key is complete on the volume before anybody uses it. Nodes reread the header every 15 s, and when
// they meet an unknown key id, so a node that missed any number of changes can start alone (B7). Removing or rebuilding
// a node makes a new key that the old certificate cannot open. A key stays while any member's block uses it. The header
// holds at most eight. When more than four are in use, a host with an older key compacts its area under the newest, so
// only a long-absent member can block a new key.
//
// Two leaders may change the header. Generations begin with the leader's term and end with its slot, so they are unique
// and the newer leader's wins, however late the other lands. A change under a term shortly before the header's is
// refused. A leader of another era gets a generation above it, because the header's era may be lost. Key ids also end
// with the slot, so none names two keys. After its write the newer leader reads all headers, and adopts keys that the
// deposed one brought into use. After a writer was killed, its copy is not rewritten for T_io, because its write may
// still land.
//
// A slot never changes hands under its owner. A node with a new certificate gets another slot. If its former machine
// still runs, that is one more host with its own visible ballot, not a second writer that could undo a publication. A
// slot is neither taken away nor reassigned while its ballot is the newest claim, announced or published; after that,
// another host has inherited its promises. Sequences in a slot only rise, even under a new owner. If all slots are in
// use, the one just vacated is reused, and safety then depends on the former machine being gone.
//
// # The protocol
//
// T_host is how long the voter's host may be silent before another node claims the volume. T_io limits one access to
// the volume.
//
// To claim the volume, a node:
//
//  1. takes its machine's lock. If the previous process did not end cleanly, it only reads for T_io;
//  2. writes a ballot above all that it has seen, and reads all ballots. A higher one ends the attempt;
//  3. copies the records of the highest published claim into its own spare area, reads them back, and reads all
//     ballots;
//  4. publishes that area in its ballot block, reads all ballots, and only then serves.
//
// For each promise it appends the records, reads them back, and reads all ballots. A higher ballot, an unreadable block
// or a read slower than T_io ends the process. One read serves everybody who was waiting before it began. A promise
// without a write, such as a confirmation, needs only the read.
//
// Compaction is a takeover from oneself: steps 2 to 4 with the records that are still needed. Any foreign ballot above
// the old one ends it, because that node may have read, published and promised before the new ballot was written.
//
// # Why nothing acknowledged is lost
//
// Let A run with ballot a and acknowledge a record x. Let B later serve with ballot b > a.
//
//   - B wrote its ballot before it read A's area. A read all ballots after x was durable, and did not find b. So b was
//     written after A's read, hence after x was durable. B's copy, made after that, holds x, provided that B copied
//     from A or from somebody who did.
//   - B copies from the highest published ballot p that it saw after writing b. If p = a, see above. If p > a, p's
//     owner wrote its ballot before it copied, and by the same argument its copy holds x. And p < a is impossible: A
//     published a before it acknowledged anything, and B read after that, so it would have seen a.
//   - Only A changes A's area, and it only appends. When A claims again it uses the other area, and leaves the
//     published one alone until it has published another ballot.
//   - A batch that B could read only in part was not acknowledged, because A acknowledges after the write has ended,
//     and a finished write is there twice.
//
// The argument uses no clock. T_host, the heartbeats and the released flag only say when to try a claim, and a badly
// timed claim costs a restart of the voter. T_io only makes a slow disk look broken. The host writes six heartbeats in
// T_host, and a node claims after T_host without one. If a tolerance is in force and the host's daemon has been silent
// everywhere for half of Silence, it claims as soon as one is T_host/6 late (Volume.Hurry). It measures their pace, so
// a slow disk does not cost the host its voter. The ballot reads in steps 3 and 4 only end a lost
// claim early; safety needs the one before each acknowledgement.
//
// # Late writes, restores and full areas
//
// A dead process's late write can hit only its own node's blocks, so that node's next process must wait for it. The
// kernel keeps the machine's lock until a process has left its access, a voter with a hung write never gives the lock
// up, and after a crash or boot the next process writes nothing for T_io. The rest is an assumption.
//
// A volume restored from a snapshot has valid signatures. So each node stores locally the highest header generation,
// ballots, heartbeats, term and count of acknowledged blocks that it has seen from each writer. A lower ballot or
// header ends the voter at once, nobody claims a volume with lower heartbeats, and the daemons notice within T_host.
// Ballots are saved at once and terms, records and mail within a second, which is the remaining window. Heartbeats
// promise nothing, so they alone are saved only every five minutes and at a stop. Saving runs in the background so that
// a stalled local disk does not stop the heartbeat; such a stall widens the window. A copy from the time of the running
// claim has the same ballots, so the host also rereads its newest records every two seconds. If they are gone, the
// voter reports it and runs on, because it still knows all its promises. Nobody can take over an area that lacks
// acknowledged records. The voter's server id contains the volume's UUID, so a reformatted volume is another voter.
//
// A full area is rewritten without, in this order, obsolete records, entries that the snapshot covers, and the snapshot
// that a new one replaces. It is published as a whole, so another host finds the old state or the new. The voter takes
// a snapshot when uncovered entries fill a quarter of the area. If the records still do not fit, it exits, names both
// sizes in the status, and is restarted with backoff. Formatting needs areas of four times the state plus 256 KiB, and
// reduces N before it refuses a small volume.
//
// Only a volume that was never claimed is an empty store. Unreadable ballots or truncated areas mean that the voter is
// down, never that it is new.
//
// model_test.go checks a model over all bounded interleavings, and sim_test.go runs the real code on a faulty simulated
// disk. Both must catch planted bugs. docs/measurements.md has the load on the disk; most of it is the ballot reads,
// and fewer would mean later detection or an unchecked answer.
//
// # When the disk breaks its promise
//
// Lost or stray writes are noticed where possible: records are read back at once, and ballots at the next read. A write
// that the disk takes back later shows in the host heartbeat's count, if one was written since.
//
// If both copies of a ballot are damaged, the voter is down until the volume is replaced. A lost record leads to a
// renewal (package daemon/volume). The two nodes continue without the voter meanwhile.
//
// On Linux, a file on a file system that only one machine can mount is refused. tmpfs even accepts the flag for direct
// I/O, and ignores it.
//
// # A file on NFS
//
// The mount must be "hard", because with "soft" a write that was reported as failed may still happen. It needs neither
// noac nor "sync", because Holdfast uses O_DIRECT and O_DSYNC, and takes no locks. The file has mode 600, so both nodes
// must be mapped to one user, by default "nobody".
package repository
