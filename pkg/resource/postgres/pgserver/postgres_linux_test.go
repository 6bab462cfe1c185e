package pgserver

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

func write(t *testing.T, path, text string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o755); err != nil {
		t.Fatal(err)
	}
}

// openDir returns a directory that the database's user can read.
func openDir(t testing.TB) string {
	dir := t.TempDir()
	if err := errors.Join(os.Chmod(filepath.Dir(dir), 0o755), os.Chmod(dir, 0o755)); err != nil {
		t.Fatal(err)
	}
	return dir
}

func (l Layout) settingsNow(t *testing.T) Settings {
	c, err := l.readConfiguration(l.Config)
	if !errors.Is(err, os.ErrPermission) { // some tests take the user's rights away
		must(t, err)
	}
	return c.Settings.withOptions(l.Options)
}

// debian makes a configuration in Debian's layout, for a data directory that does not exist yet.
func debian(t *testing.T) (data, config string) {
	root, old := openDir(t), debianConfigs
	debianConfigs = root + "/etc/*/*/postgresql.conf"
	t.Cleanup(func() { debianConfigs = old })
	data, config = root+"/lib/main", root+"/etc/15/main/postgresql.conf"
	write(t, root+"/etc/14/main/postgresql.conf", "data_directory = '/elsewhere'\n")
	write(t, config, "data_directory = '"+data+"'\t# a comment\nport = 5432\n#fsync = off\nunix_socket_directories = '/run/a, /tmp'\ninclude_dir 'conf.d'\n")
	write(t, filepath.Dir(config)+"/conf.d/own.conf", "Port=5433\ncluster_name = 'it''s'\n")
	return data, config
}

var here = Place{Self: "node2", Nodes: []string{"node1", "node2"}, Address: "10.0.0.9"}

func TestParametersFollowFromTheMachineAndTheGroup(t *testing.T) {
	data, config := debian(t)
	l := Find(&cluster.ApplicationController{Agent: cluster.AgentPgsql,
		Params: map[string]string{"pgdata": data, "psql": "/own/psql", "node_list": "node2"}}, here)
	for name, want := range map[string]string{"config": config, "pgport": "5433", "socketdir": "/run/a", "rep_mode": "sync", "master_ip": "10.0.0.9",
		"node_list": "node1 node2", "psql": "/own/psql", "tmpdir": data + ".holdfast/agent"} {
		if l.Params[name] != want {
			t.Errorf("%s is %q, want %q", name, l.Params[name], want)
		}
	}
	if l.Version() != "15" || l.Settings["cluster_name"] != "it's" || l.Settings["fsync"] != "" {
		t.Errorf("version %q, settings %v", l.Version(), l.Settings)
	}
}

func TestAgentsOwnDirectoryIsKeptAfterAMoveFromPacemaker(t *testing.T) {
	data := openDir(t)
	write(t, data+"/postgresql.conf", "include '/var/lib/pgsql/tmp/rep_mode.conf' # added by pgsql RA\n")
	if l := Find(&cluster.ApplicationController{Agent: cluster.AgentPgsql, Params: map[string]string{"pgdata": data}}, here); l.Tmp != agentTmp {
		t.Errorf("tmpdir is %s", l.Tmp)
	}
}

func TestPgsqlmsGetsItsConnectionButNoPassword(t *testing.T) {
	data, _ := debian(t)
	app := &cluster.ApplicationController{Agent: cluster.AgentPgsqlms, Params: map[string]string{"pgdata": data}}
	if got := Find(app, here).startOptions(); !strings.Contains(got, "-c 'primary_conninfo=host=10.0.0.9 port=5433 user=postgres application_name=node2 dbname=postgres'") {
		t.Errorf("the options are %s", got)
	}
	write(t, data+"/postgresql.auto.conf", `primary_conninfo = 'host=db password=''a b'' application_name=node1'`)
	l := Find(app, here)
	conninfo, env := l.source()
	if strings.Contains(l.startOptions()+conninfo, "a b") || fmt.Sprint(env) != "[PGPASSWORD=a b]" {
		t.Errorf("start_opts %q, connection %q, variables %q", l.startOptions(), conninfo, env)
	}
}

func TestBootStartAndOverruledSettingsAreFound(t *testing.T) {
	data, config := debian(t)
	old := units
	units = t.TempDir()
	t.Cleanup(func() { units = old })
	write(t, data+"/postgresql.auto.conf", "recovery_target_time = '2020-01-01'\n")
	l := Find(&cluster.ApplicationController{Agent: cluster.AgentPgsql, Params: map[string]string{"pgdata": data}}, here)
	if got := l.Overruled(); fmt.Sprint(got) != "[recovery_target_time]" {
		t.Errorf("overruled: %v", got)
	}
	for _, step := range []struct{ file, text, says string }{
		{filepath.Dir(config) + "/start.conf", "# manual: by hand\nauto\n", "start.conf"},
		{filepath.Dir(config) + "/start.conf", "manual\n", ""},
		{units + "/multi-user.target.wants/postgresql@15-main.service", "", "the unit"},
	} {
		write(t, step.file, step.text)
		if what, _ := l.BootStart(); !strings.Contains(what, step.says) || step.says == "" && what != "" {
			t.Errorf("after writing %q to %s: %q", step.text, step.file, what)
		}
	}
}

func TestSourceOfASettingIsWhatOverridesTheOthers(t *testing.T) {
	data, config := debian(t)
	write(t, data+"/"+AlteredFile, "cluster_name = 'x'\nfsync = 'off'\n")
	l := Find(&cluster.ApplicationController{Agent: cluster.AgentPgsql, Params: map[string]string{"pgdata": data, "start_opt": "-c fsync=on"}}, here)
	for name, want := range map[string]string{"data_directory": config, "wal_level": config, "port": filepath.Dir(config) + "/conf.d/own.conf",
		"cluster_name": data + "/" + AlteredFile, "fsync": ""} {
		if got := l.SourceOf(name); got != want {
			t.Errorf("%s comes from %q, want %q", name, got, want)
		}
	}
}

func TestOnlyLimitsAboveTheConfiguredOnesCountAsRaised(t *testing.T) {
	l := Layout{Settings: Settings{"max_connections": "50", "max_wal_senders": "20", "max_prepared_transactions": "many"}}
	got := l.RaisedIn(Limits{"max_connections": 100, "max_wal_senders": 15, "max_worker_processes": 9, "max_prepared_transactions": 5})
	if fmt.Sprint(got) != "[max_connections = 100 max_worker_processes = 9]" {
		t.Errorf("raised: %v", got)
	}
}

func TestDiagnosis(t *testing.T) {
	const segment = 16 << 20
	const history = "1\t0/3000100\tno recovery target specified\n\n2\t0/5000000\tno recovery target specified\n"
	for name, c := range map[string]struct {
		at       position
		timeline uint32
		oldest   string
		want     Need
	}{
		"behind the fork":            {position{1, 0x3000000, false, segment}, 3, "0000000000000003", Nothing},
		"demoted at the fork":        {position{1, 0x3000100, true, segment}, 3, "0000000000000003", Nothing},
		"past the fork":              {position{1, 0x3000101, true, segment}, 3, "0000000000000003", Rewind},
		"on the primary's timeline":  {position{3, 0x9000000, false, segment}, 3, "", Nothing},
		"WAL is gone":                {position{3, 0x6ffffff, false, segment}, 3, "0000000000000007", NewCopy},
		"WAL since the fork is gone": {position{2, 0x9000000, true, segment}, 3, "0000000000000006", NewCopy},
		"promoted to the same":       {position{3, 0x9000000, true, segment}, 3, "", NewCopy},
		"on a later timeline":        {position{4, 0x9000000, false, segment}, 3, "", NewCopy},
	} {
		if got := diagnose(c.at, parseHistory(c.timeline, history), c.oldest); got.Need != c.want {
			t.Errorf("%s: %+v, want %d", name, got, c.want)
		}
	}
}

// The server is a stand-in: a shell under the name postgres.
func TestRoleFollowsFromFilesAndProcesses(t *testing.T) {
	d, program := Directory(t.TempDir()), filepath.Join(t.TempDir(), "postgres")
	if err := os.Symlink("/bin/sh", program); err != nil {
		t.Fatal(err)
	}
	server := exec.Command(program, "-c", "echo; read x")
	server.Dir = string(d)
	in, _ := server.StdinPipe()
	out, _ := server.StdoutPipe()
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	defer in.Close()
	_, _ = out.Read(make([]byte, 1))
	go func() { _ = server.Wait() }()
	write(t, d.file("PG_VERSION"), "15\n")
	for _, c := range []struct {
		name, status string
		pid          int
		state        uint32
		signal       bool
		want         Role
	}{
		{"standby", "ready", server.Process.Pid, archiveRecovery, true, Standby},
		{"starting standby", "starting", server.Process.Pid, inProduction, true, Standby},
		{"being promoted", "ready", server.Process.Pid, archiveRecovery, false, Primary},
		{"primary with a later signal", "ready", server.Process.Pid, inProduction, true, Primary},
		{"single-user mode", "", -server.Process.Pid, inProduction, false, Down},
		{"a backend is left, and the number is reused", "ready", os.Getpid(), inProduction, false, Remains},
	} {
		write(t, d.file("postmaster.pid"), fmt.Sprintf("%d\n\n\n\n\n\n\n%s   \n", c.pid, c.status))
		write(t, d.file("global/pg_control"), string(binary.NativeEndian.AppendUint32(make([]byte, 16), c.state))+strings.Repeat("\x00", 20))
		if _ = os.Remove(d.file("standby.signal")); c.signal {
			write(t, d.file("standby.signal"), "")
		}
		if got, err := d.Look(); err != nil || got.Role != c.want {
			t.Errorf("%s: %+v, %v; want role %d", c.name, got, err, c.want)
		}
	}
	if (Server{Data: string(d)}).Secure(t.Context()) == nil || !exists(d.file("postmaster.pid")) {
		t.Error("the lock file of a server with processes was removed")
	}
	if err := d.Halt(t.Context()); err != nil {
		t.Fatal(err)
	}
	if left := d.Processes(); len(left) > 0 {
		t.Errorf("the processes %v are left", left)
	}
}

func TestLastErrorIncludesItsDetail(t *testing.T) {
	l := Layout{Log: t.TempDir() + "/log"}
	write(t, l.Log, "[7] FATAL:  recovery aborted\n[7] DETAIL:  max_connections = 20 is too low.\n[1] LOG:  shut down\n[1] DETAIL:  other\n")
	if got := l.LastError(); got != "recovery aborted: max_connections = 20 is too low." {
		t.Errorf("got %q", got)
	}
}

func TestListsAreReadAsTheServerDoes(t *testing.T) {
	if got := fmt.Sprintf("%q", splitList(` "/a, b" , /c d,"e""f"`)); got != `["/a, b" "/c d" "e\"f"]` {
		t.Error(got)
	}
}

func TestRootGetsOnlyPlainValuesFromTheServersFiles(t *testing.T) {
	data := openDir(t)
	write(t, data+"/postgresql.conf", "port = '1; id'\nunix_socket_directories = '/etc'\n")
	write(t, data+"/PG_VERSION", "../../../tmp")
	l := Find(&cluster.ApplicationController{Agent: cluster.AgentPgsql, Params: map[string]string{"pgdata": data, "start_opt": "-i -E"}}, here)
	if p := l.ParamsForRoot(); p["pgport"]+p["socketdir"]+l.Version() != "" || p["start_opt"] != "-i -E" || p["master_ip"] != here.Address {
		t.Errorf("version %q, parameters %v", l.Version(), p)
	}
}
