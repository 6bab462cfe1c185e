//go:build linux

package e2e

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	hardware "github.com/holdfast-ha/holdfast/test/machines"
)

// A machine wraps a machine of package machines with methods that fail the test. Holdfast is not installed on it.
type machine struct {
	hw    *hardware.Machine
	t     testing.TB
	name  string
	index int
	dir   string          // on the host; the machine's root is below it
	hub   int             // the process whose network namespace has the bridge
	gone  <-chan struct{} // closed when its latest boot has ended
}

const sharedDir = hardware.SharedDir

// machines creates n machines and boots them.
func machines(t *testing.T, n int) []*machine {
	t.Helper()
	_, all := bootRoom(t, hardware.Options{Machines: n})
	return all
}

// bootRoom creates machines in the subnet that the documentation uses, and boots them.
func bootRoom(t testing.TB, o hardware.Options) (*hardware.Room, []*machine) {
	t.Helper()
	if err := hardware.Unavailable(); err != nil {
		t.Skip(err)
	}
	o.Subnet = "10.78.1"
	room, err := hardware.New(o)
	check(t, err)
	t.Cleanup(func() {
		if err := room.Close(); err != nil {
			t.Errorf("remove the machines: %v", err)
		}
	})
	if room.Machines[0].StateType != "xfs" {
		t.Log("left out: a state directory on XFS: there is no mkfs.xfs")
	}
	must(t, "cp", filepath.Join(*binDir, "cllab"), room.Shared) // its application answers a client
	var all []*machine
	for _, hw := range room.Machines {
		all = append(all, &machine{hw: hw, t: t, name: hw.Name, index: hw.Index, dir: hw.Dir, hub: room.Hub()})
	}
	together(all, (*machine).boot)
	return room, all
}

// together runs a function on several machines concurrently.
func together(all []*machine, do func(*machine)) {
	var wg sync.WaitGroup
	for _, m := range all {
		wg.Go(func() { do(m) })
	}
	wg.Wait()
	if len(all) > 0 && all[0].t.Failed() {
		all[0].t.FailNow() // FailNow in another goroutine stops only that goroutine
	}
}

// inMemory returns a temporary directory on tmpfs.
func inMemory(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	must(t, "mount", "-t", "tmpfs", "-o", "mode=0755", "tmpfs", dir)
	t.Cleanup(func() {
		if out, err := exec.Command("umount", "-l", dir).CombinedOutput(); err != nil { // the test's own context has ended
			t.Errorf("umount: %v: %s", err, out)
		}
	})
	return dir
}

func must(t testing.TB, name string, args ...string) string {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), name, args...).CombinedOutput()
	if err != nil && t.Context().Err() == nil {
		t.Fatalf("%s %s: %v: %s", name, strings.Join(args, " "), err, out)
	}
	return string(out)
}

// boot switches the machine on, and waits until its systemd has finished starting and its network is up.
func (m *machine) boot() {
	m.t.Helper()
	m.start()
	m.await("systemd is up", func() string {
		ctx, cancel := context.WithTimeout(m.t.Context(), patience)
		defer cancel()
		if err := m.hw.Booted(ctx); err != nil {
			return err.Error()
		}
		return ""
	})
}

// start switches the machine on.
func (m *machine) start() {
	m.t.Helper()
	check(m.t, m.hw.Start())
	m.gone = m.hw.Gone()
}

func (m *machine) address() string { return m.hw.Address() }
func (m *machine) off()            { m.hw.Off() }
func (m *machine) disarm()         { m.hw.Disarm() }
func (m *machine) wasReset() int   { return m.hw.Resets() }

// useNetworkd lets systemd-networkd configure the machine's network from its next boot on.
func (m *machine) useNetworkd() {
	m.t.Helper()
	m.write("/etc/systemd/network/10-eth0.network", "[Match]\nName=eth0\n[Network]\nAddress="+m.address()+"/24\nLinkLocalAddressing=no\nIPv6AcceptRA=no\n")
	m.must("systemctl", "enable", "systemd-networkd")
	m.hw.Networkd = true
}

// errReset means that a machine did not complete its shutdown.
var errReset = errors.New("the machine was reset during its shutdown")

// down runs `systemctl poweroff` or `systemctl reboot` as a user would, and waits until the machine is off. It does not
// boot it again.
func (m *machine) down(how string) error {
	m.t.Helper()
	if out, err := m.try("systemctl", "--no-block", how); err != nil {
		return fmt.Errorf("systemctl %s: %w: %s", how, err, out)
	}
	select {
	case <-m.gone:
	case <-time.After(patience):
		jobs, _ := m.try("systemctl", "--no-pager", "list-jobs")
		return fmt.Errorf("%s is still there %v after systemctl %s: %s\n%s", m.name, patience, how, jobs, m.journal())
	}
	m.disarm()
	want := map[string]syscall.Signal{"reboot": syscall.SIGHUP, "poweroff": syscall.SIGINT}[how]
	if got := m.hw.Ended(); got != want {
		return fmt.Errorf("%s: %w (%v)", m.name, errReset, got)
	}
	return nil
}

// try runs a command on the machine, as a logged-in user.
func (m *machine) try(args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(m.t.Context(), patience)
	defer cancel()
	return m.hw.Run(ctx, args...)
}

func (m *machine) must(args ...string) string {
	m.t.Helper()
	out, err := m.try(args...)
	if err != nil {
		m.t.Fatalf("%s: %s: %v: %s\n%s", m.name, strings.Join(args, " "), err, out, m.journal())
	}
	return out
}

// journal returns the last log lines of Holdfast's units, whether the machine is on or off.
func (m *machine) journal() string { return m.hw.Journal("-n", "60", "-u", "holdfast*") }

func (m *machine) await(what string, missing func() string) {
	m.t.Helper()
	w := world{t: m.t}
	if lacks := w.waitFor(patience, missing); lacks != "" {
		problems, _ := m.try("clmgr", "check", "-v")
		m.t.Fatalf("%s: wait until %s: after %v: %s\n%s\n%s", m.name, what, patience, lacks, m.journal(), problems)
	}
}

// write creates a file on the machine.
func (m *machine) write(path, text string) {
	m.t.Helper()
	check(m.t, os.WriteFile(filepath.Join(m.dir, "outside", "file"), []byte(text), 0o644))
	m.must("install", "-D", "-m", "755", "/mnt/outside/file", path)
}
