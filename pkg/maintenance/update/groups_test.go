package update

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"
)

// A flaw is the damage that the program does to the application of the group db.
type flaw string

const (
	noFlaw     flaw = "none"
	noStart    flaw = "its start fails"
	restarts   flaw = "it dies after 5 s and is restarted"
	staysDead  flaw = "it dies after 5 s and is left alone"
	unnoticed  flaw = "it dies after 5 s, and has no monitor"
	slowNotice flaw = "it dies after 5 s, and its monitor rarely looks"
	neverUp    flaw = "it never comes up, and its monitor waits a minute"
)

var flaws = []flaw{noStart, restarts, staysDead, unnoticed, slowNotice, neverUp}

// A site is a stand-in for a cluster with groups. Each tick is a second, and a start takes three.
type site struct {
	names    []string
	up       map[string]bool
	patched  map[string]bool
	groups   []*service
	flaw     flaw
	fallback bool   // groups return to the first node of their list
	room     int    // groups that a node other than n1 can hold; 0 means all
	crashed  string // a node that is dead
	checked  bool
	event    uint64
	now      time.Time
}

type service struct {
	name, node, override string
	age                  int // seconds since its start began
	marks                map[string]string
	last                 Incident
}

const startTime = 3

func newSite(f flaw, nodes ...string) *site {
	w := &site{names: nodes, flaw: f, up: map[string]bool{}, patched: map[string]bool{}, now: time.Unix(1e9, 0)}
	for _, n := range nodes {
		w.up[n] = true
	}
	for _, name := range []string{"web", "db"} {
		w.groups = append(w.groups, &service{name: name, node: "n1", age: 100, marks: map[string]string{}})
	}
	return w
}

func (w *site) suffers(g *service, flaws ...flaw) bool {
	return g.name == "db" && w.patched[g.node] && slices.Contains(flaws, w.flaw)
}

// serves reports whether a client would get an answer.
func (w *site) serves(g *service) bool {
	dead := g.age >= startTime+5 && w.suffers(g, staysDead, unnoticed, slowNotice)
	return g.node != "" && g.age >= startTime && !dead && !w.suffers(g, neverUp)
}

func (w *site) count(node string) (n int) {
	for _, g := range w.groups {
		if g.node == node {
			n++
		}
	}
	return n
}

func (w *site) see(r *Run) Seen {
	s := Seen{Leader: "n1", Nodes: map[string]Node{}, Verified: true, Event: w.event, Checked: w.checked,
		Findings: map[string]Finding{}}
	w.checked = false
	for _, n := range w.names {
		s.Nodes[n] = Node{Up: w.up[n], Off: !w.up[n] && w.count(n) == 0 && n != w.crashed, State: "DOWN", Groups: w.count(n)}
	}
	for _, g := range w.groups {
		x := Group{Name: g.name, Nodes: w.names, Placed: g.override != "", Marks: g.marks, Last: g.last}
		s.Busy = s.Busy || g.node != "" && g.age < startTime
		if g.node != "" && g.age >= startTime {
			x.On = []string{g.node}
		}
		switch {
		case len(x.On) == 0 || w.serves(g):
		case w.flaw == staysDead, w.flaw == neverUp && g.age > 60:
			x.Failure = Incident{Node: g.node, Why: "it died"}
		case w.flaw == unnoticed:
			s.Findings[g.name] = Finding{g.node, "it died", NotAlive}
		default:
			s.Findings[g.name] = Finding{g.node, "it died", NotYet}
		}
		s.Groups = append(s.Groups, x)
	}
	if p := r.Current(); p != nil {
		s.Program = Program{Answers: true, Try: p.Try}
		if w.patched[p.Node] {
			s.Program.State = ProgramEnded
		}
	}
	return s
}

func (w *site) obey(r *Run, s *Seen, order Order) {
	switch p := r.Current(); order {
	case Check:
		w.checked = true
	case StopNode:
		w.up[p.Node] = false
	case Start:
		w.up[p.Node] = true
	case Begin:
		w.patched[p.Node] = true
	case MoveBack:
		for _, m := range p.Due(s) {
			w.groups[slices.IndexFunc(w.groups, func(g *service) bool { return g.name == m.Group })].override = m.Node
		}
	}
}

func (w *site) tick() {
	w.now = w.now.Add(time.Second)
	for _, g := range w.groups {
		g.age++
		if g.age == startTime && w.suffers(g, noStart) {
			g.marks[g.node], g.node = "it died", ""
		}
		if g.age%8 == 0 && w.suffers(g, restarts) {
			w.event++
			g.last = Incident{g.node, "it died", w.event}
		}
		if !w.up[g.override] {
			g.override = ""
		}
		if to := w.place(g); to != g.node {
			g.node, g.age = to, 0
		}
	}
}

func (w *site) place(g *service) string {
	candidates := slices.Concat([]string{g.override, g.node}, w.names)
	if w.fallback {
		candidates = slices.Concat([]string{g.override}, w.names)
	}
	for _, n := range candidates {
		if w.up[n] && g.marks[n] == "" && (n == g.node || n == "n1" || w.room == 0 || w.count(n) < w.room) {
			return n
		}
	}
	return ""
}

func (w *site) pass(r *Run) {
	s := w.see(r)
	w.obey(r, &s, r.Advance(s, w.now))
	w.tick()
}

func (w *site) finish(r *Run) {
	for i := 0; i < 20000 && !r.Ended(); i++ {
		w.pass(r)
	}
}

func (w *site) run() *Run { return New("run", "/patch", "root", time.Second, w.names, w.now) }

// spared checks that the update has failed and that all groups work, with db on an unpatched node.
func (w *site) spared(t interface{ Fatalf(string, ...any) }, r *Run) {
	for range 10 {
		w.tick()
	}
	web, db := w.groups[0], w.groups[1]
	if r.State() != Failed || !w.serves(web) || !w.serves(db) || w.patched[db.node] {
		t.Fatalf("the update is %s (%s), patched %v, web %+v, db %+v: %+v", r.State(), r.Waits, w.patched, web, db, r.Parts)
	}
}

func TestLastGoodNodeIsNotUpdated(t *testing.T) {
	for _, f := range flaws {
		for _, nodes := range [][]string{{"n1", "n2"}, {"n1", "n2", "n3"}} {
			t.Run(string(f)+" on "+strings.Join(nodes, " "), func(t *testing.T) {
				w := newSite(f, nodes...)
				r := w.run()
				w.finish(r)
				w.spared(t, r)
				s := w.see(r)
				for _, want := range []string{"did not run on node n1", "db is online there", "undo the change on node n"} {
					if advice := r.Advice(&s); !strings.Contains(advice, want) {
						t.Errorf("the advice lacks %q: %s", want, advice)
					}
				}
				if why := r.FailedPart().Failed; !strings.Contains(why, "group db failed on the updated node") {
					t.Errorf("the reason: %s", why)
				}
				if web := w.groups[0]; web.node == "n1" {
					t.Errorf("the healthy group was moved a second time: %+v", web)
				}

				w.flaw = noFlaw
				clear(w.groups[1].marks)
				r.Resume(nodes, w.event, w.now)
				w.finish(r)
				if r.State() != Success || len(w.patched) != len(nodes) {
					t.Errorf("after the repair: %s: %+v", r.State(), r.Parts)
				}
			})
		}
	}
}

// The last node holds nothing when its turn comes, because the groups have returned to the updated one.
func TestGroupFailsAfterFallbackToUpdatedNode(t *testing.T) {
	for _, f := range flaws {
		t.Run(string(f), func(t *testing.T) {
			w := newSite(f, "n2", "n1")
			w.fallback = true
			for range 10 {
				w.tick()
			}
			r := w.run()
			w.finish(r)
			w.spared(t, r)
		})
	}
}

func TestGroupsReturnWhenNotAllFitElsewhere(t *testing.T) {
	w := newSite(noFlaw, "n1", "n2")
	w.room = 1
	r := w.run()
	w.finish(r)
	w.spared(t, r)
	if why := r.FailedPart().Failed; !strings.Contains(why, "group db is not online on any node") {
		t.Error(why)
	}
}

func TestStoppedNodeRestartsWhenPeerCrashes(t *testing.T) {
	w := newSite(noFlaw, "n1", "n2")
	r := w.run()
	for w.up["n1"] || r.Current().Well.IsZero() {
		w.pass(r)
	}
	w.up["n2"], w.crashed = false, "n2"
	crash := w.now
	w.finish(r)
	if took := w.now.Sub(crash); took > time.Minute {
		t.Errorf("it took %v", took)
	}
	w.spared(t, r)
}

// A new leader has only the stored run, and an order may be lost with the old one.
func TestLastGoodNodeIsSparedAcrossLeaderChanges(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := newSite(rapid.SampledFrom(flaws).Draw(t, "flaw"), "n1", "n2")
		r := w.run()
		for i := 0; i < 2000 && !r.Ended(); i++ {
			if rapid.IntRange(0, 9).Draw(t, "fate") < 9 {
				w.pass(r)
				continue
			}
			r.Advance(w.see(r), w.now)
			raw, err := json.Marshal(r)
			if r = new(Run); err != nil || json.Unmarshal(raw, r) != nil {
				t.Fatalf("the run does not survive JSON: %v", err)
			}
			w.pass(r)
		}
		w.spared(t, r)
	})
}

func TestAdviceReflectsClusterState(t *testing.T) {
	r := New("run", "/patch", "root", time.Minute, []string{"n1"}, time.Time{})
	r.Parts[0] = Part{Node: "n1", Step: Running, Try: 1, Over: true, Failed: "exit status 3", Ran: []string{"db"}}
	for want, s := range map[string]Seen{
		"Cluster services of node n1 are stopped. Repair": {
			Nodes: map[string]Node{"n1": {Off: true}}, Groups: []Group{{Name: "db", On: []string{"n2"}}}},
		"Cluster services run on node n1, and group db is online there": {
			Nodes: map[string]Node{"n1": {Up: true}}, Groups: []Group{{Name: "db", On: []string{"n1"}}}},
		"Node n1 is DEAD. Right now group db is down": {
			Nodes: map[string]Node{"n1": {State: "DEAD"}}, Groups: []Group{{Name: "db"}}},
	} {
		if got := r.Advice(&s); !strings.HasPrefix(got, want) {
			t.Errorf("got %q, want it to begin with %q", got, want)
		}
	}
}
