package shipped

import (
	"cmp"
	"os"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/check/drift"
)

const inData = "cd data; export PGDATA=$PWD PGHOST=$DIR PGDATABASE=postgres; "

func withPostgres(t *testing.T) *server {
	s := newServer(t, cmp.Or(os.Getenv("HOLDFAST_TEST_POSTGRES"), "/usr/lib/postgresql/*/bin/postgres"))
	s.sh(inData + `initdb -N --wal-segsize=1; printf "listen_addresses=''\nunix_socket_directories='$DIR'\nfsync=off\nmax_connections=6\n" >>postgresql.conf
		echo 'host all all all md5' >>pg_hba.conf; pg_ctl start -l ../log`)
	t.Cleanup(func() { s.sh(inData + "pg_ctl stop -m immediate") })
	return s
}

// A pipe in place of backup_label makes a recovery stand still.
func TestPostgresRecovers(t *testing.T) {
	s := withPostgres(t)
	for _, step := range [][2]string{
		{"", quiet},
		{`mkfifo backup_label; kill -9 $(psql -XAtc "select pid from pg_stat_activity where backend_type = 'walwriter'")`, "recovers from the crash"},
		{"pg_ctl stop -m immediate; pg_ctl start -W -l ../log", "starting up"},
		{"pg_ctl stop -m immediate; rm backup_label; touch standby.signal; pg_ctl start -l ../log", quiet},
		{"rm standby.signal", quiet}, // it stays a standby until its next start
	} {
		s.expect(inData+step[0], drift.Service, step[1])
	}
}

func TestPostgresSettings(t *testing.T) {
	s := withPostgres(t)
	s.unchanged(`printf "external_pid_file='$DIR/new.pid'\nlogging_collector=on\nlog_directory='$DIR/new'\n" >>data/postgresql.conf`)
	const file = "/data/postgresql.auto.conf: "
	for _, step := range [][2]string{
		{"", "commits_unflushed/fsync: /data/postgresql.conf: sets fsync to off\n"},
		{"fsync = on", quiet},
		{"synchronous_commit = 'false'", file + "sets synchronous_commit to off\n"},
		{"shared_preload_libraries = 'plpgsql, addon'", file + `preloads the library "addon", which is not installed`},
		{"shared_preload_libraries = 'plpgsql'", "/plpgsql.so\n"},
		{"work_men = 1", `is refused by postgres -C: unrecognized configuration parameter "work_men"`},
	} {
		s.expect(inData+"cat >"+altered+" <<E\n"+step[0]+"\nE", drift.Settings, step[1])
	}
	s.expect(inData+": >"+altered+"; sed -i '$d' pg_hba.conf", drift.Settings, "clients_refused/rules")

	s.sh(`echo "data_directory = '/elsewhere'" >standby.conf`)
	s.order.Config = s.dir + "/standby.conf"
	s.expect("", drift.Data, "data: data_directory: /standby.conf: /elsewhere\n")
}

func TestPostgresIsFullOrHasLostATable(t *testing.T) {
	s := withPostgres(t)
	const session = `psql -X -c 'select * from t' -c 'select pg_sleep(600)' >/dev/null 2>&1 & `
	s.expect(inData+`psql -X -c 'create table t as select 1 i' -c 'create table u as select 1 i' -c 'drop table u' -c checkpoint; `+session, drift.Service, quiet)
	s.expect(inData+session+session, drift.Service, "clients_refused/full")
	s.expect(inData+`rm $(psql -XAtc "select pg_relation_filepath('t')")`, drift.Service, "start_loses_data/table")
}

// Before version 16 the file cannot have the setting, and the server has room.
func TestPostgresCountsConnectionsThatAreReservedForRoles(t *testing.T) {
	s := withPostgres(t)
	want := quiet
	if s.command("/bin/sh", "-c", inData+"postgres -C reserved_connections").Run() == nil {
		s.sh(inData + "echo reserved_connections=2 >>postgresql.conf; pg_ctl restart -m immediate -l ../log")
		want = "clients_refused/full"
	}
	s.expect(inData+`psql -Xc 'select pg_sleep(600)' >/dev/null 2>&1 &
		for i in $(seq 600); do psql -XAtc 'select wait_event from pg_stat_activity' | grep -q PgSleep && break; sleep 0.1; done`, drift.Service, want)
}

// pg_archivecleanup removed the WAL of the last checkpoint, and after a crash no node could start.
func TestPostgresLacksWAL(t *testing.T) {
	s := withPostgres(t)
	const lacks = "start_loses_data/wal: /data/pg_wal: "
	const write = `psql -X -c 'create table if not exists t (i int)' -c 'insert into t values (1)' -c 'select pg_switch_wal()' -c 'insert into t values (2)'`
	const current = `psql -XAtc 'select pg_walfile_name(pg_current_wal_lsn())'`
	for _, step := range []struct{ script, want string }{
		{write + " -c checkpoint; " + write, quiet},
		{`pg_archivecleanup pg_wal $(psql -XAtc 'select pg_walfile_name(pg_current_wal_lsn())')`, lacks},
		{"psql -Xc checkpoint", quiet},
		{"rm pg_wal/0*", lacks},
		{"psql -X -c 'select pg_switch_wal()' -c checkpoint", quiet},
		// A new session makes the removed file anew, without the records that it had.
		{"psql -Xc 'insert into t select generate_series(1, 5000)' && rm pg_wal/0* && psql -X -c 'insert into t values (3)' -c checkpoint", lacks},
		{"psql -X -c 'select pg_switch_wal()' -c checkpoint", quiet},
		// The file is neither the first that a recovery reads nor the last.
		{write + "; f=$(" + current + "); " + write + "; rm pg_wal/$f", lacks},
		{"psql -Xc checkpoint", quiet},
		// The newest file is made anew, and is not that of the checkpoint.
		{write + " -c 'insert into t select generate_series(1, 1000)'; rm pg_wal/$(" + current + "); psql -Xc 'insert into t values (5)'", lacks},
		{"psql -X -c 'select pg_switch_wal()' -c checkpoint", quiet},
		// The new file is whole, because only its first page was in use. But the checkpointer still has the old one.
		{write + " -c checkpoint; rm pg_wal/$(" + current + "); psql -Xc 'insert into t values (6)'", lacks},
		{"psql -X -c 'select pg_switch_wal()' -c checkpoint", quiet},
		// Files that wait for their reuse are no gap.
		{strings.Repeat(write+"; ", 6) + "psql -X -c checkpoint -c checkpoint; " + write, quiet},
	} {
		s.expect(inData+step.script, drift.Service, step.want)
	}
	// Only a descriptor shows that the last file was ever written. The WAL writer opens it for an asynchronous commit.
	s.expect(inData+`psql -X -c 'set synchronous_commit = off' -c 'insert into t select generate_series(1, 1000)'
		writer=$(psql -XAtc "select pid from pg_stat_activity where backend_type = 'walwriter'"); f=$(`+current+`)
		for i in $(seq 600); do
			ls -l /proc/$writer/fd | grep -q $f && break
			psql -X -c 'set synchronous_commit = off' -c 'insert into t values (4)'; sleep 0.1
		done; rm pg_wal/$f`, drift.Service, lacks)
}
