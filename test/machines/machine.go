//go:build linux

package machines

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"
)

//go:embed boot.sh
var bootScript string

// A Cable is the state of a machine's connection to the switch. It persists across boots.
type Cable string

// The values are arguments of "ip link set".
const (
	Connected Cable = "master br0 up"
	Silent    Cable = "nomaster up" // the switch drops all packets, and the link stays up
	Unplugged Cable = "master br0 down"
)

// A Machine is one machine of a Room.
type Machine struct {
	Name      string
	Index     int
	Dir       string // on the host. The machine sees Dir/outside as /mnt/outside; its changes to the root are in Dir/upper
	StateType string // the file system of its state directory
	Networkd  bool   // from the next boot on, the machine configures its address itself

	room     *Room
	state    string
	private  string // the disk of /var/lib/private
	devices  map[string]string
	watchdog labWatchdog

	mu     sync.Mutex
	life   *life
	cable  Cable
	boots  int
	resets int
}

// A life lasts from one boot until the machine's first process exits.
type life struct {
	cmd    *exec.Cmd
	port   string // on the switch
	gone   chan struct{}
	killed bool
}

func (l *life) runs() bool {
	if l == nil || l.killed {
		return false
	}
	select {
	case <-l.gone:
		return false
	default:
		return true
	}
}

func (r *Room) newMachine(index int) (*Machine, error) {
	name := fmt.Sprintf("node%d", index)
	m := &Machine{Name: name, Index: index, Dir: filepath.Join(r.dir, name), room: r, devices: map[string]string{}, cable: Connected}
	m.watchdog.reset, m.watchdog.timeout = m.reset, time.Minute
	if err := run("install", "-d", "-m", "755", m.Dir+"/upper", m.Dir+"/work", m.Dir+"/root", m.Dir+"/outside"); err != nil {
		return nil, err
	}
	if err := os.Symlink(r.Shared, filepath.Join(m.Dir, "shared")); err != nil {
		return nil, err
	}
	if err := m.attachDisks(); err != nil {
		return nil, err
	}
	l, err := net.Listen("unix", filepath.Join(m.Dir, "outside", "watchdog"))
	if err != nil {
		return nil, err
	}
	go m.watchdog.serve(l)
	r.onClose(func() error {
		m.Off()
		m.Disarm()
		const removeCgroup = `mount -t cgroup2 cgroup2 "$1" && { [ ! -d "$1/$2" ] || find "$1/$2" -depth -type d -exec rmdir {} +; }`
		return errors.Join(l.Close(), run("unshare", "-m", "/bin/sh", "-c", removeCgroup, "sh", m.Dir+"/root", m.cgroup()))
	})
	return m, nil
}

func (m *Machine) cgroup() string { return fmt.Sprintf("holdfast-test-%d-%s", m.room.Hub(), m.Name) }

// Address returns the machine's own address.
func (m *Machine) Address() string { return fmt.Sprintf("%s.%d", m.room.options.Subnet, m.Index) }

// Start switches the machine on. It does not wait for the boot; see Booted.
func (m *Machine) Start() error {
	m.Disarm()
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.life.runs() {
		return fmt.Errorf("%s is on already", m.Name)
	}
	if m.life != nil {
		_ = ip(m.room.Hub(), "link delete "+m.life.port) // the kernel removes it too, but only later
	}
	console, err := os.OpenFile(filepath.Join(m.Dir, "console"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer console.Close()
	cmd := m.firstProcess()
	cmd.Stdout, cmd.Stderr = console, console
	networkReady, err := cmd.StdinPipe()
	if err != nil {
		return err
	}
	defer networkReady.Close()
	if err := StartChild(cmd); err != nil {
		return err
	}
	m.boots++
	l := &life{cmd: cmd, port: fmt.Sprintf("m%d-%d", m.Index, m.boots), gone: make(chan struct{})}
	m.life = l
	go func() { _ = cmd.Wait(); close(l.gone) }()
	err = ip(m.room.Hub(), fmt.Sprintf("link add %s type veth peer name eth0 address 02:00:00:00:00:%02x netns %d", l.port, m.Index, cmd.Process.Pid),
		fmt.Sprintf("link set %s %s", l.port, m.cable))
	if err != nil {
		return err
	}
	if m.Networkd {
		return ip(cmd.Process.Pid, "link set lo up")
	}
	return ip(cmd.Process.Pid, "link set lo up", "address add "+m.Address()+"/24 dev eth0", "link set eth0 up")
}

func (m *Machine) firstProcess() *exec.Cmd {
	var disks []string
	for disk, device := range m.devices {
		disks = append(disks, disk+"="+device)
	}
	cmd := exec.Command("/bin/sh", "-c", bootScript)
	cmd.Env = []string{"PATH=/usr/sbin:/usr/bin:/sbin:/bin", "script=" + bootScript, "room=" + m.room.dir, "dir=" + m.Dir,
		"name=" + m.Name, "state=" + m.state, "private=" + m.private, "cgroup=" + m.cgroup(), "disks=" + strings.Join(disks, " ")}
	if m.room.options.Isolated {
		cmd.Env = append(cmd.Env, "isolated=yes")
	}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true,
		Cloneflags: syscall.CLONE_NEWPID | syscall.CLONE_NEWNS | syscall.CLONE_NEWNET | syscall.CLONE_NEWUTS | syscall.CLONE_NEWIPC}
	return cmd
}

// Booted returns nil once systemd has finished starting, and otherwise describes the boot's progress.
func (m *Machine) Booted(ctx context.Context) error {
	out, _ := m.Run(ctx, "systemctl", "is-system-running")
	state := strings.TrimSpace(out)
	if state == "running" || state == "degraded" {
		return nil
	}
	console, _ := os.ReadFile(filepath.Join(m.Dir, "console"))
	jobs, _ := m.Run(ctx, "systemctl", "--no-pager", "list-jobs")
	return fmt.Errorf("%s has not booted: %s\n%s%s", m.Name, state, console, jobs)
}

// Init returns the host's process ID of the machine's first process, or 0 if the machine is off.
func (m *Machine) Init() int {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.life.runs() {
		return 0
	}
	return m.life.cmd.Process.Pid
}

func (m *Machine) current() *life {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.life
}

// Gone returns a channel that is closed when the machine has stopped after its latest Start.
func (m *Machine) Gone() <-chan struct{} { return m.current().gone }

// Ended waits for the machine to stop, and returns the signal that killed its first process. The kernel turns a reboot
// in a PID namespace into SIGHUP, and a power-off into SIGINT.
func (m *Machine) Ended() syscall.Signal {
	l := m.current()
	<-l.gone
	return l.cmd.ProcessState.Sys().(syscall.WaitStatus).Signal()
}

// Off pulls the plug: no more packets leave, all processes die, and writes that have not reached the shared disks are
// lost.
func (m *Machine) Off() { m.kill(false) }

// reset resets the machine on behalf of the watchdog or the deadman. It stays off until the next Start.
func (m *Machine) reset() { m.kill(true) }

func (m *Machine) kill(isReset bool) {
	m.mu.Lock()
	l := m.life
	if l.runs() {
		if isReset {
			m.resets++
		}
		// The link stays up until the processes are dead, or they would report its loss on a shared disk.
		_ = ip(m.room.Hub(), "link set "+l.port+" nomaster") // the port is gone if the machine has just stopped by itself
		mounts := m.openMounts(l.cmd.Process.Pid)
		_ = l.cmd.Process.Kill()
		for _, f := range mounts {
			dropWrites(f)
			f.Close()
		}
		l.killed = true
	}
	m.mu.Unlock()
	if l != nil {
		<-l.gone
	}
}

// Resets returns how many times the watchdog or the deadman has reset the machine.
func (m *Machine) Resets() int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.resets
}

// Cable returns the state of the machine's connection to the switch.
func (m *Machine) Cable() Cable {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.cable
}

// SetCable changes the machine's connection to the switch.
func (m *Machine) SetCable(c Cable) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.cable = c
	if !m.life.runs() {
		return nil
	}
	return ip(m.room.Hub(), fmt.Sprintf("link set %s %s", m.life.port, c))
}

// Run runs a command on the machine as a logged-in root user, and returns all its output.
func (m *Machine) Run(ctx context.Context, args ...string) (string, error) {
	// A command must never see the host's files. It would see them before the first process has changed its root and
	// become systemd, and also with "nsenter -a", which skips the namespaces that a dying process has left.
	pid := strconv.Itoa(m.Init())
	if name, _ := os.ReadFile("/proc/" + pid + "/comm"); string(name) != "systemd\n" {
		return "", fmt.Errorf("%s does not run", m.Name)
	}
	cmd := exec.CommandContext(ctx, "nsenter", append([]string{"-t", pid, "-m", "-u", "-i", "-n", "-p", "-C",
		"env", "-i", "HOME=/root", "LANG=C.UTF-8", "PATH=/usr/sbin:/usr/bin:/sbin:/bin", "DEBIAN_FRONTEND=noninteractive",
		"/bin/sh", "-c", `echo $$ >/sys/fs/cgroup/cgroup.procs; exec "$@"`, "sh"}, args...)...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) } // nsenter and the command
	cmd.WaitDelay = 15 * time.Second                                                     // a busy host may need seconds to read the last output
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// Journal runs journalctl on the machine's journal, whether the machine is on or off.
func (m *Machine) Journal(args ...string) string {
	args = append([]string{"--no-pager", "-D", filepath.Join(m.Dir, "upper", "var", "log", "journal")}, args...)
	out, _ := exec.Command("journalctl", args...).CombinedOutput()
	return string(out)
}
