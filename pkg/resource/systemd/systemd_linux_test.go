package systemd_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor/executortest"
	"github.com/holdfast-ha/holdfast/pkg/resource/systemd"
)

// The tests run against a private systemd: the machine's own binary, as process 1 in separate namespaces.

// boot is the script that runs before the process becomes systemd. It must not see the machine's units or write to its
// disks: a single dependency on sysinit.target would empty the machine's /tmp.
const boot = `set -e
mount --make-rprivate /
mount -n -o remount,bind,ro /
for dir in /tmp /var /etc/init.d /lib/systemd/system /lib/systemd/system-generators; do
	[ ! -d $dir ] || mount -n -t tmpfs tmpfs $dir
done
mount -n -t proc proc /proc
mount -n -t cgroup2 cgroup2 /sys/fs/cgroup
mount -n -t tmpfs tmpfs /run
mount -n -t tmpfs tmpfs /etc/systemd
mkdir /etc/systemd/system
# This systemd shares the host's root. A unit with default dependencies would boot it, and tmpfiles would empty /tmp.
for wants in /lib/systemd/system/sysinit.target.wants /lib/systemd/system/local-fs.target.wants; do
  [ ! -d $wants ] || mount -t tmpfs tmpfs $wants
done
ln -s /dev/null /etc/systemd/system/systemd-tmpfiles-setup.service
mkdir -p /run/systemd/system
printf '[Unit]\nDefaultDependencies=no\n' >/etc/systemd/system/default.target
exec env container=holdfast /lib/systemd/systemd --system --unit=default.target --log-target=console --show-status=no
`

// A manager is a systemd with a systemctl that speaks to it.
type manager struct {
	dir       string
	pid       int
	systemctl string
}

func newManager(t *testing.T) manager {
	t.Helper()
	if os.Getuid() != 0 {
		t.Skip("a systemd of one's own needs root")
	}
	if _, err := os.Stat("/lib/systemd/systemd"); err != nil {
		t.Skip("systemd is not installed: ", err)
	}
	dir := executortest.ScriptDir(t)
	log, err := os.Create(filepath.Join(dir, "console"))
	check(t, err)
	defer log.Close()
	cmd := exec.CommandContext(t.Context(), "/bin/sh", "-c", boot)
	cmd.Stdout, cmd.Stderr = log, log
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWPID | syscall.CLONE_NEWNS | syscall.CLONE_NEWNET | syscall.CLONE_NEWUTS |
		syscall.CLONE_NEWIPC | 0x02000000, /* CLONE_NEWCGROUP */ Setsid: true}
	check(t, cmd.Start())
	t.Cleanup(func() {
		_ = cmd.Process.Kill() // it is process 1, so its whole namespace dies
		_ = cmd.Wait()
	})
	m := manager{dir: dir, pid: cmd.Process.Pid}
	m.systemctl = executortest.Script(t, dir, "systemctl", fmt.Sprintf(`[ -f %s/blind ] && { echo "Failed to connect to bus: Host is down" >&2; exit 1; }
exec nsenter -t %d -a systemctl "$@"`, dir, m.pid))
	for deadline := time.Now().Add(30 * time.Second); ; {
		out, err := exec.CommandContext(t.Context(), m.systemctl, "is-system-running").CombinedOutput()
		if s := strings.TrimSpace(string(out)); s == "running" || s == "degraded" {
			return m
		}
		if time.Now().After(deadline) {
			console, _ := os.ReadFile(log.Name())
			t.Fatalf("systemd does not come up: %s %v\n%s", out, err, console)
		}
		<-time.After(20 * time.Millisecond) // systemd is another process, so poll
	}
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (m manager) root(path string) string { return fmt.Sprintf("/proc/%d/root%s", m.pid, path) }

// daemon returns a service whose process records its PID, with extra settings.
func (m manager) daemon(t *testing.T, name, service string) executor.Resource {
	pid := "/run/" + name + ".pid"
	return m.unit(t, name, "Type=forking\nPIDFile="+pid+"\nExecStart=/bin/sh -c 'sleep 1000 & echo $! >"+pid+"'\n"+service, "")
}

func (m manager) unit(t *testing.T, name, service, section string) executor.Resource {
	t.Helper()
	check(t, os.WriteFile(m.root("/etc/systemd/system/"+name+".service"), []byte("[Unit]\nDefaultDependencies=no\n"+section+"[Service]\n"+service+"\n"), 0o644))
	return executor.Resource{Kind: executor.KindSystemd, Name: name, Group: "rg", App: &cluster.ApplicationController{Name: name, Agent: "systemd:" + name}}
}

func (m manager) present(_ *testing.T, r executor.Resource) bool {
	pid, err := os.ReadFile(m.root("/run/" + r.Name + ".pid"))
	if err != nil {
		return false
	}
	stat, err := os.ReadFile(m.root("/proc/" + strings.TrimSpace(string(pid)) + "/stat"))
	return err == nil && !strings.Contains(string(stat), ") Z ")
}

func (m manager) executor(t *testing.T) *systemd.Units {
	return systemd.New(systemd.Options{Runner: executortest.Runner(t, ""), Systemctl: m.systemctl, Runtime: m.root("/run/systemd/system"),
		Cgroups: m.root("/sys/fs/cgroup"), Root: m.root("/")})
}

func TestConformance(t *testing.T) {
	m := newManager(t)
	n := 0
	executortest.Run(t, func(t *testing.T) executortest.Subject {
		n++
		x := m.executor(t)
		name := func(s string) string { return fmt.Sprintf("%s%d", s, n) }
		return executortest.Subject{
			Executor: x,
			Resource: func(t *testing.T, i int) executor.Resource { return m.daemon(t, name(fmt.Sprintf("app%d-", i)), "") },
			Present:  m.present,
			Invalid: func(t *testing.T) executor.Resource {
				r := m.daemon(t, name("bad"), "")
				r.App.Agent = "systemd:nowhere.service"
				return r
			},
			Slow: func(t *testing.T, start bool) executor.Resource {
				if start {
					return m.unit(t, name("slow"), "Type=oneshot\nExecStart=/bin/sleep 1000\nTimeoutStartSec=infinity", "")
				}
				return m.daemon(t, name("slow"), "ExecStop=/bin/sleep 1000\nTimeoutStopSec=infinity")
			},
			Stubborn: func(t *testing.T) executor.Resource {
				r := m.unit(t, name("stubborn"), "Type=exec\nExecStart=/bin/sleep 1000", "RefuseManualStop=yes\n")
				if res := x.Start(t.Context(), r); res.Err != nil {
					t.Fatal(res)
				}
				return r
			},
			Blind: func(t *testing.T) executor.Resource {
				check(t, os.WriteFile(m.dir+"/blind", nil, 0o644))
				t.Cleanup(func() { check(t, os.Remove(m.dir+"/blind")) })
				return m.daemon(t, name("blind"), "")
			},
		}
	})
}

func TestConformanceCatchesLiars(t *testing.T) { executortest.Mutants(t, "TestConformance") }

func expect(t *testing.T, res executor.Result, status executor.Status, says string) {
	t.Helper()
	if res.Status != status || !strings.Contains(res.Detail, says) || res.Detail == "" {
		t.Errorf("%+v, wanted %s with %q", res, status, says)
	}
}

func TestUnits(t *testing.T) {
	m := newManager(t)
	x := m.executor(t)
	show := func(t *testing.T, property, unit string) string {
		t.Helper()
		out, err := exec.CommandContext(t.Context(), m.systemctl, "show", "--value", "-p", property, unit).CombinedOutput()
		check(t, err)
		return strings.TrimSpace(string(out))
	}
	t.Run("a running unit gets the drop-in only when it is handed over", func(t *testing.T) {
		r := m.daemon(t, "found", "Restart=always")
		check(t, exec.CommandContext(t.Context(), m.systemctl, "start", "found").Run())
		expect(t, x.Probe(t.Context(), r), executor.Running, "")
		before := show(t, "Restart", "found")
		expect(t, x.Probe(executor.WithHandover(t.Context()), r), executor.Running, "")
		if now := show(t, "Restart", "found"); before != "always" || now != "no" {
			t.Errorf("Restart was %s, and is %s", before, now)
		}
	})
	t.Run("systemd does not restart what the cluster runs, and does so again afterwards", func(t *testing.T) {
		r := m.daemon(t, "restarts", "Restart=always\nRestartSec=50ms")
		expect(t, x.Start(t.Context(), r), executor.Running, "started in")
		if now := show(t, "Restart", "restarts"); now != "no" {
			t.Error("Restart is ", now)
		}
		if before := show(t, "Before", "restarts"); !strings.Contains(before, "holdfast-shutdown.service") || strings.Contains(before, "holdfast.service") {
			t.Error("Before is ", before)
		}
		pid, err := os.ReadFile(m.root("/run/restarts.pid"))
		check(t, err)
		check(t, exec.CommandContext(t.Context(), "nsenter", "-t", fmt.Sprint(m.pid), "-a", "kill", "-9", strings.TrimSpace(string(pid))).Run())
		waitFor(t, "the unit has failed", func() bool { return show(t, "ActiveState", "restarts") == "failed" })
		expect(t, x.Probe(t.Context(), r), executor.Stopped, "it has failed (signal)")
		if err := x.Restart(t.Context(), r, ""); err != nil {
			t.Error(err)
		}
		expect(t, x.Probe(t.Context(), r), executor.Running, "")
		expect(t, x.Stop(t.Context(), r), executor.Stopped, "stopped in")
		if now := show(t, "Restart", "restarts"); now != "always" {
			t.Error("after the stop Restart is ", now)
		}
	})
	t.Run("it stops while the cluster's services are being stopped", func(t *testing.T) {
		// As at a shutdown, the services' stop waits for ours, and systemd orders the unit's stop after them.
		services := m.unit(t, "holdfast-services", "Type=oneshot\nRemainAfterExit=yes\nExecStart=/bin/true\n"+
			"ExecStop=/bin/sh -c 'while [ ! -e /run/stopped ]; do sleep 0.05; done'\nTimeoutStopSec=60s", "")
		expect(t, x.Start(t.Context(), services), executor.Running, "")
		r := m.daemon(t, "ordered", "")
		r.App.StopTimeout = 20 * time.Second
		expect(t, x.Start(t.Context(), r), executor.Running, "")
		if out, err := exec.CommandContext(t.Context(), m.systemctl, "--no-block", "stop", "holdfast-services", "ordered").CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		expect(t, x.Stop(t.Context(), r), executor.Stopped, "stopped in")
		if now := show(t, "ActiveState", "holdfast-services"); now != "deactivating" {
			t.Error("the services, whose stop the unit's did not wait for, are ", now)
		}
		check(t, os.WriteFile(m.root("/run/stopped"), nil, 0o600))
	})
	t.Run("what a unit leaves behind is seen", func(t *testing.T) {
		r := m.unit(t, "leaves", "Type=exec\nKillMode=process\n"+
			"ExecStart=/bin/sh -c 'setsid sleep 1000 & : >/run/forked; exec sleep 1000'", "")
		expect(t, x.Start(t.Context(), r), executor.Running, "")
		waitFor(t, "both processes run", func() bool {
			_, err := os.Stat(m.root("/run/forked"))
			return err == nil
		})
		res := x.Stop(t.Context(), r)
		expect(t, res, executor.Degraded, "processes are running in")
		if res.Err == nil {
			t.Error("no error")
		}
	})
	t.Run("a unit that cannot start", func(t *testing.T) {
		r := m.unit(t, "fails", "Type=oneshot\nExecStart=/bin/false", "")
		res := x.Start(t.Context(), r)
		expect(t, res, executor.Stopped, "it has failed (exit-code)")
		if res.Err == nil {
			t.Error("no error")
		}
		expect(t, x.Stop(t.Context(), r), executor.Stopped, "")
	})
	t.Run("a unit that ends at once", func(t *testing.T) {
		r := m.unit(t, "ends", "Type=oneshot\nExecStart=/bin/true", "")
		res := x.Start(t.Context(), r)
		expect(t, res, executor.Stopped, "")
		if res.Err == nil || !strings.Contains(res.Err.Error(), "ended with 0, but") {
			t.Error(res.Err)
		}
	})
	t.Run("refused", func(t *testing.T) {
		masked := m.daemon(t, "masked", "")
		check(t, os.Remove(m.root("/etc/systemd/system/masked.service")))
		check(t, os.Symlink("/dev/null", m.root("/etc/systemd/system/masked.service")))
		broken := m.unit(t, "broken", "Type=simple", "")
		for _, c := range []struct {
			r    executor.Resource
			says string
		}{{masked, "is masked"}, {broken, "cannot load the unit broken.service (bad-setting)"}} {
			if err := x.Validate(t.Context(), c.r); err == nil || !strings.Contains(err.Error(), c.says) {
				t.Errorf("%v, wanted %q", err, c.says)
			}
			if res := x.Start(t.Context(), c.r); res.Err == nil || res.Status == executor.Running {
				t.Errorf("start of %s: %+v", c.r.Name, res)
			}
		}
	})
	t.Run("times are the unit's own", func(t *testing.T) {
		// The limit applies to each command, so the start takes longer than the limit and the slack together.
		r := m.daemon(t, "timed", "TimeoutStartSec=2s"+strings.Repeat("\nExecStartPre=/bin/sleep 0.5", 15))
		if res := x.Start(t.Context(), r); res.Err != nil {
			t.Error("a start that systemd allows: ", res.Err)
		}
		r = m.daemon(t, "endless", "TimeoutStartSec=infinity\nExecStartPre=/bin/sleep 1000")
		if d := x.Limit(t.Context(), r, executor.OpStart); d < 24*time.Hour {
			t.Error("the limit of an endless start: ", d)
		}
		r.App.StartTimeout = 100 * time.Millisecond
		if res := x.Start(t.Context(), r); res.Err == nil {
			t.Error("the definition's timeout does not count")
		}
	})
}

func waitFor(t *testing.T, what string, is func() bool) {
	t.Helper()
	for deadline := time.Now().Add(20 * time.Second); !is(); <-time.After(20 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatal("never: ", what)
		}
	}
}
