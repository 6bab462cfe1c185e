package linux

import (
	"context"
	"strconv"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/platform/mtab"
	"github.com/holdfast-ha/holdfast/pkg/platform/proc"
	"github.com/holdfast-ha/holdfast/pkg/platform/sandbox"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/linux/blockdev"
)

var (
	_ executor.Retained = (*FileSystems)(nil)
	_ executor.Retained = (*AllFileSystems)(nil)
)

// namespacesLast lets one look at all processes serve all file systems.
const namespacesLast = 100 * time.Millisecond

// namespaces has the mount tables of the other namespaces, by one process of each.
type namespaces struct {
	mu     sync.Mutex
	read   time.Time
	tables map[string][]mtab.Mount
}

func (n *namespaces) recent() map[string][]mtab.Mount {
	n.mu.Lock()
	defer n.mu.Unlock()
	if time.Since(n.read) > namespacesLast {
		n.tables = map[string][]mtab.Mount{}
		for _, pid := range blockdev.OtherNamespaces() {
			n.tables[pid], _ = mtab.Read(pid) // the process may have exited
		}
		n.read = time.Now()
	}
	return n.tables
}

// Retainers implements executor.Retained. It foretells what would outlast the unmount. A private view ends with that.
func (x *FileSystems) Retainers(ctx context.Context, r executor.Resource) (found []executor.Retainer) {
	s, err := x.look(ctx, r)
	if err != nil || len(s.here) == 0 || s.held.Disk.Number == 0 {
		return nil
	}
	for process, theirs := range x.namespaces.recent() {
		pid, _ := strconv.Atoi(process)
		if stays, incidental := s.outlastedIn(theirs); stays && !sandbox.IsInView(pid) {
			stat := proc.System.Stat(pid)
			found = append(found, executor.Retainer{PID: pid, Started: stat.Started, Program: stat.Command, Mount: s.held.Point, Incidental: incidental})
		}
	}
	return found
}

// outlastedIn reports whether another namespace has a mount of the file system that none of the unmounts here would remove.
func (s *sight) outlastedIn(theirs []mtab.Mount) (stays, incidental bool) {
	for _, c := range theirs {
		if !s.held.Device.is(c, s.r.FileSystem) {
			continue
		}
		_, reached := ownerAt(s.r, c.Point, theirs)
		for _, list := range [][]mtab.Mount{s.here, s.elsewhere} {
			for _, m := range list {
				outlasts, inPlace := mtab.Outlasts(c, theirs, m, s.mounts)
				reached, incidental = reached || !outlasts, incidental || outlasts && inPlace
			}
		}
		stays = stays || !reached
	}
	return stays, incidental
}

// Retainers implements executor.Retained.
func (x *AllFileSystems) Retainers(ctx context.Context, r executor.Resource) (found []executor.Retainer) {
	lines, _ := readTable(x.table) // the probe reports any error
	devices, _ := x.devices(r.All.VolumeGroup)
	for _, f := range x.known(lines, r, devices) {
		found = append(found, x.fs.Retainers(ctx, one(r, f))...)
	}
	return found
}
