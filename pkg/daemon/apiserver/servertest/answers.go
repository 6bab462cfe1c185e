package servertest

import (
	"context"
	"reflect"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// Answers returns a function for each call in the table: the test's own, one of those below, or one that returns a zero
// value. Adding a call requires no change here.
func (b *Backend) Answers() []api.Answer {
	known := b.answers()
	var out []api.Answer
	for _, call := range api.Calls() {
		usual := func(context.Context, api.Caller, any) (any, error) {
			return reflect.Zero(call.Answers()[0]).Interface(), nil
		}
		if i := slices.IndexFunc(known, func(a api.Answer) bool { return a.Call == call }); i >= 0 {
			usual = known[i].Do
		}
		out = append(out, api.Answer{Call: call, Do: func(ctx context.Context, who api.Caller, question any) (any, error) {
			if i := slices.IndexFunc(b.Own, func(a api.Answer) bool { return a.Call == call }); i >= 0 {
				return b.Own[i].Do(ctx, who, question)
			}
			return usual(ctx, who, question)
		}})
	}
	return out
}

// answers calls the hooks. Without a hook it answers as a small healthy cluster would.
func (b *Backend) answers() []api.Answer {
	return []api.Answer{
		api.CallExplain.Of(func(_ context.Context, q api.ExplainQuery) (api.Explanation, error) {
			if b.OnExplain == nil {
				return api.Explanation{}, api.Errorf(api.CodeNotFound, "there is no resource group %q", q.Group)
			}
			return b.OnExplain(q.Group, q.Node)
		}),
		api.CallHealth.By(func(_ context.Context, who api.Caller, _ api.Nothing) (api.Health, error) {
			return api.Health{OK: true, Instance: "test", Role: who.Role}, nil
		}),
		api.CallState.Of(func(context.Context, api.Nothing) (api.State, error) {
			return api.State{}, api.Errorf(api.CodeUnavailable, "the test's backend has no state")
		}),
		api.CallStateUpTo.Of(func(context.Context, api.StateQuery) (api.State, error) {
			return api.State{}, api.Errorf(api.CodeUnavailable, "the test's backend has no state")
		}),
		api.CallNotifications.Of(func(context.Context, api.Nothing) (api.NotificationList, error) {
			if b.OnNotices == nil {
				return api.NotificationList{Methods: []api.NotificationMethod{}, Waiting: []api.Notification{}, Records: []api.Notification{}}, nil
			}
			return b.OnNotices()
		}),
		api.CallAudit.Of(func(_ context.Context, q api.AuditQuery) (api.AuditList, error) {
			if b.OnAudit == nil {
				return api.AuditList{Records: []api.AuditRecord{}}, nil
			}
			return b.OnAudit(q.Count())
		}),

		api.CallDefinition.Of(b.definition),
		api.CallSetDefinition.By(b.setDefinition),
		api.CallDiff.Of(hook(&b.OnDiff, api.Diff{Same: true})),
		api.CallTrial.Of(func(ctx context.Context, q api.TrialRequest) (api.Diff, error) {
			return hook(&b.OnDiff, api.Diff{Same: true})(ctx, api.DefinitionText(q))
		}),
		api.CallCheck.Of(hook(&b.OnCheck, api.CheckReport{})),
		api.CallSync.Of(func(_ context.Context, r api.StagedRequest) (api.Reply, error) { return b.endStaging(r, true) }),
		api.CallUndo.Of(func(_ context.Context, r api.StagedRequest) (api.Reply, error) { return b.endStaging(r, false) }),
		api.CallSnapshots.Of(b.snapshots),
		api.CallAddSnapshot.By(b.addSnapshot),
		api.CallDeleteSnapshot.Of(b.deleteSnapshot),
		api.CallVerify.By(hookBy(&b.OnVerify, api.VerifyReport{Subject: "the active definition", Findings: []api.Finding{}})),

		api.CallRequest.By(b.do),
		api.CallReload.Of(hook(&b.OnReload, api.Reloaded{})),
		api.CallSyncNode.Of(hook(&b.OnSyncNode, api.NodeSynced{})),
		api.CallRemote.By(b.beginRemote),
		api.CallRemoteState.Of(b.remoteState),
		api.CallLogs.Of(hook(&b.OnLogs, api.LogsPart{})),
		api.CallCreateCluster.Of(func(_ context.Context, c api.CreateCluster) (api.CreateClusterReply, error) {
			if b.OnCreate == nil {
				return api.CreateClusterReply{}, api.Errorf(api.CodeExists, "this node belongs to a cluster already")
			}
			return b.OnCreate(c)
		}),
		api.CallNewToken.Of(func(_ context.Context, t api.NewToken) (api.JoinToken, error) {
			if b.OnToken == nil {
				return api.JoinToken{Node: t.Node, Token: "token-of-" + t.Node, Expires: 3600}, nil
			}
			return b.OnToken(t)
		}),
		api.CallJoin.Of(hook(&b.OnJoin, api.Reply{})),
		api.CallRecover.Of(hook(&b.OnRecover, api.Reply{})),
		api.CallAdmit.Of(func(context.Context, api.Admit) (api.AdmitReply, error) {
			return api.AdmitReply{}, api.Errorf(api.CodeForbidden, "the token is not valid")
		}),

		api.CallClients.Of(func(context.Context, api.Nothing) (api.ClientList, error) {
			if b.OnClients == nil {
				return api.ClientList{Clients: []api.Client{}}, nil
			}
			return b.OnClients()
		}),
		api.CallAddClient.By(func(_ context.Context, who api.Caller, n api.NewClient) (api.ClientAccess, error) {
			if b.OnAddClient == nil {
				return api.ClientAccess{Index: 1, Name: n.Name, Role: n.Role, Cluster: "demo"}, nil
			}
			return b.OnAddClient(who, n)
		}),

		// The fake keeps sessions but has no locks. The lock "busy" is held by someone else.
		api.CallLocks.Of(func(context.Context, api.LocksQuery) (api.LockList, error) {
			return api.LockList{Locks: []api.Lock{}}, nil
		}),
		api.CallLockOpen.Of(func(_ context.Context, r api.LockOpen) (api.LockSession, error) {
			if r.Again {
				return api.LockSession{}, api.Errorf(api.CodeNotFound, "the lock session is lost")
			}
			return api.LockSession{Session: "0123456789abcdef", TTLSeconds: api.DefaultLockTTL.Seconds(), Node: "n1"}, nil
		}),
		api.CallLockKeep.Of(func(ctx context.Context, r api.LockKeep) (api.LockKept, error) {
			select {
			case <-ctx.Done():
				return api.LockKept{}, context.Cause(ctx)
			case <-time.After(time.Duration(r.WaitSeconds * float64(time.Second))):
				return api.LockKept{}, nil
			}
		}),
		api.CallLockTake.Of(func(_ context.Context, r api.LockTake) (api.LockTaken, error) {
			if r.Name == "busy" {
				return api.LockTaken{Busy: "lock busy is held by app on node n2 (exclusive)"}, nil
			}
			return api.LockTaken{Held: true, Token: 42}, nil
		}),
		api.CallLockGive.Of(func(context.Context, api.LockGive) (api.Reply, error) { return api.Reply{Index: 1}, nil }),
		api.CallLockClose.Of(func(context.Context, api.LockClose) (api.Reply, error) { return api.Reply{Index: 1}, nil }),
	}
}

// hook calls f, which a test may set later. If f is unset, it returns otherwise.
func hook[Q, A any](f *func(Q) (A, error), otherwise A) func(context.Context, Q) (A, error) {
	return func(_ context.Context, question Q) (A, error) {
		if *f == nil {
			return otherwise, nil
		}
		return (*f)(question)
	}
}

// hookBy is like hook, for a function that also receives the caller.
func hookBy[Q, A any](f *func(api.Caller, Q) (A, error), otherwise A) func(context.Context, api.Caller, Q) (A, error) {
	return func(_ context.Context, who api.Caller, question Q) (A, error) {
		if *f == nil {
			return otherwise, nil
		}
		return (*f)(who, question)
	}
}
