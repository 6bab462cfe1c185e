package shipped

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/check/drift"
	"github.com/holdfast-ha/holdfast/pkg/check/drift/assistant"
	"github.com/holdfast-ha/holdfast/pkg/platform/sandbox"
)

// A server is a real one that works in DIR/data, which stands for the group's disk.
type server struct {
	t            *testing.T
	dir, program string
	order        assistant.Order
	as           *syscall.Credential
	port         uint16
}

// The test's own program is the assistant, because a database's tools refuse to run as root.
func TestMain(m *testing.M) {
	if len(os.Args) > 3 && os.Args[1] == "assist" {
		fmt.Println(assistant.Exec(os.Args[3:]))
		os.Exit(assistant.Unknown)
	}
	if len(os.Args) == 3 && os.Args[1] == "assist" {
		os.Exit(Main(context.Background(), os.Args[2], os.Stdin, os.Stdout))
	}
	os.Exit(m.Run())
}

func newServer(t *testing.T, pattern string) *server {
	found, _ := filepath.Glob(pattern)
	if len(found) == 0 {
		t.Skip(pattern, "is not installed")
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	dir, other := filepath.EvalSymlinks(t.TempDir())
	self, third := os.Executable()
	if err = errors.Join(err, other, third); err != nil {
		t.Fatal(err)
	}
	at := netip.MustParseAddrPort(l.Addr().String())
	l.Close()
	s := &server{t: t, dir: dir, program: found[0], port: at.Port(),
		order: assistant.Order{MountPoints: []string{dir + "/data"}, Addresses: []netip.AddrPort{at}, Clients: true}}
	s.sh("chmod 755 ..; chmod 777 .; cp " + self + " assistant")
	if nobody, err := user.Lookup("nobody"); err == nil && os.Getuid() == 0 {
		id, _ := strconv.ParseUint(nobody.Uid, 10, 32)
		s.as = &syscall.Credential{Uid: uint32(id), Gid: uint32(id)}
	}
	s.sh("mkdir -m 700 data")
	t.Cleanup(func() {
		for _, pid := range s.pids() {
			_ = syscall.Kill(pid, syscall.SIGKILL)
		}
		s.await("its end", func() bool { return len(s.pids()) == 0 })
	})
	return s
}

func (s *server) command(words ...string) *exec.Cmd {
	c := exec.Command(words[0], words[1:]...)
	c.Dir, c.SysProcAttr = s.dir, &syscall.SysProcAttr{Credential: s.as}
	c.Env = []string{"PATH=" + filepath.Dir(s.program) + ":/usr/bin:/bin", "DIR=" + s.dir, fmt.Sprint("PORT=", s.port), "HOME=" + s.dir}
	return c
}

func (s *server) sh(script string) {
	s.t.Helper()
	if out, err := s.command("/bin/sh", "-ec", script).CombinedOutput(); err != nil {
		s.t.Fatalf("%s: %v: %s", script, err, out)
	}
}

// pids lists the processes that work below the directory, the parents first.
func (s *server) pids() (pids []int) {
	links, _ := filepath.Glob("/proc/[0-9]*/cwd")
	for _, link := range links {
		if cwd, _ := os.Readlink(link); strings.HasPrefix(cwd, s.dir+"/data") {
			pid, _ := strconv.Atoi(filepath.Base(filepath.Dir(link)))
			pids = append(pids, pid)
		}
	}
	isChild := func(pid int) int {
		status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
		return len(slices.DeleteFunc(slices.Clone(pids), func(p int) bool { return !bytes.Contains(status, fmt.Appendf(nil, "PPid:\t%d\n", p)) }))
	}
	return slices.SortedStableFunc(slices.Values(pids), func(a, b int) int { return isChild(a) - isChild(b) })
}

func (s *server) await(what string, done func() bool) {
	s.t.Helper()
	for tick, end := time.Tick(30*time.Millisecond), time.Now().Add(time.Minute); !done(); <-tick {
		if time.Now().After(end) {
			s.t.Fatal("waited a minute for", what)
		}
	}
}

// ask returns the assistant's output, without the directory.
func (s *server) ask(q drift.Question) string {
	o := s.order
	o.Question, o.PIDs, o.Server = q, s.pids(), drift.Runner{Program: s.program, Directory: s.dir + "/data"}
	for _, pid := range o.PIDs {
		if program, _ := os.Readlink(fmt.Sprintf("/proc/%d/exe", pid)); o.Server.PID == 0 && For(program, q) != "" {
			o.Server.PID = pid
		}
		links, _ := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", pid))
		for _, link := range links {
			target, _ := os.Readlink(link)
			path, deleted := strings.CutSuffix(target, " (deleted)")
			if o.Open = append(o.Open, path); deleted {
				o.Deleted = append(o.Deleted, drift.Deleted{Path: path, Descriptor: link})
			}
		}
	}
	j := assistant.Job{Shipped: For(s.program, q), Order: o, UID: uint32(os.Getuid())}
	if s.as != nil {
		j.UID, j.GID = s.as.Uid, s.as.Gid
	}
	a, err := assistant.RunWith(s.t.Context(), s.dir+"/assistant", j)
	if err != nil {
		return fmt.Sprint(assistant.UnknownWord, ": ", err)
	}
	return fmt.Sprintf("%sstatus %d", strings.ReplaceAll(a.Output, s.dir, ""), a.Status)
}

// files lists all with their owners and modes, and with more of find's fields.
func (s *server) files(more string) string {
	out, err := exec.Command("find", s.dir, "-printf", "%P %y %U %G %m "+more+"\n").Output()
	if err != nil {
		s.t.Fatal(err)
	}
	return strings.Join(slices.Sorted(strings.Lines(string(out))), "")
}

// unchanged asks all questions, before and after an edit that nobody reloads. The server stands still meanwhile, so that
// each change would be the assistant's.
func (s *server) unchanged(edit string) {
	s.t.Helper()
	signal := func(sig syscall.Signal) {
		for _, pid := range s.pids() {
			_ = syscall.Kill(pid, sig)
		}
	}
	defer signal(syscall.SIGCONT)
	s.await("its pause", func() bool {
		signal(syscall.SIGSTOP)
		return !slices.ContainsFunc(s.pids(), func(pid int) bool {
			threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/status", pid))
			return slices.ContainsFunc(threads, func(path string) bool { return !bytes.Contains(read(path, maxFile), []byte("State:\tT")) })
		})
	})
	s.order.Clients = false
	for _, script := range []string{"", edit} {
		s.sh(script)
		before := s.files("%s %T@ %C@")
		for _, q := range []drift.Question{drift.Settings, drift.Service, drift.Data} {
			if For(s.program, q) == "" {
				continue
			}
			if got := s.ask(q); q == drift.Settings && !strings.Contains(got, assistant.UsesWord+": ") {
				s.t.Errorf("after %q it has not read the configuration: %s", script, got)
			}
		}
		if after := s.files("%s %T@ %C@"); after != before {
			s.t.Errorf("after %q a look has changed\n%s\ninto\n%s", script, before, after)
		}
	}
	s.order.Clients = true
	if For(s.program, drift.Service) != "PostgreSQL" { // that one never connects, and its server makes files by itself
		before := s.files("")
		signal(syscall.SIGCONT)
		if s.ask(drift.Service); s.files("") != before {
			s.t.Errorf("a connection has changed\n%s\ninto\n%s", before, s.files(""))
		}
	}
}

// asRoot runs the server and its assistant as root, as the packages of web servers do.
func (s *server) asRoot() {
	if _, err := sandbox.RunInView(s.t.Context(), sandbox.Program{Command: []string{"/bin/true"}}); err != nil || s.as == nil {
		s.t.Skip("it needs root and a private view: ", err)
	}
	s.as = nil
}

const quiet = "status 0"

// expect runs a script, and waits until the answer has a text and the assistant could check everything.
func (s *server) expect(script string, q drift.Question, want string) {
	s.t.Helper()
	s.sh(script)
	var last string
	s.await(fmt.Sprintf("%q after %s", want, script), func() bool {
		if got := s.ask(q); got != last {
			last = got
			s.t.Log(got)
		}
		return strings.Contains(last, want) && !strings.Contains(last, assistant.UnknownWord+":") &&
			strings.Contains(last, assistant.SkippedWord+":") == strings.Contains(want, assistant.SkippedWord+":")
	})
}

func TestOwnAssistantOfRootChangesNothing(t *testing.T) {
	s := newServer(t, "/bin/sh")
	s.asRoot()
	s.sh("echo old >file")
	before := s.files("%s %T@ %C@")
	a, err := assistant.RunWith(t.Context(), s.dir+"/assistant", assistant.Job{Command: []string{"/bin/sh", "-ec",
		"echo new >$0/file; mkdir $0/new; chown 1 $0/data; chmod 0 $0/data; rm $0/assistant; id -u; exit 1", s.dir}})
	if after := s.files("%s %T@ %C@"); err != nil || a != (assistant.Answer{Status: assistant.Warning, Output: "0\n"}) || after != before {
		t.Errorf("%+v, %v\nbefore:\n%safter:\n%s", a, err, before, after)
	}
}

func TestMariaDB(t *testing.T) {
	s := newServer(t, "/usr/sbin/mariadbd")
	s.sh(`printf "[mariadbd]\ndatadir=$DIR/data\nsocket=$DIR/s\nskip-networking\nmax_connections=10\ninnodb_log_file_size=4M\n" >my.cnf
		mariadb-install-db --defaults-file=$DIR/my.cnf --skip-test-db --auth-root-socket-user=$(id -un)
		cd data; mariadbd --defaults-file=$DIR/my.cnf >../log 2>&1 &`)
	s.expect("", drift.Service, quiet)
	s.expect("", drift.Settings, "data: datadir: /my.cnf: /data\n"+quiet)
	s.unchanged(`printf "log_error=$DIR/new.log\npid_file=$DIR/new.pid\nuser=daemon\n" >>my.cnf`)
	s.expect("echo innodb-flush-log-at-trx-commit=2 >>my.cnf", drift.Settings, "/my.cnf: sets innodb_flush_log_at_trx_commit to 2\n")
	s.expect("echo innodb_flush_log_at_trx_commit = 1 >>my.cnf", drift.Settings, quiet)
	s.expect(`cd data; for i in $(seq 10); do mariadb --no-defaults -S ../s -e 'do sleep(600)' >/dev/null 2>&1 & done`, drift.Service, "clients_refused/full")
	s.sh(`cd data; for i in $(seq 100); do mariadb --no-defaults -S ../s -e 'do 1' 2>&1 | grep -q 1040 && break
		mariadb --no-defaults -S ../s -e 'do sleep(600)' >/dev/null 2>&1 & sleep 0.2; done`)
	s.expect("", drift.Service, "clients_refused/full") // now even its own connection is taken
	s.expect("echo '[open' >>my.cnf", drift.Settings, "start_in_doubt/refused")
}

// The unit mariadb@NAME starts one of several instances from the same files.
func TestMariaDBInstance(t *testing.T) {
	s := newServer(t, "/usr/sbin/mariadbd")
	s.sh(`printf "[mariadbd]\ndatadir=/other\nsocket=/other/s\nskip-networking\n[mariadbd.shop]\ndatadir=$DIR/data\nsocket=$DIR/s\ninnodb=off\n" >extra.cnf
		printf "default_storage_engine=Aria\nskip_grant_tables\npid_file=$DIR/pid\nloose_innodb_flush_log_at_trx_commit=2\n" >>extra.cnf
		cd data; mariadbd --defaults-extra-file=$DIR/extra.cnf --defaults-group-suffix=.shop >../log 2>&1 &`)
	s.expect("", drift.Service, quiet)
	s.expect("", drift.Settings, "uses: /extra.cnf\nserver_option: --defaults-extra-file=/extra.cnf\nserver_option: --defaults-group-suffix=.shop\n")
	s.expect("", drift.Settings, "/extra.cnf: sets innodb_flush_log_at_trx_commit to 2\n")
	s.order.Options = []string{"--defaults-extra-file=" + s.dir + "/extra.cnf", "--defaults-group-suffix=.shop"} // as a standby gets them
	s.expect("", drift.Data, "data: datadir: /extra.cnf: /data\n")
}

// HOLDFAST_TEST_MYSQLD names the program of MySQL 8, which Debian does not have. Without it, a script stands in for it.
func TestMySQLGetsNoLogin(t *testing.T) {
	program := os.Getenv("HOLDFAST_TEST_MYSQLD")
	s := newServer(t, cmp.Or(program, "/bin/sh"))
	if program == "" {
		s.sh(`printf '#!/bin/sh\necho "$0  Ver 8.0.36 for Linux on x86_64 (Source distribution)"\n' >mysqld; chmod +x mysqld`)
		s.program = s.dir + "/mysqld"
	}
	if got := s.ask(drift.Service); got != "unknown: it logs in only to MariaDB, because MySQL has no account for it\n"+quiet {
		t.Error(got)
	}
}

func TestNginxOptions(t *testing.T) {
	const master = "nginx: master process /usr/sbin/nginx"
	for line, want := range map[string]string{
		master + "\x00\x00":                                              "",
		master + " -g daemon on; master_process on;":                     "-g|daemon on; master_process on;",
		master + " -g worker_priority -5; env A=x -c; -q -c /a b/n.conf": "-g|worker_priority -5; env A=x -c;|-c|/a b/n.conf",
		master + " -qp/srv -estderr -gdaemon off;":                       "-p|/srv|-e|stderr|-g|daemon off;",
		"nginx\x00-g\x00master_process off;\x00-c/n.conf\x00":            "-g|master_process off;|-c|/n.conf",
		master + " -g daemon on; mast":                                   "cut off",
	} {
		if args, ok := nginxOptions(line); ok && strings.Join(args, "|") != want || !ok && want != "cut off" {
			t.Errorf("%q: %q, %v", line, args, ok)
		}
	}
}

// Its test gave the temporary directories of the running server to another user, and each upload failed.
func TestNginxOfRootIsLeftAlone(t *testing.T) {
	s := newServer(t, "/usr/sbin/nginx")
	s.asRoot()
	s.sh(`echo "pid pid; events {} http { access_log access; $(for t in client_body proxy fastcgi uwsgi scgi; do
			echo "${t}_temp_path $t;"; done) server { listen 127.0.0.1:$PORT; listen unix:$DIR/s; } }" >nginx.conf
		truncate -s 1G access; cd data; nginx -p .. -c nginx.conf -e $DIR/log -g 'user daemon; worker_priority -1;'`)
	s.expect("", drift.Settings, "/nginx.conf\n"+quiet)
	s.order.Config = s.dir + "/nginx.conf"
	s.unchanged(`chown bin proxy; chmod 500 scgi; sed -i 's/pid pid/pid new.pid/; s/path uwsgi/path new/; s/log access/log new.log/; s|/s;|/new.s;|' nginx.conf`)
	s.expect("", drift.Settings, quiet)
	s.expect("sed -i 's|new.log|none/log|' nginx.conf", drift.Settings, "No such file or directory")
	s.expect("echo 'user bin;' >nginx.conf", drift.Settings, `"user" directive is duplicate`)
}

func TestHaproxyOfRootWithItsOptions(t *testing.T) {
	s := newServer(t, "/usr/sbin/haproxy")
	s.asRoot()
	s.sh(`printf "global\n stats socket $DIR/s\n maxconn 20\ndefaults\n timeout connect 1s\n timeout client 1s\n timeout server 1s\n" >data/a.cfg
		printf ".if !streq(\"\$HAPROXY_LOCALPEER\",shop)\n.alert \"no -L\"\n.endif\nlisten a\n bind 127.0.0.1:$PORT\n server b 127.0.0.1:$PORT\n" >data/b.cfg
		haproxy -W -C $DIR/data -L shop -p $DIR/pid -f a.cfg -- b.cfg >log 2>&1 &`)
	s.await("its socket", func() bool { return exists(s.dir + "/s") })
	s.expect("", drift.Service, quiet)
	s.expect("", drift.Settings, "uses: /data/a.cfg\nuses: /data/b.cfg\n"+quiet)
	s.unchanged(`printf "global\n stats socket $DIR/new.s user daemon\n pidfile $DIR/new.pid\n" >>data/b.cfg`)
}

func TestNginx(t *testing.T) {
	s := newServer(t, "/usr/sbin/nginx")
	s.sh(`echo "pid $DIR/pid; error_log $DIR/log; include $DIR/events; http { access_log off; $(for t in client_body proxy fastcgi uwsgi scgi; do
			echo "${t}_temp_path $DIR/$t;"; done) server { listen 127.0.0.1:$PORT; } }" >nginx.conf
		echo 'events {}' >events; cd data; nginx -c $DIR/nginx.conf`)
	s.expect("", drift.Settings, "config: /nginx.conf\nuses: /events\n"+quiet)
	s.order.Config = s.dir + "/nginx.conf"
	s.expect("", drift.Service, quiet)
	s.expect("echo 'events { worker_connections 2; }' >events; kill -HUP $(cat pid)", drift.Service, "clients_refused/full")
	s.expect("echo 'evnts {}' >events", drift.Settings, `is refused by nginx -t: unknown directive "evnts"`)
}

func TestHaproxy(t *testing.T) {
	s := newServer(t, "/usr/sbin/haproxy")
	s.sh(`printf "global\n stats socket $DIR/s\n maxconn 20\ndefaults\n timeout connect 1s\n timeout client 1s\n timeout server 1s\n" >head
		configure() { cat head - >h.cfg; }
		printf "listen a\n bind 127.0.0.1:$PORT\n server b 127.0.0.1:$PORT\n" | configure; cd data; haproxy -f $DIR/h.cfg >../log 2>&1 & echo $! >../pid`)
	s.expect("", drift.Service, quiet)
	s.expect("", drift.Settings, "uses: /h.cfg\n"+quiet)
	s.sh("kill $(cat pid)")
	s.await("its end", func() bool { return len(s.pids()) == 0 })
	s.expect(`echo ' default-server disabled' | cat head - >h.cfg; printf "listen a\n bind 127.0.0.1:$PORT\n server b 127.0.0.1:$PORT\n" >>h.cfg
		cd data; haproxy -f $DIR/h.cfg >../log 2>&1 &`, drift.Service, "clients_refused/backends")
	s.expect("sed -i 's|/s$|/new.s|' h.cfg", drift.Service, "skipped: its statistics: ") // "unknown" would make the daemon rest
	s.expect("echo ' sever c' >>h.cfg", drift.Settings, "unknown keyword 'sever'")
}
