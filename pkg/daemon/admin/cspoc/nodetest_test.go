package cspoc

import (
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// Each node authorises test actions itself. A reset requires an administrator, whatever another node has allowed.
func TestNodeTestsRequireAdministrator(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestNodes(t, "a", "b")
		var did []string
		for n, d := range w.all {
			d.test = func(_ context.Context, _ api.Caller, q *api.NodeTest) api.RemoteResult {
				did = append(did, string(q.Action)+" on "+n)
				return Done("")
			}
		}
		for _, tc := range []struct {
			role   api.Role
			action api.TestAction
			want   api.RemoteState
		}{
			{api.RoleAdmin, api.TestReset, api.RemoteDone}, {api.RoleOperate, api.TestReset, api.RemoteRefused}, {api.RoleView, api.TestReset, api.RemoteRefused},
			{api.RoleOperate, api.TestKillDaemon, api.RemoteRefused}, {api.RoleOperate, api.TestLook, api.RemoteDone}, {api.RoleView, api.TestLook, api.RemoteRefused},
			{"", api.TestReset, api.RemoteRefused},
		} {
			did = nil
			id := "0123456789abcdef-" + string(tc.role) + string(tc.action)
			op, err := w.all["a"].Begin(t.Context(), api.Caller{User: "u", UID: 5, Role: tc.role}, api.RemoteRequest{ID: id, Nodes: []string{"b"}, Test: &api.NodeTest{Action: tc.action}})
			if err != nil {
				t.Fatal(err)
			}
			synctest.Wait()
			op, _ = w.all["a"].ops[id].snapshot()
			if !op.Done || op.Nodes[0].State != tc.want || (len(did) == 1) != (tc.want == api.RemoteDone) {
				t.Errorf("%s asks for %s: %+v, did %v", tc.role, tc.action, op.Nodes, did)
			}
		}
		if s := w.audit.String(); !strings.Contains(s, `"what":"test reset","result":"refused"`) || !strings.Contains(s, `"what":"test reset","result":"done"`) {
			t.Errorf("the record of the node: %s", s)
		}
	})
}

// If three nodes were asked at once, each would find the other two alive, and all would be reset.
func TestNodeTestsBreakOneNodeAtATime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestNodes(t, "a", "b", "c")
		for _, d := range w.all {
			d.test = func(context.Context, api.Caller, *api.NodeTest) api.RemoteResult {
				t.Error("it was done")
				return Done("")
			}
		}
		for _, nodes := range [][]string{nil, {"b", "c"}} {
			if _, err := w.all["a"].Begin(t.Context(), boss, api.RemoteRequest{ID: "0123456789abcdef", Nodes: nodes, Test: &api.NodeTest{Action: api.TestReset}}); err == nil {
				t.Errorf("a reset of %v is begun", nodes)
			}
		}
		synctest.Wait()
	})
}

// A request for a dependent group is refused until its parent has been requested too.
func TestGuardRetriesRefusedRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var done []string
		do := func(_ context.Context, _ api.Caller, r api.Request) (api.Reply, error) {
			if r.ID == "child" && len(done) == 0 {
				return api.Reply{Refused: "its parent is offline"}, nil
			}
			done = append(done, r.ID)
			return api.Reply{}, nil
		}
		newTestNodes(t, "a").all["a"].Guard(do, boss, &api.NodeTest{Action: api.TestGuard, Guard: "t", Seconds: 1, Undo: []api.Request{{ID: "child"}, {ID: "parent"}}})
		time.Sleep(time.Minute)
		synctest.Wait()
		if !slices.Equal(done, []string{"parent", "child"}) {
			t.Errorf("done: %v", done)
		}
	})
}

// The nodes restart whatever a test has stopped if, and only if, the guard is not cancelled.
func TestGuardRestartsGroupsUnlessCancelled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestNodes(t, "a")
		d := w.all["a"]
		var done []string
		fails := 2
		do := func(_ context.Context, who api.Caller, r api.Request) (api.Reply, error) {
			if fails--; fails >= 0 {
				return api.Reply{}, api.Errorf(api.CodeUnavailable, "no leader")
			}
			done = append(done, who.User+" "+string(r.Op)+" "+r.ID)
			return api.Reply{}, nil
		}
		q := &api.NodeTest{Action: api.TestGuard, Guard: "t", Seconds: 60, Undo: []api.Request{{ID: "1", Op: api.OpStart}, {ID: "2", Op: api.OpOnline}}}
		d.Guard(do, boss, q)
		time.Sleep(50 * time.Second)
		d.Guard(do, boss, q) // the next test
		time.Sleep(50 * time.Second)
		d.Guard(do, boss, &api.NodeTest{Action: api.TestGuard, Guard: "t"})
		time.Sleep(time.Hour)
		synctest.Wait()
		if len(done) > 0 {
			t.Fatalf("called off, and done: %v", done)
		}
		d.Guard(do, boss, q)
		time.Sleep(2 * time.Minute)
		synctest.Wait()
		if !slices.Equal(done, []string{"root start 1", "root online 2"}) {
			t.Errorf("done: %v", done)
		}
	})
}
