package leader

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/detector"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

const origin = lease.Instant(1000 * time.Second)

var wall = time.Date(2026, 1, 5, 9, 0, 0, 0, time.UTC)

// A world is a leader n1 with nodes n2 and n3 and a clock that the test controls. Its proposals are applied to the real
// state.
type world struct {
	t       *testing.T
	s       *state.State
	index   uint64
	now     lease.Instant
	det     *detector.Detector
	grantor *lease.Grantor
	d       *Duties
	params  lease.Params
	shots   []Shot // from the last pass that had any
}

// newWorld returns a world whose nodes have booted and, except for n3, armed their deadmen. levels gives the levels of
// n2's fence devices.
func newWorld(t *testing.T, levels ...int) *world {
	t.Helper()
	p, err := lease.Profile("default")
	if err != nil {
		t.Fatal(err)
	}
	p.Silence = time.Second // the steps of these tests assume this
	w := &world{t: t, s: state.New(), now: origin, params: p, det: detector.New(detector.ParamsFor(p), origin), grantor: lease.NewGrantor(1)}
	def := &cluster.Definition{Name: "demo", Nodes: []cluster.Node{{Name: "n1"}, {Name: "n2"}, {Name: "n3"}}}
	def.Settings.Profile = "fast" // it has no tolerance
	def.Settings.Timings = map[string]time.Duration{"watchdog_timeout": p.Watchdog, "l_hard": p.Hard, "l_soft": p.Soft}
	for i, l := range levels {
		def.FenceDevices = append(def.FenceDevices, cluster.FenceDevice{Name: fmt.Sprintf("f%d", i+1), Agent: "/f", Nodes: []string{"n2"}, Levels: []int{l}})
	}
	w.must(state.Command{Create: &state.Create{ClusterID: "id", Definition: def}})
	for _, n := range []string{"n1", "n2", "n3"} {
		w.must(state.Command{NodeBoot: &state.NodeBoot{Node: n, BootID: "boot of " + n, AllStopped: true}})
	}
	w.must(state.Command{Armed: &state.Armed{Arming: "x", Fact: lease.Armed{Node: "n2", Incarnation: 1, Class: lease.Independent, Mode: lease.ModeReset,
		Watchdog: 10 * time.Second, MaxAge: time.Second}}})
	w.det.Watch([]string{"n2", "n3"}, w.now)
	w.det.Lead("", w.now)
	w.grantor.SetVoters([]string{"n1", "n2", "n3"})
	w.grantor.Committed(w.now)
	w.d = New("n1", w.grantor)
	return w
}

func (w *world) apply(c *state.Command) state.Result {
	w.index++
	c.At = wall
	var r state.Result
	w.s, r = state.Apply(w.s, state.Entry{Index: w.index, Term: 1, Command: c})
	return r
}

func (w *world) must(c state.Command) {
	w.t.Helper()
	if r := w.apply(&c); r.Refused != "" {
		w.t.Fatalf("%s was refused: %s", c.Kind(), r.Refused)
	}
}

// pass advances time while the named nodes request their leases.
func (w *world) pass(d time.Duration, heard ...string) {
	for end := w.now.Add(d); w.now < end; {
		w.now = w.now.Add(100 * time.Millisecond)
		for _, n := range heard {
			w.det.Observe(n, detector.PathLease, w.now)
		}
		w.det.Changes(w.now)
	}
}

// want runs one pass and checks the proposals ("kind node" or "proof node proof's kind") and shots ("shot node
// devices").
func (w *world) want(want ...string) []Proposal {
	w.t.Helper()
	found, shots := w.d.Findings(Look{Now: w.now, View: w.s, Incarnation: 1, Detector: w.det,
		Why: map[string]string{"n2": "because"}, Params: w.params})
	got := []string{}
	for _, p := range found {
		switch c := p.Command; {
		case c.NodeLost != nil:
			got = append(got, "lost "+c.NodeLost.Node)
		case c.NodeFound != nil:
			got = append(got, "found "+c.NodeFound.Node)
		case c.Absent != nil:
			got = append(got, "absent "+c.Absent.Node)
		case c.LocksEnd != nil:
			got = append(got, fmt.Sprintf("locks-end %s %d", c.LocksEnd.Node, c.LocksEnd.Incarnation))
		case c.Proof != nil:
			got = append(got, fmt.Sprintf("proof %s %s", c.Proof.Node, c.Proof.Kind))
			if c.Proof.Sentence == "" || p.Doomed != (lease.Subject{Node: c.Proof.Node, Incarnation: c.Proof.Incarnation}) {
				w.t.Errorf("%+v, doomed %v", c.Proof, p.Doomed)
			}
			if w.grantor.MayGrant(p.Doomed) {
				w.t.Errorf("%v may be granted with a proof against it under way", p.Doomed)
			}
		}
	}
	for _, s := range shots {
		var names []string
		for _, d := range s.Devices {
			names = append(names, d.Name)
		}
		verb := "shot "
		if s.Ask != nil {
			verb = "ask "
		}
		got, w.shots = append(got, verb+s.Subject.Node+" "+strings.Join(names, "+")), shots
	}
	if fmt.Sprint(got) != fmt.Sprint(want) {
		w.t.Fatalf("%v: the leader says %q, want %q", w.now.Sub(origin), got, want)
	}
	return found
}

// commit applies proposals to the state and reports their outcomes to the leader.
func (w *world) commit(list []Proposal) {
	for _, p := range list {
		w.d.Answered(p, w.apply(p.Command).Refused != "", w.now)
	}
	w.d.Replan()
}

func n2(incarnation uint64) lease.Subject { return lease.Subject{Node: "n2", Incarnation: incarnation} }

// A node that falls silent is lost. If it never armed, it is dead at once; otherwise it is dead when its watchdog has
// fired, and not before.
func TestSilentNodes(t *testing.T) {
	w := newWorld(t)
	w.pass(2*time.Second, "n2", "n3")
	w.grantor.Granted(n2(1), w.now)
	granted := w.now
	w.want()
	w.pass(5 * time.Second)
	w.commit(w.want("lost n2", "lost n3"))
	w.commit(w.want("proof n3 never-armed"))
	if w.s.Node("n3").Dead == nil {
		t.Error("n3 lives on")
	}
	expiry := w.s.Node("n2").Armed.Expiry()
	w.now = granted.Add(expiry - time.Millisecond)
	w.want()
	w.now = granted.Add(expiry)
	w.commit(w.want("proof n2 time"))
	if w.s.Node("n2").Dead == nil {
		t.Error("n2 lives on")
	}
	w.want()
}

// A node that is heard again is found, unless a proof against it is pending, in which case the log decides.
func TestFoundAgainUnlessDoomed(t *testing.T) {
	w := newWorld(t)
	w.pass(2*time.Second, "n2", "n3")
	w.pass(3*time.Second, "n3")
	w.commit(w.want("lost n2"))
	w.pass(time.Second, "n2", "n3")
	w.commit(w.want("found n2"))
	w.pass(3*time.Second, "n3")
	w.commit(w.want("lost n2"))
	w.pass(20*time.Second, "n3")
	w.want("proof n2 time") // in flight
	w.pass(time.Second, "n2", "n3")
	for _, p := range w.want("proof n2 time") { // the log lost it, so it alone is proposed again
		if p.Command.NodeFound != nil {
			t.Error("a doomed node was found")
		}
	}
}

// The leader never treats itself as lost or proposes a proof against itself, whatever an earlier leader said.
func TestLeaderNeverDeclaresItselfLost(t *testing.T) {
	w := newWorld(t)
	w.pass(time.Second, "n2", "n3")
	w.must(state.Command{NodeLost: &state.NodeLost{Node: "n1", Incarnation: 1, Sentence: "by an earlier leader"}})
	found, shots := w.d.Findings(Look{Now: w.now, View: w.s, Incarnation: 7, Detector: w.det})
	if len(found) > 0 || len(shots) > 0 {
		t.Errorf("another boot of this node: %v %v", found, shots)
	}
	w.commit(w.want("found n1"))
	w.want()
}

// A refused proof spares its subject, which may be granted again, and is not repeated at once.
func TestRefusedProofAllowsGrantsAgain(t *testing.T) {
	w := newWorld(t)
	w.pass(2*time.Second, "n2", "n3")
	w.pass(5*time.Second, "n2")
	w.commit(w.want("lost n3"))
	list := w.want("proof n3 never-armed")
	w.must(state.Command{Armed: &state.Armed{Arming: "y", Fact: lease.Armed{Node: "n3", Incarnation: 1, Class: lease.Process, Mode: lease.ModeReset,
		Watchdog: time.Second, MaxAge: time.Second}}})
	w.commit(list)
	if s := (lease.Subject{Node: "n3", Incarnation: 1}); !w.grantor.MayGrant(s) {
		t.Error("n3 is doomed by a proof that was refused")
	}
	if _, ok := w.d.Plan(w.s, w.now, wall); ok {
		t.Error("a plan was made at once after a refusal")
	}
	w.now = w.now.Add(refusedPause)
	w.want()
	if _, ok := w.d.Plan(w.s, w.now, wall); !ok {
		t.Error("no plan is made after the pause")
	}
	if _, ok := w.d.Plan(w.s, w.now, wall); ok {
		t.Error("a plan was made twice of one state")
	}
}

// After a forced configuration, what a silent node armed is unknown, so only a fence device can prove it dead. A leader
// that proposed the other proofs would be refused for ever and never fence.
func TestForcedNodeIsFenced(t *testing.T) {
	w := newWorld(t, 1)
	w.pass(2*time.Second, "n2", "n3")
	w.must(state.Command{NewEpoch: &state.NewEpoch{Epoch: w.s.Epoch + 1}})
	w.pass(5*time.Second, "n3")
	w.commit(w.want("lost n2"))
	w.want("shot n2 f1")
	w.d.Fired(n2(1))
	w.pass(time.Minute, "n3")
	w.want()
	w.d.Fenced(n2(1), FenceOff, "f1 says off", w.now)
	w.commit(w.want("proof n2 fenced"))
	if d := w.s.Node("n2").Dead; d == nil || d.Kind != state.ProofFenced {
		t.Errorf("n2 is dead by %v", d)
	}
}

// Levels are tried in order, with all devices of a level together. A cancelled shot is fired again, and each failed
// round is followed by a longer pause.
func TestFenceLevelsAreTriedInOrder(t *testing.T) {
	w := newWorld(t, 1, 1, 2)
	w.must(state.Command{NewEpoch: &state.NewEpoch{Epoch: w.s.Epoch + 1}}) // time proves nothing
	w.pass(2*time.Second, "n2", "n3")
	w.pass(5*time.Second, "n3")
	w.commit(w.want("lost n2"))
	w.want("shot n2 f1+f2")
	w.d.Held(n2(1), w.now)
	w.want()
	w.pass(refusedPause, "n3")
	w.want("shot n2 f1+f2")
	w.d.Fired(n2(1))
	w.want()
	w.d.Fenced(n2(1), FenceCalledOff, "", w.now)
	w.want()
	pause := time.Duration(0)
	for range 7 {
		for _, devices := range []string{"f1+f2", "f3"} {
			w.pass(refusedPause, "n3")
			w.want("shot n2 " + devices)
			w.d.Fired(n2(1))
			w.d.Fenced(n2(1), FenceFailed, "", w.now)
		}
		w.want()
		pause = min(max(2*pause, 2*fenceRetry), fenceRetryMax)
		w.pass(pause-100*time.Millisecond, "n3")
		w.want()
	}
	if pause != fenceRetryMax {
		t.Errorf("the last pause was %v", pause)
	}
	w.d.Fenced(lease.Subject{Node: "n9", Incarnation: 1}, FenceOff, "", w.now) // matches no shot of this term
}

// A node seen only through its heartbeat on the volume is lost after a moment. It is neither fenced nor proven dead
// while it may hand its groups over, that is, while its heartbeat continues and until L_hard has passed since its last
// grant.
func TestIsolatedNodes(t *testing.T) {
	w := newWorld(t, 1)
	w.s.Definition.ResourceGroups = []cluster.ResourceGroup{{Name: "g", Nodes: []string{"n2"}}}
	w.s.Groups = map[string]*state.Group{"g": {Instances: map[string]*state.Instance{"n2": {State: state.Online, Held: true, Incarnation: 1, Generation: 3}}}}
	w.pass(2*time.Second, "n2", "n3")
	w.grantor.Granted(n2(1), w.now)
	granted, since := w.now, lease.Instant(0)
	look := func(want string) []Proposal {
		t.Helper()
		found, shots := w.d.Findings(Look{Now: w.now, View: w.s, Incarnation: 1, Detector: w.det, Params: w.params, Isolated: map[string]lease.Instant{"n2": since}})
		got := ""
		for _, p := range found {
			got += p.Command.Kind()
		}
		for _, s := range shots {
			got += "shot at " + s.Subject.Node
		}
		if got != want {
			t.Fatalf("%v after the last grant: %q, want %q", w.now.Sub(granted), got, want)
		}
		return found
	}
	beat := func(until func() bool) {
		for !until() {
			w.det.Observe("n2", detector.PathDisk, w.now)
			w.pass(100*time.Millisecond, "n3")
		}
		w.det.Observe("n2", detector.PathDisk, w.now)
	}
	beat(func() bool { return w.det.Verdict("n2", w.now) == detector.Isolated })
	since = w.now
	look("")
	beat(func() bool { return w.now.Sub(since) >= w.params.Silence/2 })
	w.commit(look("node_lost"))
	beat(func() bool { return w.now.Sub(granted) >= w.params.Hard-200*time.Millisecond })
	look("")
	beat(func() bool { return w.now.Sub(granted) >= w.params.Hard })
	look("shot at n2")
	w.d.Held(n2(1), w.now)
	w.s.Groups = nil // it has handed over
	beat(func() bool { return w.now.Sub(granted) >= time.Minute })
	look("")
	for range 20 { // back on the network, with fewer heartbeats and no lease request yet
		w.det.Observe("n2", detector.PathRaft, w.now)
		w.pass(100*time.Millisecond, "n3")
		look("")
	}
	w.pass(5*time.Second, "n3") // its heartbeat stops
	look("proof")
}

func TestIsolatedNodeThatNeverReturnsItsGroup(t *testing.T) {
	for name, c := range map[string]struct {
		node     string // n2 is armed, and n3 is not
		instance state.Instance
		mark     *state.Unaccounted
		given    bool
	}{
		"it has not armed":                         {"n3", state.Instance{State: state.Acquiring}, nil, true},
		"it has armed":                             {"n2", state.Instance{State: state.Acquiring}, nil, false},
		"the group runs outside":                   {"n3", state.Instance{State: state.Acquiring, Outside: true}, nil, false},
		"the log may have forgotten that it armed": {"n3", state.Instance{State: state.Acquiring}, &state.Unaccounted{Groups: []string{"g"}, Lease: time.Hour}, false},
	} {
		w, s := newWorld(t), lease.Subject{Node: c.node, Incarnation: 1}
		w.s.Nodes[c.node].Unaccounted = c.mark
		c.instance.Held, c.instance.Incarnation, c.instance.Generation = true, 1, 3
		w.s.Definition.ResourceGroups = []cluster.ResourceGroup{{Name: "g", Nodes: []string{c.node}}}
		w.s.Groups = map[string]*state.Group{"g": {Instances: map[string]*state.Instance{c.node: &c.instance}}}
		w.pass(2*time.Second, "n2", "n3")
		since, given := w.now, time.Duration(0)
		for given == 0 && w.now.Sub(since) < time.Minute {
			w.pass(100*time.Millisecond, map[string]string{"n2": "n3", "n3": "n2"}[c.node])
			w.det.Observe(c.node, detector.PathDisk, w.now)
			w.grantor.Granted(s, w.now)
			found, _ := w.d.Findings(Look{Now: w.now, View: w.s, Incarnation: 1, Detector: w.det, Params: w.params,
				Isolated: map[string]lease.Instant{c.node: since}})
			if w.commit(found); w.s.Node(c.node).Dead != nil {
				given = w.now.Sub(since)
			}
		}
		if (given != 0) != c.given || c.given && (given-w.params.Hard).Abs() > 100*time.Millisecond {
			t.Errorf("%s: given up after %v", name, given)
		}
	}
}

// If a dead incarnation's machine may still be running, its sessions end once their clients have given up: the longest
// TTL plus twice L_soft after this leader saw the death. A proof that the machine is down ends them by itself.
func TestLockEnds(t *testing.T) {
	w := newWorld(t)
	for i, ttl := range []time.Duration{5 * time.Second, 30 * time.Second} {
		for _, n := range []string{"n2", "n3"} {
			w.must(state.Command{LockOpen: &state.LockOpen{Session: fmt.Sprintf("session%d000000000%s", i, n), Node: n, Incarnation: 1, Who: "a client", TTL: ttl}})
		}
	}
	w.pass(2*time.Second, "n2", "n3")
	w.grantor.Granted(n2(1), w.now)
	w.pass(5*time.Second, "n2")
	w.commit(w.want("lost n3"))
	w.commit(w.want("proof n3 never-armed"))
	if len(w.s.Locks.Sessions) != 4 {
		t.Fatalf("a proof that says nothing of the machine has ended locks: %v", w.s.Locks.Sessions)
	}
	w.want()
	wait := 30*time.Second + 2*w.params.Soft
	wait += wait / 100
	seen := w.now
	w.pass(wait-time.Second, "n2")
	w.now = seen.Add(wait - 1)
	w.want()
	w.now = seen.Add(wait)
	w.want("locks-end n3 1")
	w.commit(w.want("locks-end n3 1")) // nothing is known of the first
	w.want()
	if len(w.s.Locks.Sessions) != 2 {
		t.Errorf("sessions left: %v", w.s.Locks.Sessions)
	}
	w.now = w.now.Add(5 * time.Second)
	w.commit(w.want("lost n2"))
	w.now = w.now.Add(time.Minute)
	w.commit(w.want("proof n2 time"))
	w.want()
	if w.s.Locks != nil && len(w.s.Locks.Sessions) != 0 {
		t.Errorf("the locks of a machine that is down: %v", w.s.Locks.Sessions)
	}
}
