package aix

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
	"github.com/holdfast-ha/holdfast/pkg/util/syncs"
)

// Defaults of Options.
const (
	DefaultQueryTimeout   = 10 * time.Second // for a read-only command
	DefaultLockTimeout    = 5 * time.Second  // wait for a volume group's lock before looking for its owner
	DefaultProbeWait      = 50 * time.Millisecond
	DefaultUnmountTimeout = 10 * time.Second
	DefaultStartTimeout   = 60 * time.Second // of a subsystem
	DefaultStopTimeout    = 60 * time.Second
	DefaultWatchEvery     = 2 * time.Second // between polls of the interfaces
	DefaultSyncPartitions = 4
)

// commandDirs are the directories that hold AIX's commands.
var commandDirs = []string{"/usr/sbin", "/usr/bin", "/etc", "/sbin", "/usr/lib/ras"}

// Options configure the executors. Runner is required.
type Options struct {
	Runner *executor.Runner
	// CommandDir, if set, is the only directory searched for commands. By default AIX's directories are searched.
	CommandDir   string
	QueryTimeout time.Duration
	LockTimeout  time.Duration
	// ProbeWait is how long to wait for another host to answer for an address. If it is negative, addresses are taken
	// without checking.
	ProbeWait  time.Duration
	WatchEvery time.Duration
	// SyncPartitions is how many partitions syncvg copies at once.
	SyncPartitions int
	// DeviceDir holds the disks' devices, and defaults to /dev. RawDiskDir holds the links for applications, and
	// defaults to cluster.RawDiskDir.
	DeviceDir, RawDiskDir string
	// Poke triggers a neighbour lookup by sending something to the address. The default sends an empty UDP datagram.
	Poke   func(netip.Addr)
	Logger *slog.Logger
}

// A System runs AIX's commands for all executors of this package. It is safe for concurrent use.
type System struct {
	o   Options
	log *slog.Logger

	mounts  *executor.Holdings[heldMount]
	disks   *executor.Holdings[heldDisk]
	exports *executor.Holdings[string]
	uplinks *executor.Holdings[bool] // the interfaces whose uplink was up in this boot

	tests     syncs.Flights // the commands that test disks, by disk
	sizes     sync.Map      // an lvm.VolumeGroup for each name, as it was when this node last changed it
	diskLists sync.Map      // a diskList for each resource
}

// New creates a System.
func New(o Options) *System {
	def(&o.QueryTimeout, DefaultQueryTimeout)
	def(&o.LockTimeout, DefaultLockTimeout)
	def(&o.ProbeWait, DefaultProbeWait)
	def(&o.WatchEvery, DefaultWatchEvery)
	def(&o.SyncPartitions, DefaultSyncPartitions)
	def(&o.DeviceDir, "/dev")
	def(&o.RawDiskDir, cluster.RawDiskDir)
	if o.Poke == nil {
		o.Poke = poke
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	return &System{o: o, log: o.Logger.With("component", "aix"),
		mounts:  executor.NewHoldings[heldMount](o.Runner, executor.KindFileSystem, o.Logger),
		disks:   executor.NewHoldings[heldDisk](o.Runner, executor.KindRawDisk, o.Logger),
		uplinks: executor.NewHoldings[bool](o.Runner, "uplink", o.Logger),
		exports: executor.NewHoldings[string](o.Runner, executor.KindNFSExport, o.Logger)}
}

func def[T comparable](p *T, v T) {
	var zero T
	if *p == zero {
		*p = v
	}
}

// Executors returns one executor for each kind that this package supports.
func (s *System) Executors() []executor.Executor {
	return []executor.Executor{s.ServiceIP(), s.PersistentIP(), s.VolumeGroups(), s.FileSystems(), s.AllFileSystems(), s.RawDisks(), s.Exports(), s.Subsystems()}
}

// poke sends an empty datagram to the discard port.
func poke(a netip.Addr) {
	c, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(netip.AddrPortFrom(a, 9)))
	if err != nil {
		return
	}
	_, _ = c.Write([]byte{0})
	_ = c.Close()
}

// find looks a command up.
func (s *System) find(name string) (string, error) {
	dirs := commandDirs
	if s.o.CommandDir != "" {
		dirs = []string{s.o.CommandDir}
	}
	for _, d := range dirs {
		path := filepath.Join(d, name)
		if info, err := os.Stat(path); err == nil && info.Mode().IsRegular() && info.Mode().Perm()&0o111 != 0 {
			return path, nil
		}
	}
	return "", fmt.Errorf("the command %s is not in %s on this node", name, strings.Join(dirs, ", "))
}

// need checks that the commands exist.
func (s *System) need(names ...string) error {
	var errs []error
	for _, n := range names {
		if _, err := s.find(n); err != nil {
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}

// A step is one command of one resource.
type step struct {
	r       executor.Resource
	op      string
	timeout time.Duration // if 0, the context's deadline applies
	look    bool          // the command is read-only
	output  int           // bytes of output to keep; 0 for the runner's limit
	command string
	args    []string
}

func (s *System) run(ctx context.Context, st step) executor.Outcome {
	path, err := s.find(st.command)
	if err != nil {
		return executor.Outcome{Exit: -1, Err: err}
	}
	return s.o.Runner.Run(ctx, executor.Command{Scope: executor.ScopeOf(st.r), Op: st.op, Path: path, Args: st.args, Trusted: true, NeverDetaches: true,
		Unrecorded: st.look, Once: st.look, Timeout: st.timeout, OutputLimit: st.output, Env: []string{"LANG=C", "PATH=/usr/bin:/etc:/usr/sbin:/usr/ucb:/sbin:/bin"}})
}

// ask runs a command that changes nothing.
func (s *System) ask(ctx context.Context, r executor.Resource, command string, args ...string) executor.Outcome {
	return s.run(ctx, step{r: r, op: "look", timeout: s.o.QueryTimeout, look: true, command: command, args: args})
}

// do runs a command that changes something, limited only by the context.
func (s *System) do(ctx context.Context, r executor.Resource, op, command string, args ...string) executor.Outcome {
	return s.run(ctx, step{r: r, op: op, command: command, args: args})
}

// has reports whether a message with this id is in the output.
func has(o executor.Outcome, id string) bool { return strings.Contains(o.Output, id) }

// failed returns the error for a failed command. It uses the command's messages, which are more informative than its
// exit status.
func failed(o executor.Outcome) error {
	var messages []string
	for l := range strings.Lines(o.Output) {
		if l = strings.Join(strings.Fields(l), " "); l != "" && len(messages) < 6 {
			messages = append(messages, l)
		}
	}
	if len(messages) == 0 || o.Exit < 0 {
		return o.Err
	}
	text := strings.Join(messages, " ")
	text = phrase.ShortenMiddle(text, 400)
	return fmt.Errorf("%w: %q", errStatus(o), text)
}

// errStatus returns the outcome's error without the quoted last line.
func errStatus(o executor.Outcome) error {
	if o.Exit > 0 {
		return fmt.Errorf("exit status %d", o.Exit)
	}
	return o.Err
}

// atWork returns an error if a command of this or an earlier daemon is still running on the resource, which makes the
// observed state unreliable.
func (s *System) atWork(r executor.Resource) error {
	scope := executor.ScopeOf(r)
	if err := s.o.Runner.Blocked(scope); err != nil {
		return err
	}
	if at := s.o.Runner.Unfinished(scope); len(at) > 0 {
		return fmt.Errorf("%s of %s is still running: %w", at[0].Op, scope, executor.ErrStuck)
	}
	return nil
}

func unknown(err error) executor.Result {
	return executor.Result{Status: executor.Unknown, Detail: err.Error(), Err: err}
}

func say(status executor.Status, format string, args ...any) executor.Result {
	return executor.Result{Status: status, Detail: fmt.Sprintf(format, args...)}
}

// because builds the result of an operation that did not reach its goal, from the observed state and the cause.
func because(seen executor.Result, err error) executor.Result {
	return executor.Result{Status: seen.Status, Detail: err.Error(), Err: err}
}

// errMissing returns the error for a resource of the wrong kind.
func errMissing(what string) error {
	return fmt.Errorf("internal error: the resource has no %s", what)
}

// LogError writes up to 1024 bytes to the system's error log, where errpt shows the entry as OPMSG.
func (s *System) LogError(ctx context.Context, text string) error {
	text = phrase.ShortenMiddle(text, 1024)
	o := s.run(ctx, step{r: executor.Resource{Kind: "errlog", Name: "errlogger"}, op: "errlogger", timeout: s.o.QueryTimeout, look: true,
		command: "errlogger", args: []string{text}})
	if o.Err != nil {
		return fmt.Errorf("write to the system's error log: %w", failed(o))
	}
	return nil
}
