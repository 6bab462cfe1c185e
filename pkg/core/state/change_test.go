package state

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// withThings gives groups a and b the resources in the map: file systems ("fs1"), addresses ("ip1") and applications
// ("app1").
func withThings(in map[string][]string) *cluster.Definition {
	d := three()
	d.ResourceGroups = d.ResourceGroups[:2]
	d.ResourceGroups[0].Network = ""
	d.ResourceGroups[1].Nodes = []string{"n2", "n1", "n3"}
	for i := 1; i <= 4; i++ {
		d.FileSystems = append(d.FileSystems, cluster.FileSystem{Name: fmt.Sprintf("fs%d", i), Device: fmt.Sprintf("/dev/vg/lv%d", i),
			MountPoint: fmt.Sprintf("/data%d", i), Type: "ext4"})
		d.ServiceIPs = append(d.ServiceIPs, cluster.ServiceIP{Name: fmt.Sprintf("ip%d", i), Address: fmt.Sprintf("10.0.0.%d", i), Network: "net1"})
		d.ApplicationControllers = append(d.ApplicationControllers, cluster.ApplicationController{Name: fmt.Sprintf("app%d", i), StartScript: "/a", StopScript: "/b"})
	}
	for i := range d.ResourceGroups {
		g := &d.ResourceGroups[i]
		for _, name := range in[g.Name] {
			switch {
			case strings.HasPrefix(name, "fs"):
				g.FileSystems = append(g.FileSystems, name)
			case strings.HasPrefix(name, "ip"):
				g.ServiceIPs = append(g.ServiceIPs, name)
			default:
				g.Applications = append(g.Applications, name)
			}
		}
	}
	return d
}

func (l *log) define(d *cluster.Definition) Command {
	return Command{SetDefinition: &SetDefinition{Base: l.s.DefinitionVersion, Definition: d, Keep: true}}
}

// says builds a node's report on all changes of a group. failed names those that failed.
func (l *log) says(group, node, why string, failed ...string) Command {
	i := l.s.Instance(group, node)
	c := &Changed{Node: node, Incarnation: i.Incarnation, Group: group, Generation: i.Generation}
	for _, x := range i.Changes {
		s := ChangeState{Thing: x.Thing, Version: x.Version}
		if slices.Contains(failed, x.Name) {
			s.Failed = why
		}
		c.Done = append(c.Done, s)
	}
	return Command{Changed: c}
}

func (l *log) pending(group, node, want string) {
	l.t.Helper()
	var out []string
	for _, c := range l.s.Instance(group, node).Changes {
		s := "+" + c.Name
		if c.Gone {
			s = "-" + c.Name
		}
		if c.Failed != "" {
			s += " (" + c.Failed + ")"
		}
		out = append(out, s)
	}
	if got := strings.Join(out, ", "); got != want {
		l.t.Errorf("changes of group %s on %s: %q, want %q", group, node, got, want)
	}
}

func TestRemovedResourceStaysWithItsHolder(t *testing.T) {
	l := newLog(t, withThings(map[string][]string{"a": {"fs1", "ip1", "app1"}}))
	l.up("n1", "n2", "n3")
	l.online("a", "n1")

	// Moving it in one step to a group that no node holds is refused, with advice on what to do.
	why := l.refused(l.define(withThings(map[string][]string{"a": {"ip1", "app1"}, "b": {"fs1"}})))
	for _, part := range []string{"file_system fs1", "node n1 holds it with group a", "/dev/vg/lv1", "take it out of group a first"} {
		if !strings.Contains(why, part) {
			t.Errorf("%q is not in: %s", part, why)
		}
	}
	// The same device under another name, in the other group.
	d := withThings(map[string][]string{"a": {"ip1", "app1"}, "b": {"fs2"}})
	d.FileSystems[1].Device = d.FileSystems[0].Device
	l.refused(l.define(d))

	l.ok(l.define(withThings(map[string][]string{"a": {"ip1", "app1", "fs2"}})))
	l.pending("a", "n1", "-file_system fs1, +file_system fs2")
	if why := l.refused(l.define(withThings(map[string][]string{"a": {"ip1", "app1", "fs2"}, "b": {"fs1"}}))); !strings.Contains(why, "has not said yet") {
		t.Error(why)
	}
	// The unmount failed, so it stays with n1, and the history records that once.
	failed := l.says("a", "n1", "it is busy", "file_system fs1")
	l.ok(failed)
	l.pending("a", "n1", "-file_system fs1 (it is busy)")
	if r := l.ok(failed); len(r.Events) != 0 {
		t.Errorf("a repeated report makes events: %v", r.Events)
	}
	l.refused(l.define(withThings(map[string][]string{"a": {"ip1", "app1", "fs2"}, "b": {"fs1"}})))

	// A second change does not lose the first; a report on the first says nothing of the second.
	old := l.says("a", "n1", "")
	l.ok(l.define(withThings(map[string][]string{"a": {"ip1", "app1", "fs1"}})))
	l.pending("a", "n1", "-file_system fs2, +file_system fs1")
	l.ok(old)
	l.pending("a", "n1", "-file_system fs2, +file_system fs1")
	l.ok(l.define(withThings(map[string][]string{"a": {"ip1", "app1"}})))
	l.pending("a", "n1", "-file_system fs2, -file_system fs1")
	if len(l.s.Formers) != 2 {
		t.Errorf("definitions kept: %d", len(l.s.Formers))
	}
	for _, c := range l.s.Instance("a", "n1").Changes {
		f := l.s.Formers[c.From]
		if f == nil || !slices.ContainsFunc(f.Things(f.Group("a")), func(x cluster.Thing) bool { return x.Key == c.Thing }) {
			t.Errorf("%s is to be released by version %d, which does not have it", c.Name, c.From)
		}
	}
	back, err := Decode(mustEncode(t, l.s))
	if err != nil || len(back.Formers) != 2 || len(back.Instance("a", "n1").Changes) != 2 {
		t.Fatalf("a snapshot loses the changes: %v", err)
	}

	l.ok(l.says("a", "n1", ""))
	l.pending("a", "n1", "")
	if len(l.s.Formers) != 0 {
		t.Errorf("definitions kept that nobody needs: %d", len(l.s.Formers))
	}
	l.ok(l.define(withThings(map[string][]string{"a": {"ip1", "app1"}, "b": {"fs1", "fs2"}})))
}

// Changes end when the hold ends. After a death by time they remain only for the node that comes back without a reset.
func TestChangesEndWhenInstanceIsFreed(t *testing.T) {
	begin := func(t *testing.T) *log {
		l := newLog(t, withThings(map[string][]string{"a": {"fs1", "ip1"}}))
		l.up("n1", "n2", "n3")
		l.online("a", "n1")
		l.ok(l.define(withThings(map[string][]string{"a": {"ip1"}})))
		l.pending("a", "n1", "-file_system fs1")
		return l
	}
	given := withThings(map[string][]string{"a": {"ip1"}, "b": {"fs1"}})

	l := begin(t)
	l.ok(l.release("a", "n1"))
	l.refused(l.define(given))
	l.ok(l.report("a", "n1", OutcomeReleaseFailed))
	l.refused(l.define(given))
	l.ok(l.report("a", "n1", OutcomeReleased))
	l.pending("a", "n1", "")
	l.ok(l.define(given))

	l = begin(t)
	l.ok(Command{NodeLost: &NodeLost{Node: "n1", Incarnation: 1, Sentence: "silent"}})
	l.refused(l.define(given))
	l.ok(Command{Proof: &Proof{Node: "n1", Incarnation: 1, Kind: ProofTime, Time: timeProof(*l.s.Nodes["n1"].Armed, time.Hour)}})
	l.pending("a", "n1", "-file_system fs1")
	l.ok(l.define(given))
	l.boot("n1", "n1-boot2", 1, true)
	l.pending("a", "n1", "")
	if len(l.s.Formers) != 0 {
		t.Error("definitions are kept that nobody needs")
	}

	// A forced configuration does not forget them.
	l = begin(t)
	l.ok(Command{NewEpoch: &NewEpoch{Epoch: 2, Dead: []string{"n3"}}})
	l.pending("a", "n1", "-file_system fs1")
	l.refused(l.define(given))
}

// A restarted daemon whose state predates a file system being added to the group does not see that it is mounted.
func TestStaleReportDoesNotReleaseAddedResources(t *testing.T) {
	l := newLog(t, withThings(map[string][]string{"a": {"ip1"}}))
	l.up("n1", "n2", "n3")
	l.online("a", "n1")
	known := l.s.Index
	l.ok(l.define(withThings(map[string][]string{"a": {"ip1", "fs1"}})))
	l.ok(l.says("a", "n1", "")) // it is mounted; then the daemon is killed, and the node cut off
	r := l.report("a", "n1", OutcomeReleased)
	r.Report.Applied, r.Report.Stale = known, true
	if why := l.refused(r); !strings.Contains(why, "started again") {
		t.Error(why)
	}
	again := *r.Report
	again.Stale = false // from a daemon that never heard of it, and so never mounted it
	l.ok(Command{Report: &again})

	l = newLog(t, withThings(map[string][]string{"a": {"ip1"}}))
	l.up("n1", "n2", "n3")
	l.online("a", "n1")
	l.ok(l.define(withThings(map[string][]string{"a": {"ip1", "fs1"}})))
	again.Stale, again.Applied = true, l.s.Index
	l.ok(Command{Report: &again})
}

// TestNoThingIsHeldTwice plays random definitions, moves and deaths with nodes on stale states, and checks what each
// node really has. Without Keep it must find two nodes with the same thing, because a test that cannot find the fault
// proves nothing.
func TestNoThingIsHeldTwice(t *testing.T) {
	for seed := range uint64(300) {
		if why := playThings(t, seed, true); why != "" {
			t.Fatalf("seed %d: %s", seed, why)
		}
	}
	caught := 0
	for seed := range uint64(60) {
		if playThings(t, seed, false) != "" {
			caught++
		}
	}
	if caught < 10 {
		t.Errorf("the fault is found with %d of 60 seeds only", caught)
	}
	t.Logf("without Keep %d of 60 seeds end with one thing on two nodes", caught)
}

// A thingNode acts like an agent, on a state that may be stale.
type thingNode struct {
	name    string
	boot    uint64 // its incarnation
	view    *State
	started map[string]uint64            // by group: the generation
	has     map[string]map[string]string // by group: what is really there, key -> holds
}

func playThings(t *testing.T, seed uint64, keep bool) string {
	r := rand.New(rand.NewPCG(seed, 7))
	l := newLog(t, withThings(map[string][]string{"a": {"fs1", "ip1", "app1"}, "b": {"fs2"}}))
	l.up("n1", "n2", "n3")
	nodes := map[string]*thingNode{}
	states := []*State{l.s}
	do := func(c Command) {
		l.do(c)
		states = append(states, l.s)
	}
	reset := func(n string, boot uint64) {
		nodes[n] = &thingNode{name: n, boot: boot, view: l.s, started: map[string]uint64{}, has: map[string]map[string]string{"a": {}, "b": {}}}
	}
	for _, n := range []string{"n1", "n2", "n3"} {
		reset(n, 1)
		do(Command{Armed: &Armed{Fact: armedFact(n, 1), Arming: n + "-1"}})
	}
	for range 400 {
		name := []string{"n1", "n2", "n3"}[r.IntN(3)]
		n, group := nodes[name], []string{"a", "b"}[r.IntN(2)]
		switch k := r.IntN(20); {
		case k < 2: // the operator
			c := Command{SetDefinition: &SetDefinition{Base: l.s.DefinitionVersion, Definition: randomThings(r), Keep: keep}}
			do(c)
		case k < 5: // the leader
			if i := l.s.Instance(group, name); i.Held && i.State == Online && r.IntN(2) == 0 {
				do(l.release(group, name))
			} else {
				do(l.acquire(group, name))
			}
		case k == 5: // the node dies, is proven dead, and boots
			if r.IntN(4) == 0 {
				inc := l.s.Nodes[name].Incarnation
				reset(name, inc+1)
				do(Command{NodeLost: &NodeLost{Node: name, Incarnation: inc, Sentence: "silent"}})
				do(Command{Proof: &Proof{Node: name, Incarnation: inc, Kind: ProofFenced}})
				do(Command{NodeBoot: &NodeBoot{Node: name, BootID: fmt.Sprintf("%s-%d", name, inc+1), Replaces: inc, AllStopped: true}})
				do(Command{NodeServices: &NodeServices{Nodes: []string{name}, Start: StartAuto}})
				do(Command{Armed: &Armed{Fact: armedFact(name, inc+1), Arming: fmt.Sprintf("%s-%d", name, inc+1)}})
			}
		case k < 12: // the node receives some entries, but not all
			for _, s := range states[r.IntN(len(states)):] {
				if s.Index > n.view.Index && r.IntN(3) == 0 {
					n.view = s
					break
				}
			}
		default:
			n.act(r, group, do)
		}
		where := map[string]string{}
		for _, x := range nodes {
			for _, things := range x.has {
				for _, holds := range things {
					if other := where[holds]; other != "" && other != x.name {
						return fmt.Sprintf("%s is on %s and %s", holds, other, x.name)
					}
					where[holds] = x.name
				}
			}
		}
	}
	return ""
}

func randomThings(r *rand.Rand) *cluster.Definition {
	in := map[string][]string{}
	for _, kind := range []string{"fs", "ip", "app"} {
		for i := 1; i <= 3; i++ {
			if g := []string{"a", "b", ""}[r.IntN(3)]; g != "" {
				in[g] = append(in[g], fmt.Sprintf("%s%d", kind, i))
			}
		}
	}
	return withThings(in)
}

// act takes one action on one group, based on the node's own state.
func (n *thingNode) act(r *rand.Rand, group string, do func(Command)) {
	v := n.view
	node := v.Nodes[n.name]
	i := v.Instance(group, n.name)
	if node == nil || !i.Held || i.Incarnation != n.boot || node.Incarnation != n.boot {
		return
	}
	report := func(o Outcome) {
		do(Command{Report: &Report{Node: n.name, Incarnation: i.Incarnation, Group: group, Generation: i.Generation, Outcome: o}})
	}
	switch {
	case i.State == Acquiring && n.started[group] == 0:
		for _, x := range v.Definition.Things(v.Definition.Group(group)) {
			n.has[group][x.Key] = x.Holds
		}
		n.started[group] = i.Generation
		report(OutcomeOnline)
	case i.State == Releasing && n.started[group] == i.Generation:
		for _, x := range v.Definition.Things(v.Definition.Group(group)) {
			delete(n.has[group], x.Key)
		}
		for _, c := range i.Changes {
			delete(n.has[group], c.Thing)
		}
		n.started[group] = 0
		report(OutcomeReleased)
	case n.started[group] == i.Generation && len(i.Changes) > 0:
		c := i.Changes[r.IntN(len(i.Changes))]
		s := ChangeState{Thing: c.Thing, Version: c.Version}
		switch {
		case r.IntN(4) == 0:
			s.Failed = "it is busy"
		case c.Gone:
			delete(n.has[group], c.Thing)
		default:
			n.has[group][c.Thing] = c.Holds
		}
		do(Command{Changed: &Changed{Node: n.name, Incarnation: i.Incarnation, Group: group, Generation: i.Generation, Done: []ChangeState{s}}})
	}
}

// A group with all file systems of a volume group does not name them, but its holder still keeps them until it reports
// that nothing on the volume group is mounted. The same goes for a raw disk.
func TestAllFileSystemsAndRawDisksStayWithTheirHolder(t *testing.T) {
	with := func(a, b func(g *cluster.ResourceGroup)) *cluster.Definition {
		d := withThings(nil)
		d.VolumeGroups = []cluster.VolumeGroup{{Name: "vg1"}}
		d.RawDisks = []cluster.RawDisk{{Name: "redo", Device: "/dev/disk/by-id/1"}}
		a(&d.ResourceGroups[0])
		b(&d.ResourceGroups[1])
		return d
	}
	none := func(*cluster.ResourceGroup) {}
	group := func(g *cluster.ResourceGroup) { g.VolumeGroups = []string{"vg1"} }
	all := func(g *cluster.ResourceGroup) {
		g.VolumeGroups, g.AllFileSystems, g.RawDisks = []string{"vg1"}, true, []string{"redo"}
	}
	l := newLog(t, with(all, none))
	l.up("n1", "n2", "n3")
	l.online("a", "n1")
	l.refused(l.define(with(none, all)))
	l.ok(l.define(with(none, none)))
	l.pending("a", "n1", "-volume_group vg1, -file_systems_of vg1, -raw_disk redo")
	l.ok(l.says("a", "n1", "it is busy", "file_systems_of vg1", "raw_disk redo")) // whatever it reports about the volume group
	for _, b := range []func(*cluster.ResourceGroup){all, group, func(g *cluster.ResourceGroup) { g.RawDisks = []string{"redo"} }} {
		if why := l.refused(l.define(with(none, b))); !strings.Contains(why, "has not said yet") {
			t.Error(why)
		}
	}
	l.ok(l.says("a", "n1", ""))
	l.ok(l.define(with(none, all)))
	l.ok(l.define(with(none, group)))
}
