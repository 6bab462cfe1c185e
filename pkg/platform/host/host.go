// Package host wraps the operating system queries that differ between AIX and Linux: the current boot, the peer of a
// socket, the exit of a child, and the running processes.
//
// The system is selected at run time. A Linux program configured with `system: aix` uses the AIX code with an emulator
// of AIX's commands, which is how that code is tested. Only the system calls themselves are selected at build time.
package host

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"sync/atomic"
	"time"
)

// The names of the systems, as the node file has them.
const (
	Linux = "linux"
	AIX   = "aix"
)

// A System answers queries about the operating system. It is safe for concurrent use.
type System interface {
	Name() string
	// Boot identifies the current boot.
	Boot(ctx context.Context) (Boot, error)
	// MachineID returns an id that is stable across boots, or "" if the machine has none.
	MachineID() string
	// Peer returns the user and the groups of the process connected to this unix socket. AIX reports only one group.
	Peer(fd int) (uid int, groups []int, err error)
	// AwaitExit waits until the child exits, without reaping it, so that its pid and process group id cannot be reused
	// yet.
	AwaitExit(pid int)
}

// A Boot is what the system says of its boot.
type Boot struct {
	// Mark is the same for as long as the system runs.
	Mark string
	// Unique means that no other boot of any machine has the same mark. Otherwise two boots in quick succession may
	// share one.
	Unique bool
}

var here atomic.Pointer[System]

// Here returns the system that the program runs on, or is configured to emulate.
func Here() System {
	if s := here.Load(); s != nil {
		return *s
	}
	return native()
}

// Use selects the system that Here returns; an empty name means the native one. commandDir, if not empty, is the only
// directory searched for AIX's commands. Call Use once, before any other function.
func Use(name, commandDir string) {
	if name == AIX || name == "" && runtime.GOOS == AIX {
		var s System = &aixSystem{commandDir: commandDir}
		here.Store(&s)
		return
	}
	here.Store(nil)
}

// OnAIX reports whether the program runs on AIX or emulates it.
func OnAIX() bool { return Here().Name() == AIX }

// aixDirs are the directories that hold AIX's commands.
var aixDirs = []string{"/usr/bin", "/usr/sbin", "/etc", "/sbin", "/usr/lib/ras"}

// Command returns the path of an AIX command. For a missing command it returns the expected path.
func Command(name string) string {
	dirs := aixDirs
	if s, ok := Here().(*aixSystem); ok && s.commandDir != "" {
		dirs = []string{s.commandDir}
	}
	for _, d := range dirs {
		path := filepath.Join(d, name)
		if info, err := os.Stat(path); err == nil && info.Mode().IsRegular() && info.Mode().Perm()&0o111 != 0 {
			return path
		}
	}
	return filepath.Join(dirs[0], name)
}

// patience is the timeout for a read-only command.
const patience = 10 * time.Second

// started is the path by which this program was invoked, made absolute before the working directory can change.
var started, _ = filepath.Abs(os.Args[0])

// Program returns the path of this program, for starting it again in another role. Linux provides it in /proc, but AIX
// does not.
func Program() (string, error) {
	if self, err := os.Executable(); err == nil {
		return self, nil
	}
	if filepath.Base(os.Args[0]) == os.Args[0] { // it was found on the search path
		return exec.LookPath(os.Args[0])
	}
	return started, nil
}
