package main

import (
	"os"
	"os/exec"
	"runtime"
	"runtime/debug"

	"github.com/holdfast-ha/holdfast/pkg/platform/host"
	"github.com/holdfast-ha/holdfast/pkg/resource/linux/diskprobe"
)

// runDisks implements `clstrmgrd disks`, the process that waits for disks in the daemon's place. It ends with the daemon.
func runDisks() int {
	runtime.GOMAXPROCS(1) // keep this process small
	debug.SetGCPercent(50)
	diskprobe.Serve(os.Stdin, os.Stdout)
	return exitOK
}

func disksCommand() (*exec.Cmd, error) {
	self, err := host.Program()
	if err != nil {
		return nil, err
	}
	return exec.Command(self, "disks"), nil
}
