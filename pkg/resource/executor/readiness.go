package executor

import (
	"context"
	"time"
)

// A MissingError from Validate says that an agent, a unit or the program of a unit is not on this node.
type MissingError struct {
	// Path is the missing file, if known. It may be on a file system that another node has mounted.
	Path string
	Err  error
}

func (e *MissingError) Error() string { return e.Err.Error() }
func (e *MissingError) Unwrap() error { return e.Err }

// A RejectedError from Validate means that an agent's own validation has failed. The agent may only lack something that
// its group provides, and its output is the only hint.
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

// A Report is a survey's result for one application.
type Report struct {
	Err    error // what Validate would return
	Status Status
	Detail string
	// Names lists all agents that refer to this application. StopsToo lists the agents whose applications stop along
	// with it.
	Names, StopsToo []string
	Warnings        []Warning
}

// A Warning is a risk that does not prevent a start.
type Warning struct {
	Kind                 WarningKind
	Why, Advice, Command string
	// Down says that the application counts as running although its service is known not to run.
	Down bool
}

// ThisNode stands for the node in the advice of a Warning. Other nodes show its name instead.
const ThisNode = "this node"

// A WarningKind classifies a Warning.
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

// IsMonitor reports whether a monitor's routine check makes the call.
func IsMonitor(ctx context.Context) bool { return ctx.Value(intervalKey{}) != nil }

// MonitorTimeout returns how long an agent may take to check its application: the definition's timeout, or else the
// longer of the agent's own timeout and the calling monitor's interval.
func MonitorTimeout(ctx context.Context, r Resource, own time.Duration) time.Duration {
	if r.App != nil && r.App.MonitorTimeout > 0 {
		return r.App.MonitorTimeout
	}
	interval, _ := ctx.Value(intervalKey{}).(time.Duration)
	return max(own, interval)
}
