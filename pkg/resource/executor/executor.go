// Package executor is the contract between the agent and the code that moves resources: addresses, file systems,
// applications.
//
// Every operation is idempotent and may be run twice, or after an unknown outcome. An executor never decides whether it
// may act; the grant and the log do. It keeps no state between calls that Probe could not rediscover. It reports only
// what it has observed, so a doubtful outcome is Unknown, not Stopped.
//
// # Timeouts and intervals
//
// config_too_long repeats every 30 s, and only warns.
package executor

import (
	"context"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// Kind names a type of resource.
type Kind string

// The supported kinds.
const (
	KindServiceIP    Kind = "service_ip"
	KindPersistentIP Kind = "persistent_ip"
	KindFileSystem   Kind = "file_system"
	KindApplication  Kind = "application"
	KindVolumeGroup  Kind = "volume_group"
	KindNFSExport    Kind = "nfs_export"
	KindRawDisk      Kind = "raw_disk"
	// KindAllFileSystems covers all file systems of one volume group. The resource is named after the volume group.
	KindAllFileSystems Kind = cluster.FileSystemsOf
	KindSubsystem      Kind = "src_subsystem"    // an application that AIX's System Resource Controller runs
	KindOCF            Kind = "ocf_agent"        // an application that an OCF resource agent runs
	KindUser           Kind = "user_resource"    // an application of a type that the administrator has defined
	KindSystemd        Kind = "systemd_unit"     // an application that is a systemd unit
	KindPromotable     Kind = "promotable_agent" // an application whose OCF agent runs a primary and standbys
	KindMirroredDisk   Kind = "mirrored_disk"
)

// KindOf returns the kind of executor that runs an application, based on its agent's class or else on its scripts.
func KindOf(a *cluster.ApplicationController) Kind {
	if a.Agent == "" {
		return KindApplication
	}
	n, err := cluster.ParseAgent(a.Agent)
	switch {
	case err != nil: // such a definition is rejected; no executor is registered for it
		return ""
	case a.Promotable:
		return KindPromotable
	case n.Class == cluster.AgentOCF:
		return KindOCF
	case n.Class == cluster.AgentSystemd:
		return KindSystemd
	case strings.HasPrefix(a.Agent, cluster.AgentSRC+":"):
		return KindSubsystem
	}
	return KindUser
}

// A Resource is one thing to move, with all its parameters resolved. Exactly one of the pointers is set, by Kind.
type Resource struct {
	Kind  Kind
	Name  string
	Group string // the resource group it belongs to; empty for persistent IPs

	IP          *Address
	VolumeGroup *VolumeGroup
	FileSystem  *cluster.FileSystem
	Definition  *cluster.Definition // for the other users of a device, and the sites of mirror pools; nil if standalone
	All         *AllFileSystems
	Disk        *cluster.RawDisk
	Export      *cluster.NFSExport
	App         *cluster.ApplicationController
	Mirror      *Mirror

	// PrimaryAddress is where the standbys of a promotable application reach the primary, unless its parameters say.
	PrimaryAddress string
	// OwnAddress is what PrimaryAddress would be with the primary on this node. It is empty if that is the same.
	OwnAddress string `json:",omitempty"`
	// LeastStart is how long a unit's start gets, even if its own limit is shorter.
	LeastStart time.Duration
	// Routes means that App is the agent that routes the address of this name, and not an application; see RouterOf.
	Routes bool `json:",omitempty"`
}

// LongestStart is how far the limit of a start grows by itself.
const LongestStart = 16 * time.Minute

// A Mirror is a mirrored disk as one of its two nodes sees it. The addresses have no prefix length.
type Mirror struct {
	cluster.MirroredDisk
	Node, Address     string
	Peer, PeerAddress string
}

// A VolumeGroup is a volume group with the settings from its resource group.
type VolumeGroup struct {
	cluster.VolumeGroup
	Forced     bool // FORCED_VARYON: as a last resort, vary on despite missing disks
	AutoImport bool // VG_AUTO_IMPORT: import it on nodes that do not know it
	Preempt    bool // LOST_SERVER=take_disks: an exclusive reservation is passed on, and never cleared
	// Creation has the flags with which a Sharer creates it. If it is nil, the system gets our defaults.
	Creation []string
}

// AllFileSystems stands for the file systems of a volume group that are listed in the node's own table.
type AllFileSystems struct{ VolumeGroup string }

// Status is the state that a probe found.
type Status string

const (
	Running  Status = "running"  // fully present
	Stopped  Status = "stopped"  // observed to be gone
	Degraded Status = "degraded" // partly present, or present but unhealthy
	Unknown  Status = "unknown"  // could not be observed; never treat it as Stopped
)

// A Result is the outcome of an operation, with one sentence for the operator that names the object and the cause.
type Result struct {
	Status Status
	Detail string
	Err    error // nil when the operation reached its goal (Start: Running, Stop: Stopped); for Probe, why it is Unknown
}

// An Executor handles one kind of resource. Its methods may be called concurrently for different resources; the caller
// serialises calls for the same resource. An executor returns soon after the context is done, with its child processes
// killed and reaped, or with Unknown if that is impossible.
type Executor interface {
	Kind() Kind
	// Validate checks the resource against this machine without changing anything: the script exists and is safe to
	// run, the network has an interface here, the mount point can be used. It joins all errors that it finds.
	Validate(ctx context.Context, r Resource) error
	Probe(ctx context.Context, r Resource) Result
	Start(ctx context.Context, r Resource) Result
	Stop(ctx context.Context, r Resource) Result
}

// An Announcer is an Executor whose resources must be announced to the network again for as long as they are held
// (gratuitous ARP, unsolicited neighbour advertisements).
type Announcer interface {
	Announce(ctx context.Context, r Resource) error
}

// A Mover is an Executor of resources that sit on one of this node's interfaces. Relocate moves a resource that this
// node holds from a failed interface to a healthy one, and does nothing if its interface is healthy. It is not part of
// an acquisition: the caller holds the resource before and after, under the same lease and generation. It removes the
// resource from the old interface before it adds it to the new one.
type Mover interface {
	Relocate(ctx context.Context, r Resource) (Relocation, error)
}

// A Relocation describes the result of Relocate.
type Relocation struct {
	From, To string // interfaces; From is empty if the resource vanished with its interface
	Moved    bool
	Why      string // a clause explaining the choice of To
}

// A Preparer is an Executor that can do in advance the work that Start would wait for. Prepare changes nothing, here or
// elsewhere. It may be called for resources that another node holds, and need not be followed by Start. It makes a
// Start that follows soon faster, but no less careful. It returns at once if the same resource was just prepared.
type Preparer interface {
	Prepare(ctx context.Context, r Resource)
}

// A Restarter is an Executor of resources that a monitor may clean up and restart on the same node. method, if not
// empty, is an administrator's script to use instead of the resource's own. Cleanup succeeds once no part of the
// resource is running, even if the method reports failure, because the resource had already failed. It may instead
// leave a resource alone that somebody else has just started anew.
type Restarter interface {
	Cleanup(ctx context.Context, r Resource, method string) error
	Restart(ctx context.Context, r Resource, method string) error
}

// An Extender is an Executor of file systems that can grow one while it is mounted here, together with its device where
// possible. The caller holds the resource before and after, under the same lease and generation, and releases it only
// after Extend has returned. Nothing is ever shrunk. An interrupted call can be repeated with the same total size.
type Extender interface {
	Extend(ctx context.Context, r Resource, g Growth) (Extension, error)
}

// A Growth specifies the target size of a file system.
type Growth struct {
	Bytes int64 // if 0, the current size of its device
	More  bool  // add Bytes to the current size
}

// A Maker is an Executor of volume groups that can create and remove file systems in a locally active volume group, and
// add disks to it, under the same conditions as an Extender.
type Maker interface {
	// Make creates a file system, and first the volume group if disks are given. Existing data is never touched: a
	// logical volume of that name is an error, unless an interrupted Make left it behind. After an error there is
	// either no volume, or one that only another Make will use.
	Make(ctx context.Context, r Resource, n NewFileSystem) (device string, err error)
	// Unmake removes an unused file system with its logical volume. A missing file system is not an error. With look,
	// it only checks whether there is one that could be removed once it is unused.
	Unmake(ctx context.Context, r Resource, volume, mountPoint string, look bool) error
	// AddDisks adds disks to the volume group. The caller must know that they are unused.
	AddDisks(ctx context.Context, r Resource, disks []string) error
}

// A NewFileSystem describes a file system to create.
type NewFileSystem struct {
	Name       string   // name of the logical volume
	Bytes      int64    // a minimum; volume groups allocate whole extents
	Type       string   // as for mount -t; defaults to ext4, or jfs2 on AIX
	MountPoint string   // for the node's own table on AIX
	Disks      []string // for a new volume group; the caller knows that they are unused
}

// An Extension holds a file system's size before and after, in bytes, or 0 if unknown.
type Extension struct{ Before, After int64 }

// A Watcher is an Executor that can check a resource at the depth that its monitor asks for. Depth 0 is equivalent to
// Probe.
type Watcher interface {
	Monitor(ctx context.Context, r Resource, depth int) Result
}

// A Fitter is an Executor that can detect, on a node with the necessary software, that a resource could never run as
// defined: its agent rejects the parameters, or is of an unsupported kind. An agent that is not installed yields a
// MissingError. Fit runs the agent only to read its meta-data.
type Fitter interface {
	Fit(ctx context.Context, r Resource) error
}

// A ContentChecker is an Executor that can read a disk to check whether a start could work. This is separate from
// Validate because only the node that holds the group may do it; the others may be locked out of the disk. A nil error
// means that the start could work, or that this is unknown.
type ContentChecker interface {
	CheckContent(ctx context.Context, r Resource) error
}

// Operation names for Timed.
const (
	OpProbe = "probe"
	OpStart = "start"
	OpStop  = "stop"
)

// A Timed is an Executor that knows how long an operation on one of its resources may take. It returns 0 if it does not
// know.
type Timed interface {
	Limit(ctx context.Context, r Resource, op string) time.Duration
}

// A Registry finds the executor of a kind.
type Registry map[Kind]Executor

// NewRegistry registers the daemon's executors. The list is kept in one visible place, in package daemon's wiring.
func NewRegistry(list ...Executor) Registry {
	r := Registry{}
	for _, e := range list {
		r[e.Kind()] = e
	}
	return r
}
