// Package assistant runs the small programs that know an application, and reads what they say. They follow the convention
// of monitoring plugins: a status from 0 to 3, and a line of text. docs/tasks/assistants.md describes the lines.
package assistant

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"syscall"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/check/drift"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/worker"
	"github.com/holdfast-ha/holdfast/pkg/platform/sandbox"
)

// The statuses of an assistant.
const (
	OK = iota
	Warning
	Critical
	Unknown
)

const (
	// Limit is how long an assistant may run.
	Limit     = 10 * time.Second
	maxOutput = 64 << 10
)

// An Order is what a shipped assistant gets on its standard input.
type Order struct {
	Question drift.Question
	// Server is the oldest process that runs the assistant's program. On a standby it has only that program.
	Server drift.Runner
	PIDs   []int
	// CommandLine is that of its unit, for a server that overwrites its own.
	CommandLine string
	// Mentioned are the names of the long options in the scripts and other files that take part in such a server's start.
	Mentioned []string
	// Open are the files that its processes have open. MoreOpen means that there may be others.
	Open     []string
	MoreOpen bool
	Deleted  []drift.Deleted
	// Files may be its configuration. On a standby, Config is the holder's main file, and Options are the holder's.
	Files       []string
	Config      string
	Options     []string
	MountPoints []string
	// Addresses are where clients reach it. Without Clients, the assistant must not connect.
	Addresses []netip.AddrPort
	Clients   bool
}

// A Job is one run of an assistant: a shipped one with its order, or else a command.
type Job struct {
	Shipped              string
	Order                Order
	Command, Environment []string
	UID, GID             uint32
	Groups               []uint32
}

// An Answer is how it has ended.
type Answer struct {
	Status int
	Output string
	// Exposed says how and why it has run without a private view. Hindered means that the view has made it fail.
	Exposed  string
	Hindered bool
}

// Run runs an assistant through clworker, in a view in which its writes go nowhere. It ends all that the assistant has started.
func Run(ctx context.Context, j Job) (Answer, error) {
	program, err := worker.Path()
	if err != nil {
		return Answer{}, err
	}
	return RunWith(ctx, program, j)
}

// RunWith is like Run, with another program in place of clworker.
func RunWith(ctx context.Context, program string, j Job) (a Answer, err error) {
	ctx, cancel := context.WithTimeoutCause(ctx, Limit, fmt.Errorf("it has not ended after %v", Limit))
	defer cancel()
	// As nobody, the tools of root's server could not read its configuration, and would call that a fault.
	p := sandbox.Program{Command: append([]string{program, "assist", "--"}, j.Command...), UID: j.UID, GID: j.GID, Groups: j.Groups, OrNobody: j.Shipped == "",
		Environment: append([]string{"PATH=/usr/local/bin:/usr/bin:/bin:/usr/sbin:/sbin", "HOME=/", "LC_ALL=C", "GOMAXPROCS=1"}, j.Environment...)}
	if j.Shipped != "" {
		p.Command = []string{program, "assist", j.Shipped}
		if p.Input, err = json.Marshal(j.Order); err != nil {
			return a, err
		}
	}
	r, err := sandbox.Run(ctx, p)
	if a = (Answer{Status: r.Status, Output: r.Output, Hindered: r.Hindered}); r.Demoted {
		a.Exposed = "what only root may read: it ran as nobody, because " + r.Exposed.Error()
	} else if r.Exposed != nil {
		a.Exposed = "that it changes nothing: it ran with its user's rights, because " + r.Exposed.Error()
	}
	return a, err
}

// Exec replaces this process with an assistant that the definition names. It returns only if that fails.
func Exec(command []string) error {
	if len(command) == 0 {
		return errors.New("no assistant is named")
	}
	drift.Unconfine()
	return fmt.Errorf("%s cannot be run: %w", command[0], syscall.Exec(command[0], command, os.Environ())) //nolint:gosec // the daemon has checked it
}
