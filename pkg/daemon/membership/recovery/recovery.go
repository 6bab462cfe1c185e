package recovery

import (
	"context"
	"net/netip"
	"sync"
	"sync/atomic"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/quorum/consensus"
)

// Calls between nodes.
const (
	rpcRemember = "remember" // what a log knows of a server's starts
	rpcStanding = "standing" // a node's state, before a configuration is forced
)

// Recovery implements these protections on this node.
type Recovery struct {
	*member.Member
	needs Needs

	log    atomic.Pointer[Log] // nil until the log is open
	opened chan struct{}       // closed then
	// endAtStart is the log's last index before it has received anything.
	endAtStart uint64
	memory     memory
	parted     parting
	surveys    surveys

	epoch     uint64    // the cluster's, as the links use it
	newer     sync.Once // a newer epoch was heard of
	epochTold bool      // the links and the log differ in epoch; loop goroutine only
}

// Log is the replicated log. *consensus.Node implements it.
type Log interface {
	Identity() *consensus.Identity
	EndAtOpen() uint64
	Booted() bool
	Entries
}

// Entries is a member's copy of the log. *consensus.Voter implements it too.
type Entries interface {
	Voter() bool
	Committed() uint64
	Aged() uint64
	LastEntry() (index, term uint64, err error)
	Tail(f func(index, term uint64, data []byte)) error
}

// Needs lists this package's dependencies on the rest of the daemon.
type Needs struct {
	StateDir  string
	MachineID string
	ClusterID string
	RaftID    string // this node's server id
	Clock     lease.Clock
	// Addresses lists those of the machine. It is nil if the daemon has none.
	Addresses func() []netip.Prefix

	Daemon  Daemon
	Links   Links
	Volume  Volume
	Fencing Fencing
}

// Daemon is the process that recovery runs in.
type Daemon interface {
	// Fail stops the daemon.
	Fail(error)
	// LeftBehind ends this node's part in a cluster that went on without it. Call it only from the loop.
	LeftBehind(error)
	// Renew replaces this node's log by an empty one, and takes part again with that. It does not block.
	Renew()
	// KeepDefinition saves a definition as a snapshot on this node.
	KeepDefinition(name, description string, d *cluster.Definition, version uint64) error
	// Others lists the members that can tell what the log knows of this store, including the repository voter.
	Others() []string
}

// Links calls other members, even before the log is open.
type Links interface {
	Call(ctx context.Context, node, method string, body []byte) ([]byte, error)
}

// Volume is this node's use of the repository volume.
type Volume interface {
	// CanRead reports whether this node can use the volume with that id.
	CanRead(uuid string) bool
	// Forget records that no volume is in use from the given version of the definition on.
	Forget(version uint64) error
}

// Fencing switches nodes off.
type Fencing interface {
	// OffByLevel uses the fence devices of one level, and returns the proof.
	OffByLevel(ctx context.Context, d *cluster.Definition, level []cluster.FenceDevice, node string) (string, error)
}

// New returns a Recovery, reading this node's records before its log is opened.
func New(own *member.Member, needs Needs) (*Recovery, error) {
	m := &Recovery{Member: own, needs: needs, opened: make(chan struct{})}
	m.parted.own = loadLost(lostFile(needs.StateDir, false), own.Log())
	var err error
	if m.epoch, err = loadEpoch(needs.StateDir, m.raftDir()); err != nil {
		return nil, err
	}
	if err := m.loadMemory(); err != nil {
		return nil, err
	}
	member.Serve(own, rpcStanding, func(context.Context, string, []byte) (Standing, error) { return m.standing() })
	return m, nil
}

// Epoch returns the epoch of the cluster that this node belongs to.
func (rec *Recovery) Epoch() uint64 { return rec.epoch }

// Pass does this package's work in one pass of the loop. introduced means that the log knows this boot.
func (rec *Recovery) Pass(view *state.State, introduced bool) {
	rec.reconcileEpoch(view)
	rec.reconcileMemory(view, introduced)
	rec.reportLost(view)
}
