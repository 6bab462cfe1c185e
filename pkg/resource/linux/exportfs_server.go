package linux

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/holdfast-ha/holdfast/pkg/platform/proc"
)

// mountDaemons are the programs that supply the exports to the kernel's server. Without one, a client hangs as soon as
// the kernel has to ask: at a mount, after a takeover, and when its cache expires.
var mountDaemons = []string{"rpc.mountd", "nfsv4.exportd"}

// A NFSServer is the NFS server of this node.
type NFSServer struct {
	Dir  string // the kernel's /proc/fs/nfsd
	Proc string // /proc

	daemon atomic.Int64 // the process ID at which the mount daemon was last seen, which saves a search
}

// Check returns an error if the server could not serve an export.
func (s *NFSServer) Check() error {
	text, err := os.ReadFile(filepath.Join(s.Dir, "threads"))
	if n, _ := strconv.Atoi(strings.TrimSpace(string(text))); err != nil || n <= 0 {
		return errors.New("the NFS server does not run on this node; install and start it on all nodes of the group " +
			"(systemctl enable --now nfs-server)")
	}
	if !s.hasMountDaemon() {
		return errors.New("the NFS server's rpc.mountd does not run on this node; start it (systemctl start nfs-mountd)")
	}
	return nil
}

func (s *NFSServer) hasMountDaemon() bool {
	if s.isMountDaemon(int(s.daemon.Load())) {
		return true
	}
	pids, err := proc.Table(s.Proc).PIDs()
	if err != nil {
		return true // unknown, which is no reason to move a group
	}
	for _, pid := range pids {
		if s.isMountDaemon(pid) {
			s.daemon.Store(int64(pid))
			return true
		}
	}
	return false
}

func (s *NFSServer) isMountDaemon(pid int) bool {
	return slices.Contains(mountDaemons, proc.Table(s.Proc).Command(pid))
}
