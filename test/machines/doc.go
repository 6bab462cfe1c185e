// Package machines makes Linux machines with a systemd each on one host, for the end-to-end tests and the soak. It needs root.
//
// A machine is the host's root file system under an overlay in memory, in namespaces of its own, with its own systemd, D-Bus and
// logind. The machines of a Room share a network, a directory and any number of disks. Each has a stand-in for a watchdog, and a
// state directory on a file system of its own: XFS on the odd machines, ext4 on the even ones.
//
// A machine has no kernel of its own: there are no modules and no device events, and a crash loses unwritten data only on the
// shared disks.
package machines
