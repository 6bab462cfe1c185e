package postgres

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/core/state/copies"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/postgres/pgserver"
	"github.com/holdfast-ha/holdfast/pkg/resource/replica"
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

func newApp(t *testing.T, c replica.Arbiter) app {
	run, err := executor.NewRunner(executor.RunnerOptions{Dir: t.TempDir(), CgroupRoot: "none"})
	if err != nil {
		t.Fatal(err)
	}
	return New(Options{Runner: run, Cluster: c}).app(executor.Resource{Kind: executor.KindPromotable, Name: "pg", Group: "db",
		App: &cluster.ApplicationController{Agent: cluster.AgentPgsql, Promotable: true, Params: map[string]string{"pgdata": t.TempDir()}}})
}

func TestPrimaryGoesOnAloneOnlyAfterTheLogKnows(t *testing.T) {
	h := &holder{refuse: errors.New("no majority")}
	l, lost := &leader{app: newApp(t, h)}, inStep(304)
	l.r.App.Params["pgdba"], lost.Senders = "no-such-user", nil
	l.watch.tracker = *soundTracker()
	l.watch.tracker.take(pair, lost, `"b"`, always)
	if err := l.fitStandbys(t.Context(), pair, l.server(), false); err == nil || l.ordered.node != "b" {
		t.Errorf("without the log: %v, and the order is %+v", err, l.ordered)
	}
	isolated := pair
	h.refuse, isolated.Isolated = nil, true
	if err := l.fitStandbys(t.Context(), isolated, l.server(), false); err != nil || len(h.stale) > 0 || l.ordered.node != "b" {
		t.Errorf("a primary without its network has left its successor behind: %v", err)
	}
	if err := l.fitStandbys(t.Context(), pair, l.server(), false); err != nil || l.ordered.node != "" || len(h.stale) != 1 || len(h.done) != 1 {
		t.Errorf("with the log: %v, the order is %+v, stale: %v, done: %v", err, l.ordered, h.stale, h.done)
	}
}

func TestRepairLeavesTheCopyAloneWithoutPermission(t *testing.T) {
	for says, c := range map[string]struct {
		method string
		kept   []string
		need   pgserver.Need
	}{
		"no copy method":               {cluster.NoCopyMethod, nil, pgserver.Rewind},
		"clmgr discard copy db NODE=a": {"", []string{"a"}, pgserver.NewCopy},
		"move it away":                 {"", nil, pgserver.Foreign},
		"cannot be compared":           {"", nil, pgserver.NewCopy},
	} {
		f := &follower{app: newApp(t, &holder{}), send: func(copies.Standby) {}}
		f.r.App.CopyMethod, f.r.App.Params["pgdba"] = c.method, "no-such-user"
		file := filepath.Join(string(f.dir), "data")
		if err := os.WriteFile(file, nil, 0o600); err != nil {
			t.Fatal(err)
		}
		err := f.replace(t.Context(), replica.View{Self: "a", Copies: &copies.Set{Kept: c.kept}}, f.server(), pgserver.Diagnosis{Need: c.need}, f.dir.Stamp())
		if _, lost := os.Stat(file); err == nil || !strings.Contains(err.Error(), says) || lost != nil {
			t.Errorf("want an error with %q, got %v; the data: %v", says, err, lost)
		}
	}
}
