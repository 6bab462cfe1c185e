package cli

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// comply makes the backend carry out each request at once. If first answers a request, its answer is used instead.
func (l *lab) comply(first func(api.Request) (api.Reply, bool)) {
	l.backend.OnDo = func(_ api.Caller, r api.Request) (reply api.Reply, _ error) {
		if first != nil {
			if reply, ok := first(r); ok {
				return reply, nil
			}
		}
		l.backend.Change(func(st *api.Status) {
			for i := range st.Nodes {
				switch n := &st.Nodes[i]; {
				case len(r.Groups) > 0 || len(r.Nodes) > 0 && !slices.Contains(r.Nodes, n.Name):
				case r.Op == api.OpStop:
					n.State = api.NodeOffline
				case n.State == api.NodeOffline:
					n.State = api.NodeNormal
				case n.State != api.NodeNormal && len(r.Nodes) > 0:
					reply.Refused = n.Name + " is " + n.State
				}
			}
			for _, name := range r.Groups {
				g := st.Group(name)
				for k := range g.Instances {
					x := &g.Instances[k]
					switch here := r.Node == "" && k == 0 || r.Node == x.Node; {
					case here && r.Op != api.OpOffline:
						x.State = api.GroupOnline
					case r.Op == api.OpMove, r.Op == api.OpOffline && (here || r.Node == ""):
						x.State = api.GroupOffline
					}
				}
			}
		})
		return reply, nil
	}
	l.backend.OnRemote = func(_ api.Caller, r api.RemoteRequest) (api.RemoteOperation, error) {
		return api.RemoteOperation{Done: true, Nodes: []api.RemoteResult{{Node: "node1", State: api.RemoteDone}}}, nil
	}
}

func (l *lab) plan(ctx context.Context, plan string, more ...string) outcome {
	l.t.Helper()
	file := filepath.Join(l.t.TempDir(), "plan")
	if err := os.WriteFile(file, []byte(plan), 0o600); err != nil {
		l.t.Fatal(err)
	}
	return l.call(ctx, session.Env{Name: "clmgr"}, append([]string{"-f", "test", "cluster", "PLAN=" + file}, more...)...)
}

func TestPlanRestoresConcurrentGroupInstances(t *testing.T) {
	l := newLab(t)
	l.backend.SetYAML(twoGroups + "  - {name: all, nodes: [node1, node2], startup: OAAN, fallover: BO, fallback: NFB}\n")
	l.backend.Change(func(st *api.Status) {
		st.Groups = append(st.Groups, api.Group{Name: "all", Nodes: []string{"node1", "node2"}, Instances: []api.Instance{{Node: "node1", State: api.GroupOnline},
			{Node: "node2", State: api.GroupOnline}}})
	})
	l.comply(nil)
	if got := l.plan(t.Context(), "RG_OFFLINE,all,node2"); got.status != 0 || !strings.Contains(got.out, "as they were before") {
		t.Errorf("%+v", got)
	}
}

// A test that does nothing has not passed.
func TestPlanStepFailsWithNothingToStop(t *testing.T) {
	l := newLab(t)
	l.comply(nil)
	if got := l.plan(t.Context(), "RG_OFFLINE,rg1,node2"); got.status != exit.Failed || !strings.Contains(got.out, "FAILED") || !strings.Contains(got.out, "nothing to stop") {
		t.Errorf("%+v", got)
	}
}

// A group that was briefly on two nodes fails the test, even if all is well at the end.
func TestPlanDetectsGroupOnTwoNodes(t *testing.T) {
	l := newLab(t)
	var twice atomic.Bool
	l.backend.OnWait = func(uint64) { // clmgr waits for a change, so it has seen the group on both nodes
		if twice.Swap(false) {
			l.backend.Change(movedTo2)
		}
	}
	l.comply(func(r api.Request) (api.Reply, bool) {
		if r.Op != api.OpMove || r.Node != "node2" {
			return api.Reply{}, false
		}
		l.backend.Change(func(st *api.Status) { setInstance(st, "rg1", "node2", api.GroupOnline, "") })
		twice.Store(true)
		return api.Reply{}, true
	})
	if got := l.plan(t.Context(), "RG_MOVE,rg1,node2"); got.status != exit.Failed || !strings.Contains(got.out, "FAILED") || !strings.Contains(got.out, "rg1 was on node1 and node2 AT THE SAME "+
		"TIME") {
		t.Errorf("%+v", got)
	}
}

// Later tests still expect the groups that a failed test left offline.
func TestPlanKeepsExpectationsAfterFailedTest(t *testing.T) {
	l := newLab(t)
	l.comply(func(r api.Request) (api.Reply, bool) {
		if len(r.Groups) > 0 {
			l.backend.Change(func(st *api.Status) { setInstance(st, "rg1", "node1", api.GroupOffline, "") })
		}
		return api.Reply{Refused: "it is broken"}, len(r.Groups) > 0
	})
	got := l.plan(t.Context(), "RG_MOVE,rg1,node2\nNODE_UP,node1", "CONTINUE=yes")
	if strings.Contains(got.out, "PASSED") || !strings.Contains(got.out, "0 of 2 tests passed") {
		t.Errorf("%+v", got)
	}
}

// A node whose services are being stopped when the test is interrupted is started once they have stopped.
func TestPlanInterruptedWhileANodeStops(t *testing.T) {
	l := newLab(t)
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	turn := func(node, cluster string) {
		l.backend.Change(func(st *api.Status) { st.Node("node3").State, st.Cluster.State = node, cluster })
	}
	l.comply(func(r api.Request) (api.Reply, bool) {
		if r.Op == api.OpStop {
			turn(api.NodeLeaving, api.ClusterUnstable)
			time.AfterFunc(30*time.Millisecond, func() {
				interrupt()
				time.AfterFunc(70*time.Millisecond, func() { turn(api.NodeOffline, api.ClusterStable) })
			})
		}
		return api.Reply{}, r.Op == api.OpStop
	})
	if got := l.plan(ctx, "NODE_DOWN_TAKEOVER,node3"); !strings.Contains(got.out, "interrupted") || !strings.Contains(got.out, "as they were before") {
		t.Errorf("%+v", got)
	}
}

// A node that stays down does not keep clmgr or the nodes from restoring the other nodes and the groups.
func TestPlanRestoresDespiteAbsentNode(t *testing.T) {
	l := newLab(t)
	l.comply(func(r api.Request) (api.Reply, bool) {
		if r.Op == api.OpStop {
			l.backend.Change(func(st *api.Status) { st.Node("node3").State = api.NodeDead })
		}
		return api.Reply{}, false
	})
	l.backend.OnRemote = func(_ api.Caller, r api.RemoteRequest) (api.RemoteOperation, error) {
		if len(r.Test.Undo) > 0 && len(r.Test.Undo[0].Nodes) > 0 {
			t.Errorf("the nodes are to start %v: a dead one among them has it refused for all", r.Test.Undo[0].Nodes)
		}
		return api.RemoteOperation{Done: true, Nodes: []api.RemoteResult{{Node: "node1", State: api.RemoteDone}}}, nil
	}
	got := l.plan(t.Context(), "RG_OFFLINE,rg1,ANY\nNODE_DOWN_TAKEOVER,node2", "TIMEOUT=3")
	if got.status != exit.Failed || !strings.Contains(got.out, "2 of 2 tests passed") || !strings.Contains(got.out, "NOT as before: node3 is DEAD, before NORMAL\n") {
		t.Errorf("%+v", got)
	}
}

// Listing what would be done is not an error; being unable to ask for confirmation is.
func TestPlanRequiresConfirmation(t *testing.T) {
	l := newLab(t)
	l.comply(nil)
	if got := l.run("test", "cluster", "PLAN=nosuch"); got.status != exit.NotFound || !strings.Contains(got.errors, "PLAN=nosuch is not default, and could "+
		"not be read") {
		t.Errorf("%+v", got)
	}
	got := l.run("test", "cluster", "PLAN=default")
	if got.status != exit.Missing || strings.Count(got.errors, "ERROR: ") != 1 || !strings.Contains(got.errors, "\n  RG_MOVE,rg1,ANY\n") ||
		!strings.HasSuffix(got.errors, "ERROR: test cluster asks for confirmation on a terminal; in a script, use -f. Nothing was done\n") {
		t.Errorf("%+v", got)
	}
}
