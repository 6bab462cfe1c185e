package linux

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/executor/linux/mtab"
)

// nfsServerDir is where the kernel's NFS server shows itself, when it runs.
const nfsServerDir = "/proc/fs/nfsd"

// nfsClientsOf lists the clients of this node's NFS server that have something open or locked in the file system, as directories of the kernel
// (Linux 5.3). An NFSv4 client keeps it busy also when it is exported no more and the client cannot be reached: no process of this node has
// the files open, and the server waits for the client's lease, 90 s by default.
func nfsClientsOf(server string, m mtab.Mount) []string {
	dirs, _ := filepath.Glob(filepath.Join(server, "clients", "*"))
	var out []string
	for _, dir := range dirs {
		if states, err := os.ReadFile(filepath.Join(dir, "states")); err == nil && strings.Contains(string(states), fmt.Sprintf("superblock: \"%02x:%02x:", m.Major, m.Minor)) {
			out = append(out, dir)
		}
	}
	return out
}

// expireNFSClients makes the server forget the clients that hold the mount. It is called when nothing of it is exported any more: they find their files
// again where the group goes, and open them anew. Their locks are lost, except where the server's memory of its clients goes with the
// group (docs/nfs.md). The server forgets all that such a client has from it: in another group's exports it opens its files anew too.
func (x *FileSystems) expireNFSClients(m mtab.Mount) {
	for _, dir := range nfsClientsOf(x.nfs, m) {
		info, _ := os.ReadFile(filepath.Join(dir, "info"))
		x.log.Warn("disconnecting an NFS client that keeps a file system busy", "mount_point", m.Point, "client", nfsClientAddress(string(info)))
		if err := os.WriteFile(filepath.Join(dir, "ctl"), []byte("expire\n"), 0); err != nil {
			x.log.Warn("the NFS client cannot be disconnected", "mount_point", m.Point, "cause", err.Error())
		}
	}
}

// nfsClientAddress is the client's address in what the kernel says of it.
func nfsClientAddress(info string) string {
	for line := range strings.Lines(info) {
		if address, ok := strings.CutPrefix(line, "address: "); ok {
			return strings.Trim(strings.TrimSpace(address), `"`)
		}
	}
	return "?"
}
