package pgserver

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// realServer makes a new database, which listens only on a socket. HOLDFAST_TEST_PGCTL chooses another PostgreSQL.
func realServer(t *testing.T) Server {
	dir, err := os.MkdirTemp("", "pg")
	must(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	app := &cluster.ApplicationController{Agent: cluster.AgentPgsql, Params: map[string]string{"pgdata": dir + "/data",
		"pgctl": os.Getenv("HOLDFAST_TEST_PGCTL"), "master_ip": dir + "/nowhere", "start_opt": "-c listen_addresses= -k " + dir}}
	s := Server{Layout: Find(app, here), Scope: executor.ScopeOf(executor.Resource{Group: "db", Name: "pg"}), Session: NewSession()}
	if err := s.Check(); err != nil || os.Geteuid() != 0 {
		t.Skip("needs root and PostgreSQL")
	}
	s.Runner, err = executor.NewRunner(executor.RunnerOptions{Dir: t.TempDir(), CgroupRoot: "none"})
	must(t, err)
	must(t, exec.Command("chown", s.User, dir).Run())
	s.mustRun(t, "initdb", "--no-sync", "--wal-segsize=1", "-A", "peer", s.Data)
	s.Layout = Find(app, here)
	must(t, s.Prepare(t.Context()))
	t.Cleanup(func() {
		s.Session.Close()
		must(t, s.Dir().Halt(context.Background()))
	})
	return s
}

func (s Server) mustRun(t *testing.T, program string, args ...string) string {
	t.Helper()
	out, err := s.run(t.Context(), executor.Command{Op: "test", Path: filepath.Join(s.Bin, program), Args: args, OutputLimit: 16 << 20})
	must(t, err)
	return out
}

// after runs statements, and returns the position that the WAL has then.
func (s Server) after(t *testing.T, statements string) LSN {
	t.Helper()
	_, err := s.query(t.Context(), time.Minute, statements)
	must(t, err)
	now, err := s.Replication(t.Context())
	must(t, err)
	return now.Flushed
}

// keepWAL returns the setting that keeps old WAL files, which got another name in version 13.
func (s Server) keepWAL() string {
	if s.Version() == "12" {
		return "wal_keep_segments = 64\n"
	}
	return "wal_keep_size = 64MB\n"
}

// An administrator's defaults for sessions neither fail a query nor change its answer.
func TestSessionWhateverTheServerIsSetTo(t *testing.T) {
	s, ctx := realServer(t), t.Context()
	settings := "default_transaction_isolation = serializable\nextra_float_digits = -10\nclient_min_messages = debug5\nsearch_path = ''\n"
	if v, _ := strconv.Atoi(s.Version()); v >= 17 {
		settings += "transaction_timeout = 2s\n"
	}
	write(t, s.Dir().file(AlteredFile), settings)
	must(t, s.Secure(ctx))
	must(t, s.Start(ctx, time.Minute))
	if _, err := s.Reception(ctx); err != nil {
		t.Error("a standby cannot be asked: ", err)
	}
	got, err := s.query(ctx, time.Minute, "select 1790000000.5::float8, coalesce(current_setting('transaction_timeout', true), '0')")
	if got != "1790000000.5|0" || err != nil {
		t.Errorf("%q, %v", got, err)
	}
	if _, err := s.position(ctx); err != nil {
		t.Error(err)
	}
}

func TestRealServer(t *testing.T) {
	s, ctx := realServer(t), t.Context()
	write(t, s.Dir().file(AlteredFile), "recovery_target = 'immediate'\nsynchronous_commit = off\nsynchronous_standby_names = 'x'\n"+
		"autovacuum = off\n"+s.keepWAL())
	must(t, s.Secure(ctx))
	must(t, s.Start(ctx, time.Minute))
	if now, err := s.Reception(ctx); err != nil || now.Paused || s.Deviation(now) != "" {
		t.Fatalf("a leftover has taken effect: %+v, %v", now, err)
	}
	must(t, s.Promote(ctx))
	first := s.after(t, "create table public.t (n int)")
	second := s.after(t, "insert into public.t select generate_series(1, 2000); select pg_switch_wal(); insert into public.t values (0)")
	last := s.after(t, "select pg_logical_emit_message(true, 'large', repeat('x', 2500000))")

	t.Run("only real mistakes in the configuration are named", func(t *testing.T) {
		for line, says := range map[string]string{"work_men = 1": "work_men", "work_mem = lots": "work_mem", "a b c": "line 1", "max_connections = 77": "",
			"recovery_target = immediate": "", "include 'missing.conf'": "missing.conf",
			"shared_preload_libraries = 'plpgsql'": "", "shared_preload_libraries = 'plpgsql, pg_stat_statement'": "pg_stat_statement"} {
			write(t, s.Dir().file(AlteredFile), line+"\n")
			if p, err := s.Profile(ctx); err != nil || !strings.Contains(p.Fault, says) || says == "" && p.Fault != "" {
				t.Errorf("%s: %q, %v", line, p.Fault, err)
			}
		}
	})

	s.Dir().ShutDown(ctx, Shutdown{Grace: time.Minute, Stuck: time.Minute})
	wal, err := s.Dir().WAL()
	must(t, err)
	t.Run("the records are those of pg_waldump", func(t *testing.T) {
		records, commits := 0, 0
		end, err := wal.Scan(first, func(r Record) bool {
			if records++; r.Commits {
				commits++
			}
			return true
		})
		must(t, err)
		dump := s.mustRun(t, "pg_waldump", "-p", s.Data, "-t", "2", "-s", first.String(), "-e", end.String())
		if records != strings.Count(dump, "rmgr: ") || commits != strings.Count(dump, "desc: COMMIT") || !strings.Contains(lastLine(dump), "CHECKPOINT_SHUTDOWN") {
			t.Errorf("%d records with %d commits, up to: %s", records, commits, lastLine(dump))
		}
		if got, err := s.Dir().LastCommit(first); err != nil || got.Timeline != 2 || got.At <= second+2500000 || got.At > last {
			t.Errorf("the last commit is at %v (%v), want %s", got, err, last)
		}
	})

	t.Run("an old record after the end does not count", func(t *testing.T) {
		all := func(Record) bool { return true }
		end, _ := wal.Scan(last, all)
		old, _ := wal.Scan(first, func(Record) bool { return false })
		name := func(at LSN) string { return s.Dir().file(fmt.Sprintf("pg_wal/00000002%016X", uint64(at/wal.segment))) }
		for _, r := range [][2]LSN{{first, old}, {s.Dir().LastCheckpoint(), end}} {
			from, _ := os.ReadFile(name(r[0]))
			to, _ := os.ReadFile(name(end))
			copy(to[end%wal.segment:], from[r[0]%wal.segment:][:r[1]-r[0]])
			write(t, name(end), string(to))
			if got, err := wal.Scan(end, all); err != nil || got != end {
				t.Errorf("with the record from %s, the WAL ends at %s instead of %s: %v", r[0], got, end, err)
			}
		}
	})

	t.Run("commits after the fork are given up only with evidence", func(t *testing.T) {
		forked := func(at LSN) History { return History{wal.History[0], {2, at}, {3, endless}} }
		for name, c := range map[string]struct {
			primary History
			tail    Point
			kept    bool
		}{
			"no commit after the fork":         {forked(last), Point{}, false},
			"they were still waiting":          {forked(second), Point{2, second}, false},
			"no evidence":                      {forked(second), Point{}, true},
			"they were confirmed":              {forked(first), Point{2, second}, true},
			"evidence of an earlier promotion": {forked(second), Point{1, first}, true},
			"it was promoted by hand":          {History{{1, endless}}, Point{1, 0}, true},
			"both have the same number":        {wal.History, Point{}, true},
			"the WAL is gone":                  {History{{1, 0x100028}, {3, endless}}, Point{}, true},
		} {
			if why, err := wal.surplus(c.primary, endless, Tail{After: c.tail}); err != nil || (why != "") != c.kept {
				t.Errorf("%s: %q, %v", name, why, err)
			}
		}
	})

	t.Run("the evidence does not cover a later start by hand", func(t *testing.T) {
		write(t, s.Dir().file(AlteredFile), s.keepWAL())
		_, err := s.run(ctx, executor.Command{Op: "test", Path: filepath.Join(s.Bin, "postgres"), Args: []string{"--single", "-D", s.Data},
			Stdin: []byte("insert into t values (1)\n")})
		must(t, err)
		primary := History{wal.History[0], {2, second}, {3, endless}}
		if why, err := wal.surplus(primary, endless, Tail{After: Point{2, second}}); err != nil || !strings.Contains(why, "(1 after") {
			t.Errorf("%q, %v", why, err)
		}
	})

	t.Run("an override in the last moment voids the evidence", func(t *testing.T) {
		for names, want := range map[string]Point{`"node1"`: {2, last}, "": {}} {
			must(t, s.SetTail(ctx, Tail{Point{2, last}, "node1"}))
			must(t, s.edit(ctx, "configure", namesSetting, names))
			must(t, s.Secure(ctx))
			must(t, s.Secure(ctx))
			if got := s.Tail().After; got != want || !exists(s.Dir().file("standby.signal")) {
				t.Errorf("with %q: %v", names, got)
			}
		}
	})

	t.Run("the user's links and settings do not steer root", func(t *testing.T) {
		closed := t.TempDir()
		write(t, closed+"/file", "root's")
		_, err := s.run(ctx, executor.Command{Op: "test", Path: "/bin/ln", Args: []string{"-sf", closed + "/file", s.tailFile()}})
		must(t, err)
		s.Settings["unix_socket_directories"] = closed + "/new"
		if s.SetTail(ctx, Tail{After: Point{2, 8}}) == nil || s.Prepare(ctx) == nil || exists(closed+"/new") {
			t.Error("it has worked")
		}
		if text, _ := os.ReadFile(closed + "/file"); string(text) != "root's" {
			t.Errorf("root's file has %q", text)
		}
	})
}

func TestStartIgnoresStrangersTimelineInArchive(t *testing.T) {
	s, ctx := realServer(t), t.Context()
	must(t, s.edit(ctx, "store", s.Work()+"/archive/00000002.history", "1\t0/1000100\tthe test of a backup"))
	s.Params["restore_command"] = "cp " + s.Work() + "/archive/%f %p"
	must(t, s.Secure(ctx))
	must(t, s.Start(ctx, time.Minute))
	must(t, s.Promote(ctx))
	if !exists(s.Dir().historyFile(3)) {
		t.Error("the promotion has taken a number that the archive has already")
	}
}

func TestUnloggedRowsAreFound(t *testing.T) {
	s, ctx := realServer(t), t.Context()
	must(t, s.Secure(ctx))
	must(t, s.Start(ctx, time.Minute))
	must(t, s.Promote(ctx))
	if s.after(t, "create unlogged table public.u (n serial primary key)"); s.Dir().HasUnloggedRows() {
		t.Error("an empty table counts")
	}
	if s.after(t, "insert into public.u default values"); !s.Dir().HasUnloggedRows() {
		t.Error("the row is not found")
	}
	s.Dir().ShutDown(ctx, Shutdown{Grace: time.Minute, Stuck: time.Minute})
	if s.Dir().CheckUnlogged() == nil {
		t.Error("a first start may empty the table")
	}
}

func TestSilentArchiveHoldsUpNoPromotion(t *testing.T) {
	s := realServer(t)
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	s.Params["restore_command"] = "sleep 200 || sleep 200"
	ended := make(chan int, 1)
	go func() { ended <- s.Dir().LimitRestores(ctx, time.Second) }()
	must(t, s.Secure(ctx))
	must(t, s.Start(ctx, time.Minute))
	must(t, s.Promote(ctx))
	if cancel(); <-ended == 0 {
		t.Error("the archive was never asked")
	}
}
