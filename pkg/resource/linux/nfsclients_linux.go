package linux

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/platform/mtab"
)

// nfsServerDir is the control directory of the kernel's NFS server, while it runs.
const nfsServerDir = "/proc/fs/nfsd"

// nfsClientsOf lists the kernel's directories (Linux 5.3) for the clients of this node's NFS server that have open or
// locked files in the file system. An NFSv4 client keeps the file system busy even after it is unexported and the
// client is unreachable. No local process has the files open, and the server waits for the client's lease, 90 s by
// default.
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

// expireNFSClients makes the server forget the clients that hold the mount. It is called once no part of the mount is
// exported. The clients find their files on the group's next node and reopen them. Their locks are lost unless the
// server's client records move with the group (docs/tasks/nfs.md). The server drops all of such a client's state, so the
// client also reopens its files in other groups' exports.
func (x *FileSystems) expireNFSClients(m mtab.Mount) {
	for _, dir := range nfsClientsOf(x.nfs, m) {
		info, _ := os.ReadFile(filepath.Join(dir, "info"))
		x.log.Warn("disconnecting an NFS client that keeps a file system busy", "mount_point", m.Point, "client", nfsClientAddress(string(info)))
		if err := os.WriteFile(filepath.Join(dir, "ctl"), []byte("expire\n"), 0); err != nil {
			x.log.Warn("the NFS client cannot be disconnected", "mount_point", m.Point, "cause", err.Error())
		}
	}
}

// nfsClientAddress extracts the client's address from the kernel's info text.
func nfsClientAddress(info string) string {
	for line := range strings.Lines(info) {
		if address, ok := strings.CutPrefix(line, "address: "); ok {
			return strings.Trim(strings.TrimSpace(address), `"`)
		}
	}
	return "?"
}
