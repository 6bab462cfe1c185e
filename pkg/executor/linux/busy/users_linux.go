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
	"time"

	"golang.org/x/sys/unix"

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

// NeedsHangUp reports whether the process behaves like an interactive shell, which survives SIGTERM. Other processes
// get no SIGHUP, because it could cut their orderly end short.
func (u User) NeedsHangUp() bool {
	const terminal, ignored, caught = 4, 30, 31 // fields of proc_pid_stat(5), counted from the state
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", u.PID))
	f := strings.Fields(string(text[bytes.LastIndexByte(text, ')')+1:]))
	if len(f) <= caught {
		return false
	}
	is := func(field int, s unix.Signal) bool {
		mask, _ := strconv.ParseUint(f[field], 10, 64)
		return mask&(1<<(s-1)) != 0
	}
	// While a shell edits a line it may catch the signals that it otherwise ignores.
	survives := func(s unix.Signal) bool { return is(ignored, s) || is(caught, s) }
	return f[terminal] != "0" && is(ignored, unix.SIGTERM) ||
		survives(unix.SIGTERM) && survives(unix.SIGTSTP) && survives(unix.SIGTTOU)
}

// usersOf lists the processes that hold the mount through their working directory, root, executable, or an open or
// mapped file. It works like fuser(1), but without accessing the file system, which may hang.
func usersOf(m mtab.Mount) ([]User, error) {
	pids, err := executor.Processes()
	if err != nil {
		return nil, err
	}
	var out []User
	own, sockets := self(), socketsIn(m.Point)
	for _, pid := range pids {
		if own.forked(pid) {
			continue
		}
		if how, what := holds(pid, m, sockets); how != "" {
			n, _ := strconv.Atoi(pid)
			out = append(out, User{PID: n, Command: CommandOf(pid), How: how, What: what})
		}
	}
	return out, nil
}

// Users lists the processes that hold the mount in two consecutive scans. A newly executed program holds its
// close-on-exec files for a few microseconds.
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

// A process describes the current process, for comparison with others.
type process struct{ pid, exe, commandLine string }

func self() process {
	exe, _ := os.Readlink("/proc/self/exe")
	line, _ := os.ReadFile("/proc/self/cmdline")
	return process{pid: strconv.Itoa(os.Getpid()), exe: exe, commandLine: string(line)}
}

// forked reports whether the process was forked by this one and has not executed its program yet. Until then it has
// copies of all our descriptors, including one on the mount if data was just flushed. It is not a real user of the
// mount, and a signal would hit the program that it is about to execute, for example another file system's umount.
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
	return len(f) > 1 && f[1] == p.pid // the parent's PID follows the state
}

func holds(pid string, m mtab.Mount, sockets map[string]string) (how, what string) {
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
		} else if path := sockets[target]; path != "" {
			return "listens on", path
		}
	}
	if target := mapped(dir, m); target != "" {
		return "has mapped", target
	}
	return "", ""
}

// socketsIn maps the /proc descriptor name of each socket in a directory to the socket's path.
func socketsIn(dir string) map[string]string {
	out := map[string]string{}
	text, _ := os.ReadFile("/proc/thread-self/net/unix")
	for line := range strings.Lines(string(text)) {
		before, path, _ := strings.Cut(strings.TrimSuffix(line, "\n"), " /")
		if f := strings.Fields(before); len(f) == 7 && mtab.Below("/"+path, dir) {
			out["socket:["+f[6]+"]"] = "/" + path
		}
	}
	return out
}

// UsersOfUnmounted lists the processes that hold files on a disk's file system after a lazy unmount, when those files
// no longer have paths. Processes in other mount namespaces have their own mounts and are skipped.
func UsersOfUnmounted(disk uint64) []User {
	own, _ := os.Readlink("/proc/self/ns/mnt")
	return slices.DeleteFunc(usersBy(func(st *unix.Statx_t) bool { return unix.Mkdev(st.Dev_major, st.Dev_minor) == disk }), func(u User) bool {
		ns, _ := os.Readlink(fmt.Sprintf("/proc/%d/ns/mnt", u.PID))
		return ns != own
	})
}

// UsersOfDevice lists the processes that have one of the block devices open in two consecutive scans, because udev
// opens each briefly.
func UsersOfDevice(numbers ...uint64) []User {
	is := func(st *unix.Statx_t) bool {
		return st.Mode&unix.S_IFMT == unix.S_IFBLK && slices.Contains(numbers, unix.Mkdev(st.Rdev_major, st.Rdev_minor))
	}
	first := usersBy(is)
	if len(first) == 0 {
		return nil
	}
	time.Sleep(200 * time.Millisecond)
	return slices.DeleteFunc(usersBy(is), func(u User) bool { return !slices.Contains(first, u) })
}

// usersBy uses only the kernel's cached attributes of each file, because a dead server would not answer.
func usersBy(is func(*unix.Statx_t) bool) []User {
	pids, _ := executor.Processes()
	var out []User
	own := self()
	for _, pid := range pids {
		dir := "/proc/" + pid
		fds, _ := filepath.Glob(dir + "/fd/*")
		for _, link := range append(fds, dir+"/cwd", dir+"/root", dir+"/exe") {
			var st unix.Statx_t
			if unix.Statx(unix.AT_FDCWD, link, unix.AT_STATX_DONT_SYNC, unix.STATX_TYPE, &st) == nil && is(&st) && !own.forked(pid) {
				n, _ := strconv.Atoi(pid)
				target, _ := os.Readlink(link)
				out = append(out, User{PID: n, Command: CommandOf(pid), How: "has open", What: target})
				break
			}
		}
	}
	return out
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

// NameUsers returns a clause for the message about a mount that stays busy.
func NameUsers(users []User) string {
	if len(users) == 0 {
		return "; its user cannot be found (check for an NFS export, or a container that uses it)"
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

// OtherNamespaces returns one process from each visible mount namespace other than our own.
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

// CommandOf returns the name of a process.
func CommandOf(pid string) string {
	text, err := os.ReadFile("/proc/" + pid + "/comm")
	if err != nil {
		return "?"
	}
	return strings.TrimSpace(string(text))
}
