package api

import (
	"net/http"
	"reflect"
	"time"
)

// The table of all calls. A new call is one declaration here, a function of the backend that answers it (the agent's
// Answers), and a line in package client. The routes, the description of the API and the backend for tests read this
// table.

// The reads.
var (
	CallStatus = declare[StatusQuery, Status](Call{Method: http.MethodGet, Path: PathStatus, Role: RoleView, Confirmable: true,
		Summary: "The whole cluster as this node knows it",
		Notes: "With wait, since and instance the daemon answers when its status differs from that version, or when the time is over. " +
			"To watch the cluster, ask again with the version and instance of each answer."})
	CallOpenAPI = declare[Nothing, map[string]any](Call{Method: http.MethodGet, Path: PathOpenAPI, Role: RoleView, Summary: "This description"})
	CallEvents  = declare[EventsQuery, EventList](Call{Method: http.MethodGet, Path: PathEvents, Role: RoleView, Confirmable: true,
		Summary: "The cluster's history, or a stream of new events",
		Notes:   "Event ids are the same on all nodes. After a lost connection a client can continue at any node, with the header Last-Event-ID.",
		Stream: "The answer with follow. A message without a name has an Event as its data and the event's id as its id. Messages named \"" + StreamLost +
			"\" (some events are no longer available) and \"" + StreamEnd + "\" (the daemon ends the stream) have a StreamNote. Comments show that the connection is alive."})
	CallExplain = declare[ExplainQuery, Explanation](Call{Method: http.MethodGet, Path: PathExplain, Role: RoleView, Confirmable: true,
		Summary: "Why a resource group runs where it runs or, with a node, why it does not run there"})
	CallWhatIf = declare[Nothing, WhatIf](Call{Method: http.MethodGet, Path: PathWhatIf, Heavy: true, Role: RoleView,
		Summary: "Where each group would run if one node failed now", Notes: "A simulation: nothing is touched."})
	CallHealth  = declare[Nothing, Health](Call{Method: http.MethodGet, Path: PathHealth, Role: RoleView, Summary: "Health of the daemon"})
	CallMetrics = declare[Nothing, string](Call{Method: http.MethodGet, Path: PathMetrics, Role: RoleView, Summary: "The metrics of this node, for Prometheus",
		Text: "The text format of Prometheus, or OpenMetrics if the header Accept asks for it."})
	CallState = declare[Nothing, State](Call{Method: http.MethodGet, Path: PathState, Role: RoleAdmin, Confirmable: true,
		Summary: "The replicated state, for simulation"})
	CallNotifications = declare[Nothing, NotificationList](Call{Method: http.MethodGet, Path: PathNotices, Heavy: true, Role: RoleView,
		Summary: "Notifications about events: those that wait for delivery, and the newest results",
		Notes:   "The leader has the list. If it cannot be asked, the answer is this node's copy."})
	CallAudit = declare[AuditQuery, AuditList](Call{Method: http.MethodGet, Path: PathAudit, Heavy: true, Role: RoleOperate,
		Summary: "The newest audit records of all nodes"})
)

// The definition and its snapshots.
var (
	CallDefinition = declare[DefinitionQuery, Definition](Call{Method: http.MethodGet, Path: PathDefinition, Role: RoleView, Confirmable: true,
		Summary: "The cluster's definition", Notes: "Only administrators see secrets; others see ***."})
	CallSetDefinition = declare[DefinitionChange, Reply](Call{Method: http.MethodPut, Path: PathDefinition, Role: RoleAdmin, MaxBody: MaxDefinition, Audited: true,
		Summary: "Replace the definition or the staged definition"})
	CallDiff = declare[DefinitionText, Diff](Call{Method: http.MethodPost, Path: PathDiff, Heavy: true, Role: RoleView, MaxBody: MaxDefinition,
		Summary: "What a definition would change, without changing anything"})
	CallCheck = declare[DefinitionText, CheckReport](Call{Method: http.MethodPost, Path: PathCheck, Heavy: true, Role: RoleView, MaxBody: MaxDefinition,
		Summary: "Whether a definition is valid, without changing anything"})
	CallTrial = declare[TrialRequest, Diff](Call{Method: http.MethodPost, Path: PathTrial, Heavy: true, Role: RoleAdmin,
		MaxBody: MaxDefinition, Audited: true, Limit: time.Minute, Summary: "What a definition would change, after a trial on the nodes",
		Notes: "Changes nothing. The scripts of new conditions run once, and agents validate their parameters, as root."})
	CallPreflight = declare[PreflightRequest, Preflight](Call{Method: http.MethodPost, Path: PathPreflight, Heavy: true, Role: RoleAdmin,
		MaxBody: MaxDefinition, Audited: true, Limit: time.Minute, Summary: "What must be done on the nodes before a group is added",
		Notes: "Changes nothing. Agents validate their parameters, as root."})
	CallSync = declare[StagedRequest, Reply](Call{Method: http.MethodPost, Path: PathSync, Role: RoleAdmin, MaxBody: MaxBody, Audited: true, Record: "activate",
		Summary: "Activate the staged definition"})
	CallUndo = declare[StagedRequest, Reply](Call{Method: http.MethodPost, Path: PathUndo, Role: RoleAdmin, MaxBody: MaxBody, Audited: true, Record: "drop",
		Summary: "Discard the staged definition"})
	// CallSnapshots answers with a SnapshotList, or with a SnapshotText if the question has a name.
	CallSnapshots = declare[SnapshotsQuery, any](Call{Method: http.MethodGet, Path: PathSnapshots, Heavy: true, Role: RoleView,
		Summary: "All snapshots of the definition or, with a name, one of them with its text",
		answers: []reflect.Type{reflect.TypeFor[SnapshotList](), reflect.TypeFor[SnapshotText]()}})
	CallAddSnapshot = declare[NewSnapshot, SnapshotReply](Call{Method: http.MethodPost, Path: PathSnapshots, Role: RoleAdmin, MaxBody: MaxDefinition, Audited: true,
		Summary: "Save the active definition, or a text, as a snapshot on all nodes"})
	CallDeleteSnapshot = declare[OldSnapshot, SnapshotReply](Call{Method: http.MethodDelete, Path: PathSnapshots, Role: RoleAdmin, Audited: true,
		Summary: "Delete a snapshot from all nodes that answer"})
	CallVerify = declare[VerifyRequest, VerifyReport](Call{Method: http.MethodPost, Path: PathVerify, Heavy: true, Role: RoleOperate, MaxBody: MaxDefinition, Audited: true,
		// Methods and fence devices have their own, shorter timeouts.
		Limit: 10 * time.Minute, Summary: "Verify the cluster on all nodes", Notes: "fix and yaml need the role admin."})
)

// Commands, and membership of the cluster.
var (
	CallRequest = declare[Request, Reply](Call{Method: http.MethodPost, Path: PathRequests, Role: RoleOperate, ForGroups: true, MaxBody: MaxBody, Audited: true,
		Summary: "Run an operator's command",
		Notes: "The daemon answers when the command is committed and applied on this node. To see its effect, watch the status. " +
			"Like every call that is audited, it takes the headers " + ReasonHeader + " and " + TicketHeader + "."})
	CallPreview = declare[PreviewRequest, Preview](Call{Method: http.MethodPost, Path: PathPreview, Heavy: true, Role: RoleOperate, ForGroups: true, MaxBody: MaxBody,
		Summary: "What an operator's command would do now, without doing it",
		Notes:   "The planner's own answer, from the newest state of the cluster. Without a leader there is none."})
	CallFormatMirror = declare[FormatMirror, MirrorFormatting](Call{Method: http.MethodPost, Path: PathFormatMirror, Role: RoleAdmin, MaxBody: MaxBody,
		Audited: true, Limit: 30 * time.Minute, Summary: "Prepare both disks of a mirrored disk, and name the source of its data",
		Notes: "First ask with look, which changes nothing. Then repeat the request with confirm and the answer's plan."})
	CallRemote = declare[RemoteRequest, RemoteOperation](Call{Method: http.MethodPost, Path: PathRemote, Role: RoleView, MaxBody: MaxBody, Audited: true,
		Summary: "Start an operation on several nodes",
		Notes: "A free command needs a right of its own (access.command in node.yaml), which no role includes. Every other operation that changes something needs " +
			"the role admin; queries and comparisons need operate."})
	CallRemoteState = declare[RemoteQuery, RemoteOperation](Call{Method: http.MethodGet, Path: PathRemote, Role: RoleView, Limit: NoLimit,
		Summary: "State of an operation on several nodes"})
	CallLogs = declare[LogsRequest, LogsPart](Call{Method: http.MethodPost, Path: PathLogs, Role: RoleAdmin, MaxBody: MaxBody, Audited: true,
		Summary: "A part of an archive with one node's logs, state and facts, without secrets",
		Notes: "With offset 0 the node makes the archive (tar, gzip). Ask for the other parts with the same id until you have size bytes. " +
			"The last file is INDEX.json, a LogsIndex."})
	CallCreateCluster = declare[CreateCluster, CreateClusterReply](Call{Method: http.MethodPost, Path: PathCluster, Role: RoleAdmin, MaxBody: MaxDefinition, Audited: true,
		Local: true, Summary: "Create a cluster with this node as its first member"})
	CallLeave = declare[Nothing, Reply](Call{Method: http.MethodDelete, Path: PathCluster, Role: RoleAdmin, Audited: true, Local: true,
		Record: "leave the cluster", Summary: "Remove this node from its cluster"})
	CallNewToken = declare[NewToken, JoinToken](Call{Method: http.MethodPost, Path: PathTokens, Role: RoleAdmin, MaxBody: MaxBody, Audited: true,
		Summary: "Make a one-time token for a node that is to join"})
	CallRecover = declare[Recover, Reply](Call{Method: http.MethodPost, Path: PathRecover, Role: RoleAdmin, MaxBody: MaxBody, Audited: true, Local: true,
		Limit:   NoLimit, // it listens for as long as the longest lease
		Summary: "Continue without the majority after an operator has confirmed that it is lost for good",
		Notes:   "Works only on the node that continues. Every dead node and lost volume must be named twice."})
	CallJoin = declare[Join, Reply](Call{Method: http.MethodPost, Path: PathJoin, Role: RoleAdmin, MaxBody: MaxBody, Audited: true, Local: true,
		Record: "join a cluster", Summary: "Join the cluster that made the token"})
	CallAdmit = declare[Admit, AdmitReply](Call{Method: http.MethodPost, Path: PathAdmit, Role: RoleNone, MaxBody: MaxBody, Audited: true, Local: true,
		Summary: "Used between daemons: admit a node that has a token", Notes: "Needs no role, only the token."})
)

// Clients with certificates.
var (
	CallClients   = declare[Nothing, ClientList](Call{Method: http.MethodGet, Path: PathClients, Heavy: true, Role: RoleOperate, Summary: "Certificates of clients that are not nodes"})
	CallAddClient = declare[NewClient, ClientAccess](Call{Method: http.MethodPost, Path: PathClients, Role: RoleAdmin, MaxBody: MaxBody, Audited: true,
		Summary: "Make a certificate for a machine that is not a node, so that it can use this API",
		Notes:   "The private key stays with the caller. Only the key of the certificate request is used. A client with the role admin is root on all nodes."})
	CallAccess = declare[Nothing, AccessNews](Call{Method: http.MethodGet, Path: PathAccess, Role: RoleView,
		Summary: "The cluster's nodes and CA, as in a client's access file",
		Notes:   "Every answer over the network has the header " + AccessHeader + ". Ask again when its value changes."})
)

// Logins at shared consoles.
var (
	CallAddLogin = declare[NewLogin, Reply](Call{Method: http.MethodPost, Path: PathLogins, Role: RoleAdmin,
		MaxBody: MaxBody, Audited: true, Summary: "Allow a one-time link with which a person logs in at a console",
		Notes: "The caller makes the secret. The link is the console's URL, then " + LoginPage + " and the secret."})
	CallOpenLogin = declare[OpenLogin, Reply](Call{Method: http.MethodPost, Path: PathLoginOpen, Role: RoleNone,
		MaxBody: MaxBody, Audited: true, Record: "use a login link", Summary: "Used by shared consoles: use a link",
		Notes: "Only for clients with the role console. Afterwards they call for the person, with the browser's " +
			"secret in the header " + LoginHeader + "."})
	CallCloseLogin = declare[CloseLogin, Reply](Call{Method: http.MethodPost, Path: PathLoginClose, Role: RoleNone,
		MaxBody: MaxBody, Audited: true, Record: "log out", Summary: "Used by shared consoles: end a login",
		Notes: "Only for clients with the role console."})
)

// Locks. These calls are not audited, but an administrator's release of another user's lock is, as a Request. A session
// ends with its client, which only the daemon on the client's node can detect.
var (
	CallLocks    = declare[LocksQuery, LockList](Call{Method: http.MethodGet, Path: PathLocks, Role: RoleView, Limit: NoLimit, Summary: "The cluster's locks"})
	CallLockOpen = declare[LockOpen, LockSession](Call{Method: http.MethodPost, Path: PathLockOpen, Role: RoleOperate, MaxBody: MaxBody, Local: true,
		Summary: "Open a session for locks on this node"})
	CallLockKeep = declare[LockKeep, LockKept](Call{Method: http.MethodPost, Path: PathLockKeep, Role: RoleOperate, MaxBody: MaxBody, Local: true, Limit: NoLimit,
		Summary: "Keep a session alive; the answer comes late, or when the session is lost"})
	CallLockTake = declare[LockTake, LockTaken](Call{Method: http.MethodPost, Path: PathLockTake, Role: RoleOperate, MaxBody: MaxBody, Local: true, Limit: NoLimit,
		Summary: "Take a lock, or wait for it"})
	CallLockGive = declare[LockGive, Reply](Call{Method: http.MethodPost, Path: PathLockGive, Role: RoleOperate, MaxBody: MaxBody, Local: true,
		Summary: "Release a lock"})
	CallLockClose = declare[LockClose, Reply](Call{Method: http.MethodPost, Path: PathLockClose, Role: RoleOperate, MaxBody: MaxBody, Local: true,
		Summary: "Close a session and release all its locks"})
)

// Backups. They are started and stopped with a Request.
var (
	CallBackups = declare[Nothing, BackupList](Call{Method: http.MethodGet, Path: PathBackups, Heavy: true, Role: RoleView,
		Summary: "The backups of the cluster, and their newest runs", Notes: "The leader has the list. If it cannot be asked, the answer is this node's copy."})
	CallImages = declare[ImagesQuery, ImageList](Call{Method: http.MethodGet, Path: PathImages, Heavy: true, Role: RoleView, Limit: NoLimit,
		Summary: "The images of backups, as this node sees them in the stores"})
	CallChangeImage = declare[ChangeImage, Reply](Call{Method: http.MethodPost, Path: PathImages, Role: RoleAdmin, MaxBody: MaxBody, Audited: true,
		Summary: "Keep, accept or delete an image of a backup"})
	CallRestore = declare[RestoreImage, ImageRestored](Call{Method: http.MethodPost, Path: PathRestore, Role: RoleAdmin, MaxBody: MaxBody, Audited: true,
		Limit: NoLimit, Summary: "Restore files of an image into a directory of a node, test the image, or list its files", Notes: "The answer comes when that is done."})
)

// Rebuilds of nodes from their images.
var (
	CallRebuilds    = declare[Nothing, RebuildList](Call{Method: http.MethodGet, Path: PathRebuilds, Role: RoleView, Summary: "The newest rebuild of each node"})
	CallRebuildNode = declare[RebuildNode, NodeRebuild](Call{Method: http.MethodPost, Path: PathRebuilds, Role: RoleAdmin, MaxBody: MaxBody, Audited: true,
		Summary: "Let the rescue system of a dead node restore the node's image", Notes: "The code proves that you see the console of that node."})
	CallRescueISO = declare[NewRescueISO, RescueISO](Call{Method: http.MethodPost, Path: PathRescue, Role: RoleAdmin, MaxBody: MaxBody, Audited: true,
		Limit: NoLimit, Summary: "Make the rescue ISO of a node", Notes: "The answer comes when the ISO is in the store. This takes minutes."})
	CallNetworkBoot = declare[NetworkBoot, Reply](Call{Method: http.MethodPost, Path: PathNetBoot, Role: RoleAdmin, MaxBody: MaxBody, Audited: true, Limit: NoLimit,
		Summary: "Let a dead node boot its rescue system over the network", Notes: "The node is answered until its rebuild is admitted, for 30 minutes at most, and only as long as you wait for the answer."})
)

// CallUpdate reads the state of the rolling update. Updates are started and stopped with a Request.
var CallUpdate = declare[Nothing, Update](Call{Method: http.MethodGet, Path: PathUpdate, Heavy: true, Role: RoleView,
	Summary: "The newest rolling update of the cluster", Notes: "The leader knows it. If it cannot be asked, the answer is this node's copy."})

// A StatusQuery asks for the status; with Wait for one that differs from the one seen before.
type StatusQuery struct {
	Wait     time.Duration `query:"wait"`     // how long to wait for a change, at most 55 s
	Since    uint64        `query:"since"`    // the version of the last status seen
	Instance string        `query:"instance"` // the instance of the last status seen
}

// An EventsQuery asks for a part of the history.
type EventsQuery struct {
	Since  uint64 `query:"since"`  // only events with a higher id; 0: the newest ones
	Limit  uint64 `query:"limit"`  // how many; 0: 10000. A stream starts with that many of the newest events; 0: none
	Follow bool   `query:"follow"` // any value: stream new events
}

// An ExplainQuery asks why a group is where it is.
type ExplainQuery struct {
	Group string `query:"group,required"` // the resource group
	Node  string `query:"node"`           // a node that can run the group
}

// A DefinitionQuery asks for the definition.
type DefinitionQuery struct {
	Staged string `query:"staged"` // yes: the staged definition, if there is one
}

// An AuditQuery asks for records of attempted writes.
type AuditQuery struct {
	Limit uint64 `query:"limit"` // how many; 0: 2000
}

// Count is how many records the answer may have.
func (q AuditQuery) Count() int {
	if q.Limit == 0 || q.Limit > MaxAudit {
		return MaxAudit
	}
	return int(q.Limit)
}

// A SnapshotsQuery asks for all snapshots, or one.
type SnapshotsQuery struct {
	Name string `query:"name"` // the snapshot
}

// An OldSnapshot names a snapshot to delete.
type OldSnapshot struct {
	Name string `query:"name,required"` // the snapshot
}

// A RemoteQuery follows an operation on several nodes.
type RemoteQuery struct {
	ID    string        `query:"id,required"` // the id of the request that started it
	Since uint64        `query:"since"`       // with wait: the last version seen
	Wait  time.Duration `query:"wait"`        // how long to wait for a change, at most 55 s
}

// A LocksQuery asks for the locks.
type LocksQuery struct {
	Name  string        `query:"name"`  // only this lock
	Since uint64        `query:"since"` // with wait: the last version of the list seen
	Wait  time.Duration `query:"wait"`  // how long to wait for a change, at most 55 s
}
