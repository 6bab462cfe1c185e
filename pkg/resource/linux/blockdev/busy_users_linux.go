package blockdev

import (
	"bufio"
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/platform/mtab"
	"github.com/holdfast-ha/holdfast/pkg/platform/proc"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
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
	stat := proc.System.Stat(u.PID)
	// While a shell edits a line it may catch the signals that it otherwise ignores.
	survives := func(s unix.Signal) bool { return (stat.Ignored|stat.Caught)&(1<<(s-1)) != 0 }
	return stat.HasTerminal && stat.Ignored&(1<<(unix.SIGTERM-1)) != 0 ||
		survives(unix.SIGTERM) && survives(unix.SIGTSTP) && survives(unix.SIGTTOU)
}

// Writes returns a file below the mount point that the process has open for writing, or "". The link in /proc has the
// mode of the descriptor, so the file system is not accessed.
func (u User) Writes(point string) string {
	links, _ := filepath.Glob(proc.System.Path(u.PID, "fd/*"))
	for _, link := range links {
		if target, err := os.Readlink(link); err == nil && mtab.Below(target, point) {
			if info, err := os.Lstat(link); err == nil && info.Mode()&0o200 != 0 {
				return target
			}
		}
	}
	return ""
}

// usersOf lists the processes that hold the mount through their working directory, root, executable, or an open or
// mapped file. It works like fuser(1), but without accessing the file system, which may hang.
func usersOf(m mtab.Mount) ([]User, error) {
	pids, err := proc.System.PIDs()
	if err != nil {
		return nil, err
	}
	var out []User
	sockets := socketsIn(m.Point)
	for _, pid := range pids {
		if forked(pid) {
			continue
		}
		if how, what := holds(strconv.Itoa(pid), m, sockets); how != "" {
			out = append(out, User{PID: pid, Command: CommandOf(strconv.Itoa(pid)), How: how, What: what})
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

// forked reports whether the process was forked by this one and has not executed its program yet. Until then it has
// copies of all our descriptors, including one on the mount if data was just flushed. It is not a real user of the
// mount, and a signal would hit the program that it is about to execute, for example another file system's umount.
func forked(pid int) bool {
	if proc.System.Stat(pid).Parent != os.Getpid() {
		return false
	}
	own, _ := os.Readlink("/proc/self/exe")
	exe, err := os.Readlink(proc.System.Path(pid, "exe"))
	return err == nil && exe == own && proc.System.CommandLine(pid) == proc.System.CommandLine(os.Getpid())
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
	pids, _ := proc.System.PIDs()
	var out []User
	for _, pid := range pids {
		dir := "/proc/" + strconv.Itoa(pid)
		fds, _ := filepath.Glob(dir + "/fd/*")
		for _, link := range append(fds, dir+"/cwd", dir+"/root", dir+"/exe") {
			var st unix.Statx_t
			if unix.Statx(unix.AT_FDCWD, link, unix.AT_STATX_DONT_SYNC, unix.STATX_TYPE, &st) == nil && is(&st) && !forked(pid) {
				target, _ := os.Readlink(link)
				out = append(out, User{PID: pid, Command: CommandOf(strconv.Itoa(pid)), How: "has open", What: target})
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

// CommandOf returns the name of a process, which is given by its number or as "self".
func CommandOf(pid string) string {
	n, _ := strconv.Atoi(pid)
	if pid == "self" {
		n = os.Getpid()
	}
	return cmp.Or(proc.System.Command(n), "?")
}
