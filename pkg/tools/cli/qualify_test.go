package cli

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/testtool"
)

// qualifies makes the nodes answer the requests of an acceptance test.
func (l *lab) qualifies(change func(*api.NodeMeasures)) {
	l.comply(nil)
	l.backend.OnRemote = func(_ api.Caller, r api.RemoteRequest) (api.RemoteOperation, error) {
		op := api.RemoteOperation{Done: true}
		for _, node := range []string{"node1", "node2", "node3"} {
			var out any = api.DeadmanReport{Node: node, Backend: "watchdog", Device: "/dev/watchdog", Connected: true, CanReset: true, Bound: 4.6}
			if r.Test != nil && r.Test.Action == api.TestMeasure {
				m := api.NodeMeasures{Node: node, Flush: api.Latency{Times: 20, Median: 0.002, Worst: 0.01}}
				m.Links = []api.Link{{Network: "net1", To: "another", Times: 20, Median: 0.0002, Worst: 0.001}}
				if change != nil {
					change(&m)
				}
				out = m
			}
			b, err := json.Marshal(out)
			if err != nil {
				l.t.Error(err)
			}
			op.Nodes = append(op.Nodes, api.RemoteResult{Node: node, State: api.RemoteDone, Output: b})
		}
		return op, nil
	}
}

func TestQualify(t *testing.T) {
	plan := filepath.Join(t.TempDir(), "plan")
	if err := os.WriteFile(plan, []byte("RG_MOVE,rg1,ANY\nRG_MOVE,rg1,RESTORE\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		name   string
		change func(*api.NodeMeasures)
		refuse bool
		status int
		want   []string
		not    string
	}{
		{"a healthy cluster", nil, false, exit.OK, []string{"Result: PASSED", "PASSED   failover RG_MOVE,rg1,ANY", "PASSED   restore", "PASSED   watchdog node2"}, "FAILED"},
		{"a slow disk", func(m *api.NodeMeasures) {
			if m.Node == "node2" {
				m.Flush.Median, m.Flush.Worst = 2, 9
			}
		}, false, exit.Failed, []string{"FAILED   state disk node2", "NOT RUN  failover", "not run, because of the failures above", "Result: FAILED"}, "RG_MOVE"},
		{"lost packets", func(m *api.NodeMeasures) { m.Links[0].Lost = 3 }, false, exit.Failed, []string{"FAILED   network net1 node1", "To do: check cables"}, "RG_MOVE"},
		{"the node's own check", func(m *api.NodeMeasures) { m.CheckStatus, m.Check = 1, "no errclear" }, false, exit.Failed, []string{"FAILED   node check node1: no errclear"}, "RG_MOVE"},
		{"a move that fails", nil, true, exit.Failed, []string{"FAILED   failover RG_MOVE,rg1,ANY", "NOT RUN  failover RG_MOVE,rg1,RESTORE", "PASSED   restore"}, "Result: PASSED"},
	} {
		t.Run(c.name, func(t *testing.T) {
			l := newLab(t)
			l.qualifies(c.change)
			if do := l.backend.OnDo; c.refuse {
				l.backend.OnDo = func(who api.Caller, r api.Request) (api.Reply, error) {
					if r.Op == api.OpMove {
						return api.Reply{Refused: "it is broken"}, nil
					}
					return do(who, r)
				}
			}
			file := filepath.Join(t.TempDir(), "report")
			got := l.run("-f", "qualify", "cluster", "LENGTH=short", "MEASURE=1", "PLAN="+plan, "FILE="+file)
			kept, err := os.ReadFile(file)
			if err != nil || string(kept) != got.out || got.status != c.status || strings.Contains(got.out, c.not) {
				t.Errorf("status %d, %v\n%s%s", got.status, err, got.out, got.errors)
			}
			for _, w := range c.want {
				if !strings.Contains(got.out, w) {
					t.Errorf("%q is missing in\n%s", w, got.out)
				}
			}
		})
	}
}

// The long test repeats its failovers.
func TestQualifyFull(t *testing.T) {
	l := newLab(t)
	l.qualifies(nil)
	plan := filepath.Join(t.TempDir(), "plan")
	if err := os.WriteFile(plan, []byte("RG_MOVE,rg1,ANY\nRG_MOVE,rg1,RESTORE\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	got := l.run("-f", "qualify", "cluster", "MEASURE=1", "RESET=no", "PLAN="+plan)
	if got.status != exit.OK || strings.Count(got.out, "PASSED   failover RG_MOVE") != 2*testtool.FullRounds || !strings.Contains(got.errors, "Test 10 RG_MOVE") {
		t.Errorf("%d %s%s", got.status, got.out, got.errors)
	}
}

// Nothing happens until the user has confirmed the plan.
func TestQualifyAsks(t *testing.T) {
	l := newLab(t)
	l.qualifies(nil)
	l.backend.OnDo = func(api.Caller, api.Request) (api.Reply, error) {
		t.Error("something was done")
		return api.Reply{}, nil
	}
	got := l.run("qualify", "cluster")
	for _, w := range []string{"about an hour", "RG_MOVE,rg1,ANY", "RESET node", "use -f"} {
		if !strings.Contains(got.errors, w) {
			t.Errorf("%q is missing in %s", w, got.errors)
		}
	}
	for _, bad := range []string{"LENGTH=long", "MEASURE=0", "RESET=perhaps", "CLIENT=10.1.1.1"} {
		if got := l.run("-f", "qualify", "cluster", bad); got.status != exit.Incorrect {
			t.Errorf("%s: %d %s", bad, got.status, got.errors)
		}
	}
}
