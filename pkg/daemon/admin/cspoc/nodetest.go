package cspoc

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/quorum/peer"
	"github.com/holdfast-ha/holdfast/pkg/util/redact"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// A node's part in a test of the cluster (clmgr test cluster, clmgr test deadman). What a node does is in this file and
// nothing else: a plan names actions, never commands. None of them touches the lease, the log's rules or the deadman's:
//
//   - the daemon kills itself: as when it crashes, the deadman goes on counting;
//   - an application's processes are killed: its monitor finds out;
//   - a network is reported lost: the group leaves as for a lost network, released here before it is acquired there;
//   - the deadman is asked for a reset, as when a node must give up what it cannot release. The others learn of the death by the usual
//     proofs, and by nothing that this file says.
//
// So two nodes never hold one group for a test's sake, and a test can only end service, which is why it needs an
// administrator.

const (
	TestLimit = 10 * time.Second
	// DiskTrialLimit is the time for api.TestDisks, which runs some dozen LVM commands for each node and disk.
	DiskTrialLimit = time.Hour
	undoTries      = 20
	undoPause      = 3 * time.Second
)

type testAsk struct {
	Who  api.Caller    `json:"who"`
	Test *api.NodeTest `json:"test"`
}

// testWords describes a test for the records.
func testWords(t *api.NodeTest) string {
	return strings.TrimSpace("test " + string(t.Action) + " " + api.Printable(redact.Bounded(t.Object, 64)))
}

// quietTest reports whether the test is omitted from the history.
func quietTest(t *api.NodeTest) bool {
	return t != nil && (t.Action == api.TestLook || t.Action == api.TestGuard || t.Action == api.TestMeasure)
}

// testOn sends the request to one node, once. It is not repeated if the answer is lost.
func (ops *Operations) testOn(ctx context.Context, op *remoteOp, node string, who api.Caller, t *api.NodeTest) {
	limit := TestLimit
	if t.Action == api.TestDisks {
		limit = DiskTrialLimit
	}
	if ops.dead(node) {
		limit = deadLimit
	}
	a, err := callNode[api.RemoteResult](ctx, ops, node, rpcNodeTest, testAsk{Who: who, Test: t}, limit)
	op.set(node, func(res *api.RemoteResult) {
		if err == nil {
			take(res, &a)
			return
		}
		notAsked(res, err)
		if remote := (*peer.RemoteError)(nil); !errors.Is(err, peer.ErrUnreachable) && !errors.As(err, &remote) && !errors.Is(err, peer.ErrUnknownMethod) {
			res.State, res.Detail = api.RemoteUnknown, "the node did not answer; it may have done it"
		}
	})
}

// serveTest handles a test request on this node, and authorises the caller itself.
func (ops *Operations) serveTest(_ context.Context, from string, q testAsk) (api.RemoteResult, error) {
	if q.Test == nil {
		return api.RemoteResult{}, errUnreadable
	}
	q.Who = ops.caller(q.Who, from)
	need, began := api.RoleAdmin, time.Now()
	if q.Test.Action == api.TestLook {
		need = api.RoleOperate
	}
	var r api.RemoteResult
	if err := (&api.RemoteRequest{Test: q.Test}).Check(); err != nil {
		r = Refused("%v", err)
	} else if !q.Who.Role.Allows(need) {
		r = Refused("%s may not ask for this: it needs the role %s", q.Who, need)
	} else {
		r = ops.test(ops.ctx, q.Who, q.Test)
	}
	if !quietTest(q.Test) || r.State != api.RemoteDone {
		ops.auditRemote(q.Who, testWords(q.Test), string(r.State), r.Detail, time.Since(began))
	}
	return r, nil
}

// Done returns the result for a node that succeeded.
func Done(format string, args ...any) api.RemoteResult {
	return api.RemoteResult{State: api.RemoteDone, Detail: fmt.Sprintf(format, args...)}
}

// Guard issues requests on the caller's behalf unless it is cancelled in time, because the process running a test may
// be killed. Every node has the same guard with the same IDs, so each request is executed once.
func (ops *Operations) Guard(do func(context.Context, api.Caller, api.Request) (api.Reply, error), who api.Caller, t *api.NodeTest) {
	ops.mu.Lock()
	defer ops.mu.Unlock()
	if old := ops.guards[t.Guard]; old != nil {
		old.timer.Stop()
		delete(ops.guards, t.Guard)
	}
	if t.Seconds == 0 {
		return
	}
	ops.guards[t.Guard] = &guard{undo: t.Undo, timer: time.AfterFunc(time.Duration(t.Seconds)*time.Second, func() {
		ops.mu.Lock()
		delete(ops.guards, t.Guard)
		ops.mu.Unlock()
		ops.Log().Warn("nobody leads the test any more, so this node starts what the test has stopped", "test", t.Guard, "by", who.String())
		ops.undo(do, who, slices.Clone(t.Undo))
	})}
}

// A guard has the requests that undo a test.
type guard struct {
	timer *time.Timer
	undo  []api.Request
}

// Overruled lists the guards' requests that would start what an operator has just stopped. A test's own requests have IDs
// that begin with the name of its guard.
func (ops *Operations) Overruled(r api.Request) (list []api.Request) {
	ops.mu.Lock()
	defer ops.mu.Unlock()
	for name, g := range ops.guards {
		for _, undo := range g.undo {
			group := r.Op == api.OpOffline && slices.ContainsFunc(undo.Groups, func(name string) bool { return slices.Contains(r.Groups, name) })
			if !strings.HasPrefix(r.ID, name) && (group || r.Op == api.OpStop && undo.Op == api.OpStart) {
				list = append(list, undo)
			}
		}
	}
	return list
}

// undo retries the requests until each is accepted. A request may need a leader, or a group may need the group that it
// depends on.
func (ops *Operations) undo(do func(context.Context, api.Caller, api.Request) (api.Reply, error), who api.Caller, left []api.Request) {
	for range undoTries {
		left = slices.DeleteFunc(left, func(r api.Request) bool {
			reply, err := do(ops.ctx, who, r)
			if err == nil && reply.Refused != "" {
				err = errors.New(reply.Refused)
			}
			if err != nil {
				ops.Log().Warn("a test's leftover is not undone yet", "op", r.Op, "groups", r.Groups, "error", err)
				return false
			}
			ops.Log().Info("undone for a test", "op", r.Op, "groups", r.Groups, "already", reply.Already)
			return true
		})
		if len(left) == 0 {
			return
		}
		if sleep.For(ops.ctx, undoPause) != nil {
			return
		}
	}
}
