package api

import "time"

// Unknown is the value of every state field whose state is not known.
const Unknown = "UNKNOWN"

// States of the cluster (the STATE of `clmgr query cluster`).
const (
	ClusterNotConfigured = "NOT_CONFIGURED" // this node belongs to no cluster
	ClusterOffline       = "OFFLINE"        // cluster services run on no node
	ClusterStable        = "STABLE"         // nothing is planned and nothing is being done, as of AppliedIndex
	ClusterUnstable      = "UNSTABLE"       // something is planned or being done
	ClusterError         = "ERROR"          // settled, but a group is in ERROR or a step waits for the operator
)

// States of a node.
const (
	NodeNormal      = "NORMAL"      // cluster services run
	NodeOffline     = "OFFLINE"     // the daemon is a member, cluster services are stopped
	NodeUnmanaged   = "UNMANAGED"   // services were stopped with unmanage; its groups continue to run, but nobody watches them
	NodeJoining     = "JOINING"     // services start
	NodeLeaving     = "LEAVING"     // services stop
	NodeSilent      = "SILENT"      // it does not answer, but may still be running
	NodeIsolated    = "ISOLATED"    // no network reaches it, but it still writes to the repository volume; it hands over its groups
	NodeDead        = "DEAD"        // it is certainly down and has not come back
	NodeQuarantined = "QUARANTINED" // takes no groups until cleared
)

// Raw states of a node, in the words of clstrmgrES.
const (
	RawNotConfigured = "NOT_CONFIGURED"
	RawInit          = "ST_INIT"
	RawJoining       = "ST_JOINING"
	RawVoting        = "ST_VOTING"
	RawRunning       = "ST_RP_RUNNING"
	RawBarrier       = "ST_BARRIER"
	RawUnstable      = "ST_UNSTABLE"
	RawFailed        = "ST_RP_FAILED"
	RawStable        = "ST_STABLE"
)

// States of a group on one node.
const (
	GroupOffline   = "OFFLINE"
	GroupAcquiring = "ACQUIRING"
	GroupOnline    = "ONLINE"
	GroupReleasing = "RELEASING"
	GroupError     = "ERROR"
	GroupTempError = "TEMP_ERROR"
	GroupUnmanaged = "UNMANAGED"
)

// Why a group is OFFLINE on a node, in the words that follow "OFFLINE DUE TO".
const (
	DueFallover      = "FALLOVER"
	DueParentOffline = "PARENT OFFLINE"
	DueLackOfNode    = "LACK OF NODE"
	DueTargetOffline = "TARGET OFFLINE"
	DueNodeForced    = "NODE FORCED DOWN"
)

// States of anything that is up or down: networks, addresses, interfaces.
const (
	Up   = "UP"
	Down = "DOWN"
)

// States of an application, in the words of `clRGinfo -m`.
const (
	AppMonitored    = "ONLINE MONITORED"
	AppNotMonitored = "ONLINE NOT MONITORED"
	AppSuspended    = "ONLINE MONITOR SUSPENDED"
	AppMonFailed    = "ONLINE MONITOR FAILED"
	AppFailed       = "ONLINE FAILED"
	AppOffline      = "OFFLINE"
)

// A Status is the whole cluster at one moment, as one node knows it.
type Status struct {
	// Version increases whenever anything here changes, except ages and Time. It is comparable only between answers
	// with the same Instance, which names one run of the daemon.
	Version  uint64        `json:"version"`
	Instance string        `json:"instance"`
	Time     time.Time     `json:"time"` // the answering node's clock
	Cluster  Cluster       `json:"cluster"`
	Nodes    []Node        `json:"nodes"`  // in the definition's order
	Groups   []Group       `json:"groups"` // in the definition's order
	Networks []Network     `json:"networks,omitempty"`
	Fences   []FenceDevice `json:"fence_devices,omitempty"` // in the definition's order
	Pending  []PendingStep `json:"pending,omitempty"`       // steps in progress
	// Severity is the state of the cluster as a whole: SeverityOK, SeverityWarning, SeverityError or SeverityUnknown.
	Severity Severity `json:"severity,omitempty"`
	// Problems are the reasons, the worst first, then information (SeverityInfo).
	Problems []Problem `json:"problems,omitempty"`
	// Concerns are the failures that the nodes have reported to each other, such as an overdue backup. Problems
	// includes them.
	Concerns []Problem `json:"concerns,omitempty"`
	// Conditions are in the definition's order.
	Conditions []Condition `json:"conditions,omitempty"`
	// Dependencies are in the definition's order.
	Dependencies []Dependency `json:"dependencies,omitempty"`
	// Sites are in the definition's order.
	Sites []Site `json:"sites,omitempty"`
	// Offers has the advised commands that would be refused now, or would interrupt a group. Problems follows them.
	Offers []Offer `json:"offers,omitempty"`
	// Works says who works on which groups and nodes, the newest first.
	Works []Work `json:"works,omitempty"`
	// Orders wait for their time, the next one first.
	Orders []Order `json:"orders,omitempty"`
}

// Heard returns when the answering node last had the newest data, or the zero time if it never had.
func (s *Status) Heard() time.Time {
	if s.Cluster.AgeSeconds == nil {
		return time.Time{}
	}
	return s.Time.Add(-time.Duration(*s.Cluster.AgeSeconds * float64(time.Second)).Round(time.Millisecond))
}

// Node returns the named node, or nil if there is none.
func (s *Status) Node(name string) *Node {
	for i := range s.Nodes {
		if s.Nodes[i].Name == name {
			return &s.Nodes[i]
		}
	}
	return nil
}

// ServingNodes returns the nodes that can hold groups, which are all but the witnesses.
func (s *Status) ServingNodes() []*Node {
	var out []*Node
	for i := range s.Nodes {
		if !s.Nodes[i].Witness {
			out = append(out, &s.Nodes[i])
		}
	}
	return out
}

// Group returns the named group, or nil if there is none.
func (s *Status) Group(name string) *Group {
	for i := range s.Groups {
		if s.Groups[i].Name == name {
			return &s.Groups[i]
		}
	}
	return nil
}

// Cluster is the cluster as a whole.
type Cluster struct {
	Name         string `json:"name"`
	UUID         string `json:"uuid"`
	ID           uint64 `json:"id,omitempty"` // the short number that PowerHA's tools show, made from the UUID
	State        string `json:"state"`
	Epoch        uint64 `json:"epoch"`
	Term         uint64 `json:"term,omitempty"`
	AppliedIndex uint64 `json:"applied_index"`
	Leader       string `json:"leader"` // empty: none known
	LocalNode    string `json:"local_node"`
	Quorum       Quorum `json:"quorum"`
	// Repository is the repository volume in use; nil without one.
	Repository *Repository `json:"repository,omitempty"`
	// Backups are the formatted repository volumes that are not in use: those that may take its place, the first choice
	// first, then those that were lost.
	Backups []Backup `json:"repository_backups,omitempty"`
	// AgeSeconds is how long ago this node last had the newest data (it heard from the leader, or is the leader); 0
	// means now. It is nil if the node has not heard from a leader since it started. Tools treat data older than
	// StaleSeconds as stale.
	AgeSeconds        *float64 `json:"age_seconds"`
	StaleSeconds      float64  `json:"stale_seconds"`
	Profile           string   `json:"profile,omitempty"`
	DeadmanMode       string   `json:"deadman_mode,omitempty"`
	DefinitionVersion uint64   `json:"definition_version"`
	// GossipKeys are the numbers of the gossip keys in force, with the sending key first. There are two during a
	// rotation.
	GossipKeys []uint64 `json:"gossip_keys,omitempty"`
	// CA is the cluster's CA.
	CA Authority `json:"ca,omitzero"`
	// Unsynced means that a staged definition waits for a sync; StagedVersion counts the changes of what is staged.
	Unsynced       bool   `json:"unsynced,omitempty"`
	StagedVersion  uint64 `json:"staged_version,omitempty"`
	ProductVersion string `json:"product_version,omitempty"`
	// OnAIX means that this node manages its resources with the commands of AIX.
	OnAIX           bool    `json:"on_aix,omitempty"`
	SettlingSeconds float64 `json:"settling_seconds,omitempty"`
	// SlowSeconds is how long a start, stop or move may take before it is worth a warning.
	SlowSeconds float64 `json:"slow_seconds,omitempty"`
	// Warnings are sentences that the operator should know, for example that the next failure stops the cluster, or
	// that a device was never tested.
	Warnings []string `json:"warnings,omitempty"`
	// Remarks are those Warnings that are about the protection of the answering node. They need no action now.
	Remarks []string `json:"remarks,omitempty"`
	// Findings has Quorum.Risk, and those Warnings that no other field shows, as problems.
	Findings []Problem `json:"findings,omitzero"`
	// CutOff means that no network reaches the answering node, while the leader still renews its lease through the
	// repository volume.
	CutOff bool `json:"cut_off,omitempty"`
	// Patience is nil without a definition.
	Patience *Patience `json:"patience,omitempty"`
	// LeftOutBy is set on a node that belongs to no cluster, because the configuration was forced without it. It names a
	// member.
	LeftOutBy string `json:"left_out_by,omitempty"`
	// Turn is nil while nobody has it.
	Turn *Turn `json:"turn,omitempty"`
}

// An Authority is the cluster's CA and the progress of its rotation.
type Authority struct {
	Name string `json:"name"` // SHA-256 of its certificate, in hexadecimal
	// Step is empty unless the CA is being replaced: AuthorityTrust, AuthorityUse.
	Step string `json:"step,omitempty"`
	// Waits are the nodes that the rotation waits for.
	Waits []string `json:"waits,omitempty"`
	// Left are the nodes that were left out of a rotation. They must join again.
	Left []string `json:"left,omitempty"`
}

// The values of Authority.Step.
const (
	AuthorityTrust = "trust" // every node is being made to trust the new CA as well as the old
	AuthorityUse   = "use"   // every node is being given a certificate from the new CA
)

// Stale reports whether the knowledge behind a status is too old to be trusted.
func (c *Cluster) Stale() bool {
	if c.State == ClusterNotConfigured {
		return false
	}
	return c.AgeSeconds == nil || *c.AgeSeconds > c.StaleSeconds
}

// A Repository is the repository volume in use, as the answering node sees it.
type Repository struct {
	Name     string `json:"name"`
	Device   string `json:"device"`
	UUID     string `json:"uuid"`
	Host     string `json:"host,omitempty"` // the node that runs the repository voter; empty: none is known
	Voter    bool   `json:"voter"`          // it votes
	Alive    bool   `json:"alive"`
	Sentence string `json:"sentence"`
	// Leaving are the ids of the volumes that this one replaces and that still vote.
	Leaving []string `json:"leaving,omitempty"`
	// Replacement is set for a volume that does not answer and has backups. It says when a backup will replace it, or
	// why none will.
	Replacement string `json:"replacement,omitempty"`
	Site        string `json:"site,omitempty"`
}

// A FenceDevice is the result of the last checks of a fence device.
type FenceDevice struct {
	Name     string    `json:"name"`
	State    string    `json:"state"`             // answers, down or unknown
	Since    time.Time `json:"since,omitzero"`    // of that state
	Sentence string    `json:"sentence"`          // its last answer, or why there is none
	Storage  bool      `json:"storage,omitempty"` // it blocks access to disks instead of switching power
	// FalseOff means that the device is down because it has reported a running node as off.
	FalseOff bool `json:"false_off,omitempty"`
	// OffFailed means that the device is down because it could not switch a node off, although it answers.
	OffFailed bool   `json:"off_failed,omitempty"`
	Site      string `json:"site,omitempty"`
}

// The values of FenceDevice.State.
const (
	FenceAnswers = "answers"
	FenceDown    = "down"
	FenceUnknown = "unknown" // it was not checked, or is not to be checked
)

// A Backup is a repository volume that is not in use.
type Backup struct {
	Name     string `json:"name"`
	Device   string `json:"device"`
	UUID     string `json:"uuid"`
	State    string `json:"state"` // usable, unusable, unknown or lost; as all nodes found it if the leader answers, else as this node did
	Sentence string `json:"sentence"`
}

// The values of Backup.State.
const (
	BackupUsable   = "usable"
	BackupUnusable = "unusable"
	BackupUnknown  = "unknown" // not checked yet
	BackupLost     = "lost"    // it was in use, and another has taken its place
)

// A Quorum says whether the cluster has a majority, and how many failures it can survive.
type Quorum struct {
	Have     bool   `json:"have"`
	Voters   int    `json:"voters"`
	Needed   int    `json:"needed"`
	Alive    int    `json:"alive"`              // voters that answer, as far as this node knows
	Sentence string `json:"sentence,omitempty"` // as "one more failure is survived"
	// Risk is set when the cluster should survive a failure but now would not. It names the missing vote and what to
	// do.
	Risk string `json:"risk,omitempty"`
	// Command is the next command to run about the risk.
	Command string `json:"command,omitempty"`
	// Unheard are the nodes with a vote that this node does not hear now. It is known without a leader, too.
	Unheard []string `json:"unheard,omitempty"`
	// WithoutLog are the nodes with a vote that run, but cannot cast it, because their state is damaged or its disk hangs.
	WithoutLog []string `json:"without_log,omitempty"`
	// RefusedBy are the nodes that do not let this one in: it was removed, or restored from an older copy.
	RefusedBy []string `json:"refused_by,omitempty"`
	// Bridge is the member through which alone the other voters reach each other, so its failure is not survived.
	Bridge string `json:"bridge,omitempty"`
	// Standstill is set while Have is false.
	Standstill *Standstill `json:"standstill,omitempty"`
}

// Spare returns how many more votes may fail before quorum is lost, or -1 if it is lost already.
func (q *Quorum) Spare() int {
	if !q.Have {
		return -1
	}
	if q.Bridge != "" {
		return 0
	}
	return max(0, q.Alive-q.Needed)
}

// A Node is one member.
type Node struct {
	Name        string        `json:"name"`
	ID          int           `json:"id"` // its place in the definition, from 1
	State       string        `json:"state"`
	RawState    string        `json:"raw_state"`
	Incarnation uint64        `json:"incarnation"` // number of the boot; 0: never seen
	Manage      string        `json:"manage,omitempty"`
	Voter       bool          `json:"voter"`
	Leader      bool          `json:"leader,omitempty"`
	Version     string        `json:"version,omitempty"` // of the daemon there
	Site        string        `json:"site,omitempty"`
	Addresses   []Address     `json:"addresses,omitempty"` // boot addresses, and service and persistent IPs held there
	Networks    []NodeNetwork `json:"networks,omitempty"`
	Lease       *Lease        `json:"lease,omitempty"`    // nil: not known here
	Reason      string        `json:"reason,omitempty"`   // the last sentence about the node
	Since       *time.Time    `json:"since,omitempty"`    // of the state
	Was         string        `json:"was,omitempty"`      // the last known state, if UNKNOWN for lack of updates
	Resets      int           `json:"resets,omitempty"`   // of its own deadman or watchdog, as counted for the quarantine
	LastEnd     string        `json:"last_end,omitempty"` // how its previous boot ended
	// Certificate is the lowest certificate number of the node that is still valid. RenewsTo is the number of the one
	// that it is making.
	Certificate uint64 `json:"certificate,omitempty"`
	RenewsTo    uint64 `json:"renews_to,omitempty"`
	// Values are the latest readings for dynamic node priority: mem (MiB free), cpu (% idle), disk (% busy), script.
	Values map[string]float64 `json:"values,omitempty"`
	// Witness means that the node only votes. It has no cluster services and no lease, and is NORMAL while it answers.
	Witness bool `json:"witness,omitempty"`
	// LeftOut means that the configuration was forced without the node, so it needs a new token.
	LeftOut bool `json:"left_out,omitempty"`
}

// A Lease is the node's right to hold groups, as the leader sees it.
type Lease struct {
	Armed   bool   `json:"armed"`
	Class   string `json:"class,omitempty"`   // independent, process
	Backend string `json:"backend,omitempty"` // as "/dev/watchdog"
	Mode    string `json:"mode,omitempty"`    // a, e
	// AgeSeconds counts from the request behind the newest grant, and MarginSeconds is the time left until the soft
	// limit. Each is nil if unknown.
	AgeSeconds    *float64 `json:"age_seconds,omitempty"`
	MarginSeconds *float64 `json:"margin_seconds,omitempty"`
}

// Kinds of addresses.
const (
	AddressBoot       = "boot"
	AddressService    = "service"
	AddressPersistent = "persistent"
)

// An Address is an IP address that is, or should be, on a node.
type Address struct {
	Label     string `json:"label"`
	Address   string `json:"address"` // without prefix length
	Prefix    int    `json:"prefix,omitempty"`
	Network   string `json:"network"`
	Kind      string `json:"kind"`
	Interface string `json:"interface,omitempty"`
	State     string `json:"state"`
}

// A NodeNetwork is one network as seen from one node.
type NodeNetwork struct {
	Name      string `json:"name"`
	State     string `json:"state"`
	Interface string `json:"interface,omitempty"`
	Reason    string `json:"reason,omitempty"`
}

// A Network is one network of the cluster.
type Network struct {
	Name    string `json:"name"`
	State   string `json:"state"` // UP: on one node at least
	Private bool   `json:"private,omitempty"`
}

// A Group is one resource group.
type Group struct {
	Name       string   `json:"name"`
	ID         int      `json:"id"` // its place in the definition, from 1
	Nodes      []string `json:"nodes"`
	Startup    string   `json:"startup"`
	Fallover   string   `json:"fallover"`
	Fallback   string   `json:"fallback"`
	SitePolicy string   `json:"site_policy,omitempty"` // empty: ignore
	// Instances has one entry for each of Nodes, in that order.
	Instances    []Instance    `json:"instances"`
	Override     *Override     `json:"priority_override,omitempty"`
	Timers       []Timer       `json:"timers,omitempty"`
	Applications []Application `json:"applications,omitempty"`
	Resources    []Resource    `json:"resources,omitempty"`
	Generation   uint64        `json:"generation"`
	Suspended    bool          `json:"suspended,omitempty"`
	Sentence     string        `json:"sentence,omitempty"` // of the last decision about it
	// Service says what its clients get: the best of its instances, and no better than its parents.
	Service Service `json:"service,omitempty"`
	// Wanted is GroupOnline, or GroupOffline if an operator took the group offline or stopped cluster services on all
	// its nodes.
	Wanted string `json:"wanted,omitempty"`
	// Why is the reason why a group that should be online does not run on any node.
	Why string `json:"why,omitempty"`
	// Forecast is where the group will start during an outage, and by when.
	Forecast string `json:"forecast,omitempty"`
	// Queued is the start of a group that runs on no node and waits for its turn, for example in the middle of a move.
	// Its Since is the time of the cluster's last event.
	Queued *PendingStep `json:"queued,omitempty"`
	// PreviousNodes is where it ran before the event that is being handled; empty when none is.
	PreviousNodes []string `json:"previous_nodes,omitempty"`
	// Recovery is set while the group is stopped or started because of a failure, and not as planned.
	Recovery *Recovery `json:"recovery,omitempty"`
	// NoTakeover is set if the group runs, but would not run anywhere after a crash of one node.
	NoTakeover *NoTakeover `json:"no_takeover,omitempty"`
	// Conditions names what must hold on a node for the group to run there; see Status.Conditions.
	Conditions []string `json:"conditions,omitempty"`
	// ApartFrom names the groups that should run on other nodes than this one, if there are enough.
	ApartFrom []string `json:"apart_from,omitempty"`
	// Copies is nil unless the group has replicated data.
	Copies *Copies `json:"copies,omitempty"`
	// Obstacles lists the objects behind Why, Recovery or NoTakeover.
	Obstacles []Obstacle `json:"obstacles,omitempty"`
	// AwaitsSite is the site in which the group would start at an operator's command, while it waits for that.
	AwaitsSite string `json:"awaits_site,omitempty"`
	// AwaitsRequest is a node on which the group would start at an operator's command, while a policy keeps it from that.
	AwaitsRequest string `json:"awaits_request,omitempty"`
	// Route is nil unless the group is online with an address that has ROUTED_BY.
	Route *Route `json:"route,omitempty"`
	// ProbePort answers a load balancer where the group is online.
	ProbePort int `json:"probe_port,omitempty"`
	// Description is that of its definition.
	Description string `json:"description,omitempty"`
}

// A Route says whether the platform has confirmed that a group's addresses lead to the node where it is online.
type Route struct {
	State string `json:"state"`
	Node  string `json:"node"`
}

// The values of Route.State.
const (
	RouteSet     = "set"     // it has; a concern says if that is in doubt since
	RoutePending = "pending" // not yet
	RouteFailed  = "failed"  // the agent keeps failing
)

// StepServe is the Op of the step that waits for the first pass of a group's monitors.
const StepServe = "serve"

// StepRoute is the Op of the step that waits for a Route.
const StepRoute = "route"

// An Obstacle is a node that cannot have a group, or a network, condition or other group that it lacks there.
type Obstacle struct {
	Class string `json:"class"`
	Name  string `json:"name"`
}

// A Recovery is the cluster's attempt to get a group back after a failure.
type Recovery struct {
	Why string `json:"why"`
	// Again means that a start has failed already, so the next one may fail too.
	Again bool `json:"again,omitempty"`
}

// A NoTakeover says why no other node would take a group over.
type NoTakeover struct {
	Node string `json:"node"` // whose crash the group would not survive
	Why  string `json:"why"`
	// ByDesign means that the definition intends this, for example with a list of one node. There is nothing to repair.
	ByDesign bool   `json:"by_design,omitempty"`
	Advice   string `json:"advice,omitempty"`
	Command  string `json:"command,omitempty"` // empty: clmgr explain shows more
}

// On returns the group's state on a node, or nil if the node is not in its list.
func (g *Group) On(node string) *Instance {
	for i := range g.Instances {
		if g.Instances[i].Node == node {
			return &g.Instances[i]
		}
	}
	return nil
}

// OnlineOn lists the nodes where the group is ONLINE.
func (g *Group) OnlineOn() []string {
	var out []string
	for i := range g.Instances {
		if g.Instances[i].State == GroupOnline {
			out = append(out, g.Instances[i].Node)
		}
	}
	return out
}

// An Instance is a group on one of its nodes.
type Instance struct {
	Node   string     `json:"node"`
	State  string     `json:"state"`
	Due    string     `json:"due,omitempty"` // with OFFLINE: one of the Due words
	Reason string     `json:"reason,omitempty"`
	Since  *time.Time `json:"since,omitempty"`
	Tried  bool       `json:"tried,omitempty"` // a start failed here, or a failure marked it
	Was    string     `json:"was,omitempty"`   // the last known state, if UNKNOWN for lack of updates
	// Stuck means, with ERROR, that the group could not be stopped here, so parts of it may still run.
	Stuck bool `json:"stuck,omitempty"`
	// Failure is why the last start or the application failed on this node, while that still counts against the node.
	Failure string `json:"failure,omitempty"`
	// Changes are resources that a new definition added to or removed from the running group, and that its node has not
	// changed yet.
	Changes []InstanceChange `json:"changes,omitempty"`
	// Secondary is the state of the group's standby on this node: ONLINE, ACQUIRING or ERROR. State is OFFLINE then,
	// because a standby holds nothing.
	Secondary string `json:"secondary,omitempty"`
	// Observed is set if a suspended or UNMANAGED group does not run here although State says so (OFFLINE), or may have
	// stopped (UNKNOWN). Reason says why.
	Observed string `json:"observed,omitempty"`
	// Service is what its own monitors say, while it is ONLINE or UNMANAGED.
	Service Service `json:"service,omitempty"`
}

// A Service says what clients get from a group.
type Service string

// The values of Service. A group without monitors serves once it is ONLINE.
const (
	ServiceServing    Service = "serving"    // its monitors, ports and URLs have passed since its start
	ServiceUnknown    Service = "unknown"    // a monitor cannot tell, nothing watches it, or its node is not heard
	ServiceStarting   Service = "starting"   // it is ONLINE, but a monitor has not passed yet
	ServiceRestarting Service = "restarting" // an application is being started again
	ServiceFailed     Service = "failed"     // it is ONLINE, but has failed or cannot be reached
	ServiceStopped    Service = "stopped"    // it is not ONLINE
)

// Down reports whether clients are known to get no service.
func (s Service) Down() bool { return s != ServiceServing && s != ServiceUnknown && s != "" }

// An InstanceChange is a resource that was added to or removed from a running group.
type InstanceChange struct {
	Resource string `json:"resource"` // "file_system data"
	Release  bool   `json:"release,omitempty"`
	Version  uint64 `json:"version"`          // of the definition
	Failed   string `json:"failed,omitempty"` // why the node could not apply it; empty while pending
	Sentence string `json:"sentence"`
	// Since is when the answering node first showed the change, or nil if unknown.
	Since *time.Time `json:"since,omitempty"`
}

// Text returns the state as clRGinfo prints it.
func (i *Instance) Text() string {
	switch {
	case i.State == GroupOffline && i.Secondary != "":
		return i.Secondary + " SECONDARY"
	case i.State == GroupOffline && i.Due != "":
		return GroupOffline + " DUE TO " + i.Due
	case i.State == GroupTempError:
		return "TEMP ERROR"
	case i.State == "":
		return Unknown
	}
	return i.State
}

// An Override is the operator's placement, which outranks the list's order.
type Override struct {
	Node string    `json:"node"`
	Time time.Time `json:"time"`
	User string    `json:"user,omitempty"`
}

// Kinds of timers.
const (
	TimerFallback = "fallback"
	TimerSettling = "settling"
)

// A Timer is a moment that a group waits for.
type Timer struct {
	Kind string    `json:"kind"`
	Name string    `json:"name,omitempty"`
	At   time.Time `json:"at"`
}

// An Application is an application controller's state on a node.
type Application struct {
	Name     string     `json:"name"`
	Node     string     `json:"node"`
	State    string     `json:"state"`
	Restarts int        `json:"restarts,omitempty"` // counted in the current restart interval
	Reason   string     `json:"reason,omitempty"`
	Since    *time.Time `json:"since,omitempty"` // when it stopped running normally
	// Restarting means that the application failed and its node is starting it again.
	Restarting bool      `json:"restarting,omitempty"`
	Monitors   []Monitor `json:"monitors,omitempty"`
}

// A Monitor is an application monitor's last answer.
type Monitor struct {
	Name   string `json:"name"`
	State  string `json:"state"` // UP, DOWN, UNKNOWN, SUSPENDED
	Reason string `json:"reason,omitempty"`
}

// A Resource is one thing that a group holds.
type Resource struct {
	Kind    string `json:"kind"` // service_ip, file_system, application
	Name    string `json:"name"`
	Node    string `json:"node,omitempty"` // where it was last probed
	State   string `json:"state"`          // running, stopped, degraded, unknown
	Address string `json:"address,omitempty"`
	Network string `json:"network,omitempty"`
	Detail  string `json:"detail,omitempty"`
	// Site is set for an address that the group has only in that site.
	Site string `json:"site,omitempty"`
}

// A PendingStep is one action that is planned or being done.
type PendingStep struct {
	Op     string     `json:"op"` // acquire, serve, release, restart, route, start services, stop services
	Group  string     `json:"group,omitempty"`
	Node   string     `json:"node"`
	Since  *time.Time `json:"since,omitempty"`
	Reason string     `json:"reason,omitempty"`
}

// An Event is one line of the cluster's history.
type Event struct {
	ID       uint64    `json:"id"` // grows; not necessarily by one
	Time     time.Time `json:"time"`
	Kind     string    `json:"kind"` // as node_down, rg_move_acquire, config_too_long
	Node     string    `json:"node,omitempty"`
	Group    string    `json:"group,omitempty"`
	Sentence string    `json:"sentence"`
	User     string    `json:"user,omitempty"` // for an operator's command
	// Severity is SeverityInfo, SeverityWarning or SeverityError; Advice is what to do about it, if anything.
	Severity Severity `json:"severity,omitempty"`
	Advice   string   `json:"advice,omitempty"`
}

// An EventList is a piece of the history, oldest first.
type EventList struct {
	Events []Event `json:"events"`
	// Next is the value of since that requests the following events.
	Next uint64 `json:"next"`
	// Lost means that some events after since are no longer available.
	Lost bool `json:"lost,omitempty"`
}

// An Explanation says why a group runs where it does, or why it does not run on a node.
type Explanation struct {
	Group     string   `json:"group"`
	Node      string   `json:"node,omitempty"`
	Sentences []string `json:"sentences"`
	// Nodes has a verdict for each node of the list, when no single one was asked for.
	Nodes []NodeVerdict `json:"nodes,omitempty"`
}

// A NodeVerdict says whether a node could run a group now, and why.
type NodeVerdict struct {
	Node   string `json:"node"`
	State  string `json:"state"`
	Can    bool   `json:"can"`
	Reason string `json:"reason"`
	// Copy describes the node's copy, if the group has replicated data.
	Copy string `json:"copy,omitempty"`
}

// Health is the health of the daemon itself.
type Health struct {
	OK       bool     `json:"ok"`
	Instance string   `json:"instance"`
	Version  string   `json:"version,omitempty"`
	Problems []string `json:"problems,omitempty"`
	// Role is the caller's role.
	Role Role `json:"role,omitempty"`
	// Groups are the only resource groups that the caller may operate. It is empty without such a limit.
	Groups GroupList `json:"groups,omitempty"`
	// Login is the caller's name if it is a login at a shared console, and LoginEnds is when that expires.
	Login     string    `json:"login,omitempty"`
	LoginEnds time.Time `json:"login_ends,omitzero"`
}
