// Watchdog is the first process of a machine that has only a kernel, a watchdog device and the deadman. It shows what
// happens to the machine when the deadman dies. A kernel argument selects the scenario.
//
// It prints how long the machine has been running since the newest grant was requested. The process that started the
// machine sees when it stops.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/fencing/deadman"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

const (
	socket = "/run/deadman.sock"
	holder = "/run/holder.sock"
)

func main() {
	fmt.Println("HF begins")
	if err := run(); err != nil {
		fmt.Println("HF FAILED:", err)
	}
	fmt.Println("HF ends")
	_ = unix.Reboot(unix.LINUX_REBOOT_CMD_POWER_OFF)
	select {}
}

func run() error {
	for _, m := range [][2]string{{"proc", "/proc"}, {"sysfs", "/sys"}, {"devtmpfs", "/dev"}, {"tmpfs", "/run"}} {
		_ = os.MkdirAll(m[1], 0o755)
		if err := unix.Mount(m[0], m[1], m[0], 0, ""); err != nil && !errors.Is(err, unix.EBUSY) {
			return fmt.Errorf("mount %s: %w", m[1], err)
		}
	}
	args := map[string]string{}
	line, err := os.ReadFile("/proc/cmdline")
	if err != nil {
		return err
	}
	for f := range strings.FieldsSeq(string(line)) {
		k, v, _ := strings.Cut(f, "=")
		args[k] = v
	}
	if err := load(args["hf.options"]); err != nil {
		return err
	}
	dogs, _ := filepath.Glob("/sys/class/watchdog/*/identity")
	for _, d := range dogs {
		id, _ := os.ReadFile(d)
		fmt.Printf("HF device %s: %s", filepath.Base(filepath.Dir(d)), id)
	}
	switch args["hf.scene"] {
	case "cut":
		return cut()
	case "heard":
		return heard()
	case "device":
		return device()
	case "late":
		return late()
	case "stop":
		return stop()
	}
	return fmt.Errorf("there is no scene %q", args["hf.scene"])
}

// load loads the modules in the machine's root directory, in name order.
func load(options string) error {
	files, _ := filepath.Glob("/modules/*.ko")
	for i, name := range files {
		f, err := os.Open(name)
		if err != nil {
			return err
		}
		o := ""
		if i == len(files)-1 {
			o = options
		}
		err = unix.FinitModule(int(f.Fd()), o, 0)
		f.Close()
		if err != nil && !errors.Is(err, unix.EEXIST) {
			return fmt.Errorf("load %s: %w", name, err)
		}
	}
	time.Sleep(time.Second)
	return nil
}

func start() *exec.Cmd {
	c := exec.Command("/cldeadman", "--socket", socket, "--holder-socket", holder)
	c.Stdout, c.Stderr = os.Stdout, os.Stdout
	if err := c.Start(); err != nil {
		fmt.Println("HF cannot start the deadman:", err)
	}
	return c
}

// An agent connects, and delivers grants as long as the cluster can hear it.
type agent struct {
	c       *deadman.Client
	granted atomic.Int64
	heard   atomic.Bool
	delay   atomic.Int64 // of each grant
}

func connect() (*agent, error) {
	p, err := lease.Profile("default")
	if err != nil {
		return nil, err
	}
	return connectWith(p)
}

func connectWith(p lease.Params) (a *agent, err error) {
	a = &agent{}
	for range 300 {
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		a.c, err = deadman.Connect(ctx, socket, deadman.Settings{Params: p, Mode: lease.ModeReset})
		cancel()
		if err == nil {
			break
		}
		time.Sleep(100 * time.Millisecond)
	}
	if err != nil {
		return nil, err
	}
	i := a.c.Info()
	fmt.Printf("HF connected: class %s, armed %t, device %v, counted %v, held %t\n", i.Class, i.Armed, i.Device, i.Watchdog, i.Held)
	for _, w := range i.Warnings {
		fmt.Println("HF warning:", w)
	}
	a.heard.Store(true)
	go func() {
		for {
			select {
			case <-a.c.Done():
				return
			case r := <-a.c.Requests():
				time.AfterFunc(time.Duration(a.delay.Load()), func() {
					if a.heard.Load() && a.c.Grant(r.Nonce, "leader", deadman.BootClock{}.Now(), 0) == nil {
						a.granted.Store(int64(r.At))
					}
				})
			}
		}
	}()
	return a, nil
}

func (a *agent) arm() error {
	if err := a.c.Arm(context.Background()); err != nil {
		return err
	}
	return a.c.HoldsSomething(true)
}

// killAll kills all processes called cldeadman, and waits for the one that is our child.
func killAll(c *exec.Cmd) {
	names, _ := filepath.Glob("/proc/[0-9]*/comm")
	n := 0
	for _, name := range names {
		if b, _ := os.ReadFile(name); strings.TrimSpace(string(b)) == "cldeadman" {
			if pid, err := strconv.Atoi(strings.Split(name, "/")[2]); err == nil {
				_ = syscall.Kill(pid, syscall.SIGKILL)
				n++
			}
		}
	}
	_ = c.Wait()
	fmt.Println("HF killed", n)
}

func live(since lease.Instant, limit time.Duration) {
	for {
		lived := deadman.BootClock{}.Now().Sub(since)
		fmt.Printf("HF alive %.2f\n", lived.Seconds())
		if lived > limit {
			return
		}
		time.Sleep(50 * time.Millisecond)
	}
}

// cut kills both processes 3.5 s after the newest grant, and starts a new deadman. The machine must be reset at L_hard,
// 4.6 s.
func cut() error {
	d := start()
	a, err := connect()
	if err == nil {
		err = a.arm()
	}
	if err != nil {
		return err
	}
	time.Sleep(3 * time.Second)
	a.heard.Store(false)
	time.Sleep(200 * time.Millisecond)
	at := lease.Instant(a.granted.Load())
	time.Sleep(at.Add(3500 * time.Millisecond).Sub(deadman.BootClock{}.Now()))
	killAll(d)
	start()
	live(at, 20*time.Second)
	return nil
}

// heard kills both processes while grants continue. The machine keeps running.
func heard() error {
	d := start()
	a, err := connect()
	if err == nil {
		err = a.arm()
	}
	if err != nil {
		return err
	}
	time.Sleep(2 * time.Second)
	killAll(d)
	at := deadman.BootClock{}.Now()
	start()
	if a, err = connect(); err != nil {
		return err
	}
	live(at, 12*time.Second)
	fmt.Println("HF lived on, held:", a.c.Info().Held, "pets:", a.c.Status().Pets)
	return nil
}

// device stops the deadman of an idle machine, to measure the device alone.
func device() error {
	d := start()
	if _, err := connect(); err != nil {
		return err
	}
	time.Sleep(2 * time.Second)
	_ = d.Process.Signal(syscall.SIGSTOP)
	live(deadman.BootClock{}.Now(), 20*time.Second)
	return nil
}

// late delays all grants for longer than a lease lasts, and then stops the deadman. The device must fire as early after
// the newest request as if its grant had come at once.
func late() error {
	d := start()
	p, err := lease.Choice{Tolerance: 5 * time.Second}.Params()
	if err != nil {
		return err
	}
	a, err := connectWith(p)
	if err == nil {
		err = a.arm()
	}
	if err != nil {
		return err
	}
	time.Sleep(3 * time.Second)
	fmt.Println("HF delaying grants")
	a.delay.Store(int64(3 * time.Second))
	time.Sleep(2 * p.Hard)
	fmt.Println("HF lived on late grants")
	_ = d.Process.Signal(syscall.SIGSTOP)
	live(lease.Instant(a.granted.Load()), 20*time.Second)
	return nil
}

// stop cleanly stops the deadman of a device that cannot be stopped, and starts a new one a few seconds later.
func stop() error {
	d := start()
	a, err := connect()
	if err != nil {
		return err
	}
	a.c.Close()
	at := deadman.BootClock{}.Now()
	_ = d.Process.Signal(syscall.SIGTERM)
	err = d.Wait()
	fmt.Printf("HF stopped after %v: %v\n", deadman.BootClock{}.Now().Sub(at), err)
	_, err = os.OpenFile("/dev/watchdog", os.O_WRONLY, 0)
	fmt.Println("HF the device meanwhile:", err)
	live(at, 8*time.Second)
	start()
	if _, err = connect(); err != nil {
		return err
	}
	live(at, 20*time.Second)
	fmt.Println("HF lived on")
	return nil
}
