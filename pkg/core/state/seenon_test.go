package state

import (
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/era"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

func (l *timedLog) edit(t *testing.T, change func(*cluster.Definition)) {
	t.Helper()
	d := l.s.Definition.Clone()
	change(d)
	d.Defaults()
	if why := l.do(Command{SetDefinition: &SetDefinition{Base: l.s.DefinitionVersion, Definition: d}}); why != "" {
		t.Fatal(why)
	}
}

func TestOffIsBelievedOnlyOfWhatWasSeenOn(t *testing.T) {
	device := func(change func(*cluster.FenceDevice)) func(*timedLog) {
		return func(l *timedLog) { l.edit(t, func(d *cluster.Definition) { change(&d.FenceDevices[0]) }) }
	}
	commands := func(list ...Command) func(*timedLog) {
		return func(l *timedLog) {
			for _, c := range list {
				if why := l.do(c); why != "" {
					t.Fatal(why)
				}
			}
		}
	}
	for name, c := range map[string]struct {
		then     func(*timedLog)
		believed bool
	}{
		"the daemon restarts": {func(l *timedLog) { l.runs("n1", Format) }, true},
		"the device is away":  {commands(Command{FenceCheck: &FenceCheck{Device: "sw", Failed: "no route"}}), true},
		"another timeout":     {device(func(f *cluster.FenceDevice) { f.Timeout = time.Minute }), true},
		"another node's plug": {device(func(f *cluster.FenceDevice) { f.Plugs = map[string]string{"n2": "7"} }), true},
		"another plug":        {device(func(f *cluster.FenceDevice) { f.Plugs = map[string]string{"n1": "7"} }), false},
		"another host":        {device(func(f *cluster.FenceDevice) { f.Params = map[string]string{"ip": "b"} }), false},
		"the node boots":      {commands(Command{NodeBoot: &NodeBoot{Node: "n1", BootID: "c", Replaces: 1, AllStopped: true, Format: Format}}), false},
		"the node migrates":   {commands(Command{Migrate: &Migrate{Node: "n1"}}, Command{Migrate: &Migrate{Node: "n1", End: "done"}}), false},
		"a false off comes and goes": {commands(Command{FenceCheck: &FenceCheck{Device: "sw", Failed: "off", Cause: problem.FalseOff.Code}},
			Command{FenceCheck: &FenceCheck{Device: "sw"}}), false},
		"a cold start": {func(l *timedLog) {
			l.s, _ = Apply(l.s, Entry{Index: l.s.Index + 1, Term: era.Next(0, 0), Command: &Command{Cold: &Cold{Nodes: []string{"n1"}}}})
		}, false},
	} {
		l := newTimedLog()
		l.edit(t, func(d *cluster.Definition) {
			d.FenceDevices = []cluster.FenceDevice{{Name: "sw", Agent: "/sw", Nodes: []string{"n1", "n2"}}}
		})
		if l.s.DoubtsOff("sw", "n1") == "" {
			t.Fatal("a device that was never asked is believed")
		}
		commands(*l.s.NewSeenOn(&l.s.Definition.FenceDevices[0], "n1"))(l)
		if l.s.DoubtsOff("sw", "n2") == "" || formatOf(l.s) != Format {
			t.Fatalf("the answer counts for another node, or in format %d", formatOf(l.s))
		}
		c.then(l)
		if doubt := l.s.DoubtsOff("sw", "n1"); (doubt == "") != c.believed {
			t.Errorf("%s: the doubt is %q", name, doubt)
		}
	}
}

func TestLateOnCountsForNothing(t *testing.T) {
	l := newTimedLog()
	l.edit(t, func(d *cluster.Definition) {
		d.FenceDevices = []cluster.FenceDevice{{Name: "sw", Agent: "/sw", Nodes: []string{"n1", "n2"}}}
	})
	d := &l.s.Definition.FenceDevices[0]
	one, two := l.s.NewSeenOn(d, "n1"), l.s.NewSeenOn(d, "n2")
	l.do(Command{NodeBoot: &NodeBoot{Node: "n1", BootID: "c", Replaces: 1, AllStopped: true, Format: Format}})
	if l.do(*one) == "" {
		t.Error("the answer about the last boot counts for this one")
	}
	l.edit(t, func(d *cluster.Definition) { d.FenceDevices[0].Agent = "/other" })
	if l.do(*two) == "" {
		t.Error("the answer of the old agent counts for the new one")
	}
}
