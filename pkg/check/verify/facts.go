package verify

import (
	"time"

	"github.com/holdfast-ha/holdfast/pkg/lvm"
)

// Facts holds one node's observations of itself for one verification.
type Facts struct {
	Node    string        `json:"node"`
	Time    time.Time     `json:"time"` // its wall clock when the scan started
	Took    time.Duration `json:"took"`
	Version string        `json:"version"`
	Format  int           `json:"format"` // the newest format of the replicated state that its daemon understands
	// Definition is the version of the definition that is in force there.
	Definition uint64 `json:"definition"`

	System     System               `json:"system"`
	Interfaces []Interface          `json:"interfaces,omitempty"`
	Reach      []Reach              `json:"reach,omitempty"`
	Names      map[string]Name      `json:"names,omitempty"` // what labels and node names resolve to there
	Files      map[string]File      `json:"files,omitempty"` // by path
	Devices    map[string]Device    `json:"devices,omitempty"`
	Mounts     []Mount              `json:"mounts,omitempty"`
	Boot       []Mount              `json:"boot,omitempty"`      // what the system would mount by itself at boot: fstab or /etc/filesystems
	Resources  map[string]string    `json:"resources,omitempty"` // volume groups and exports, by kind and name: why each is unusable there, or ""
	Space      map[string]Space     `json:"space,omitempty"`
	Users      map[string]string    `json:"users,omitempty"` // user names to numbers; empty: unknown there
	Programs   map[string]string    `json:"programs,omitempty"`
	Settings   map[string]string    `json:"settings,omitempty"` // kernel settings, as net.ipv4.conf.all.rp_filter
	Units      map[string]Unit      `json:"units,omitempty"`
	Certs      []Cert               `json:"certs,omitempty"`
	CA         string               `json:"ca,omitempty"` // fingerprint
	Deadman    Deadman              `json:"deadman"`
	Daemon     Daemon               `json:"daemon"`
	Power      map[string]Power     `json:"power,omitempty"`   // by "device/node": what fence devices answered
	Methods    map[string]MethodRun `json:"methods,omitempty"` // by the method's name
	// Targets gives, for each network that is not private, the reason why no probe target answers the node, or "" if
	// one does.
	Targets map[string]string `json:"targets,omitempty"`
	// Agents lists the problems that the node found with the agents and units of its groups.
	Agents []AgentFinding `json:"agents,omitempty"`
	// Evidence lists what the node has seen of the running groups, and how it differs from their holders.
	Evidence []EvidenceFinding `json:"evidence,omitempty"`
	// Databases describes the promotable applications that have a copy on the node, by name.
	Databases map[string]Database `json:"databases,omitempty"`
	// FenceFaults lists the errors in the definitions of fence devices.
	FenceFaults []FenceFault `json:"fence_faults,omitempty"`
	// Secrets gives, for each secret file that a method of type notify names, the reason why it cannot be used, or ""
	// if it can. Neither its contents nor its digest leave the node.
	Secrets map[string]string `json:"secrets,omitempty"`

	// Rivals describes the other cluster managers that could act on the resources of the groups, or on the watchdog.
	Rivals []string `json:"rivals,omitempty"`

	// EndlessQueues names, for each group, the multipath disks that queue requests without limit when they have no path.
	EndlessQueues map[string][]string `json:"endless_queues,omitempty"`

	// Layouts lists how AIX's volume groups differ on this standby from their holders.
	Layouts []LayoutFinding `json:"layouts,omitempty"`
	// Unguarded lists the mount points without AIX's mount guard, by the volume groups that the node holds.
	Unguarded map[string][]string `json:"unguarded,omitempty"`
	// Volumes has what is doubtful in those volume groups.
	Volumes map[string]VolumeDoubts `json:"volumes,omitempty"`
	// Spreads says where their copies lie, if the cluster has sites.
	Spreads map[string]lvm.Spread `json:"spreads,omitempty"`

	// UnpolledAdapters lists AIX's virtual adapters on the cluster's networks that have poll_uplink=no.
	UnpolledAdapters []string `json:"unpolled_adapters,omitempty"`
	// RootNotCritical means that AIX says that rootvg is not a critical volume group.
	RootNotCritical bool `json:"root_not_critical,omitempty"`

	// FileSizeLimit is the size in bytes at which the files of the daemon and its children end, or 0.
	FileSizeLimit uint64 `json:"file_size_limit,omitempty"`

	// Worker says why clworker cannot be run. It is empty if it can.
	Worker string `json:"worker,omitempty"`

	// NodeFile says why a daemon would refuse the node file as it is now.
	NodeFile string `json:"node_file,omitempty"`

	// Servers has the addresses of the NFS servers from which repository files are mounted, by repository.
	Servers map[string]string `json:"servers,omitempty"`

	// Mirrors describes the mirrored disks of the node's groups, by name.
	Mirrors map[string]Mirror `json:"mirrors,omitempty"`

	// Missed lists, by subject, the facts that could not be collected. Checks that need them report that instead of
	// passing.
	Missed map[string]string `json:"missed,omitempty"`

	// Skew is how far the node's wall clock is from the asking node's, known within Uncertain. The asking node fills both in.
	Skew      time.Duration `json:"skew"`
	Uncertain time.Duration `json:"uncertain"`
}

// A System is the machine and its operating system.
type System struct {
	OS, Arch, Kernel string
	Hostname         string
	TimeZone         string
	CPUs             int
	MemoryMiB        int64
	// Virtual names the hypervisor. It is empty on bare metal or if unknown.
	Virtual string
	// ClockSynchronised is nil if the system does not say.
	ClockSynchronised *bool
	// ClockSteps means that nothing keeps the clock from being stepped back, on a system whose timers follow it. It is
	// nil if they do not, or if the system does not say.
	ClockSteps *bool
	UID        int
	// Contained means that the machine is a namespace within another (a lab), so some of its facts are the host's.
	Contained bool
}

// An Interface is one of the node's network interfaces.
type Interface struct {
	Name      string
	Up        bool
	Carrier   string // operational state, as up, down, unknown
	MTU       int
	Loopback  bool
	MAC       string
	Addresses []string // with prefix lengths
}

// A Reach is one attempt to reach another member on a network.
type Reach struct {
	Node, Network, Address string
	Error                  string // empty: it answered
	Via                    string // the next router, if there is one and it is known
	Took                   time.Duration
}

// A Name is the result of resolving a name.
type Name struct {
	Addresses []string
	Error     string
}

// A File is one path that the definition names.
type File struct {
	Exists bool
	Kind   string // file, directory, device, symlink to nothing, other
	Mode   uint32 // permission bits
	UID    int
	Size   int64
	Digest string // SHA-256 in hexadecimal; empty if not a regular file or too large
	Unsafe string // why it may not be run with the daemon's rights; empty: it may
	// Changeable says who but root can change the file. Unlike Unsafe, it also covers one that is not executable.
	Changeable string `json:",omitempty"`
	Script     string // the interpreter of a #! line
	Runner     bool   // that interpreter is there and executable
	NoHead     bool   // neither a #! line nor a binary
	CRLF       bool   // the #! line ends in a carriage return
	Empty      bool   // a directory without entries
	Mounted    bool   // something is mounted on it
	Shared     string // the type of the file system that it is on, where other machines can mount that too
	Real       string // the resolved mount point, if its path has a symbolic link
	Error      string // why it could not be inspected
	// Unlabelled is true if a file system is mounted on it that has no SELinux label.
	Unlabelled bool `json:",omitempty"`
}

// A Device describes a file system's device on this node.
type Device struct {
	Exists bool
	Kind   string // block, file, directory, other
	UUID   string // of the file system on it, where it can be read
	Type   string // ext, xfs, btrfs, swap, lvm; empty: not known
	Size   int64
	Number string // identity on this node, whatever the name: the device number, or an image's file
	Error  string
}

// A Mount is one mounted file system, or one entry of the system's own table.
type Mount struct {
	Source, Point, Type string
	Auto                bool // an entry that the system mounts at boot
	Line                int
	Server              string // the address of a mounted file system's server
}

// Space is the free space on the file system that holds a path.
type Space struct {
	FreeMiB, TotalMiB   int64
	FreeInodes, Inodes  int64
	ReadOnly            bool
	NetworkFileSystem   string
	SameDeviceAsRoot    bool
	Error               string
	Purpose             string // as "the daemon's state"
	NeedMiB             int64
	TemporaryFileSystem bool
}

// A Unit is a service of the system's manager.
type Unit struct {
	Exists, Enabled bool
}

// A Cert is a certificate of this node's identity.
type Cert struct {
	What                string // "the node's certificate", "the cluster's CA"
	NotBefore, NotAfter time.Time
}

// A Deadman describes the deadman that backs the node's lease.
type Deadman struct {
	Connected   bool
	Class       string
	Backend     string
	Device      string
	Mode        string
	Armed       bool
	Watchdog    time.Duration // in force at the device
	Counted     time.Duration // the timeout that the proof assumes; doubled without a second holder
	Held        bool
	NoWayOut    bool
	TakenOver   bool
	Warnings    []string
	Causes      map[string]string `json:",omitempty"` // the code of each warning that has one
	WorstMargin time.Duration     // the smallest margin of a pet before its kill timer; 0: none yet
}

// A Daemon describes the setup of the node's daemon.
type Daemon struct {
	Port, GossipPort int
	Metrics          string
	ListensAnywhere  bool            // on all addresses of the machine
	Files            map[string]File // its own directories and keys, by purpose
	Running          []string        // groups that it holds, as far as it knows
}

// A FenceFault is something wrong with a fence device.
type FenceFault struct {
	Device string
	Kind   string // agent, definition, shared, idle
	Text   string
}

// A Power is a fence device's answer.
type Power struct {
	State string // on, off
	Error string
}

// A MethodRun is the result of a custom method on this node.
type MethodRun struct {
	Exit   int
	Output string // bounded
	Error  string // it could not be run, or did not end
	Took   time.Duration
}
