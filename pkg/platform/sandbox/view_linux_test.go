package sandbox_test

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/platform/sandbox"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor/executortest"
)

// A machine is a directory with a second file system at DIR/disk. The test has mounts of its own.
type machine struct {
	*testing.T
	dir string
}

func onMachine(t *testing.T, test func(m machine)) {
	if executortest.RerunWithOwnMounts(t) {
		return
	}
	m := machine{t, t.TempDir()}
	m.sh(`mount --make-rshared /; chmod 755 . ..; mkdir disk late dir; mount -t tmpfs -o mode=755,size=9m disk disk
		for d in . disk; do echo old >$d/file; mkdir $d/sub; echo old >$d/sub/file; ln -s file $d/link; done; truncate -s 1G log`)
	t.Cleanup(func() { m.sh("umount disk; umount late || true") })
	test(m)
}

func (m machine) sh(script string) string {
	m.Helper()
	out, err := exec.Command("/bin/sh", "-ec", "cd "+m.dir+"; "+script).CombinedOutput()
	if err != nil {
		m.Fatalf("%s: %v: %s", script, err, out)
	}
	return string(out)
}

func (m machine) state() string {
	return m.sh(`find . -printf '%p %y %U %G %m %s %T@ %C@\n' | sort; find . -type f -size -9 -exec cat {} +`)
}

func (m machine) program(script string) sandbox.Program {
	return sandbox.Program{Command: []string{"/bin/sh", "-c", script}, Environment: []string{"PATH=/usr/sbin:/usr/bin:/sbin:/bin", "D=" + m.dir, fmt.Sprint("OUTSIDE=", os.Getpid())}}
}

func (m machine) run(p sandbox.Program) sandbox.Result {
	m.Helper()
	r, err := sandbox.Run(m.Context(), p)
	if err != nil || r.Exposed != nil {
		m.Fatal(p.Command, r, err)
	}
	return r
}

// start runs a script that first tells its process number through a pipe. It goes on when the test calls resume.
func (m machine) start(ctx context.Context, before, after string) (pid func() int, resume func(), end func() (sandbox.Result, error)) {
	m.sh("mkfifo up down")
	up, err := os.OpenFile(m.dir+"/up", os.O_RDWR, 0)
	down, other := os.OpenFile(m.dir+"/down", os.O_RDWR, 0)
	if err = errors.Join(err, other, up.SetReadDeadline(time.Now().Add(time.Minute))); err != nil {
		m.Fatal(err)
	}
	m.Cleanup(func() { up.Close(); down.Close() })
	var r sandbox.Result
	done, lines := make(chan error, 1), bufio.NewReader(up)
	go func() {
		var err error
		r, err = sandbox.Run(ctx, m.program(before+"\necho ${!:-$$} >$D/up; read go <$D/down; "+after))
		done <- err
	}()
	return func() (pid int) {
			if _, err := fmt.Fscanln(lines, &pid); err != nil {
				m.Fatal(err)
			}
			return pid
		}, func() { fmt.Fprintln(down) }, func() (sandbox.Result, error) {
			err := <-done
			return r, err
		}
}

func (m machine) await(what string, done func() bool) {
	m.Helper()
	for tick, end := time.Tick(10*time.Millisecond), time.Now().Add(time.Minute); !done(); <-tick {
		if time.Now().After(end) {
			m.Fatal("waited a minute for", what)
		}
	}
}

var writes = []string{"echo new >$d/file", "echo new >>$d/link", "echo new >$d/made", "mkdir -p $d/sub/a/b", "chown 1:1 $d/file $d/sub", "chown -h 1 $d/link",
	"chmod 0 $d/file $d/sub", "touch $d/file $d/sub", "rm $d/file", "rm -r $d/sub", "mv $d/file $d/moved", "ln -s x $d/new", "mkfifo $d/pipe",
	"truncate -s 0 $d/file", "sed -i s/old/new/ $d/sub/file", "echo new >>$D/log", "test -w $d/file -a -w $d/sub", "cd $d; echo new >file"}

func TestWritesOfRootSucceedAndChangeNothing(t *testing.T) {
	onMachine(t, func(m machine) {
		before := m.state()
		for _, write := range writes {
			if r := m.run(m.program("set -e; for d in $D $D/disk; do " + write + "; done")); r.Status != 0 || r.Hindered {
				t.Errorf("%s: %+v", write, r)
			}
		}
		if after := m.state(); after != before {
			t.Errorf("before:\n%safter:\n%s", before, after)
		}
	})
}

func TestOldKernelRefusesWritesAndSaysSo(t *testing.T) {
	onMachine(t, func(m machine) {
		sandbox.UseOldKernel()
		before := m.state()
		if r := m.run(m.program("for d in $D $D/disk; do " + strings.Join(writes, "; ") + "; done")); !r.Hindered {
			t.Errorf("%+v", r)
		}
		if r := m.run(m.program("cat $D/disk/file; exit 2")); r.Hindered || r.Status != 2 || r.Output != "old\n" {
			t.Errorf("%+v", r)
		}
		if after := m.state(); after != before {
			t.Errorf("before:\n%safter:\n%s", before, after)
		}
	})
}

func TestRootCannotWritePastTheView(t *testing.T) {
	onMachine(t, func(m machine) {
		disk := strings.TrimSpace(m.sh("truncate -s 1M image; losetup --find --show image"))
		defer m.sh("losetup -d " + disk)
		before := m.state() + m.sh("cksum <"+disk)
		m.run(m.program(`mount -o remount,bind,rw $D/disk; echo new >$D/disk/file; nsenter -t $OUTSIDE -m rm $D/file; echo new >` + disk +
			"; for d in /proc/$OUTSIDE/root$D; do " + strings.Join(writes, "; ") + "; done"))
		if after := m.state() + m.sh("cksum <"+disk); after != before {
			t.Errorf("before:\n%safter:\n%s", before, after)
		}
	})
}

func TestProgramSeesTheMachineAndItsOwnWrites(t *testing.T) {
	onMachine(t, func(m machine) {
		l, err := net.Listen("unix", m.dir+"/disk/socket")
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close()
		for script, want := range map[string]string{
			"echo new >>$D/file; cat $D/file":                                                                        "old\nnew\n",
			"f=$(mktemp); echo new >$f; mv $f $f.2; cat $f.2; rm $f.2; test ! -e $f.2":                               "new\n",
			"cd /tmp; echo exit >x$$; chmod +x x$$; ./x$$; echo ran >/dev/stdout":                                    "ran\n",
			"touch $D/disk/new; cat $D/disk/link $D/disk/sub/file":                                                   "old\nold\n",
			"touch $D/disk/new; stat -f -c %b $D/disk":                                                               m.sh("stat -f -c %b disk"),
			"kill -0 $OUTSIDE; cat; nice":                                                                            "input" + m.sh("nice"),
			`touch $D/disk/new; perl -MIO::Socket::UNIX -e 'IO::Socket::UNIX->new("$ENV{D}/disk/socket") or die $!'`: "",
		} {
			p := m.program("set -e; " + script)
			p.Input = []byte("input")
			if r := m.run(p); r.Status != 0 || r.Output != want {
				t.Errorf("%s: %+v", script, r)
			}
		}
		p := m.program("id -u; echo new >$D/file || echo refused; touch $D/made || echo refused")
		if p.UID, p.GID = sandbox.Nobody, sandbox.Nobody; m.run(p).Output != "65534\nrefused\nrefused\n" {
			t.Error("a stand-in gives a user more rights than the file")
		}
	})
}

func TestLaterMountIsNotWritten(t *testing.T) {
	onMachine(t, func(m machine) {
		pid, resume, end := m.start(t.Context(), "", "echo new >$D/late/file")
		pid()
		m.sh("mount -t tmpfs late late")
		resume()
		if r, err := end(); err != nil || r.Status != 0 || m.sh("ls late; umount late; ls late") != "" {
			t.Error(r, err)
		}
	})
}

// The kernel gives a disk to one user alone only when no mount has it any more.
func TestViewGivesUpADiskThatTheMachineUnmounts(t *testing.T) {
	onMachine(t, func(m machine) {
		if _, err := exec.LookPath("mkfs.ext4"); err != nil {
			t.Skip(err)
		}
		disk := strings.TrimSpace(m.sh("truncate -s 8M image; mkfs.ext4 -q image; losetup --find --show image"))
		defer m.sh("losetup -d " + disk)
		m.sh("mount " + disk + " late")
		pid, resume, end := m.start(t.Context(), "cd $D/late; setsid sleep 600 &", "ls")
		pid()
		m.sh("umount late")
		m.await("the disk", func() bool {
			fd, err := unix.Open(disk, unix.O_RDONLY|unix.O_EXCL|unix.O_CLOEXEC, 0)
			return err == nil && unix.Close(fd) == nil
		})
		pid() // it runs anew
		resume()
		if r, err := end(); err != nil || r.Status != 0 || r.Output != "" {
			t.Error(r, err)
		}
	})
}

func TestNothingOutlivesTheView(t *testing.T) {
	for _, how := range []string{"exit", "cancel", "kill"} {
		t.Run(how, func(t *testing.T) {
			onMachine(t, func(m machine) {
				ctx, cancel := context.WithCancel(t.Context())
				defer cancel()
				pid, resume, end := m.start(ctx, "echo $PPID >$D/up; setsid sleep 600 >/dev/null 2>&1 &", "true")
				keeper, left := pid(), pid()
				map[string]func(){"exit": resume, "cancel": cancel, "kill": func() { _ = unix.Kill(keeper, unix.SIGKILL) }}[how]()
				if _, err := end(); (err == nil) != (how == "exit") {
					t.Error(err)
				}
				m.await("the end of what it has left", func() bool { return sandbox.NamespaceOf(left) == "" })
			})
		})
	}
}

// Root in a container usually lacks the right to mount.
func TestWithoutAViewNothingRunsAsRoot(t *testing.T) {
	const variable = "HOLDFAST_TEST_NO_MOUNTS"
	if _, err := exec.LookPath("setpriv"); err != nil || os.Geteuid() != 0 || !sandbox.HasOtherUsers() {
		t.Skip("it needs root and setpriv")
	}
	if os.Getenv(variable) == "" {
		c := exec.Command("setpriv", "--bounding-set=-sys_admin", "--inh-caps=-sys_admin", os.Args[0], "-test.run=^"+t.Name()+"$")
		c.Env, c.SysProcAttr = append(os.Environ(), variable+"=1"), &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
		if out, err := c.CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		return
	}
	p := sandbox.Program{Command: []string{"/usr/bin/id", "-u"}}
	if r, err := sandbox.Run(t.Context(), p); !errors.Is(err, sandbox.ErrNone) || r.Output != "" {
		t.Error(r, err)
	}
	p.OrNobody = true
	if r, err := sandbox.Run(t.Context(), p); err != nil || r.Output != "65534\n" || !r.Demoted || r.Exposed == nil {
		t.Error(r, err)
	}
	p.UID = 1
	if r, err := sandbox.Run(t.Context(), p); err != nil || r.Output != "1\n" || r.Demoted || r.Exposed == nil {
		t.Error(r, err)
	}
}
