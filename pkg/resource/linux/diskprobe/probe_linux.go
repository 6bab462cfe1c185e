package diskprobe

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/linux/blockdev"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
	"github.com/holdfast-ha/holdfast/pkg/util/syncs"
)

const (
	// pathPatience is how long one path may take before the next is tried as well.
	pathPatience = time.Second
	// pingLimit is how long the helper may take to show that it runs.
	pingLimit = time.Second
)

// A Prober tests disks. It is safe for concurrent use.
type Prober struct {
	// These are the system. Tests replace them.
	sys    string
	call   func(op operation, path string) error
	mapper func(number uint64, table bool) (string, error)
	pathOf func(number uint64, hints ...string) string

	calls syncs.Flights

	mu        sync.Mutex
	mostPaths map[string]int // by a map's UUID; a path that has been away for long disappears from its map
}

// Node is the Prober of this process. There is only one, so that no disk has two requests of ours.
var Node = &Prober{sys: "/sys", call: shared.call, mapper: askMapper,
	pathOf: func(number uint64, hints ...string) string { return blockdev.Device{Number: number}.Path(hints...) }}

// A Target is what to test.
type Target struct {
	Devices []uint64
	Names   []string // known paths of the devices, for a node whose /dev lacks the kernel's names
	// MountPoint, if set, is where the only device is mounted. Its file system is then tested too.
	MountPoint string
	// Stays means that no release unmounts it, so a disk that cannot be opened may be tested through the mount.
	Stays bool
}

// Test tests all disks beneath the target side by side, as executor.DiskTester describes it.
func (p *Prober) Test(ctx context.Context, t Target) []executor.DiskTest {
	s := p.stackOf(t.Devices)
	var tests []func() executor.DiskTest
	for _, n := range s.disks {
		tests = append(tests, func() executor.DiskTest { return p.testDisk(ctx, n, t) })
	}
	for _, n := range s.maps {
		tests = append(tests, func() executor.DiskTest { return p.testMap(ctx, n) })
	}
	out := make([]executor.DiskTest, len(tests))
	var others sync.WaitGroup
	for i, test := range tests {
		others.Go(func() { out[i] = test() })
	}
	above, held := p.testAbove(ctx, t, s)
	others.Wait()
	if held && !slices.ContainsFunc(out, isSilent) { // a silent disk is the better explanation
		out = append(out, above)
	}
	if slices.ContainsFunc(out, isSilent) && !p.helperRuns(ctx) {
		for i := range out {
			out[i].Answer, out[i].Why = executor.DiskUntested, "the process that tests disks does not answer"
		}
	}
	return out
}

func isSilent(t executor.DiskTest) bool { return t.Answer == executor.DiskSilent }

func callKey(op operation, path string) string { return string(op) + " " + path }

func (p *Prober) do(ctx context.Context, op operation, path string) error {
	return p.calls.Do(ctx, callKey(op, path), func() error { return p.call(op, path) })
}

func (p *Prober) helperRuns(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), pingLimit)
	defer cancel()
	return p.do(ctx, opPing, "") == nil
}

// until reports whether the condition came true before the context ended.
func until(ctx context.Context, ok func() bool) bool {
	for pause := 10 * time.Millisecond; !ok(); pause = min(4*pause, 500*time.Millisecond) {
		if sleep.For(ctx, pause) != nil {
			return false
		}
	}
	return true
}

// testAbove reports whether something above the disks holds up all writes.
func (p *Prober) testAbove(ctx context.Context, t Target, s stack) (res executor.DiskTest, held bool) {
	for _, l := range s.mapped {
		if !until(ctx, func() bool { return l.read("dm/suspended") != "1" }) {
			return executor.DiskTest{Disk: l.name(), Answer: executor.DiskSilent, Why: "it is suspended; dmsetup resume " + l.name() + " ends that",
				Look: "dmsetup info " + l.name()}, true
		}
	}
	if t.MountPoint == "" {
		return res, false
	}
	l := p.layerOf(t.Devices[0])
	_, before := l.completed() // of a partition, only its own writes count
	if !errors.Is(p.do(ctx, opEnter, t.MountPoint), syncs.ErrPending) {
		return res, false
	}
	_, after := l.completed()
	return executor.DiskTest{Disk: l.name(), Answer: executor.DiskSilent, Look: "dmesg",
		Why: fmt.Sprintf("its file system takes no writes; if it is frozen, fsfreeze -u %s thaws it", t.MountPoint)}, before == after
}

// surely makes a call for a release, which must not depend on the helper.
func (p *Prober) surely(ctx context.Context, op operation, path string) error {
	if p.helperRuns(ctx) {
		err := p.do(ctx, op, path)
		if _, fromKernel := errors.AsType[unix.Errno](err); err == nil || fromKernel || errors.Is(err, syncs.ErrPending) {
			return err
		}
	}
	return p.calls.Do(ctx, "here "+callKey(op, path), func() error { return perform(op, path) })
}

// AwaitThaw waits while the file system on a mount point is frozen. An unmount would succeed then, but the kernel would
// keep the disk, and there would be no mount left to thaw. It reports false if the context has ended first.
func (p *Prober) AwaitThaw(ctx context.Context, point string) bool {
	return !errors.Is(p.surely(ctx, opEnter, point), syncs.ErrPending)
}

// Sync writes what the cache has for the file system on a mount point. The error is executor.ErrStuck if the context has
// ended first.
func (p *Prober) Sync(ctx context.Context, point string) error {
	err := p.surely(ctx, opSync, point)
	if errors.Is(err, syncs.ErrPending) {
		return executor.ErrStuck
	}
	return err
}

func (p *Prober) testDisk(ctx context.Context, number uint64, t Target) executor.DiskTest {
	l := p.layerOf(number)
	res := executor.DiskTest{Disk: l.name(), Look: "dmesg"}
	l = l.whole()
	reads, writes := l.completed()
	if res.Answer, res.Why = p.read(ctx, number, t.Names); res.Answer == executor.DiskUntested && t.Stays {
		res.Answer, res.Why = p.touch(ctx, t.MountPoint)
	}
	return judge(ctx, res, l, reads, writes)
}

// touch reaches a disk through its file system. A container cannot open the disks of its volumes.
func (p *Prober) touch(ctx context.Context, point string) (executor.DiskAnswer, string) {
	switch err := p.do(ctx, opTouch, point); {
	case errors.Is(err, syncs.ErrPending):
		return executor.DiskSilent, "a write to " + point + " does not return"
	case err != nil:
		return executor.DiskUntested, err.Error()
	}
	return executor.DiskAnswers, ""
}

// judge corrects the result of a read by the device's counters, given those from before the read.
func judge(ctx context.Context, res executor.DiskTest, l layer, reads, writes string) executor.DiskTest {
	wrote := func() bool { _, now := l.completed(); return now != writes }
	if res.Answer == executor.DiskSilent {
		if now, _ := l.completed(); now != reads || wrote() {
			res.Answer, res.Why = executor.DiskAnswers, "" // it is only busy
		}
	}
	if res.Answer == executor.DiskAnswers && !until(ctx, func() bool { return !l.writing() || wrote() }) {
		res.Answer, res.Why = executor.DiskSilent, "it completes no writes"
	}
	return res
}

// read reads a block from a disk, or through one path.
func (p *Prober) read(ctx context.Context, number uint64, names []string) (executor.DiskAnswer, string) {
	path := p.pathOf(number, names...)
	if path == "" {
		if !p.layerOf(number).has("dev") && layer(p.sys).has("dev/block") {
			return executor.DiskFails, "the kernel no longer has it"
		}
		return executor.DiskUntested, "it has no file in /dev"
	}
	err := p.do(ctx, opRead, path)
	errno, _ := errors.AsType[unix.Errno](err)
	switch {
	case errors.Is(err, syncs.ErrPending):
		return executor.DiskSilent, "a read does not return"
	case err == nil, errno == unix.EBADE, errno == unix.ENODATA, errno == unix.EILSEQ: // a reservation, or one bad block
		return executor.DiskAnswers, ""
	case slices.Contains([]unix.Errno{unix.EIO, unix.ENXIO, unix.ENODEV, unix.ENOLINK, unix.ETIMEDOUT, unix.EREMOTEIO}, errno):
		return executor.DiskFails, "a read fails: " + err.Error()
	}
	return executor.DiskUntested, fmt.Sprintf("read %s: %v", path, err)
}

// testMap waits until a multipath map has a path that answers.
func (p *Prober) testMap(ctx context.Context, number uint64) executor.DiskTest {
	l := p.layerOf(number)
	res := executor.DiskTest{Disk: l.name(), Look: "multipath -ll " + l.read("dm/name")}
	reads, writes := l.completed()
	pathless := false
	until(ctx, func() bool {
		found, err := p.pathsOf(number)
		if err != nil {
			res.Answer, res.Why = executor.DiskUntested, err.Error()
			return true
		}
		res.Paths = p.notePaths(l.read("dm/uuid"), found.all)
		res.LostPaths = res.Paths - len(found.working)
		if pathless = len(found.working) == 0; !pathless {
			res.Answer, res.Why = p.readAny(ctx, found.working)
		} else if res.Answer, res.Why = executor.DiskFails, "it has no working path"; p.queuesNow(number) {
			res.Answer, res.Why = executor.DiskSilent, "it has no working path, and multipath queues its requests"
		}
		return res.Answer != executor.DiskSilent
	})
	if pathless {
		return res
	}
	return judge(ctx, res, l, reads, writes)
}

// readAny reads through one path after the other, until one answers. Errors count as silence, because multipath keeps
// the requests while it finds out which paths are left.
func (p *Prober) readAny(ctx context.Context, working []uint64) (answer executor.DiskAnswer, why string) {
	answer, why = executor.DiskUntested, ""
	for _, path := range working {
		brief, cancel := context.WithTimeout(ctx, pathPatience)
		got, said := p.read(brief, path, nil)
		cancel()
		switch {
		case got == executor.DiskAnswers:
			return got, ""
		case got != executor.DiskUntested:
			answer, why = executor.DiskSilent, "none of its paths answers"
		case answer == executor.DiskUntested:
			why = said
		}
	}
	return answer, why
}

func (p *Prober) pathsOf(number uint64) (paths, error) {
	status, err := p.mapper(number, false)
	if err != nil {
		return paths{}, err
	}
	return parsePaths(status)
}

// queuesNow assumes that a map queues if the kernel does not say.
func (p *Prober) queuesNow(number uint64) bool {
	table, err := p.mapper(number, true)
	return err != nil || queues(table)
}

// notePaths returns the most paths that a map has had.
func (p *Prober) notePaths(uuid string, count int) int {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.mostPaths == nil {
		p.mostPaths = map[string]int{}
	}
	p.mostPaths[uuid] = max(p.mostPaths[uuid], count)
	return p.mostPaths[uuid]
}

// Queueing names the multipath maps beneath the devices that would queue requests if they lost all paths now.
func (p *Prober) Queueing(devices []uint64) (names []string) {
	for _, n := range p.stackOf(devices).maps {
		if p.queuesNow(n) {
			names = append(names, p.layerOf(n).read("dm/name"))
		}
	}
	return names
}

// Drain returns nil when no write to a device is left on this node: none in the cache, in a driver, or in multipath's
// queue. The device must have no writer any more. A write that has failed is gone too.
func (p *Prober) Drain(ctx context.Context, number uint64, path string) error {
	waits := fmt.Errorf("writes to %s may still wait on this node, because the disk does not answer; they %w", path, executor.ErrStuck)
	s := p.stackOf([]uint64{number})
	empty := func() bool {
		return !slices.ContainsFunc(s.maps, func(n uint64) bool {
			found, _ := p.pathsOf(n)
			return len(found.working) == 0 && p.queuesNow(n)
		}) && !p.layerOf(number).writing()
	}
	if !until(ctx, empty) { // first, so that no flush hangs in a map without paths
		return waits
	}
	// A flush that is still under way may be older than the last write, so the second one counts.
	for range 2 {
		if errors.Is(p.surely(ctx, opFlush, path), syncs.ErrPending) {
			return waits
		}
	}
	if !until(ctx, empty) {
		return waits
	}
	return nil
}
