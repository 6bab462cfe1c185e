package executor

import (
	"bytes"
	"os"
	"strconv"
	"sync"

	"golang.org/x/sys/unix"
)

// The daemon's service sets a restrictive umask and disables core dumps, because the daemon's files are private and
// keys are in its memory. The applications that it starts should not inherit these settings. They get the system's
// defaults for services.

const usualUmask = 0o022 // systemd.exec(5), UMask=

// ownUmask returns this process's umask as of the first call. Reading it other than from /proc would require setting
// it.
var ownUmask = sync.OnceValue(func() int {
	status, err := os.ReadFile("/proc/self/status")
	if err != nil {
		return usualUmask
	}
	_, rest, found := bytes.Cut(status, []byte("\nUmask:"))
	value, _, _ := bytes.Cut(rest, []byte("\n"))
	mask, err := strconv.ParseInt(string(bytes.TrimSpace(value)), 8, 32)
	if !found || err != nil { // a kernel before 4.7
		return usualUmask
	}
	return int(mask)
})

// resetUmask gives the calling thread and its children the usual umask, and reports whether it changed the thread.
func resetUmask() bool {
	// Threads share the umask, root and working directory, so unshare them for this thread.
	if ownUmask() == usualUmask || unix.Unshare(unix.CLONE_FS) != nil {
		return false
	}
	unix.Umask(usualUmask)
	return true
}

// A limit applies to the whole process. So it is raised while a child is forked, and lowered after the last concurrent
// fork.
var coreLimit struct {
	sync.Mutex
	forking int
	own     unix.Rlimit
}

// raiseCoreLimit gives children forked before lower is called the core limit of the system's first process, which every
// service without its own limit inherits.
func raiseCoreLimit() (lower func()) {
	l := &coreLimit
	l.Lock()
	defer l.Unlock()
	var usual unix.Rlimit
	if l.forking == 0 {
		err := unix.Getrlimit(unix.RLIMIT_CORE, &l.own)
		if err != nil || unix.Prlimit(1, unix.RLIMIT_CORE, nil, &usual) != nil || usual == l.own || unix.Setrlimit(unix.RLIMIT_CORE, &usual) != nil {
			return func() {}
		}
	}
	l.forking++
	return func() {
		l.Lock()
		defer l.Unlock()
		if l.forking--; l.forking == 0 {
			_ = unix.Setrlimit(unix.RLIMIT_CORE, &l.own) // lowering a limit never fails
		}
	}
}
