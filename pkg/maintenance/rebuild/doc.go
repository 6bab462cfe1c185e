// Package rebuild decides how a node's system comes back from an image, and above all: onto which disk.
//
// A node of a cluster sees disks that other nodes use. So the target is never found by its name or size. While the node is well, a Record notes by
// serial number and WWN which disks its system is on, and what the others carry. In the rescue system, Choose finds the same disks again. It
// refuses a disk that carries anything else, and the rescue system then ends before anything is written.
//
// The package is pure: others read the disks (pkg/daemon/feature/rebuild) and run Relax-and-Recover (ReaR).
package rebuild
