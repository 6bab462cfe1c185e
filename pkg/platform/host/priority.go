package host

import (
	"os/exec"
	"runtime"
	"strconv"

	"golang.org/x/sys/unix"
)

// The service manager gives the daemon a negative nice value, so that a busy machine keeps its lease. Programs that
// inherited it would compete with the heartbeats. Start takes it from them, and so does DropPriority.

const niceCommand = "/usr/bin/nice"

// favour returns by how much this process's nice value is below the usual one, or 0 if it is not.
func favour() int {
	nice, err := unix.Getpriority(unix.PRIO_PROCESS, 0)
	if runtime.GOOS == "linux" {
		nice = 20 - nice // the system call's own scale
	}
	if err != nil {
		return 0
	}
	return max(0, -nice)
}

// DropPriority makes the command run at the usual priority from its first instruction, and reports whether that has
// changed the command. It is for commands that os/exec or StartFavoured will start.
func DropPriority(cmd *exec.Cmd) bool {
	by := favour()
	if by == 0 || cmd.Err != nil {
		return false
	}
	for _, program := range []string{cmd.Path, niceCommand} { // nice would turn a missing program into an exit status
		if _, err := exec.LookPath(program); err != nil {
			return false
		}
	}
	cmd.Path, cmd.Args = niceCommand, append([]string{"nice", "-n", strconv.Itoa(by), cmd.Path}, cmd.Args[1:]...)
	return true
}
