// Package formats knows which format of the replicated state a definition needs. Nothing may enter the log that an
// older daemon of the cluster would misread.
//
// A command or snapshot is written in the oldest format that can express it (Command.Needs). The leader refuses one
// that some daemon would not understand, and names that node. So a half-upgraded cluster works without the new
// features. pkg/state/format.go says which format each command needs.
//
// The newest format of the log is 8 in 0.1.719, 9 in 0.1.1109, 10 in 0.1.1835, 11 in 0.1.2416, 12 in 0.1.2697, and
// 13 in 0.1.2934. An old clmgr refuses a definition with an attribute that it does not know, because it would drop that attribute.
//
// # Stored data and older versions
//
// The list says what an older version does when it finds newer data. Paths are below /var/lib/holdfast, unless it says
// otherwise. A file that names no format has format 1.
//
//   - The log and its snapshots (raft/, formats 1 to 14): it stops, and says that a newer version wrote it.
//   - lost.json, lost-repository.json (a state of the log): it reports no lost decisions.
//   - raft/identity.json, identity/, tombstones, last-known.json, break-glass/, access files: it refuses a newer
//     format.
//   - epoch.json, outdated.json, volume.json, life.json, reset.json, deadman.json, timings.json, update-rootvg.json,
//     update/: it ignores unknown keys, and refuses a newer format.
//   - The repository disk, stores (holdfast-store.json, image.json), the NIM outpost's files: it ignores unknown keys,
//     and refuses a newer format.
//   - members.json, clients.json, accepted-differences.json, notifications.json, events.mark, events-failed.json,
//     left-out.json, runner/, backups.json, backup-signatures.json, update.json, identity/member-keys.json: it ignores
//     unknown keys, and learns again what it cannot read.
//   - adm/timeline.json in the log directory: it ignores unknown keys, and learns again what it cannot read.
//   - backup-tries.json: it ignores unknown keys, or starts a new record.
//   - An image's signature.json: it ignores unknown keys; 0.1.1109 and older ignore the file.
//   - Cluster files, snapshots of the definition: it names the unknown key and its line.
//
// Replicated data has a few more files, which carry no format number. For PostgreSQL, these are holdfast_lineage in the
// data directory, and the directory PGDATA.holdfast beside it. A mirrored disk has DRBD's own metadata, and
// /etc/drbd.d/holdfast.res.
package formats
