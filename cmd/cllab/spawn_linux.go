package main

import (
	"os"
	"runtime"
	"strconv"

	"golang.org/x/sys/unix"
)

// A thread runs functions one after another on a dedicated operating system thread. This controls what a child process
// inherits from the forking thread: namespaces, nice value, scheduling policy, and whose death kills it.
type thread struct {
	jobs chan func()
}

// newThread starts a thread that lives as long as the process, prepared by setup.
func newThread(setup func()) *thread {
	t := &thread{jobs: make(chan func())}
	ready := make(chan struct{})
	go func() {
		runtime.LockOSThread() // never unlocked: a child's parent-death signal is tied to this thread
		if setup != nil {
			setup()
		}
		close(ready)
		for job := range t.jobs {
			job()
		}
	}()
	<-ready
	return t
}

// do runs f on the thread and waits for it.
func (t *thread) do(f func()) {
	done := make(chan struct{})
	t.jobs <- func() { defer close(done); f() }
	<-done
}

// setNice sets the nice value of the calling thread. If the kernel refuses, the value is unchanged; the result
// describes the setting in effect.
//
// Nothing in the lab runs under a real-time policy. A real-time thread that reaps a process spins in the kernel while
// another thread is using that process's /proc entries, and spins for ever if that thread is waiting for the processor
// (seen on Linux 6.18: release_task, d_invalidate, shrink_dcache_parent).
func setNice(nice int) string {
	if err := unix.Setpriority(unix.PRIO_PROCESS, 0, nice); err != nil {
		return "nice unchanged (" + err.Error() + ")"
	}
	return "nice " + strconv.Itoa(nice)
}

// setAutogroup gives the session of pid a nice value among sessions, where the kernel groups them; otherwise it does nothing.
func setAutogroup(pid, nice int) {
	_ = os.WriteFile(autogroupFile(pid), []byte(strconv.Itoa(nice)), 0) // absent on many kernels, refused to ordinary users: no harm
}
