package record

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/availability"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
)

func open(own *member.Member, dir string) *Recorder {
	r := New(own, Needs{ClusterUUID: "u", LogDir: dir})
	r.load()
	return r
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func store(t testing.TB, r *Recorder) {
	r.save()
	r.files.closeStamp()
	if !r.files.failed.IsZero() {
		t.Fatal("the record was not written")
	}
}

func ago(d time.Duration) availability.Moment { return availability.MomentOf(time.Now().Add(-d)) }

func point(at availability.Moment, is api.SpanState) availability.Point {
	return availability.Point{At: at, State: is, Nodes: "n1", Trust: availability.Led}
}

func unplanned(r *Recorder) float64 {
	return r.record.Read(0, availability.Forever, r.now()).Report([]string{"g"})[0].UnplannedSeconds
}

func TestTimelineOfTheLastReleaseIsTakenOver(t *testing.T) {
	own, dir := membertest.New(t, "n1").Member("n1"), t.TempDir()
	at := func(minutes time.Duration) string {
		return ago(0).Time().Truncate(time.Hour).Add(-minutes * time.Minute).Format(time.RFC3339)
	}
	must(t, os.Mkdir(dir+"/adm", 0o700))
	must(t, os.WriteFile(dir+"/adm/timeline.json", fmt.Appendf(nil, `{"format":1,"cluster":"u","groups":{"g":[
		{"from":%q,"to":%[2]q,"state":"online","nodes":["n1"]},{"from":%[2]q,"to":%[3]q,"state":"outage","why":"n1 stopped answering"},
		{"from":%[4]q,"to":%[5]q,"state":"online","nodes":["n2"]}]},
		"takeovers":[{"node":"n1","at":%[2]q,"leader":"n2","proof":"time","groups":["g"],"phases":[{"name":"noticing","seconds":0.6}]}]}`,
		at(50), at(40), at(39), at(30), at(20)), 0o600))
	store(t, open(own, dir))
	if _, err := os.Stat(dir + "/adm/timeline.json"); err == nil {
		t.Error("the timeline's file is left")
	}
	r := open(own, dir)
	spans := r.record.Read(0, availability.Forever, r.now()).Spans("g")
	if len(spans) != 3 || spans[1].Why != "n1 stopped answering" || spans[2].From.Sub(spans[1].To) != 9*time.Minute || unplanned(r) != 60 || len(r.inherited) != 1 {
		t.Errorf("%+v, %+v", spans, r.inherited)
	}
}

func TestRecordIsReadUpToItsDamage(t *testing.T) {
	own, dir := membertest.New(t, "n1").Member("n1"), t.TempDir()
	r, start := open(own, dir), ago(time.Hour)
	for i, is := range []api.SpanState{api.SpanOnline, api.SpanOutage, api.SpanOnline, api.SpanOutage, api.SpanOnline} {
		r.record.Set("g", point(start.Add(time.Duration(i)*time.Minute), is))
		store(t, r)
	}
	whole, err := os.ReadFile(r.files.record())
	must(t, err)
	lines := bytes.SplitAfter(whole, []byte("\n"))
	for name, tc := range map[string]struct {
		text []byte
		want float64
	}{
		"whole":           {whole, 120},
		"cut short":       {whole[:len(whole)-len(lines[5])-9], 60},
		"zeros":           {slices.Concat(slices.Concat(lines[:4]...), []byte("\x00\x00\n"), lines[5]), 60},
		"another cluster": {bytes.Replace(whole, []byte(`"u"`), []byte(`"v"`), 1), 0},
	} {
		must(t, os.WriteFile(r.files.record(), tc.text, 0o600))
		if got := unplanned(open(own, dir)); got != tc.want {
			t.Errorf("%s: %v s of outages, want %v", name, got, tc.want)
		}
	}
	newer := bytes.Replace(whole, []byte(`"format":1`), []byte(`"format":2`), 1)
	must(t, os.WriteFile(r.files.record(), newer, 0o600))
	store(t, open(own, dir))
	if now, _ := os.ReadFile(r.files.record()); !bytes.Equal(now, newer) {
		t.Error("the record of a later release was overwritten")
	}
}

// The recorder sees a jump as a difference between the two clocks since its last reading.
func TestJumpsOfTheClockKeepEveryOutage(t *testing.T) {
	own := membertest.New(t, "n1").Member("n1")
	for seed := range uint64(50) {
		rng, r := rand.New(rand.NewPCG(seed, 0)), open(own, t.TempDir())
		start := ago(time.Hour)
		for i, is := range []api.SpanState{api.SpanOnline, api.SpanOutage, api.SpanOnline} {
			r.record.Set("g", point(start.Add(time.Duration(i)*time.Minute), is))
		}
		for range 5 {
			back := time.Duration(rng.Int64N(int64(1000 * time.Hour)))
			r.record.Move(-availability.Forever, back.Truncate(time.Second)) // all was recorded by a clock that was ahead
			r.clock.last, r.clock.gapEnd = r.clock.last.Add(back), r.clock.gapEnd.Add(back.Truncate(time.Second))
			r.clock.wall = r.clock.wall.Add(back + time.Second)
			if now := r.now(); r.record.End() > now || unplanned(r) != 60 {
				t.Fatalf("seed %d: %v s of outages, and the record ends %v after now", seed, unplanned(r), r.record.End().Sub(now))
			}
		}
	}
}

// BenchmarkLargeRecord reads 400 days of 200 groups with 50,000 takeovers from its file, and reports on all of it. Every
// fourth group has a parent.
func BenchmarkLargeRecord(b *testing.B) {
	own, dir := membertest.New(b, "n1").Member("n1"), b.TempDir()
	r, rng := open(own, dir), rand.New(rand.NewPCG(1, 1))
	for g := range 200 {
		at, parent := ago(Keep), ""
		if g%4 == 3 {
			parent = fmt.Sprint("group", g-1)
		}
		for n := range uint32(250) {
			node := fmt.Sprint("node", rng.IntN(8))
			at = at.Add(time.Duration(rng.Int64N(int64(Keep / 140))))
			for _, f := range []availability.Fact{{State: api.SpanSilent, Step: api.PhaseNoticing}, {State: api.SpanSilent, Step: api.PhaseProof},
				{State: api.SpanOutage, Step: api.PhaseCommit, Proof: "time"}, {State: api.SpanOutage, Step: api.PhaseStart, Why: fmt.Sprint("group", g, " starts on ", node)},
				{State: availability.Starting, Step: api.PhaseAnswer}, {State: api.SpanOnline}} {
				f.Nodes, f.Parents, f.Trust, at = node, parent, availability.Led, at.Add(time.Second)
				r.record.Set(fmt.Sprint("group", g), availability.Point{At: at, Generation: n, Fact: f})
			}
		}
	}
	store(b, r)
	heap := func() float64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return float64(m.HeapAlloc) / (1 << 20)
	}
	r.record = availability.Record{}
	before, began := heap(), time.Now()
	r = open(own, dir)
	loading, held := time.Since(began), heap()-before
	b.ReportAllocs()
	for b.Loop() {
		if report, err := r.availability(b.Context(), "", api.AvailabilityQuery{Since: ago(Keep).Time()}); err != nil || report.Groups[0].Outages != 250 {
			b.Fatal(report.Groups[0], err)
		}
	}
	b.ReportMetric(held, "MiB-held")
	b.ReportMetric(loading.Seconds(), "s-to-load")
}
