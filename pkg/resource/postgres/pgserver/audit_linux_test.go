package pgserver

import (
	"context"
	"encoding/binary"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// A pair is a real primary with a real standby. Each has its sockets in a directory of its own.
type pair struct {
	primary, standby Server
	orders           string // the file of a quiet table with many pages
}

func realPair(t *testing.T) pair {
	p, ctx := pair{primary: realServer(t)}, t.Context()
	home := filepath.Dir(p.primary.Data)
	write(t, p.primary.Dir().file(AlteredFile), "wal_log_hints = on\nautovacuum = off\n"+p.primary.keepWAL())
	must(t, p.primary.Secure(ctx))
	must(t, p.primary.Start(ctx, time.Minute))
	must(t, p.primary.Promote(ctx))
	p.primary.after(t, "create table public.orders as select generate_series(1, 10000) n; vacuum (freeze) public.orders")
	p.orders = p.primary.answer(t, "checkpoint; select pg_relation_filepath('public.orders')")

	p.standby = Server{Runner: p.primary.Runner, Scope: executor.ScopeOf(executor.Resource{Group: "db", Name: "other"}), Session: NewSession(),
		Layout: Find(&cluster.ApplicationController{Agent: cluster.AgentPgsql, Params: map[string]string{"pgdata": home + "/other",
			"pgctl": p.primary.pgctl(), "master_ip": home, "start_opt": "-c listen_addresses= -k " + home + "/sockets"}}, here)}
	p.primary.Primary = strings.Replace(p.standby.Primary, home, home+"/sockets", 1)
	t.Cleanup(func() {
		p.standby.Session.Close()
		must(t, p.standby.Dir().Halt(context.Background()))
	})
	must(t, p.standby.Prepare(ctx))
	must(t, p.standby.edit(ctx, "prepare", p.standby.Log, home+"/sockets"))
	must(t, p.standby.Rejoin(ctx, p.standby.Dir().Stamp(), false))
	must(t, p.standby.Start(ctx, time.Minute))
	return p
}

func (s Server) answer(t *testing.T, statements string) string {
	t.Helper()
	out, err := s.query(t.Context(), time.Minute, statements)
	must(t, err)
	return out
}

// replay runs statements on the primary, and waits until the standby has them.
func (p pair) replay(t *testing.T, statements string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for end := p.primary.after(t, statements); ; must(t, sleep.For(ctx, poll)) {
		if now, _ := p.standby.Reception(ctx); now.Replayed >= end {
			return
		}
	}
}

// crashAndPromote leaves a primary that has gone on beyond its successor, and has crashed.
func (p pair) crashAndPromote(t *testing.T) {
	t.Helper()
	p.replay(t, "insert into public.orders values (10001)")
	must(t, p.standby.Promote(t.Context()))
	p.primary.after(t, "insert into public.orders values (0)")
	p.primary.mustRun(t, "pg_ctl", "stop", "-m", "immediate", "-D", p.primary.Data)
}

func (s Server) expectLost(t *testing.T, a *Audit, files ...string) {
	t.Helper()
	if got := s.Audit(t.Context(), a); !slices.Equal(got.Files, files) || got.WAL != "" || got.Unreadable != "" {
		t.Errorf("%s: want the lost files %v, got %+v", s.Data, files, got)
	}
}

// The data files are deleted under a primary. Its recovery makes some anew with empty pages, which a rewind would keep.
func TestCopyWhoseRecoveryFailedIsNotRewound(t *testing.T) {
	p, ctx := realPair(t), t.Context()
	p.crashAndPromote(t)
	old := p.primary
	databases, _ := filepath.Glob(old.Dir().file("base/*"))
	for _, dir := range databases {
		must(t, os.RemoveAll(dir))
	}
	if old.Recover(ctx) == nil {
		t.Fatal("the recovery has succeeded")
	}
	d, err := old.Diagnose(ctx, 0)
	if err != nil || d.Need != NewCopy {
		t.Errorf("%+v, %v", d, err)
	}
	must(t, old.Rejoin(ctx, old.Dir().Stamp(), d.Need == Rewind))
	must(t, old.Start(ctx, time.Minute))
	if rows := old.answer(t, "select count(*) from public.orders"); rows != "10001" || old.Unsound() != "" {
		t.Errorf("%s rows; %q", rows, old.Unsound())
	}
}

// Files vanish under both servers. The ordinary work of a database looks similar, and must raise no alarm.
func TestAuditFindsLostFilesAndNothingElse(t *testing.T) {
	p, ctx := realPair(t), t.Context()
	var ofPrimary, ofStandby Audit
	space := filepath.Join(p.primary.Work(), "space")
	p.replay(t, `create unlogged table public.u as select 1 n; create temp table tmp as select 1; create table public.empty (t text);
		create table public.parts (n int) partition by list (n); create view public.v as select 1; create table public.gone as select 1;
		checkpoint; drop table public.gone; vacuum full pg_class; create table public.cut as select generate_series(1, 1000);
		checkpoint; delete from public.cut; vacuum public.cut; create database "a b=c"; create database dropped; drop database dropped;
		create table public.young as select 1; begin; create table public.undone as select 1; rollback; select txid_current()`)
	// This is a stand-in for a GiST index that is being built: its pages have the position 1, and are logged at the end.
	for s, content := range map[*Server][]byte{&p.primary: binary.NativeEndian.AppendUint32(make([]byte, 4), 1), &p.standby: nil} {
		must(t, s.edit(ctx, "store", s.Dir().file(p.orders+"999"), ""))
		must(t, os.WriteFile(s.Dir().file(p.orders+"999"), content, 0o600))
	}
	p.primary.expectLost(t, &ofPrimary)
	p.standby.expectLost(t, &ofStandby)
	p.primary.expectLost(t, &ofPrimary) // the logins have made files
	p.standby.expectLost(t, &ofStandby)
	for id, stamp := range ofStandby.passed {
		if strings.HasPrefix(stamp, "failed") {
			t.Errorf("database %s could not be audited", id)
		}
	}

	p.replay(t, "checkpoint; select txid_current()")
	p.standby.answer(t, "checkpoint")
	must(t, os.Remove(p.standby.Dir().file(p.orders)))
	p.standby.expectLost(t, &ofStandby, p.orders)
	if !p.standby.PrimaryHas(ctx, []string{p.orders}) || p.standby.PrimaryHas(ctx, []string{"base/1/1"}) {
		t.Error("the primary's files are not known")
	}

	// The replay hides the loss: it makes a file of the right size.
	must(t, p.standby.Dir().Halt(ctx))
	must(t, p.standby.Start(ctx, time.Minute))
	p.replay(t, "insert into public.orders values (10001)")
	if !exists(p.standby.Dir().file(p.orders)) {
		t.Fatal("the replay has not made the file")
	}
	p.standby.expectLost(t, &Audit{}, p.orders)

	// The primary loses a table in a tablespace, and the catalog of another database.
	must(t, p.standby.Dir().Halt(ctx))
	must(t, p.primary.edit(ctx, "prepare", p.primary.Log, space))
	table := p.primary.answer(t, "create tablespace s location "+literal(space)+"; create database moved tablespace s; "+
		"create table public.far (n int) tablespace s; checkpoint; select pg_relation_filepath('public.far')")
	p.primary.expectLost(t, &ofPrimary)
	catalog := p.primary.answer(t, "select 'base/' || oid || '/1259' from pg_database where datname = 'a b=c'")
	must(t, os.Remove(p.primary.Dir().file(table)))
	must(t, os.Remove(p.primary.Dir().file(catalog)))
	p.primary.expectLost(t, &ofPrimary, catalog, table)
}

// Somebody empties the standby's pg_wal. The server goes on writing into the open file, and a promotion would die.
func TestAuditFindsLostWAL(t *testing.T) {
	p, ctx := realPair(t), t.Context()
	p.replay(t, "select pg_switch_wal(); checkpoint; insert into public.orders values (1)")
	p.standby.answer(t, "checkpoint")
	checkEnd := func() error {
		now, err := p.standby.Reception(ctx)
		must(t, err)
		wal, err := p.standby.Dir().WAL()
		must(t, err)
		return wal.CheckEnd(now.Replayed)
	}
	p.standby.expectLost(t, &Audit{})
	must(t, checkEnd())
	files, _ := filepath.Glob(p.standby.Dir().file("pg_wal/" + strings.Repeat("[0-9A-F]", 24)))
	for _, name := range files {
		must(t, os.Remove(name))
	}
	lost := p.standby.Audit(ctx, &Audit{}).WAL
	if lost == "" || checkEnd() == nil || p.standby.PrimaryLacksWAL(ctx, lost) || !p.standby.PrimaryLacksWAL(ctx, "0000000900000000") {
		t.Fatalf("the loss is %q, and a promotion says: %v", lost, checkEnd())
	}
	must(t, p.standby.Dir().Halt(ctx))
	must(t, p.standby.Start(ctx, time.Minute))
	p.replay(t, "insert into public.orders values (2)")
	p.standby.expectLost(t, &Audit{})
}

// Root leaves a file in the new primary's data directory, so that neither way of copying works.
func TestUnreadableFileIsNamedAndCostsNoCopy(t *testing.T) {
	p, ctx := realPair(t), t.Context()
	p.crashAndPromote(t)
	var a Audit
	must(t, os.WriteFile(p.standby.Dir().file("readable.bak"), []byte("x"), 0o600))
	must(t, os.Chmod(p.standby.Dir().file("readable.bak"), 0o644))
	p.standby.expectLost(t, &a)
	must(t, os.WriteFile(p.standby.Dir().file("secret.bak"), []byte("x"), 0o600))
	if got := p.standby.Audit(ctx, &a).Unreadable; got != "secret.bak" {
		t.Errorf("the unreadable file is %q", got)
	}
	must(t, p.primary.Recover(ctx))
	if err := p.primary.Rejoin(ctx, p.primary.Dir().Stamp(), true); err == nil || !p.primary.Dir().Holds(p.orders) {
		t.Errorf("after %v, the old copy has its table: %t", err, p.primary.Dir().Holds(p.orders))
	}
	must(t, os.Remove(p.standby.Dir().file("secret.bak")))
	p.standby.expectLost(t, &a)
	must(t, p.primary.Rejoin(ctx, p.primary.Dir().Stamp(), true))
}

// A site gives its clients short timeouts. They must end neither the cluster's sessions nor a rewind.
func TestSitesTimeoutsDoNotApply(t *testing.T) {
	p, ctx := realPair(t), t.Context()
	p.crashAndPromote(t)
	const timeouts = `from pg_settings where context = 'user' and name ~ '^(statement|transaction|lock|idle_.*)_timeout$'`
	for name := range strings.FieldsSeq(p.standby.answer(t, "select name "+timeouts)) {
		p.standby.answer(t, "alter role "+p.standby.User+" set "+name+" = '1h'")
	}
	const left = "select count(*) " + timeouts + " and setting <> '0'"
	local, err1 := p.standby.queryAside(ctx, time.Minute, left)
	remote, err2 := p.primary.askPrimary(ctx, false, left)
	copying, err3 := p.primary.run(ctx, p.primary.shell(copyScript, nil, []string{"ask", left}))
	if local != "0" || remote != "0" || copying != "0" {
		t.Errorf("timeouts in effect: %q (%v), %q (%v), %q (%v)", local, err1, remote, err2, copying, err3)
	}
	must(t, p.primary.Recover(ctx))
	if d, err := p.primary.Diagnose(ctx, 0); err != nil || d.Need != Rewind {
		t.Errorf("a sound copy is not rewound: %+v, %v", d, err)
	}
}
