// Package compat names the releases, and reads their sources from git. Its tests compare today's Go packages and stored
// keys with theirs, and replay their logs. docs/reference/compatibility.md has the promises.
//
// # What is stored
//
// Every release opens all of this. Paths are below /var/lib/holdfast. A file that names no format has format 1.
//
//   - A newer format stops the daemon: the log and its snapshots (raft/).
//   - A newer format is refused: raft/identity.json, identity/, tombstones, last-known.json, break-glass/, access files.
//     From a newer lost.json or lost-repository.json, no lost decisions are reported.
//   - A newer format is refused, and unknown keys are ignored: epoch.json, outdated.json, volume.json, life.json,
//     reset.json, deadman.json, timings.json, update-rootvg.json, update/, the repository disk, stores
//     (holdfast-store.json, image.json, signature.json), the NIM outpost's files.
//   - What cannot be read is learned again: members.json, clients.json, accepted-differences.json, notifications.json,
//     events.mark, events-failed.json, left-out.json, runner/, backups.json, backup-signatures.json, backup-tries.json,
//     update.json, identity/member-keys.json, deadman-reset, and adm/availability.* in the log directory (which takes over
//     adm/timeline.json, and is left alone if it is newer).
//   - An unknown key is named, with its line: cluster files, and snapshots of the definition.
//   - No format number: holdfast_lineage in PostgreSQL's data directory, PGDATA.holdfast beside it, DRBD's own metadata,
//     and /etc/drbd.d/holdfast.res.
//
// # The tests
//
//   - Commands and states of older formats: TestReleasedCommandsAreRead, TestReleasedStatesAreRead,
//     TestStoredLogsLeadToStoredSnapshots.
//   - Stored keys; a new one needs a new format: TestStoredKeys, TestReleasedFormatsAreClosed.
//   - State directories after a power cut, repository disks, images: TestDataFromFirstReleaseOpens and its like in
//     test/e2e, and TestDataWithWitnessOpens.
//   - A replicated PostgreSQL 15 with a current and a stale copy: TestReleasedReplicatedGroupOpens and its like.
//   - Words, calls, metrics, colon output: TestReleasedScriptsKeepWorking, TestReleasedCallsRemainCompatible,
//     TestReleasedSeriesRemainAvailable, TestReleasedColonFieldsStayInPlace.
//   - The Go packages, by apidiff: TestGoPackagesAreCompatibleWithReleases.
//   - A rolling upgrade from the last release: TestPackages, TestUpgradeFromNewestRelease, TestUpgradeUnderWritingClient.
//   - The two ways from an older one: TestOlderClusterIsUpgradedThroughTheLastRelease,
//     TestOlderClusterIsUpgradedWhileItIsStopped.
//
// The last three kinds need the releases' commits, so a shallow clone skips them. No test opens the files of an older
// NIM outpost, or an older mirrored disk.
package compat
