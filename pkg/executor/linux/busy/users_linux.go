// Package busy finds what keeps a mount busy on Linux: processes, loop devices and swap files.
package busy

import (
	"bufio"
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/executor"
	"github.com/holdfast-ha/holdfast/pkg/executor/linux/mtab"
)

// A User is a process that holds a mount.
type User struct {
	PID     int
	Command string
	How     string // "works in it", "runs from it", ...
	What    string
}

func (u User) String() string { return fmt.Sprintf("%d (%s, %s %s)", u.PID, u.Command, u.How, u.What) }

// usersOf lists the processes that hold the mount by their working directory, root, program, an open file or a mapped one:
// what fuser(1) does, without asking the file system, which may hang.
func usersOf(m mtab.Mount) ([]User, error) {
	pids, err := executor.Processes()
	if err != nil {
		return nil, err
	}
	var out []User
	own := self()
	for _, pid := range pids {
		if own.forked(pid) {
			continue
		}
		if how, what := holds(pid, m); how != "" {
			n, _ := strconv.Atoi(pid)
			out = append(out, User{PID: n, Command: CommandOf(pid), How: how, What: what})
		}
	}
	return out, nil
}

// Users lists those users that hold the mount at two looks. A program that the kernel has just executed holds for some
// microseconds what is closed by its execution.
func Users(m mtab.Mount) ([]User, error) {
	first, err := usersOf(m)
	if err != nil || len(first) == 0 {
		return first, err
	}
	again, err := usersOf(m)
	return slices.DeleteFunc(again, func(u User) bool {
		return !slices.ContainsFunc(first, func(f User) bool { return f.PID == u.PID })
	}), err
}

// A process is this one, as others can be compared with it.
type process struct{ pid, exe, commandLine string }

func self() process {
	exe, _ := os.Readlink("/proc/self/exe")
	line, _ := os.ReadFile("/proc/self/cmdline")
	return process{pid: strconv.Itoa(os.Getpid()), exe: exe, commandLine: string(line)}
}

// forked reports whether the process was forked by this one and has not executed its program yet. Until then it has copies of all our
// descriptors: also of one on the mount, when data was just written out. It is no user of it; and a signal would hit the program that it
// is about to execute, another file system's umount for example.
func (p process) forked(pid string) bool {
	dir := "/proc/" + pid
	if exe, err := os.Readlink(filepath.Join(dir, "exe")); err != nil || exe != p.exe {
		return false
	}
	if line, err := os.ReadFile(filepath.Join(dir, "cmdline")); err != nil || string(line) != p.commandLine {
		return false
	}
	text, err := os.ReadFile(filepath.Join(dir, "stat"))
	if err != nil {
		return false
	}
	f := strings.Fields(string(text[bytes.LastIndexByte(text, ')')+1:]))
	return len(f) > 1 && f[1] == p.pid // after the state, the parent
}

func holds(pid string, m mtab.Mount) (how, what string) {
	dir := "/proc/" + pid
	for _, l := range []struct{ name, how string }{{"cwd", "works in"}, {"root", "has its root in"}, {"exe", "runs"}} {
		if target, err := os.Readlink(filepath.Join(dir, l.name)); err == nil && mtab.Below(target, m.Point) {
			return l.how, target
		}
	}
	fds, _ := os.ReadDir(filepath.Join(dir, "fd"))
	for _, e := range fds {
		if target, err := os.Readlink(filepath.Join(dir, "fd", e.Name())); err == nil && mtab.Below(target, m.Point) {
			return "has open", target
		}
	}
	if target := mapped(dir, m); target != "" {
		return "has mapped", target
	}
	return "", ""
}

func mapped(dir string, m mtab.Mount) string {
	f, err := os.Open(filepath.Join(dir, "maps"))
	if err != nil {
		return ""
	}
	defer f.Close()
	for s := bufio.NewScanner(f); s.Scan(); {
		if i := strings.IndexByte(s.Text(), '/'); i >= 0 && mtab.Below(s.Text()[i:], m.Point) {
			return s.Text()[i:]
		}
	}
	return ""
}

// NameUsers is a clause for the message about a mount that stays busy.
func NameUsers(users []User) string {
	if len(users) == 0 {
		return "; its user cannot be found (check for an NFS export, a loop device or swap on it)"
	}
	var out []string
	for i, u := range users {
		if i == 8 {
			out = append(out, fmt.Sprintf("and %d more", len(users)-i))
			break
		}
		out = append(out, u.String())
	}
	return "; used by " + strings.Join(out, ", ")
}

// OtherNamespaces names one process of each mount namespace that is visible and not our own.
func OtherNamespaces() []string {
	own, _ := os.Readlink("/proc/self/ns/mnt")
	seen := map[string]bool{own: true, "": true}
	pids, _ := executor.Processes()
	var out []string
	for _, pid := range pids {
		ns, _ := os.Readlink("/proc/" + pid + "/ns/mnt")
		if !seen[ns] {
			seen[ns] = true
			out = append(out, pid)
		}
	}
	return out
}

// CommandOf is the name of a process.
func CommandOf(pid string) string {
	text, err := os.ReadFile("/proc/" + pid + "/comm")
	if err != nil {
		return "?"
	}
	return strings.TrimSpace(string(text))
}
