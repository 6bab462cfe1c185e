package state

import (
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/core/state/copies"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// An Entry is one committed log entry.
type Entry struct {
	Index   uint64
	Term    uint64
	Command *Command
}

// A Command is one fact, decision or request. Exactly one of the pointers is set. The proposer stamps ID, At and By.
type Command struct {
	// ID makes the command apply only once: a second entry with the same id changes nothing and gets the first one's
	// result. If it is empty, the command may repeat, because it is idempotent by its own subject. It is at most 64
	// bytes long.
	ID string `json:"id,omitempty"`
	// At is the proposer's wall time in UTC. It is used for the history, settling and fallback timers, and marks, but
	// never for safety.
	At time.Time `json:"at"`
	// Term is the term of the leader that decided this, or 0 if it is not a leader's decision. Apply refuses the
	// command in an entry of another term. A proof or decision that was in flight when its leader was deposed must not
	// resurface when that node leads again, because another leader may have granted, found or started something in
	// between (attack A9).
	Term uint64 `json:"term,omitempty"`
	// By is the operator or node that made the request.
	By string `json:"by,omitempty"`
	// Signed means that By tells more than that root did it. Until is when the work that it begins should be over.
	Signed bool      `json:"signed,omitempty"`
	Until  time.Time `json:"until,omitzero"`

	Create         *Create         `json:"create,omitempty"`
	SetDefinition  *SetDefinition  `json:"set_definition,omitempty"`
	Stage          *Stage          `json:"stage,omitempty"`
	Activate       *Activate       `json:"activate,omitempty"`
	SetMember      *SetMember      `json:"set_member,omitempty"`
	NewEpoch       *NewEpoch       `json:"new_epoch,omitempty"`
	NodeBoot       *NodeBoot       `json:"node_boot,omitempty"`
	BootRandom     *BootRandom     `json:"boot_random,omitempty"`
	NodeServices   *NodeServices   `json:"node_services,omitempty"`
	Armed          *Armed          `json:"armed,omitempty"`
	Disarmed       *Disarmed       `json:"disarmed,omitempty"`
	NodeLost       *NodeLost       `json:"node_lost,omitempty"`
	NodeFound      *NodeFound      `json:"node_found,omitempty"`
	Proof          *Proof          `json:"proof,omitempty"`
	Fence          *Fence          `json:"fence,omitempty"`
	FenceCheck     *FenceCheck     `json:"fence_check,omitempty"`
	NetworkState   *NetworkState   `json:"network_state,omitempty"`
	ConditionState *ConditionState `json:"condition_state,omitempty"`
	Routed         *Routed         `json:"routed,omitempty"`
	Measure        *Measure        `json:"measure,omitempty"`
	Acquire        *Acquire        `json:"acquire,omitempty"`
	Release        *Release        `json:"release,omitempty"`
	GiveUp         *GiveUp         `json:"give_up,omitempty"`
	ResetNode      *ResetNode      `json:"reset_node,omitempty"`
	Report         *Report         `json:"report,omitempty"`
	Changed        *Changed        `json:"changed,omitempty"`
	TimerFired     *TimerFired     `json:"timer_fired,omitempty"`
	MoveGroup      *MoveGroup      `json:"move_group,omitempty"`
	OnlineGroup    *OnlineGroup    `json:"online_group,omitempty"`
	OfflineGroup   *OfflineGroup   `json:"offline_group,omitempty"`
	UnsetPriority  *UnsetPriority  `json:"unset_priority,omitempty"`
	SuspendGroup   *SuspendGroup   `json:"suspend_group,omitempty"`
	ResumeGroup    *ResumeGroup    `json:"resume_group,omitempty"`
	ClearGroup     *ClearGroup     `json:"clear_group,omitempty"`
	UnmanageGroup  *UnmanageGroup  `json:"unmanage_group,omitempty"`
	ManageGroup    *ManageGroup    `json:"manage_group,omitempty"`
	ClearNode      *ClearNode      `json:"clear_node,omitempty"`
	TokenAdd       *TokenAdd       `json:"token_add,omitempty"`
	TokenUse       *TokenUse       `json:"token_use,omitempty"`
	Rebuild        *RebuildNode    `json:"rebuild,omitempty"`
	RebuildNews    *RebuildNews    `json:"rebuild_news,omitempty"`
	LockOpen       *LockOpen       `json:"lock_open,omitempty"`
	LockClose      *LockClose      `json:"lock_close,omitempty"`
	LockAcquire    *LockAcquire    `json:"lock_acquire,omitempty"`
	LockRelease    *LockRelease    `json:"lock_release,omitempty"`
	LockBreak      *LockBreak      `json:"lock_break,omitempty"`
	LocksEnd       *LocksEnd       `json:"locks_end,omitempty"`
	ReplaceVolume  *ReplaceVolume  `json:"replace_volume,omitempty"`
	RenewCerts     *RenewCerts     `json:"renew_certs,omitempty"`
	CertInUse      *CertInUse      `json:"cert_in_use,omitempty"`
	GossipKey      *GossipKey      `json:"gossip_key,omitempty"`
	CA             *CAStep         `json:"ca,omitempty"`
	ClientAdd      *ClientAdd      `json:"client_add,omitempty"`
	ClientDelete   *ClientDelete   `json:"client_delete,omitempty"`
	LoginOpen      *LoginOpen      `json:"login_open,omitempty"`
	AppReport      *AppReport      `json:"app_report,omitempty"`
	RestartGroup   *RestartGroup   `json:"restart_group,omitempty"`
	Restarted      *Restarted      `json:"restarted,omitempty"`
	Note           *Note           `json:"note,omitempty"`
	Noop           *Noop           `json:"noop,omitempty"`

	Cold      *Cold      `json:"cold,omitempty"`
	Account   *Account   `json:"account,omitempty"`
	Absent    *Absent    `json:"absent,omitempty"`
	Forgotten *Forgotten `json:"forgotten,omitempty"`

	Concerns *concern.Report `json:"concerns,omitempty"`
	Migrate  *Migrate        `json:"migrate,omitempty"`
	Copy     *copies.Command `json:"copy,omitempty"`

	DiskTrial *DiskTrial `json:"disk_trial,omitempty"`

	PowerOn *PowerOn `json:"power_on,omitempty"`

	TakeTurn *TakeTurn `json:"take_turn,omitempty"`
	EndTurn  *EndTurn  `json:"end_turn,omitempty"`

	SeenOn *SeenOn `json:"seen_on,omitempty"`

	Serves     *Serves     `json:"serves,omitempty"`
	AcceptData *AcceptData `json:"accept_data,omitempty"`

	AddOrder  *AddOrder  `json:"add_order,omitempty"`
	StepOrder *StepOrder `json:"step_order,omitempty"`
}

// A Result is the outcome of Apply. A refusal is a normal result, in which Refused names the subject and cause in one
// sentence.
type Result struct {
	Index    uint64
	Refused  string
	Repeated bool // the id was applied before, at Index
	// Incarnation is the result of NodeBoot, and Generation that of Acquire.
	Incarnation uint64
	Generation  uint64
	// DefinitionVersion is the definition's version after an accepted SetDefinition or Activate. It is 0 for a repeated
	// Activate.
	DefinitionVersion uint64
	// Token and Waits are the result of LockAcquire. Token is the fencing token if the lock is held, and Waits means
	// that the session is waiting for it.
	Token  uint64
	Waits  bool
	Busy   bool    // refused because others hold it
	Events []Event // the events added to the history
}

// Create creates the cluster. It is the first command, and occurs once.
type Create struct {
	ClusterID  string              `json:"cluster_id"`
	Definition *cluster.Definition `json:"definition"`
}

// SetDefinition replaces the whole definition, which the proposer has validated. It adds and removes nodes and groups
// accordingly. It is refused if the base version differs, or if it would hide or duplicate something that is held.
type SetDefinition struct {
	Base       uint64              `json:"base"` // the State.DefinitionVersion that it is based on
	Definition *cluster.Definition `json:"definition"`
	// Keep makes held instances record what their nodes may still have from the old definition (Change).
	Keep bool `json:"keep,omitempty"`
	// Offline names the new groups that begin offline; see State.Successors.
	Offline []string `json:"offline,omitempty"`
}

// Stage replaces the staged definition or, without a definition, drops it (undo). It has no effect on nodes or groups.
// It is refused if Version is not State.StagedVersion (someone else has staged or synced in the meantime), if Base is
// given and is not the active definition's version (someone has changed that, and a sync would undo the change), or if
// there is nothing to drop.
type Stage struct {
	Version    uint64              `json:"version"`
	Base       uint64              `json:"base,omitempty"` // the active version that it is based on; 0 is not compared
	Definition *cluster.Definition `json:"definition,omitempty"`
}

// Activate makes the whole staged definition active in this one entry. It is refused if Version is not the staged
// version, which ensures that the verified definition is the one activated, and in all cases that SetDefinition
// refuses.
type Activate struct {
	Version uint64   `json:"version"`
	Keep    bool     `json:"keep,omitempty"`    // as in SetDefinition
	Offline []string `json:"offline,omitempty"` // likewise
}

// ReplaceVolume replaces the lost repository volume with a backup in the definition. It is the leader's own decision,
// so it is proposed with its Term. It changes no nodes, groups or votes; the log's servers follow the definition
// (package daemon). The staged definition is changed in the same way, so that a sync does not bring the lost volume
// back. It is refused if From is no longer in use, if To is not a backup, or if the settings forbid it.
type ReplaceVolume struct {
	From     string `json:"from"` // ids of the volumes' formats
	To       string `json:"to"`
	Sentence string `json:"sentence"` // why, for the history
}

// SetMember ties a node of the definition to its raft server id. A new id for a known node is a wiped node that rejoined.
type SetMember struct {
	Node   string `json:"node"`
	RaftID string `json:"raft_id"`
	// Cert is the number of the certificate that the node was admitted with, or 0 if not given. Its certificates with
	// lower numbers are void.
	Cert uint64 `json:"cert,omitempty"`
	// Key is the digest of its key. It is empty while the log lists no keys.
	Key string `json:"key,omitempty"`
}

// NewEpoch follows a forced configuration. The epoch increases, and from now on every node not named in Dead is assumed
// to hold every group that lists it, under unknown timings. Nodes in Dead are dead by the operator's confirmation.
type NewEpoch struct {
	Epoch uint64   `json:"epoch"` // must be the old one + 1
	Dead  []string `json:"dead,omitempty"`
}

// NodeBoot numbers a boot. The leader proposes it only for the newest nonce that it gave the node. Repeating the same
// boot id and life yields the same incarnation. It is refused for a known older boot id, for a Replaces that is not the
// newest incarnation, and for the boot id of a dead incarnation (the node must reset). The exception to the last is a
// new Life after a death by never-armed or clean-stop, if the node has started nothing since.
type NodeBoot struct {
	Node     string `json:"node"`
	BootID   string `json:"boot_id"`
	Life     string `json:"life,omitempty"` // distinguishes incarnations within one boot
	Replaces uint64 `json:"replaces"`       // the incarnation that it follows; 0 for the first
	// AllStopped means that this boot's first probe found every exclusive resource of the node stopped. The boot then
	// proves the end of the replaced incarnation, unless the platform may run two copies of the node.
	AllStopped bool `json:"all_stopped"`
	// Reset says that the machine was reset by its own deadman or watchdog, as far as it knows (a note that the deadman left
	// behind, or the device's boot status), and why. Too many such boots in a row quarantine the node; a crash or a power-off
	// by the fence device does not count.
	Reset string `json:"reset,omitempty"`
	// Ended says how the replaced incarnation ended, as far as that is known. It decides nothing.
	Ended   string `json:"ended,omitempty"`
	Format  int    `json:"format,omitempty"`
	Version string `json:"version,omitempty"`
	// Anew lets a new Life follow an armed one of the same boot, if AllStopped. The node has left that life in a history
	// that the log has forgotten, and nothing else would end it while the node is heard.
	Anew bool `json:"anew,omitempty"`
}

// BootRandom records the value that the node's store proposed at this boot, for the check against amnesia.
type BootRandom struct {
	Node  string `json:"node"`
	Value string `json:"value"`
}

// NodeServices starts or stops cluster services. Empty Nodes means all. Exactly one of Start and Stop is set.
type NodeServices struct {
	Nodes []string  `json:"nodes,omitempty"`
	Start StartMode `json:"start,omitempty"`
	Stop  StopMode  `json:"stop,omitempty"`
	// Cancel lets a start cancel a stop that is only waiting for failed releases.
	Cancel bool `json:"cancel,omitempty"`
	// AwaitSilent makes the groups of a StopMove wait for a node that is only silent. Without it they stay offline.
	AwaitSilent bool `json:"await_silent,omitempty"`
}

// StartMode is how cluster services start.
type StartMode string

const (
	StartAuto   StartMode = "auto"
	StartManual StartMode = "manual"
)

// Armed is the fact that a node commits before its first start in an arming. It is refused for a dead, silent-and-dead,
// or old incarnation. A node relies on it only once Apply has accepted it and State's Arming is its own.
type Armed struct {
	Fact   lease.Armed `json:"fact"`
	Arming string      `json:"arming"` // nonce of the arming, generated by the deadman
	// After is the newest arming that the node knew to be in the log, or "" if none. The fact is refused while a
	// different arming is in force, because it was then overtaken by a newer one under which groups may run, and
	// silence would be judged by the wrong timings. nil is not compared.
	After *string `json:"after,omitempty"`
	// Number orders the later facts of one arming. A number that is not above the newest is refused. A fact may make a
	// proof earlier only if both it and its predecessor have a number. 0 means none.
	Number uint64 `json:"number,omitempty"`
}

// Disarmed says that the arming is over. The node disarms first and commits afterwards. It is refused while the node
// holds something, or for any arming but the newest.
type Disarmed struct {
	Node        string `json:"node"`
	Incarnation uint64 `json:"incarnation"`
	Arming      string `json:"arming"`
}

// NodeLost says that the leader hears nothing of the incarnation on any path.
type NodeLost struct {
	Node        string `json:"node"`
	Incarnation uint64 `json:"incarnation"`
	Sentence    string `json:"sentence"`
}

// NodeFound reverses NodeLost.
type NodeFound struct {
	Node        string `json:"node"`
	Incarnation uint64 `json:"incarnation"`
}

// ProofKind is the kind of evidence that an incarnation holds nothing and never will.
type ProofKind string

const (
	ProofTime       ProofKind = "time"        // its lease has run out: Time is set, and Apply repeats the arithmetic
	ProofNeverArmed ProofKind = "never-armed" // no accepted Armed: it has started nothing
	ProofFenced     ProofKind = "fenced"      // a fence device says that its power is off
	ProofBoot       ProofKind = "boot"        // its successor By found everything stopped
	ProofOperator   ProofKind = "operator"    // clmgr confirm node_down
	ProofCleanStop  ProofKind = "clean-stop"  // it stopped cleanly and holds nothing
	ProofDisks      ProofKind = "disks"       // its lease has run out, and the disks of Groups were taken from it; it may still run
)

// Proof ends an incarnation.
type Proof struct {
	Node        string           `json:"node"`
	Incarnation uint64           `json:"incarnation"`
	Kind        ProofKind        `json:"kind"`
	Time        *lease.TimeProof `json:"time,omitempty"`
	By          uint64           `json:"by,omitempty"` // ProofBoot: the current incarnation, whose probe found everything stopped
	Sentence    string           `json:"sentence"`     // e.g. "fence device ipmi1 says off"
	// Disks says which storage fence devices revoked the node's disk access after its lease ran out. ProofTime requires
	// it for a node that has such devices, so that a machine that its hypervisor paused wakes up without its disks
	// (docs/design/0012-reservations.md).
	Disks string `json:"disks,omitempty"`
	// Groups are those whose disks were taken. ProofDisks frees no others.
	Groups []string `json:"groups,omitempty"`
}

// Fence records the start of fencing, before the shot, or its failure. Success is recorded by a Proof.
type Fence struct {
	Node        string `json:"node"`
	Incarnation uint64 `json:"incarnation"`
	Device      string `json:"device"`
	Failed      string `json:"failed,omitempty"` // empty when fencing starts
}

// NetworkState is the loss or return of all of a node's interfaces on a network.
type NetworkState struct {
	Node        string `json:"node"`
	Incarnation uint64 `json:"incarnation"`
	Network     string `json:"network"`
	Up          bool   `json:"up"`
	Sentence    string `json:"sentence,omitempty"`
}

// Measure is a node's reading for dynamic node priority. Nil fields keep their old values.
type Measure struct {
	Node        string   `json:"node"`
	Incarnation uint64   `json:"incarnation"`
	Measures    Measures `json:"measures"`
}

// Acquire is the decision to start a group on a node. It is the only command that raises a generation. It is refused if
// Based is not current (State.Based), if the subject is not the node's live incarnation, or if an exclusive group has
// any other held instance.
type Acquire struct {
	Group       string `json:"group"`
	Node        string `json:"node"`
	Incarnation uint64 `json:"incarnation"`
	Based       uint64 `json:"based"`
	Dynamic     bool   `json:"dynamic,omitempty"` // the node was chosen by dynamic node priority
	Reason      string `json:"reason"`
	// Found means that the node itself reports an unclaimed group that runs there, which becomes UNMANAGED.
	Found bool `json:"found,omitempty"`
}

// Release is the decision to stop an instance: the subject must be held and current.
type Release struct {
	Group       string `json:"group"`
	Node        string `json:"node"`
	Incarnation uint64 `json:"incarnation"`
	Generation  uint64 `json:"generation"`
	Cause       Cause  `json:"cause"`
	To          string `json:"to,omitempty"` // where it is meant to start next
	DueTo       DueTo  `json:"due_to,omitempty"`
	Reason      string `json:"reason"`
	Anew        bool   `json:"anew,omitempty"` // as in OnlineGroup: the operator may want it online by the time this is committed
}

// GiveUp is the decision that no node can take the group after a failure. The last node tried shows ERROR.
type GiveUp struct {
	Group string `json:"group"`
	Node  string `json:"node"`
	Based uint64 `json:"based"`
	// ForNetwork means that a node was skipped because it lacked a network, so the network's return triggers a retry.
	ForNetwork bool   `json:"for_network,omitempty"`
	Reason     string `json:"reason"`
	// Retry says when the group is retried. Without it, the entry sets no time.
	Retry *Retry `json:"retry,omitempty"`
}

// ResetNode is the decision that a node gives up its lease, because a group could not be released there and its policy
// demands a reset, or because its disks are being taken.
type ResetNode struct {
	Node        string `json:"node"`
	Incarnation uint64 `json:"incarnation"`
	Reason      string `json:"reason"`
}

// Outcome is what a node reports of an instance.
type Outcome string

const (
	OutcomeOnline        Outcome = "online"
	OutcomeAcquireFailed Outcome = "acquire-failed" // cleaned up, probed stopped, tombstoned
	OutcomeReleased      Outcome = "released"       // probed stopped, tombstoned
	OutcomeReleaseFailed Outcome = "release-failed" // outcome unknown, so still held
	OutcomeFoundStopped  Outcome = "found-stopped"  // should have been running, but was found stopped; tombstoned
	OutcomeAppFailed     Outcome = "app-failed"     // restarts used up, and the action is fallover
)

// Report is a node's report on one instance. It is accepted only if node, incarnation, group and generation are all
// current.
type Report struct {
	Node        string  `json:"node"`
	Incarnation uint64  `json:"incarnation"`
	Group       string  `json:"group"`
	Generation  uint64  `json:"generation"`
	Outcome     Outcome `json:"outcome"`
	Sentence    string  `json:"sentence,omitempty"`
	Applied     uint64  `json:"applied,omitempty"` // index of the state that the node knew when it made the report
	// Stale means that the daemon was restarted and has not yet caught up with the state that its predecessor acted on.
	// "Stopped" then covers only the resources that the group had at index Applied.
	Stale bool `json:"stale,omitempty"`
	// Former is an incarnation from an earlier boot of the node that holds the instance, which this boot has found
	// stopped. It is used only with OutcomeFoundStopped. 0 means that the instance is the reporter's own.
	Former uint64 `json:"former,omitempty"`
	// Starting is used only with OutcomeOnline, which a node reports again whenever it changes. See Instance.Starting.
	Starting bool `json:"starting,omitempty"`
	// Down is used only with OutcomeReleaseFailed. See Instance.Down.
	Down bool `json:"down,omitempty"`
}

// TimerFired says that a delayed fallback timer has fired and that its groups were planned for it.
type TimerFired struct {
	Timer string    `json:"timer"`
	Due   time.Time `json:"due"` // must match the state
}

// The operator's requests. scheduler.Admit decides whether one makes sense; Apply only checks that the names exist.
type (
	// MoveGroup makes the node the group's first priority.
	MoveGroup struct {
		Group string `json:"group"`
		Node  string `json:"node"`
		Anew  bool   `json:"anew,omitempty"` // as in OnlineGroup
	}
	// OnlineGroup brings the group online. With a Node it acts as a MoveGroup, or starts a concurrent group on that
	// node.
	OnlineGroup struct {
		Group string `json:"group"`
		Node  string `json:"node,omitempty"`
		// Anew starts the group again afterwards if it is being released to stay offline. Without it the group would
		// stay offline after all.
		Anew bool `json:"anew,omitempty"`
	}
	// OfflineGroup takes the group offline everywhere, or a concurrent group on one node.
	OfflineGroup struct {
		Group string `json:"group"`
		Node  string `json:"node,omitempty"`
	}
	// UnsetPriority forgets the operator's placement.
	UnsetPriority struct {
		Group string `json:"group"`
	}
	// SuspendGroup makes the cluster watch the group without touching it.
	SuspendGroup struct {
		Group string `json:"group"`
	}
	// ResumeGroup ends SuspendGroup.
	ResumeGroup struct {
		Group string `json:"group"`
	}
	// ClearGroup clears ERROR, the marks and the recovery chain. An instance whose release failed is released again, on
	// the operator's responsibility, and is not assumed to be gone.
	ClearGroup struct {
		Group string `json:"group"`
		// Restart restarts applications that have failed and were left alone.
		Restart bool `json:"restart,omitempty"`
		// Changes retries failed definition changes and forgets a failed move.
		Changes bool `json:"changes,omitempty"`
		// Restarting extends Restart to applications that a monitor is restarting, whose last attempt may be older than the repair.
		Restarting bool `json:"restarting,omitempty"`
	}
	// UnmanageGroup stops managing the group and leaves it running where it is.
	UnmanageGroup struct {
		Group string `json:"group"`
		// Anew also completes a stop of the node's services if this is the last group that the stop waits for.
		Anew bool `json:"anew,omitempty"`
	}
	// ManageGroup resumes managing the group. Its node probes it, and adopts or starts it.
	ManageGroup struct {
		Group string `json:"group"`
	}
	// ClearNode ends a quarantine, and the warning of the decisions that only this node knew.
	ClearNode struct {
		Node string `json:"node"`
	}
)

// TokenAdd offers a join token.
type TokenAdd struct {
	Hash    string    `json:"hash"`
	Node    string    `json:"node,omitempty"`
	Expires time.Time `json:"expires"`
	Sole    bool      `json:"sole,omitempty"` // revokes the node's earlier tokens
}

// TokenUse redeems a join token. It is refused if the token is unknown, used, for another node, or expired at the
// command's At.
type TokenUse struct {
	Hash string `json:"hash"`
	Node string `json:"node"`
}

// Note adds to the history without changing anything else: config_too_long, server_restart, ...
type Note struct {
	Event    string `json:"event"`
	Node     string `json:"node,omitempty"`
	Group    string `json:"group,omitempty"`
	Sentence string `json:"sentence"`
}

// Noop commits an entry of the leader's term.
type Noop struct{}
