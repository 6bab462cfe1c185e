package drbd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/platform/iostall"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/replica"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

const (
	// lookEvery is the time between two looks at DRBD's state. A lost connection wakes the holder at once.
	lookEvery  = time.Second
	lookRarely = 20 * time.Second
	// A change of role is tried every retryEvery, for roleLimit. DRBD needs a moment to notice that the old primary is
	// dead, and udev opens a device briefly after each writer.
	retryEvery = 100 * time.Millisecond
	roleLimit  = 15 * time.Second
)

// A Runner runs programs. *executor.Runner implements it.
type Runner interface {
	Run(ctx context.Context, c executor.Command) executor.Outcome
	Blocked(s executor.Scope) error
	Unfinished(s executor.Scope) []executor.Record
}

// System is what the executor needs of the operating system besides programs and plain files.
type System interface {
	// Listen creates a FIFO, and calls wake whenever something is written to it, until ctx ends.
	Listen(ctx context.Context, path string, wake func()) error
	// Unused returns an error unless the path leads to a block device that nothing on this node uses.
	Unused(ctx context.Context, disk string) error
	// Netlink sends a message to a family of generic netlink, and returns the answer. Both begin with the generic header.
	Netlink(ctx context.Context, family string, request []byte) ([]byte, error)
}

// Options configure the executor. Runner and Cluster are required.
type Options struct {
	Runner  Runner
	Cluster replica.Keeper
	Logger  *slog.Logger
	// Root is the directory that stands for /, and System replaces the operating system. Both are for tests.
	Root   string
	System System
}

// Mirrors is the executor of mirrored disks.
type Mirrors struct {
	host    *host
	system  System
	cluster replica.Keeper
	log     *slog.Logger

	mu    sync.Mutex
	disks map[string]*memory
}

var (
	_ replica.Replicator = (*Mirrors)(nil)
	_ replica.Listener   = (*Mirrors)(nil)
	_ replica.Warner     = (*Mirrors)(nil)
	_ executor.Watcher   = (*Mirrors)(nil)
)

// New returns the executor of mirrored disks.
func New(o Options) *Mirrors {
	if o.System == nil {
		o.System = system{}
	}
	return &Mirrors{host: &host{runner: o.Runner, root: o.Root}, system: o.System, cluster: o.Cluster, disks: map[string]*memory{},
		log: cmp.Or(o.Logger, slog.New(slog.DiscardHandler)).With("component", "mirrored disk")}
}

// A memory is what the calls for one disk share.
type memory struct {
	// turn is held for each change, except a demotion: that may have to wait until Lead lets the writes go on.
	turn chan struct{}
	// formatting means that the disk is primary only to get its file system.
	formatting atomic.Bool
	// vouched means that Peer has called the peer current since the last Stale, so the log may be about to say so.
	vouched atomic.Bool
	// invitation is the newest from the holder, and heard announces it.
	invitation atomic.Pointer[invitation]
	heard      chan struct{}
	// trouble is why the holder cannot invite its peer.
	trouble atomic.Pointer[string]
	// differingKiB is how much a verification has found to differ between the copies.
	differingKiB atomic.Int64
}

// A mirror is one mirrored disk during one call.
type mirror struct {
	kernel
	*memory
	group   string
	system  System
	cluster replica.Keeper
	log     *slog.Logger
}

func (x *Mirrors) mirror(r executor.Resource) mirror {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.disks[r.Name] == nil {
		x.disks[r.Name] = &memory{turn: make(chan struct{}, 1), heard: make(chan struct{}, 1)}
	}
	return mirror{Mirror: r.Mirror, host: x.host, scope: executor.ScopeOf(r), memory: x.disks[r.Name], group: r.Group,
		system: x.system, cluster: x.cluster, log: x.log.With("mirrored_disk", r.Name)}
}

// inTurn calls f while nothing else changes the disk.
func (m mirror) inTurn(ctx context.Context, f func() error) error {
	select {
	case m.turn <- struct{}{}:
		defer func() { <-m.turn }()
		return f()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// pause waits until it is time to look again. A look starts a program, so it is rare while the mirror stays in step.
func (m mirror) pause(ctx context.Context, seen status, changed, wake <-chan struct{}) {
	ticker := time.NewTicker(lookEvery)
	defer ticker.Stop()
	for range lookRarely / lookEvery {
		select {
		case <-ticker.C:
			if m.stillInStep(seen) {
				continue
			}
		case <-changed:
		case <-wake:
		case <-ctx.Done():
		}
		return
	}
}

// Kind returns executor.KindMirroredDisk.
func (x *Mirrors) Kind() executor.Kind { return executor.KindMirroredDisk }

// Validate checks that this node has the programs, the module and the disk. It does not open the disk.
func (x *Mirrors) Validate(ctx context.Context, r executor.Resource) error {
	m := x.mirror(r)
	var errs []error
	for _, name := range []string{"drbdsetup", "drbdmeta", "drbdadm"} {
		if _, err := m.host.tool(name); err != nil {
			errs = append(errs, err)
			break
		}
	}
	if version, err := m.host.version(); err != nil {
		errs = append(errs, err)
	} else if version == "" {
		if out := m.query(ctx, "modprobe", "--dry-run", "drbd"); out.Err != nil {
			errs = append(errs, fmt.Errorf("the kernel module drbd is not available on this node; install it for the running kernel (%w)", out.Err))
		}
	}
	if _, err := os.Stat(m.Disk); err != nil {
		errs = append(errs, fmt.Errorf("the disk of mirrored disk %s is not on this node: %w", m.Name, err))
	}
	return errors.Join(errs...)
}

// Probe calls a primary running, and anything else stopped.
func (x *Mirrors) Probe(ctx context.Context, r executor.Resource) executor.Result {
	m := x.mirror(r)
	formatting := m.formatting.Load()
	err := m.busyWith("primary")
	var st status
	if err == nil {
		st, err = m.status(ctx)
	}
	say := func(s executor.Status, format string) executor.Result {
		return executor.Result{Status: s, Detail: fmt.Sprintf(format, m.Name)}
	}
	switch {
	case formatting || m.formatting.Load():
		return say(executor.Stopped, "mirrored disk %s is being formatted")
	case err != nil:
		return executor.Result{Status: executor.Unknown, Detail: err.Error(), Err: err}
	case !st.primary:
		return say(executor.Stopped, "mirrored disk %s is not primary on this node")
	case st.disk != upToDate && st.peerDisk != upToDate:
		res := say(executor.Degraded, "mirrored disk %s has no data: this node's disk has failed, and the other copy is not available")
		res.Err = executor.ErrUnusable
		return res
	case !m.linked(st):
		return say(executor.Degraded, "mirrored disk %s is primary, but its device's name is missing")
	}
	return say(executor.Running, "mirrored disk %s is primary")
}

// Monitor is Probe at any depth.
func (x *Mirrors) Monitor(ctx context.Context, r executor.Resource, _ int) executor.Result {
	return x.Probe(ctx, r)
}

// outcome probes after a change. It is an error unless the disk has the wanted status.
func (x *Mirrors) outcome(ctx context.Context, r executor.Resource, want executor.Status, err error) executor.Result {
	res := x.Probe(ctx, r)
	if err == nil && res.Status != want {
		err = cmp.Or(res.Err, errors.New(res.Detail))
	}
	if res.Err = err; err != nil {
		res.Detail = err.Error()
	}
	return res
}

// retry calls try until it succeeds or fails for good, or roleLimit has passed. Time spent waiting for the log does not
// count.
func retry(ctx context.Context, try func() (again bool, err error)) error {
	patience, cancel := iostall.WithTimeout(ctx, roleLimit)
	defer cancel()
	for {
		again, err := try()
		if err == nil || !again || sleep.For(patience, retryEvery) != nil {
			return err
		}
	}
}

// Start makes the disk primary. If the peer does not follow, its copy is made stale first.
func (x *Mirrors) Start(ctx context.Context, r executor.Resource) executor.Result {
	m := x.mirror(r)
	err := m.inTurn(ctx, func() error { return retry(ctx, func() (bool, error) { return m.promote(ctx) }) })
	if err != nil {
		err = fmt.Errorf("make mirrored disk %s primary: %w", m.Name, err)
	}
	return x.outcome(ctx, r, executor.Running, err)
}

func (m mirror) promote(ctx context.Context) (again bool, err error) {
	st, err := m.status(ctx)
	if err != nil {
		return true, err
	}
	if st.primary {
		return false, m.link(st)
	}
	view := m.cluster.View(m.group)
	if needsAttach(st, view, m.Peer) {
		if st, err = m.reattach(ctx, st); err != nil {
			return false, err
		}
	}
	chosen := view.Copies != nil && view.Copies.Chosen == m.Node
	switch {
	case !st.attached():
		return false, fmt.Errorf("%s has failed", m.Disk)
	case st.disk == inconsistent:
		return false, fmt.Errorf("%s is only half copied", m.Disk)
	case st.disk == outdated && !chosen:
		return false, fmt.Errorf("DRBD has marked %s as outdated; if the other copy is lost: clmgr confirm data_loss %s NODE=%s", m.Disk, m.group, m.Node)
	case st.connected() && st.peerPrimary:
		return true, fmt.Errorf("it is still primary on %s", m.Peer)
	}
	if err := m.link(st); err != nil {
		return false, err
	}
	if st.mirrored() && !view.Copies.IsKept(m.Peer) {
		// If the connection breaks now, DRBD refuses, because the handler fails.
		return true, m.setup(ctx, "primary", m.target(st))
	}
	return m.promoteAlone(ctx, st)
}

func (m mirror) promoteAlone(ctx context.Context, st status) (again bool, err error) {
	done, err := m.cluster.Stale(ctx, m.group, m.Peer, "it was not in step when "+m.Node+" became primary")
	if err != nil {
		return false, fmt.Errorf("record that the copy on %s falls behind: %w", m.Peer, err)
	}
	defer done()
	m.vouched.Store(false)
	if err := m.disconnect(ctx, st); err != nil {
		return true, err
	}
	if err := m.setFencing(ctx, st, fencingOff); err != nil {
		return true, err
	}
	args := []string{m.target(st)}
	if st.disk == outdated { // an operator has chosen this copy
		args = append(args, "--force")
	}
	return true, errors.Join(m.setup(ctx, "primary", args...), m.setFencing(ctx, st, fencingOn))
}

// needsAttach reports whether a secondary should be taken down and attached. A disk that has failed may lack confirmed
// writes, so it stays detached while the log calls both copies current.
func needsAttach(st status, view replica.View, peer string) bool {
	if st.disk == "" || st.frozen {
		return true
	}
	return !st.attached() && !(view.Copies.IsCurrent(view.Self) && view.Copies.IsCurrent(peer))
}

// errNoMetadata means that a disk is no copy of any mirror.
var errNoMetadata = errors.New("has no DRBD metadata")

func (m mirror) reattach(ctx context.Context, st status) (status, error) {
	if err := m.down(ctx, st); err != nil {
		return st, err
	}
	found, err := readMetadata(m.Disk)
	if err != nil {
		return status{}, err
	}
	if err := m.admit(ctx, found); err != nil {
		return status{}, err
	}
	if err := m.up(ctx, found); err != nil {
		return status{}, err
	}
	return m.status(ctx)
}

// Stop makes the disk secondary. It leaves a standby alone.
func (x *Mirrors) Stop(ctx context.Context, r executor.Resource) executor.Result {
	m := x.mirror(r)
	err := retry(ctx, func() (bool, error) {
		st, err := m.status(ctx)
		if err == nil && st.primary && !m.formatting.Load() {
			err = m.setup(ctx, "secondary", m.target(st))
		}
		return true, err
	})
	if err == nil {
		err = m.unlink()
	}
	if err != nil {
		err = fmt.Errorf("make mirrored disk %s secondary: %w; find its users with: lsblk %s; fuser -v %[3]s", m.Name, err, m.Device())
	}
	return x.outcome(ctx, r, executor.Stopped, err)
}

// Rest detaches the standby's disk.
func (x *Mirrors) Rest(ctx context.Context, r executor.Resource) error {
	m := x.mirror(r)
	err := m.inTurn(ctx, func() error { return m.remove(ctx) })
	if err != nil {
		return fmt.Errorf("stop the standby of mirrored disk %s: %w", m.Name, err)
	}
	return nil
}

// remove takes a secondary down, and out of DRBD's configuration.
func (m mirror) remove(ctx context.Context) error {
	st, err := m.status(ctx)
	if err := errors.Join(err, m.busyWith("primary")); err != nil {
		return err
	}
	if err := m.down(ctx, st); err != nil {
		return err
	}
	if st.whole() {
		m.recordDetached()
	}
	return errors.Join(m.unlink(), removeIfThere(m.configFile()), removeIfThere(m.bell()))
}
