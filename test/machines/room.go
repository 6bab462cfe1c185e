//go:build linux

package machines

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// SharedDir is where the machines see Room.Shared, as they would through NFS or a cluster file system, including locks.
const SharedDir = "/mnt/shared"

// Options describe a Room.
type Options struct {
	Machines int
	Subnet   string // the first three octets of the addresses. Machine N has .N, the client .254
	// Isolated machines have their own /dev and /root, cannot change the host's kernel settings, and start none of its services.
	Isolated bool
	// Disks are the shared disks of isolated machines, with their sizes in bytes. See DiskPath.
	Disks map[string]int64
}

// A Room is a set of machines with their switch and their disks. Rooms share nothing, so they may use the same subnet.
type Room struct {
	Machines []*Machine
	Shared   string // the directory that the machines see as SharedDir
	Layer    string // files put here before the first boot appear in every machine's root file system

	options Options
	dir     string
	hub     *exec.Cmd
	undo    []func() error
}

// Unavailable returns the reason why this host cannot run machines, or nil if it can.
func Unavailable() error {
	if os.Getuid() != 0 {
		return errors.New("machines with a systemd of their own need root")
	}
	if _, err := os.Stat("/lib/systemd/systemd"); err != nil {
		return fmt.Errorf("systemd is not installed: %w", err)
	}
	return nil
}

// New creates a room. Its machines are off.
func New(o Options) (*Room, error) {
	r := &Room{options: o}
	for _, step := range []func() error{r.makeDirectory, r.makeSwitch, r.makeDisks, r.makeMachines} {
		if err := step(); err != nil {
			return nil, errors.Join(err, r.Close())
		}
	}
	return r, nil
}

// Close switches the machines off and removes everything.
func (r *Room) Close() error {
	var errs []error
	for _, undo := range slices.Backward(r.undo) {
		errs = append(errs, undo())
	}
	r.undo = nil
	return errors.Join(errs...)
}

func (r *Room) onClose(undo func() error) { r.undo = append(r.undo, undo) }

// makeDirectory puts the room in memory, because overlayfs needs its other layers outside the root file system.
func (r *Room) makeDirectory() error {
	dir, err := os.MkdirTemp("", "machines")
	if err != nil {
		return err
	}
	r.onClose(func() error { return os.Remove(dir) })
	if err := run("mount", "-t", "tmpfs", "-o", "mode=0755", "tmpfs", dir); err != nil {
		return err
	}
	r.onClose(func() error { return run("umount", "-l", dir) })
	r.dir, r.Shared, r.Layer = dir, filepath.Join(dir, "shared"), filepath.Join(dir, "layer")
	return run("install", "-d", "-m", "755", r.Shared, r.Layer)
}

func (r *Room) makeSwitch() error {
	r.hub = exec.Command("/bin/sleep", "infinity")
	r.hub.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET, Setsid: true}
	if err := StartChild(r.hub); err != nil {
		return err
	}
	r.onClose(func() error {
		err := r.hub.Process.Kill()
		_ = r.hub.Wait() // it was killed
		return err
	})
	// Without arp_ignore the client would answer a machine whose port is silent.
	err := run("nsenter", "-t", strconv.Itoa(r.Hub()), "-n", "sh", "-c", "echo 1 >/proc/sys/net/ipv4/conf/all/arp_ignore")
	if err != nil {
		return err
	}
	return ip(r.Hub(), "link set lo up", "link add br0 address 02:00:00:00:00:fe type bridge forward_delay 0",
		"address add "+r.options.Subnet+".254/24 dev br0", "link set br0 up")
}

func (r *Room) makeDisks() error {
	for name, size := range r.options.Disks {
		if err := makeImage(r.Image(name), size); err != nil {
			return err
		}
	}
	return nil
}

func (r *Room) makeMachines() error {
	for i := range r.options.Machines {
		m, err := r.newMachine(i + 1)
		if err != nil {
			return err
		}
		r.Machines = append(r.Machines, m)
	}
	return nil
}

// Hub returns a process in the network namespace of the switch and the client.
func (r *Room) Hub() int { return r.hub.Process.Pid }

// Dial connects the client to ADDRESS:PORT in the machines' network.
func (r *Room) Dial(address string, timeout time.Duration) (net.Conn, error) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	home, err := os.Open("/proc/thread-self/ns/net")
	if err != nil {
		return nil, err
	}
	defer home.Close()
	hub, err := os.Open(fmt.Sprintf("/proc/%d/ns/net", r.Hub()))
	if err != nil {
		return nil, err
	}
	defer hub.Close()
	if err := unix.Setns(int(hub.Fd()), unix.CLONE_NEWNET); err != nil {
		return nil, err
	}
	defer func() {
		if err := unix.Setns(int(home.Fd()), unix.CLONE_NEWNET); err != nil {
			panic(err)
		}
	}()
	return net.DialTimeout("tcp4", address, timeout)
}

// ip runs commands of ip(8) in the network namespace of a process.
func ip(pid int, commands ...string) error {
	cmd := exec.Command("nsenter", "-t", strconv.Itoa(pid), "-n", "ip", "-batch", "-")
	cmd.Stdin = strings.NewReader(strings.Join(commands, "\n") + "\n")
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("ip %q: %w: %s", commands, err, out)
	}
	return nil
}

func run(name string, args ...string) error {
	if out, err := exec.Command(name, args...).CombinedOutput(); err != nil {
		return fmt.Errorf("%s %s: %w: %s", name, strings.Join(args, " "), err, out)
	}
	return nil
}
