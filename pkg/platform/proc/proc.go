// Package proc answers the question "which processes run?" from Linux's /proc. A process can end at any moment, so
// one that cannot be read yields zero values and no error.
package proc

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"
)

// A Table is the directory on which the process file system is mounted.
type Table string

// System is this machine's table.
const System Table = procfs.DefaultMountPoint

// PIDs lists the visible processes.
func (t Table) PIDs() ([]int, error) {
	var all procfs.Procs
	fs, err := procfs.NewFS(string(t))
	if err == nil {
		all, err = fs.AllProcs()
	}
	if err != nil {
		return nil, fmt.Errorf("read the process table: %w", err)
	}
	pids := make([]int, len(all))
	for i, p := range all {
		pids[i] = p.PID
	}
	return pids, nil
}

// Path returns the name of a process's file, or of its directory if name is empty.
func (t Table) Path(pid int, name string) string {
	return string(t) + "/" + strconv.Itoa(pid) + "/" + name
}

// Command returns the name of a process, which has at most 15 bytes.
func (t Table) Command(pid int) string { return strings.TrimSpace(t.read(pid, "comm")) }

// CommandLine returns the arguments of a process. Each ends with a NUL, unless the process has rewritten them.
func (t Table) CommandLine(pid int) string { return t.read(pid, "cmdline") }

// Stat returns the status of a process.
func (t Table) Stat(pid int) Stat { return ParseStat(t.read(pid, "stat")) }

// Environment returns the variables with which a process began, each ending with a NUL. ok is false if they cannot be read.
func (t Table) Environment(pid int) (variables string, ok bool) { return t.tryRead(pid, "environ") }

// TimerSlack returns the timer slack of a process, in nanoseconds.
func (t Table) TimerSlack(pid int) uint64 {
	slack, _ := strconv.ParseUint(strings.TrimSpace(t.read(pid, "timerslack_ns")), 10, 64)
	return slack
}

func (t Table) read(pid int, name string) string {
	text, _ := t.tryRead(pid, name)
	return text
}

// tryRead needs a third of the system calls of os.ReadFile and procfs, because thousands of files are read between the
// end of a process and the reaction to it. These files fill the buffer unless they end.
func (t Table) tryRead(pid int, name string) (_ string, ok bool) {
	fd, err := unix.Open(t.Path(pid, name), unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		return "", false
	}
	defer unix.Close(fd)
	var text strings.Builder
	var buf [1024]byte
	for {
		n, err := unix.Read(fd, buf[:])
		if err != nil {
			return "", false
		}
		if text.Write(buf[:n]); n < len(buf) {
			return text.String(), true
		}
	}
}

// A Stat has fields of proc_pid_stat(5). procfs.ProcStat lacks the signals and the environment.
type Stat struct {
	Command string
	// Alive means neither gone nor a zombie. An exiting process is alive, because it may have files open.
	Alive                     bool
	Parent                    int
	Started                   uint64 // in ticks since boot
	HasTerminal, KernelThread bool
	Stopped                   bool   // by a signal or a debugger
	Waits                     bool   // uninterruptibly, as for a disk
	Ticks                     uint64 // of CPU time
	Ignored, Caught           uint64 // masks of signals
	// EmptyEnvironment is false while the kernel sets up a new program, or does not show the addresses.
	EmptyEnvironment bool
}

// ParseStat reads the content of a process's file "stat".
func ParseStat(text string) Stat {
	// The name may contain spaces and parentheses, but the text after its last parenthesis is safe to split.
	open, end := strings.IndexByte(text, '('), strings.LastIndexByte(text, ')')
	fields := strings.Fields(text[end+1:])
	if open < 0 || end < open || len(fields) == 0 {
		return Stat{}
	}
	field := func(number int) (v uint64) { // as the manual counts them
		if number-3 < len(fields) {
			v, _ = strconv.ParseUint(fields[number-3], 10, 64)
		}
		return v
	}
	const kernelThread = 0x00200000 // PF_KTHREAD of the kernel's include/linux/sched.h
	return Stat{Command: text[open+1 : end], Alive: fields[0] != "Z" && fields[0] != "X", Parent: int(field(4)), Started: field(22),
		Stopped: fields[0] == "T" || fields[0] == "t", Waits: fields[0] == "D", Ticks: field(14) + field(15),
		HasTerminal: field(7) != 0, KernelThread: field(9)&kernelThread != 0, Ignored: field(33), Caught: field(34),
		// The kernel sets the end of the code (27) only after the end of the environment (51).
		EmptyEnvironment: field(50) == field(51) && field(51) != 0 && field(27) != 0}
}

// Cgroups returns the lines that name the cgroups of a process.
func (t Table) Cgroups(pid int) string { return t.read(pid, "cgroup") }

// DatagramServers lists the inodes of the UDP sockets that any other host can send to. It leaves out the
// ports that the kernel gives to clients.
func (t Table) DatagramServers() (inodes []uint32, err error) {
	fs, err := procfs.NewFS(string(t))
	if err != nil {
		return nil, err
	}
	var first, last uint64 // if they are unknown, every socket counts
	if ports, err := fs.SysctlInts("net.ipv4.ip_local_port_range"); err == nil && len(ports) == 2 {
		first, last = uint64(ports[0]), uint64(ports[1]) //nolint:gosec // ports
	}
	sockets, err := fs.NetUDP()
	more, _ := fs.NetUDP6() // the kernel may lack IPv6
	for _, s := range append(sockets, more...) {
		if s.RemPort == 0 && !s.LocalAddr.IsLoopback() && (s.LocalPort < first || s.LocalPort > last) {
			inodes = append(inodes, uint32(s.Inode)) //nolint:gosec // those of sockets have 32 bits
		}
	}
	return inodes, err
}
