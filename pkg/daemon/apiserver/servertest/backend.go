// Package servertest provides a fake backend for tests of the server, the client and the commands. Its cluster is a
// value that the test modifies. It follows the contract only as far as a caller can observe (versions, waits, IDs that
// are applied once), and does no planning.
package servertest

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// A Backend answers from its Status and calls the hooks, each of which may be nil. The hooks run with no lock held.
type Backend struct {
	OnDo         func(api.Caller, api.Request) (api.Reply, error)
	OnDefinition func(api.Caller, api.DefinitionChange) (api.Reply, error)
	OnCreate     func(api.CreateCluster) (api.CreateClusterReply, error)
	OnToken      func(api.NewToken) (api.JoinToken, error)
	OnJoin       func(api.Join) (api.Reply, error)
	OnRecover    func(api.Recover) (api.Reply, error)
	OnDiff       func(api.DefinitionText) (api.Diff, error)
	OnCheck      func(api.DefinitionText) (api.CheckReport, error)
	OnVerify     func(api.Caller, api.VerifyRequest) (api.VerifyReport, error)
	OnAudit      func(limit int) (api.AuditList, error)
	OnNotices    func() (api.NotificationList, error)
	OnRemote     func(api.Caller, api.RemoteRequest) (api.RemoteOperation, error)
	OnClients    func() (api.ClientList, error)
	OnAddClient  func(api.Caller, api.NewClient) (api.ClientAccess, error)
	OnLogs       func(api.LogsRequest) (api.LogsPart, error)
	OnReload     func(api.Reload) (api.Reloaded, error)
	OnSyncNode   func(api.NodeSync) (api.NodeSynced, error)
	OnExplain    func(group, node string) (api.Explanation, error)
	// OnWait is called before each long poll waits.
	OnWait func(since uint64)
	// Own overrides this backend's functions and hooks; see also Answers.
	Own []api.Answer

	mu       sync.Mutex
	remote   api.RemoteOperation
	status   api.Status
	changed  chan struct{}
	yaml     string
	version  uint64
	kept     map[string]api.SnapshotText
	staged   string
	stagedAt uint64
	events   []api.Event
	// forgotten is how many events before events are no longer kept.
	forgotten uint64
	requests  []api.Request
	// Confirmed counts the confirmed reads. They fail with ConfirmError if it is set.
	Confirmed    int
	ConfirmError error
	replies      map[string]api.Reply
}

// New creates a backend with a status; its version starts at 1.
func New(st api.Status) *Backend {
	st.Version = 1
	st.Instance = cmp.Or(st.Instance, "test")
	return &Backend{status: st, changed: make(chan struct{}), version: 1, replies: map[string]api.Reply{}}
}

// Change edits the status and wakes all waiters.
func (b *Backend) Change(edit func(*api.Status)) {
	b.mu.Lock()
	defer b.mu.Unlock()
	st := clone(b.status)
	edit(&st)
	st.Version = b.status.Version + 1
	b.status = st
	close(b.changed)
	b.changed = make(chan struct{})
}

// SetYAML sets the definition's text without incrementing the version.
func (b *Backend) SetYAML(y string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.yaml = y
}

// ChangeYAML simulates a change of the definition by someone else, which gives it a new version.
func (b *Backend) ChangeYAML(y string) {
	b.mu.Lock()
	b.yaml = y
	b.version++
	version := b.version
	b.mu.Unlock()
	b.Change(func(st *api.Status) { st.Cluster.DefinitionVersion = version })
}

// YAML returns the definition's text and version.
func (b *Backend) YAML() (string, uint64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.yaml, b.version
}

// AddEvent appends an event to the history with the next ID, and wakes all waiters.
func (b *Backend) AddEvent(e api.Event) {
	b.mu.Lock()
	e.ID = b.forgotten + uint64(len(b.events)+1)
	b.events = append(b.events, e)
	b.mu.Unlock()
	b.Change(func(*api.Status) {})
}

// ForgetEvents drops the oldest n events, as a bounded history does.
func (b *Backend) ForgetEvents(n int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.events = b.events[n:]
	b.forgotten += uint64(n)
}

// Requests lists the requests received, once for each ID.
func (b *Backend) Requests() []api.Request {
	b.mu.Lock()
	defer b.mu.Unlock()
	return append([]api.Request(nil), b.requests...)
}

// Status implements apiserver.Backend, as do the methods below and Answers.
func (b *Backend) Status() api.Status {
	b.mu.Lock()
	defer b.mu.Unlock()
	return clone(b.status)
}

// Version returns the version of the status.
func (b *Backend) Version() (instance string, version uint64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.status.Instance, b.status.Version
}

// Wait blocks until the version differs.
func (b *Backend) Wait(ctx context.Context, since uint64) uint64 {
	if b.OnWait != nil {
		b.OnWait(since)
	}
	for {
		b.mu.Lock()
		v, ch := b.status.Version, b.changed
		b.mu.Unlock()
		if v != since {
			return v
		}
		select {
		case <-ch:
		case <-ctx.Done():
			return v
		}
	}
}

// Events lists the history.
func (b *Backend) Events(since uint64, limit int) (api.EventList, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	out := api.EventList{Next: since, Lost: since > 0 && since < b.forgotten}
	for _, e := range b.events {
		if e.ID > since {
			out.Events = append(out.Events, e)
		}
	}
	if n := len(out.Events); n > limit && limit > 0 {
		if since == 0 {
			out.Events = out.Events[n-limit:]
		} else {
			out.Events = out.Events[:limit]
		}
	}
	if n := len(out.Events); n > 0 {
		out.Next = out.Events[n-1].ID
	}
	return out, nil
}

// Confirm returns ConfirmError, and succeeds if that is nil.
func (b *Backend) Confirm(context.Context) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.Confirmed++
	return b.ConfirmError
}

// definition returns the definition's text.
func (b *Backend) definition(_ context.Context, q api.DefinitionQuery) (api.Definition, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.yaml == "" {
		return api.Definition{}, api.Errorf(api.CodeNotConfigured, "this node belongs to no cluster")
	}
	d := api.Definition{YAML: b.yaml, Version: b.version, StagedVersion: b.stagedAt}
	if q.Staged == "yes" && b.staged != "" {
		d.YAML, d.Staged = b.staged, true
	}
	return d, nil
}

func (b *Backend) endStaging(r api.StagedRequest, activate bool) (api.Reply, error) {
	b.mu.Lock()
	if b.staged == "" || r.Version != b.stagedAt {
		b.mu.Unlock()
		return api.Reply{Refused: "what is staged was changed in the meantime"}, nil
	}
	if activate {
		b.yaml = b.staged
		b.version++
	}
	b.staged = ""
	b.stagedAt++
	version := b.version
	b.mu.Unlock()
	var index uint64
	b.Change(func(st *api.Status) {
		st.Cluster.AppliedIndex++
		st.Cluster.DefinitionVersion, st.Cluster.Unsynced = version, false
		index = st.Cluster.AppliedIndex
	})
	return api.Reply{Index: index, DefinitionVersion: version}, nil
}

// snapshots lists the snapshots that addSnapshot has stored, or returns one of them.
func (b *Backend) snapshots(_ context.Context, q api.SnapshotsQuery) (any, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if q.Name != "" {
		t, ok := b.kept[q.Name]
		if !ok {
			return nil, api.Errorf(api.CodeNotFound, "there is no snapshot %q", q.Name)
		}
		return t, nil
	}
	out := api.SnapshotList{Snapshots: []api.Snapshot{}}
	for _, name := range slices.Sorted(maps.Keys(b.kept)) {
		out.Snapshots = append(out.Snapshots, b.kept[name].Snapshot)
	}
	return out, nil
}

// addSnapshot stores the definition as a snapshot.
func (b *Backend) addSnapshot(_ context.Context, who api.Caller, s api.NewSnapshot) (api.SnapshotReply, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if _, ok := b.kept[s.Name]; ok {
		return api.SnapshotReply{}, api.Errorf(api.CodeExists, "there is a snapshot %q already", s.Name)
	}
	if b.kept == nil {
		b.kept = map[string]api.SnapshotText{}
	}
	yaml := b.yaml
	if s.YAML != "" {
		yaml = s.YAML
	}
	b.kept[s.Name] = api.SnapshotText{YAML: yaml, Name: s.Name, Description: s.Description, Version: b.version, By: who.String(),
		Nodes: []string{"node1", "node2"}}
	return api.SnapshotReply{Nodes: []string{"node1", "node2"}}, nil
}

// deleteSnapshot removes a stored snapshot.
func (b *Backend) deleteSnapshot(_ context.Context, s api.OldSnapshot) (api.SnapshotReply, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if _, ok := b.kept[s.Name]; !ok {
		return api.SnapshotReply{}, api.Errorf(api.CodeNotFound, "there is no snapshot %q", s.Name)
	}
	delete(b.kept, s.Name)
	return api.SnapshotReply{Nodes: []string{"node1", "node2"}}, nil
}

// beginRemote calls the hook.
func (b *Backend) beginRemote(_ context.Context, who api.Caller, r api.RemoteRequest) (api.RemoteOperation, error) {
	if b.OnRemote == nil {
		return api.RemoteOperation{}, api.Errorf(api.CodeRefused, "free commands are off; nothing was run")
	}
	op, err := b.OnRemote(who, r)
	op.ID = r.ID
	b.mu.Lock()
	defer b.mu.Unlock()
	b.remote = op
	return op, err
}

// remoteState returns the operation that the hook started.
func (b *Backend) remoteState(_ context.Context, q api.RemoteQuery) (api.RemoteOperation, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.remote.ID != q.ID {
		return api.RemoteOperation{}, api.Errorf(api.CodeNotFound, "there is no operation %q", q.ID)
	}
	return b.remote, nil
}

// do calls the hook once for each ID.
func (b *Backend) do(_ context.Context, who api.Caller, r api.Request) (api.Reply, error) {
	b.mu.Lock()
	if old, ok := b.replies[r.ID]; ok {
		b.mu.Unlock()
		return old, nil
	}
	b.requests = append(b.requests, r)
	unknown := r.Node != "" && b.status.Node(r.Node) == nil
	b.mu.Unlock()
	if unknown && (r.Op == api.OpStartTurn || r.Op == api.OpStopTurn) { // clmgr leaves these names to the leader
		return api.Reply{}, api.Errorf(api.CodeNotFound, "no node %q", r.Node)
	}
	var reply api.Reply
	var err error
	if b.OnDo != nil {
		reply, err = b.OnDo(who, r)
	}
	if err == nil {
		b.mu.Lock()
		b.replies[r.ID] = reply
		b.mu.Unlock()
	}
	return reply, err
}

// setDefinition accepts the text if its base is the current version and the hook, if any, agrees.
func (b *Backend) setDefinition(_ context.Context, who api.Caller, c api.DefinitionChange) (api.Reply, error) {
	if b.OnDefinition != nil {
		if r, err := b.OnDefinition(who, c); err != nil || r.Refused != "" {
			return r, err
		}
	}
	if c.Stage {
		b.mu.Lock()
		b.staged = c.YAML
		b.stagedAt++
		b.mu.Unlock()
		b.Change(func(st *api.Status) { st.Cluster.Unsynced = true })
		return api.Reply{DefinitionVersion: c.BaseVersion}, nil
	}
	version, err := b.replace(c)
	if err != nil {
		return api.Reply{}, err
	}
	var index uint64
	b.Change(func(st *api.Status) {
		st.Cluster.AppliedIndex++
		st.Cluster.DefinitionVersion = version
		index = st.Cluster.AppliedIndex
	})
	return api.Reply{Index: index, DefinitionVersion: version}, nil
}

func (b *Backend) replace(c api.DefinitionChange) (uint64, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if c.BaseVersion != b.version {
		return 0, api.Errorf(api.CodeConflict, "the definition has version %d, not %d", b.version, c.BaseVersion)
	}
	b.version++
	b.yaml = c.YAML
	return b.version, nil
}

// Definitions implements apiserver.Backend. This backend keeps only their texts.
func (b *Backend) Definitions() []*cluster.Definition { return nil }

// AccessNews returns no news.
func (b *Backend) AccessNews() (api.AccessNews, string, error) { return api.AccessNews{}, "", nil }

// clone copies the parts of the status that Change may edit in place.
func clone(st api.Status) api.Status {
	out := st
	out.Cluster.Warnings = append([]string(nil), st.Cluster.Warnings...)
	out.Nodes = append([]api.Node(nil), st.Nodes...)
	out.Groups = append([]api.Group(nil), st.Groups...)
	for i := range out.Groups {
		out.Groups[i].Instances = append([]api.Instance(nil), st.Groups[i].Instances...)
		out.Groups[i].Applications = append([]api.Application(nil), st.Groups[i].Applications...)
	}
	out.Pending = append([]api.PendingStep(nil), st.Pending...)
	return out
}
