package promotable

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/cluster"
	"github.com/holdfast-ha/holdfast/pkg/executor"
	"github.com/holdfast-ha/holdfast/pkg/executor/promotable/postgres"
	"github.com/holdfast-ha/holdfast/pkg/executor/replica"
	"github.com/holdfast-ha/holdfast/pkg/state/copies"
)

// holder is the cluster of a node that holds the group. Its log accepts a Stale unless refuse is set.
type holder struct {
	replica.Door
	refuse      error
	stale, done []string
}

func (h *holder) View(string) replica.View {
	return replica.View{Self: "a", Nodes: []string{"a", "b", "c"}, Holder: "a"}
}

func (h *holder) Stale(_ context.Context, _, node, _ string) (func(), error) {
	if h.refuse != nil {
		return nil, h.refuse
	}
	h.stale = append(h.stale, node)
	return func() { h.done = append(h.done, node) }, nil
}

func newApp(t *testing.T, c replica.Cluster) app {
	run, err := executor.NewRunner(executor.RunnerOptions{Dir: t.TempDir(), CgroupRoot: "none"})
	if err != nil {
		t.Fatal(err)
	}
	return New(Options{Runner: run, Cluster: c}).app(executor.Resource{Kind: executor.KindPromotable, Name: "pg", Group: "db",
		App: &cluster.ApplicationController{Agent: cluster.AgentPgsql, Promotable: true, Params: map[string]string{"pgdata": t.TempDir()}}})
}

func TestNegativeScoreForAnotherNodeIsCommittedFirst(t *testing.T) {
	h := &holder{refuse: errors.New("no majority")}
	c := &action{app: newApp(t, h), name: "monitor"}
	if err := c.SetScore(t.Context(), "b", "-INFINITY"); err == nil {
		t.Error("the agent may go on although the log has not changed")
	}
	if score, _ := c.Score("b"); score != "1" {
		t.Errorf("after a refusal the score is %q, so the agent would not try again", score)
	}
	h.refuse = nil
	for _, call := range [][2]string{{"a", "-INFINITY"}, {"c", "100"}, {"pg_basebackup", "-1"}, {"b", "-1000"}} {
		if err := c.SetScore(t.Context(), call[0], call[1]); err != nil {
			t.Fatal(err)
		}
	}
	if strings.Join(h.stale, " ") != "b" || len(h.done) > 0 {
		t.Errorf("while the action runs, stale: %v, done: %v", h.stale, h.done)
	}
	if c.finish(executor.Outcome{}); len(h.done) != 1 {
		t.Errorf("after the action, done: %v", h.done)
	}
}

func TestPeerNeedsAScoreFromThisPromotion(t *testing.T) {
	a := newApp(t, &holder{})
	a.watch.setScore("b", "100")
	a.watch.reset()
	a.watch.setScore("c", "-INFINITY")
	for _, node := range []string{"b", "c"} {
		if p := a.Peer(t.Context(), a.r, node); p.Current || p.Sentence != "it is not connected to the primary" {
			t.Errorf("%s: %+v", node, p)
		}
	}
}

func TestPrimaryWaitsOnlyForTheOneNamedStandby(t *testing.T) {
	for _, c := range []struct {
		names, file, sync string
		want              bool
	}{
		{`"b"`, `"b"`, "sync", true},
		{`"b"`, `"b"`, "async", false},
		{`"b"`, ``, "sync", false}, // the next reload would end the waiting
		{`b, c`, `b, c`, "sync", false},
		{`*`, `*`, "sync", false},
		{`ANY 1 (b, c)`, `ANY 1 (b, c)`, "quorum", false},
	} {
		if got := waitsFor(postgres.Replication{Names: c.names, FileNames: c.file}, postgres.Sender{Name: "b", Sync: c.sync}); got != c.want {
			t.Errorf("%+v: %v", c, got)
		}
	}
}

func TestRepairLeavesTheCopyAloneWithoutPermission(t *testing.T) {
	for says, c := range map[string]struct {
		method string
		kept   []string
		need   postgres.Need
	}{
		"no copy method":                 {cluster.NoCopyMethod, nil, postgres.Rewind},
		"clmgr discard copy db NODE=a":   {"", []string{"a"}, postgres.NewCopy},
		"move it away":                   {"", nil, postgres.Foreign},
		"cannot be copied from the prim": {"", nil, postgres.NewCopy},
	} {
		f := &follower{app: newApp(t, &holder{}), tell: func(copies.Standby) {}}
		f.r.App.CopyMethod, f.r.App.Params["pgdba"] = c.method, "no-such-user"
		file := filepath.Join(string(f.dir), "data")
		if err := os.WriteFile(file, nil, 0o600); err != nil {
			t.Fatal(err)
		}
		err := f.repair(t.Context(), replica.View{Self: "a", Copies: &copies.Set{Kept: c.kept}}, f.server(), postgres.Diagnosis{Need: c.need})
		if _, lost := os.Stat(file); err == nil || !strings.Contains(err.Error(), says) || lost != nil {
			t.Errorf("want an error with %q, got %v; the data: %v", says, err, lost)
		}
	}
}
