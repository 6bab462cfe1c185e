package state

import (
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/core/state/copies"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// A State is everything that the log has decided. It is immutable: Apply returns a new State that shares the unchanged
// parts. It is safe for concurrent use. The zero value (or New) is the state before the first entry.
type State struct {
	Format    int    `json:"format"`
	ClusterID string `json:"cluster_id,omitempty"` // UUID, set once by Create
	// Epoch counts forced configurations. It appears in every RPC and in the high bits of every generation.
	Epoch uint64 `json:"epoch"`
	// Generation is the newest generation issued to any group: epoch<<40 | count.
	Generation uint64 `json:"generation"`

	// Era is that of the newest Cold; see package era.
	Era uint64 `json:"era,omitempty"`

	Index uint64 `json:"index"` // of the last entry applied
	Term  uint64 `json:"term"`

	Definition        *cluster.Definition `json:"definition,omitempty"`
	DefinitionVersion uint64              `json:"definition_version"` // raised by each accepted SetDefinition

	// Staged is the definition that waits for a sync, or nil. Only Stage and Activate raise StagedVersion, and they
	// always do. Every stage, sync or undo names the version that its author has seen.
	Staged        *Staged `json:"staged,omitempty"`
	StagedVersion uint64  `json:"staged_version,omitempty"`

	Nodes map[string]*Node `json:"nodes,omitempty"`
	// Retired keeps the last incarnation of removed nodes. A new node with the same name continues from that number, so
	// that late messages about the old node stay stale.
	Retired map[string]uint64 `json:"retired,omitempty"`
	Groups  map[string]*Group `json:"groups,omitempty"`
	Timers  map[string]*Timer `json:"timers,omitempty"` // delayed fallback timers, by name
	Tokens  map[string]*Token `json:"tokens,omitempty"` // join tokens, by hash

	// Rebuilds holds each node's current or last rebuild from an image.
	Rebuilds map[string]*Rebuild `json:"rebuilds,omitempty"`

	// Turn is nil unless somebody may take a machine out for maintenance.
	Turn *Turn `json:"turn,omitempty"`

	// Orders wait for their time, the next one first. LastOrder is the newest number.
	Orders    []Order `json:"orders,omitempty"`
	LastOrder uint64  `json:"last_order,omitempty"`

	// Locks are the named locks. It is nil until the first one is used.
	Locks *Locks `json:"locks,omitempty"`

	// Secrets such as CA keys never enter the log, so they are not part of the state. The log only records which of
	// them are valid.

	// Certs is nil until a certificate has been numbered.
	Certs *Certs `json:"certs,omitempty"`
	// GossipKeys are the numbers of the gossip keys in force. The first is used for sending, and all are accepted. An
	// empty list means only key 0, with which the cluster was created. See GossipKey.
	GossipKeys []uint64 `json:"gossip_keys,omitempty"`
	// CA is nil until the cluster's CA is first rotated.
	CA *CA `json:"ca,omitempty"`
	// Clients are the valid client certificates, by name.
	Clients map[string]*Client `json:"clients,omitempty"`

	// FenceChecks holds the latest status of each fence device, by name. A missing device has not been checked yet.
	FenceChecks map[string]FenceState `json:"fence_checks,omitempty"`

	// Served has the data that last served, by the keys of cluster.Definition.DataOf.
	Served map[string]Served `json:"served,omitempty"`

	// Preemptible has the nodes that a trial has shown unable to write to a disk that was taken from them. The value is
	// the node's RaftID, so a node that is installed anew needs a new trial.
	Preemptible map[string]string `json:"preemptible,omitempty"`

	// Concerns are the known failures that nodes have reported.
	Concerns concern.Board `json:"concerns,omitempty"`

	// Formers holds, by version, the old definitions that nodes still need in order to release resources that groups
	// have lost; see Change.
	Formers map[uint64]*cluster.Definition `json:"formers,omitempty"`
	// KeptVersion is the newest definition that was made active with Keep.
	KeptVersion uint64 `json:"kept_version,omitempty"`

	events  Ring[Event]
	applied Ring[appliedID]
}

// New returns the state before the first entry.
func New() *State { return &State{Format: Format} }

// A Staged definition waits for a sync. Nothing acts on it.
type Staged struct {
	Definition *cluster.Definition `json:"definition"`
	Base       uint64              `json:"base"`  // the active version that the first change was based on
	Since      time.Time           `json:"since"` // of the first change
	By         string              `json:"by,omitempty"`
}

// Services says what the cluster services of a node are doing.
type Services string

const (
	ServicesOff       Services = "off"       // the daemon may run, but takes part in nothing
	ServicesOn        Services = "on"        // started with automatic acquisition
	ServicesManual    Services = "manual"    // started without acquiring groups; later failovers may use the node
	ServicesStopping  Services = "stopping"  // to be stopped in the node's StopMode; becomes off when nothing is held there
	ServicesUnmanaged Services = "unmanaged" // stopped with its groups left running, UNMANAGED
)

// StopMode is how cluster services stop.
type StopMode string

const (
	StopOffline  StopMode = "offline"  // release the groups and leave them offline
	StopMove     StopMode = "move"     // move the groups to other nodes
	StopUnmanage StopMode = "unmanage" // leave the groups running, unmanaged
)

// A Node is the log's record of one member.
type Node struct {
	Name   string `json:"name"`
	RaftID string `json:"raft_id,omitempty"` // the node's server id; a wiped node rejoins under a new one
	// Incarnation numbers the node's boots as the log saw them. It is 0 if the node was never seen.
	Incarnation uint64   `json:"incarnation"`
	BootID      string   `json:"boot_id,omitempty"`
	Life        string   `json:"life,omitempty"`      // see NodeBoot
	OldBoots    []string `json:"old_boots,omitempty"` // known older boot ids, newest last, bounded
	Format      int      `json:"format,omitempty"`    // the newest Format that the node's daemon understands
	Version     string   `json:"version,omitempty"`   // the daemon's version, for status
	Random      string   `json:"random,omitempty"`    // the value of the node's last BootRandom (attack A10)

	Services Services `json:"services,omitempty"`
	StopMode StopMode `json:"stop_mode,omitempty"` // while stopping
	// UpSince is the index at which the services started, or 0 while they are off. AbleSince is the same, or the index
	// at which a network last came back.
	UpSince   uint64 `json:"up_since,omitempty"`
	AbleSince uint64 `json:"able_since,omitempty"`

	// Dead is the proof of the current incarnation's death. It is nil while the incarnation is alive or only silent.
	Dead *Death `json:"dead,omitempty"`
	// Lost is set while the current incarnation is silent. Its status is then unknown, and none of its groups may start
	// elsewhere.
	Lost *Loss `json:"lost,omitempty"`
	// Former are older incarnations that still hold something, because their boot proof did not count.
	Former []Former `json:"former,omitempty"`

	// Armed is the newest Armed fact of the current incarnation. Nil means that it has started nothing (attack A4).
	Armed  *lease.Armed `json:"armed,omitempty"`
	Arming string       `json:"arming,omitempty"` // the nonce of that arming
	// OldArmings is a bounded list of this incarnation's past armings, newest last.
	OldArmings []string `json:"old_armings,omitempty"`
	// Forced means that after a forced configuration it is unknown what the incarnation armed and holds. Time and the
	// absence of an Armed fact prove nothing until it arms or boots again.
	Forced bool `json:"forced,omitempty"`

	// Unaccounted is set while the node may run what the log has forgotten. It outlasts the node's incarnations.
	Unaccounted *Unaccounted `json:"unaccounted,omitempty"`
	// Forgotten has the decisions that only this node knew, until an operator clears them.
	Forgotten *LostDecisions `json:"forgotten,omitempty"`

	// Resetting is set when a failed release made the planner tell the node to give up its lease (on_release_failure: reset),
	// and before the node's disks are taken.
	Resetting string `json:"resetting,omitempty"` // the reason; empty if not resetting

	// NetworksDown lists the networks on which the node has lost all its interfaces, sorted.
	NetworksDown []string `json:"networks_down,omitempty"`
	Measures     Measures `json:"measures"`

	Quarantined string      `json:"quarantined,omitempty"` // the reason; empty if not quarantined
	Resets      []time.Time `json:"resets,omitempty"`      // wall times of the latest boots after an unclean end
	Ended       string      `json:"ended,omitempty"`       // how the boot before this one ended
	Fencing     *Fencing    `json:"fencing,omitempty"`     // in progress, or the last result
	// SeenOnBy lists the power switches that have reported this boot as on, sorted; see SeenOn.
	SeenOnBy []string `json:"seen_on_by,omitempty"`
	// SwitchedOff is nil unless the node is to be switched on again.
	SwitchedOff *SwitchedOff `json:"switched_off,omitempty"`

	Migration *Migration `json:"migration,omitempty"` // nil if none was announced
	// ArmedNumber is the number of the arming's newest numbered fact; see Armed.Number.
	ArmedNumber uint64 `json:"armed_number,omitempty"`

	// Conditions has the current incarnation's reports, by condition. Without one, a condition is unknown here.
	Conditions map[string]ConditionResult `json:"conditions,omitempty"`

	Works []Work `json:"works,omitempty"`
}

// Up reports whether the node is present and its services are started, so that it may take groups.
func (n *Node) Up() bool {
	return n != nil && n.Alive() && (n.Services == ServicesOn || n.Services == ServicesManual)
}

// Alive reports whether the node's current incarnation is neither dead nor silent.
func (n *Node) Alive() bool { return n != nil && n.Incarnation > 0 && n.Dead == nil && n.Lost == nil }

// NetworkDown reports whether all of the node's interfaces on the network are down.
func (n *Node) NetworkDown(network string) bool {
	return slices.Contains(n.NetworksDown, network)
}

// A Death is an accepted proof.
type Death struct {
	Kind     ProofKind `json:"kind"`
	Sentence string    `json:"sentence"`
	Index    uint64    `json:"index"`
	At       time.Time `json:"at"`
	Groups   []string  `json:"groups,omitempty"` // ProofDisks: the groups whose disks were taken
}

// String returns text such as "proof fenced: fence device ipmi1 says off".
func (d *Death) String() string { return "proof " + string(d.Kind) + colon(d.Sentence) }

// A Loss says since when, and why, a node is considered silent.
type Loss struct {
	Sentence string    `json:"sentence"`
	Index    uint64    `json:"index"`
	At       time.Time `json:"at"`
}

// A Former incarnation is over only according to its successor. It keeps what it held until there is a valid proof.
type Former struct {
	Incarnation uint64       `json:"incarnation"`
	Armed       *lease.Armed `json:"armed,omitempty"`
	Forced      bool         `json:"forced,omitempty"`
}

// Measures are the inputs of dynamic node priority. Nil means unknown.
type Measures struct {
	CPU    *float64           `json:"cpu,omitempty"`    // idle, percent
	Memory *float64           `json:"memory,omitempty"` // free, MiB
	Disk   *float64           `json:"disk,omitempty"`   // busy, percent
	Script map[string]float64 `json:"script,omitempty"` // answer of a group's own script, by group; "" for all groups
}

// Fencing is one attempt to switch a node off, or the result of the last.
type Fencing struct {
	Incarnation uint64    `json:"incarnation"`
	Device      string    `json:"device"`
	Running     bool      `json:"running"`
	Index       uint64    `json:"index"`
	At          time.Time `json:"at"`
	Result      string    `json:"result,omitempty"` // one sentence, when not running
}

// A Group is the log's record of one resource group.
type Group struct {
	Name string `json:"name"`
	// Generation is that of the newest Acquire; decisions are based on it.
	Generation uint64               `json:"generation"`
	Instances  map[string]*Instance `json:"instances,omitempty"` // by node; a missing one is OFFLINE and was never touched

	Phase Phase `json:"phase"`
	// Tried lists, in order, the nodes that failed in the current recovery chain.
	Tried []string `json:"tried,omitempty"`
	// Intent is the purpose of the last Release. It guides the next placement, which clears it.
	Intent *Intent `json:"intent,omitempty"`
	// ErrorForNetwork means that the group is in ERROR and a node was skipped because it lacked a network.
	ErrorForNetwork bool `json:"error_for_network,omitempty"`
	// Retry is set when no node could take the group, and is cleared by an operator's request for it.
	Retry *Retry `json:"retry,omitempty"`

	// Dynamic is the index at which the group was acquired on a node chosen by dynamic node priority, or 0 if the node
	// was chosen otherwise. Only a node that has become available since then triggers a fallback.
	Dynamic uint64 `json:"dynamic,omitempty"`

	// Override is the operator's placement (priority override location).
	Override *Override `json:"override,omitempty"`
	// Offline means that the operator wants the group offline, everywhere or (for concurrent groups) on these nodes.
	Offline   bool     `json:"offline,omitempty"`
	OfflineOn []string `json:"offline_on,omitempty"`
	Suspended bool     `json:"suspended,omitempty"`

	Marks map[string]*Mark `json:"marks,omitempty"` // by node
	// SettleUntil is the end of an OFAN group's settling time, or zero if none is running.
	SettleUntil time.Time `json:"settle_until,omitzero"`
	LastReason  string    `json:"last_reason,omitempty"` // of the last decision about it
	// Freed says why the group became free, and starts the next decision's reason. It is empty while the group is held.
	Freed string `json:"freed,omitempty"`
	// Unreleased says that the last holder did not release the group, and by which proof it is gone. It is cleared once
	// the group is online again. It shows that anything that holder left in storage (the guard of a mount) has no
	// owner. It frees nothing, which only Held governs, and without it an executor refuses more, never less.
	Unreleased string `json:"unreleased,omitempty"`
	// Copies says which copies of the group's replicated resource are current. It is nil if the group has none.
	Copies *copies.Set `json:"copies,omitempty"`
	// RanOn is the node on which an exclusive group was online last. It is kept only while the cluster has sites.
	RanOn string `json:"ran_on,omitempty"`
	// Route is nil unless the group has an address with ROUTED_BY. It is replaced, never changed.
	Route *Route `json:"route,omitempty"`
	Works []Work `json:"works,omitempty"`
}

// A Retry says how often all nodes have failed to take a group, and when they are tried again. It survives a successful
// start, so that an application that starts but soon dies on every node is retried less and less often.
type Retry struct {
	Tries  int       `json:"tries"`       // times that no node could take it, including the first
	Failed time.Time `json:"failed"`      // time of the last failure
	At     time.Time `json:"at,omitzero"` // earliest retry; zero if it has been online since
}

// served ends the wait for the next retry, but keeps the count of retries.
func (r *Retry) served() *Retry {
	if r == nil || r.At.IsZero() {
		return r
	}
	return &Retry{Tries: r.Tries, Failed: r.Failed}
}

// Phase says by which policy the group is placed next.
type Phase string

const (
	PhaseStart   Phase = "start"   // not yet online since the cluster started: the startup policy
	PhaseActive  Phase = "active"  // an instance is held (or, concurrent: see the instances)
	PhaseRecover Phase = "recover" // it was active, and lost its node: the failover policy
	PhaseRequest Phase = "request" // the operator wants it online: the first node of the list that can take it
	PhaseParked  Phase = "parked"  // its node's services stopped: waits for a node of the list to join
	PhaseError   Phase = "error"   // no node could take it: waits for clear, online, move, or a join
)

// InstanceState is PowerHA's state of a group on a node.
type InstanceState string

const (
	Offline   InstanceState = "OFFLINE"
	Acquiring InstanceState = "ACQUIRING"
	Online    InstanceState = "ONLINE"
	Releasing InstanceState = "RELEASING"
	Error     InstanceState = "ERROR"
	TempError InstanceState = "TEMP_ERROR"
	Unmanaged InstanceState = "UNMANAGED"
	Unknown   InstanceState = "UNKNOWN" // shown only (State.Shown): the node is silent
)

// An Instance is a group on a node.
type Instance struct {
	State InstanceState `json:"state"`
	// Held means that the node may have resources of the group, or may still start them. See the package comment.
	Held        bool   `json:"held,omitempty"`
	Incarnation uint64 `json:"incarnation,omitempty"` // of the node, when it was acquired
	Generation  uint64 `json:"generation,omitempty"`
	// DueTo refines OFFLINE, as clRGinfo -v shows it. While RELEASING, it is the reason that OFFLINE will have.
	DueTo DueTo `json:"due_to,omitempty"`
	// Cause is the reason for the release, while RELEASING and after a failed release.
	Cause Cause `json:"cause,omitempty"`
	// Failed means that the application has used up its restarts and needs a failover. It is set only while ONLINE.
	Failed bool `json:"failed,omitempty"`
	// Starting means that a monitor has not passed since the last start of its application. It is set only while ONLINE.
	Starting bool `json:"starting,omitempty"`
	// AfterFailure means that it is Starting after a takeover, or after a restart that nobody has asked for.
	// Only the status reads it.
	AfterFailure bool `json:"after_failure,omitempty"`
	// Outlived names a parent that has died and was started anew while this instance ran on, so that it must restart.
	Outlived string `json:"outlived,omitempty"`
	// Down means that the release has failed, and that its clients get no service any more.
	Down bool `json:"down,omitempty"`
	// Retry means that the release has failed and the operator wants it retried. The planner decides when.
	Retry    bool   `json:"retry,omitempty"`
	Since    uint64 `json:"since,omitempty"`    // index of the last change of State
	Sentence string `json:"sentence,omitempty"` // the reason for the state
	// Outside means that the instance ran UNMANAGED, and that its node has not yet reported, knowing that it is managed
	// again, that it holds it under a lease. Until then it stays outside any lease as if still UNMANAGED, because the
	// node may have disarmed in the meantime (attack A4).
	Outside bool `json:"outside,omitempty"`
	// Changes are the things that new definitions removed from or added to the group while it was held here, and that
	// the node has not reported done yet. If the instance is free because its node was proven dead, they are the things
	// that the node may still have to stop.
	Changes []Change `json:"changes,omitempty"`
	// Again says when a failed instance of a concurrent group is retried, as Group.Retry does for other groups.
	Again *Retry `json:"again,omitempty"`
	// Apps are the unhealthy applications while the group is ONLINE here, as last reported by its node.
	Apps map[string]*AppState `json:"apps,omitempty"`
	// Restart is the operator's pending request to restart applications here, or nil.
	Restart *Restart `json:"restart,omitempty"`
	// GrownAt is the index at which the group gained a resource while it was held here. A restarted daemon that does
	// not know about that cannot confirm that everything is stopped.
	GrownAt uint64 `json:"grown_at,omitempty"`
}

// DueTo says why an instance is OFFLINE.
type DueTo string

const (
	DueToFallover       DueTo = "FALLOVER"         // displaced, or left for another node
	DueToParentOffline  DueTo = "PARENT OFFLINE"   //
	DueToTargetOffline  DueTo = "TARGET OFFLINE"   // of a start-after dependency
	DueToLackOfNode     DueTo = "LACK OF NODE"     //
	DueToNodeForcedDown DueTo = "NODE FORCED DOWN" //
)

// An Intent is the purpose of a release.
type Intent struct {
	Cause Cause  `json:"cause"`
	From  string `json:"from"`
	To    string `json:"to,omitempty"` // where the planner meant to start it; only a hint for its next pass
}

// Cause is why a group is released.
type Cause string

const (
	CauseOffline    Cause = "offline"     // the operator took it offline
	CauseMove       Cause = "move"        // the operator moved it
	CauseStop       Cause = "stop"        // services stop, groups stay offline
	CauseStopMove   Cause = "stop-move"   // services stop, groups move
	CauseFailure    Cause = "failure"     // the application failed
	CauseNetwork    Cause = "network"     // the node lost a network that the group needs
	CauseFallback   Cause = "fallback"    // a better node is available
	CauseParent     Cause = "parent"      // its parent is not online
	CauseDisplaced  Cause = "displaced"   // a group of a higher tier or priority takes the node
	CauseSameNode   Cause = "same-node"   // its set moves
	CauseEvacuate   Cause = "evacuate"    // the node will give up its lease
	CauseLease      Cause = "lease"       // the node itself gave it up (reported, never planned)
	CauseDependency Cause = "dependency"  // stops so that another can stop or move
	CauseReload     Cause = "reconfigure" // the definition no longer wants it there
	CauseAnew       Cause = "anew"        // it was going offline, but the operator now wants it online
	CauseCondition  Cause = "condition"   // a condition fails on the node
	CauseCopy       Cause = "copy"        // the holder's own copy of the data is not current
	CauseDisk       Cause = "disk"        // a disk of the group does not answer on the node
	CauseApart      Cause = "apart"       // it shares the node with a more important group from which it stays apart
)

// An Override is the operator's placement.
type Override struct {
	Node string    `json:"node"`
	By   string    `json:"by,omitempty"`
	At   time.Time `json:"at"`
	// Index tells which failures and arrivals the operator could know of. It is set only where that matters: with
	// conditions, or groups that stay apart.
	Index uint64 `json:"index,omitempty"`
}

// A Mark says that a group has failed on a node.
type Mark struct {
	Kind     MarkKind  `json:"kind"`
	At       time.Time `json:"at"`
	Sentence string    `json:"sentence"`
}

// MarkKind says what failed.
type MarkKind string

const (
	MarkApplication MarkKind = "application" // failed and used up its restarts
	MarkAcquisition MarkKind = "acquisition" // could not be acquired; no fallback there until something changes
)

// A Timer is one delayed fallback timer of the definition.
type Timer struct {
	Name  string    `json:"name"`
	Due   time.Time `json:"due,omitzero"`   // next firing, UTC; zero if there is none
	Fired time.Time `json:"fired,omitzero"` // last firing
}

// A Token lets one node join once.
type Token struct {
	Hash    string    `json:"hash"` // SHA-256 of the secret, hexadecimal
	Node    string    `json:"node"` // empty means any new name
	Expires time.Time `json:"expires"`
	By      string    `json:"by,omitempty"`
	UsedBy  string    `json:"used_by,omitempty"` // the node that used it; empty if unused
}

type appliedID struct {
	ID      string `json:"id"`
	Index   uint64 `json:"index"`
	Refused string `json:"refused,omitempty"`
	Value   uint64 `json:"value,omitempty"` // the incarnation or generation that it returned
}
