package pgserver

import (
	"context"
	"strings"
	"syscall"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/platform/proc"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// These come before the parameter restore_command, so that the archive can neither hold a server up nor mislead it.
const (
	// interruptible turns a signal into "no such file". A command that dies of one would end the server.
	interruptible = `trap "exit 1" USR1; `
	// A starting server takes the archive's highest timeline for its own, even one that the test of a backup has left
	// there, and then fails or leaves its own WAL. A running one checks that the timeline continues its copy, and a
	// promotion needs the files to find a free number.
	noHistoryAtStart = `case %f in *.history) grep -Eq "^(ready|standby) *$" postmaster.pid || exit 1;; esac; `
)

// LimitRestores ends each restore_command that lasts longer than the limit, until ctx is done. A promotion asks for
// several files, so after the first the limit is short. It returns how many it has ended.
func (d Directory) LimitRestores(ctx context.Context, limit time.Duration) (ended int) {
	const pause = 50 * time.Millisecond
	since := map[int]time.Time{}
	for sleep.For(ctx, pause) == nil {
		s, _ := d.Look()
		if !d.Runs(s.PID) {
			continue
		}
		tree := readProcessTree()
		for _, shell := range tree.restoreShells(s.PID) {
			if since[shell].IsZero() {
				since[shell] = time.Now()
			} else if time.Since(since[shell]) >= limit {
				_ = syscall.Kill(shell, syscall.SIGUSR1)
				tree.killBelow(shell)
				ended, limit = ended+1, 0
			}
		}
	}
	return ended
}

// A processTree lists the children of each process.
type processTree map[int][]int

func readProcessTree() processTree {
	tree := processTree{}
	pids, _ := proc.System.PIDs()
	for _, pid := range pids {
		if stat := proc.System.Stat(pid); stat != (proc.Stat{}) {
			tree[stat.Parent] = append(tree[stat.Parent], pid)
		}
	}
	return tree
}

// restoreShells returns the shells that run restore_command. One that has a child has set its trap.
func (t processTree) restoreShells(postmaster int) (shells []int) {
	for _, startup := range t[postmaster] {
		for _, pid := range t[startup] {
			if strings.Contains(proc.System.CommandLine(pid), "\x00"+interruptible) && len(t[pid]) > 0 {
				shells = append(shells, pid)
			}
		}
	}
	return shells
}

func (t processTree) killBelow(pid int) {
	children := t[pid]
	delete(t, pid) // numbers that were used again during the reading could form a cycle
	for _, child := range children {
		_ = syscall.Kill(child, syscall.SIGKILL)
		t.killBelow(child)
	}
}
