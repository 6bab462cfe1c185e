package postgres

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state/copies"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/postgres/pgserver"
	"github.com/holdfast-ha/holdfast/pkg/resource/replica"
)

// viewer is a cluster whose view a test chooses.
type viewer struct {
	recorder
	view replica.View
}

func (c *viewer) View(string) replica.View { return c.view }

func (c *viewer) Flush(context.Context, string) error { return nil }

// realStandby starts a new database as the only current copy. Its shared memory is in files of its own directory.
func realStandby(t *testing.T) (app, *viewer) {
	c := &viewer{recorder{values: map[[2]string]string{}},
		replica.View{Self: "a", Nodes: []string{"a", "b"}, Alive: []string{"a", "b"}, Holder: "a", Copies: &copies.Set{Current: []string{"a"}}}}
	a := newApp(t, c)
	dir, err := os.MkdirTemp("", "pg")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	a.r.App.Params = map[string]string{"pgdata": dir + "/data", "master_ip": dir + "/nowhere",
		"start_opt": "-c listen_addresses= -c dynamic_shared_memory_type=mmap -k " + dir}
	a = a.app(a.r)
	if s := a.server(); s.Check() != nil || os.Geteuid() != 0 || filepath.Base(filepath.Dir(s.Bin)) < "15" {
		t.Skip("needs root and PostgreSQL 15")
	}
	t.Cleanup(func() {
		a.session.Close()
		_ = a.dir.Halt(context.Background())
	})
	if err := errors.Join(exec.Command("chown", "postgres", dir).Run(),
		exec.Command("runuser", "-u", "postgres", "--", a.server().Bin+"/initdb", "--no-sync", "-A", "peer", dir+"/data").Run(),
		a.startStandby(t.Context(), 0)); err != nil {
		t.Fatal(err)
	}
	if _, err := a.server().Reception(t.Context()); err != nil { // the lasting session outlives the damage
		t.Fatal(err)
	}
	return a, c
}

func (a app) lose(t *testing.T, pattern string) {
	paths, _ := filepath.Glob(filepath.Join(string(a.dir), pattern))
	for _, path := range paths {
		if err := os.RemoveAll(path); err != nil {
			t.Fatal(err)
		}
	}
}

// logind removes a standby's shared memory, and later the primary's. Then the primary's files are deleted.
func TestBrokenServerIsStoppedOnlyIfThatHelps(t *testing.T) {
	a, c := realStandby(t)
	ctx := t.Context()
	a.lose(t, "pg_dynshmem/*")
	if res := a.Start(ctx, a.r); res.Status != executor.Running || a.server().Login(ctx) != nil {
		t.Fatalf("the promoted standby lets nobody in: %+v", res)
	}
	a.lose(t, "pg_dynshmem/*")
	if res := a.Monitor(ctx, a.r, 0); res.Status != executor.Degraded {
		t.Errorf("a primary without its shared memory: %+v", res)
	}
	a.Stop(ctx, a.r)
	if res := a.Start(ctx, a.r); res.Status != executor.Running {
		t.Fatal(res)
	}
	a.lose(t, "base/*")
	if res, risks := a.Monitor(ctx, a.r, 0), a.Risks(a.r); res.Status != executor.Running || len(risks) != 1 || !risks[0].Critical {
		t.Errorf("a primary without its files, and without a standby: %+v, %+v", res, risks)
	}
	c.view.Copies = &copies.Set{Current: []string{"a", "b"}, Standbys: map[string]copies.Standby{"b": {State: copies.Running}}}
	if res := a.Monitor(ctx, a.r, 0); res.Status != executor.Degraded {
		t.Errorf("a primary without its files, beside a current standby: %+v", res)
	}
}

// A standby's files are deleted. It is restarted once, and is neither restarted for ever nor promoted.
func TestBrokenStandbyIsRestartedOnce(t *testing.T) {
	a, c := realStandby(t)
	f, s, ctx := &follower{app: a}, a.server(), t.Context()
	a.lose(t, "base/*")
	f.standbyRisks.set(ofLogin, f.tryLogins(ctx, s, false, false)...)
	if f.brokenStandby(ctx, s) == "" {
		t.Error("it is not restarted")
	}
	f.judged = time.Time{}
	if why, risks := f.brokenStandby(ctx, s), a.StandbyRisks(a.r); why != "" || len(risks) != 1 || !risks[0].Blocks {
		t.Errorf("after a restart: %q, %+v", why, risks)
	}
	if res := a.Start(ctx, a.r); res.Err == nil || len(c.stale) > 0 {
		t.Errorf("its promotion: %+v, stale: %v", res, c.stale)
	}
}

// A database that a standby cannot open keeps moves away from it, but only once two looks have found that.
func TestLackOfAStandbyIsConfirmedAndBlocks(t *testing.T) {
	a, _ := realStandby(t)
	f, s, now := foresight{app: a, role: pgserver.Standby, shelves: map[string]*shelf{"": {}}}, a.server(), time.Now()
	f.lookAtNext(t.Context(), s, now)
	a.lose(t, "base/*/PG_VERSION")
	for look, want := range []int{0, 1, 1} {
		f.lookAtNext(t.Context(), s, now)
		if risks := f.lackRisks(); len(risks) != want || want > 0 && (!risks[0].Blocks || risks[0].Critical) {
			t.Errorf("look %d: %+v", look, risks)
		}
	}
}
