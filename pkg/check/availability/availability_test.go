package availability

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

var epoch = MomentOf(time.Date(2026, 3, 2, 12, 0, 0, 0, time.UTC))

func second(n int) Moment { return epoch.Add(time.Duration(n) * time.Second) }

var facts = map[rune]Fact{
	'1': {State: api.SpanOnline, Nodes: "n1"}, '2': {State: api.SpanOnline, Nodes: "n2"},
	'x': {State: api.SpanOutage, Step: api.PhaseRestart, Nodes: "n1", Why: "it crashed"},
	'p': {State: api.SpanPlanned, Step: api.PhaseStop}, '-': {State: api.SpanStopped}, 'u': {State: api.SpanUnmanaged, Nodes: "n1"},
	'^': {State: Starting, Step: api.PhaseStart, Nodes: "n2"}, 'w': {State: WithParent, Step: api.PhaseParent}, '0': {State: NoNode, Step: api.PhaseNoNode},
	'?': {State: api.SpanSilent, Step: api.PhaseProof, Nodes: "n1", Why: "n1 stopped answering"},
	'a': {State: Starting, Step: api.PhaseAnswer, Nodes: "n1"}, 'l': {State: api.SpanOutage, Step: api.PhaseFailed, Late: true},
	'!': {State: api.SpanOutage, Step: api.PhaseCommit, Proof: "time"}, 'd': {State: Deleted},
}

// play gives a group one point each second. A digit is the node on which it is online. A dot is a gap, and an underscore
// one in which nobody led. Each start, and each apostrophe, is a new generation.
func play(r *Record, group, parents, script string) *Record {
	generation, at := uint32(1), 0
	for _, c := range script {
		if c == '^' || c == '\'' {
			generation++
		}
		f := facts[c]
		switch f.Trust, f.Parents = Led, parents; c {
		case '\'':
			continue
		case '.':
			f = Fact{}
		case '_':
			f = Fact{Trust: Off, Step: api.PhaseOff, Why: "no node ran"}
		}
		r.Set(group, Point{At: second(at), Generation: generation, Fact: f})
		at++
	}
	return r
}

func read(r *Record, seconds int) *Reading { return r.Read(epoch, Forever, second(seconds)) }

func length(script string) int { return len(strings.ReplaceAll(script, "'", "")) }

func describe(list []api.Span) string {
	var out []string
	for _, s := range list {
		out = append(out, strings.TrimSpace(fmt.Sprintf("%v-%v %s %s", MomentOf(s.From).Sub(epoch).Seconds(), MomentOf(s.To).Sub(epoch).Seconds(), s.State, strings.Join(s.Nodes, "+"))))
	}
	return strings.Join(out, ", ")
}

func TestPointsGetTheirMeaningFromTheirNeighbours(t *testing.T) {
	for _, tc := range []struct{ name, script, want string }{
		{"a crash", "11??!^22", "0-2 online n1, 2-6 outage, 6-8 online n2"},
		{"a node that answers again", "11??11", "0-2 online n1, 2-4 silent n1, 4-6 online n1"},
		{"a node that boots at once", "11??'11", "0-2 online n1, 2-4 outage, 4-6 online n1"},
		{"a move", "11pp^22", "0-2 online n1, 2-5 planned, 5-7 online n2"},
		{"a move that fails", "11pxp11", "0-2 online n1, 2-5 outage, 5-7 online n1"},
		{"an application that is restarted by hand", "11aaa11", "0-2 online n1, 2-5 planned, 5-7 online n1"},
		{"a finding that outlasts the restart", "11lxl11", "0-2 online n1, 2-4 outage, 4-7 online n1"},
		{"a stop without a plan", "11^22", "0-2 online n1, 2-3 outage, 3-5 online n2"},
		{"nodes are switched off after a stop", "11--0__^22", "0-2 online n1, 2-8 stopped, 8-10 online n2"},
		{"the last node fails", "11000", "0-2 online n1, 2-5 outage"},
		{"a power cut", "11___^22", "0-2 online n1, 2-6 outage, 6-8 online n2"},
		{"a power cut in a move", "11p__^22", "0-2 online n1, 2-3 planned, 3-6 outage, 6-8 online n2"},
		{"all daemons restart", "11___11", "0-7 online n1"},
		{"others may have gone on", "11...'22", "0-2 online n1, 5-7 online n2"},
		{"an unmanaged group may outlive all daemons", "uu__uu", "0-6 unmanaged n1"},
	} {
		if got := describe(read(play(&Record{}, "g", "", tc.script), length(tc.script)).Spans("g")); got != tc.want {
			t.Errorf("%s:\ngot  %s\nwant %s", tc.name, got, tc.want)
		}
	}
}

func TestChildDoesNotServeWithoutItsParent(t *testing.T) {
	for _, tc := range []struct{ parent, child, want string }{
		{"11xx1111", "22222222", "0-2 online n2, 2-4 outage, 4-8 online n2"},
		{"11?!^222", "222www^2", "0-2 online n2, 2-7 outage, 7-8 online n2"},
		{"111p^222", "22wwww^2", "0-2 online n2, 2-7 planned, 7-8 online n2"},
		{"11uu1111", "22222222", "0-2 online n2, 2-4 unknown n2, 4-8 online n2"},
	} {
		r := play(play(play(&Record{}, "db", "", tc.parent), "app", "db", tc.child), "web", "app", "11111111")
		if got := describe(read(r, 8).Spans("app")); got != tc.want {
			t.Errorf("%s:\ngot  %s\nwant %s", tc.parent, got, tc.want)
		}
		if got, want := describe(read(r, 8).Spans("web")), strings.ReplaceAll(tc.want, "n2", "n1"); got != want {
			t.Errorf("the grandchild of %s:\ngot  %s\nwant %s", tc.parent, got, want)
		}
	}
}

func TestReportAddsUpEachKindOfTime(t *testing.T) {
	const script = "--1111xx11p^22..22??!^1uu1xdd"
	r := play(&Record{}, "g", "", script)
	g := read(r, len(script)).Report([]string{"g"})[0]
	got := fmt.Sprint(g.ServedSeconds, g.UnplannedSeconds, g.PlannedSeconds, g.UnknownSeconds, g.Outages, g.LongestSeconds, g.MeanRecoverySeconds, *g.Percent, g.Deleted)
	if want := "12 7 2 4 3 4 2.333 48 true"; got != want || !g.Since.Equal(second(2).Time()) {
		t.Errorf("got %s since %v, want %s", got, g.Since, want)
	}
	if g := r.Read(second(19), second(21), second(len(script))).Report([]string{"g"})[0]; g.UnplannedSeconds != 2 || *g.Percent != 0 || g.MeanRecoverySeconds != 2 {
		t.Errorf("a part of an outage: %+v", g)
	}
}

func TestOneLostMillisecondIsNotAHundredPercent(t *testing.T) {
	if p := *percent(400*24*time.Hour, time.Millisecond); p >= 100 {
		t.Error(p)
	}
}

func TestTakeoverAndStoryAgree(t *testing.T) {
	const script = "11???!^^22"
	r := play(play(&Record{}, "db", "", script), "app", "db", "2222wwwww2")
	rd := read(r, len(script))
	list := rd.Takeovers()
	if len(list) != 1 || fmt.Sprint(list[0].Node, list[0].Groups, list[0].Proof, list[0].Phases) != "n1[db]time[{noticing 0} {election 0} {proof 3} {commit 1} {start 2}]" {
		t.Errorf("%+v", list)
	}
	s, _ := rd.Story("app", 0)
	o := s.Tell([]api.Event{{Time: second(-600).Time(), Kind: "reconfig_configuration_complete"},
		{Time: second(90).Time(), Kind: "node_boot", Node: "n1", Sentence: "its deadman reset it"}})
	total := 0.0
	for _, step := range o.Steps {
		total += step.Seconds
	}
	if o.Seconds != 7 || total != 7 || len(o.Changes) != 1 || !slices.Contains(o.Causes, "its deadman reset it") || !slices.Contains(o.Causes, "db: n1 stopped answering") ||
		!strings.Contains(o.Shorter[0], "fence device") {
		t.Errorf("%+v", o)
	}
}

func TestStoryIsTheNewestOutageOrTheNearest(t *testing.T) {
	rd := read(play(&Record{}, "g", "", "1x111xx11p^22"), 13)
	for at, want := range map[Moment]int{0: 5, second(2): 1, second(10): 9} {
		if s, ok := rd.Story("g", at); !ok || !s.From.Equal(second(want).Time()) {
			t.Errorf("at %v: %+v", at, s)
		}
	}
	if s, ok := read(play(&Record{}, "g", "", "--111"), 5).Story("g", 0); ok {
		t.Errorf("the time before the first start: %+v", s)
	}
}

func randomScript(rng *rand.Rand, n int) string {
	script := make([]byte, n)
	for i := range script {
		script[i] = "1122xp-u^w0?!d._"[rng.IntN(16)]
	}
	return string(script)
}

// Whatever two nodes have seen, a merge keeps the more trusted point of each moment, and the file restores it.
func TestMergeKeepsWhatIsTrustedMost(t *testing.T) {
	const n = 30
	for seed := range uint64(500) {
		rng := rand.New(rand.NewPCG(seed, 0))
		own, other := play(&Record{}, "g", "", randomScript(rng, n)), play(&Record{}, "g", "", randomScript(rng, n))
		from, until := rng.IntN(n), rng.IntN(n)
		var want []Point
		for i := range n {
			mine, _ := own.At("g", second(i))
			if theirs, _ := other.At("g", second(i)); i >= from && i < until && theirs.Trust > mine.Trust {
				mine = theirs
			}
			want = append(want, mine)
		}
		x, restored, file := other.Excerpt("g", second(from), second(until)), &Record{}, own.Changes()
		points, _ := x.Unpack()
		own.Merge("g", points, second(until))
		for _, change := range append(file, own.Changes()...) {
			if err := restored.Restore(&change); err != nil {
				t.Fatal(err)
			}
		}
		for i := range n {
			if got, _ := restored.At("g", second(i)); got.Fact != want[i].Fact {
				t.Fatalf("seed %d, second %d: %+v, want %+v", seed, i, got, want[i])
			}
		}
		if own.Merge("g", points, second(until)); len(own.Changes()) > 0 {
			t.Fatalf("seed %d: the same merge has changed the record again", seed)
		}
	}
}

func TestAnyRecordHasTimesThatAddUp(t *testing.T) {
	const n = 40
	for seed := range uint64(2000) {
		rng := rand.New(rand.NewPCG(seed, 1))
		r := &Record{}
		for group, parents := range map[string]string{"a": "c", "b": "a", "c": "a,b"} {
			play(r, group, parents, "1"+strings.ReplaceAll(randomScript(rng, n-1), "d", "1"))
		}
		from := rng.IntN(n)
		rd := r.Read(second(from), Forever, second(n))
		for _, g := range rd.Report(r.Groups()) {
			if sum := g.ServedSeconds + g.PlannedSeconds + g.UnplannedSeconds + g.UnknownSeconds; sum != float64(n-from) {
				t.Fatalf("seed %d: %v of %d seconds: %+v", seed, sum, n-from, g)
			}
			if s, ok := read(r, n).Story(g.Group, 0); ok && s.Tell(nil).Seconds <= 0 {
				t.Fatalf("seed %d: %+v", seed, s)
			}
		}
		rd.Takeovers()
	}
}

func TestExpiryKeepsWhatIsStillInForce(t *testing.T) {
	r := play(play(&Record{}, "g", "", "1x1111"), "gone", "", "1ddddd")
	r.Expire(second(4))
	if got := describe(read(r, 6).Spans("g")); got != "2-6 online n1" || len(r.Groups()) != 1 || len(r.facts) != 1 {
		t.Errorf("%s, of %v", got, r.Groups())
	}
	for i := range maxPoints + 2 {
		r.Set("flaps", Point{At: second(i), Fact: facts[rune("1x"[i%2])]})
	}
	if r.Expire(0); len(r.tracks["flaps"]) > maxPoints/2+1 || len(r.tracks["g"]) != 1 {
		t.Errorf("%d and %d points are left", len(r.tracks["flaps"]), len(r.tracks["g"]))
	}
}

func TestOutageBeginsWithTheFirstFailedQuestion(t *testing.T) {
	for _, script := range []string{"1111xx11", "1111^x11"} {
		r := play(&Record{}, "g", "", script)
		r.Advance("g", Point{At: second(1), State: api.SpanOutage, Trust: Witnessed})
		if got := describe(read(r, 8).Spans("g")); got != "0-1 online n1, 1-6 outage, 6-8 online n1" {
			t.Errorf("%s: %s", script, got)
		}
	}
}

func TestTakeoverTellsWhatIsLeftAndWhatNobodySaw(t *testing.T) {
	r := &Record{}
	play(r, "web", "", "1_?!^2")
	play(r, "late", "", "1_?!!!")
	play(r, "db", "", "1_?!0"+strings.Repeat("0", 40)+"^2") // repaired by hand
	list := read(r, 50).Takeovers()
	if len(list) != 1 || fmt.Sprint(list[0].Groups, list[0].Left, list[0].Waiting, list[0].Unseen, list[0].Phases[4].Seconds) != "[web] [db] [late] true 1" {
		t.Errorf("%+v", list)
	}
}

// A node reports the end of a restart, and only then that the application does not answer. One observer may miss that moment.
func TestMomentBetweenTwoReportsIsNoService(t *testing.T) {
	r := play(&Record{}, "g", "", "1")
	for ms, f := range []Fact{{State: api.SpanPlanned, Step: api.PhaseRestart}, facts['1'], facts['x']} {
		r.Set("g", Point{At: second(1+2*min(ms, 1)) + Moment(ms), Generation: 1, Fact: f})
	}
	if got := describe(read(r, 5).Spans("g")); got != "0-1 online n1, 1-5 outage" {
		t.Error(got)
	}
}
