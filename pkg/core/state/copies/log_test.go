package copies_test

import (
	"bytes"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/copies"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// A log applies commands about the group db through state.Apply. After each it checks that the earlier state is
// unchanged, and that a snapshot restores the copies.
type log struct {
	t     *testing.T
	s     *state.State
	group string
	now   time.Time
	last  state.Result
}

func database(edit ...func(*cluster.Definition)) *cluster.Definition {
	d := &cluster.Definition{Name: "demo", Nodes: []cluster.Node{{Name: "a"}, {Name: "b"}, {Name: "c"}, {Name: "d"}},
		ApplicationControllers: []cluster.ApplicationController{{Name: "pg", Agent: cluster.AgentPgsql, Promotable: true}},
		MirroredDisks:          []cluster.MirroredDisk{{Name: "shop", Disk: "/dev/sdb"}},
		ResourceGroups: []cluster.ResourceGroup{{Name: "db", Nodes: []string{"a", "b", "c"}, Applications: []string{"pg"}},
			{Name: "web", Nodes: []string{"a", "b"}}}}
	for _, f := range edit {
		f(d)
	}
	return d
}

func mirrored(d *cluster.Definition) {
	d.ResourceGroups[0] = cluster.ResourceGroup{Name: "db", Nodes: []string{"a", "b"}, MirroredDisks: []string{"shop"}}
}

func listing(nodes ...string) func(*cluster.Definition) {
	return func(d *cluster.Definition) { d.ResourceGroups[0].Nodes = nodes }
}

// fresh has running nodes and no source.
func fresh(t *testing.T, edit ...func(*cluster.Definition)) *log {
	l := &log{t: t, s: state.New(), group: "db", now: time.Date(2026, 1, 5, 9, 0, 0, 0, time.UTC)}
	l.ok(state.Command{Create: &state.Create{ClusterID: "id", Definition: database(edit...)}})
	for _, n := range l.s.NodeNames() {
		l.ok(state.Command{SetMember: &state.SetMember{Node: n, RaftID: n + "-1"}})
		l.boot(n)
	}
	l.ok(state.Command{NodeServices: &state.NodeServices{Start: state.StartAuto}})
	return l
}

// serving has db online on a. The copy on b is current, and that on c is kept.
func serving(t *testing.T) *log {
	l := fresh(t)
	l.ok(l.online("a"))
	l.start("a")
	l.ok(l.standby("b", copies.Running))
	l.ok(l.current("a", "b"))
	return l
}

// alone is like serving, but only the copy on a is current.
func alone(t *testing.T) *log {
	l := serving(t)
	l.ok(l.stale("a", "b"))
	return l
}

func (l *log) encode(s *state.State) []byte {
	b, err := s.Encode()
	if err != nil {
		l.t.Fatal(err)
	}
	return b
}

func (l *log) do(c state.Command) string {
	l.t.Helper()
	l.now = l.now.Add(time.Second)
	c.At = l.now
	old, before := l.s, l.encode(l.s)
	l.s, l.last = state.Apply(old, state.Entry{Index: old.Index + 1, Term: 1, Command: &c})
	if !bytes.Equal(before, l.encode(old)) {
		l.t.Fatalf("%s has changed the earlier state", c.Kind())
	}
	restored, err := state.Decode(l.encode(l.s))
	if err != nil {
		l.t.Fatal(err)
	}
	for name, g := range l.s.Groups {
		if got := restored.Groups[name].Copies; !reflect.DeepEqual(got, g.Copies) {
			l.t.Fatalf("a snapshot turns %+v into %+v", g.Copies, got)
		}
	}
	return l.last.Refused
}

func (l *log) ok(c state.Command) {
	l.t.Helper()
	if why := l.do(c); why != "" {
		l.t.Fatalf("%s was refused: %s", c.Kind(), why)
	}
}

func (l *log) refused(c state.Command, reason string) {
	l.t.Helper()
	if why := l.do(c); why == "" || !strings.Contains(why, reason) {
		l.t.Fatalf("%s got the refusal %q, want one with %q", c.Kind(), why, reason)
	}
}

func (l *log) set() *copies.Set { return l.s.Groups[l.group].Copies }

// want checks the three lists, as in "current a b, kept c, partial".
func (l *log) want(want string) {
	l.t.Helper()
	words := func(name string, list []string) string { return strings.Join(slices.Concat([]string{name}, list), " ") }
	s := l.set()
	if got := words("current", s.Current) + ", " + words("kept", s.Kept) + ", " + words("partial", s.Partial); got != want {
		l.t.Fatalf("got %q, want %q", got, want)
	}
}

// told checks the events about copies that the last command added, as in "copy_stale b".
func (l *log) told(want ...string) {
	l.t.Helper()
	var got []string
	for _, e := range l.last.Events {
		if strings.HasPrefix(e.Name, "copy_") || e.Name == copies.EventStandbyFailed {
			got = append(got, e.Name+" "+e.Node)
			if cluster.FindHappening(e.Name) == nil {
				l.t.Errorf("the event %s is not listed", e.Name)
			}
		}
	}
	if !slices.Equal(got, want) {
		l.t.Fatalf("events %q, want %q", got, want)
	}
}

func (l *log) from(node string, c copies.Command) state.Command {
	c.Group = l.group
	c.From = copies.Sender{Node: node, Incarnation: l.s.Nodes[node].Incarnation, Generation: l.s.Instance(l.group, node).Generation, Applied: l.s.Index}
	return state.Command{Copy: &c}
}

func (l *log) stale(holder, node string) state.Command {
	return l.from(holder, copies.Command{Stale: &copies.Stale{Node: node, Sentence: "it is gone"}})
}

func (l *log) current(holder, node string) state.Command {
	return l.from(holder, copies.Command{Current: &copies.Current{Node: node, Version: l.set().Version}})
}

func (l *log) overwrite(node string, empty bool) state.Command {
	return l.from(node, copies.Command{Overwrite: &copies.Overwrite{Empty: empty}})
}

func (l *log) standby(node string, s copies.StandbyState) state.Command {
	return l.from(node, copies.Command{Standby: &copies.Report{State: s}})
}

func (l *log) attribute(from, node, name string, v *copies.Value) state.Command {
	return l.from(from, copies.Command{Attribute: &copies.Attribute{Node: node, Name: name, Value: v}})
}

func (l *log) source(node string, formatted bool) state.Command {
	return state.Command{Copy: &copies.Command{Group: l.group, Source: &copies.Source{Node: node, Version: l.set().Version, Formatted: formatted}}}
}

func (l *log) discard(node string) state.Command {
	return state.Command{Copy: &copies.Command{Group: l.group, Discard: &copies.Discard{Node: node}}}
}

func (l *log) online(node string) state.Command {
	return state.Command{OnlineGroup: &state.OnlineGroup{Group: l.group, Node: node}}
}

func (l *log) acquire(node string) state.Command {
	return state.Command{Acquire: &state.Acquire{Group: l.group, Node: node, Incarnation: l.s.Nodes[node].Incarnation, Based: l.s.Based(l.group, node)}}
}

func (l *log) report(node string, o state.Outcome) state.Command {
	i := l.s.Instance(l.group, node)
	return state.Command{Report: &state.Report{Node: node, Incarnation: i.Incarnation, Group: l.group, Generation: i.Generation, Outcome: o, Applied: l.s.Index}}
}

func (l *log) release(node string) state.Command {
	i := l.s.Instance(l.group, node)
	return state.Command{Release: &state.Release{Node: node, Incarnation: i.Incarnation, Group: l.group, Generation: i.Generation, Cause: state.CauseMove}}
}

func (l *log) define(edit ...func(*cluster.Definition)) state.Command {
	return state.Command{SetDefinition: &state.SetDefinition{Base: l.s.DefinitionVersion, Definition: database(edit...)}}
}

func (l *log) start(node string) {
	l.t.Helper()
	l.ok(l.acquire(node))
	l.ok(l.report(node, state.OutcomeOnline))
}

func (l *log) stop(node string) {
	l.t.Helper()
	l.ok(l.release(node))
	l.ok(l.report(node, state.OutcomeReleased))
}

func (l *log) crash(node string) {
	l.t.Helper()
	l.ok(state.Command{Proof: &state.Proof{Node: node, Incarnation: l.s.Nodes[node].Incarnation, Kind: state.ProofFenced}})
}

func (l *log) boot(node string) {
	l.t.Helper()
	l.ok(state.Command{NodeBoot: &state.NodeBoot{Node: node, BootID: fmt.Sprint(l.s.Index), Replaces: l.s.Nodes[node].Incarnation, AllStopped: true}})
}

func (l *log) lose(node string) {
	l.t.Helper()
	l.ok(state.Command{NodeLost: &state.NodeLost{Node: node, Incarnation: l.s.Nodes[node].Incarnation}})
}
