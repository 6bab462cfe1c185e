package main

import (
	"errors"
	"fmt"
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/fencing/deadman/fdstore"
	"github.com/holdfast-ha/holdfast/pkg/fencing/watchdog"
)

// Timeouts at startup. Once the loop runs, a holder gets far less time.
const (
	holderStart    = 3 * time.Second
	predecessorEnd = 10 * time.Second
)

// acquired is the device together with its second holder.
type acquired struct {
	device    watchdog.Device
	takenOver bool
	process   *fdstore.Process // nil if there is none
	systemd   *fdstore.Systemd
	pidfd     int
	held      bool
	heldError error
	former    *former // the previous deadman's record; nil if there is none
}

// acquire takes the device over from a predecessor if one left it to a holder, and opens it if not.
func acquire(o options) (*acquired, error) {
	a := &acquired{pidfd: ownPidFD()}
	err := endRest(o)
	if err != nil {
		return nil, err
	}
	if a.former, err = readRecord(o.record(), bootID()); err != nil {
		return nil, err
	}
	left, err := a.findHolder(o)
	if err != nil {
		return nil, err
	}
	if a.former != nil && a.former.label != o.label() {
		if left == nil && a.former.left.Armed {
			return nil, fmt.Errorf("the last deadman used %q instead of %q; that device resets this node when its timeout ends", a.former.label, o.label())
		}
		a.former = nil
	}
	if left != nil {
		if err := awaitPredecessor(left); err != nil {
			return nil, err
		}
		if left.Label != o.label() {
			return nil, fmt.Errorf("the last deadman left a descriptor of %q instead of %q, which is not taken over; that device "+
				"resets this node when its timeout ends", left.Label, o.label())
		}
		a.takenOver = true
		a.device, err = watchdog.Adopt(o.backend, o.device, left.Device)
	} else {
		err = a.open(o)
	}
	if err != nil {
		return nil, err
	}
	a.hold(o)
	return a, nil
}

// open opens the device. The previous deadman may have died together with the descriptor's second holder. That leaves
// the device running, and its record says whether groups may be running here. If so, the device is opened with the
// first pet, which needs a grant: a deadman that opened it now and petted freely would keep alive a node whose lease
// the others know has expired.
func (a *acquired) open(o options) (err error) {
	switch {
	case a.former == nil:
		a.device, err = watchdog.Open(o.backend, o.device)
	case a.former.left.Enforces() && (o.backend == watchdog.Kernel || o.backend == watchdog.Lab):
		a.takenOver, a.device = true, watchdog.NewLater(o.backend, o.device, a.former.state)
	default:
		a.takenOver = a.former.left.Armed
		a.device, err = watchdog.Reopen(o.backend, o.device)
	}
	return err
}

// findHolder connects to the holder process, starting one if nothing listens on its socket, or finds systemd's store.
func (a *acquired) findHolder(o options) (*fdstore.Copy, error) {
	systemd, left, err := fdstore.FromSystemd()
	if err != nil {
		return nil, fmt.Errorf("take descriptors from systemd: %w", err)
	}
	a.systemd = systemd
	if o.holder == "" || left != nil {
		return left, nil
	}
	process, left, err := fdstore.Connect(o.holder, holderStart)
	if err != nil {
		if err = spawnHolder(o.holder); err == nil {
			process, left, err = awaitHolder(o.holder)
		}
	}
	if err != nil {
		a.heldError = err
		return nil, nil
	}
	a.process = process
	return left, nil
}

// spawnHolder starts a holder process in a session of its own.
func spawnHolder(path string) error {
	self, err := os.Executable()
	if err != nil {
		return fmt.Errorf("find this program's file to start the descriptor holder: %w", err)
	}
	null, err := os.OpenFile(os.DevNull, os.O_RDWR, 0)
	if err != nil {
		return fmt.Errorf("start the descriptor holder: %w", err)
	}
	defer null.Close()
	_, err = syscall.ForkExec(self, []string{"cldeadman", "hold", "--socket", path}, &syscall.ProcAttr{
		Dir:   "/",
		Env:   []string{"GOMAXPROCS=1"},
		Files: []uintptr{null.Fd(), null.Fd(), null.Fd()}, // it outlives this process: it must not keep a caller's pipe open
		Sys:   &syscall.SysProcAttr{Setsid: true},
	})
	if err != nil {
		return fmt.Errorf("start the descriptor holder %s: %w", self, err)
	}
	return nil
}

func awaitHolder(path string) (*fdstore.Process, *fdstore.Copy, error) {
	for until := time.Now().Add(holderStart); ; {
		p, left, err := fdstore.Connect(path, holderStart)
		if err == nil || time.Now().After(until) {
			return p, left, err
		}
		time.Sleep(10 * time.Millisecond)
	}
}

// awaitPredecessor waits until the previous deadman has exited. While it exists, even stopped, it may still pet.
func awaitPredecessor(left *fdstore.Copy) error {
	if left.PidFD < 0 {
		return nil // systemd starts a service only after the previous main process has exited
	}
	defer unix.Close(left.PidFD)
	p := []unix.PollFd{{Fd: int32(left.PidFD), Events: unix.POLLIN}}
	for until := time.Now().Add(predecessorEnd); ; {
		n, err := unix.Poll(p, int(max(0, time.Until(until).Milliseconds())))
		switch {
		case errors.Is(err, unix.EINTR):
			continue
		case err != nil:
			return fmt.Errorf("wait for the last deadman to end: %w", err)
		case n == 0:
			return fmt.Errorf("the last deadman has not ended within %v (it may be stopped); its watchdog cannot be taken over before it ends", predecessorEnd)
		}
		return nil
	}
}

// hold gives the descriptor to its second holder.
func (a *acquired) hold(o options) {
	c := fdstore.Copy{Device: a.device.Descriptor(), PidFD: a.pidfd, Label: o.label()}
	switch {
	case c.Device < 0 || c.PidFD < 0:
		return
	case a.process != nil:
		a.heldError = a.process.Hold(c)
	case a.systemd != nil && a.systemd.Capable():
		a.heldError = a.systemd.Hold(c)
	default:
		return
	}
	a.held = a.heldError == nil
}

// canHold reports whether a second holder is available.
func (a *acquired) canHold() bool { return a.process != nil || a.systemd != nil && a.systemd.Capable() }

// release makes the second holder give its copy up.
func (a *acquired) release(o options) error {
	switch {
	case a.process != nil && a.held:
		return a.process.Drop()
	case a.systemd != nil && a.held:
		return a.systemd.Drop(o.label())
	}
	return nil
}
