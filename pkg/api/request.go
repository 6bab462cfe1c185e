package api

import "time"

// An Op is an operation that an operator requests.
type Op string

// The operations.
const (
	OpStart         Op = "start"              // starts cluster services on Nodes (none: all)
	OpStop          Op = "stop"               // stops them; Manage decides what happens to the groups
	OpOnline        Op = "online"             // brings Groups online on Node (none: by policy)
	OpOffline       Op = "offline"            // takes Groups offline on Node (none: on all nodes)
	OpMove          Op = "move"               // moves Groups to Node
	OpUnsetPriority Op = "unset-priority"     // removes the operator's placement of Groups
	OpClear         Op = "clear"              // clears ERROR, failure marks and recovery chain of Groups, or the quarantine of Node
	OpRestart       Op = "restart"            // restarts the applications of Groups where they run, or only the named ones
	OpSuspend       Op = "suspend"            // maintenance of Groups: they are watched, but not started, stopped or moved
	OpResume        Op = "resume"             // ends the maintenance of Groups
	OpUnmanage      Op = "unmanage"           // Groups continue to run, but the cluster no longer manages them
	OpManage        Op = "manage"             // the cluster manages Groups again: it adopts or starts them
	OpConfirmDown   Op = "confirm-node-down"  // the operator confirms that Node is down
	OpReleaseLock   Op = "release-lock"       // takes Lock away from Session, which holds it or waits for it
	OpReplace       Op = "replace-repository" // replaces the repository volume in use by the formatted volume Repository (none: the next one)
	OpRotateCerts   Op = "renew-certificates" // renews the certificates of Nodes (none: all)
	OpRotateGossip  Op = "renew-gossip-key"   // renews the key that encrypts gossip
	OpRotateCA      Op = "renew-ca"           // replaces the CA. Nodes, if any, are down; they are left out and must join again
	OpTestMethod    Op = "test-method"        // sends a test message with Method; its records have the id of the request
	OpTriggerEvent  Op = "trigger-event"      // triggers the user-defined Event on Node (none: the leader)
	OpDeleteClient  Op = "delete-client"      // revokes the certificates of Clients
	OpStartBackup   Op = "start-backup"       // starts the backup job Backup now
	OpStopBackup    Op = "stop-backup"        // stops the run of Backup
	OpUpdate        Op = "update-cluster"     // starts the rolling update described by Update
	OpStopUpdate    Op = "stop-update"        // stops it after its current node
	OpStartUpdate   Op = "start-update"       // resumes an update that was stopped or has failed
	OpFormat        Op = "format-repository"  // formats the repository volume Repository, which destroys all data on its device

	OpStartMigration Op = "start-migration" // announces a live migration of Node, and waits until its long lease is in force
	OpStopMigration  Op = "stop-migration"  // gives Node its usual timings again

	OpStartTurn Op = "start-turn" // asks for the turn to take Node out for maintenance; Groups may be down meanwhile
	OpStopTurn  Op = "stop-turn"  // ends the turn, if it is that of Node (none: any)

	OpConfirmLoss Op = "confirm-data-loss" // makes the copy on Node the only current one of the group in Groups
	OpDiscardCopy Op = "discard-copy"      // lets the kept copy on Node of the group in Groups be overwritten

	OpConfirmData Op = "confirm-new-data" // lets the group in Groups start on the file systems and volume groups that Node has

	OpCancelOrder Op = "cancel-order" // removes Order before it begins
)

// Role returns the role that the operation needs.
func (o Op) Role() Role {
	switch o {
	case OpConfirmDown, OpFormat, OpReplace, OpRotateCerts, OpRotateGossip, OpRotateCA, OpDeleteClient, OpUpdate, OpStartUpdate,
		OpConfirmLoss, OpDiscardCopy, OpConfirmData:
		return RoleAdmin
	case OpStart, OpStop, OpOnline, OpOffline, OpMove, OpUnsetPriority, OpClear, OpRestart, OpSuspend, OpResume,
		OpUnmanage, OpManage, OpReleaseLock, OpTestMethod, OpTriggerEvent, OpStartBackup, OpStopBackup, OpStopUpdate,
		OpStartMigration, OpStopMigration, OpStartTurn, OpStopTurn, OpCancelOrder:
		return RoleOperate
	}
	return RoleNone
}

// Values of Request.Manage. With OpStart: auto (the default) and manual; with OpStop the other three, offline by
// default.
const (
	ManageAuto     = "auto"
	ManageManual   = "manual"   // this start brings no groups online
	ManageOffline  = "offline"  // groups stop here, and no other node takes them over ("graceful")
	ManageMove     = "move"     // groups stop here, and other nodes take them over ("takeover")
	ManageUnmanage = "unmanage" // groups continue to run, but nobody watches them ("forced")
)

// Values of Request.Placement.
const (
	PlacementPolicy = ""     // each group by its own startup policy
	PlacementHome   = "home" // each group that this start brings online starts on its home node
)

// A Request is one command of an operator. Sending it again with the same ID has no further effect.
type Request struct {
	ID           string   `json:"id"` // 16 to 64 letters, digits, '-'; made by the client
	Op           Op       `json:"op"`
	Groups       []string `json:"groups,omitempty"`
	Applications []string `json:"applications,omitempty"` // with OpRestart: only these
	Node         string   `json:"node,omitempty"`
	Nodes        []string `json:"nodes,omitempty"` // with OpStart and OpStop
	Manage       string   `json:"manage,omitempty"`
	Placement    string   `json:"placement,omitempty"` // with OpStart
	Force        bool     `json:"force,omitempty"`
	// RestartChildren lets OpMove stop the groups that depend on the moved ones, and start them again afterwards.
	RestartChildren bool `json:"restart_children,omitempty"`
	// Strict refuses the request if a warning speaks against a move that it causes. Otherwise the reply only has the warning.
	Strict bool `json:"strict,omitempty"`
	// Repository and Overwrite are for OpFormat, and Repository for OpReplace: the volume's name in the definition, and
	// whether a device that holds something else is formatted too.
	Repository string `json:"repository,omitempty"`
	Overwrite  bool   `json:"overwrite,omitempty"`
	// Create is for OpFormat: the size in bytes of the file to create if the volume's path does not exist. If 0, none
	// is created.
	Create  int64    `json:"create_bytes,omitempty"`
	Clients []string `json:"clients,omitempty"` // with OpDeleteClient
	// Lock and Session are for OpReleaseLock.
	Lock    string `json:"lock,omitempty"`
	Session string `json:"session,omitempty"`
	Method  string `json:"method,omitempty"` // with OpTestMethod
	Event   string `json:"event,omitempty"`  // with OpTriggerEvent
	Backup  string `json:"backup,omitempty"` // with OpStartBackup and OpStopBackup
	// Update is for OpUpdate.
	Update *NewUpdate `json:"update,omitempty"`
	Reason string     `json:"reason,omitempty"` // the operator's own words, for the history
	// Confirm and CopiesVersion are for OpConfirmLoss and OpDiscardCopy: Node again, as the operator has typed it, and
	// the Copies.Version that the operator was shown.
	Confirm       string `json:"confirm,omitempty"`
	CopiesVersion uint64 `json:"copies_version,omitempty"`
	// Site takes the place of Node for OpMove and OpOnline. The cluster chooses a node there for each group.
	Site string `json:"site,omitempty"`
	// Turn is for OpStartTurn and OpStopTurn.
	Turn TurnClaim `json:"turn,omitzero"`
	// At makes the request an order for later. It must be acceptable now, and again then. It is for OpMove, OpRestart,
	// OpUpdate, OpOnline, OpOffline, OpStart and OpStop.
	At time.Time `json:"at,omitzero"`
	// Until is for OpSuspend, OpUnmanage, OpOffline and OpStop. The cluster warns if the effect lasts longer.
	Until time.Time `json:"until,omitzero"`
	Order uint64    `json:"order,omitempty"` // with OpCancelOrder
}

// A Reply means that a command was committed and applied, or has the reason why it was refused.
type Reply struct {
	// Index is the log index at which the command was applied; a node whose AppliedIndex has reached it shows its
	// effect.
	Index uint64 `json:"index"`
	// Refused is the reason why the command was refused; then it changed nothing.
	Refused string `json:"refused,omitempty"`
	// Strict means that it was refused only because it is strict, and has Warnings.
	Strict bool `json:"strict,omitempty"`
	// LeavesData means, with Strict, that a warning is about data which would not move with its group.
	LeavesData bool `json:"leaves_data,omitempty"`
	// Already means that nothing had to be changed.
	Already bool `json:"already,omitempty"`
	// Waits are the states to wait for before the command is done, where the cluster knows them better than the caller.
	Waits    []Wait   `json:"waits,omitempty"`
	Sentence string   `json:"sentence,omitempty"`
	Warnings []string `json:"warnings,omitempty"`
	// DefinitionVersion is the new one, after a change of the definition.
	DefinitionVersion uint64 `json:"definition_version,omitempty"`
	// Run is the run that was started, after OpStartBackup, OpUpdate and OpStartUpdate.
	Run string `json:"run,omitempty"`
	// Order is the number of the order that a request with At has become.
	Order uint64 `json:"order,omitempty"`
}

// A Wait is one condition: the group in the state on the node, or, with no group, the node in the state.
type Wait struct {
	Group string `json:"group,omitempty"`
	Node  string `json:"node,omitempty"` // empty with a group: on any one node
	State string `json:"state"`
}

// A State is the replicated state of the cluster, in the encoding of its snapshots.
type State struct {
	Encoded []byte `json:"encoded"`
}

// A Definition is the active definition, as text.
type Definition struct {
	YAML    string `json:"yaml"`
	Version uint64 `json:"version"`
	// Staged means that YAML is the staged definition, not the active one; StagedBy and StagedSince refer to its first
	// change. A writer of staged changes must pass StagedVersion, even when nothing is staged.
	Staged        bool       `json:"staged,omitempty"`
	StagedVersion uint64     `json:"staged_version,omitempty"`
	StagedBy      string     `json:"staged_by,omitempty"`
	StagedSince   *time.Time `json:"staged_since,omitempty"`
}

// A DefinitionText is a definition to check or to compare.
type DefinitionText struct {
	YAML string `json:"yaml"`
	File string `json:"file,omitempty"` // its name, for the faults
	// Staged asks for the staged definition instead of a text.
	Staged bool `json:"staged,omitempty"`
}

// A DefinitionChange replaces the definition, if BaseVersion is still the active one.
type DefinitionChange struct {
	ID          string `json:"id"`
	YAML        string `json:"yaml"`
	BaseVersion uint64 `json:"base_version"`
	File        string `json:"file,omitempty"`
	Comment     string `json:"comment,omitempty"` // for the history, as "modify resource_group app_rg"
	Force       bool   `json:"force,omitempty"`   // accept warnings, and that a required condition takes a group offline
	Strict      bool   `json:"strict,omitempty"`  // as in a Request
	// Stage keeps the definition until a sync instead of making it active. StagedVersion is then the one that it was
	// made from.
	Stage         bool   `json:"stage,omitempty"`
	StagedVersion uint64 `json:"staged_version,omitempty"`
}

// A StagedRequest activates or discards the staged definition, if it still has this version.
type StagedRequest struct {
	ID      string `json:"id"`
	Version uint64 `json:"version"`
	Force   bool   `json:"force,omitempty"`  // activate it even if a required condition takes a group offline
	Strict  bool   `json:"strict,omitempty"` // as in a Request
}

// A TrialRequest asks for a Diff for which the nodes try the conditions that running groups would gain.
type TrialRequest DefinitionText

// A Diff lists the changes that a definition would make.
type Diff struct {
	Same    bool     `json:"same"`
	Version uint64   `json:"version"` // of the definition compared with
	Changes []Change `json:"changes,omitempty"`
	// Effects describes what would happen to running groups. Disruptive lists the effects that would interrupt a
	// service.
	Effects    []string `json:"effects,omitempty"`
	Disruptive []string `json:"disruptive,omitempty"`
	// Untried names the new or edited conditions of running groups that have not been tried. Disruptive lacks what
	// their failure would do.
	Untried []string `json:"untried,omitempty"`
	// FailingMonitors names the new or edited monitors that failed their trial. Effects says why.
	FailingMonitors []string `json:"failing_monitors,omitempty"`
	// Stops has the entries of Disruptive, for programs.
	Stops []Stop `json:"stops,omitempty"`
	// Refused says why the change would be refused without force. Only a trial asks the nodes for their reasons.
	Refused string `json:"refused,omitempty"`
}

// A Stop is one interruption that a change of the definition causes.
type Stop struct {
	Group string `json:"group"`
	Node  string `json:"node"`
	// Resource is the name of the resource that stops. It is empty if the whole group does.
	Resource string `json:"resource,omitempty"`
	// To is the node to which the whole group moves, if it does.
	To       string `json:"to,omitempty"`
	Sentence string `json:"sentence"`
}

// A Change is one difference.
type Change struct {
	Op    string `json:"op"`    // add, delete, modify
	Class string `json:"class"` // as resource_group
	Name  string `json:"name"`
	Attr  string `json:"attr,omitempty"`
	From  string `json:"from,omitempty"`
	To    string `json:"to,omitempty"`
}

// A CheckReport is a verification's result.
type CheckReport struct {
	Faults     []Fault  `json:"faults,omitempty"`      // the definition cannot be used
	Warnings   []string `json:"warnings,omitempty"`    // it can be used, with these caveats
	NotChecked []string `json:"not_checked,omitempty"` // not covered by this verification
	Checked    []string `json:"checked,omitempty"`     // covered by this verification
}

// Recover lets this node continue alone after the majority of the cluster is lost for good. The operator confirms that
// everything named is down and stays down. If that is wrong, two nodes may mount one file system.
type Recover struct {
	ID        string   `json:"id"`                   // as Request.ID
	Dead      []string `json:"dead,omitempty"`       // nodes
	Lost      []string `json:"lost,omitempty"`       // repository volumes, by their names in the definition
	Confirm   []string `json:"confirm"`              // the same names again, nodes and volumes, as the operator has typed them
	SkipFence bool     `json:"skip_fence,omitempty"` // do not use the fence devices: the operator has checked that the power is off
}

// CreateCluster creates a cluster with this node as its first member.
type CreateCluster struct {
	Name  string `json:"name"`
	Node  string `json:"node,omitempty"` // this node's name; empty: its host name
	Nodes []Seed `json:"nodes,omitempty"`
	YAML  string `json:"yaml,omitempty"` // instead of Nodes: a whole definition
	File  string `json:"file,omitempty"`
	// TTL is how long the tokens for the other nodes are valid; 0: the daemon's default.
	TTL float64 `json:"ttl_seconds,omitempty"`
}

// A Seed is a node of a new cluster.
type Seed struct {
	Name      string            `json:"name"`
	Addresses map[string]string `json:"addresses,omitempty"` // by network, with prefix length
}

// CreateClusterReply has the new cluster and the tokens for the other nodes.
type CreateClusterReply struct {
	Reply
	UUID string `json:"uuid"`
	// Tokens has one for each other node.
	Tokens []JoinToken `json:"tokens,omitempty"`
}

// NewToken asks for a one-time token for a node that is to join.
type NewToken struct {
	Node      string            `json:"node"`
	Addresses map[string]string `json:"addresses,omitempty"` // by network; needed if the definition does not hold the node
	TTL       float64           `json:"ttl_seconds,omitempty"`
}

// A JoinToken lets one node join once. Keep it secret.
type JoinToken struct {
	Node    string  `json:"node"`
	Token   string  `json:"token"`
	Expires float64 `json:"expires_seconds"`
}

// Join makes the local daemon join a cluster with a token.
type Join struct {
	Token     string   `json:"token"`
	Addresses []string `json:"addresses,omitempty"` // of members to ask; empty: those in the token
	Node      string   `json:"node,omitempty"`      // this node's name; empty: the token's
}

// Admit is the request that a joining node sends to a member.
type Admit struct {
	Token   string `json:"token"`
	Node    string `json:"node"`
	CSR     []byte `json:"csr"` // DER
	Version string `json:"version,omitempty"`
}

// AdmitReply holds everything the new member needs besides its private key.
type AdmitReply struct {
	Cluster    string   `json:"cluster"`
	UUID       string   `json:"uuid"`
	Cert       []byte   `json:"cert"`       // DER, of the new member
	CA         []byte   `json:"ca"`         // DER
	GossipKey  []byte   `json:"gossip_key"` // secret
	YAML       string   `json:"yaml"`       // the definition
	ServerID   string   `json:"server_id,omitempty"`
	Addresses  []string `json:"addresses,omitempty"` // of members
	Definition uint64   `json:"definition_version"`
}
