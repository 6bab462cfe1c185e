package footprint

import (
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"
)

// withPostgres returns a holder with a real server in /data/main, and a function that runs a script as its user.
func withPostgres(t *testing.T) (*node, Group, func(script string)) {
	found, _ := filepath.Glob("/usr/lib/postgresql/*/bin/initdb")
	if len(found) == 0 {
		t.Skip("PostgreSQL is not installed")
	}
	n, g := withStorage(t)
	dir, as := n.Root+"/data/main", []string{"env"}
	n.sh("rm -r data/main/pg_tblspc; ln -s /proc proc; chmod 755 . ..")
	if os.Getuid() == 0 {
		n.sh("chown -R postgres data")
		as = []string{"runuser", "-u", "postgres", "--"}
	}
	run := func(script string) {
		t.Helper()
		cmd := exec.Command(as[0], append(as[1:], "sh", "-ec", `PATH=$0:$PATH; export PGDATA=$PWD PGHOST=$PWD PGDATABASE=postgres; `+script, filepath.Dir(found[0]))...)
		cmd.Dir = dir
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%s: %v: %s", script, err, out)
		}
	}
	run(`initdb -N --wal-segsize=1; printf "listen_addresses=''\nunix_socket_directories='$PWD'\nfsync=off\n" >>postgresql.conf`)
	t.Cleanup(func() { run("pg_ctl stop -m immediate") })
	run("pg_ctl start -l ../log")
	a := &g.Applications[0]
	a.Running.Programs = []string{"/usr/bin/postgres"}
	a.Processes = func() (pids []int) {
		links, _ := filepath.Glob("/proc/[0-9]*/cwd")
		for _, link := range links {
			if cwd, _ := os.Readlink(link); cwd == dir {
				pid, _ := strconv.Atoi(filepath.Base(filepath.Dir(link)))
				pids = append(pids, pid)
			}
		}
		return pids
	}
	return n, g, run
}

// A long recovery turned all clients away during "All is well". A pipe in place of backup_label makes it stand still.
func TestPostgresRecovers(t *testing.T) {
	n, g, run := withPostgres(t)
	expect := func(want string) {
		t.Helper()
		tick := time.Tick(20 * time.Millisecond)
		for end := time.Now().Add(time.Minute); ; <-tick {
			got := n.storage(g).Recovering()
			if want == "" && len(got) == 0 || want != "" && len(got) == 1 && strings.Contains(got[0].Fault, want) {
				return
			} else if time.Now().After(end) {
				t.Fatalf("got %v, want %q", got, want)
			}
		}
	}
	expect("")
	run(`mkfifo backup_label; kill -9 $(psql -XAtc "select pid from pg_stat_activity where backend_type = 'walwriter'")`)
	expect("recovers")
	run("pg_ctl stop -m immediate; pg_ctl start -W -l ../log")
	expect("starting up")
	run("pg_ctl stop -m immediate; rm backup_label; touch standby.signal; pg_ctl start -l ../log")
	expect("")
	run("rm standby.signal") // it stays a standby until its next start
	expect("")
}

// pg_archivecleanup removed the WAL of the last checkpoint, and after a crash no node could start.
func TestPostgresLacksWAL(t *testing.T) {
	n, g, run := withPostgres(t)
	const write = `psql -X -c 'create table if not exists t (i int)' -c 'insert into t values (1)' -c 'select pg_switch_wal()' -c 'insert into t values (2)'`
	const current = `psql -XAtc 'select pg_walfile_name(pg_current_wal_lsn())'`
	for _, step := range []struct{ script, want string }{
		{write + " -c checkpoint; " + write, ""},
		{`pg_archivecleanup pg_wal $(psql -XAtc 'select pg_walfile_name(pg_current_wal_lsn())')`, "/data/main/pg_wal"},
		{"psql -Xc checkpoint", ""},
		{"rm pg_wal/0*", "/data/main/pg_wal"},
		{"psql -X -c 'select pg_switch_wal()' -c checkpoint", ""},
		// A new session makes the removed file anew, without the records that it had.
		{"psql -Xc 'insert into t select generate_series(1, 5000)' && rm pg_wal/0* && psql -X -c 'insert into t values (3)' -c checkpoint", "/data/main/pg_wal"},
		{"psql -X -c 'select pg_switch_wal()' -c checkpoint", ""},
		// The file is neither the first that a recovery reads nor the last.
		{write + "; f=$(" + current + "); " + write + "; rm pg_wal/$f", "/data/main/pg_wal"},
		{"psql -Xc checkpoint", ""},
		// The newest file is made anew, and is not that of the checkpoint.
		{write + " -c 'insert into t select generate_series(1, 1000)'; rm pg_wal/$(" + current + "); psql -Xc 'insert into t values (5)'", "/data/main/pg_wal"},
		{"psql -X -c 'select pg_switch_wal()' -c checkpoint", ""},
		// The new file is whole, because only its first page was in use. But the checkpointer still has the old one.
		{write + " -c checkpoint; rm pg_wal/$(" + current + "); psql -Xc 'insert into t values (6)'", "/data/main/pg_wal"},
		{"psql -X -c 'select pg_switch_wal()' -c checkpoint", ""},
		// Files that wait for their reuse are no gap.
		{strings.Repeat(write+"; ", 6) + "psql -X -c checkpoint -c checkpoint; " + write, ""},
	} {
		if run(step.script); subjects(n.storage(g).MissingWAL()) != step.want {
			t.Errorf("after %s: got %v", step.script, n.storage(g).MissingWAL())
		}
	}
	// Only a descriptor shows that the last file was ever written. The WAL writer opens it for an asynchronous commit.
	run(`psql -X -c 'set synchronous_commit = off' -c 'insert into t select generate_series(1, 1000)'
		writer=$(psql -XAtc "select pid from pg_stat_activity where backend_type = 'walwriter'"); f=$(` + current + `)
		for i in $(seq 600); do
			ls -l /proc/$writer/fd | grep -q $f && break
			psql -X -c 'set synchronous_commit = off' -c 'insert into t values (4)'; sleep 0.1
		done; rm pg_wal/$f`)
	if got := n.storage(g).MissingWAL(); subjects(got) != "/data/main/pg_wal" {
		t.Errorf("without the last file: got %v", got)
	}
}

// ALTER SYSTEM asked for huge pages that no node had, and check did not even say that the file was untried.
func TestHugePagesAndUntriedSettings(t *testing.T) {
	for _, c := range []struct {
		value, reserved, onDemand string
		began                     time.Duration
		found, untried            int
	}{
		{"on", "0", "0", -time.Hour, 1, 1},
		{"try", "0", "0", -time.Hour, 0, 1},
		{"on", "204800", "0", -time.Hour, 0, 1},
		{"on", "0", "100", -time.Hour, 0, 1},
		{"on", "0", "0", time.Hour, 0, 0},
	} {
		n, g := withStorage(t)
		n.write("/data/main/"+AlteredSettings, "huge_pages = '"+c.value+"'\n")
		n.write("/proc/meminfo", "Hugetlb:         "+c.reserved+" kB\n")
		n.write("/proc/sys/vm/nr_overcommit_hugepages", c.onDemand+"\n")
		r := &g.Applications[0].Running
		r.Programs, r.Began = []string{"/usr/bin/postgres"}, time.Now().Add(c.began)
		if s := n.storage(g); len(s.HugePages()) != c.found || len(s.Untried()) != c.untried {
			t.Errorf("%+v: got %v and %v", c, s.HugePages(), s.Untried())
		}
	}
}
