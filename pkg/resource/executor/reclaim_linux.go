package executor

import (
	"os"
	"strconv"
	"strings"
	"syscall"

	"github.com/holdfast-ha/holdfast/pkg/platform/proc"
)

func (linuxSystem) table(pids []int) (table []listed, err error) {
	if pids == nil {
		pids, err = proc.System.PIDs()
	}
	for _, pid := range pids {
		stat := proc.System.Stat(pid)
		if !stat.Alive || stat.KernelThread {
			continue
		}
		info, err := os.Stat(proc.System.Path(pid, ""))
		if err != nil {
			continue
		}
		if st, ok := info.Sys().(*syscall.Stat_t); ok {
			table = append(table, listed{pid: pid, parent: stat.Parent, started: stat.Started,
				user: strconv.FormatUint(uint64(st.Uid), 10), line: proc.System.CommandLine(pid)})
		}
	}
	return table, err
}

func (linuxSystem) surroundings(pid int) surroundings {
	dir, err := os.Readlink(proc.System.Path(pid, "cwd"))
	exe, _ := os.Readlink(proc.System.Path(pid, "exe"))
	space, _ := os.Readlink(proc.System.Path(pid, "ns/pid"))
	return surroundings{known: err == nil, enclosed: space != "" && space != pidNamespace(), dir: dir, exe: strings.TrimSuffix(exe, " (deleted)"),
		env: strings.Split(environment(pid), "\x00")}
}

// adopt gives the processes the scope's timer slack.
func (linuxSystem) adopt(r *Runner, s Scope, processes []listed) (n int) {
	if len(r.Trace(s)) == 0 {
		return 0
	}
	slack := []byte(strconv.FormatUint(r.traceOf(scopePath(s)), 10))
	for _, p := range processes {
		if os.WriteFile(proc.System.Path(p.pid, "timerslack_ns"), slack, 0) == nil {
			n++
		}
	}
	return n
}

// abandoned is true for a user's own systemd too.
func (linuxSystem) abandoned(parent int) bool {
	return parent <= 1 || proc.System.Command(parent) == "systemd"
}
