package detector

import (
	"sort"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// A Path is a channel on which a node can be heard.
type Path string

// The paths. A node's gossip on a network has the path GossipOn(network).
const (
	PathLease Path = "lease" // a lease request
	PathDisk  Path = "disk"  // a fresh heartbeat on the repository volume
	PathRaft  Path = "raft"  // a message of the replicated log
	PathPeer  Path = "peer"  // a frame of the links between nodes
)

// GossipOn is the path of the ring on a network.
func GossipOn(network string) Path { return Path("gossip " + network) }

// State is the detector's verdict on a node.
type State int

// The verdicts. Unknown is the zero value: the node is not watched, or has not been heard yet and still has time.
const (
	Unknown State = iota
	Alive
	Suspect  // worth a direct probe, but has no consequences
	Isolated // only its disk heartbeat is seen: alive but unreachable
	Lost
)

// String returns the state's display name.
func (s State) String() string {
	switch s {
	case Alive:
		return "alive"
	case Suspect:
		return "suspect"
	case Isolated:
		return "isolated"
	case Lost:
		return "lost"
	}
	return "unknown"
}

// Answer is the outcome of a direct probe.
type Answer int

// The outcomes of a probe.
const (
	Answered Answer = iota // the node's daemon answered
	Refused                // its kernel answered: the machine is up, but the daemon is not
	TimedOut               // no answer
)

// Params are the detector's timings.
type Params struct {
	// Silence is the time without a lease request or disk heartbeat after which a node is lost.
	Silence time.Duration
	// Patience is how long other signs of life still count after the last lease request.
	Patience time.Duration
	// Doubt is the silence after which a node is Suspect.
	Doubt time.Duration
	// Quiet is the silence on all direct paths after which a node is Suspect. If only the route to it is broken,
	// another must be found before Silence expires.
	Quiet time.Duration
	// ProbeEvery is the pause between two probes of one suspect.
	ProbeEvery time.Duration
}

// ParamsFor derives the detector's timings from a cluster's. Doubt is reached when a lease request is late by a fifth
// of the interval, and not before 60 % of Silence, but always early enough for a direct probe before the node is lost.
// Quiet exceeds the gap between two heartbeats of the log. Patience is L_soft, when a node without a grant stops by
// itself.
func ParamsFor(p lease.Params) Params {
	return Params{
		Silence:    p.Silence,
		Patience:   max(p.Soft, p.Silence),
		Doubt:      min(max(p.Silence*6/10, p.Renew*12/10), p.Silence*85/100),
		Quiet:      p.Silence * 35 / 100,
		ProbeEvery: p.Silence / 8,
	}
}

// A Detector tracks when each node was heard.
type Detector struct {
	p        Params
	nodes    map[string]*node
	names    []string // sorted
	lastTick lease.Instant
	leading  bool
	ledAt    lease.Instant
	ended    []Silence // since the last call of Ended
}

type node struct {
	since     lease.Instant // silence before this does not count
	heard     map[Path]lease.Instant
	roundTrip time.Duration // measured, if the node is slow
	anyAuth   bool          // ever heard on a path that counts
	reads     reads

	refused  lease.Instant // last refused probe
	failed   int           // consecutive probe timeouts; for display only
	probedAt lease.Instant
	down     map[string]bool // network -> gossip's latest report
	hintAt   lease.Instant   // when gossip last said down

	reported State
	lostAt   lease.Instant // if non-zero, lost until heard on a path that counts
}

// maxEnded bounds the list of silences that have ended and were not fetched yet.
const maxEnded = 64

// A Change is a verdict that differs from the one reported before.
type Change struct {
	Node     string
	From, To State
	// Why is a sentence for the log and for the administrator.
	Why string
}

// New returns a detector that watches no nodes. now is the time of the loop's first pass.
func New(p Params, now lease.Instant) *Detector {
	return &Detector{p: p, nodes: map[string]*node{}, lastTick: now}
}

// Leading reports whether the detector is in leader mode.
func (d *Detector) Leading() bool { return d.leading }

// SetParams replaces the timings, effective immediately.
func (d *Detector) SetParams(p Params) { d.p = p }

// Watch sets the watched nodes and forgets all others. A new node is Unknown, and its silence counts from now.
func (d *Detector) Watch(names []string, now lease.Instant) {
	keep := map[string]*node{}
	for _, n := range names {
		if keep[n] = d.nodes[n]; keep[n] == nil {
			keep[n] = &node{since: now, heard: map[Path]lease.Instant{}, down: map[string]bool{}}
		}
	}
	d.nodes = keep
	d.names = d.names[:0]
	for n := range keep {
		d.names = append(d.names, n)
	}
	sort.Strings(d.names)
}

// Lead notifies the detector that this node has become leader. From now on lease requests arrive here, and nodes can be
// Isolated and Lost. Earlier silence does not count against any node except the previous leader (empty if there was
// none). That node was heard by raft while it led, so its silence counts from when it was last heard by raft or peer,
// and a crashed leader need not be waited for twice. The same holds for the other node of a pair, which is always heard
// by raft.
func (d *Detector) Lead(previous string, now lease.Instant) {
	d.leading, d.lastTick, d.ledAt = true, now, now
	for name, n := range d.nodes {
		n.since, n.reported, n.lostAt, n.anyAuth, n.failed = now, Unknown, 0, false, 0
		if at := n.contact(); (name == previous || len(d.nodes) == 2) && at != 0 {
			n.since = min(at, now)
		}
	}
}

// Follow notifies the detector that this node is no longer leader. Lease requests now go elsewhere, so their absence
// means nothing, and verdicts are Alive, Suspect or Unknown.
func (d *Detector) Follow() {
	d.leading = false
	for _, n := range d.nodes {
		n.lostAt = 0
	}
}

// SetRoundTrip records how slow the way to a node is. Its messages may come in bursts that far apart.
func (d *Detector) SetRoundTrip(name string, roundTrip time.Duration) {
	if n := d.nodes[name]; n != nil {
		n.roundTrip = roundTrip
	}
}

// Excuse makes all silences count from now. A leader calls it while no majority answers, because the fault may be its own.
func (d *Detector) Excuse(now lease.Instant) {
	for _, n := range d.nodes {
		n.since = now
	}
}

// Observe records that a node was heard on a path. It ignores unwatched nodes, and observations older than the latest
// one.
func (d *Detector) Observe(name string, path Path, now lease.Instant) {
	n := d.nodes[name]
	if n == nil || n.heard[path] >= now {
		return
	}
	if silent := now.Sub(max(n.lease(), n.contact())); d.leading && path != PathDisk && silent >= d.p.Silence*2/5 && len(d.ended) < maxEnded {
		d.ended = append(d.ended, Silence{name, silent})
	}
	n.heard[path] = now
	switch path {
	case PathLease, PathDisk:
		n.anyAuth, n.lostAt, n.failed = true, 0, 0
	case PathRaft, PathPeer:
		n.failed = 0
	}
}

// A Silence is a period in which a node was not heard.
type Silence struct {
	Node string
	For  time.Duration
}

// Ended returns the silences that ended since the last call. It omits those under two fifths of the limit, because
// heartbeats of the log are not observed individually.
func (d *Detector) Ended() []Silence {
	ended := d.ended
	d.ended = nil
	return ended
}

// Hint records gossip's report about a node on one network.
func (d *Detector) Hint(name, network string, up bool, now lease.Instant) {
	n := d.nodes[name]
	if n == nil {
		return
	}
	n.down[network] = !up
	if !up {
		n.hintAt = now
	}
}

// Probe records the outcome of a direct probe.
func (d *Detector) Probe(name string, a Answer, now lease.Instant) {
	n := d.nodes[name]
	if n == nil {
		return
	}
	switch a {
	case Answered:
		d.Observe(name, PathPeer, now)
	case Refused:
		n.refused, n.failed = max(n.refused, now), 0
	case TimedOut:
		n.failed++
	}
}

// ProbesDue lists the nodes to probe now, in alphabetical order, and marks them as being probed.
func (d *Detector) ProbesDue(now lease.Instant) []string {
	var due []string
	for _, name := range d.names {
		n := d.nodes[name]
		if d.leading && d.verdict(n, now) == Suspect && (n.probedAt == 0 || now.Sub(n.probedAt) >= d.p.ProbeEvery) {
			n.probedAt = now
			due = append(due, name)
		}
	}
	return due
}

// Verdict returns the current verdict on a node.
func (d *Detector) Verdict(name string, now lease.Instant) State {
	n := d.nodes[name]
	if n == nil {
		return Unknown
	}
	return d.verdict(n, now)
}

// lease returns the time from which the absence of lease requests counts.
func (n *node) lease() lease.Instant { return max(n.since, n.heard[PathLease]) }

// WithoutRequest returns for how long a node has asked this leader for no lease, or 0 if it is not watched.
func (d *Detector) WithoutRequest(name string, now lease.Instant) time.Duration {
	if n := d.nodes[name]; n != nil {
		return now.Sub(n.lease())
	}
	return 0
}

// contact returns the time of the last direct sign of a running daemon.
func (n *node) contact() lease.Instant { return max(n.heard[PathRaft], n.heard[PathPeer]) }

// last returns when the node was last heard over any network, or 0 if never. The disk does not count, because a
// heartbeat there does not show that the node is reachable.
func (n *node) last() lease.Instant {
	var last lease.Instant
	for p, at := range n.heard {
		if p != PathDisk {
			last = max(last, at)
		}
	}
	return last
}

// gossipDown reports whether gossip last reported the node down on every network it covers, with no direct contact
// since.
func (n *node) gossipDown() bool {
	for _, down := range n.down {
		if !down {
			return false
		}
	}
	return len(n.down) > 0 && n.hintAt > max(n.contact(), n.heard[PathLease])
}

// quietFrom returns when a node that has answered directly becomes Suspect if it is not heard again.
func (d *Detector) quietFrom(n *node) lease.Instant {
	if n.contact() == 0 {
		return n.lease().Add(d.p.Silence) // only its lease requests are heard, and they are further apart
	}
	return max(n.lease(), n.contact()).Add(d.p.Quiet)
}

// lostIf returns when the node becomes lost if it is not heard again.
func (d *Detector) lostIf(n *node) lease.Instant {
	from := n.lease()
	last := from.Add(d.p.Silence)
	if alive := max(n.contact(), n.refused); alive != 0 {
		last = max(last, min(alive.Add(d.p.Silence), from.Add(d.p.Patience)))
	}
	return last.Add(n.roundTrip)
}

// ComesBack reports whether a node recently seen on the disk is now heard over a network, but has not yet had time to
// request its lease. Such a node writes to the volume less often as soon as it hears the others. Without this grace
// period, an isolated node would be lost and fenced just as it returns. The period ends at most Patience after the last
// heartbeat on the volume.
func (d *Detector) ComesBack(name string, now lease.Instant) bool {
	n := d.nodes[name]
	return n != nil && d.comesBack(n, now)
}

func (d *Detector) comesBack(n *node, now lease.Instant) bool {
	disk := n.heard[PathDisk]
	return disk != 0 && now.Sub(disk) < d.p.Patience && now.Sub(n.last()) < d.p.Silence
}

func (d *Detector) verdict(n *node, now lease.Instant) State {
	if !d.leading {
		return d.hearsay(n, now)
	}
	if n.lostAt != 0 {
		return Lost
	}
	disk := n.heard[PathDisk]
	diskFresh := disk != 0 && now.Sub(disk) < d.p.Silence
	switch {
	case now >= d.lostIf(n) && (diskFresh || d.comesBack(n, now)):
		return Isolated
	case now >= d.lostIf(n):
		return Lost
	case n.gossipDown(), n.anyAuth && (now.Sub(n.lease()) >= d.p.Doubt || now >= d.quietFrom(n)):
		return Suspect
	case n.anyAuth:
		return Alive
	}
	return Unknown
}

// hearsay returns a follower's verdict on another node.
func (d *Detector) hearsay(n *node, now lease.Instant) State {
	at := n.last()
	switch {
	case at == 0:
		return Unknown
	case n.gossipDown():
		return Suspect
	case now.Sub(at) < d.p.Silence:
		return Alive
	}
	return Unknown
}

// Changes finishes a pass of the loop. It accounts for any stall of the observer and returns the new verdicts, sorted
// by node name. Call it at least as often as Next asks; a late pass counts as a stall.
func (d *Detector) Changes(now lease.Instant) []Change {
	d.tick(now)
	var out []Change
	for _, name := range d.names {
		n := d.nodes[name]
		v := d.verdict(n, now)
		if v == n.reported {
			continue
		}
		c := Change{Node: name, From: n.reported, To: v, Why: d.why(n, v, now)}
		if v == Lost {
			n.lostAt = now
		}
		n.reported = v
		out = append(out, c)
	}
	return out
}

// tick subtracts a gap between two passes of the loop from all silences.
func (d *Detector) tick(now lease.Instant) {
	gap := now.Sub(d.lastTick)
	d.lastTick = max(d.lastTick, now)
	if !d.leading || gap <= d.p.Silence/3 {
		return
	}
	shift := func(at lease.Instant) lease.Instant {
		if at == 0 {
			return 0
		}
		return max(at, min(at.Add(gap), now))
	}
	for _, n := range d.nodes {
		n.since, n.refused, n.reads.ended = shift(n.since), shift(n.refused), shift(n.reads.ended)
		for p, at := range n.heard {
			n.heard[p] = shift(at)
		}
		// A probe that timed out during the stall may have been answered, and gossip was stalled too.
		n.failed = 0
		n.hintAt = min(n.hintAt, n.contact())
	}
}

// Next returns the deadline for the next call of Changes, if nothing is observed first. For a leader it is at most
// Silence/4 away, because a stall shows only as a late pass. Other nodes have nothing to wait for.
func (d *Detector) Next(now lease.Instant) lease.Instant {
	if len(d.names) == 0 || !d.leading {
		return now.Add(time.Hour)
	}
	next := now.Add(d.p.Silence / 4)
	for _, name := range d.names {
		n := d.nodes[name]
		if n.lostAt != 0 {
			continue
		}
		for _, at := range []lease.Instant{d.lostIf(n), d.quietFrom(n), n.last().Add(d.p.Silence), n.lease().Add(d.p.Doubt),
			n.heard[PathDisk].Add(d.p.Silence),
			n.probedAt.Add(d.p.ProbeEvery)} {
			if at > now && at < next {
				next = at
			}
		}
	}
	return next
}

// OnDisk reports whether the node's heartbeat on the repository volume is fresh.
func (d *Detector) OnDisk(name string, now lease.Instant) bool {
	n := d.nodes[name]
	return n != nil && n.heard[PathDisk] != 0 && now.Sub(n.heard[PathDisk]) < d.p.Silence
}

// Silent returns how long ago the node was last heard over any network, including gossip. ok is false if it never was.
func (d *Detector) Silent(name string, now lease.Instant) (silence time.Duration, ok bool) {
	n := d.nodes[name]
	if n == nil {
		return 0, false
	}
	last := n.last()
	if last == 0 {
		return 0, false
	}
	return max(now.Sub(last), 0), true
}

// Quiet returns how long a leader has had no sign of the node on any path, including the repository volume. Like all
// silences, it starts no earlier than Lead allows.
func (d *Detector) Quiet(name string, now lease.Instant) time.Duration {
	n := d.nodes[name]
	if n == nil {
		return 0
	}
	return max(now.Sub(max(n.since, n.last(), n.heard[PathDisk])), 0)
}

// A Heard records when a node was last heard on a path.
type Heard struct {
	Path Path
	Ago  time.Duration
}

// Heard lists the paths on which a node was heard, in alphabetical order.
func (d *Detector) Heard(name string, now lease.Instant) []Heard {
	n := d.nodes[name]
	if n == nil {
		return nil
	}
	out := make([]Heard, 0, len(n.heard))
	for p, at := range n.heard {
		out = append(out, Heard{p, max(now.Sub(at), 0)})
	}
	sort.Slice(out, func(i, j int) bool { return out[i].Path < out[j].Path })
	return out
}

// why explains a verdict. Operators read it long afterwards, so it states times in the past tense rather than as
// current ages.
func (d *Detector) why(n *node, v State, now lease.Instant) string {
	ms := func(at lease.Instant) string { return now.Sub(at).Round(time.Millisecond).String() }
	var parts []string
	add := func(s ...string) { parts = append(parts, strings.Join(s, "")) }
	switch {
	case v == Alive && d.leading:
		return "it asks for its lease"
	case v == Alive:
		return "it is heard"
	case v == Unknown && n.last() == 0:
		return "it was not heard yet"
	case v == Isolated:
		add("no network reaches it, but it still writes to the repository volume")
	case d.leading:
		from := n.heard[PathLease]
		if from == 0 || from < d.ledAt { // its later requests went to another leader
			from = n.since
		}
		add("it stopped renewing its lease, which was noticed after ", ms(from))
	default:
		add("it stopped answering, which was noticed after ", ms(n.last()))
	}
	if n.refused != 0 && n.refused > n.contact() {
		add("its machine refused a connection to the daemon")
	}
	if n.failed > 0 {
		add("probes without answer: ", strconv.Itoa(n.failed))
	}
	if n.gossipDown() {
		add("it was missing on all networks")
	}
	return strings.Join(parts, "; ")
}
