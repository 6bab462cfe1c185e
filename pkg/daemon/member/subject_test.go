package member

import (
	"reflect"
	"slices"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
)

// leaders lists the commands about one node that the leader decides or an operator requests. No node may report them
// about itself.
var leaders = []string{"Migrate", "SetMember", "NodeBoot", "NodeServices", "NodeLost", "NodeFound", "Proof", "Fence", "Acquire", "Release", "GiveUp", "ResetNode", "TimerFired",
	"MoveGroup", "OnlineGroup", "OfflineGroup", "ClearNode", "TokenAdd", "TokenUse", "LocksEnd", "FenceCheck", "Rebuild", "RebuildNews", "PowerOn",
	"Absent", "TakeTurn", "EndTurn", "SeenOn", "AcceptData"}

// Every fact that a node reports about itself is accepted by a remote leader: a command about a node is either reserved
// for the leader or known to subjectOf.
func TestSubjectOfEveryFact(t *testing.T) {
	fields := reflect.TypeFor[state.Command]()
	for i := range fields.NumField() {
		f := fields.Field(i)
		if f.Type.Kind() != reflect.Pointer || f.Type.Elem().Kind() != reflect.Struct {
			continue
		}
		one := reflect.New(f.Type.Elem())
		node := one.Elem().FieldByName("Node")
		if !node.IsValid() || node.Kind() != reflect.String {
			continue
		}
		node.SetString("n2")
		var c state.Command
		reflect.ValueOf(&c).Elem().Field(i).Set(one)
		if c.CA != nil {
			c.CA.Step = state.CAHold
		}
		if told := subjectOf(&c) == "n2"; told == slices.Contains(leaders, f.Name) {
			t.Errorf("%s: subjectOf knows it: %v, it is the leader's: %v", f.Name, told, !told)
		}
	}
}

// A node may report only about itself, and may not send commands reserved for the leader or an operator.
func TestSubjectOf(t *testing.T) {
	for _, c := range []*state.Command{{Proof: &state.Proof{Node: "n2"}}, {NodeLost: &state.NodeLost{Node: "n2"}}, {MoveGroup: &state.MoveGroup{Node: "n2"}},
		{NodeBoot: &state.NodeBoot{Node: "n2"}}, {Acquire: &state.Acquire{Node: "n2"}}, {Release: &state.Release{Node: "n2"}}} {
		if s := subjectOf(c); s != "" {
			t.Errorf("a node may send %s", c.Kind())
		}
	}
	if s := subjectOf(&state.Command{Report: &state.Report{Node: "n2"}}); s != "n2" {
		t.Errorf("the subject of a report: %q", s)
	}
}
