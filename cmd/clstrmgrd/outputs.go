package main

import (
	"context"
	"fmt"
	"io"
	"os/signal"
	"runtime/debug"
	"syscall"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// runOutputs implements `clstrmgrd outputs DIR...`, the process that bounds the applications' output. The daemon starts
// it, and it outlives the daemon for as long as an application does.
func runOutputs(dirs []string, stderr io.Writer) int {
	debug.SetGCPercent(50) // keep this process small
	signal.Ignore(syscall.SIGPIPE, syscall.SIGHUP)
	err := executor.KeepOutputs(context.Background(), dirs, func(err error) { fmt.Fprintf(stderr, "clstrmgrd outputs: %v\n", err) })
	if err != nil {
		fmt.Fprintf(stderr, "clstrmgrd outputs: %v\n", err)
		return exitUsage
	}
	return exitOK
}
