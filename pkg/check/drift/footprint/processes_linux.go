package footprint

import (
	"bufio"
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/check/drift"
	"github.com/holdfast-ha/holdfast/pkg/platform/proc"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// A database has thousands of processes that are alike, so a few of each name stand for the rest.
const (
	maxProcesses   = 4096
	maxInspected   = 24
	oldestOfEach   = 3
	maxDescriptors = 1024 // a listener or a log is opened early
	maxMappings    = 20_000
)

// Inspect reads what a few of the processes use. It touches none of their files.
func (Proc) Inspect(pids []int) drift.Running {
	r := drift.Running{Sockets: map[uint32][]int{}}
	for _, pid := range sample(pids) {
		uid, gid, ok := owner(pid)
		if !ok {
			continue
		}
		r.Oldest = cmp.Or(r.Oldest, pid)
		open := descriptors(pid, func(inode uint32) { r.Sockets[inode] = append(r.Sockets[inode], pid) })
		if !sharesRoot(pid) { // a container has its own files and users
			r.Apart = append(r.Apart, target(pid, "exe"))
			continue
		}
		r.Rewritten, r.Reading = append(r.Rewritten, open.Rewritten...), append(r.Reading, open.Reading...)
		r.Deleted, r.MoreOpen = append(r.Deleted, open.Deleted...), r.MoreOpen || open.MoreOpen
		if r.Written = append(r.Written, open.Written...); pid == r.Oldest {
			r.Began, _ = began([]int{pid})
		}
		p := drift.Runner{PID: pid, UID: uid, GID: gid, Program: target(pid, "exe"), Directory: target(pid, "cwd")}
		if r.Runners = append(r.Runners, p); p.Program != "" && !slices.Contains(r.Programs, p.Program) {
			r.Programs, r.Libraries = append(r.Programs, p.Program), append(r.Libraries, libraries(pid)...)
		}
		r.Arguments = append(r.Arguments, arguments(pid, p.Directory)...)
	}
	for _, list := range []*[]string{&r.Written, &r.Rewritten, &r.Reading, &r.Libraries} {
		seen := map[string]bool{}
		*list = slices.DeleteFunc(*list, func(path string) bool { known := seen[path]; seen[path] = true; return known })
	}
	for _, p := range withoutLaunchers(r.Runners) {
		r.Users, r.Groups, r.Directory = append(r.Users, p.UID), append(r.Groups, p.GID), cmp.Or(r.Directory, p.Directory)
	}
	return r
}

func target(pid int, link string) string {
	path, _ := os.Readlink(proc.System.Path(pid, link)) // a process that has ended has none
	return existing(path)
}

// arguments gives the names of configuration files their directory, because each process may have another.
func arguments(pid int, directory string) []string {
	words := strings.FieldsFunc(proc.System.CommandLine(pid), func(c rune) bool {
		return c == 0 || c == ' ' || c == '=' // a process that sets its title has spaces between the words
	})
	for i, word := range words {
		if !filepath.IsAbs(word) && directory != "" && looksLikeConfiguration.MatchString(word) {
			words[i] = filepath.Join(directory, word)
		}
	}
	return words
}

// withoutLaunchers leaves out root's processes if they have only started another program as another user, as su does. That
// one opens its files by itself. A server whose workers run its own program opens the files for them.
func withoutLaunchers(all []drift.Runner) []drift.Runner {
	others := slices.DeleteFunc(slices.Clone(all), func(p drift.Runner) bool { return p.UID == 0 })
	if len(others) == 0 || slices.ContainsFunc(all, func(p drift.Runner) bool {
		return p.UID == 0 && slices.ContainsFunc(others, func(o drift.Runner) bool { return o.Program == p.Program && !isShell(p.Program) })
	}) {
		return all
	}
	return others
}

// isShell reports whether a program is one of the shells, which root and another user run for unrelated scripts.
func isShell(program string) bool {
	return slices.Contains([]string{"bash", "dash", "ksh", "ksh93", "mksh", "sh", "zsh"}, filepath.Base(program))
}

// sample returns the oldest processes of each name, and the newest, which may have come from a reload.
func sample(pids []int) []int {
	type process struct {
		pid int
		proc.Stat
	}
	var all []process
	for _, pid := range slices.Compact(slices.Sorted(slices.Values(pids[:min(len(pids), maxProcesses)]))) {
		if s := proc.System.Stat(pid); s.Alive {
			all = append(all, process{pid, s})
		}
	}
	slices.SortStableFunc(all, func(a, b process) int { return cmp.Compare(a.Started, b.Started) })
	count, newest := map[string]int{}, map[string]int{}
	for _, p := range all {
		newest[p.Command] = p.pid
	}
	var out []int
	for _, p := range all {
		if count[p.Command]++; len(out) < maxInspected && (count[p.Command] <= oldestOfEach || newest[p.Command] == p.pid) {
			out = append(out, p.pid)
		}
	}
	return out
}

// owner reads the effective ids. The owner of the process's directory would be root after a change of user.
func owner(pid int) (uid, gid uint32, ok bool) {
	text, _ := os.ReadFile(proc.System.Path(pid, "status")) // a process that has ended has no ids
	found := 0
	for line := range strings.Lines(string(text)) {
		f := strings.Fields(line)
		if len(f) < 3 || f[0] != "Uid:" && f[0] != "Gid:" {
			continue
		}
		id, err := number(f[2])
		if err != nil {
			break
		}
		if found++; f[0] == "Uid:" {
			uid = id
		} else {
			gid = id
		}
	}
	return uid, gid, found == 2
}

func sharesRoot(pid int) bool {
	theirs, err := os.Stat(proc.System.Path(pid, "root"))
	ours, other := os.Stat("/")
	return err == nil && other == nil && os.SameFile(theirs, ours)
}

// descriptors returns the files that a process has open. It reports its sockets.
func descriptors(pid int, socket func(inode uint32)) (open drift.Running) {
	dir, err := os.Open(proc.System.Path(pid, "fd"))
	if err != nil {
		return open
	}
	defer dir.Close()
	names, _ := dir.Readdirnames(maxDescriptors) // a process that has ended has none
	open.MoreOpen = len(names) == maxDescriptors
	for _, name := range names {
		link := proc.System.Path(pid, "fd/"+name)
		target, _ := os.Readlink(link)
		if text, ok := strings.CutPrefix(target, "socket:["); ok {
			if inode, err := number(strings.TrimSuffix(text, "]")); err == nil {
				socket(inode)
			}
		} else if path := existing(target); path != "" {
			info, err := os.Lstat(link) // the link has the mode of the descriptor
			if err != nil || info.Mode()&0o200 == 0 {
				open.Reading = append(open.Reading, path)
				continue
			}
			if open.Written = append(open.Written, path); info.Mode()&0o400 != 0 {
				open.Rewritten = append(open.Rewritten, path)
			}
			if path != target {
				open.Deleted = append(open.Deleted, drift.Deleted{Path: path, Descriptor: link})
			}
		}
	}
	return open
}

func libraries(pid int) (paths []string) {
	f, err := os.Open(proc.System.Path(pid, "maps"))
	if err != nil {
		return nil
	}
	defer f.Close()
	lines := bufio.NewScanner(f)
	for n := 0; n < maxMappings && lines.Scan(); n++ {
		before, path, _ := strings.Cut(lines.Text(), " /")
		if path != "" && strings.Contains(before, " r-xp ") {
			paths = append(paths, existing("/"+path))
		}
	}
	return paths
}

// existing returns the path of a file that may have been replaced since it was opened, or "" if it is no path.
func existing(link string) string {
	if !strings.HasPrefix(link, "/") {
		return ""
	}
	return strings.TrimSuffix(link, " (deleted)")
}

// SocketsOfInit lists the sockets of process 1, which listens on every node for the services that it starts on demand.
func (Proc) SocketsOfInit() (inodes []uint32) {
	descriptors(1, func(inode uint32) { inodes = append(inodes, inode) })
	return inodes
}

func began(pids []int) (oldest, newest time.Time) {
	const tick = 10 * time.Millisecond
	boot := time.Now().Add(-time.Duration(executor.Ticks()) * tick) //nolint:gosec // it fits for 290 years
	for _, pid := range pids[:min(len(pids), maxProcesses)] {
		if s := proc.System.Stat(pid); s.Alive {
			t := boot.Add(time.Duration(s.Started+1) * tick) //nolint:gosec // the same
			if oldest.IsZero() || t.Before(oldest) {
				oldest = t
			}
			if t.After(newest) {
				newest = t
			}
		}
	}
	return oldest, newest
}

// Receives reports whether the processes wait for datagrams from other hosts. If that cannot be read, it reports true.
func (Proc) Receives(r drift.Running) bool {
	inodes, err := proc.System.DatagramServers()
	return err != nil || slices.ContainsFunc(inodes, func(inode uint32) bool { return r.Sockets[inode] != nil })
}
