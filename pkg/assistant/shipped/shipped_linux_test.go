package shipped

import (
	"bytes"
	"context"
	"encoding/json"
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

	"github.com/holdfast-ha/holdfast/pkg/assistant"
	"github.com/holdfast-ha/holdfast/pkg/look"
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
	if name := os.Getenv("ASSISTANT"); name != "" {
		os.Exit(Main(context.Background(), name, os.Stdin, os.Stdout))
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
func (s *server) ask(q look.Question) string {
	o := s.order
	o.Question, o.PIDs, o.Server = q, s.pids(), look.Runner{Program: s.program, Directory: s.dir + "/data"}
	for _, pid := range o.PIDs {
		if program, _ := os.Readlink(fmt.Sprintf("/proc/%d/exe", pid)); o.Server.PID == 0 && For(program, q) != "" {
			o.Server.PID = pid
		}
		links, _ := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", pid))
		for _, link := range links {
			target, _ := os.Readlink(link)
			path, deleted := strings.CutSuffix(target, " (deleted)")
			if o.Open = append(o.Open, path); deleted {
				o.Deleted = append(o.Deleted, look.Deleted{Path: path, Descriptor: link})
			}
		}
	}
	order, _ := json.Marshal(o)
	c := s.command(s.dir + "/assistant")
	c.Env, c.Stdin = append(c.Env, "ASSISTANT="+For(s.program, q)), bytes.NewReader(order)
	out, _ := c.CombinedOutput()
	return fmt.Sprintf("%sstatus %d", strings.ReplaceAll(string(out), s.dir, ""), c.ProcessState.ExitCode())
}

const quiet = "status 0"

// expect runs a script, and waits until the answer has a text and the assistant could check everything.
func (s *server) expect(script string, q look.Question, want string) {
	s.t.Helper()
	s.sh(script)
	var last string
	s.await(fmt.Sprintf("%q after %s", want, script), func() bool {
		if got := s.ask(q); got != last {
			last = got
			s.t.Log(got)
		}
		return strings.Contains(last, want) && !strings.Contains(last, assistant.UnknownWord+":")
	})
}

func TestMariaDB(t *testing.T) {
	s := newServer(t, "/usr/sbin/mariadbd")
	s.sh(`printf "[mariadbd]\ndatadir=$DIR/data\nsocket=$DIR/s\nskip-networking\nmax_connections=10\ninnodb_log_file_size=4M\n" >my.cnf
		mariadb-install-db --defaults-file=$DIR/my.cnf --skip-test-db --auth-root-socket-user=$(id -un)
		cd data; mariadbd --defaults-file=$DIR/my.cnf >../log 2>&1 &`)
	s.expect("", look.Service, quiet)
	s.expect("", look.Settings, "data: datadir: /my.cnf: /data\n"+quiet)
	s.expect("echo innodb-flush-log-at-trx-commit=2 >>my.cnf", look.Settings, "/my.cnf: sets innodb_flush_log_at_trx_commit to 2\n")
	s.expect("echo innodb_flush_log_at_trx_commit = 1 >>my.cnf", look.Settings, quiet)
	s.expect(`cd data; for i in $(seq 10); do mariadb --no-defaults -S ../s -e 'do sleep(600)' >/dev/null 2>&1 & done`, look.Service, "clients_refused/full")
	s.expect("echo '[open' >>my.cnf", look.Settings, "start_in_doubt/refused")
}

func TestNginx(t *testing.T) {
	s := newServer(t, "/usr/sbin/nginx")
	s.sh(`echo "pid $DIR/pid; error_log $DIR/log; include $DIR/events; http { access_log off; $(for t in client_body proxy fastcgi uwsgi scgi; do
			echo "${t}_temp_path $DIR/$t;"; done) server { listen 127.0.0.1:$PORT; } }" >nginx.conf
		echo 'events {}' >events; cd data; nginx -c $DIR/nginx.conf`)
	s.expect("", look.Settings, "config: /nginx.conf\nuses: /events\n"+quiet)
	s.order.Config = s.dir + "/nginx.conf"
	s.expect("", look.Service, quiet)
	s.expect("echo 'events { worker_connections 2; }' >events; kill -HUP $(cat pid)", look.Service, "clients_refused/full")
	s.expect("echo 'evnts {}' >events", look.Settings, `is refused by nginx -t: unknown directive "evnts"`)
}

func TestHaproxy(t *testing.T) {
	s := newServer(t, "/usr/sbin/haproxy")
	s.sh(`printf "global\n stats socket $DIR/s\n maxconn 20\ndefaults\n timeout connect 1s\n timeout client 1s\n timeout server 1s\n" >head
		configure() { cat head - >h.cfg; }
		printf "listen a\n bind 127.0.0.1:$PORT\n server b 127.0.0.1:$PORT\n" | configure; cd data; haproxy -f $DIR/h.cfg >../log 2>&1 & echo $! >../pid`)
	s.expect("", look.Service, quiet)
	s.expect("", look.Settings, "uses: /h.cfg\n"+quiet)
	s.sh("kill $(cat pid)")
	s.await("its end", func() bool { return len(s.pids()) == 0 })
	s.expect(`echo ' default-server disabled' | cat head - >h.cfg; printf "listen a\n bind 127.0.0.1:$PORT\n server b 127.0.0.1:$PORT\n" >>h.cfg
		cd data; haproxy -f $DIR/h.cfg >../log 2>&1 &`, look.Service, "clients_refused/backends")
	s.expect("echo ' sever c' >>h.cfg", look.Settings, "unknown keyword 'sever'")
}
