//go:build deadman_mutants

package main

import (
	"os"

	"golang.org/x/sys/unix"
)

var (
	without = os.Getenv("DEADMAN_WITHOUT") // the defence to disable
	stopAt  = os.Getenv("DEADMAN_STOP_AT") // where the process stops itself, once, if the file named by DEADMAN_STOP_WHEN exists
	trigger = os.Getenv("DEADMAN_STOP_WHEN")
)

func mutant(defence string) bool { return without == defence }

// interrupt stops the process as SIGSTOP from outside would, at exactly this point.
func interrupt(point string) {
	if stopAt != point {
		return
	}
	if _, err := os.Stat(trigger); err != nil {
		return
	}
	stopAt = ""
	_ = unix.Tgkill(os.Getpid(), unix.Gettid(), unix.SIGSTOP) // signal this thread; if sent to the process, another thread may take it first
}
