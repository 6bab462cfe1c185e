package postgres

import (
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/core/state/copies"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/postgres/pgserver"
	"github.com/holdfast-ha/holdfast/pkg/resource/replica"
)

func (a app) psql(statements ...string) *exec.Cmd {
	args := []string{"-u", "postgres", "--", a.server().Bin + "/psql", "-XAtq", "-v", "ON_ERROR_STOP=1", "-h", filepath.Dir(string(a.dir))}
	for _, s := range statements {
		args = append(args, "-c", s)
	}
	c := exec.Command("runuser", args...)
	c.Dir = "/"
	return c
}

func (a app) sql(t *testing.T, statements ...string) string {
	t.Helper()
	out, err := a.psql(statements...).CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return strings.TrimSpace(string(out))
}

// A primary with an unlogged table is taken offline and brought online again. Nothing but that very copy may resume.
func TestPlannedRestartKeepsUnloggedRows(t *testing.T) {
	a, c := realStandby(t)
	ctx, f := t.Context(), &follower{app: a, send: func(copies.Standby) {}}
	both := &copies.Set{Version: 1, Current: []string{"a", "b"}, Primary: "a"}
	start := func() {
		t.Helper()
		c.view.Holder, c.stale = "a", nil
		if res := a.Start(ctx, a.r); res.Status != executor.Running || !slices.Equal(c.stale, []string{"b"}) {
			t.Fatalf("%+v; stale: %v", res, c.stale)
		}
		if _, set := c.Attribute("db", "a", stoppedAttribute); set {
			t.Fatal("a cold backup of the stopped copy could resume")
		}
	}
	stop := func(planned bool) pgserver.Role {
		c.view.Copies, c.view.Planned = both, planned
		a.Stop(ctx, a.r)
		c.view.Holder, c.view.Planned = "", false
		f.pass(ctx, c.view)
		sight, _ := a.sight(ctx)
		return sight.Role
	}
	start()
	a.sql(t, "create unlogged table cart as select generate_series(1, 1000)")
	if role := stop(true); role != pgserver.Down || f.reported.State != copies.Running {
		t.Fatalf("while the group is offline: role %d, %+v", role, f.reported)
	}
	for name, v := range map[string]replica.View{
		"another node holds the group": {Holder: "b", Copies: both},
		"another node was promoted":    {Copies: &copies.Set{Version: 1, Current: []string{"b"}, Primary: "a"}},
		"another node has served":      {Copies: &copies.Set{Version: 1, Current: []string{"a", "b"}, Primary: "b"}},
		"an operator has chosen":       {Copies: &copies.Set{Version: 1, Current: []string{"a"}, Primary: "a", Chosen: "a"}},
	} {
		if v.Self = "a"; a.mayResume(v) {
			t.Error("it may resume although ", name)
		}
	}
	options := a.r.App.Params["start_opt"]
	a.r.App.Params["start_opt"] += " -c mistake=1"
	if c.view.Holder = "a"; a.Start(ctx, a.r).Err == nil {
		t.Fatal("it starts with a mistake")
	}
	a.r.App.Params["start_opt"] = options
	start()
	if rows := a.sql(t, "select count(*) from cart"); rows != "1000" {
		t.Errorf("%s rows are left", rows)
	}
	if role := stop(false); role != pgserver.Standby {
		t.Errorf("after a stop that was not planned: role %d", role)
	}
}

// A standby comes back from a snapshot while the primary is silent. Only its report, which ends with the lack, advises
// to give up data.
func TestShortCopyIsReportedBeforeItsStartFails(t *testing.T) {
	a, c := realStandby(t)
	ctx, f := t.Context(), &follower{app: a, send: func(copies.Standby) {}}
	c.view.Holder, c.view.Alive, c.view.Copies = "b", []string{"a"}, &copies.Set{Version: 2, Current: []string{"a", "b"}, Primary: "b"}
	c.values[[2]string{"b", promiseAttribute}] = "9/0@1"
	if f.pass(ctx, c.view); f.reported.State != copies.Failed || !strings.Contains(f.reported.Sentence, "confirm data_loss") {
		t.Errorf("its report: %+v", f.reported)
	}
	if res := a.Start(ctx, a.r); res.Err == nil || !strings.Contains(res.Detail, "confirmed writes") || strings.Contains(res.Detail, "data_loss") {
		t.Errorf("its start: %+v", res)
	}
}

// Somebody sets wal_level=minimal for a bulk load. The server would only blame max_wal_senders, which is 0 already.
func TestFailedStartNamesMinimalWAL(t *testing.T) {
	a, _ := realStandby(t)
	a.sql(t, "alter system set wal_level = minimal", "alter system set max_wal_senders = 0")
	if err := a.startStandby(t.Context(), 0); err == nil || !strings.Contains(err.Error(), "wal_level is configured as minimal") {
		t.Error(err)
	}
}
