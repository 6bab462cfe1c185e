package sim

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/fencing/deadman"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/test/sim/queue"
	"github.com/holdfast-ha/holdfast/test/sim/trace"
)

// Options describe one run.
type Options struct {
	Seed  uint64
	Steps int  // events in the disturbed part; the run then heals and ends
	Bug   *Bug // planted; nil for none
	// MaxFaults stops the disturbances after this many, for shrinking. 0 means no limit.
	MaxFaults int
	// Quiet disables faults and operators, and uses a cluster with default settings. The caller injects the faults.
	Quiet bool
	// Reverts gives every run reverts. Otherwise a third of them have some.
	Reverts bool
	Sites   bool // the cluster has sites, whatever the seed
}

// A world is one run: true time, the event queue, and all simulated state.
type world struct {
	opt    Options
	bug    *Bug
	r      *rand.Rand // the world's own random source
	fr     *rand.Rand // picks faults and their times; separate, so that dropping the last ones does not change the first
	now    time.Duration
	queue  queue.Queue[*event]
	steps  int
	trace  trace.Ring
	stats  *Stats
	failed *Violation

	names         []string
	servers       []string // the names, and that of the repository voter
	volume        *node    // the repository voter; nil if there is none
	host          *machine // which runs it
	nodes         []*node
	byName        map[string]*node
	def0          *cluster.Definition
	wall0         time.Time
	cut           [][]int // from, to: how many faults cut the path
	net           netQuality
	truth         *truth
	ops           *operators
	traps         []*trap
	entries       trace.Window // for the storm checker
	refused       trace.Window
	stops         map[string]trace.Window
	sticky        bool // leaders do not notice that they have lost their followers
	calm          bool // no more faults
	minds         bool // operators have changed their minds, and start nothing more
	slow          time.Duration
	busyUntil     time.Duration // an attack of several steps is under way
	slowProposals time.Duration // the longest that a proposal's goroutine waits
	spawned       int
	rpcs          uint64
	healed        time.Duration // when the faults ended
	at            trapped       // the subject of the trap that is springing
	faults        int

	*history  // the one with the last commit
	histories []*history
	elected   map[uint64]string // by term

	reverts       bool // members may be reverted, so the run stays within the limits of that promise
	onlyReverts   bool
	reverted      int
	images        []*image // since the voters last changed
	configuration *entry   // that change
	disturbed     bool     // there has been a fault other than a plain revert
	spared        []*agent // by the last of those

	shadow    *state.State // a replica restored from a snapshot
	shadowFor int
}

// A Violation is a promise that was broken.
type Violation struct {
	Check  string
	Text   string
	At     time.Duration
	Step   int
	Trace  []string
	Faults int // injected so far
}

func (v *Violation) String() string {
	return fmt.Sprintf("%s: %s (at %.3f s, step %d, after %d faults)", v.Check, v.Text, v.At.Seconds(), v.Step, v.Faults)
}

func (w *world) note(kind, node, format string, args ...any) {
	n := trace.Note{At: w.now, Step: w.steps, Kind: kind, Node: node, Format: format, Args: args}
	if w.trace.Add(n); w.stats.Watch != nil {
		w.stats.Watch(n.String())
	}
}

// fail records the first broken promise, which ends the run.
func (w *world) fail(check, format string, args ...any) {
	if w.failed == nil {
		w.note("VIOLATION", "", "%s: %s", check, fmt.Sprintf(format, args...))
		w.failed = &Violation{Check: check, Text: fmt.Sprintf(format, args...), At: w.now, Step: w.steps, Trace: w.trace.Lines(), Faults: w.faults}
	}
}

// A proc is a process, or anything else that receives events in order. It can be stopped, continued and killed.
type proc struct {
	name    string
	alive   bool
	paused  bool
	epoch   int
	backlog []*event // events that arrived while it was stopped
}

// event is something that happens at a point in time. It belongs either to a process, which must be alive then, or to
// the world itself, or it is a message for whichever agent runs on a node when it arrives.
type event struct {
	p       *proc
	epoch   int
	to      *node
	kind    string
	fn      func()
	receive func(*agent)
}

func (w *world) schedule(e *event, after time.Duration) { w.queue.Push(w.now+max(after, 0), e) }

// post schedules fn in the process after a delay, if the process is still alive then.
func (w *world) post(p *proc, after time.Duration, kind string, fn func()) {
	e := &event{p: p, kind: kind, fn: fn}
	if p != nil {
		e.epoch = p.epoch
	}
	w.schedule(e, after)
}

// after schedules fn independently of any process.
func (w *world) after(d time.Duration, kind string, fn func()) { w.post(nil, d, kind, fn) }

// step runs the next event. It returns false if there is none.
func (w *world) step() bool {
	for w.queue.Len() > 0 {
		at, e := w.queue.Pop()
		w.now = at
		p, epoch := e.p, e.epoch
		var to *agent
		if e.to != nil {
			if to = e.to.current(); to == nil {
				continue
			}
			p, epoch = to.p, to.p.epoch
		}
		if p != nil {
			if !p.alive || p.epoch != epoch {
				continue
			}
			if p.paused {
				p.backlog = append(p.backlog, e)
				continue
			}
		}
		w.steps++
		w.stats.Events[e.kind]++
		if e.receive != nil {
			e.receive(to)
		} else {
			e.fn()
		}
		return true
	}
	return false
}

func (w *world) runFor(d time.Duration) {
	for end := w.now + d; w.now < end && w.failed == nil && w.step(); {
	}
}

// pause stops a process, as SIGSTOP does.
func (w *world) pause(p *proc) {
	if p != nil && p.alive {
		p.paused = true
	}
}

// resume continues a process, and runs its backlog of events in order.
func (w *world) resume(p *proc) {
	if p == nil || !p.paused {
		return
	}
	p.paused = false
	list := p.backlog
	p.backlog = nil
	for i, e := range list {
		e.epoch = p.epoch
		w.schedule(e, time.Duration(i+1)*time.Microsecond)
	}
}

func (p *proc) start() { p.alive, p.paused, p.backlog = true, false, nil; p.epoch++ }

func (p *proc) kill() { p.alive, p.paused, p.backlog = false, false, nil; p.epoch++ }

// runs reports whether the process is alive and not stopped.
func (p *proc) runs() bool { return p != nil && p.alive && !p.paused }

// chance returns true with probability p.

func (w *world) chance(p float64) bool { return w.r.Float64() < p }

// between returns a uniformly distributed duration between a and b.
func (w *world) between(a, b time.Duration) time.Duration {
	if b <= a {
		return a
	}
	return a + time.Duration(w.r.Int64N(int64(b-a)))
}

// soon returns the time that it takes to schedule a goroutine or return from a system call, usually microseconds.
func (w *world) soon() time.Duration {
	d := w.between(5*time.Microsecond, 80*time.Microsecond)
	if w.slow > 0 && w.chance(0.5) {
		d += w.between(0, w.slow)
	}
	return d
}

func (w *world) wall(n *node) time.Time { return w.wall0.Add(w.now).Add(n.wallOffset) }

// A machine is one boot of a node: a kernel, its clock, its processes, its watchdog, and what runs there.
type machine struct {
	w      *world
	n      *node
	bootID string
	number int // of the boot
	up     bool
	cutOff bool // the platform has started a second copy; this one keeps writing but reaches no node
	booted time.Duration
	origin lease.Instant
	rate   float64
	kernel *proc // executors' children and kernel timers
	agentP *proc
	agent  *agent
	dead   *deadmanProcess
	voter  *voterProcess
	dog    watchdog
	units  map[string]*unit
	// unstopped is the agents' record of this boot's starts (groups.Starts).
	unstopped map[string]bool
	why       string // how it ended
	residue   time.Duration
	quiet     time.Duration // world time of its last side effect after it ended; no machine boots earlier
	granted   map[hold]bool // the holds listed in the grants that this machine's deadman has accepted
	lastReq   lease.Instant // t_req of the newest of them
}

// A node is a cluster member. Its disk outlives its boots.
type node struct {
	w           *world
	name        string
	index       int
	m           *machine
	old         []*machine // copies that still run
	disk        disk
	class       lease.Class
	boots       int
	wallOffset  time.Duration
	offUntil    time.Duration
	lagged      time.Duration // extra delay for raft's messages
	queue       time.Duration // how long everything that it sends waits
	slowAnswers time.Duration // extra delay for the answers to its calls
	lagUntil    time.Duration
	remembers   bool // the deadman leaves a note of its resets
	resetWhy    string
	exec        execFaults
	fence       fenceFaults
	migrated    *machine      // its switch points at the host that this machine has left
	longest     time.Duration // the longest timeout that its watchdog accepts
	grain       time.Duration // its watchdog rounds timeouts up to a multiple of this
	netDown     map[string]bool
	failing     map[string]bool // by condition
	witness     bool
	snapEvery   int
	unheld      bool                     // only its deadman holds the watchdog's descriptor
	late        map[string]time.Duration // delay for the next message of each kind
	again       map[string]time.Duration // the next message of that kind is repeated after this delay
	unreset     bool                     // the next software reset does nothing, so the device is the backstop
}

// disk is the state that survives a crash.
type disk struct {
	raft       raftDisk
	tombstones map[string]uint64
	lifeBoot   string
	life       string
	full       bool
	given      deadman.Settings // the settings last given to the deadman

	starts            int          // of the daemon
	replaced          bool         // the daemon can see that its files are copies
	lost, lostByVoter *state.State // of a history that the log has yet to hear of
	beats             beats        // on the volume; on a node's disk, the newest that it has seen there
	host              int          // on the volume: the node with the claim
}

func (n *node) current() *agent {
	if n.m == nil || !n.m.up || n.m.agent == nil || !n.m.agentP.alive {
		return nil
	}
	return n.m.agent
}

func (m *machine) clock() lease.Instant { return m.at(m.w.now) }

func (m *machine) at(t time.Duration) lease.Instant {
	return m.origin + lease.Instant(float64(t-m.booted)*m.rate)
}

// until returns the true time from now to an instant of the machine's clock.
func (m *machine) until(i lease.Instant) time.Duration {
	t := m.booted + time.Duration(float64(i-m.origin)/m.rate)
	for m.at(t) < i {
		t++
	}
	return max(t-m.w.now, 0)
}

// boot starts a new machine for the node.
func (w *world) boot(n *node) {
	if n.m != nil && n.m.up {
		return
	}
	n.boots++
	rates := []float64{1 - lease.Rho, 1 + lease.Rho, 1 + lease.Rho*(2*w.r.Float64()-1)}
	m := &machine{w: w, n: n, bootID: fmt.Sprintf("%s-boot%d", n.name, n.boots), number: n.boots, up: true, booted: w.now,
		origin: lease.Instant(w.between(time.Second, 100*time.Hour)), rate: rates[w.r.IntN(3)],
		units: map[string]*unit{}, unstopped: map[string]bool{}, granted: map[hold]bool{}, residue: lateResidue}
	m.kernel = &proc{name: n.name + " kernel"}
	m.agentP = &proc{name: n.name + " agent"} // none yet
	m.kernel.start()
	n.m = m
	n.exec.hangs = false
	w.note("boot", n.name, "%s", m.bootID)
	w.stats.Boots++
	w.book.machines[m.bootID] = m
	if !n.witness {
		w.post(m.kernel, w.between(10*time.Millisecond, 80*time.Millisecond), "start deadman", func() { m.startDeadman(false) })
	}
	w.post(m.kernel, w.between(20*time.Millisecond, 300*time.Millisecond), "start agent", m.startAgent)
	if w.volume != nil {
		w.post(m.kernel, w.between(20*time.Millisecond, 300*time.Millisecond), "start voter", m.startVoter)
	}
}

// end stops the machine. It stops at once, except that side effects continue for the residue when a watchdog fires.
func (m *machine) end(why string, residue time.Duration) {
	if !m.up {
		return
	}
	w := m.w
	w.note("machine ends", m.n.name, "%s %s", m.bootID, why)
	m.up, m.why = false, why
	m.agentP.kill()
	if m.agent != nil {
		m.agent.ended()
	}
	if m.dead != nil {
		m.dead.p.kill()
	}
	m.killVoter()
	m.kernel.kill()
	m.dog.epoch++
	if why == "watchdog" || why == "reset" {
		m.n.resetWhy = "the deadman has reset it (" + why + ")"
	} else {
		m.n.resetWhy = ""
	}
	if residue > 0 {
		left := m.until(m.clock().Add(residue))
		m.quiet = w.now + left
		w.after(left, "last side effect", m.silent)
	} else {
		m.silent()
	}
	if m.cutOff {
		return
	}
	n := m.n
	d := w.between(500*time.Millisecond, 9*time.Second)
	if w.calm {
		d = w.between(200*time.Millisecond, time.Second)
	}
	if wait := n.offUntil - w.now; wait > d {
		d = wait
	}
	d += residue
	w.after(d, "boot", func() { w.bootIfOff(n, m) })
}

// silent marks the point after which the machine has no more effects.
func (m *machine) silent() {
	for _, g := range sortedKeys(m.units) {
		m.w.truth.end(m, g)
		m.units[g].state = stopped
	}
}

func (w *world) bootIfOff(n *node, m *machine) {
	if n.m != m || m.up {
		return
	}
	if n.offUntil > w.now { // switched off meanwhile
		w.after(n.offUntil-w.now, "boot", func() { w.bootIfOff(n, m) })
		return
	}
	w.boot(n)
}

func sortedKeys[K cmp.Ordered, V any](m map[K]V) []K {
	out := slices.AppendSeq(make([]K, 0, len(m)), maps.Keys(m))
	slices.Sort(out)
	return out
}
