package footprint

import (
	"context"
	"maps"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/check/drift"
	"github.com/holdfast-ha/holdfast/pkg/check/drift/assistant"
	"github.com/holdfast-ha/holdfast/pkg/check/drift/firewall"
	"github.com/holdfast-ha/holdfast/pkg/platform/mtab"
	"github.com/holdfast-ha/holdfast/pkg/platform/pkgdb"
)

// forgetAfter is how long the digest or the origin of a file that nobody asks for is kept.
const forgetAfter = 15 * time.Minute

// A Machine is this node's system. It remembers what is costly to find out, and is safe for concurrent use.
type Machine struct {
	// Root is where the machine's files are. It is empty except in tests.
	Root      string
	Directory Directory
	Mounts    func() ([]mtab.Mount, error)
	Origins   func(ctx context.Context, paths []string) (map[string]pkgdb.Origin, error)
	// Measure returns the size of a block device without opening it, and Identify reads its format. Both may be nil.
	Measure  func(device string) (d drift.Disk, number string, ok bool)
	Identify func(device string) (format string, err error)
	Resolve  func(ctx context.Context, host string) ([]string, error)
	// Began returns when the oldest and the newest of these processes were started, or zero times.
	Began     func(pids []int) (oldest, newest time.Time)
	Processes Processes
	// Firewall reads the rules. It is nil on a system without nftables.
	Firewall func(context.Context) (Rules, error)
	// Assistants runs them. It may be nil.
	Assistants func(context.Context, assistant.Job) (assistant.Answer, error)

	rules     ruleCache
	mu        sync.Mutex
	site      drift.Site
	contents  map[string]*content
	origins   map[string]*origin
	formats   map[string]*format
	lookups   map[string]lookup
	histories map[string]*history
	parsed    map[parse]*verdict
	paused    map[uint64]*Look // by round
	services  atomic.Pointer[serviceTable]
}

// System returns the machine that this program runs on.
func System() *Machine {
	return &Machine{Directory: systemDirectory{}, Mounts: mounts,
		Origins: pkgdb.Origins, Measure: measure, Identify: identify,
		Resolve: net.DefaultResolver.LookupHost, Began: began, Processes: Proc{}, Assistants: assistant.Run,
		Firewall: func(ctx context.Context) (Rules, error) { return firewall.Read(ctx) }}
}

// Processes shows what the processes of a machine do.
type Processes interface {
	Inspect(pids []int) drift.Running
	SocketsOfInit() []uint32
	Receives(drift.Running) bool
}

// Proc implements Processes for this machine.
type Proc struct{}

// A Look sees each path once, however many groups use it. It is for one goroutine.
type Look struct {
	m      *Machine
	site   drift.Site
	now    time.Time
	began  int64            // by the clock of the files
	places map[string]place // by mount point
	seen   map[string]*entry
	users  map[string]user
	listed map[string][]string // by directory
	named  map[accountID]string
	// inStores lets it enter those of container engines.
	inStores bool
}

// Begin begins a look at the machine as it is now.
func (m *Machine) Begin(site drift.Site) *Look {
	l := &Look{m: m, site: site, now: time.Now(), began: drift.FileTime(), places: map[string]place{}, seen: map[string]*entry{}, users: map[string]user{},
		listed: map[string][]string{}, named: map[accountID]string{}}
	mounts, _ := m.Mounts() // AIX has no such table, and only declared files are compared there
	for _, mount := range mounts {
		switch {
		case mount.OfSystem():
			l.places[mount.Point] = onSystem
		case mount.Local():
			l.places[mount.Point] = onLocalDisk
		default:
			l.places[mount.Point] = away
		}
	}
	for _, point := range site.Shared {
		l.places[point] = away
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.contents == nil || m.site.Key != site.Key || !slices.Equal(m.site.Own, site.Own) || !slices.Equal(m.site.Others, site.Others) {
		m.site, m.contents, m.origins, m.formats = site, map[string]*content{}, map[string]*origin{}, map[string]*format{}
		m.lookups, m.histories = map[string]lookup{}, map[string]*history{}
	}
	maps.DeleteFunc(m.parsed, func(_ parse, v *verdict) bool { return l.now.Sub(v.used) > forgetAfter })
	maps.DeleteFunc(m.lookups, func(_ string, x lookup) bool { return l.now.Sub(x.asked) > rereadAfter })
	maps.DeleteFunc(m.contents, func(_ string, c *content) bool { return l.now.Sub(c.used) > forgetAfter })
	maps.DeleteFunc(m.histories, func(_ string, h *history) bool { return l.now.Sub(h.seen) > forgetAfter })
	maps.DeleteFunc(m.origins, func(_ string, o *origin) bool { return l.now.Sub(o.used) > forgetAfter })
	return l
}
