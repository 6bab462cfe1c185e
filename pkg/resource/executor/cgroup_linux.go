package executor

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/platform/mtab"
)

// cgroups is the directory in a cgroup v2 hierarchy under which each action of one runner gets its own cgroup. No
// controller is enabled: the cgroups only group processes, so that one write can kill them all.
type cgroups struct {
	dir string
	at  *os.File // the open directory, for short relative paths

	mu     sync.Mutex
	free   map[string][]*cgroup // cgroups of finished commands, by scope; see reuse
	looked time.Time            // when unused cgroups were last removed

	abandoned []string // cgroups in which detached commands have left processes
}

// A cgroup is the cgroup of one action.
type cgroup struct {
	dir string
	all *cgroups
	// The following fields are set if successive commands reuse the cgroup. None of its files is kept open, because
	// every fork would copy the descriptor.
	home  *cgroups
	scope string
	path  string // relative to home
	left  time.Time
}

// openCgroups finds a writable hierarchy and creates the runner's directory in it.
func openCgroups(root, instance string) (*cgroups, error) {
	if root == "none" {
		return nil, errors.New("switched off by configuration")
	}
	roots := []string{root}
	if root == "" {
		mounts, err := cgroup2Mounts()
		if err != nil {
			return nil, err
		}
		roots = roots[:0]
		for _, m := range mounts {
			roots = append(roots, filepath.Join(m, "holdfast"))
		}
	}
	errs := []error{errors.New("no writable cgroup v2 hierarchy is mounted")}
	for _, dir := range roots {
		g := &cgroups{dir: filepath.Join(dir, instance)}
		err := os.MkdirAll(g.dir, 0o755)
		if err == nil {
			err = unix.Access(filepath.Join(g.dir, "cgroup.procs"), unix.W_OK)
		}
		if err == nil {
			sweep(dir, instance)
			if g.at, err = os.OpenFile(g.dir, unix.O_PATH|unix.O_DIRECTORY, 0); err == nil {
				return g, nil
			}
		}
		errs = append(errs, err)
	}
	return nil, errors.Join(errs...)
}

// cgroup2Mounts lists where a cgroup v2 hierarchy is mounted.
func cgroup2Mounts() ([]string, error) {
	mounts, err := mtab.Read("self")
	if err != nil {
		return nil, fmt.Errorf("find the cgroup v2 hierarchy: %w", err)
	}
	var out []string
	for _, m := range mounts {
		if m.Type == "cgroup2" {
			out = append(out, m.Point)
		}
	}
	return out, nil
}

// create creates the cgroup of one action.
func (g *cgroups) create(scope, id string) (*cgroup, error) {
	c := &cgroup{dir: filepath.Join(g.dir, scope, id), all: g}
	err := os.Mkdir(c.dir, 0o755)
	if errors.Is(err, os.ErrNotExist) { // the first of its scope
		err = os.MkdirAll(c.dir, 0o755)
	}
	if err != nil {
		return nil, fmt.Errorf("create a cgroup: %w", err)
	}
	return c, nil
}

// reuse returns an empty cgroup that another command of the same scope has used, or a new one. For a monitor that runs
// every second, creating and removing a cgroup is the largest overhead in the kernel.
func (g *cgroups) reuse(scope, id string) (*cgroup, error) {
	g.mu.Lock()
	if free := g.free[scope]; len(free) > 0 {
		c := free[len(free)-1]
		g.free[scope] = free[:len(free)-1]
		g.mu.Unlock()
		return c, nil
	}
	g.mu.Unlock()
	c, err := g.create(scope, id)
	if err != nil {
		return nil, err
	}
	c.home, c.scope, c.path = g, scope, filepath.Join(scope, id)
	return c, nil
}

// open opens the directory, to start a program in it. It recreates the cgroup if another runner has swept it away while
// it was empty.
func (c *cgroup) open() (int, error) {
	fd, err := c.openAt("", unix.O_DIRECTORY)
	if errors.Is(err, unix.ENOENT) {
		_ = os.MkdirAll(c.dir, 0o755)
		fd, err = c.openAt("", unix.O_DIRECTORY)
	}
	return fd, err
}

func (c *cgroup) openAt(name string, flags int) (int, error) {
	flags |= unix.O_RDONLY | unix.O_CLOEXEC
	if c.home != nil {
		if fd, err := unix.Openat(int(c.home.at.Fd()), c.path+name, flags, 0); err == nil {
			return fd, nil
		}
	}
	return unix.Open(c.dir+name, flags, 0)
}

// read reads the beginning of one of the cgroup's files.
func (c *cgroup) read(name string) string {
	fd, err := c.openAt("/"+name, 0)
	if err != nil {
		return ""
	}
	defer unix.Close(fd)
	var buf [64]byte
	n, _ := unix.Read(fd, buf[:])
	return string(buf[:max(n, 0)])
}

// giveBack keeps the empty cgroup for the next command of its scope. Cgroups that have been unused for a while are
// removed.
func (g *cgroups) giveBack(c *cgroup) {
	g.mu.Lock()
	defer g.mu.Unlock()
	now := time.Now()
	c.left = now
	if g.free == nil {
		g.free = map[string][]*cgroup{}
	}
	g.free[c.scope] = append(g.free[c.scope], c)
	if now.Sub(g.looked) > time.Minute {
		g.looked = now
		g.forget(now.Add(-2 * time.Minute))
	}
}

// forget removes the free cgroups that have not been used since the given time.
func (g *cgroups) forget(since time.Time) {
	for scope, free := range g.free {
		g.free[scope] = slices.DeleteFunc(free, func(c *cgroup) bool {
			if c.left.After(since) {
				return false
			}
			_ = unix.Rmdir(c.dir)
			return true
		})
		if len(g.free[scope]) == 0 {
			delete(g.free, scope)
		}
	}
}

// vacated releases the cgroup if no process is in it or below it, and reports whether it did. A false result is
// inconclusive.
func (c *cgroup) vacated() bool {
	if c.home == nil {
		return unix.Rmdir(c.dir) == nil
	}
	if !strings.Contains(c.read("cgroup.events"), "populated 0") {
		return false // the code that kills the remaining processes removes it
	}
	c.home.giveBack(c)
	return true
}

// abandon leaves the cgroup to its processes, and removes those abandoned earlier that have become empty.
func (c *cgroup) abandon() {
	g := c.all
	g.mu.Lock()
	defer g.mu.Unlock()
	g.abandoned = append(slices.DeleteFunc(g.abandoned, func(dir string) bool { return !errors.Is(unix.Rmdir(dir), unix.EBUSY) }), c.dir)
}

// prune removes the runner's directory and all empty cgroups in it.
func (g *cgroups) prune() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.forget(time.Now())
	removeEmpty(g.dir)
}

func (c *cgroup) kill() error   { return killCgroup(c.dir) }
func (c *cgroup) remove() error { return os.Remove(c.dir) }

// killCgroup kills all members of a cgroup and its descendants, including processes forked in the meantime.
func killCgroup(dir string) error {
	err := os.WriteFile(filepath.Join(dir, "cgroup.kill"), []byte("1"), 0)
	if !errors.Is(err, os.ErrNotExist) && !errors.Is(err, os.ErrPermission) {
		return err
	}
	// Kernels before 5.14 have no cgroup.kill. The callers repeat this until no process is left.
	pids, err := cgroupProcesses(dir)
	for _, pid := range pids {
		if pid > 1 {
			_ = unix.Kill(pid, unix.SIGKILL)
		}
	}
	return err
}

// populated reports whether a process lives in the cgroup or below it.
func populated(dir string) bool {
	data, err := os.ReadFile(filepath.Join(dir, "cgroup.events"))
	return err == nil && bytes.Contains(data, []byte("populated 1"))
}

// cgroupProcesses lists the members of a cgroup and its descendants. A missing cgroup counts as empty. A member in
// another PID namespace appears as 0.
func cgroupProcesses(dir string) ([]int, error) {
	var out []int
	err := filepath.WalkDir(dir, func(path string, d os.DirEntry, err error) error {
		if errors.Is(err, os.ErrNotExist) || err == nil && !d.IsDir() {
			return nil
		}
		if err != nil {
			return err
		}
		f, err := os.Open(filepath.Join(path, "cgroup.procs"))
		if errors.Is(err, os.ErrNotExist) {
			return nil
		}
		if err != nil {
			return err
		}
		defer f.Close()
		for s := bufio.NewScanner(f); s.Scan(); {
			if pid, err := strconv.Atoi(s.Text()); err == nil {
				out = append(out, pid)
			}
		}
		return nil
	})
	if errors.Is(err, unix.ENODEV) { // removed during the scan
		err = nil
	}
	return out, err
}

// removeCgroup removes an empty cgroup and its descendants. The kernel takes a moment to drop members that have just
// exited, so it retries briefly. Leftovers are swept later.
func removeCgroup(dir string) {
	for range 20 {
		removeEmpty(dir)
		if _, err := os.Lstat(dir); err != nil {
			return
		}
		time.Sleep(time.Millisecond)
	}
}

// removeEmpty removes the empty cgroups of a tree, deepest first.
func removeEmpty(dir string) {
	entries, _ := os.ReadDir(dir)
	for _, e := range entries {
		if e.IsDir() {
			removeEmpty(filepath.Join(dir, e.Name()))
		}
	}
	_ = os.Remove(dir)
}

// sweep removes the empty directories of runners that have not been used for a while.
func sweep(root, own string) {
	entries, _ := os.ReadDir(root)
	for _, e := range entries {
		dir := filepath.Join(root, e.Name())
		info, err := e.Info()
		if e.IsDir() && e.Name() != own && err == nil && time.Since(info.ModTime()) > 10*time.Minute && !populated(dir) {
			removeEmpty(dir)
		}
	}
}
