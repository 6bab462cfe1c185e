// Package backup has the rules of backups: when a job is due, what a run does next, what it becomes when news of its parts arrives in
// any order, whether a subject is overdue, and which images may be deleted.
//
// It does no I/O and reads no clock: the caller passes in every moment and everything that it sees.
//
// A job backs up one or more subjects: nodes, volume groups, or what the job itself describes. Each time it is due, the leader makes
// one Run with one Part for each subject:
//
//	if planned, due := schedule.Due(last, now); due {                   // last: the newest run's planned time
//		run = backup.NewRun(job, planned, subjects)                     // stored before anything begins
//	}
//	for _, p := range run.Advance(rules, seen, now) {                   // in each pass, until run.Done()
//		// p.State is Running: ask p.Node to begin the part, or Stopping: ask it to stop. Both may be asked again and again.
//	}
//	run.Note(news)                                                      // what a node reports, in any order, more than once
//	run.Merge(another)                                                  // what another member has stored of the same run
//
// Every copy of a run that has received the same news is the same, whatever the order was. So members store copies, and the next
// leader merges them and goes on.
//
// The images lie in a store (pkg/maintenance/archive), which numbers them. Prune orders them by these numbers, never by a clock or a name.
// Judge tells which images look like the real data: only those push out older ones.
//
// # Names and times in a backup
//
// In FILES, a blank separates two paths only if `/`, `*` or a quote follows it. Write a path with a comma as
// `'"/data/a,b"'` or `'/data/a\,b'`, and a name with a blank in EXCLUDE as `'"My Music"'`. A pattern in EXCLUDE that
// contains a slash must begin with one. Patterns also match a leading dot, and a file with exactly that name. `**` is
// the same as `*`, and `?` matches one byte.
//
// `AT` may also be `@hourly`, `@daily`, `@weekly`, `@monthly` or `@yearly`. The time zones are built in (IANA 2025c).
// For newer rules, TIME_ZONE takes a POSIX rule such as `CET-1CEST,M3.5.0,M10.5.0/3`.
//
// # When the guard doubts an image
//
// Only an image that looks like the real data may replace an older one (for administrators (docs/tasks/backup.md)). The
// rules are in pkg/model/backup/baseline.go. An image is in doubt in these cases:
//
//   - It has no files, or all its files have become empty.
//   - Half of the bytes or half of the files are gone. The measure is the most that the job has had since the last
//     accepted image, so that slow shrinking shows too. In a job below 512 bytes and 8 files, both must happen: half of
//     the bytes and more than half of the files are gone.
//   - A path or pattern of FILES has no file with content any more.
//   - On Linux, a file system at, above or directly below such a path is no longer mounted. Further down, only disks
//     count.
//   - It takes a tenth of the room of earlier images. If the last good image cannot be read, half of that image's room
//     is enough for doubt.
//   - Half of at least 20 files have changed, and that is unusual for the job. A renamed file has not changed.
//
// A new job learns from its third image whether most files change each time. An administrator can also teach that, by
// accepting the very image in which the files changed. Accepting a later image does not teach it. The job forgets it
// after 14 calm images in a row.
//
// An image without files never replaces one with files, even if it is accepted.
//
// # Which images are kept
//
// The rules are in pkg/model/backup/retention.go. These images stay in addition to the newest KEEP good ones:
//
//   - The first of the newest week, and of each of the two newest months that have images, in UTC.
//   - The newest with 90 % of the most bytes that the job has had, and the same for files: until the data has that size
//     again, or a smaller image is accepted.
//   - The newest with a path that a guarded job no longer reads: until a later image is accepted.
//   - The KEEP images before an unusual change: until a later image is accepted.
//   - The first image in doubt, and the newest KEEP of them (empty ones count separately): until newer ones replace
//     them.
//   - The newest KEEP damaged ones, and all with an unreadable record: until an administrator deletes them.
//   - The newest proven one: until a newer one is proven.
//   - One that is marked with KEEP=yes: until the mark is removed.
//   - An incomplete one, as after a crash: until a day after its last write.
//
// When a store is full, a backup first deletes its own incomplete images. Then it deletes images beyond any job's KEEP,
// and then damaged ones and those in doubt. The first four kinds of images then count towards KEEP. Those kept for
// their age get at most half of the places, and those from before an unusual change come next.
package backup
