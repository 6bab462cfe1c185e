package takeover

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/platform/loopback"
)

const (
	nodes    = 3
	patience = 2 * time.Minute // a shared machine may be slow
)

// A site is the directory, the user and the ports of one run.
type site struct {
	t      *testing.T
	root   string
	user   *syscall.Credential // nil unless root runs the test
	port   uint16
	system string // lines for the node file
}

func newSite(t *testing.T) *site {
	t.Helper()
	s := &site{t: t}
	root, err := os.MkdirTemp("", "hf") // the path of a socket must be short
	s.must(err)
	t.Cleanup(func() { s.must(os.RemoveAll(root)) })
	s.root, err = filepath.EvalSymlinks(root)
	s.must(err)
	if os.Geteuid() == 0 { // so that the daemons can change nothing on the machine
		s.user = s.nobody()
	}
	s.give(s.root)
	s.directory("bin")
	for _, name := range []string{"clstrmgrd", "cldeadman", "clmgr", "clworker"} {
		program, err := os.ReadFile(filepath.Join(programs(t), name))
		s.must(err)
		s.write("bin/"+name, string(program), 0o700)
	}
	s.choosePorts()
	if said, _ := exec.CommandContext(t.Context(), "uname", "-s").Output(); strings.TrimSpace(string(said)) == "AIX" && runtime.GOOS != "aix" {
		lsvg, err := exec.LookPath("lsvg")
		s.must(err)
		s.system = fmt.Sprintf("system: aix\ncommand_dir: %q\n", filepath.Dir(lsvg))
		t.Log("the commands of AIX are an emulator")
	}
	return s
}

// programs returns their directory: the one in the self-test's archive, or that of make build.
func programs(t *testing.T) string {
	t.Helper()
	for _, dir := range []string{"../bin", "../../bin"} {
		if _, err := os.Stat(dir + "/clstrmgrd"); err == nil {
			return dir
		}
	}
	t.Skip("the programs are not built: run make build")
	return ""
}

func (s *site) nobody() *syscall.Credential {
	u, err := user.Lookup("nobody")
	s.must(err)
	uid, err := strconv.ParseInt(u.Uid, 10, 64) // AIX has called it -2
	s.must(err)
	gid, err := strconv.ParseInt(u.Gid, 10, 64)
	s.must(err)
	return &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)} //nolint:gosec // as the kernel reads them
}

// choosePorts looks below the ports that the system gives to clients.
func (s *site) choosePorts() {
	for range 100 {
		if s.port = uint16(20000 + rand.IntN(10000)); s.portsAreFree() { //nolint:gosec // any will do
			return
		}
	}
	s.t.Fatal("there are no free ports on 127.0.0.1 between 20000 and 30000")
}

func (s *site) portsAreFree() bool {
	for i := range uint8(2 * nodes) {
		address := netip.AddrPortFrom(loopback.Address(1+i/2), s.port+uint16(i%2)).String()
		l, err := loopback.Listen(address)
		if err != nil {
			return false
		}
		l.Close()
		p, err := loopback.ListenPacket(address)
		if err != nil {
			return false
		}
		p.Close()
	}
	return true
}

func (s *site) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *site) give(path string) {
	if s.user != nil {
		s.must(os.Chown(path, int(s.user.Uid), int(s.user.Gid)))
	}
}

func (s *site) directory(name string) string {
	path := filepath.Join(s.root, name)
	s.must(os.Mkdir(path, 0o700))
	s.give(path)
	return path
}

func (s *site) write(name, text string, mode os.FileMode) string {
	path := filepath.Join(s.root, name)
	s.must(os.WriteFile(path, []byte(text), mode))
	s.give(path)
	return path
}

func (s *site) command(ctx context.Context, program string, args ...string) *exec.Cmd {
	c := exec.CommandContext(ctx, filepath.Join(s.root, "bin", program), args...)
	c.Dir, c.Env = s.root, []string{"PATH=" + os.Getenv("PATH"), "HOME=" + s.root, "TMPDIR=" + s.root}
	c.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Credential: s.user}
	return c
}

func (s *site) await(what string, check func() error) {
	s.t.Helper()
	again, end := time.Tick(200*time.Millisecond), time.After(patience)
	for err := check(); err != nil; err = check() {
		select {
		case <-again:
		case <-end:
			s.t.Fatalf("after %v, this is not so: %s: %v", patience, what, err)
		}
	}
}
