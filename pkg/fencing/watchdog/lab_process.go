package watchdog

import (
	"fmt"
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/fencing/deadman/wire"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// LabProcess is the lab's stand-in for the AIX halt backend. No timer runs outside the node, so only the deadman itself
// can stop the node, and silence proves nothing to the other nodes.
const LabProcess = "lab-process"

type labProcess struct {
	path    string // of the lab's watchdog, which is used only to end the node
	fd      int    // stands for the device, so that a successor finds its predecessor
	timeout time.Duration
}

func openLabProcess(path string) (Device, error) {
	fd, err := unix.Open("/dev/null", unix.O_WRONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil, fmt.Errorf("open /dev/null: %w", err)
	}
	return &labProcess{path: path, fd: fd}, nil
}

func (d *labProcess) Facts() Facts {
	return Facts{Name: LabProcess, Class: lease.Process, Warnings: []wire.Warning{wire.ByLab.Warning()}}
}
func (d *labProcess) Descriptor() int { return d.fd }
func (d *labProcess) Pet() error      { return nil }
func (d *labProcess) SetTimeout(t time.Duration) (time.Duration, error) {
	d.timeout = t
	return t, nil
}
func (d *labProcess) Timeout() (time.Duration, error) { return d.timeout, nil }
func (d *labProcess) Stop() error                     { return unix.Close(d.fd) }
func (d *labProcess) Reset()                          { _ = ResetByLab(d.path) } // a failure cannot be handled
