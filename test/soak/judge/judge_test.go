package judge

import (
	"go/build"
	"strings"
	"testing"
	"time"
)

const second = time.Second

// wantRule checks which rule was found broken. "" means none.
func wantRule(t *testing.T, j *Judge, want Rule) {
	t.Helper()
	switch f := j.Finding(); {
	case f == nil && want != "":
		t.Errorf("no finding, want one of %q", want)
	case f != nil && f.Rule != want:
		t.Errorf("found %v, want %q", f, want)
	}
}

// ask records one client request per second between two times.
func ask(j *Judge, name string, from, to time.Duration, answered bool) {
	for at := from; at <= to; at += second {
		j.Asked(at, name, answered)
	}
}

func TestJudgeImportsOnlyStandardLibrary(t *testing.T) {
	p, err := build.ImportDir(".", 0)
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range p.Imports {
		if strings.Contains(path, ".") {
			t.Errorf("it imports %s", path)
		}
	}
}

func TestOverlaps(t *testing.T) {
	on1, on2, other := Holding{Thing: "disk", Node: "node1"}, Holding{Thing: "disk", Node: "node2"}, Holding{Thing: "address", Node: "node2"}
	for name, c := range map[string]struct {
		first, second []Holding
		want          Rule
	}{
		"two nodes in both looks":      {[]Holding{on1, on2}, []Holding{on1, on2}, HeldOnce},
		"a move during the first look": {[]Holding{on1, on2}, []Holding{on2}, ""},
		"different things":             {[]Holding{on1, other}, []Holding{on1, other}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			j := New()
			j.Disturbed(0, Readiness) // no fault excuses an overlap
			j.Held(second, c.first, c.second, false)
			wantRule(t, j, c.want)
		})
	}
}

func TestWitnessedOverlapIsReportedAndFirstFindingIsKept(t *testing.T) {
	j := New()
	j.Witnessed("first")
	j.Witnessed("second")
	if f := j.Finding(); f == nil || *f != (Finding{HeldOnce, "first"}) {
		t.Errorf("found %v", f)
	}
}

func TestManuallyStartedCopyMustBeStoppedInTime(t *testing.T) {
	both := []Holding{{Thing: "web", Node: "node1"}, {Thing: "web", Node: "node2", ByHand: true}}
	j := New()
	j.Held(0, both, both, true)
	j.Held(Readiness, both, both, true)
	wantRule(t, j, "")

	j.Held(Readiness+second, both, both, false) // the time restarts when the cluster is able to act
	j.Held(2*Readiness, both, both, true)
	j.Held(3*Readiness, both, both, true)
	wantRule(t, j, "")

	j.Held(3*Readiness+second, both, both, true)
	wantRule(t, j, HeldOnce)
}

func TestManuallyStartedCopyExcusesNoOtherOverlap(t *testing.T) {
	three := []Holding{{Thing: "web", Node: "node1", ByHand: true}, {Thing: "web", Node: "node2"}, {Thing: "web", Node: "node3"}}
	j := New()
	j.Held(0, three, three, true)
	wantRule(t, j, HeldOnce)
}

func TestAllIsWellDuringOutage(t *testing.T) {
	for name, c := range map[string]struct {
		said, outage time.Duration
		want         Rule
	}{
		"before the node could notice":     {Notice - second, time.Hour, ""},
		"when it should have noticed":      {Notice, Notice + Reach, AllIsWell},
		"just before the client gets back": {2 * Notice, 2*Notice + Reach - second, ""},
	} {
		t.Run(name, func(t *testing.T) {
			j := New("web")
			ask(j, "web", 0, c.said, false)
			j.SaidWell(c.said, "node1")
			ask(j, "web", c.said, c.outage, false)
			j.Asked(c.outage+second, "web", true)
			ask(j, "web", c.outage+2*second, c.outage+time.Minute, false) // a new outage, about which no node has said anything
			wantRule(t, j, c.want)
		})
	}
}

func TestAllIsWellIsEnforcedAfterLongestGracePeriod(t *testing.T) {
	j := New()
	j.Disturbed(0, Readiness)
	j.Disturbed(second, Notice)
	if j.Binding(Readiness-second) || !j.Binding(Readiness) {
		t.Error("the longest grace does not decide")
	}
	j.Repaired(2 * second)
	if !j.Binding(2 * second) {
		t.Error("a grace has outlasted the repair")
	}
}

func TestAllServicesMustReturnInTime(t *testing.T) {
	const start = 10 * second
	for name, c := range map[string]struct {
		event func(*Judge)
		limit time.Duration
		rule  Rule
	}{
		"after a crash":     {func(j *Judge) { j.Crashed(start, "node1", "node2") }, Takeover, AllIsWell},
		"after the repairs": {func(j *Judge) { j.Repaired(start) }, Recovery, Returns},
	} {
		for _, returns := range []bool{true, false} {
			t.Run(name, func(t *testing.T) {
				j := New("web", "db")
				c.event(j)
				j.Asked(start-second, "db", true) // the answer to an earlier request proves nothing
				j.Asked(start+Lease+second, "web", true)
				if j.Served() {
					t.Error("served, although db has not answered since")
				}
				ask(j, "db", start+second, start+c.limit, false)
				wantRule(t, j, "")
				j.Asked(start+c.limit+second, "db", returns)
				if j.Served() != returns {
					t.Errorf("served is %t", j.Served())
				}
				if returns {
					wantRule(t, j, "")
				} else {
					wantRule(t, j, c.rule)
				}
			})
		}
	}
}

func TestAnswerUnderExpiringLeaseIsNotTakeover(t *testing.T) {
	j := New("web")
	j.Crashed(0, "node2", "node1")
	ask(j, "web", 0, Lease, true)
	ask(j, "web", Lease+second, Takeover+second, false)
	wantRule(t, j, AllIsWell)
}

func TestOnlyPlannedStopsMayRestartProcesses(t *testing.T) {
	for name, c := range map[string]struct {
		output, after string
		untouchable   []string
		want          Rule
	}{
		"nothing happens":         {"db is changed\n", "7 on node1", []string{"db"}, ""},
		"no plan":                 {"db is changed\n", "8 on node1", nil, NoHarm},
		"the process is gone":     {"", "", nil, NoHarm},
		"a move":                  {"This will happen:\n  stop db on node1\n  start db on node2\n", "7 on node2", nil, ""},
		"a move of another group": {"This will happen:\n  stop web on node1\n  then db runs on node1\n", "8 on node1", nil, NoHarm},
		"a change":                {"Plan:\n  !! db_app is stopped and started\n", "8 on node1", nil, ""},
		"a change of its disk":    {"Plan:\n  !! file_system db_fs of group db is released\n", "8 on node1", nil, NoHarm},
		"said only afterwards":    {"done:\n  stop db on node1\n", "8 on node1", nil, NoHarm},
		"a suspended group":       {"Plan:\n  !! db_app is stopped and started\n", "8 on node1", []string{"db"}, NoHarm},
	} {
		t.Run(name, func(t *testing.T) {
			j := New("db")
			j.Operated(Operation{What: "modify", Output: c.output, Untouchable: c.untouchable,
				Before: map[string]string{"db": "7 on node1"}, After: map[string]string{"db": c.after}})
			wantRule(t, j, c.want)
		})
	}
}
