package executor

import (
	"context"
	"time"
)

// A MissingError from Validate says that an agent, a unit or the program of a unit is not on this node.
type MissingError struct {
	// Path is the file that is missing, if that is known. It may lie on a file system that another node has mounted.
	Path string
	Err  error
}

func (e *MissingError) Error() string { return e.Err.Error() }
func (e *MissingError) Unwrap() error { return e.Err }

// A RejectedError from Validate says that an agent's own validation has failed. The agent may only be missing what its
// group brings along, and its output is the only hint.
type RejectedError struct {
	Output string
	// MayStart says that the agent only objects to its arguments. Some do so for settings that a start does not use:
	// nginx has no valid default for its status URL.
	MayStart bool
	Err      error
}

func (e *RejectedError) Error() string { return e.Err.Error() }
func (e *RejectedError) Unwrap() error { return e.Err }

// A Surveyor is an Executor that can check many resources at about the cost of one. Survey changes nothing, and returns
// a report for each resource, in order.
type Surveyor interface {
	Survey(ctx context.Context, list []Resource) []Report
}

// A Report is what a survey found out about one application.
type Report struct {
	Err    error // what Validate would return
	Status Status
	Detail string
	// Names are all agents that mean this application. StopsToo are those whose applications stop when it is stopped.
	Names, StopsToo []string
	Warnings        []Warning
}

// A Warning is a risk that does not prevent a start.
type Warning struct {
	Kind                 WarningKind
	Why, Advice, Command string
}

// A WarningKind says what a Warning is about.
type WarningKind int

const (
	StartsAtBoot    WarningKind = iota // the system starts the application at boot, wherever its group runs
	StartsWithOther                    // the system starts it with something else, which does not start at boot
	NoProcess                          // it counts as running whatever happens to its processes
)

type intervalKey struct{}

// WithMonitorInterval tells the calls under the context that they belong to a monitor with this interval.
func WithMonitorInterval(ctx context.Context, interval time.Duration) context.Context {
	return context.WithValue(ctx, intervalKey{}, interval)
}

// MonitorTimeout is how long an agent may take to check its application: what the definition says, or else the agent's
// own timeout or the interval of the monitor that asks, whichever is longer.
func MonitorTimeout(ctx context.Context, r Resource, own time.Duration) time.Duration {
	if r.App != nil && r.App.MonitorTimeout > 0 {
		return r.App.MonitorTimeout
	}
	interval, _ := ctx.Value(intervalKey{}).(time.Duration)
	return max(own, interval)
}
