// Package rebuild brings the system of a dead node back from its image.
//
//	node3, from its rescue ISO          a member, through the leader
//	1 finds the system's disks
//	2 draws a secret, shows a code      keeps in mind who asks
//	                                    an administrator types the code: the log admits the secret
//	3 looks at the disks again          the log notes: restoring
//	4 ReaR makes the file systems
//	5 gets the image, unpacks it        sends it (Source)
//	6 leaves a join token               the log notes: restored
//	7 boots, joins as a new server      the log notes: joined
//
// All that must survive is in the log (state.Rebuild), and the rescue system asks until it gets an answer. So it does not matter which node leads.
// Rescue is its side. ISO makes the rescue system with ReaR while the node is well.
//
// A rebuild's code is valid for a day, and `clmgr add token` or `clmgr rotate ca` voids it. An image counts as one of a
// whole node if it has at least 1,000 files, and its job has no FILES, COMMAND or volume groups. The kernel and RAM
// disk of a network boot are signed.
package rebuild
