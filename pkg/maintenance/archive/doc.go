// Package archive moves backups: from a source into a store, and from there back into a directory.
//
//	source --> list --> compression --> NUMBER.incomplete in a store --> read back --> compared --> NUMBER
//
// A Source writes a stream: GNU tar (Files) or any other Command. Pack compresses the stream and lists, while it passes, each file with its
// owner, mode, attributes and SHA-256 digest. So the source is read once. A Store then reads the image from its disk, makes the same list
// again, and compares. Only an image that is the same gets its final name. Until then it is incomplete, and does not count.
//
//	store, err := archive.Open(ctx, "/backup", clusterID)                                  // Create makes a directory a store
//	image, err := store.Take(ctx, catalog.About{...}, archive.Files{Root: "/"}, archive.Options{Compression: catalog.Zstd})
//	deleted, suspects, err := store.Prune(ctx, image.Subject, 5)
//
// If source and store are on different nodes, the node calls Pack and sends the image, the list and the Sum. The store's node writes what it
// receives into Begin's Incoming and calls Keep. To restore, the store's node sends what Read gives out, and the node calls Extract.
// Package stores does both.
//
// In a store each image is a directory JOB/SUBJECT/NUMBER with these files, so that it can be restored without this package:
//
//	image.tar.zst  the image: a tar archive in PAX format, or what the source wrote (image.mksysb, ...)
//	list.gz        one line for each file in it (Entry)
//	SHA256SUMS     for sha256sum -c
//	signature.json the cluster's signature of the image's name and of the digests of the other files (package seal)
//	image.json     what is known of the image (Image)
//	RESTORE.txt    the command that restores it
//
// In an encrypted image, the names of the first two end with .age. Restore writes files through package target.
//
// Nothing here is kept in memory as a whole: a stream needs less than 64 MiB, whatever its size and the number of its files.
//
// A write or read on a share that hangs cannot be interrupted. So call this package in a process of its own if the store may be one, and watch
// Progress from outside.
//
// # What an image leaves out
//
// No image contains sockets or fractions of seconds. The result of a backup reports these exceptions:
//
//   - files that changed or vanished while they were read, and file systems or logical volumes that were left out;
//   - btrfs subvolumes without a mount of their own, which are left out if they are read-only, and always on HOSTS;
//   - paths of more than 4,095 bytes, which Holdfast can restore, but plain `tar` cannot;
//   - times before 1970 or after 2242, which are stored as 1970 (not reported for HOSTS);
//   - a volume group that was read without snapshots for lack of space, or whose snapshots do not show the same moment.
//
// Images of HOSTS and of older versions do not record the directories above FILES, so a restore gives those to root and
// closes them to other users. The signature covers an image's name, node, time and digests, but not the marks "good",
// "proven" and "kept". A writer of the store can add an unsigned image with an old number, or for a job that was never
// signed.
//
// On AIX, Holdfast checks the exit status and message of `mksysb` or `savevg`, lists the image, and restores one file.
// Their warning 0512-003 (files not archived) puts the image in doubt, and their `-X` may enlarge /tmp. The images are not
// compressed, because a file that changes while AIX packs it can spoil the image.
//
// # How a restore protects its target
//
// The first pass reads the image and writes nothing. Besides signature, digests and existing files, it refuses these
// cases:
//
//   - A file system has no room. It needs room to hold one file twice. Sparse files are not counted.
//   - A path leads through a symbolic link, unless root owns the link and only root can change its directory.
//   - `TO` belongs to another user and lies where anybody could have made it, as in /tmp.
//   - A hard link is chosen without the file's first name.
//
// The second pass writes each file under a temporary name, compares it with the signed list, and renames it. It follows
// no link that has appeared meanwhile. Only the process that restores reads the private key of an encrypted image.
//
// # Signatures of images
//
//   - `verified`: signed by this cluster, or by your SIGNER. A restore runs.
//   - `unsigned`: made by a version that did not sign. A restore or rebuild needs UNSIGNED=yes.
//   - `foreign`: signed by another cluster, in its own store. A restore needs SIGNER= or UNSIGNED=yes; a rebuild refuses.
//   - `missing`: the nodes remember signing it, but the signature is gone. A restore needs UNSIGNED=yes.
//   - `unknown`: signed by somebody unexpected. A restore needs UNSIGNED=yes or SIGNER=.
//   - `invalid`: the signature does not fit. A restore refuses, and marks the image as damaged.
package archive
