package main

import (
	"errors"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/fencing/deadman"
	"github.com/holdfast-ha/holdfast/pkg/fencing/deadman/keeper"
	"github.com/holdfast-ha/holdfast/pkg/fencing/deadman/wire"
	"github.com/holdfast-ha/holdfast/pkg/fencing/watchdog"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// killAll is killall -9 cldeadman: the deadman and the holder of its descriptor die at once, and the last copy closes.
func (n *node) killAll(all ...*process) {
	n.t.Helper()
	for _, p := range all {
		if err := p.Process.Kill(); err != nil {
			n.t.Fatal(err)
		}
	}
	for _, p := range all {
		<-p.done
	}
}

// Both processes die on a node that is cut off, which pets once more. The new deadman finds a running device that
// nobody holds, and must reset the node when its lease expires, as the old one would have.
func TestA2BothHoldersDieUnderALease(t *testing.T) {
	t.Parallel()
	steady(t, checkA2BothHoldersDieUnderALease)
}

func checkA2BothHoldersDieUnderALease(t testing.TB) {
	n := newNode(t)
	h := n.hold()
	d := n.start(program)
	hard := timings(t).Hard
	granted := n.armed(n.connect(lease.ModeReset)).stop()
	until(granted.Add(hard * 3 / 4))
	n.killAll(h, d)
	n.start(program)
	end, how := n.end()
	t.Logf("the node ended by its %s %v after t_req", how, end.Sub(granted))
	if how != "reset" || end.Sub(granted) > hard+lateness {
		t.Errorf("the node ended by its %s %v after t_req: the new deadman should have reset it after %v", how, end.Sub(granted), hard)
	}
}

// Both processes die on a node that still gets grants: the new deadman opens the device with its first grant, and the
// node survives.
func TestA2HealthyNodeSurvivesLossOfBothHolders(t *testing.T) {
	t.Parallel()
	steady(t, checkA2BothHoldersDieOfAHealthyNode)
}

func checkA2BothHoldersDieOfAHealthyNode(t testing.TB) {
	n := newNode(t)
	h := n.hold()
	d := n.start(program)
	l := n.armed(n.connect(lease.ModeReset))
	n.killAll(h, d)
	l.stop()
	dead := deadman.BootClock{}.Now()
	d = n.start(program)
	c := n.connect(lease.ModeReset)
	if i := c.Info(); !i.Armed || !i.TakenOver || i.Class != lease.Independent || i.Device != 2*time.Second {
		t.Errorf("the successor describes itself as %+v", i)
	}
	r := <-c.Requests()
	if opens, _ := n.dog.count(); opens != 1 || n.dog.lastPet() > dead.Add(lateness) {
		t.Error("the successor has opened the device before any grant")
	}
	if err := c.Grant(r.Nonce, "leader", deadman.BootClock{}.Now(), 0); err != nil {
		t.Fatal(err)
	}
	l = newLeader(c)
	l.awaitGrants(n, 15) // longer than W
	if i := c.Info(); !i.Held || i.Watchdog != i.Device {
		t.Errorf("nobody else holds the descriptor: %+v", i)
	}
	n.alive()
	if err := c.Disarm(t.Context()); err != nil {
		t.Fatal(err)
	}
	l.stop()
	<-n.dog.ended // the first opening
	n.stopsCleanly(d)
	if _, err := os.Stat(n.socket + ".left"); err == nil {
		t.Error("after a clean stop there is still a record of the deadman")
	}
}

// A node that holds nothing is not reset because its deadman was killed.
func TestA2IdleNodeSurvivesLossOfBothHolders(t *testing.T) {
	t.Parallel()
	steady(t, checkA2BothHoldersDieOfAnIdleNode)
}

func checkA2BothHoldersDieOfAnIdleNode(t testing.TB) {
	n := newNode(t)
	h := n.hold()
	d := n.start(program)
	n.connect(lease.ModeReset)
	n.killAll(h, d)
	n.start(program)
	if i := n.connect(lease.ModeReset).Info(); i.Armed || i.TakenOver {
		t.Errorf("the successor describes itself as %+v", i)
	}
	sleep(timings(t).Watchdog + lateness)
	n.alive()
}

// A record returns the state left by a deadman of this boot. An invalid record is ignored.
func TestRecord(t *testing.T) {
	path := t.TempDir() + "/left"
	if f, err := readRecord(path, "boot"); f != nil || err != nil {
		t.Errorf("without a file: %+v, %v", f, err)
	}
	r, err := newRecord(path, "boot", "lab /a b")
	if err != nil {
		t.Fatal(err)
	}
	want := former{label: "lab /a b"}
	want.left.Armed, want.left.Holding, want.left.Since, want.left.Settings = true, true, 77, wire.Settings{Hard: time.Second, Watchdog: 2 * time.Second}
	want.left.Watchdog, want.left.Shortest = 2*time.Second, time.Second
	want.state = wire.State{Independent: true, Armed: true, Watchdog: 2 * time.Second}
	r.write(want.left, want.state)
	if f, err := readRecord(path, "boot"); err != nil || f == nil || *f != want {
		t.Errorf("read %+v, %v; written was %+v", f, err, want)
	}
	if f, err := readRecord(path, "another boot"); f != nil || err != nil {
		t.Errorf("of another boot: %+v, %v", f, err)
	}
	for _, junk := range []string{"", "junk", string(make([]byte, recordSize)), "boot\nx\n" + string(make([]byte, recordSize-7))} {
		if err := os.WriteFile(path, []byte(junk), 0o600); err != nil {
			t.Fatal(err)
		}
		if f, err := readRecord(path, "boot"); f != nil || err != nil {
			t.Errorf("%.10q: %+v, %v", junk, f, err)
		}
	}
}

// The process leaves the CPU cgroup and no other.
func TestLeaveCPUGroup(t *testing.T) {
	dir := t.TempDir()
	mounts := ""
	for _, m := range []struct{ name, line string }{{"cpu", "cgroup rw,cpu,cpuacct"}, {"memory", "cgroup rw,memory"}, {"cpuset", "cgroup rw,cpuset"}} {
		if err := os.Mkdir(dir+"/"+m.name, 0o700); err != nil {
			t.Fatal(err)
		}
		mounts += "cgroup " + dir + "/" + m.name + " " + m.line + " 0 0\n"
	}
	if err := os.WriteFile(dir+"/mounts", []byte(mounts), 0o600); err != nil {
		t.Fatal(err)
	}
	if !leaveCPUGroup(dir + "/mounts") {
		t.Error("it has left nothing")
	}
	if left, _ := filepath.Glob(dir + "/*/cgroup.procs"); len(left) != 1 || left[0] != dir+"/cpu/cgroup.procs" {
		t.Errorf("it has left %v", left)
	}
}

// stuck stands in for a watchdog whose driver is loaded with nowayout, and takes at most two minutes.
type stuck struct {
	watchdog.Device
	timeout time.Duration
}

func (s *stuck) Facts() watchdog.Facts { return watchdog.Facts{Name: "stand-in", NoWayOut: true} }
func (s *stuck) SetTimeout(d time.Duration) (time.Duration, error) {
	if d > 2*time.Minute {
		return 0, os.ErrInvalid
	}
	s.timeout = d
	return d, nil
}
func (s *stuck) Timeout() (time.Duration, error) { return s.timeout, nil }
func (s *stuck) Descriptor() int                 { return -1 }

// A clean stop with nowayout finishes at once. If no process can be left behind to pet, the device is set to its
// longest timeout.
func TestB5CleanStopWithNowayout(t *testing.T) {
	s := &stuck{timeout: 5 * time.Second}
	d := &daemon{a: &acquired{}, dev: s, k: disarmedKeeper()}
	if stopped, err := d.stop(); !stopped || err != nil || s.timeout != 2*time.Minute {
		t.Errorf("stopped %t, %v, and the device has %v", stopped, err, s.timeout)
	}
}

// The process that pets in the absence of a deadman keeps doing so until the next deadman starts.
func TestB5RestProcessPetsUntilNextDeadman(t *testing.T) {
	t.Parallel()
	steady(t, checkB5RestUntilTheNextDeadman)
}

func checkB5RestUntilTheNextDeadman(t testing.TB) {
	n := newNode(t)
	conn, err := net.Dial("unix", n.dog.path)
	if err != nil {
		t.Fatal(err)
	}
	device, err := conn.(*net.UnixConn).File()
	conn.Close()
	if err != nil {
		t.Fatal(err)
	}
	p := &process{Cmd: exec.Command(program), done: make(chan struct{})}
	p.Args = []string{"cldeadman", "rest", "--backend", "lab", "--device", n.dog.path}
	p.ExtraFiles = []*os.File{device}
	err = p.Start()
	device.Close()
	if err != nil {
		t.Fatal(err)
	}
	go func() {
		_ = p.Wait()
		close(p.done)
	}()
	t.Cleanup(func() {
		_ = p.Process.Kill()
		<-p.done
	})
	if err := errors.Join(os.MkdirAll(filepath.Dir(n.socket), 0o700), os.WriteFile(n.socket+".rest", []byte(strconv.Itoa(p.Process.Pid)), 0o600)); err != nil {
		t.Fatal(err)
	}
	sleep(3 * time.Second) // the device had 2 s
	n.alive()
	n.start(program)
	if i := n.connect(lease.ModeReset).Info(); i.Armed || i.Device != 2*time.Second {
		t.Errorf("the next deadman describes itself as %+v", i)
	}
	<-p.done
	sleep(timings(t).Watchdog + lateness)
	n.alive()
}

func disarmedKeeper() *keeper.Keeper {
	return keeper.New(keeper.Options{Class: lease.Independent, Watchdog: 5 * time.Second, NoWayOut: true}, now())
}
