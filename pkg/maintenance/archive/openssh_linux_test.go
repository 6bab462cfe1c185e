package archive

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/catalog"
	"github.com/holdfast-ha/holdfast/pkg/model/backup"
)

// An openSSH is the real server. It runs inetd-style, one process for each connection, behind a link with added
// latency.
type openSSH struct {
	dir, url string
}

// startOpenSSH starts a server that runs the shell commands in before at each login, and passes options to sftp-server.
func startOpenSSH(t testing.TB, away time.Duration, before, options string) *openSSH {
	t.Helper()
	programs, _ := filepath.Glob("/usr/lib*/openssh/sftp-server")
	if _, err := os.Stat("/usr/sbin/sshd"); err != nil || len(programs) == 0 {
		t.Skip("OpenSSH's server is not installed")
	}
	if os.Geteuid() == 0 {
		must(t, os.MkdirAll("/run/sshd", 0o755)) // normally created by the sshd service
	}
	me, err := user.Current()
	must(t, err)
	dir := t.TempDir()
	for _, key := range []string{"host", "user"} {
		must(t, exec.Command("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", filepath.Join(dir, key)).Run())
	}
	hostKey, err := os.ReadFile(dir + "/host.pub")
	must(t, err)
	write(t, dir+"/known", "server "+string(hostKey))
	write(t, dir+"/sftp", fmt.Sprintf("echo $$ >%s/pid\n%s\nexec %s %s\n", dir, before, programs[0], options))
	write(t, dir+"/config", strings.ReplaceAll("HostKey @/host\nAuthorizedKeysFile @/user.pub\nStrictModes no\nUsePAM no\n"+
		"SetEnv HOME=@\nSubsystem sftp /bin/sh @/sftp\n", "@", dir))
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	var all sync.WaitGroup
	all.Go(func() {
		for c, err := listener.Accept(); err == nil; c, err = listener.Accept() {
			all.Go(func() { serveOpenSSH(t.Context(), c, dir+"/config", away/2) })
		}
	})
	old := sshCommand
	sshCommand = append(slices.Clone(old), "-F", "/dev/null", "-i", dir+"/user", "-oHostKeyAlias=server", "-oUserKnownHostsFile="+dir+"/known")
	t.Cleanup(func() { sshCommand = old; listener.Close(); all.Wait() })
	return &openSSH{dir, "sftp://" + me.Username + "@" + listener.Addr().String()}
}

func serveOpenSSH(ctx context.Context, c net.Conn, config string, delay time.Duration) {
	defer c.Close()
	server := exec.CommandContext(ctx, "/usr/sbin/sshd", "-i", "-e", "-f", config)
	in, _ := server.StdinPipe()
	out, _ := server.StdoutPipe()
	if server.Start() != nil {
		return
	}
	defer context.AfterFunc(ctx, func() { c.Close(); out.Close() })()
	go func() { copyLate(in, c, delay); in.Close() }()
	copyLate(c, out, delay)
	_ = server.Wait()
}

func copyLate(to io.Writer, from io.Reader, delay time.Duration) {
	type piece struct {
		due  time.Time
		data []byte
	}
	way := make(chan piece, 4096)
	go func() {
		defer close(way)
		for buf := make([]byte, 64<<10); ; {
			n, err := from.Read(buf)
			if way <- (piece{time.Now().Add(delay), slices.Clone(buf[:n])}); err != nil {
				return
			}
		}
	}()
	for p := range way {
		time.Sleep(time.Until(p.due))
		_, _ = to.Write(p.data)
	}
}

// signal sends a signal to the sftp-server of the last login.
func (o *openSSH) signal(t testing.TB, s syscall.Signal) {
	text, err := os.ReadFile(o.dir + "/pid")
	must(t, err)
	pid, err := strconv.Atoi(strings.TrimSpace(string(text)))
	must(t, err, syscall.Kill(pid, s))
}

// A hung disk on the server is detected although sshd still answers keepalives. A server that is merely idle is left
// alone.
func TestHungSFTPServerIsDetected(t *testing.T) {
	defer func(old time.Duration) { sftpSilence = old }(sftpSilence)
	sftpSilence = 6 * time.Second // must be long enough for a login on a busy machine
	server := startOpenSSH(t, 0, "", "")
	s, err := Create(t.Context(), server.url+t.TempDir(), "cluster1")
	must(t, err)
	defer s.Close()
	if !testing.Short() {
		time.Sleep(sftpSilence * 3 / 2)
	}
	take(t, s, 1)
	server.signal(t, syscall.SIGSTOP)
	defer server.signal(t, syscall.SIGKILL)
	if _, err = s.Take(t.Context(), system, files(1), Options{}); err == nil || !strings.Contains(err.Error(), "has not answered for") {
		t.Error(err)
	}
}

// When the connection is lost, nothing is reported as damaged or missing.
func TestLostConnectionIsNotReportedAsDamage(t *testing.T) {
	server, dir := startOpenSSH(t, 0, "", ""), t.TempDir()
	s, err := Create(t.Context(), server.url+dir, "cluster1")
	must(t, err)
	defer s.Close()
	image, err := s.Take(t.Context(), system, sourceFunc(func(_ context.Context, w io.Writer) (catalog.Report, error) {
		_, err := io.CopyN(w, zeroReader{}, 30<<20)
		return catalog.Report{}, err
	}), Options{Opaque: true})
	must(t, err)
	reading, err := s.Read(image.Ref())
	must(t, err)
	defer reading.Close()
	reading.Guard()
	server.signal(t, syscall.SIGKILL)
	if err := drain(t.Context(), reading.Packed); err == nil || errors.Is(err, catalog.ErrDamaged) {
		t.Errorf("a read that was cut off: %v", err)
	}
	if found, _ := s.Find(image.Ref()); len(found) != 1 || found[0].State != backup.Unknown {
		t.Errorf("%+v", found)
	}
	if _, err := s.Check(t.Context(), image.Ref(), Options{}); err == nil || errors.Is(err, catalog.ErrDamaged) || errors.Is(err, catalog.ErrNoImage) {
		t.Error(err)
	}
	if images, err := s.List(""); err == nil {
		t.Errorf("the store looks as if it had %d images", len(images))
	}
}

func TestUnusableSFTPServersAreRefused(t *testing.T) {
	for _, c := range []struct{ before, options, want string }{
		{"", "", ""},
		{"", "-R", "permission denied"},
		{"", "-P setstat,fsetstat", "setstat"},
		{"", "-P posix-rename", "posix-rename"},
		{"echo Welcome to the server", "", "login script"},
	} {
		t.Run("says "+c.want, func(t *testing.T) {
			dir := t.TempDir()
			err := Probe(t.Context(), startOpenSSH(t, 0, c.before, c.options).url+dir+"/not/yet", "cluster1")
			if (err == nil) != (c.want == "") || err != nil && !strings.Contains(strings.ReplaceAll(err.Error(), dir, ""), c.want) {
				t.Error(err)
			}
			if left, _ := os.ReadDir(dir); len(left) > 0 {
				t.Errorf("the probe has left %v", left)
			}
		})
	}
}

// BenchmarkListFarAway logs in to a server that is 20 ms away, and lists 300 signed images. That must take at most 3 s.
func BenchmarkListFarAway(b *testing.B) {
	for _, subjects := range []int{3, 300} {
		b.Run(fmt.Sprint(subjects, "-subjects"), func(b *testing.B) {
			server, local := startOpenSSH(b, 20*time.Millisecond, "", ""), newStore(b)
			local.SignWith(newKey(b))
			for i := range 300 {
				about := system
				about.Of = fmt.Sprint("node", i%subjects)
				_, err := local.Take(b.Context(), about, files(1), Options{})
				must(b, err)
			}
			for b.Loop() {
				s, err := Open(b.Context(), server.url+local.at.String(), "cluster1")
				must(b, err)
				images, err := s.List("")
				must(b, err, s.Close())
				if len(images) != 300 || slices.ContainsFunc(images, func(i catalog.Image) bool { return i.Mark.Signer == "" }) {
					b.Fatalf("%d images, or unsigned ones", len(images))
				}
			}
		})
	}
}
