package state

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// A switchCase prepares a log, and returns a command whose switch is on or off.
type switchCase struct {
	name    string
	prepare func(l *log, on bool) Command
}

// leavesOffline begins a release of group a after which it would stay offline.
func leavesOffline(l *log) {
	l.ok(Command{OfflineGroup: &OfflineGroup{Group: "a"}})
	c := l.release("a", "n1")
	c.Release.Cause = CauseOffline
	l.ok(c)
}

func stopsN1(l *log) {
	l.ok(Command{NodeServices: &NodeServices{Nodes: []string{"n1"}, Stop: StopMove}})
}

func losesAThing(l *log) *SetDefinition {
	return &SetDefinition{Base: l.s.DefinitionVersion, Definition: withThings(nil)}
}

// ifOn returns the value, or the zero value that an entry without the switch has.
func ifOn[T any](on bool, value T) (zero T) {
	if on {
		return value
	}
	return zero
}

var switchCases = []switchCase{
	{"Anew of online_group", func(l *log, on bool) Command {
		leavesOffline(l)
		return Command{OnlineGroup: &OnlineGroup{Group: "a", Anew: on}}
	}},
	{"Anew of move_group", func(l *log, on bool) Command {
		leavesOffline(l)
		return Command{MoveGroup: &MoveGroup{Group: "a", Node: "n2", Anew: on}}
	}},
	{"Anew of release", func(l *log, on bool) Command {
		c := l.release("a", "n1")
		c.Release.Cause, c.Release.Anew = CauseOffline, on
		return c
	}},
	{"Anew of unmanage_group", func(l *log, on bool) Command {
		stopsN1(l)
		return Command{UnmanageGroup: &UnmanageGroup{Group: "a", Anew: on}}
	}},
	{"Anew of node_boot", func(_ *log, on bool) Command {
		return Command{NodeBoot: &NodeBoot{Node: "n1", BootID: "n1-boot1", Life: "second", Replaces: 1, AllStopped: true, Anew: on}}
	}},
	{"Cancel", func(l *log, on bool) Command {
		stopsN1(l)
		l.ok(l.release("a", "n1"))
		l.ok(l.report("a", "n1", OutcomeReleaseFailed))
		return Command{NodeServices: &NodeServices{Nodes: []string{"n1"}, Start: StartAuto, Cancel: on}}
	}},
	{"AwaitSilent", func(l *log, on bool) Command {
		l.ok(Command{NodeLost: &NodeLost{Node: "n3", Incarnation: 1, Sentence: "silent"}})
		return Command{NodeServices: &NodeServices{Nodes: []string{"n1", "n2"}, Stop: StopMove, AwaitSilent: on}}
	}},
	{"Changes", func(l *log, on bool) Command {
		change := losesAThing(l)
		change.Keep = true
		l.ok(Command{SetDefinition: change})
		l.ok(changed("a", "n1", "it is busy")(l.s))
		return Command{ClearGroup: &ClearGroup{Group: "a", Changes: on}}
	}},
	{"Restart", func(l *log, on bool) Command {
		l.ok(l.report("a", "n1", OutcomeAppFailed))
		return Command{ClearGroup: &ClearGroup{Group: "a", Restart: on}}
	}},
	{"Keep of set_definition", func(l *log, on bool) Command {
		change := losesAThing(l)
		change.Keep = on
		return Command{SetDefinition: change}
	}},
	{"Keep of activate", func(l *log, on bool) Command {
		l.ok(Command{Stage: &Stage{Definition: withThings(nil)}})
		return Command{Activate: &Activate{Version: l.s.StagedVersion, Keep: on}}
	}},
	{"Base", func(l *log, on bool) Command {
		was := l.s.DefinitionVersion
		l.ok(Command{SetDefinition: losesAThing(l)})
		return Command{Stage: &Stage{Base: ifOn(on, was), Definition: three()}}
	}},
	{"Sole", func(l *log, on bool) Command {
		l.ok(Command{TokenAdd: &TokenAdd{Hash: strings.Repeat("a", 64), Node: "n3", Expires: t0.Add(time.Hour)}})
		return Command{TokenAdd: &TokenAdd{Hash: strings.Repeat("b", 64), Node: "n3", Expires: t0.Add(time.Hour), Sole: on}}
	}},
	{"After", func(_ *log, on bool) Command {
		return Command{Armed: &Armed{Fact: armedFact("n1", 1), Arming: "late", After: ifOn(on, new(""))}}
	}},
	{"Number", func(l *log, on bool) Command {
		l.ok(Command{Armed: &Armed{Fact: armedFact("n1", 1), Arming: "n1-1", Number: 1}})
		shorter := armedFact("n1", 1)
		shorter.Watchdog -= time.Second
		return Command{Armed: &Armed{Fact: shorter, Arming: "n1-1", Number: ifOn[uint64](on, 2)}}
	}},
	{"Soft", func(_ *log, on bool) Command {
		return Command{LockOpen: &LockOpen{Session: strings.Repeat("s", 16), Node: "n1", Incarnation: 1, TTL: 10 * time.Second, Soft: ifOn(on, 4*time.Second)}}
	}},
	{"Retry", func(l *log, on bool) Command {
		return Command{GiveUp: &GiveUp{Group: "b", Node: "n2", Based: l.s.Based("b", "n2"), Reason: "no node can take it",
			Retry: ifOn(on, &Retry{Tries: 1, Failed: t0, At: t0.Add(time.Minute)})}}
	}},
}

// Members take their snapshots at different places, so one replays an old entry that another has applied long ago. Both
// must get the same state. testdata/switches.txt was written by the last release, and never changes.
func TestSwitchesKeepBothMeanings(t *testing.T) {
	var got strings.Builder
	for _, c := range switchCases {
		off, on := c.effect(t, false), c.effect(t, true)
		if off == on {
			t.Errorf("%s makes no difference:\n%s", c.name, on)
		}
		fmt.Fprintf(&got, "%s, off\n%s%[1]s, on\n%[3]s", c.name, off, on)
	}
	want, err := os.ReadFile(filepath.Join("testdata", "switches.txt"))
	if err != nil || got.String() != string(want) {
		t.Errorf("a stored entry has another effect than in testdata/switches.txt (%v):\n%s", err, &got)
	}
}

// effect describes what the stored form of the command does while group a runs on n1.
func (c switchCase) effect(t *testing.T, on bool) string {
	l := newLog(t, withThings(map[string][]string{"a": {"fs1"}}))
	l.up("n1", "n2", "n3")
	l.online("a", "n1")
	command := c.prepare(l, on)
	stored, err := command.Encode()
	if err != nil {
		t.Fatal(err)
	}
	read, err := DecodeCommand(stored)
	if err != nil {
		t.Fatal(err)
	}
	before := l.s
	if r := l.do(*read); r.Refused != "" {
		return "    refused: " + r.Refused + "\n"
	}
	return "    " + strings.Join(changes(before, l.s), "\n    ") + "\n"
}
