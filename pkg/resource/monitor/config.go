package monitor

import (
	"context"
	"log/slog"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/endpoint"
	"github.com/holdfast-ha/holdfast/pkg/platform/iostall"
	"github.com/holdfast-ha/holdfast/pkg/resource/monitor/portcheck"
)

// Defaults of a monitor's attributes. Stabilization only limits how long an application may take to become healthy for
// the first time. After that a failure counts immediately, even within the stabilization period.
const (
	DefaultInterval             = 60 * time.Second
	DefaultProcessStabilization = 10 * time.Second
	DefaultMethodStabilization  = 60 * time.Second // custom and startup monitors
	DefaultRestartCount         = 3
	DefaultHungSignal           = 9
	defaultMethodTimeout        = 60 * time.Second // of notify methods
)

// Types, modes and failure actions, in the spelling of the definition.
const (
	TypeProcess     = "process"
	TypeCustom      = "custom"
	TypeAgent       = "agent"
	ModeLongRunning = "longrunning"
	ModeStartup     = "startup"
	ModeBoth        = "both"
	ActionNotify    = "notify"
	ActionFallover  = "fallover"
)

// A Kind says what an Event is about.
type Kind string

// The kinds of events.
const (
	Died       Kind = "died"       // a process ended
	Hung       Kind = "hung"       // a monitor method timed out
	Unhealthy  Kind = "unhealthy"  // a monitor method reported a failure
	Restarting Kind = "restarting" // the application is being cleaned up and restarted on this node
	Recovered  Kind = "recovered"  // the monitor found it healthy after a restart
	Failed     Kind = "failed"     // restarts are used up; Action says what the monitor wants
	Blind      Kind = "blind"      // the monitor cannot tell whether it is well; the watch goes on
	Lapsed     Kind = "lapsed"     // it answers again, after too few failed questions for a restart
)

// An Event reports a monitor's observation, or the action taken on it.
type Event struct {
	App     string
	Monitor string
	Kind    Kind
	Action  string // Failed: ActionNotify or ActionFallover
	Detail  string // one sentence
	// FailedAt is when the first question of the newest failure was asked. The end of a process does not set it.
	FailedAt time.Time
}

// A Method is an administrator's script to run.
type Method struct {
	Op      string // monitor, notify
	Path    string
	Args    []string
	Timeout time.Duration
	Signal  int // sent to the method's process group on timeout, before it is killed
}

// An Outcome says how a method ended.
type Outcome struct {
	Exit int
	Hung bool  // it did not end in time
	Err  error // nil: exit 0
	// CannotRun means that the script, its interpreter or a command in it is missing or may not be run.
	CannotRun bool
}

// A Claim describes how likely a process is to belong to the application.
type Claim int

// The claims; a later one is stronger.
const (
	Foreign  Claim = iota // belongs to another application, or predates this one's start
	Older                 // predates it, but the start may have found the application running; counts if nothing else matches and no old pid file misleads
	Possible              // no known owner and young enough; a service manager or operator may have started it for the application
	Own
)

// Config says what to watch, and how to act on it. Run, Cleanup, Restart and Report may be called from several goroutines, but
// Cleanup and Restart never at the same time.
type Config struct {
	App      cluster.ApplicationController
	Monitors []cluster.ApplicationMonitor

	// Run runs a method. It returns soon after the context is done.
	Run func(ctx context.Context, m Method) Outcome
	// Whose returns the application's claim to a process with the given start time (in system ticks). Only claimed
	// processes are watched, the application's own first. If Whose is nil, all processes count as its own.
	Whose func(ctx context.Context, pid int, started uint64) Claim
	// Own lists the application's own processes. It is nil if they are unknown.
	Own func(ctx context.Context) []int
	// MainProcess queries the application's service manager, as executor.Supervisor describes. It is nil if there is
	// none.
	MainProcess func(ctx context.Context) (pid int, failed bool)
	// AwaitRequestedStart is described by executor.RestartWatcher, and may be nil.
	AwaitRequestedStart func(ctx context.Context) time.Time
	// MayBeStarting and Twins are described by executor.HandWatcher. Either may be nil.
	MayBeStarting func(ctx context.Context, within time.Duration) bool
	Twins         func() []int
	// Programs, Presumed and Heirless are described by executor.Bequeather. They may be nil.
	Programs func() []string
	Presumed func() []string
	Heirless func(programs []string) (heirless bool, strangers []int)
	// Look probes the application's agent once, at the given depth. It is used by monitors of type agent.
	Look func(ctx context.Context, depth int) (State, string)
	// Ask asks a port or a URL once, for monitors of those types. It returns soon after the context is done.
	Ask func(ctx context.Context, e endpoint.Endpoint) portcheck.Result
	// Cleanup stops the remains of the application, using the method or, if that is empty, the stop script. Restart
	// starts it again, using the method or the start script.
	Cleanup func(ctx context.Context, method string) error
	Restart func(ctx context.Context, method string) error
	// AwaitStorage blocks while the application lacks storage that it needs, or until the context is done. No restart is
	// made or counted meanwhile. It may be nil.
	AwaitStorage func(ctx context.Context)
	// Report is called for each event, in order. It must not block.
	Report func(Event)
	// Judged is called when Memory.Awaited may have changed. It must not block, and may be nil.
	Judged func()
	// Running means that the application is known to be running already (it was adopted). It then gets only the
	// remainder of its stabilization time.
	Running bool
	// Suspect means that the application is known to be unhealthy, so an event is reported when its monitors find it
	// healthy.
	Suspect bool
	// Memory carries state from earlier watches of the application, and is updated by this one. It is nil if nothing is
	// known.
	Memory *Memory
	// Proofs knows which scripts have passed. If it is nil, every failure of a script counts.
	Proofs *Proofs
	// Data are the disks of the application's group. Monitor timeouts are paused while these disks stall. It may be
	// nil.
	Data   *iostall.Disks
	Logger *slog.Logger
}

func interval(m *cluster.ApplicationMonitor) time.Duration {
	if m.MonitorInterval > 0 {
		return m.MonitorInterval
	}
	if m.Type == TypeAgent {
		return cluster.DefaultAgentMonitorInterval
	}
	if m.Asks() {
		return cluster.DefaultEndpointInterval
	}
	return DefaultInterval
}

// Stabilization returns how long an application may take before the monitor first finds it healthy.
func Stabilization(m *cluster.ApplicationMonitor) time.Duration {
	switch {
	case m.Stabilization > 0:
		return m.Stabilization
	case m.Type == TypeProcess:
		return DefaultProcessStabilization
	}
	return DefaultMethodStabilization
}

func longRunning(m *cluster.ApplicationMonitor) bool { return m.Mode != ModeStartup }
func startup(m *cluster.ApplicationMonitor) bool     { return m.Mode == ModeStartup || m.Mode == ModeBoth }

func action(m *cluster.ApplicationMonitor) string {
	if m.FailureAction == ActionFallover {
		return ActionFallover
	}
	return ActionNotify
}

// Final is an error of Config.Cleanup that another try would only repeat, so the remaining restarts are given up.
type Final struct{ Err error }

func (f Final) Error() string { return f.Err.Error() }
func (f Final) Unwrap() error { return f.Err }
