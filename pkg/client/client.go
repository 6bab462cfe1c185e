// Package client talks to the daemon on this machine over its unix socket, or remotely to the daemons of a cluster's
// nodes (Access).
//
// It is thin: it imports package api and the standard library, keeps no connection state that matters, and decides
// nothing. It never reports a command as done: a Reply means that it is committed, and WaitFor shows the state that
// follows. A call that failed with api.CodeUncertain, or whose connection broke, may be sent again with the same ID.
package client

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"net/url"
	"os"
	"runtime"
	"strings"
	"syscall"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// A Client calls one daemon. It is safe for concurrent use.
type Client struct {
	socket    string // or the addresses
	base      string // of the URLs
	remote    bool
	broken    error // if set, every call fails with it
	http      *http.Client
	silence   time.Duration
	confirmed bool
	why       api.Purpose
	person    string
	access    *Access // set over the network if no nodes were chosen, so any may be asked
}

// Socket returns the path of the daemon's socket: $HOLDFAST_SOCKET, or the default.
func Socket() string {
	if s := os.Getenv(api.SocketEnv); s != "" {
		return s
	}
	return usualSocket(runtime.GOOS)
}

// usualSocket returns the daemon's default socket. It is in the run directory, which differs on AIX
// (config.Node.RunDir).
func usualSocket(system string) string {
	if system == "aix" {
		return "/var/run/holdfast/clstrmgrd.sock"
	}
	return api.DefaultSocket
}

// New returns a client for the daemon at socket. It connects on the first call.
func New(socket string) *Client {
	return dialing(socket, func(ctx context.Context) (net.Conn, error) {
		var d net.Dialer
		return d.DialContext(ctx, "unix", socket)
	})
}

func dialing(socket string, dial func(context.Context) (net.Conn, error)) *Client {
	tr := &http.Transport{
		DialContext:        func(ctx context.Context, _, _ string) (net.Conn, error) { return dial(ctx) },
		MaxIdleConns:       2,
		DisableCompression: true, // the other end is the same machine
	}
	return &Client{socket: socket, base: "http://holdfast", http: &http.Client{Transport: tr}, silence: silence}
}

// Confirmed returns a client whose Status, Definition, Staged, Events, Explain and State either reflect everything
// acknowledged to anyone, on any node, before the call, or fail with api.CodeUnavailable. It supports no other reads.
// It shares the connections of c.
func (c *Client) Confirmed() *Client {
	d := *c
	d.confirmed = true
	return &d
}

// For returns a client whose changes have a purpose. person is who has become root with sudo, or empty. It shares the
// connections of c.
func (c *Client) For(why api.Purpose, person string) *Client {
	d := *c
	d.why, d.person = why, person
	return &d
}

// Close drops the idle connections.
func (c *Client) Close() { c.http.CloseIdleConnections() }

// NewID generates an ID for a write.
func NewID() string {
	var b [16]byte
	_, _ = rand.Read(b[:]) // never fails (crypto/rand)
	return hex.EncodeToString(b[:])
}

// Status returns the daemon's current view of the cluster.
func (c *Client) Status(ctx context.Context) (api.Status, error) {
	return invoke(ctx, c, api.CallStatus, api.StatusQuery{})
}

// Next returns the status once it differs from last, or the current status after at most wait (and api.MaxWait).
func (c *Client) Next(ctx context.Context, last *api.Status, wait time.Duration) (api.Status, error) {
	return invoke(ctx, c, api.CallStatus, api.StatusQuery{Since: last.Version, Instance: last.Instance, Wait: atMost(wait)})
}

// WaitFor follows the status until cond returns true or an error, or the context ends. It returns the last status seen,
// with the context's error if that ended. It retries a daemon that does not answer, because it may be restarting.
// onRetry, if not nil, is called for each such failure.
func (c *Client) WaitFor(ctx context.Context, cond func(*api.Status) (bool, error), onRetry func(error)) (api.Status, error) {
	var last api.Status
	st, err := c.Status(ctx)
	for {
		if err == nil {
			last = st
			if done, cerr := cond(&last); done || cerr != nil {
				return last, cerr
			}
		} else if !passing(ctx, err) {
			return last, err
		} else {
			if onRetry != nil {
				onRetry(err)
			}
			if perr := sleep.For(ctx, retryPause); perr != nil {
				return last, perr
			}
		}
		if ctx.Err() != nil {
			return last, context.Cause(ctx)
		}
		st, err = c.Next(ctx, &last, api.MaxWait)
		if err != nil && ctx.Err() != nil {
			return last, context.Cause(ctx)
		}
	}
}

const retryPause = 200 * time.Millisecond

// passing reports whether err is transient, so that a retry may help.
func passing(ctx context.Context, err error) bool {
	if ctx.Err() != nil {
		return false
	}
	if e, ok := errors.AsType[*api.Error](err); ok {
		return e.Code == api.CodeUnavailable || e.Code == api.CodeBusy
	}
	if _, ok := errors.AsType[*accessError](err); ok || refusedCertificate(err) {
		return false
	}
	return !errors.Is(err, fs.ErrPermission)
}

// Events lists up to limit events after since, oldest first; since 0 asks for the newest ones.
func (c *Client) Events(ctx context.Context, since uint64, limit int) (api.EventList, error) {
	return invoke(ctx, c, api.CallEvents, api.EventsQuery{Since: since, Limit: uint64(max(0, limit))})
}

// Definition returns the active definition.
func (c *Client) Definition(ctx context.Context) (api.Definition, error) {
	return invoke(ctx, c, api.CallDefinition, api.DefinitionQuery{})
}

// Staged returns the staged definition, or the active one if nothing is staged.
func (c *Client) Staged(ctx context.Context) (api.Definition, error) {
	return invoke(ctx, c, api.CallDefinition, api.DefinitionQuery{Staged: "yes"})
}

// Sync activates the staged definition. It generates an ID if none is set.
func (c *Client) Sync(ctx context.Context, r api.StagedRequest) (api.Reply, error) {
	r.ID = orNew(r.ID)
	return invoke(ctx, c, api.CallSync, r)
}

// Undo discards the staged definition. It generates an ID if none is set.
func (c *Client) Undo(ctx context.Context, r api.StagedRequest) (api.Reply, error) {
	r.ID = orNew(r.ID)
	return invoke(ctx, c, api.CallUndo, r)
}

// SetDefinition replaces the definition. It generates an ID if none is set.
func (c *Client) SetDefinition(ctx context.Context, d api.DefinitionChange) (api.Reply, error) {
	d.ID = orNew(d.ID)
	return invoke(ctx, c, api.CallSetDefinition, d)
}

// Diff returns the changes that a definition would make.
func (c *Client) Diff(ctx context.Context, t api.DefinitionText) (api.Diff, error) {
	return invoke(ctx, c, api.CallDiff, t)
}

// Trial is like Diff, but the nodes first try the conditions that Diff lists as untried.
func (c *Client) Trial(ctx context.Context, t api.DefinitionText) (api.Diff, error) {
	return invoke(ctx, c, api.CallTrial, api.TrialRequest(t))
}

// Timeline returns where each group ran in the last week.
func (c *Client) Timeline(ctx context.Context) (api.Timeline, error) {
	return invoke(ctx, c, api.CallTimeline, api.Nothing{})
}

// Availability returns how long groups served in a period.
func (c *Client) Availability(ctx context.Context, q api.AvailabilityQuery) (api.Availability, error) {
	return invoke(ctx, c, api.CallAvailability, q)
}

// Outage returns one outage of a group, with its cause and its steps.
func (c *Client) Outage(ctx context.Context, q api.OutageQuery) (api.Outage, error) {
	return invoke(ctx, c, api.CallOutage, q)
}

// Settings returns the attributes of a group and its resources, without secrets.
func (c *Client) Settings(ctx context.Context, group string) (api.Settings, error) {
	return invoke(ctx, c, api.CallSettings, api.SettingsQuery{Group: group})
}

// LastVerification returns the result of the newest verification.
func (c *Client) LastVerification(ctx context.Context) (api.LastVerification, error) {
	return invoke(ctx, c, api.CallLastVerification, api.Nothing{})
}

// GroupLog returns what a node has logged of a group.
func (c *Client) GroupLog(ctx context.Context, group, node string) (api.GroupLog, error) {
	return invoke(ctx, c, api.CallGroupLog, api.GroupLogQuery{Group: group, Node: node})
}

// Evidence returns what the nodes have seen of a group, or of all groups if the name is empty.
func (c *Client) Evidence(ctx context.Context, group string) (api.Evidence, error) {
	return invoke(ctx, c, api.CallEvidence, api.EvidenceQuery{Group: group})
}

// Differences returns how each standby of a group differs from its holder.
func (c *Client) Differences(ctx context.Context, group string) (api.Differences, error) {
	return invoke(ctx, c, api.CallDifferences, api.DifferencesQuery{Group: group})
}

// Compare is Differences with a choice of the lines that an administrator gets.
func (c *Client) Compare(ctx context.Context, q api.DifferencesQuery) (api.Differences, error) {
	return invoke(ctx, c, api.CallDifferences, q)
}

// Accept accepts differences of a group.
func (c *Client) Accept(ctx context.Context, a api.Acceptance) (api.Accepted, error) {
	return invoke(ctx, c, api.CallAccept, a)
}

// Reload makes running applications read their configuration again.
func (c *Client) Reload(ctx context.Context, r api.Reload) (api.Reloaded, error) {
	return invoke(ctx, c, api.CallReload, r)
}

// SyncNode gives a node the files that its groups use, or says what that would do.
func (c *Client) SyncNode(ctx context.Context, q api.NodeSync) (api.NodeSynced, error) {
	return invoke(ctx, c, api.CallSyncNode, q)
}

// FormatMirror prepares both disks of a mirrored disk, or says what that would do.
func (c *Client) FormatMirror(ctx context.Context, r api.FormatMirror) (api.MirrorFormatting, error) {
	return invoke(ctx, c, api.CallFormatMirror, r)
}

// Preflight says what must be done on the nodes before a group is added.
func (c *Client) Preflight(ctx context.Context, r api.PreflightRequest) (api.Preflight, error) {
	return invoke(ctx, c, api.CallPreflight, r)
}

// Check verifies a definition given as text.
func (c *Client) Check(ctx context.Context, t api.DefinitionText) (api.CheckReport, error) {
	return invoke(ctx, c, api.CallCheck, t)
}

// Notifications returns the pending and recent notifications.
func (c *Client) Notifications(ctx context.Context) (api.NotificationList, error) {
	return invoke(ctx, c, api.CallNotifications, api.Nothing{})
}

// Backups reads the cluster's backups and their newest runs.
func (c *Client) Backups(ctx context.Context) (api.BackupList, error) {
	return invoke(ctx, c, api.CallBackups, api.Nothing{})
}

// Update returns the progress of the newest rolling update.
func (c *Client) Update(ctx context.Context) (api.Update, error) {
	return invoke(ctx, c, api.CallUpdate, api.Nothing{})
}

// Images lists the backup images of one job, or of all if job is empty.
func (c *Client) Images(ctx context.Context, job string) (api.ImageList, error) {
	return invoke(ctx, c, api.CallImages, api.ImagesQuery{Job: job})
}

// ImageSigners returns the fingerprints of the CAs whose images the cluster trusts.
func (c *Client) ImageSigners(ctx context.Context) ([]string, error) {
	list, err := invoke(ctx, c, api.CallImages, api.ImagesQuery{Only: api.OnlySigners})
	return list.Signers, err
}

// ChangeImage keeps, accepts or deletes an image.
func (c *Client) ChangeImage(ctx context.Context, q api.ChangeImage) (api.Reply, error) {
	return invoke(ctx, c, api.CallChangeImage, q)
}

// RestoreImage restores files of an image, and returns when that is done.
func (c *Client) RestoreImage(ctx context.Context, r api.RestoreImage) (api.ImageRestored, error) {
	return invoke(ctx, c, api.CallRestore, r)
}

// Rebuilds returns the progress of node rebuilds.
func (c *Client) Rebuilds(ctx context.Context) (api.RebuildList, error) {
	return invoke(ctx, c, api.CallRebuilds, api.Nothing{})
}

// RebuildNode lets the rescue system of a dead node restore the node's image.
func (c *Client) RebuildNode(ctx context.Context, q api.RebuildNode) (api.NodeRebuild, error) {
	return invoke(ctx, c, api.CallRebuildNode, q)
}

// NetworkBoot lets a dead node boot its rescue system over the network, for as long as the call waits.
func (c *Client) NetworkBoot(ctx context.Context, q api.NetworkBoot) (api.Reply, error) {
	return invoke(ctx, c, api.CallNetworkBoot, q)
}

// RescueISO creates the rescue ISO of a node, and returns when it is complete.
func (c *Client) RescueISO(ctx context.Context, q api.NewRescueISO) (api.RescueISO, error) {
	return invoke(ctx, c, api.CallRescueISO, q)
}

// Audit reads the newest records of attempted writes, of all nodes.
func (c *Client) Audit(ctx context.Context, limit int) (api.AuditList, error) {
	return invoke(ctx, c, api.CallAudit, api.AuditQuery{Limit: uint64(max(0, limit))})
}

// Snapshots lists the saved definitions.
func (c *Client) Snapshots(ctx context.Context) (api.SnapshotList, error) {
	return askFor[api.SnapshotList](ctx, c, api.CallSnapshots.Call, api.SnapshotsQuery{})
}

// Snapshot reads one snapshot.
func (c *Client) Snapshot(ctx context.Context, name string) (api.SnapshotText, error) {
	return askFor[api.SnapshotText](ctx, c, api.CallSnapshots.Call, api.SnapshotsQuery{Name: name})
}

// AddSnapshot saves the active definition.
func (c *Client) AddSnapshot(ctx context.Context, s api.NewSnapshot) (api.SnapshotReply, error) {
	return invoke(ctx, c, api.CallAddSnapshot, s)
}

// DeleteSnapshot removes a snapshot from all nodes that answer.
func (c *Client) DeleteSnapshot(ctx context.Context, name string) (api.SnapshotReply, error) {
	return invoke(ctx, c, api.CallDeleteSnapshot, api.OldSnapshot{Name: name})
}

// Verify checks all nodes. It may take as long as the context allows.
func (c *Client) Verify(ctx context.Context, r api.VerifyRequest) (api.VerifyReport, error) {
	return invoke(ctx, c, api.CallVerify, r)
}

// Explain says why a group is where it is.
func (c *Client) Explain(ctx context.Context, group, node string) (api.Explanation, error) {
	return invoke(ctx, c, api.CallExplain, api.ExplainQuery{Group: group, Node: node})
}

// Choices lists the operations that are possible on a group or a node.
func (c *Client) Choices(ctx context.Context, q api.ChoicesQuery) (api.Choices, error) {
	return invoke(ctx, c, api.CallChoices, q)
}

// WhatIf says where each group would run if one node failed now.
func (c *Client) WhatIf(ctx context.Context) (api.WhatIf, error) {
	return invoke(ctx, c, api.CallWhatIf, api.Nothing{})
}

// Health returns the health of the daemon itself.
func (c *Client) Health(ctx context.Context) (api.Health, error) {
	return invoke(ctx, c, api.CallHealth, api.Nothing{})
}

// State reads the replicated state as the local node has it.
func (c *Client) State(ctx context.Context) (api.State, error) {
	return invoke(ctx, c, api.CallState, api.Nothing{})
}

// StateUpTo is State for a caller that names the newest format it reads. The last release leaves out what is newer.
func (c *Client) StateUpTo(ctx context.Context, format uint64) (api.State, error) {
	return invoke(ctx, c, api.CallStateUpTo, api.StateQuery{Format: format})
}

// Do sends an operator's command. It generates an ID if none is set.
func (c *Client) Do(ctx context.Context, r api.Request) (api.Reply, error) {
	r.ID = orNew(r.ID)
	return invoke(ctx, c, api.CallRequest, r)
}

// Preview says what an operator's command would do now.
func (c *Client) Preview(ctx context.Context, q api.PreviewRequest) (api.Preview, error) {
	return invoke(ctx, c, api.CallPreview, q)
}

// Locks lists the locks, or the named one.
func (c *Client) Locks(ctx context.Context, name string) (api.LockList, error) {
	return invoke(ctx, c, api.CallLocks, api.LocksQuery{Name: name})
}

// NextLocks returns the list once it differs from version since, or after at most wait.
func (c *Client) NextLocks(ctx context.Context, name string, since uint64, wait time.Duration) (api.LockList, error) {
	return invoke(ctx, c, api.CallLocks, api.LocksQuery{Name: name, Since: since, Wait: atMost(wait)})
}

// OpenLocks opens a session for locks, or with Again resumes one. The session must be kept alive; see api.LockOpen.
func (c *Client) OpenLocks(ctx context.Context, r api.LockOpen) (api.LockSession, error) {
	return invoke(ctx, c, api.CallLockOpen, r)
}

// KeepLocks blocks until the session is lost or the wait is over.
func (c *Client) KeepLocks(ctx context.Context, r api.LockKeep) (api.LockKept, error) {
	return invoke(ctx, c, api.CallLockKeep, r)
}

// TakeLock requests a lock, and optionally waits for it.
func (c *Client) TakeLock(ctx context.Context, r api.LockTake) (api.LockTaken, error) {
	return invoke(ctx, c, api.CallLockTake, r)
}

// GiveLock releases a lock.
func (c *Client) GiveLock(ctx context.Context, r api.LockGive) (api.Reply, error) {
	return invoke(ctx, c, api.CallLockGive, r)
}

// CloseLocks ends a session.
func (c *Client) CloseLocks(ctx context.Context, r api.LockClose) (api.Reply, error) {
	return invoke(ctx, c, api.CallLockClose, r)
}

// BeginRemote starts an operation on several nodes. It generates an ID if none is set.
func (c *Client) BeginRemote(ctx context.Context, r api.RemoteRequest) (api.RemoteOperation, error) {
	r.ID = orNew(r.ID)
	return invoke(ctx, c, api.CallRemote, r)
}

// Remote returns the state of an operation on several nodes once it differs from version since, or after at most wait.
func (c *Client) Remote(ctx context.Context, id string, since uint64, wait time.Duration) (api.RemoteOperation, error) {
	return invoke(ctx, c, api.CallRemoteState, api.RemoteQuery{ID: id, Since: since, Wait: atMost(wait)})
}

// CollectLogs asks for a part of a node's archive of logs, state and facts.
func (c *Client) CollectLogs(ctx context.Context, r api.LogsRequest) (api.LogsPart, error) {
	return invoke(ctx, c, api.CallLogs, r)
}

// CreateCluster creates a cluster on this node.
func (c *Client) CreateCluster(ctx context.Context, cc api.CreateCluster) (api.CreateClusterReply, error) {
	return invoke(ctx, c, api.CallCreateCluster, cc)
}

// Recover forces the configuration of a cluster that has lost its majority for good, on this node.
func (c *Client) Recover(ctx context.Context, r api.Recover) (api.Reply, error) {
	return invoke(ctx, c, api.CallRecover, r)
}

// Leave takes this node out of its cluster.
func (c *Client) Leave(ctx context.Context) (api.Reply, error) {
	return invoke(ctx, c, api.CallLeave, api.Nothing{})
}

// NewToken creates a one-time token for a node.
func (c *Client) NewToken(ctx context.Context, t api.NewToken) (api.JoinToken, error) {
	return invoke(ctx, c, api.CallNewToken, t)
}

// Join makes this node a member.
func (c *Client) Join(ctx context.Context, j api.Join) (api.Reply, error) {
	return invoke(ctx, c, api.CallJoin, j)
}

// silence is how long a read waits for a daemon that has taken the connection, beyond the wait it was asked for.
const silence = 10 * time.Second

func orNew(id string) string {
	if id == "" {
		return NewID()
	}
	return id
}

func atMost(wait time.Duration) time.Duration { return max(0, min(wait, api.MaxWait)) }

// invoke makes one call of the table.
func invoke[Q, A any](ctx context.Context, c *Client, call api.TypedCall[Q, A], question Q) (A, error) {
	return askFor[A](ctx, c, call.Call, question)
}

// busyPatience is how long a call is retried while the daemon is busy.
const busyPatience = 10 * time.Second

// askFor makes a call whose answer type depends on the question. A busy daemon has done nothing, so the call is retried
// for a while.
func askFor[A any](ctx context.Context, c *Client, call *api.Call, question any) (A, error) {
	began, wait := time.Now(), 100*time.Millisecond
	for {
		out, err := askOnce[A](ctx, c, call, question)
		if api.CodeOf(err) != api.CodeBusy || time.Since(began)+wait > busyPatience || sleep.For(ctx, wait) != nil {
			return out, err
		}
		wait = min(2*wait, time.Second)
	}
}

func askOnce[A any](ctx context.Context, c *Client, call *api.Call, question any) (A, error) {
	if !call.InURL() {
		body, err := json.Marshal(question)
		if err != nil {
			var zero A
			return zero, fmt.Errorf("encode the request: %w", err)
		}
		return roundTrip[A](ctx, c, call.Method, call.Path, body)
	}
	path := call.Path
	q, wait := call.Query(question)
	if c.confirmed && call.Method == http.MethodGet {
		q.Set("confirmed", "yes")
	}
	if len(q) > 0 {
		path += "?" + q.Encode()
	}
	if call.Method != http.MethodGet {
		return roundTrip[A](ctx, c, call.Method, path, nil)
	}
	// A stopped or hung daemon accepts connections but never answers. Treat that like an absent one.
	limit := wait + c.silence
	own, cancel := context.WithTimeoutCause(ctx, limit, errSilent)
	defer cancel()
	out, err := roundTrip[A](own, c, call.Method, path, nil)
	if err != nil && ctx.Err() == nil && errors.Is(context.Cause(own), errSilent) {
		err = &UnreachableError{Socket: c.socket, Hint: fmt.Sprintf("it accepts connections but has not answered for %s", limit), Err: errSilent}
	}
	return out, err
}

var errSilent = errors.New("no answer in time")

func roundTrip[T any](ctx context.Context, c *Client, method, path string, body []byte) (T, error) {
	var zero T
	if c.broken != nil {
		return zero, c.broken
	}
	var rd io.Reader
	if body != nil {
		rd = bytes.NewReader(body)
	}
	req, err := http.NewRequestWithContext(ctx, method, c.base+path, rd)
	if err != nil {
		return zero, fmt.Errorf("make the request: %w", err)
	}
	for name, text := range map[string]string{api.ReasonHeader: c.why.Reason, api.TicketHeader: c.why.Ticket, api.PersonHeader: c.person} {
		if text != "" && method != http.MethodGet {
			req.Header.Set(name, url.QueryEscape(text))
		}
	}
	res, err := c.http.Do(req)
	if err != nil {
		return zero, c.explain(ctx, err)
	}
	defer func() { _ = res.Body.Close() }()
	text, err := io.ReadAll(io.LimitReader(res.Body, api.MaxAnswer+1))
	switch {
	case err != nil:
		return zero, c.explain(ctx, err)
	case len(text) > api.MaxAnswer:
		return zero, fmt.Errorf("read the daemon's answer: it is longer than %d bytes", api.MaxAnswer)
	case res.StatusCode != http.StatusOK:
		return zero, failure(res, text)
	}
	var out T
	if err := json.Unmarshal(text, &out); err != nil {
		return zero, fmt.Errorf("read the daemon's answer: %w", err)
	}
	return out, nil
}

func failure(res *http.Response, text []byte) error {
	var e api.Error
	if err := json.Unmarshal(text, &e); err != nil || e.Code == "" {
		return fmt.Errorf("the daemon answered %q without a reason", res.Status)
	}
	return &e
}

// explain turns a network error into advice for the operator.
func (c *Client) explain(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	hint := "the connection was lost; a command may or may not have been carried out"
	switch dial := (*dialError)(nil); {
	case errors.As(err, &dial):
		hint = "no node can be reached: " + strings.ReplaceAll(dial.Error(), "\n", "; ")
	case c.remote && refusedCertificate(err):
		hint = "the cluster refuses this certificate because the client was deleted or has expired; an administrator can check with: clmgr query client"
	case errors.Is(err, fs.ErrNotExist):
		hint = "the socket does not exist; is clstrmgrd running? ($" + api.SocketEnv + " can name another socket)" + witnessHint()
	case errors.Is(err, syscall.ECONNREFUSED):
		hint = "clstrmgrd is not running"
	case errors.Is(err, fs.ErrPermission):
		hint = "you may not use this socket; run as root, or ask for access in node.yaml"
	}
	return &UnreachableError{Socket: c.socket, Hint: hint, Err: err}
}

// An UnreachableError means that the daemon could not be reached or did not answer.
type UnreachableError struct {
	Socket string
	Hint   string
	Err    error
}

func (e *UnreachableError) Error() string {
	return fmt.Sprintf("ask the daemon at %s: %s", e.Socket, e.Hint)
}

func (e *UnreachableError) Unwrap() error { return e.Err }

// NeverSent reports whether the call certainly did not reach the daemon.
func (e *UnreachableError) NeverSent() bool {
	var op *net.OpError
	var dial *dialError
	return errors.As(e.Err, &op) && op.Op == "dial" || errors.As(e.Err, &dial) || refusedCertificate(e.Err)
}
