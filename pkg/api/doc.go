// Package api is the wire between the daemon and everything that talks to it: paths, requests, replies, error codes.
//
// It holds plain values for JSON and imports only the standard library and package problem, so clients stay thin. It
// promises that fields are added and never change their meaning within one version of the path prefix; readers ignore
// fields that they do not know, while the server refuses unknown fields in a write, because an option that is ignored
// would do something else than what was asked.
//
// It does not promise freshness: a Status says itself how old the knowledge behind it is (Cluster.AgeSeconds), and a
// value that is not known is absent or "UNKNOWN", never a guess. Times in it are wall clock, for people to read; no
// safety decision uses them.
package api

import (
	"time"
)

// Where the daemon listens for local commands, unless told otherwise.
const (
	DefaultSocket = "/run/holdfast/clstrmgrd.sock"
	SocketEnv     = "HOLDFAST_SOCKET" // names another socket; an empty value counts as unset
)

// The paths. GET reads, POST and PUT write; a read may be made by every role. What a node answers is what it knows,
// which may be older than what another one does; with confirmed=yes the status, the events, the definition, the state
// and an explanation have all in them that was acknowledged to anybody before the call, and without a quorum the answer
// is CodeUnavailable.
const (
	PathStatus      = "/v1/status"               // GET ?since=VERSION&instance=ID&wait=SECONDS -> Status
	PathOpenAPI     = "/v1/openapi.json"         // GET -> the description of all this, an OpenAPI 3.1 document
	PathEvents      = "/v1/events"               // GET ?since=ID&limit=N -> EventList; with follow a stream (StreamLost, StreamEnd)
	PathDefinition  = "/v1/definition"           // GET ?staged=yes (what is staged, if anything is) -> Definition; PUT DefinitionChange -> Reply
	PathTrial       = "/v1/definition/trial"     // POST TrialRequest -> Diff (changes nothing)
	PathPreflight   = "/v1/definition/preflight" // POST PreflightRequest -> Preflight (changes nothing)
	PathDiff        = "/v1/definition/diff"      // POST DefinitionText -> Diff (a read: changes nothing)
	PathCheck       = "/v1/definition/check"     // POST DefinitionText -> CheckReport (a read)
	PathSync        = "/v1/definition/sync"      // POST StagedRequest -> Reply: what is staged becomes active
	PathUndo        = "/v1/definition/undo"      // POST StagedRequest -> Reply: what is staged is dropped
	PathAudit       = "/v1/audit"                // GET ?limit=N -> AuditList
	PathSnapshots   = "/v1/snapshots"            // GET -> SnapshotList, or with ?name= SnapshotText; POST NewSnapshot, DELETE ?name= -> SnapshotReply
	PathVerify      = "/v1/verify"               // POST VerifyRequest -> VerifyReport
	PathExplain     = "/v1/explain"              // GET ?group=NAME&node=NAME -> Explanation
	PathMetrics     = "/v1/metrics"              // GET -> text for Prometheus
	PathHealth      = "/v1/health"               // GET -> Health
	PathState       = "/v1/state"                // GET -> State: the replicated state as a whole, for simulation
	PathRequests    = "/v1/requests"             // POST Request -> Reply
	PathPreview     = "/v1/preview"              // POST PreviewRequest -> Preview (a read: changes nothing)
	PathDifferences = "/v1/differences"          // GET ?group=NAME -> Differences; POST Acceptance -> Accepted
	PathEvidence    = "/v1/evidence"             // GET ?group=NAME -> Evidence
	PathGroupLog    = "/v1/group-log"            // GET ?group=NAME&node=NAME -> GroupLog
	PathWhatIf      = "/v1/what-if"              // GET -> WhatIf
	PathCluster     = "/v1/cluster"              // POST CreateCluster -> CreateClusterReply; DELETE -> Reply (this node leaves)
	PathTokens      = "/v1/tokens"               // POST NewToken -> JoinToken
	PathRecover     = "/v1/recover"              // POST Recover -> Reply (this node goes on without the majority)
	PathJoin        = "/v1/join"                 // POST Join -> Reply (the local daemon joins a cluster)
	PathLocks       = "/v1/locks"                // GET ?name=NAME&since=VERSION&wait=SECONDS -> LockList
	PathLockOpen    = "/v1/locks/open"           // POST LockOpen -> LockSession (a session on this node)
	PathLockKeep    = "/v1/locks/keep"           // POST LockKeep -> LockKept: answers late, or when the session is lost
	PathLockTake    = "/v1/locks/acquire"        // POST LockTake -> LockTaken: answers when the lock is held, or when the wait is over
	PathLockGive    = "/v1/locks/release"        // POST LockGive -> Reply
	PathLockClose   = "/v1/locks/close"          // POST LockClose -> Reply
	PathRemote      = "/v1/remote"               // POST RemoteRequest begins it, GET ?id=ID&since=VERSION&wait=SECONDS follows it -> RemoteOperation
	PathNotices     = "/v1/notifications"        // GET -> NotificationList
	PathBackups     = "/v1/backups"              // GET -> BackupList
	PathImages      = "/v1/images"               // GET ?job=NAME -> ImageList; POST ChangeImage -> Reply
	PathUpdate      = "/v1/update"               // GET -> Update
	PathRestore     = "/v1/images/restore"       // POST RestoreImage -> ImageRestored
	PathRebuilds    = "/v1/rebuilds"             // GET -> RebuildList; POST RebuildNode -> NodeRebuild
	PathRescue      = "/v1/rescue"               // POST NewRescueISO -> RescueISO
	PathNetBoot     = "/v1/rescue/boot"          // POST NetworkBoot -> Reply: answers when the node has booted
	PathClients     = "/v1/clients"              // GET -> ClientList; POST NewClient -> ClientAccess. Deleted by OpDeleteClient
	PathLogins      = "/v1/logins"               // POST NewLogin -> Reply. Listed and deleted as a client
	PathLoginClose  = "/v1/logins/close"         // POST CloseLogin -> Reply (a person logs out at a shared console)
	PathLoginOpen   = "/v1/logins/open"          // POST OpenLogin -> Reply (a shared console uses a link)
	PathAccess      = "/v1/access"               // GET -> AccessNews, for whoever has an access file
	PathLogs        = "/v1/logs"                 // POST LogsRequest -> LogsPart
	PathAdmit       = "/v1/admit"                // POST Admit -> AdmitReply (a member admits a newcomer; the token is the credential)
)

// The stream of events is text/event-stream. Each event is a message without a name, whose id is the event's and whose
// data is an Event. A reader that comes back with the header Last-Event-ID, to this daemon or another of the cluster,
// gets what followed. Two messages have names and a StreamNote as data:
const (
	StreamLost = "lost" // some events before the next one are no longer available
	StreamEnd  = "end"  // the daemon ends the stream; the note has the reason
)

// A StreamNote is a message about the stream itself.
type StreamNote struct {
	Sentence string `json:"sentence"`
}

// Limits of the wire. The server refuses what is longer.
const (
	MaxBody       = 64 << 10 // bytes of a request
	MaxDefinition = 4 << 20  // bytes of a definition's text
	MaxAnswer     = 32 << 20 // bytes of an answer that a client reads
	MaxEvents     = 10000    // events in one answer
	MaxWait       = 55 * time.Second
)

// A Role is what a caller may do. Each role includes the ones before it.
type Role string

// The roles.
const (
	RoleNone    Role = ""
	RoleView    Role = "view"    // sees everything but secrets
	RoleOperate Role = "operate" // runs services: move, online, offline, clear, suspend, start, stop; uses locks
	RoleAdmin   Role = "admin"   // changes the cluster; admin is root on all nodes, because the definition names programs that run as root
	// RoleConsole is that of a shared console. It may do nothing by itself, and calls for people who have logged in.
	RoleConsole Role = "console"
)

// Allows reports whether the role includes the needed one. An unknown role allows nothing.
func (r Role) Allows(need Role) bool { return rank(r) >= rank(need) && rank(r) > 0 }

func rank(r Role) int {
	switch r {
	case RoleView:
		return 1
	case RoleOperate:
		return 2
	case RoleAdmin:
		return 3
	}
	return 0
}
