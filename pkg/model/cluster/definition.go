package cluster

import (
	"strings"
	"time"
)

// A Definition is the whole cluster as the administrator wrote it: its objects and their policies. It is replicated as
// one value; a change replaces it in one log entry. Slices keep the order of the file, which is the order of every
// listing. The zero value is an empty cluster, which Validate refuses.
type Definition struct {
	Name                   string                  `json:"name"`
	Nodes                  []Node                  `json:"nodes"`
	Networks               []Network               `json:"networks,omitempty"`
	ServiceIPs             []ServiceIP             `json:"service_ips,omitempty"`
	PersistentIPs          []PersistentIP          `json:"persistent_ips,omitempty"`
	VolumeGroups           []VolumeGroup           `json:"volume_groups,omitempty"`
	FileSystems            []FileSystem            `json:"file_systems,omitempty"`
	RawDisks               []RawDisk               `json:"raw_disks,omitempty"`
	NFSExports             []NFSExport             `json:"nfs_exports,omitempty"`
	ApplicationControllers []ApplicationController `json:"application_controllers,omitempty"`
	ApplicationMonitors    []ApplicationMonitor    `json:"application_monitors,omitempty"`
	FenceDevices           []FenceDevice           `json:"fence_devices,omitempty"`
	Repositories           []Repository            `json:"repositories,omitempty"`
	ResourceGroups         []ResourceGroup         `json:"resource_groups,omitempty"`
	Dependencies           []Dependency            `json:"dependencies,omitempty"`
	FallbackTimers         []FallbackTimer         `json:"fallback_timers,omitempty"`
	Methods                []Method                `json:"methods,omitempty"`
	Events                 []EventCommands         `json:"events,omitempty"`
	UserEvents             []UserEvent             `json:"user_events,omitempty"`
	Waivers                []Waiver                `json:"waivers,omitempty"`
	FileCollections        []FileCollection        `json:"file_collections,omitempty"`
	Stores                 []Store                 `json:"stores,omitempty"`
	Backups                []Backup                `json:"backups,omitempty"`
	Settings               Settings                `json:"settings"`
	Conditions             []Condition             `json:"conditions,omitempty"`
	MirroredDisks          []MirroredDisk          `json:"mirrored_disks,omitempty"`
	Sites                  []Site                  `json:"sites,omitempty"`

	index index // see Indexed
}

// A Node is a member machine.
type Node struct {
	Name string `json:"name"`
	Site string `json:"site,omitempty"`
	// Addresses maps a network's name to the node's own (boot) address on it, with or without a prefix length. A node
	// without an entry for a network has no interface there. Agents reach each other on these addresses.
	Addresses map[string]string `json:"addresses,omitempty"`
	// Interfaces lists the node's interfaces on each network by name, the preferred one first. The network's service
	// and persistent IPs may be on any of them, and move from a failed interface to a healthy one. For a network
	// without an entry they are discovered: the interface that carries the node's address, and those with an address of
	// their own in the same subnet.
	Interfaces map[string][]string `json:"interfaces,omitempty"`
	// Capacity limits the sum of the weights of the groups that the node takes; 0 is no limit.
	Capacity int `json:"capacity,omitempty"`
	// StartOnBoot says whether cluster services that were running when the node went away start again by themselves
	// when its daemon comes back. Nil means yes. PowerHA's default is no.
	StartOnBoot *bool `json:"start_on_boot,omitempty"`
	// PlatformRestart says that the platform may start a second copy of this node elsewhere (HA restart of a virtual
	// machine); a boot proof then counts only after expiry (attack A6).
	PlatformRestart bool `json:"platform_restart,omitempty"`
	// Witness marks a node that only votes. It holds no group, runs no program and needs neither root nor a watchdog.
	Witness bool `json:"witness,omitempty"`
}

// A Network is a cluster network: heartbeats run over it, and service IPs may live on it.
type Network struct {
	Name string `json:"name"`
	// Prefix is the default prefix length of service IPs on this network. 0 means that of the node's own interface
	// there.
	Prefix int `json:"prefix,omitempty"`
	// Distribution is the preference that selects a service IP's interface among several, and the source address of a
	// node's traffic on this network: AC (the default), ACS, C, CS, CPL, ACPL, ACPLS or NOALI; see PlaceAddress and
	// SourceRuleOf.
	Distribution string `json:"distribution,omitempty"`
	// SourceIP names the service IP that is the source address under ACS, CS and ACPLS on the node that holds it. On
	// other nodes, or if it is empty, the source is the first service IP that the node holds, in definition order.
	SourceIP string `json:"source_ip,omitempty"`
	// Private networks carry heartbeats only.
	Private bool `json:"private,omitempty"`
	// ProbeTargets are addresses in the network's subnet, such as routers, that show whether a node is on the network
	// (like netmon.cf). If only one node loses them all, that node has lost the network.
	ProbeTargets []string `json:"probe_targets,omitempty"`
}

// A ServiceIP is an address that clients use and that moves with its group.
type ServiceIP struct {
	Name    string `json:"name"`
	Address string `json:"address"` // an IPv4 or IPv6 address, with no prefix length
	Network string `json:"network"`
	Prefix  int    `json:"prefix,omitempty"` // 0 means the network's prefix
	// Interface forces the interface by name. If it is empty, the network's distribution preference chooses one.
	Interface string `json:"interface,omitempty"`
	// NoConnectionReset disables resetting the connections that break when the address moves. Clients then find out by
	// themselves.
	NoConnectionReset bool `json:"no_connection_reset,omitempty"`
	// Site limits the address to the nodes of one site. Elsewhere its group runs without it.
	Site string `json:"site,omitempty"`
	// Routed means that the platform, and not ARP, decides where the address leads. See Definition.IsRouted.
	Routed bool `json:"routed,omitempty"`
	// RoutedBy is the agent that tells the platform where the address is, and Params are its parameters.
	RoutedBy string            `json:"routed_by,omitempty"`
	Params   map[string]string `json:"params,omitempty"`
}

// A PersistentIP is an alias that stays on one node while the node's daemon runs, whatever groups are there.
type PersistentIP struct {
	Name    string `json:"name"`
	Address string `json:"address"`
	Node    string `json:"node"`
	Network string `json:"network"`
	Prefix  int    `json:"prefix,omitempty"`
}

// A VolumeGroup is varied on (activated) where its group runs, and nowhere else.
type VolumeGroup struct {
	Name string `json:"name"` // the volume group's own name, the same on every node
	// PhysicalVolumes are the identifiers of its disks, which are the same on every node: PVIDs on AIX. They are needed
	// to import it on a node that does not know it; a system that finds its volume groups by itself (LVM) needs none.
	PhysicalVolumes []string `json:"physical_volumes,omitempty"`
	// Mode is "exclusive" (the default: plain varyonvg; the lease and the fence keep the other nodes away) or
	// "enhanced" (AIX: enhanced concurrent, active here and passive elsewhere, which needs RSCT group services).
	Mode string `json:"mode,omitempty"`
	// MajorNumber is assigned on import, so that the file handles of NFS clients survive a move. 0 means any free
	// number.
	MajorNumber int `json:"major_number,omitempty"`
	// Critical treats the loss of the volume group, while its group runs, as a failure of the node. FailureAction is
	// then "halt" (the default: the node resets) or "notify" (only a notification is sent). If a volume group that is
	// not critical is lost, its group moves.
	Critical      bool   `json:"critical,omitempty"`
	FailureAction string `json:"failure_action,omitempty"`
}

// A RawDisk is a disk that an application uses directly, without a file system. The device RawDiskDir/NAME exists only
// on the node where its group runs.
type RawDisk struct {
	Name string `json:"name"`
	// Device is a stable name of the disk that is the same on every node: a path below /dev/disk/by-id on Linux (which
	// contains a WWN or serial number), or a PVID on AIX.
	Device string `json:"device"`
	// Owner, Group and Permissions are those of the device in RawDiskDir: users and groups by name or number (default
	// root), the mode in octal digits (default 0600).
	Owner       string `json:"owner,omitempty"`
	Group       string `json:"group,omitempty"`
	Permissions string `json:"permissions,omitempty"`
}

// RawDiskDir is the directory that holds the devices of raw disks.
const RawDiskDir = "/dev/holdfast"

// An NFSExport is a directory of the group that clients mount, exported where the group runs.
type NFSExport struct {
	Name      string   `json:"name"`
	Directory string   `json:"directory"`         // absolute
	Clients   []string `json:"clients,omitempty"` // hosts or networks that may mount it; see AllClients and SafeDefaults
	Options   string   `json:"options,omitempty"` // as exportfs -o takes them, without the clients
}

// A FileSystem is mounted where its group runs, and nowhere else.
type FileSystem struct {
	Name       string `json:"name"`
	Device     string `json:"device"`      // block device, image file (with the option "loop"), directory (with type "bind"), or UUID=, LABEL=
	MountPoint string `json:"mount_point"` // absolute
	Type       string `json:"type,omitempty"`
	Options    string `json:"options,omitempty"` // as mount -o takes them
	// Check says whether the file system is checked (fsck in preen mode) before it is mounted: "fsck" (the default) or
	// "none".
	Check string `json:"check,omitempty"`
	// StopTimeout bounds the orderly part of the unmount, before the processes that hold the mount are killed; default
	// 10 s.
	StopTimeout time.Duration `json:"stop_timeout,omitempty"`
}

// An ApplicationController says how an application is started and stopped: by two scripts, or by an agent.
type ApplicationController struct {
	Name string `json:"name"`
	// Agent starts, stops and monitors the application instead of scripts; see ParseAgent. Timeouts that are not set
	// here come from the agent.
	Agent string `json:"agent,omitempty"`
	// Params are the agent's parameters. Values for which Secret reports true are never printed.
	Params      map[string]string `json:"params,omitempty"`
	StartScript string            `json:"start_script,omitempty"` // absolute path; arguments, if any, follow in StartArgs
	StopScript  string            `json:"stop_script,omitempty"`
	StartArgs   []string          `json:"start_args,omitempty"`
	StopArgs    []string          `json:"stop_args,omitempty"`
	// StartupMode is "foreground" (the default: the group is online once the script exits with 0) or "background".
	StartupMode  string        `json:"startup_mode,omitempty"`
	StartTimeout time.Duration `json:"start_timeout,omitempty"` // default 60 s, or the agent's own timeout
	StopTimeout  time.Duration `json:"stop_timeout,omitempty"`  // likewise
	Monitors     []string      `json:"monitors,omitempty"`
	// MonitorTimeout bounds one call of an agent's monitor. The default is the agent's own timeout, or the monitor's
	// interval if that is longer.
	MonitorTimeout time.Duration `json:"monitor_timeout,omitempty"`
	// Promotable means that the agent runs a primary on the group's holder, and a standby on its other nodes.
	Promotable bool `json:"promotable,omitempty"`
	// CopyMethod is the program that checks and repairs a promotable application's copy. The default is the shipped
	// one; see also NoCopyMethod.
	CopyMethod string `json:"copy_method,omitempty"`
	// Config lists more configuration files and directories that every standby must have as the holder has them. It is
	// no part of ApplicationKey, so a change restarts nothing.
	Config []string `json:"config,omitempty"`
	// Assistant runs on the holder, and StandbyAssistant on each standby. What they say is only a warning, and a change
	// restarts nothing.
	Assistant            string   `json:"assistant,omitempty"`
	AssistantArgs        []string `json:"assistant_args,omitempty"`
	StandbyAssistant     string   `json:"standby_assistant,omitempty"`
	StandbyAssistantArgs []string `json:"standby_assistant_args,omitempty"`
	// MonitorsSuspended means that nobody watches the running application. A start still uses its monitors.
	MonitorsSuspended bool `json:"monitors_suspended,omitempty"`
	// Detached means that the scripts only announce a start or a stop, as keepalived's notify scripts do. Nobody waits
	// for their end, and what they start is left alone. Those with the same Sequence begin in order on a node; the
	// default is the name of the application's group.
	Detached bool   `json:"detached,omitempty"`
	Sequence string `json:"sequence,omitempty"`
	// ReloadScript makes the application read its configuration again. It replaces the reload of a unit or an agent.
	ReloadScript string   `json:"reload_script,omitempty"`
	ReloadArgs   []string `json:"reload_args,omitempty"`
}

// An ApplicationMonitor watches an application.
type ApplicationMonitor struct {
	Name string `json:"name"`
	Type string `json:"type"` // "process", "custom", "agent" (asks the application's agent), "port" or "url"
	Mode string `json:"mode"` // "longrunning" (default), "startup" or "both"

	// Processes lists the command names for a process monitor, as `ps -e -o comm` or argv[0] shows them. With neither
	// names nor a PIDFile, the monitor watches the processes that the start script left running.
	Processes     []string `json:"processes,omitempty"`
	PIDFile       string   `json:"pid_file,omitempty"`       // process monitor: the file that holds the main process's id
	Owner         string   `json:"owner,omitempty"`          // process monitor: user name
	InstanceCount int      `json:"instance_count,omitempty"` // default 1

	MonitorMethod   string        `json:"monitor_method,omitempty"` // custom monitor: absolute path, exit 0 = healthy
	MonitorArgs     []string      `json:"monitor_args,omitempty"`
	MonitorInterval time.Duration `json:"monitor_interval,omitempty"` // custom monitor: both interval and timeout; default 60 s
	HungSignal      int           `json:"hung_signal,omitempty"`      // default 9
	// Depth is how thoroughly an agent checks (OCF_CHECK_LEVEL): 0 (the default), 10, 20, ... as described in its
	// documentation.
	Depth int `json:"depth,omitempty"`

	// Stabilization is how long the application may take until it is first seen healthy; default 10 s (process) or 60 s
	// (custom).
	Stabilization time.Duration `json:"stabilization,omitempty"`
	RestartCount  *int          `json:"restart_count,omitempty"` // default 3
	// RestartInterval is the time without a failure after which the restart count resets. The default is a tenth more
	// than all restarts may take.
	RestartInterval time.Duration `json:"restart_interval,omitempty"`
	FailureAction   string        `json:"failure_action,omitempty"` // "fallover" (default) or "notify"
	NotifyMethod    string        `json:"notify_method,omitempty"`
	CleanupMethod   string        `json:"cleanup_method,omitempty"` // default: the stop script
	RestartMethod   string        `json:"restart_method,omitempty"` // default: the start script

	// Port or URL is what a monitor of that type asks, at Host if that is set. See Endpoint.
	Port int    `json:"port,omitempty"`
	URL  string `json:"url,omitempty"`
	Host string `json:"host,omitempty"`
}

// A FenceDevice powers nodes off and reports whether they are off, or revokes their disk access (Storage).
type FenceDevice struct {
	Name  string   `json:"name"`
	Agent string   `json:"agent"` // absolute path of an agent with the public fence-agents stdin interface
	Nodes []string `json:"nodes"` // the nodes it can switch
	// Params are written to the agent's standard input as name=value lines.
	Params map[string]string `json:"params,omitempty"`
	// Plugs maps a node's name to the agent's "plug" (port) parameter; default: the node's name.
	Plugs   map[string]string `json:"plugs,omitempty"`
	Timeout time.Duration     `json:"timeout,omitempty"` // for one call of the agent; default 20 s
	// Levels are the fence levels that the device belongs to. A node's levels are tried in order, and all devices of a
	// level must report the node off. For example, [1] on one device and [2] on two power supplies tries the first
	// device, then both of the others. A device without levels forms a level of its own, after those that have levels.
	Levels []int `json:"levels,omitempty"`
	// CheckInterval is how often the device is probed. Nil means DefaultFenceCheck, and 0 means never.
	CheckInterval *time.Duration `json:"check_interval,omitempty"`
	// Storage marks a device whose "off" revokes a node's disk access while the node keeps running, and whose "on"
	// restores it (SCSI-3 persistent reservations). That is no proof of death; see docs/design/0012-reservations.md.
	Storage bool `json:"storage,omitempty"`
	// PowerOn lets the device power a fenced node on again once the node's death is in the log.
	PowerOn bool `json:"power_on,omitempty"`
	// Site is where the device itself stands.
	Site string `json:"site,omitempty"`
}

// Switches reports whether the device can act on a hung node, judging by its agent's name. fence_kdump only listens for
// a crash, and a heuristic only decides whether other devices are used.
func (f *FenceDevice) Switches() bool {
	agent := f.Agent[strings.LastIndex(f.Agent, "/")+1:]
	return agent != "fence_kdump" && !strings.HasPrefix(agent, "fence_heuristics_")
}

// CheckEvery returns how often the device is probed, or 0 for never.
func (f *FenceDevice) CheckEvery() time.Duration {
	if f.CheckInterval == nil {
		return DefaultFenceCheck
	}
	return *f.CheckInterval
}

// A Method is a custom action that the cluster calls. With type "verify", a verification runs the program on each node:
// exit status 0 passes, and otherwise the output is the finding. With type "notify", events are sent by mail, webhook
// or program (see Via).
type Method struct {
	Name        string        `json:"name"`
	Type        string        `json:"type"`           // "verify" or "notify"
	File        string        `json:"file,omitempty"` // absolute path
	Description string        `json:"description,omitempty"`
	Nodes       []string      `json:"nodes,omitempty"`   // verify: where it runs; notify: filters events; empty means all
	Timeout     time.Duration `json:"timeout,omitempty"` // per run or delivery attempt; default 30 s

	// These fields are for type notify only. They hold no secrets: SecretFile, and a contact that is a path, name
	// root-only files on each node.
	Contacts   []string      `json:"contacts,omitempty"` // mail addresses, one URL, or the path of a file containing one
	Events     []string      `json:"events,omitempty"`   // empty means all at or above Severity
	Severity   string        `json:"severity,omitempty"` // minimum; default "warning", or any if Events is set
	Groups     []string      `json:"groups,omitempty"`   // only events of these groups
	Text       string        `json:"text,omitempty"`     // included in each message
	Server     string        `json:"server,omitempty"`   // mail: host or host:port
	TLS        string        `json:"tls,omitempty"`      // mail: "starttls" (default), "tls" or "none"
	From       string        `json:"from,omitempty"`     // mail: the sender
	User       string        `json:"user,omitempty"`     // mail
	SecretFile string        `json:"secret_file,omitempty"`
	CAFile     string        `json:"ca_file,omitempty"` // default: the system's certificates
	Retry      int           `json:"retry,omitempty"`   // maximum attempts; 0 means until MaxAge
	MaxAge     time.Duration `json:"max_age,omitempty"` // when to give up; default 24 h
}

// A Waiver accepts a known verification finding until a given day. A waived finding is still shown, with the reason,
// and counts again after that day.
type Waiver struct {
	Name   string `json:"name"`
	Check  string `json:"check"`            // the check's number, such as V0408
	Node   string `json:"node,omitempty"`   // empty means any node
	Object string `json:"object,omitempty"` // as shown in the finding; empty means any
	Reason string `json:"reason"`
	// Expires is the last day, such as 2027-01-31 (UTC). If it is empty, the waiver never expires.
	Expires string `json:"expires,omitempty"`
}

// A FileCollection is a list of files that are kept identical on its nodes. The operator chooses whose copy wins,
// through Source or in the command that synchronises the nodes. It is never guessed from a time stamp.
type FileCollection struct {
	Name        string   `json:"name"`
	Files       []string `json:"files"` // absolute paths
	Description string   `json:"description,omitempty"`
	Nodes       []string `json:"nodes,omitempty"` // empty means all
	// Source is the node whose copy wins. Automatic synchronisation (the next two fields) requires it.
	Source string `json:"source,omitempty"`
	// SyncWithCluster synchronises the files on each clmgr sync cluster. SyncWhenChanged compares them every
	// CollectionInterval and repairs any difference.
	SyncWithCluster bool `json:"sync_with_cluster,omitempty"`
	SyncWhenChanged bool `json:"sync_when_changed,omitempty"`
}

// Settings are the cluster-wide attributes.
type Settings struct {
	SettlingTime time.Duration `json:"settling_time,omitempty"` // for OFAN groups; default 0
	// Profile names the timing profile: "default", "fast" or "careful".
	Profile string `json:"profile,omitempty"`
	// Timings override individual values of the profile; nil overrides none. Package config decodes them and package
	// lease checks them. The key is the parameter's name (watchdog_timeout, l_hard, l_soft, ...).
	Timings map[string]time.Duration `json:"timings,omitempty"`
	// DeadmanMode is "a" (reset the node; the default) or "e" (raise an event for a human).
	DeadmanMode string `json:"deadman_mode,omitempty"`
	// FailureWindow is how long an application's failure marks a node for a group; default 1 h.
	FailureWindow time.Duration `json:"failure_window,omitempty"`
	// MaxEventTime is the base after which config_too_long is raised; default 180 s. MaxGroupTime is added for steps
	// that handle groups; default 180 s.
	MaxEventTime time.Duration `json:"max_event_time,omitempty"`
	MaxGroupTime time.Duration `json:"max_group_time,omitempty"`
	// LastStanding is meant to let the last of three nodes keep running alone. It is not implemented
	// (pkg/daemon/membership/recovery/doc.go): a definition that has it still loads, but it has no effect, and
	// setting it is refused.
	LastStanding bool `json:"last_standing,omitempty"`
	// WaiveTimeProof lets class "process" deadmans give proof by time; printed with the guarantees.
	WaiveTimeProof bool `json:"waive_time_proof,omitempty"`
	// TakeDisks lets the cluster take the disks of a silent AIX node away, and then start its groups elsewhere.
	TakeDisks bool `json:"take_disks,omitempty"`
	// The cluster verifies itself daily at VerificationHour (UTC), unless NoDailyVerification is set. In between, it
	// checks for changes every VerificationInterval (default 10 min).
	VerificationHour     int           `json:"verification_hour,omitempty"`
	NoDailyVerification  bool          `json:"no_daily_verification,omitempty"`
	VerificationInterval time.Duration `json:"verification_interval,omitempty"`
	// Changes says when a change made with clmgr takes effect: "live" (the default: at once, as one log entry) or
	// "staged" (on clmgr sync cluster, as in PowerHA).
	Changes string `json:"changes,omitempty"`
	// ActionPlan says what happens when a node that was declared dead returns: "reboot" (the default: its cluster
	// services restart if they were running), "disable_rgs_autostart" (they start, but the node acquires nothing
	// automatically), or "disable_cluster_services_autostart".
	ActionPlan string `json:"action_plan,omitempty"`
	// NoRepositoryReplacement stops the cluster from replacing a lost repository volume with a backup, leaving that to
	// an operator (clmgr replace repository). RepositoryLossTime is how long the volume must be unusable on every node
	// before it counts as lost; default 60 s. See repository.go.
	NoRepositoryReplacement bool          `json:"no_repository_replacement,omitempty"`
	RepositoryLossTime      time.Duration `json:"repository_loss_time,omitempty"`
	// FreeCommands lets authorised users (access.command in a node's own file) run arbitrary commands on all nodes. It
	// is off by default.
	FreeCommands bool `json:"free_commands,omitempty"`
	// CollectionInterval is how often automatically synchronised file collections are compared; default 10 min.
	CollectionInterval time.Duration `json:"collection_interval,omitempty"`
	// Groups start and stop concurrently on a node. Those in AcquisitionOrder start first, one at a time in this order,
	// and the rest follow. Those in ReleaseOrder stop last, one at a time. Each node applies the order locally, and
	// dependencies take precedence.
	AcquisitionOrder []string `json:"acquisition_order,omitempty"`
	ReleaseOrder     []string `json:"release_order,omitempty"`
	// Tolerance is how long a node's silence is tolerated. 0 means the profile's value; see ToleranceOrDefault.
	Tolerance time.Duration `json:"tolerance,omitempty"`
	// NoPortProbes stops members from sending a SYN to the ports on which a group listens. They do so to see that no
	// firewall closes them.
	NoPortProbes bool `json:"no_port_probes,omitempty"`
	// Dialect is DialectPowerHA, or empty. It chooses the defaults, and the layouts of clmgr.
	Dialect string `json:"dialect,omitempty"`
	// BadLink says whether addresses and groups leave a link that loses packets: BadLinkMove or BadLinkAdvise. If it is
	// empty, the release that created the cluster decides.
	BadLink string `json:"bad_link,omitempty"`
	// SiteFailure is the default of ResourceGroup.SiteFailure. If it is empty, groups change their site by themselves.
	SiteFailure string `json:"site_failure,omitempty"`
}

// Values of Settings.BadLink.
const (
	BadLinkMove   = "move"
	BadLinkAdvise = "advise"
)

// DialectPowerHA makes clmgr print and decide as PowerHA does, where Holdfast has a way of its own.
const DialectPowerHA = "powerha"

// A Repository is a repository volume: a file on a file system that all nodes share, or a raw device that all of them
// see. The first volume in the list that is formatted and not lost is in use; the other such volumes are its backups,
// in order. The volume in use holds the third vote of a cluster in which two nodes vote.
type Repository struct {
	Name   string `json:"name"`
	Device string `json:"device"` // absolute path, the same on all nodes
	// UUID identifies the volume's format and is written by `clmgr format repository`. It is empty until the volume is
	// formatted.
	UUID string `json:"uuid,omitempty"`
	// Lost means that the cluster replaced this volume with a backup because no node could use it. It stays unused
	// until an operator runs clmgr format repository, or clmgr replace repository with its name.
	Lost bool `json:"lost,omitempty"`
	// Site is where the disk or its server stands.
	Site string `json:"site,omitempty"`
}

// RepositoryVoter is the name of the repository voter when it is listed among nodes. No node may have this name, nor
// that of a repository voter's server id (repository- followed by the volume's id), which the voter uses towards the
// nodes.
const RepositoryVoter = "repository-voter"
