package daemon

import (
	"cmp"
	"context"
	"net/http"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/daemon/admin/cspoc"
	"github.com/holdfast-ha/holdfast/pkg/daemon/admin/define"
	"github.com/holdfast-ha/holdfast/pkg/daemon/admin/inspect"
	"github.com/holdfast-ha/holdfast/pkg/daemon/admin/locks"
	"github.com/holdfast-ha/holdfast/pkg/daemon/admin/operate"
	"github.com/holdfast-ha/holdfast/pkg/daemon/admin/record"
	"github.com/holdfast-ha/holdfast/pkg/daemon/admin/reload"
	"github.com/holdfast-ha/holdfast/pkg/daemon/admin/status"
	"github.com/holdfast-ha/holdfast/pkg/daemon/apiserver"
	"github.com/holdfast-ha/holdfast/pkg/daemon/checks/evidence"
	"github.com/holdfast-ha/holdfast/pkg/daemon/feature"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/mirrors"
	"github.com/holdfast-ha/holdfast/pkg/daemon/membership/keys"
	"github.com/holdfast-ha/holdfast/pkg/daemon/membership/recovery"
)

// The agent is the server's backend.
var _ apiserver.Backend = (*Agent)(nil)

// Answers implements apiserver.Backend. It maps each call to its handler.
func (a *Agent) Answers() []api.Answer {
	var (
		board       = func(m *member) *status.Board { return m.shown }
		recorder    = func(m *member) *record.Recorder { return m.recorder }
		definitions = func(m *member) *define.Definitions { return m.definitions }
		operations  = func(m *member) *operate.Operations { return m.operations }
		remote      = func(m *member) *cspoc.Operations { return m.cspoc }
		seen        = func(m *member) *evidence.Evidence { return m.evidence }
		inspection  = func(m *member) *inspect.Inspection { return m.inspection }
		lock        = func(m *member) *locks.Locks { return m.locks }
	)
	simulator := newSimulator()
	return append(feature.Answers(a.opt.Features, a),
		api.CallExplain.By(by(a, func(m *member) *member { return m }, (*member).explain)),
		api.CallSettings.By(by(a, board, (*status.Board).Settings)),
		api.CallTimeline.By(by(a, recorder, (*record.Recorder).Timeline)),
		api.CallAvailability.By(by(a, recorder, (*record.Recorder).Availability)),
		api.CallOutage.By(by(a, recorder, (*record.Recorder).Outage)),
		api.CallLastVerification.By(by(a, inspection, (*inspect.Inspection).LastVerification)),
		api.CallGroupLog.By(by(a, inspection, (*inspect.Inspection).GroupLog)),
		api.CallEvidence.By(by(a, seen, (*evidence.Evidence).Ask)),
		api.CallDifferences.By(by(a, seen, (*evidence.Evidence).Differences)),
		api.CallAccept.By(by(a, seen, (*evidence.Evidence).Accept)),
		api.CallWhatIf.Of(func(ctx context.Context, _ api.Nothing) (api.WhatIf, error) {
			m, err := a.configured()
			if err != nil {
				return api.WhatIf{}, err
			}
			st := board(m).Status()
			return simulator.Run(ctx, m.View(), &st)
		}),
		api.CallHealth.By(func(_ context.Context, who api.Caller, _ api.Nothing) (api.Health, error) {
			h := a.Health()
			if h.Role, h.Groups = who.Role, who.Groups; who.Limited() {
				h.Role = api.RoleOperate
			}
			if m, err := a.configured(); err == nil && who.Remote() {
				name, login := strings.CutPrefix(who.User, "login:")
				if c := m.View().Client(name); login && c != nil {
					h.Login, h.LoginEnds = name, c.Expires
				}
			}
			return h, nil
		}),
		api.CallState.Of(func(context.Context, api.Nothing) (api.State, error) { return a.encodedState() }),
		api.CallStateUpTo.Of(func(context.Context, api.StateQuery) (api.State, error) { return a.encodedState() }),
		api.CallAudit.Of(a.audit),

		api.CallDefinition.By(by(a, definitions, (*define.Definitions).Show)),
		api.CallSetDefinition.By(by(a, operations, (*operate.Operations).SetDefinition)),
		api.CallPreflight.By(by(a, definitions, (*define.Definitions).Preflight)),
		api.CallDiff.By(by(a, definitions, (*define.Definitions).Diff)),
		api.CallTrial.By(by(a, func(m *member) fit { return fit{m} }, fit.trial)),
		api.CallCheck.Of(define.Check),
		api.CallSync.By(by(a, operations, (*operate.Operations).Sync)),
		api.CallUndo.By(by(a, operations, (*operate.Operations).Undo)),
		api.CallSnapshots.By(by(a, definitions, (*define.Definitions).Snapshots)),
		api.CallAddSnapshot.By(by(a, func(m *member) *member { return m }, (*member).addSnapshot)),
		api.CallDeleteSnapshot.By(by(a, definitions, (*define.Definitions).DeleteSnapshot)),
		api.CallVerify.By(by(a, func(m *member) *inspect.Inspection { return m.inspection }, (*inspect.Inspection).Verify)),

		api.CallRequest.By(by(a, func(m *member) *member { return m }, (*member).request)),
		api.CallReload.By(by(a, func(m *member) *reload.Reloads { return m.reloads }, (*reload.Reloads).Do)),
		api.CallChoices.By(by(a, operations, (*operate.Operations).Choices)),
		api.CallPreview.By(by(a, operations, (*operate.Operations).Preview)),
		api.CallFormatMirror.By(by(a, func(m *member) *mirrors.Mirrors { return m.mirrors }, (*mirrors.Mirrors).Format)),
		api.CallRemote.By(by(a, remote, (*cspoc.Operations).Begin)),
		api.CallRemoteState.By(by(a, remote, (*cspoc.Operations).Follow)),
		api.CallSyncNode.By(by(a, remote, (*cspoc.Operations).SyncNode)),
		api.CallLogs.Of(a.collectLogs),
		api.CallCreateCluster.By(a.CreateCluster),
		api.CallLeave.By(func(ctx context.Context, who api.Caller, _ api.Nothing) (api.Reply, error) { return a.Leave(ctx, who) }),
		api.CallNewToken.By(by(a, operations, (*operate.Operations).NewToken)),
		api.CallRecover.By(a.Recover),
		api.CallJoin.By(a.Join),
		api.CallAdmit.By(func(ctx context.Context, who api.Caller, q api.Admit) (api.AdmitReply, error) {
			return a.Admit(ctx, who.From, q)
		}),

		api.CallClients.Of(plain(a, func(m *member) *keys.Keys { return m.keys }, (*keys.Keys).ListClients)),
		api.CallAddClient.By(by(a, operations, (*operate.Operations).AddClient)),
		api.CallAddLogin.By(by(a, operations, (*operate.Operations).AddLogin)),
		api.CallCloseLogin.By(by(a, operations, (*operate.Operations).CloseLogin)),
		api.CallOpenLogin.By(by(a, operations, (*operate.Operations).OpenLogin)),

		api.CallLocks.By(by(a, lock, (*locks.Locks).List)),
		api.CallLockOpen.By(by(a, lock, (*locks.Locks).OpenSession)),
		api.CallLockKeep.By(by(a, lock, (*locks.Locks).KeepSession)),
		api.CallLockTake.By(by(a, lock, (*locks.Locks).Take)),
		api.CallLockGive.By(by(a, lock, (*locks.Locks).Give)),
		api.CallLockClose.By(by(a, lock, (*locks.Locks).CloseSession)),
	)
}

// by returns a handler that calls a method of the responsible part. The parts exist only while the node belongs to a
// cluster.
func by[P, Q, A any](a *Agent, part func(*member) P, method func(P, context.Context, api.Caller, Q) (A, error)) func(context.Context, api.Caller, Q) (A, error) {
	return func(ctx context.Context, who api.Caller, q Q) (A, error) {
		m, err := a.configured()
		if err != nil {
			var none A
			return none, err
		}
		return method(part(m), ctx, who, q)
	}
}

// plain is like by, for a method that takes no request.
func plain[P, A any](a *Agent, part func(*member) P, method func(P, context.Context) (A, error)) func(context.Context, api.Nothing) (A, error) {
	return func(ctx context.Context, _ api.Nothing) (A, error) {
		m, err := a.configured()
		if err != nil {
			var none A
			return none, err
		}
		return method(part(m), ctx)
	}
}

// openDoor opens the local socket, and the metrics' listener if one is configured.
func (a *Agent) openDoor() (*apiserver.Server, error) {
	front, err := apiserver.New(apiserver.Config{Backend: a, Log: a.log, Metrics: a.metricsHandler(), Access: a.accounts.Access(), Audit: a.auditLog()})
	if err != nil {
		return nil, err
	}
	local, err := a.opt.ListenLocal()
	if err != nil {
		return nil, err
	}
	go func() {
		if err := front.ServeLocal(local); err != nil {
			a.fail(err)
		}
	}()
	if a.opt.Node.Metrics != "" && a.opt.Metrics != nil {
		go func() { _ = front.ServeMetricsAt(a.opt.Node.Metrics, a.metricsHandler()) }()
	}
	return front, nil
}

func (a *Agent) metricsHandler() http.Handler { return a.opt.Metrics.Handler() }

func (a *Agent) configured() (*member, error) {
	if m := a.current(); m != nil {
		return m, nil
	}
	return nil, api.Errorf(api.CodeNotConfigured, "this node does not belong to a cluster yet: clmgr add cluster, or clmgr join cluster")
}

// Status implements apiserver.Backend.
func (a *Agent) Status() api.Status {
	m := a.current()
	if m == nil {
		self, by := recovery.LeftOut(a.opt.Node.StateDir)
		return api.Status{Version: a.memberVersion() << 32, Instance: a.opt.instance, Cluster: api.Cluster{State: api.ClusterNotConfigured,
			LocalNode: cmp.Or(a.opt.Node.Name, self), ProductVersion: a.opt.Version, OnAIX: a.opt.Node.OnAIX(), LeftOutBy: by},
			Nodes: []api.Node{}, Groups: []api.Group{}}
	}
	s := m.shown.Status()
	m.operations.Advise(&s)
	s.Version += a.memberVersion() << 32
	return s
}

func (a *Agent) memberVersion() uint64 {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.version
}

// Version implements apiserver.Backend.
func (a *Agent) Version() (instance string, version uint64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	version = a.version << 32
	if a.member != nil {
		version += a.member.shown.Version()
	}
	return a.opt.instance, version
}

// Wait implements apiserver.Backend.
func (a *Agent) Wait(ctx context.Context, since uint64) uint64 {
	for {
		a.mu.Lock()
		m, changed, version := a.member, a.changed, a.version<<32
		a.mu.Unlock()
		var news <-chan struct{}
		if m != nil {
			news = m.shown.Changes()
			version += m.shown.Version()
		}
		if version != since {
			return version
		}
		select {
		case <-ctx.Done():
			return version
		case <-changed:
		case <-news:
		}
	}
}

// Events implements apiserver.Backend.
func (a *Agent) Events(since uint64, limit int) (api.EventList, error) {
	m, err := a.configured()
	if err != nil {
		return api.EventList{}, err
	}
	list := m.shown.Events(since, limit)
	m.recorder.Weigh(list.Events)
	return list, nil
}

// addSnapshot saves no definition that the cluster may have replaced, because a later restore would bring that back.
func (m *member) addSnapshot(ctx context.Context, who api.Caller, s api.NewSnapshot) (api.SnapshotReply, error) {
	if s.YAML == "" {
		if err := m.operations.Confirm(ctx); err != nil {
			return api.SnapshotReply{}, api.Errorf(api.CodeOf(err), "%v. To save this node's own copy, which may be old: clmgr --local export", err)
		}
	}
	return m.definitions.AddSnapshot(ctx, who, s)
}

// Confirm implements apiserver.Backend.
func (a *Agent) Confirm(ctx context.Context) error {
	m, err := a.configured()
	if err != nil {
		return err
	}
	return m.operations.Confirm(ctx)
}

// Health answers api.CallHealth.
func (a *Agent) Health() api.Health {
	h := api.Health{OK: true, Instance: a.opt.instance, Version: a.opt.Version}
	problem := func(text string) { h.OK, h.Problems = false, append(h.Problems, text) }
	m := a.current()
	if m == nil {
		return h
	}
	if !m.progress.Alive() {
		problem("the daemon's loop does not run")
	}
	s := m.shown.Status()
	if s.Cluster.Stale() {
		problem("this node has not heard a leader for longer than the soft lease")
	}
	if s.Cluster.Quorum.Risk != "" {
		h.Problems = append(h.Problems, s.Cluster.Quorum.Risk)
	}
	h.Problems = append(h.Problems, m.shown.Local().Warnings...)
	return h
}

func (a *Agent) encodedState() (api.State, error) {
	m, err := a.configured()
	if err != nil {
		return api.State{}, err
	}
	b, err := m.View().Encode()
	return api.State{Encoded: b}, err
}
