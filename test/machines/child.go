//go:build linux

package machines

import (
	"os/exec"
	"runtime"
	"sync"
	"syscall"
)

// StartChild starts a command that is killed when this process ends.
//
// Linux sends that signal when the thread that started the child ends, and Go ends a thread whenever a goroutine exits
// while locked to it. So all children are started from one thread that lasts.
func StartChild(cmd *exec.Cmd) error {
	if cmd.SysProcAttr == nil {
		cmd.SysProcAttr = &syscall.SysProcAttr{}
	}
	cmd.SysProcAttr.Pdeathsig = syscall.SIGKILL
	started := make(chan error)
	lastingThread() <- func() { started <- cmd.Start() }
	return <-started
}

var lastingThread = sync.OnceValue(func() chan<- func() {
	jobs := make(chan func())
	go func() {
		runtime.LockOSThread()
		for job := range jobs {
			job()
		}
	}()
	return jobs
})
