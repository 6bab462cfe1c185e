package update

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"
)

// A world is three nodes that obey orders, each after its own delay.
type world struct {
	nodes   map[string]*node
	leader  string
	exit    int
	now     time.Time
	faults  []string
	found   bool
	stale   string
	stays   string
	began   []string // the node of each program start
	order   []string // nodes, in the order in which they were stopped
	reboots int
	most    int // most nodes that were away at once
}

type node struct {
	up, off, down bool
	next          func() // the change to apply after one more pass
	boot          int
	program       map[int]ProgramState
	lost, dead    bool // the program was lost; the node does not come back from a reboot
}

func newWorld(exit int) *world {
	w := &world{nodes: map[string]*node{}, leader: "n1", exit: exit, now: time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)}
	for _, n := range names {
		w.nodes[n] = &node{up: true, program: map[int]ProgramState{}}
	}
	return w
}

var names = []string{"n1", "n2", "n3"}

func (w *world) see(r *Run) Seen {
	s := Seen{Leader: w.leader, Nodes: map[string]Node{}, Faults: w.faults, Verified: w.found}
	w.found = false
	for i, name := range names {
		n := w.nodes[name]
		v := Node{Up: n.up, Off: n.off, State: "DOWN", Groups: i}
		if n.up {
			v.Stale, v.Stays = w.stale, w.stays
		}
		s.Nodes[name] = v
		s.Busy = s.Busy || n.next != nil && !n.down
	}
	if p := r.Current(); p != nil {
		n := w.nodes[p.Node]
		s.Program = Program{Answers: !n.down, Boot: fmt.Sprint(n.boot), Try: p.Try, State: n.program[p.Try], Exit: w.exit, Said: "last line"}
	}
	return s
}

// pass runs one pass of a leader, which decides and then acts.
func (w *world) pass(t interface{ Fatalf(string, ...any) }, r *Run) {
	seen := w.see(r)
	do := r.Advance(seen, w.now)
	w.obey(t, r, do)
	w.tick()
}

func (w *world) obey(t interface{ Fatalf(string, ...any) }, r *Run, do Order) {
	if do == Verify || do == Nothing {
		w.found = do == Verify
		return
	}
	name := r.Current().Node
	n := w.nodes[name]
	switch do {
	case StopNode:
		if n.up {
			w.order = append(w.order, name)
			n.up, n.next = false, func() { n.off = true }
		}
	case Begin:
		try := r.Current().Try
		if n.up || !n.off {
			t.Fatalf("the program begins on %s while its cluster services run", name)
		}
		if n.program[try] == "" {
			w.began = append(w.began, name)
			n.program[try] = ProgramRuns
			n.next = func() {
				n.program[try] = ProgramEnded
				if n.lost {
					n.program[try] = ProgramLost
				}
			}
		}
	case Reboot:
		if n.down {
			return
		}
		if n.up || !n.off {
			t.Fatalf("%s reboots while its cluster services run", name)
		}
		if n.next == nil {
			w.reboots++
			n.down, n.off = true, false
			n.next = func() { n.down, n.off, n.boot = false, true, n.boot+1 }
			if n.dead {
				n.next = nil
			}
		}
	case Start:
		if n.off {
			n.off, n.next = false, func() { n.up = true }
		}
	}
}

func (w *world) tick() {
	away := 0
	for _, name := range names {
		n := w.nodes[name]
		if f := n.next; f != nil {
			n.next = nil
			f()
		}
		if !n.up {
			away++
		}
	}
	w.most = max(w.most, away)
	w.now = w.now.Add(10 * time.Second)
}

func (w *world) finish(t interface{ Fatalf(string, ...any) }, r *Run) {
	for range 2000 {
		if r.Ended() {
			return
		}
		w.pass(t, r)
	}
	t.Fatalf("the update does not end; it waits: %s; %+v", r.Waits, r.Parts)
}

func (w *world) run() *Run { return New("run", "/patch", "root", time.Minute, names, w.now) }

// Nodes are updated one at a time, the one with the fewest groups first and the leader last. Only one is ever away.
func TestNodesAreUpdatedOneAtATime(t *testing.T) {
	for _, exit := range []int{0, RebootNeeded} {
		w := newWorld(exit)
		r := w.run()
		w.finish(t, r)
		if r.State() != Success || !slices.Equal(w.order, []string{"n2", "n3", "n1"}) || !slices.Equal(w.began, w.order) || w.most != 1 {
			t.Errorf("exit status %d: %s, stopped %v, began %v, %d away at once: %+v", exit, r.State(), w.order, w.began, w.most, r.Parts)
		}
		if want := exit / RebootNeeded * 3; w.reboots != want {
			t.Errorf("exit status %d: %d reboots, want %d", exit, w.reboots, want)
		}
	}
}

// The first failure ends the update with advice, and the update can be resumed.
func TestFailures(t *testing.T) {
	for name, c := range map[string]struct {
		fault, repair func(*world)
		exit          int
		step          Step
		why, advice   string
		began         int // programs started, after the repair
	}{
		"a group that cannot move": {func(w *world) { w.stays = "group db can run on n2 only" }, func(w *world) { w.stays = "" }, 0, Waiting, "group db", "Nothing was changed on node n2", 3},
		"an old backup":            {func(w *world) { w.stale = "the backup is old" }, func(w *world) { w.stale = "" }, 0, Waiting, "backup is old", "clmgr start update", 3},
		"another node down":        {func(w *world) { w.nodes["n3"].up = false }, func(w *world) { w.nodes["n3"].up = true }, 0, Waiting, "node n3 is DOWN, for 10 minutes", "Nothing was changed", 3},
		"a failed program":         {func(w *world) { w.exit = 3 }, func(w *world) { w.exit = 0 }, 3, Running, "with exit status 3: last line", "To go back, undo", 4},
		"a lost program":           {func(w *world) { w.nodes["n2"].lost = true }, func(w *world) { w.nodes["n2"].lost = false }, 0, Running, "failed on node n2: last", "clmgr start node n2", 4},
		"a node that does not come back": {func(w *world) { w.nodes["n2"].dead = true }, func(w *world) {
			n := w.nodes["n2"]
			n.dead, n.down, n.off, n.boot = false, false, true, n.boot+1
		}, RebootNeeded, Rebooting, "node n2 reboots, for 30 minutes", "restore its newest backup", 3},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(c.exit)
			c.fault(w)
			r := w.run()
			w.finish(t, r)
			i := slices.IndexFunc(r.Parts, func(p Part) bool { return p.Failed != "" })
			if r.State() != Failed || r.Parts[i].Step != c.step || !strings.Contains(r.Parts[i].Failed, c.why) || !strings.Contains(r.Advice(&Seen{Nodes: w.see(r).Nodes}), c.advice) {
				t.Fatalf("%s: %+v\n%s", r.State(), r.Parts, r.Advice(&Seen{Nodes: w.see(r).Nodes}))
			}
			if r.Advance(w.see(r), w.now.Add(time.Hour)) != Nothing {
				t.Error("something is done after the failure")
			}
			c.repair(w)
			r.Resume(names, 0, w.now)
			w.finish(t, r)
			if r.State() != Success || len(w.began) != c.began {
				t.Errorf("after the repair: %s, programs on %v: %+v", r.State(), w.began, r.Parts)
			}
		})
	}
}

// A new verification error ends the update, but an existing one does not.
func TestOnlyNewVerificationErrorsEndUpdate(t *testing.T) {
	w := newWorld(0)
	w.faults = []string{"old"}
	r := w.run()
	for r.Current() == nil {
		w.pass(t, r)
	}
	w.faults = []string{"old", "new"}
	w.finish(t, r)
	if p := r.Current(); r.State() != Failed || p == nil || p.Step != Verifying || !strings.Contains(p.Failed, "a new error: new") {
		t.Errorf("%s: %+v", r.State(), r.Parts)
	}
}

// If the cluster never stays quiet for long enough, the update ends and can be resumed later.
func TestUpdateEndsIfClusterNeverSettles(t *testing.T) {
	w := newWorld(0)
	r := w.run()
	for r.Current() == nil || r.Current().Step != Soaking {
		w.pass(t, r)
	}
	for i := 0; !r.Ended() && i < 1000; i++ {
		w.nodes["n3"].up = i%5 != 0
		w.pass(t, r)
	}
	if r.State() != Failed || !strings.Contains(r.Current().Failed, "does not stay quiet (node n3 is DOWN)") {
		t.Errorf("%s, waits: %s, %+v", r.State(), r.Waits, r.Parts)
	}
	w.nodes["n3"].up = true
	r.Resume(names, 0, w.now)
	w.finish(t, r)
	if r.State() != Success {
		t.Errorf("%s: %+v", r.State(), r.Parts)
	}
}

// A stopped update finishes its current node first, and resumes when it is started again.
func TestStopAndResume(t *testing.T) {
	w := newWorld(RebootNeeded)
	r := w.run()
	for r.Current() == nil || r.Current().Step != Running {
		w.pass(t, r)
	}
	r.Stop = true
	if r.State() != Stopping {
		t.Errorf("the update is %s", r.State())
	}
	w.finish(t, r)
	if r.State() != Stopped || r.Current() != nil || len(w.order) != 1 || !w.nodes["n2"].up {
		t.Errorf("stopped: %s %+v", r.State(), r.Parts)
	}
	r.Resume(names, 0, w.now)
	w.finish(t, r)
	if r.State() != Success || len(w.began) != 3 {
		t.Errorf("%s: programs on %v", r.State(), w.began)
	}
}

// Whenever a leader is lost, with or without its latest decision, and whichever node succeeds it, the program runs once
// on each node, one node is away at a time, and the update succeeds.
func TestUpdateSurvivesLeaderChanges(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := newWorld(rapid.SampledFrom([]int{0, RebootNeeded}).Draw(t, "exit"))
		r := w.run()
		for range 1000 {
			if r.Ended() {
				break
			}
			switch rapid.IntRange(0, 9).Draw(t, "fate") {
			case 0: // the decision is lost with the leader before it was replicated or acted on
				r.Clone().Advance(w.see(r), w.now)
				w.leader, w.found = rapid.SampledFrom(names).Draw(t, "leader"), false
			case 1: // the decision is known, but the leader could not carry it out
				r.Advance(w.see(r), w.now)
				w.leader, w.found = rapid.SampledFrom(names).Draw(t, "leader"), false
			case 2: // it was carried out twice
				s := w.see(r)
				do := r.Advance(s, w.now)
				w.obey(t, r, do)
				w.obey(t, r, do)
				w.tick()
			default:
				w.pass(t, r)
			}
		}
		slices.Sort(w.began)
		if r.State() != Success || !slices.Equal(w.began, names) || w.most > 1 {
			t.Fatalf("%s, programs on %v, %d away at once, waits: %s, %+v", r.State(), w.began, w.most, r.Waits, r.Parts)
		}
	})
}
