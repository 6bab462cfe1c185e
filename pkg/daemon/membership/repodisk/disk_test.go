package repodisk

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/detector"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/quorum/repository"
	"github.com/holdfast-ha/holdfast/pkg/quorum/repository/repositorytest"
)

const testVolumeCluster = "6b0d2c9e-7a54-4f0f-9d5e-0d6c1a2b3c4d"

// bubbleClock presents fake time as a machine's clock.
type bubbleClock struct{ zero time.Time }

func (c bubbleClock) Now() lease.Instant { return lease.Instant(time.Hour + time.Since(c.zero)) }

// A diskNode is one node's disk with its observations.
type diskNode struct {
	compared []lease.Instant
	*disk
	t      *testing.T
	handle *repositorytest.Handle
	stands atomic.Bool // its loop makes no progress
	watch  bool
	post   bool
	seen   []string // "node@ms incarnation"
	at     []lease.Instant
	mail   []string // "from kind body"
	glass  []string // "node [groups]", one for each read
}

func diskPair(t *testing.T) (a, b *diskNode, clock bubbleClock) {
	t.Helper()
	d := repositorytest.NewDisk(repository.MinLabSize)
	var members []repository.Member
	for _, n := range []string{"a", "b"} {
		members = append(members, repository.Member{Name: n, MemberCert: repositorytest.Authority(n).MemberCert()})
	}
	timings := repository.TimingsFor(1500 * time.Millisecond)
	if _, err := repository.Format(repository.FormatOptions{Device: d.Open(), Size: d.Size(), Cluster: testVolumeCluster, Node: "a",
		Members: members, Authority: repositorytest.Authority("a"), Timings: timings, Lab: true}); err != nil {
		t.Fatal(err)
	}
	clock = bubbleClock{time.Now()}
	open := func(name string) *diskNode {
		n := &diskNode{t: t, handle: d.Open(), watch: true}
		vol, err := repository.Open(repository.Options{Cluster: testVolumeCluster, Node: name, Authority: repositorytest.Authority(name),
			Dir: t.TempDir(), Role: repository.RoleAgent, Device: n.handle, Size: d.Size()})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { vol.Close() })
		n.disk = newDisk(vol, name, clock, newOutbox(), diskHooks{
			beat: func() (repository.Beat, bool) {
				return repository.Beat{Incarnation: 7, Boot: name + "/1"}, !n.stands.Load()
			},
			pace: func(repository.Timings) diskPace {
				return diskPace{beat: 333 * time.Millisecond, poll: 100 * time.Millisecond, watch: n.watch, post: n.post}
			},
			glass:    func(node string, groups []string) { n.glass = append(n.glass, fmt.Sprint(node, groups)) },
			read:     func() {},
			compared: func(_ string, begun lease.Instant) { n.compared = append(n.compared, begun) },
			seen: func(node string, b repository.Beat, at lease.Instant) {
				n.seen, n.at = append(n.seen, fmt.Sprintf("%s %d %s", node, b.Incarnation, b.Boot)), append(n.at, at)
			},
			letter: func(from string, l repository.Letter) {
				n.mail = append(n.mail, fmt.Sprintf("%s %d %s", from, l.Kind, l.Body))
			},
		})
		return n
	}
	return open("a"), open("b"), clock
}

// run makes the nodes poll in turn for a while.
func run(t *testing.T, d time.Duration, nodes ...*diskNode) {
	t.Helper()
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
		for _, n := range nodes {
			if err := n.doDueIO(); err != nil {
				t.Fatalf("%s: %v", n.name, err)
			}
		}
	}
}

// A heartbeat is dated as early as possible, so none is dated after its node's death, even if it is read later. Dating
// it by the poll would keep a dead node alive for the interval between two polls.
func TestDiskHeartbeatsAreDatedConservatively(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b, clock := diskPair(t)
		run(t, 3*time.Second, a, b)
		if len(b.seen) < 6 || b.seen[0] != "a 7 a/1" {
			t.Fatalf("seen: %q", b.seen)
		}
		now := clock.Now()
		if age := now.Sub(b.at[len(b.at)-1]); age > 700*time.Millisecond {
			t.Errorf("the newest heartbeat of a living node is %v old", age)
		}
		b.watch = false // it polls once a second now
		run(t, 1500*time.Millisecond, a, b)
		died := clock.Now()
		run(t, 5*time.Second, b)
		if last := b.at[len(b.at)-1]; last > died {
			t.Errorf("a heartbeat is dated %v after the death of its writer", last.Sub(died))
		}
		count := len(b.seen)
		b.watch = true
		run(t, 5*time.Second, b)
		if len(b.seen) != count {
			t.Errorf("a dead node was seen: %q", b.seen[count:])
		}
	})
}

// A daemon whose loop is stuck writes no heartbeat, so that it is declared lost instead of isolated.
func TestDiskHeartbeatRequiresLiveLoop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b, _ := diskPair(t)
		run(t, 2*time.Second, a, b)
		a.stands.Store(true)
		run(t, time.Second, a, b)
		count := len(b.seen)
		run(t, 5*time.Second, a, b)
		if len(b.seen) != count {
			t.Errorf("%d heartbeats of a loop that stands", len(b.seen)-count)
		}
	})
}

// The newest letter of each subject is delivered once. If no node polls for mail, it is discovered through the
// heartbeat.
func TestDiskMail(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b, _ := diskPair(t)
		letter := func(body string) repository.Letter {
			return repository.Letter{Kind: repository.LetterRequest, Body: []byte(body)}
		}
		a.out.put("b", "x", letter("one"))
		a.out.put("b", "x", letter("two"))
		a.out.put("b", "y", letter("three"))
		run(t, 2*time.Second, a, b)
		if want := []string{"a 1 two", "a 1 three"}; !slices.Equal(b.mail, want) {
			t.Errorf("mail: %q, want %q", b.mail, want)
		}
		a.out.drop("b", "y")
		a.out.put("b", "x", letter("four"))
		b.post = true
		run(t, time.Second, a, b)
		if want := []string{"a 1 two", "a 1 three", "a 1 four"}; !slices.Equal(b.mail, want) {
			t.Errorf("mail: %q, want %q", b.mail, want)
		}
		if len(a.mail) != 0 {
			t.Errorf("mail to another: %q", a.mail)
		}
	})
}

// A letter that does not fit waits, and does not keep the rest from being sent.
func TestOutboxIsBounded(t *testing.T) {
	o := newOutbox()
	big := repository.Letter{Kind: repository.LetterReport, Body: []byte(strings.Repeat("x", repository.MaxMail-100))}
	o.put("b", "1 request", repository.Letter{Kind: repository.LetterRequest, Body: []byte("r")})
	o.put("b", "2 report g1", big)
	o.put("b", "2 report g2", big)
	due := o.due()
	if len(due) != 1 || len(due[0].letters) != 2 || due[0].letters[0].Kind != repository.LetterRequest {
		t.Fatalf("due: %d envelopes", len(due))
	}
	o.wrote(due[0])
	if len(o.due()) != 0 {
		t.Error("written mail is due again")
	}
	o.put("b", "3", big)
	late := o.due()[0]
	o.put("b", "1 request", repository.Letter{Kind: repository.LetterRequest, Body: []byte("s")})
	o.wrote(late) // letters added meanwhile are still due
	if len(o.due()) != 1 {
		t.Error("a letter was lost while another was written")
	}
}

// A hanging disk delays a poll by at most a few T_io, and everything works again when it responds.
func TestHangingDiskTimesOutAndRecovers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b, clock := diskPair(t)
		run(t, 2*time.Second, a, b)
		gate := make(chan struct{})
		b.handle.Before = func(bool, int64, int) error { <-gate; return nil }
		began := clock.Now()
		if err := b.doDueIO(); !errors.Is(err, repository.ErrHung) {
			t.Errorf("a look at a disk that hangs: %v", err)
		}
		if took := clock.Now().Sub(began); took > 3*b.vol.Timings().IO {
			t.Errorf("the look took %v, T_io is %v", took, b.vol.Timings().IO)
		}
		close(gate)
		synctest.Wait()
		count := len(b.seen)
		run(t, 2*time.Second, a, b)
		if len(b.seen) == count {
			t.Error("nothing is seen after the disk answered again")
		}
	})
}

// isolatedView returns a state in which n2, incarnation 1, is silent.
func isolatedView(t *testing.T, lost bool) *state.State {
	t.Helper()
	view, at := state.New(), time.Unix(0, 0)
	do := func(c state.Command) {
		t.Helper()
		c.At = at
		var r state.Result
		if view, r = state.Apply(view, state.Entry{Index: view.Index + 1, Term: 1, Command: &c}); r.Refused != "" {
			t.Fatal(r.Refused)
		}
	}
	do(state.Command{Create: &state.Create{ClusterID: "c", Definition: membertest.Definition("n1", "n2")}})
	do(state.Command{NodeBoot: &state.NodeBoot{Node: "n2", BootID: "b", Life: "l", AllStopped: true}})
	if lost {
		do(state.Command{NodeLost: &state.NodeLost{Node: "n2", Incarnation: 1, Sentence: "isolated"}})
	}
	return view
}

// A node gets grants by mail only if the log shows it silent and the detector considers it isolated. A heartbeat from
// another boot or life does not make a node isolated.
func TestOnlyIsolatedNodesGetGrantsByMail(t *testing.T) {
	for _, c := range []struct {
		what string
		lost bool
		boot string
		want bool
	}{
		{"isolated", true, "b/l", true},
		{"the log does not say so", false, "b/l", false},
		{"the heartbeat is of another boot", true, "b0/l", false},
		{"the heartbeat is of another life", true, "b/l0", false},
		{"no heartbeat", true, "", false},
	} {
		view := isolatedView(t, c.lost)
		m := leading(t, view).Volume
		now := m.Now()
		if c.boot != "" {
			m.sawBeat("n2", repository.Beat{Incarnation: 1, Boot: c.boot}, now.Add(-100*time.Millisecond))
		}
		g := &lease.Grant{Node: "n2", Next: time.Second, Hold: []lease.Held{{Group: "a", Generation: 1}, {Group: "b", Generation: 2, Releasing: true}}}
		if got := m.ForMail(view, g); got != c.want {
			t.Errorf("%s: %v", c.what, got)
		}
		if g.Isolated != c.want || c.want && (g.Next != 0 || !g.Hold[0].Releasing || !g.Hold[1].Releasing) {
			t.Errorf("%s: %+v", c.what, g)
		}
	}
}

// An isolated node that is proven dead but still claims to hold something is told once to reset. One that holds nothing
// is not.
func TestPoisonIsSentToDeadHolders(t *testing.T) {
	view := isolatedView(t, true)
	var r state.Result
	view, r = state.Apply(view, state.Entry{Index: view.Index + 1, Term: 1, Command: &state.Command{At: time.Unix(0, 0),
		Proof: &state.Proof{Node: "n2", Incarnation: 1, Kind: state.ProofNeverArmed, Sentence: "for the test"}}})
	if r.Refused != "" {
		t.Fatal(r.Refused)
	}
	m := leading(t, view)
	beat := repository.Beat{Incarnation: 1, Boot: "b/l"}
	m.sawBeat("n2", beat, 1)
	if len(m.disk.out.due()) != 0 {
		t.Error("a node that holds nothing is told to reset")
	}
	beat.Held = []repository.Held{{Group: "g", Generation: 3}}
	kept := *view // the log still gives it the group: after a weak proof it may keep running it UNMANAGED
	kept.Groups = map[string]*state.Group{"g": {Instances: map[string]*state.Instance{"n2": {State: state.Unmanaged, Held: true, Incarnation: 1, Generation: 3}}}}
	m.machine.Show(&kept)
	m.sawBeat("n2", beat, 2)
	if len(m.disk.out.due()) != 0 {
		t.Error("a node that runs only what the log still gives it is told to reset")
	}
	m.machine.Show(view)
	other := beat
	other.Boot = "b2/l"
	m.sawBeat("n2", other, 2)
	if len(m.disk.out.due()) != 0 {
		t.Error("the next boot is told to reset")
	}
	m.sawBeat("n2", beat, 3)
	m.sawBeat("n2", beat, 4)
	due := m.disk.out.due()
	if len(due) != 1 || due[0].to != "n2" || due[0].version != 1 || due[0].letters[0].Kind != repository.LetterPoison {
		t.Errorf("due: %+v", due)
	}
}

// A report by mail is accepted only if it is about a group, and that group is the sender's.
func TestMailReportMustConcernSendersGroup(t *testing.T) {
	view := isolatedView(t, true)
	m := leading(t, view)
	send := func(from string, c *state.Command) int {
		b, err := c.Encode()
		if err != nil {
			t.Fatal(err)
		}
		body, err := json.Marshal(mailReport{ID: "1", Command: b})
		if err != nil {
			t.Fatal(err)
		}
		m.serveMailReport(context.Background(), from, body)
		return len(m.disk.answers[from])
	}
	report := &state.Command{Report: &state.Report{Node: "n2", Incarnation: 1, Group: "g", Generation: 1, Outcome: state.OutcomeReleased}}
	if send("n3", report) != 0 {
		t.Error("a report of another node's group was answered")
	}
	if send("n2", &state.Command{NodeLost: &state.NodeLost{Node: "n2", Incarnation: 1}}) != 0 {
		t.Error("what is no report was answered")
	}
	if send("n2", report) != 1 {
		t.Error("a report of what is not held any more is not answered: it would be repeated for ever")
	}
}

// A release that comes by mail enters the log after the fact that its node is silent, because only then does it end the
// operator's placement. If that fact does not come, the release is not held back for long.
func TestMailReportWaitsForSilenceFact(t *testing.T) {
	holding := func(t *testing.T, lost bool) *state.State {
		view := isolatedView(t, lost)
		view.Groups = map[string]*state.Group{"g": {Name: "g", Instances: map[string]*state.Instance{"n2": {Held: true, Incarnation: 1, Generation: 1}}}}
		return view
	}
	command, err := (&state.Command{Report: &state.Report{Node: "n2", Incarnation: 1, Group: "g", Generation: 1, Outcome: state.OutcomeReleased}}).Encode()
	if err != nil {
		t.Fatal(err)
	}
	body, err := json.Marshal(mailReport{ID: "1", Command: command})
	if err != nil {
		t.Fatal(err)
	}
	for _, lostAfter := range []time.Duration{0, 100 * time.Millisecond, time.Hour} {
		synctest.Test(t, func(t *testing.T) {
			m, lost := leading(t, holding(t, lostAfter == 0)), holding(t, true)
			defer time.AfterFunc(lostAfter, func() { m.machine.Show(lost); m.Changed() }).Stop()
			began := time.Now()
			m.serveMailReport(t.Context(), "n2", body) // this bench has no log, so it returns when it tries to commit
			if took, want := time.Since(began), min(lostAfter, 2*m.Params().Silence); took != want {
				t.Errorf("silent after %v: the report waited for %v, want %v", lostAfter, took, want)
			}
		})
	}
}

type testClock struct{}

func (testClock) Now() lease.Instant { return lease.Instant(time.Hour) }

// A bench is the Volume of a node, n1, that is the leader in term 3 and has long watched n2.
type bench struct {
	*Volume
	machine   *member.Machine
	own       Own
	stands    bool // its loop makes no progress
	runs      bool // part of a group runs here
	resets    int
	unplugged bool
}

func leading(t *testing.T, view *state.State) *bench {
	t.Helper()
	params, err := lease.Profile("")
	if err != nil {
		t.Fatal(err)
	}
	b := &bench{machine: member.NewMachine(func() {}, func(string) {}), runs: true}
	b.machine.Show(view)
	long := testClock{}.Now().Add(-time.Minute)
	det := detector.New(detector.ParamsFor(params), long)
	det.Watch([]string{"n2"}, long)
	det.Lead("", long)
	own := member.New(member.Config{Name: "n1", Logger: slog.New(slog.DiscardHandler), Clock: testClock{}, Machine: b.machine, Params: func() lease.Params { return params },
		BootKey: func() string { return "b1/l1" }, Detector: func(f func(*detector.Detector)) { f(det) }, OnLoop: func(f func()) { f() }})
	own.SetTerm(member.NewTerm(t.Context(), 3, nil))
	own.Shared.Incarnation = 4
	around := benchNode{b}
	b.Volume = New(own, Needs{Node: &config.Node{StateDir: t.TempDir()}, Loop: around, Probes: around,
		Holder: around, Watchdog: around})
	return b
}

// A member writes no heartbeat before its loop has published its state, while its loop is stuck, or once it shuts down.
// It claims leadership only while it has it.
func TestOwnBeat(t *testing.T) {
	m := leading(t, state.New())
	silent := func(what string) {
		t.Helper()
		if b, ok := m.ownBeat(); ok {
			t.Errorf("%s: %+v", what, b)
		}
	}
	silent("before the loop's first pass")
	m.disk.facts.Store(&diskFacts{incarnation: 3, held: []repository.Held{{Group: "g", Generation: 1}}})
	if b, ok := m.ownBeat(); !ok || b.Incarnation != 3 || b.Boot != "b1/l1" || len(b.Held) != 1 || b.Leads != 3 {
		t.Errorf("a leader: %+v, %v", b, ok)
	}
	m.SetTerm(nil)
	if b, ok := m.ownBeat(); !ok || b.Leads != 0 {
		t.Errorf("after its lead: %+v, %v", b, ok)
	}
	m.stands = true
	silent("its loop stands")
	m.stands = false
	m.Close()
	silent("it ends")
}

// Poison resets only the incarnation that it names, because mail stays on the volume for the next boot and the next
// life to read. A node that has released everything in time is not reset by poison that its last heartbeats caused,
// unless something runs there after all.
func TestPoisonResetsOnlyNamedIncarnation(t *testing.T) {
	for _, c := range []struct {
		what   string
		own    uint64
		p      poisonLetter
		resets int
	}{
		{"this one", 4, poisonLetter{"n1", 4, "b1/l1", "dead"}, 1},
		{"an older incarnation", 4, poisonLetter{"n1", 3, "b1/l1", "dead"}, 0},
		{"an older boot", 4, poisonLetter{"n1", 4, "b0/l1", "dead"}, 0},
		{"an older life", 4, poisonLetter{"n1", 4, "b1/l0", "dead"}, 0},
		{"another node", 4, poisonLetter{"n2", 4, "b1/l1", "dead"}, 0},
		{"no incarnation", 4, poisonLetter{"n1", 0, "b1/l1", "dead"}, 0},
		{"a node that does not know its number yet", 0, poisonLetter{"n1", 0, "b1/l1", "dead"}, 0},
	} {
		m := leading(t, isolatedView(t, true))
		m.Shared.Incarnation, m.runs = c.own, false
		body, err := json.Marshal(c.p)
		if err != nil {
			t.Fatal(err)
		}
		m.gotLetter(t.Context(), "n2", repository.Letter{Kind: repository.LetterPoison, Body: body})
		if m.resets != 0 {
			t.Errorf("%s: a node on which nothing runs was reset", c.what)
		}
		m.runs = true
		m.ObeyPoison()
		if m.resets != c.resets || (m.Shared.Poison != "") != (c.resets > 0) {
			t.Errorf("%s: %d resets, want %d; %q", c.what, m.resets, c.resets, m.Shared.Poison)
		}
	}
}

// A grant by mail is accepted once, and only if it answers the newest request, names its sender as the leader, and is
// for stopping. It does not count as contact over the networks.
func TestMailGrantMustMatchRequest(t *testing.T) {
	good := lease.Grant{Nonce: lease.Nonce{1}, Node: "n1", Leader: "n2", Isolated: true}
	for what, change := range map[string]func(*lease.Grant){
		"":                           func(*lease.Grant) {},
		"an older request's":         func(g *lease.Grant) { g.Nonce = lease.Nonce{2} },
		"another leader's":           func(g *lease.Grant) { g.Leader = "n3" },
		"one for more than stopping": func(g *lease.Grant) { g.Isolated = false },
	} {
		m := leading(t, state.New())
		took := make(chan *lease.Grant, 4)
		m.disk.asked = &askedByMail{lease.Nonce{1}, func(g *lease.Grant) { took <- g }}
		g := good
		change(&g)
		body, err := json.Marshal(g)
		if err != nil {
			t.Fatal(err)
		}
		for range 2 {
			m.takeMailGrant("n2", body)
		}
		m.Member.Close(nil) // waits for background work
		want := 0
		if what == "" {
			want = 1
		}
		if len(took) != want {
			t.Errorf("%q: %d grants reached the deadman", what, len(took))
		}
	}
	m := leading(t, state.New())
	m.Granted(&good, 7, 7)
	if m.disk.lastNet.Load() == 7 {
		t.Error("a grant by mail counts as one over the networks")
	}
	good.Isolated = false
	if m.Granted(&good, 7, 7); m.disk.lastNet.Load() != 7 {
		t.Error("a grant over the networks does not count")
	}
}

// benchNode is the rest of the daemon, as a bench describes it.
type benchNode struct{ b *bench }

func (n benchNode) Alive() bool        { return !n.b.stands }
func (n benchNode) Plugged() bool      { return !n.b.unplugged }
func (n benchNode) Own() Own           { return n.b.own }
func (n benchNode) MayRun() bool       { return n.b.runs }
func (n benchNode) Reset(string)       { n.b.resets++ }
func (benchNode) Apart(bool)           {}
func (benchNode) Unanswered() []string { return nil }

func (benchNode) Reach(lease.Instant) map[string]repository.Reach { return nil }

// The first read has nothing to compare with, so it does not show that a heartbeat has stopped.
func TestFirstReadComparesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b, clock := diskPair(t)
		run(t, 3*time.Second, a)
		run(t, time.Millisecond, b)
		second := clock.Now()
		run(t, time.Millisecond, b)
		if len(b.compared) != 1 || b.compared[0] < second {
			t.Errorf("compared at %v, and the second read began at %v", b.compared, second)
		}
	})
}
