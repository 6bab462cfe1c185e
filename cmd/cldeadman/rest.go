package main

import (
	"flag"
	"fmt"
	"os"
	"os/signal"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/fencing/watchdog"
)

// A watchdog whose driver is loaded with nowayout cannot be stopped. On a clean stop, the deadman hands it to a small
// process that pets it, so that neither a shutdown nor removing the package causes a reset. The node holds nothing at
// that point, and cannot, because there is no deadman to arm. The next deadman stops that process and opens the device.
//
// When that process is itself told to stop, at shutdown, it sets the device to the longest timeout it accepts.

const (
	restTimeout = time.Minute      // the device's timeout while it is merely petted
	restPets    = 10 * time.Second // between two pets
	restEnds    = 5 * time.Second  // how long the next deadman waits for it to exit
	restFD      = 3
)

// leaving lists the timeouts to try, longest first.
var leaving = [...]time.Duration{10 * time.Minute, 5 * time.Minute, 2 * time.Minute, time.Minute}

// leave sets the longest timeout that the device accepts, and returns it.
func leave(d watchdog.Device) time.Duration {
	for _, t := range leaving {
		if got, err := d.SetTimeout(t); err == nil {
			return got
		}
	}
	t, err := d.Timeout()
	if err != nil {
		return 0
	}
	return t
}

func (o options) rest() string { return o.socket + ".rest" }

// leaveToRest starts the process that pets from now on, or leaves the device alone if that fails.
func leaveToRest(o options, d watchdog.Device) {
	pid, err := startRest(o, d.Descriptor())
	if err == nil {
		err = os.WriteFile(o.rest(), []byte(strconv.Itoa(pid)), 0o600)
	}
	if err == nil {
		fmt.Fprintf(os.Stderr, "cldeadman: the watchdog %s cannot be stopped (nowayout), so that process %d keeps restarting its timer\n", d.Facts().Name, pid)
		return
	}
	fmt.Fprintf(os.Stderr, "cldeadman: the watchdog %s cannot be stopped (nowayout), and no process could be left to restart its timer (%v). It resets this machine in %v "+
		"unless you start the deadman again before\n", d.Facts().Name, err, leave(d))
}

func startRest(o options, device int) (int, error) {
	if device < 0 {
		return 0, os.ErrInvalid
	}
	self, err := os.Executable()
	if err != nil {
		return 0, err
	}
	null, err := os.OpenFile(os.DevNull, os.O_RDWR, 0)
	if err != nil {
		return 0, err
	}
	defer null.Close()
	return syscall.ForkExec(self, []string{"cldeadman", "rest", "--backend", o.backend, "--device", o.device}, &syscall.ProcAttr{
		Dir: "/", Env: []string{"GOMAXPROCS=1"}, Files: []uintptr{null.Fd(), null.Fd(), null.Fd(), uintptr(device)}, Sys: &syscall.SysProcAttr{Setsid: true},
	})
}

// rest runs the process that pets while there is no deadman.
func rest(args []string) error {
	f := flag.NewFlagSet("cldeadman rest", flag.ExitOnError)
	backend, path := f.String("backend", "", "of the deadman"), f.String("device", "", "of the deadman")
	_ = f.Parse(args) // exits on errors
	stop := make(chan os.Signal, 1)
	ignoreSignals()
	signal.Notify(stop, syscall.SIGTERM)
	d, err := watchdog.Adopt(*backend, *path, restFD)
	if err != nil {
		return err
	}
	_, _ = d.SetTimeout(restTimeout) // a device that refuses keeps its own timeout
	pause := restPets
	if t, err := d.Timeout(); err == nil {
		pause = min(pause, t/4)
	}
	tick := time.NewTicker(pause)
	defer tick.Stop()
	for {
		_ = d.Pet() // nothing can be done about a failure
		select {
		case <-tick.C:
		case <-stop:
			leave(d)
			return nil
		}
	}
}

// endRest stops the process that a deadman left behind to pet, so that the device can be opened.
func endRest(o options) error {
	b, err := os.ReadFile(o.rest())
	if err != nil {
		return nil // there is none
	}
	defer os.Remove(o.rest())
	pid, err := strconv.Atoi(strings.TrimSpace(string(b)))
	if err != nil || pid <= 1 {
		return nil
	}
	proc := "/proc/" + strconv.Itoa(pid)
	if line, err := os.ReadFile(proc + "/cmdline"); err != nil || !strings.HasPrefix(string(line), "cldeadman\x00rest\x00") {
		return nil
	}
	lives := func() bool { // its descriptors are closed when it is a zombie, not when its command line is gone
		stat, err := os.ReadFile(proc + "/stat")
		_, state, _ := strings.Cut(string(stat), ") ")
		return err == nil && !strings.HasPrefix(state, "Z")
	}
	if err := syscall.Kill(pid, syscall.SIGTERM); err != nil {
		return fmt.Errorf("end process %d, which restarts the watchdog's timer while no deadman runs: %w", pid, err)
	}
	for until := time.Now().Add(restEnds); lives(); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(until) {
			return fmt.Errorf("process %d, which restarts the watchdog's timer while no deadman runs, does not end", pid)
		}
	}
	return nil
}
