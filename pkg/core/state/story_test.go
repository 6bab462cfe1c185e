package state

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/era"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

var rewrite = flag.Bool("rewrite", false, "write the stories anew; review the difference")

// TestStories applies long sequences that use every command, and compares each command's result, events and state
// changes with testdata. A change to testdata is a change in the cluster's behaviour.
func TestStories(t *testing.T) {
	used := map[string]bool{}
	for name, commands := range storyCommands() {
		t.Run(name, func(t *testing.T) {
			got := story(commands, used)
			file := filepath.Join("testdata", "story-"+name+".txt")
			if *rewrite {
				if err := os.MkdirAll("testdata", 0o755); err != nil {
					t.Fatal(err)
				}
				if err := os.WriteFile(file, []byte(got), 0o644); err != nil {
					t.Fatal(err)
				}
				return
			}
			want, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			if got != string(want) {
				w, g := strings.Split(string(want), "\n"), strings.Split(got, "\n")
				for i := range min(len(w), len(g)) {
					if w[i] != g[i] {
						t.Fatalf("the story has changed in line %d; if that is meant, run the test with -rewrite and review the difference\nwas: %s\nis:  %s", i+1, w[i], g[i])
					}
				}
				t.Fatalf("the story has %d lines, it had %d", len(g), len(w))
			}
		})
	}
	for _, f := range commandForms {
		if !used[f.name] {
			t.Errorf("no story uses %s", f.name)
		}
	}
}

// story plays commands, each built from the preceding state.
func story(commands []func(*State) Command, used map[string]bool) string {
	s, term := New(), uint64(3)
	var b strings.Builder
	for i, f := range commands {
		c := f(s)
		used[c.Kind()] = true
		if c.At.IsZero() {
			c.At = t0.Add(time.Duration(i) * time.Minute)
		}
		if c.Cold != nil {
			term = era.Next(term, 0)
		}
		before := s
		var r Result
		s, r = Apply(s, Entry{Index: uint64(i + 1), Term: term, Command: &c})
		body, _ := json.Marshal(c)
		text, _ := strings.CutPrefix(string(body), fmt.Sprintf(`{"at":%q,`, c.At.Format(time.RFC3339)))
		if c.SetDefinition != nil || c.Create != nil || c.Stage != nil && c.Stage.Definition != nil {
			text = "..."
		}
		fmt.Fprintf(&b, "%d %s %s\n", i+1, c.Kind(), text)
		if r.Refused != "" {
			fmt.Fprintf(&b, "    refused: %s\n", r.Refused)
		}
		if r.Token != 0 || r.Waits {
			fmt.Fprintf(&b, "    token %#x waits %v\n", r.Token, r.Waits)
		}
		if r.Incarnation+r.Generation != 0 {
			fmt.Fprintf(&b, "    incarnation %d generation %#x\n", r.Incarnation, r.Generation)
		}
		for _, e := range r.Events {
			fmt.Fprintf(&b, "    event %d %s [%s] [%s] %s\n", e.ID, e.Name, e.Node, e.Group, e.Sentence)
		}
		for _, line := range changes(before, s) {
			fmt.Fprintf(&b, "    %s\n", line)
		}
	}
	return b.String()
}

// changes lists the parts of the state that differ, as "path: new value".
func changes(a, b *State) []string {
	x, y := flatten(a), flatten(b)
	var out []string
	for k, v := range y {
		if x[k] != v && k != "index" && k != "term" && !isDefinition(k) {
			out = append(out, k+": "+v)
		}
	}
	for k := range x {
		if _, ok := y[k]; !ok && !isDefinition(k) {
			out = append(out, k+": gone")
		}
	}
	slices.Sort(out)
	return out
}

func isDefinition(k string) bool {
	return strings.HasPrefix(k, "definition.") || strings.HasPrefix(k, "staged.definition.") || strings.HasPrefix(k, "formers.")
}

func flatten(s *State) map[string]string {
	body, err := json.Marshal(s)
	if err != nil {
		panic(err)
	}
	d := json.NewDecoder(bytes.NewReader(body))
	d.UseNumber()
	var v any
	if err := d.Decode(&v); err != nil {
		panic(err)
	}
	out := map[string]string{}
	var walk func(path string, v any)
	walk = func(path string, v any) {
		switch v := v.(type) {
		case map[string]any:
			for k, x := range v {
				walk(strings.TrimPrefix(path+"."+k, "."), x)
			}
		default:
			out[path] = fmt.Sprint(v)
		}
	}
	walk("", v)
	return out
}

// The stories. do is a command that does not depend on the state.
func do(c Command) func(*State) Command { return func(*State) Command { return c } }

func define(in map[string][]string) func(*State) Command {
	return func(s *State) Command {
		return Command{SetDefinition: &SetDefinition{Base: s.DefinitionVersion, Definition: withThings(in), Keep: true}}
	}
}

// changed builds the node's report on all changes of the group. why is the reason that they all failed, or empty if all
// succeeded.
func changed(group, node, why string) func(*State) Command {
	return func(s *State) Command {
		i := s.Instance(group, node)
		c := &Changed{Node: node, Incarnation: 1, Group: group, Generation: i.Generation}
		for _, x := range i.Changes {
			c.Done = append(c.Done, ChangeState{Thing: x.Thing, Version: x.Version, Failed: why})
		}
		return Command{Changed: c}
	}
}

func boot(node, id string, replaces uint64, stopped bool) func(*State) Command {
	return do(Command{NodeBoot: &NodeBoot{Node: node, BootID: id, Replaces: replaces, AllStopped: stopped, Version: "1.0", Format: 1}})
}

func arm(node string, inc uint64) func(*State) Command {
	return do(Command{Armed: &Armed{Fact: armedFact(node, inc), Arming: fmt.Sprintf("%s-%d", node, inc)}})
}

func accounts(node string, runs ...string) func(*State) Command {
	return func(s *State) Command { return Command{Account: &Account{Node: node, Era: s.Era, Runs: runs}} }
}

func routed(node, failure string) func(*State) Command {
	return func(s *State) Command {
		return Command{Routed: &Routed{Node: node, Incarnation: 1, Group: "a", Generation: s.Instance("a", node).Generation, Failure: failure}}
	}
}

func serves(node, id string) func(*State) Command {
	return func(s *State) Command {
		return Command{Serves: &Serves{Node: node, Incarnation: 1, Group: "a", Generation: s.Instance("a", node).Generation,
			IDs: map[string]string{s.Definition.FileSystem("fs1").DataKey(): id, "file_system/of another group": id}}}
	}
}

func start(group, node string) func(*State) Command {
	return func(s *State) Command { return (&log{s: s}).acquire(group, node) }
}

func says(group, node string, o Outcome) func(*State) Command {
	return func(s *State) Command { return (&log{s: s}).report(group, node, o) }
}

func stop(group, node string, cause Cause, to string) func(*State) Command {
	return func(s *State) Command {
		c := (&log{s: s}).release(group, node)
		c.Release.Cause, c.Release.To, c.Release.DueTo = cause, to, DueToFallover
		return c
	}
}

// withFences adds a fence device, and a storage fence device if storage is set.
func withFences(d *cluster.Definition, storage bool) *cluster.Definition {
	c := d.Clone()
	c.FenceDevices = []cluster.FenceDevice{{Name: "ilo", Agent: "/sbin/fence", Nodes: []string{"n2"}}}
	if storage {
		c.FenceDevices = append(c.FenceDevices, cluster.FenceDevice{Name: "pr", Agent: "/sbin/fence_scsi", Nodes: []string{"n1"}, Storage: true})
	}
	return c
}

func withApplications(d *cluster.Definition) *cluster.Definition {
	c := d.Clone()
	c.ApplicationControllers = []cluster.ApplicationController{{Name: "db", StartScript: "/s", StopScript: "/p"}}
	c.ResourceGroups[0].Applications = []string{"db"}
	return c
}

func aboutApp(app string, trouble Trouble) func(*State) Command {
	return func(s *State) Command {
		return Command{AppReport: &AppReport{Node: "n1", Incarnation: 1, Group: "a", Generation: s.Groups["a"].Generation, Application: app, Trouble: trouble,
			Sentence: string(trouble)}}
	}
}

func restartEnds(s *State) Command {
	i := s.Instance("a", "n1")
	return Command{Restarted: &Restarted{Node: "n1", Incarnation: 1, Group: "a", Generation: i.Generation, Number: restartOf(i), Sentence: "application db runs again"}}
}

func storyCommands() map[string][]func(*State) Command {
	d := three()
	d.Settings.SettlingTime = 30 * time.Second
	d.FallbackTimers = []cluster.FallbackTimer{{Name: "night", Repeats: "daily", Hour: 2}}
	no := false
	d.Nodes[2].StartOnBoot = &no
	create := do(Command{Create: &Create{ClusterID: "11111111-2222-3333-4444-555555555555", Definition: d}})
	services := func(start StartMode, stop StopMode, nodes ...string) func(*State) Command {
		return do(Command{By: "root", NodeServices: &NodeServices{Nodes: nodes, Start: start, Stop: stop}})
	}
	news := func(step RebuildStep, why string) func(*State) Command {
		return do(Command{By: "n3", RebuildNews: &RebuildNews{Node: "n3", Key: strings.Repeat("b", 64), Step: step, Sentence: why}})
	}
	keyed := func(step RebuildStep) func(*State) Command {
		return do(Command{By: "n3", RebuildNews: &RebuildNews{Node: "n3", Key: strings.Repeat("c", 64), Step: step}})
	}
	begin := []func(*State) Command{
		do(Command{Acquire: &Acquire{Group: "a", Node: "n1"}}), create, create,
		boot("n1", "n1-1", 0, true), boot("n2", "n2-1", 0, true), boot("n3", "n3-1", 0, true), boot("n9", "x", 0, true), boot("n1", "", 1, true),
		services(StartAuto, ""),
	}
	with := func(more ...func(*State) Command) []func(*State) Command { return append(slices.Clone(begin), more...) }
	other := d.Clone()
	other.ResourceGroups = append(other.ResourceGroups, cluster.ResourceGroup{Name: "new", Nodes: []string{"n1"}})
	less := d.Clone()
	less.ResourceGroups = less.ResourceGroups[1:]
	without3 := d.Clone()
	without3.Nodes = without3.Nodes[:2]
	for i := range without3.ResourceGroups {
		without3.ResourceGroups[i].Nodes = slices.DeleteFunc(without3.ResourceGroups[i].Nodes, func(n string) bool { return n == "n3" })
	}
	return map[string][]func(*State) Command{
		"volume": {
			do(Command{Create: &Create{ClusterID: "11111111-2222-3333-4444-555555555555", Definition: withVolumes()}}),
			do(Command{Term: 2, ReplaceVolume: &ReplaceVolume{From: withVolumes().Repositories[0].UUID, To: withVolumes().Repositories[1].UUID, Sentence: "late"}}),
			do(Command{Term: 3, ReplaceVolume: &ReplaceVolume{From: withVolumes().Repositories[0].UUID, To: withVolumes().Repositories[1].UUID, Sentence: "it is lost"}}),
			do(Command{Term: 3, ReplaceVolume: &ReplaceVolume{From: withVolumes().Repositories[0].UUID, To: withVolumes().Repositories[1].UUID, Sentence: "again"}}),
		},
		"things": {
			do(Command{Create: &Create{ClusterID: "11111111-2222-3333-4444-555555555555", Definition: withThings(map[string][]string{"a": {"fs1", "ip1"}})}}),
			boot("n1", "n1-1", 0, true), boot("n2", "n2-1", 0, true), services(StartAuto, ""), arm("n1", 1), start("a", "n1"),
			define(map[string][]string{"a": {"ip1"}, "b": {"fs1"}}), define(map[string][]string{"a": {"ip1", "fs2"}}),
			define(map[string][]string{"a": {"ip1"}, "b": {"fs1"}}),
			changed("a", "n1", "it is busy"), changed("a", "n1", "it is busy"), changed("a", "n1", ""), changed("b", "n1", ""), changed("a", "n2", ""),
			define(map[string][]string{"a": {"ip1"}, "b": {"fs1"}}), changed("a", "n1", ""), define(map[string][]string{"a": {"ip1"}, "b": {"fs1", "fs2"}}),
		},
		"staging": with(
			do(Command{Stage: &Stage{}}), do(Command{Activate: &Activate{}}), do(Command{By: "root", Stage: &Stage{Definition: other}}),
			do(Command{Stage: &Stage{Definition: less}}), do(Command{SetDefinition: &SetDefinition{Base: 1, Definition: less}}), do(Command{Activate: &Activate{Version: 7}}),
			do(Command{Activate: &Activate{Version: 1}}), do(Command{Stage: &Stage{Version: 2, Definition: less}}), do(Command{Stage: &Stage{Version: 3}}),
			arm("n1", 1), start("a", "n1"), do(Command{Stage: &Stage{Version: 4, Definition: less}}), do(Command{Activate: &Activate{Version: 5}}),
		),
		"keys": with(
			do(Command{By: "root", RenewCerts: &RenewCerts{Nodes: []string{"n9"}}}), do(Command{By: "root", RenewCerts: &RenewCerts{}}),
			do(Command{CertInUse: &CertInUse{Node: "n1", Number: 99}}), do(Command{CertInUse: &CertInUse{Node: "n9", Number: 11}}),
			do(Command{CertInUse: &CertInUse{Node: "n1", Number: 11}}), do(Command{CertInUse: &CertInUse{Node: "n1", Number: 10}}),
			do(Command{SetMember: &SetMember{Node: "n2", RaftID: "n2-a", Cert: 13}}),
			do(Command{GossipKey: &GossipKey{Step: KeyUse, Key: 1}}), do(Command{GossipKey: &GossipKey{Step: KeyAdd}}),
			do(Command{GossipKey: &GossipKey{Step: KeyAdd}}), do(Command{GossipKey: &GossipKey{Step: KeyRemove}}),
			do(Command{GossipKey: &GossipKey{Step: KeyUse, Key: 18}}), do(Command{GossipKey: &GossipKey{Step: KeyRemove}}),
			do(Command{GossipKey: &GossipKey{Step: KeyAdd}}), services("", StopOffline, "n3"),
			do(Command{SetDefinition: &SetDefinition{Base: 1, Definition: without3}}), do(Command{SetDefinition: &SetDefinition{Base: 2, Definition: d}}),
			do(Command{CertInUse: &CertInUse{Node: "n3", Number: 11}}),
		),
		"ca": with(
			do(Command{CA: &CAStep{Step: CAOffer}}), do(Command{SetMember: &SetMember{Node: "n1", RaftID: "n1-a"}}), do(Command{SetMember: &SetMember{Node: "n2", RaftID: "n2-a"}}),
			do(Command{By: "root", CA: &CAStep{Step: CABegin}}), do(Command{By: "root", CA: &CAStep{Step: CABegin}}),
			do(Command{Term: 1, CA: &CAStep{Step: CAOffer, Name: digest("1"), Former: digest("1"), CrossSigned: []byte("heir")}}), do(step(CAOffer, "1")),
			do(Command{CA: &CAStep{Step: CAHold, Name: digest("1"), Node: "n9", MemberCert: digest("e")}}), do(Command{CA: &CAStep{Step: CAHold, Name: digest("1"), Node: "n1"}}),
			do(Command{CA: &CAStep{Step: CAHold, Name: digest("1"), Node: "n1", MemberCert: digest("e")}}), do(step(CAUse, "1")), do(step(CAForget, "1")), do(step("burn", "1")),
			do(Command{NodeLost: &NodeLost{Node: "n2", Incarnation: 1, Sentence: "silent"}}),
			do(Command{By: "root", CA: &CAStep{Step: CAWithout, Nodes: []string{"n1"}}}), do(Command{By: "root", CA: &CAStep{Step: CAWithout, Nodes: []string{"n2"}}}),
			do(step(CAUse, "1")), do(Command{SetMember: &SetMember{Node: "n2", RaftID: "n2-b"}}), do(Command{CertInUse: &CertInUse{Node: "n1", Number: 27}}), do(step(CAForget, "1")),
			func(s *State) Command { return Command{GossipKey: s.NextGossipStep()} }, func(s *State) Command { return Command{GossipKey: s.NextGossipStep()} },
			do(step(CAForget, "1")), do(Command{SetMember: &SetMember{Node: "n2", RaftID: "n2-b"}}),
		),
		"clients": with(
			do(Command{By: "root", ClientAdd: &ClientAdd{Name: "alice", Role: "root", Key: clientKey, Expires: t0.Add(time.Hour)}}),
			do(Command{By: "root", ClientAdd: &ClientAdd{Name: "alice", Role: "admin", Key: "12", Expires: t0.Add(time.Hour)}}),
			do(Command{By: "root", ClientAdd: &ClientAdd{Name: "alice", Role: "admin", Key: clientKey, Expires: t0.Add(-time.Hour)}}),
			do(Command{By: "root", ClientAdd: &ClientAdd{Name: "alice", Role: "admin", Key: clientKey, Expires: t0.Add(time.Hour)}}),
			do(Command{By: "root", ClientAdd: &ClientAdd{Name: "alice", Role: "view", Key: clientKey, Expires: t0.Add(2 * time.Hour)}}),
			do(Command{By: "alice", ClientAdd: &ClientAdd{Name: "bob", Role: "view", Key: clientKey, Expires: t0.Add(2 * time.Hour)}}),
			do(Command{By: "root", ClientDelete: &ClientDelete{}}), do(Command{By: "root", ClientDelete: &ClientDelete{Names: []string{"bob", "carol"}}}),
			do(Command{By: "root", ClientDelete: &ClientDelete{Names: []string{"alice", "alice"}}}),
		),
		"logins": with(
			do(Command{By: "root", ClientAdd: consoleAdd}), do(Command{By: "root", ClientAdd: loginAdd}),
			do(Command{By: "client:web", LoginOpen: &LoginOpen{Link: linkKey, Key: "12"}}),
			do(Command{By: "client:web", LoginOpen: &LoginOpen{Link: linkKey, Key: linkKey}}),
			do(Command{By: "client:web", LoginOpen: loginOpen}), do(Command{By: "client:web", LoginOpen: loginOpen}),
			do(Command{By: "root", ClientAdd: loginAdd}),
			do(Command{By: "root", ClientDelete: &ClientDelete{Names: []string{"alice"}}}),
		),
		"rebuild": with(
			do(Command{By: "root", Rebuild: &RebuildNode{Node: "n3", Key: strings.Repeat("b", 64), Image: "system/n3/7", Expires: t0.Add(24 * time.Hour)}}),
			do(Command{Proof: &Proof{Node: "n3", Incarnation: 1, Kind: ProofOperator, Sentence: "the machine is off"}}),
			do(Command{By: "root", Rebuild: &RebuildNode{Node: "n3", Key: strings.Repeat("b", 64), Image: "system/n3/7", Expires: t0.Add(24 * time.Hour)}}),
			news(RebuildRestored, ""), news(RebuildFailed, "the disk vda carries the volume group data"), news(RebuildRestoring, ""),
			do(Command{By: "root", Rebuild: &RebuildNode{Node: "n3", Key: strings.Repeat("c", 64), Image: "system/n3/7", Disk: "S1", Expires: t0.Add(24 * time.Hour)}}),
			news(RebuildRestoring, ""), keyed(RebuildRestoring), keyed(RebuildRestoring), keyed(RebuildRestored),
			do(Command{By: "n3", TokenUse: &TokenUse{Hash: strings.Repeat("c", 64), Node: "n3"}}),
			do(Command{By: "n3", TokenUse: &TokenUse{Hash: strings.Repeat("c", 64), Node: "n3"}}),
			do(Command{SetMember: &SetMember{Node: "n3", RaftID: "n3-b"}}), boot("n3", "n3-2", 1, true),
			do(Command{By: "n3", TokenUse: &TokenUse{Hash: strings.Repeat("c", 64), Node: "n3"}}),
		),
		"concerns": with(
			do(Command{Concerns: &concern.Report{Node: "n2", Incarnation: 1, Source: "readiness", List: []concern.Concern{
				{Code: "not_ready", Group: "a", Blocks: true, What: "n2 could not take a over", Why: "the unit is masked"}}}}),
			do(Command{Concerns: &concern.Report{Node: "n1", Incarnation: 1, Source: "backup", Cluster: true, List: []concern.Concern{
				{Code: "backup_overdue", Quiet: true, What: "backup conf is overdue"}}}}),
			do(Command{Concerns: &concern.Report{Node: "n2", Incarnation: 2, Source: "readiness"}}),
			do(Command{Concerns: &concern.Report{Node: "n2", Incarnation: 1, Source: "readiness"}}),
		),
		"conditions": {
			do(Command{Create: &Create{ClusterID: "11111111-2222-3333-4444-555555555555", Definition: withConditions(nil)}}),
			boot("a", "a-1", 0, true), do(proxyOn("a", true, "")), do(proxyOn("a", false, "process haproxy is not running")),
			do(proxyOn("b", true, "")), do(proxyOn("a", true, "")), do(Command{MoveGroup: &MoveGroup{Group: "web", Node: "a"}}),
		},
		"fences": with(
			do(Command{FenceCheck: &FenceCheck{Device: "none"}}),
			do(Command{SetDefinition: &SetDefinition{Base: 1, Definition: withFences(d, false)}}),
			do(Command{FenceCheck: &FenceCheck{Device: "ilo"}}), do(Command{FenceCheck: &FenceCheck{Device: "ilo", Failed: "no route"}}),
			do(Command{FenceCheck: &FenceCheck{Device: "ilo", Failed: "timed out"}}), do(Command{FenceCheck: &FenceCheck{Device: "ilo"}}),
			arm("n1", 1), start("a", "n1"), do(Command{SetDefinition: &SetDefinition{Base: 2, Definition: withFences(d, true)}}),
			do(Command{SetDefinition: &SetDefinition{Base: 2, Definition: d}}),
		),
		"cold-start": with(
			do(Command{Cold: &Cold{Nodes: []string{"n1", "n2", "n3"}, Restored: []string{"n3"}}}),
			accounts("n1"), accounts("n2", "a"), start("a", "n1"),
			do(Command{Absent: &Absent{Node: "n3", Sentence: "it is off"}}), start("a", "n1"), accounts("n2"), start("a", "n1"),
			do(Command{Forgotten: &Forgotten{Node: "n2", Generation: first + 5,
				Lost: LostDecisions{Newest: []Event{{At: t0, Name: EventGroupAcquire, Node: "n2", Group: "a", Sentence: "acquire a on n2"}}}}}),
			do(Command{Forgotten: &Forgotten{Node: "none"}}),
		),
		"power-on": with(
			do(Command{PowerOn: &PowerOn{Node: "n1", Incarnation: 1, Device: "ilo"}}),
			do(Command{SetDefinition: &SetDefinition{Base: 1, Definition: withFences(d, false)}}),
			do(Command{PowerOn: &PowerOn{Node: "n1", Incarnation: 2, Device: "ilo"}}),
			do(Command{PowerOn: &PowerOn{Node: "n1", Incarnation: 1, Device: "ilo"}}), do(Command{PowerOn: &PowerOn{Node: "n1", Incarnation: 1}}),
			do(Command{PowerOn: &PowerOn{Node: "n2", Incarnation: 1, Device: "ilo"}}),
		),
		"turn": with(
			do(Command{TakeTurn: &TakeTurn{Node: "none", Owner: "a"}}), do(Command{TakeTurn: &TakeTurn{Node: "n3"}}),
			do(Command{TakeTurn: &TakeTurn{Node: "n3", Owner: "a"}}), do(Command{TakeTurn: &TakeTurn{Node: "n3", Owner: "a"}}),
			do(Command{TakeTurn: &TakeTurn{Node: "n3", Owner: "b"}}), do(Command{TakeTurn: &TakeTurn{Node: "n2", Owner: "a"}}),
			do(Command{NodeBoot: &NodeBoot{Node: "n3", BootID: "n3-2", Replaces: 1, AllStopped: true}}),
			do(Command{TakeTurn: &TakeTurn{Node: "n3", Owner: "b", Replaces: "a"}}),
			do(Command{TakeTurn: &TakeTurn{Node: "n3", Owner: "c", Replaces: "a"}}),
			do(Command{EndTurn: &EndTurn{Node: "n3", Owner: "a"}}), do(Command{By: "root", EndTurn: &EndTurn{Node: "n3", Owner: "b"}}),
			do(Command{TakeTurn: &TakeTurn{Node: "n2", Owner: "c"}}),
		),
		"orders": with(
			do(Command{By: "anna [CHG-1]", AddOrder: &AddOrder{Due: t0.Add(2 * time.Hour), What: "restart a", Wish: Wish{Op: "restart", Groups: []string{"a"}}}}),
			do(Command{By: "root", AddOrder: &AddOrder{Due: t0.Add(time.Hour), What: "stop n1", Wish: Wish{Op: "stop", Nodes: []string{"n1"}}}}),
			do(Command{By: "root", AddOrder: &AddOrder{Due: t0.Add(time.Hour), What: "start n1", Wish: Wish{Op: "start", Nodes: []string{"n1"}}}}),
			do(Command{StepOrder: &StepOrder{Number: 2, Step: OrderBegins}}), do(Command{StepOrder: &StepOrder{Number: 2, Step: OrderBegins}}),
			do(Command{By: "root", StepOrder: &StepOrder{Number: 2, Step: OrderCancelled}}), do(Command{StepOrder: &StepOrder{Number: 2, Step: OrderDone}}),
			do(Command{By: "root", StepOrder: &StepOrder{Number: 3, Step: OrderCancelled}}), do(Command{StepOrder: &StepOrder{Number: 3, Step: OrderBegins}}),
			do(Command{StepOrder: &StepOrder{Number: 1, Step: OrderDropped, Sentence: "a is offline"}}),
			do(Command{StepOrder: &StepOrder{Number: 1, Step: OrderBegins}}), do(Command{By: "root", StepOrder: &StepOrder{Number: 1, Step: OrderCancelled}}),
			do(Command{By: "anna [CHG-2]", Signed: true, Until: t0.Add(time.Hour), SuspendGroup: &SuspendGroup{Group: "a"}}),
			do(Command{By: "root", ResumeGroup: &ResumeGroup{Group: "a"}}),
		),
		"route": with(
			arm("n1", 1), arm("n2", 1), start("a", "n1"), routed("n1", ""), // it has no such address yet
			func(s *State) Command {
				routed := s.Definition.Clone()
				routed.ServiceIPs = append(routed.ServiceIPs, cluster.ServiceIP{Name: "r", Address: "10.0.0.9", Network: "net1", RoutedBy: "user:r"})
				routed.Group("a").ServiceIPs = []string{"r"}
				return Command{SetDefinition: &SetDefinition{Base: s.DefinitionVersion, Definition: routed, Keep: true}}
			},
			says("a", "n1", OutcomeOnline), routed("n2", ""), routed("n1", "no API"), routed("n1", ""), routed("n1", "too late"),
			do(Command{MoveGroup: &MoveGroup{Group: "a", Node: "n2"}}), stop("a", "n1", CauseMove, "n2"), says("a", "n1", OutcomeReleased),
			start("a", "n2"), says("a", "n2", OutcomeOnline), routed("n1", ""), routed("n2", "denied"), routed("n2", "denied again"),
			routed("n2", ""),
		),
		"served": with(
			define(map[string][]string{"a": {"fs1"}}), do(Command{AcceptData: &AcceptData{Group: "a", Node: "n1"}}),
			arm("n1", 1), arm("n2", 1), start("a", "n1"), says("a", "n1", OutcomeOnline), serves("n2", "wrong"), serves("n1", "first"),
			do(Command{AcceptData: &AcceptData{Group: "a", Node: "n2"}}), stop("a", "n1", CauseMove, "n2"), says("a", "n1", OutcomeReleased),
			serves("n1", "late"), do(Command{AcceptData: &AcceptData{Group: "a", Node: "n2"}}),
			start("a", "n2"), says("a", "n2", OutcomeOnline), serves("n2", "second"), serves("n2", ""),
			define(nil), // the group loses it, and the definition keeps it
			func(s *State) Command {
				d := s.Definition.Clone()
				d.FileSystems[0].Device = "/dev/new"
				return Command{SetDefinition: &SetDefinition{Base: s.DefinitionVersion, Definition: withFences(d, false), Keep: true}}
			},
			func(s *State) Command {
				return Command{SeenOn: &SeenOn{Device: "ilo", Node: "n2", BootID: s.Nodes["n2"].BootID, Version: s.DefinitionVersion}}
			},
		),
		"disk-trial": with(
			do(Command{DiskTrial: &DiskTrial{By: "n1", Nodes: []string{"n1", "none"}}}),
			do(Command{DiskTrial: &DiskTrial{By: "n1", Nodes: []string{"n1", "n2"}}}), do(Command{DiskTrial: &DiskTrial{By: "n2"}}),
		),
		"migration": with(
			do(Command{Migrate: &Migrate{Node: "none"}}), do(Command{Migrate: &Migrate{Node: "n1", End: "it never began"}}),
			do(Command{By: "root", Migrate: &Migrate{Node: "n1"}}), do(Command{Migrate: &Migrate{Node: "n1", End: "root says so"}}),
			do(Command{By: "root", Migrate: &Migrate{Node: "n1"}}), do(Command{NodeLost: &NodeLost{Node: "n1", Incarnation: 1, Sentence: "silent"}}),
			do(Command{Migrate: &Migrate{Node: "n1", End: "too early"}}), do(Command{Migrate: &Migrate{Node: "n1"}}),
			do(Command{Proof: &Proof{Node: "n1", Incarnation: 1, Kind: ProofOperator, Sentence: "it is down"}}),
		),
		"locks": with(
			arm("n1", 1), do(Command{LockOpen: &LockOpen{Session: "aaaaaaaaaaaaaaaa", Node: "n1", Incarnation: 1, Who: "root", TTL: 15 * time.Second}}),
			do(Command{LockOpen: &LockOpen{Session: "bbbbbbbbbbbbbbbb", Node: "n2", Incarnation: 1, Who: "app", TTL: 15 * time.Second}}),
			do(Command{LockOpen: &LockOpen{Session: "cccccccccccccccc", Node: "n2", Incarnation: 1, Who: "app", TTL: 15 * time.Second, Again: true}}),
			do(Command{LockAcquire: &LockAcquire{Session: "aaaaaaaaaaaaaaaa", Node: "n1", Seq: 1, Name: "db", Mode: LockExclusive}}),
			do(Command{LockAcquire: &LockAcquire{Session: "bbbbbbbbbbbbbbbb", Node: "n2", Seq: 1, Name: "db", Mode: LockShared}}),
			do(Command{LockAcquire: &LockAcquire{Session: "bbbbbbbbbbbbbbbb", Node: "n2", Seq: 2, Name: "db", Mode: LockShared, Wait: true}}),
			do(Command{LockRelease: &LockRelease{Session: "aaaaaaaaaaaaaaaa", Node: "n1", Seq: 2, Name: "db"}}),
			do(Command{LockAcquire: &LockAcquire{Session: "aaaaaaaaaaaaaaaa", Node: "n1", Seq: 1, Name: "db", Mode: LockExclusive, Wait: true}}),
			do(Command{LockAcquire: &LockAcquire{Session: "aaaaaaaaaaaaaaaa", Node: "n1", Seq: 3, Name: "db", Mode: LockExclusive, Wait: true}}),
			do(Command{By: "root", LockBreak: &LockBreak{Session: "bbbbbbbbbbbbbbbb", Name: "db"}}), do(Command{LockBreak: &LockBreak{Session: "bbbbbbbbbbbbbbbb", Name: "db"}}),
			do(Command{LocksEnd: &LocksEnd{Node: "n1", Incarnation: 1}}),
			do(Command{NodeLost: &NodeLost{Node: "n1", Incarnation: 1, Sentence: "silent"}}),
			do(Command{Proof: &Proof{Node: "n1", Incarnation: 1, Kind: ProofFenced, Sentence: "the power is off"}}),
			do(Command{LockClose: &LockClose{Session: "bbbbbbbbbbbbbbbb", Node: "n2"}}),
		),
		"group": with(
			arm("n1", 1), start("a", "n1"), says("a", "n1", OutcomeOnline), says("a", "n1", OutcomeOnline), start("a", "n2"),
			do(Command{Acquire: &Acquire{Group: "a", Node: "n9", Incarnation: 1}}), do(Command{Acquire: &Acquire{Group: "x", Node: "n1", Incarnation: 1}}),
			do(Command{Acquire: &Acquire{Group: "b", Node: "n3", Incarnation: 1}}),
			stop("a", "n1", CauseMove, "n2"), stop("a", "n1", CauseMove, "n2"), says("a", "n1", OutcomeOnline), says("a", "n1", OutcomeReleased), start("a", "n2"),
			says("a", "n2", OutcomeAcquireFailed), start("a", "n3"), says("a", "n3", OutcomeAcquireFailed),
			do(Command{GiveUp: &GiveUp{Group: "a", Node: "n3", Based: 1}}), do(Command{GiveUp: &GiveUp{Group: "x", Node: "n3"}}), do(Command{GiveUp: &GiveUp{Group: "b", Node: "n3"}}),
			func(s *State) Command {
				return Command{GiveUp: &GiveUp{Group: "a", Node: "n3", Based: s.Based("a", "n3"), ForNetwork: true, Reason: "nobody can"}}
			},
			do(Command{NetworkState: &NetworkState{Node: "n1", Incarnation: 1, Network: "net1", Sentence: "no carrier"}}),
			do(Command{NetworkState: &NetworkState{Node: "n1", Incarnation: 1, Network: "net9"}}),
			do(Command{NetworkState: &NetworkState{Node: "n1", Incarnation: 1, Network: "net1", Up: true}}),
			do(Command{NetworkState: &NetworkState{Node: "n1", Incarnation: 1, Network: "net1", Up: true}}),
			start("a", "n1"), says("a", "n1", OutcomeOnline), says("a", "n1", OutcomeAppFailed), says("a", "n1", OutcomeAppFailed), stop("a", "n1", CauseFailure, ""),
			says("a", "n1", OutcomeReleaseFailed), says("a", "n1", OutcomeReleaseFailed), says("a", "n1", OutcomeAppFailed),
			do(Command{By: "root", ClearGroup: &ClearGroup{Group: "a"}}), stop("a", "n1", CauseFailure, ""), says("a", "n1", OutcomeReleased),
			do(Command{ClearGroup: &ClearGroup{Group: "a"}}), do(Command{ClearGroup: &ClearGroup{Group: "a"}}), do(Command{ClearGroup: &ClearGroup{Group: "x"}}),
			start("a", "n1"), says("a", "n1", OutcomeFoundStopped), start("a", "n1"), says("a", "n1", OutcomeOnline), says("a", "n1", "dancing"),
			stop("a", "n1", CauseOffline, ""), says("a", "n1", OutcomeReleased),
		),
		"requests": with(
			arm("n1", 1), start("a", "n1"), says("a", "n1", OutcomeOnline),
			do(Command{By: "root", MoveGroup: &MoveGroup{Group: "a", Node: "n2"}}), do(Command{MoveGroup: &MoveGroup{Group: "a", Node: "n9"}}), do(Command{MoveGroup: &MoveGroup{Group: "x", Node: "n1"}}),
			do(Command{UnsetPriority: &UnsetPriority{Group: "a"}}), do(Command{UnsetPriority: &UnsetPriority{Group: "a"}}),
			do(Command{MoveGroup: &MoveGroup{Group: "a", Node: "n1"}}), do(Command{MoveGroup: &MoveGroup{Group: "a", Node: "n1"}}),
			do(Command{SuspendGroup: &SuspendGroup{Group: "a"}}), stop("a", "n1", CauseMove, ""), do(Command{SuspendGroup: &SuspendGroup{Group: "a"}}), do(Command{ResumeGroup: &ResumeGroup{Group: "a"}}),
			do(Command{OfflineGroup: &OfflineGroup{Group: "a", Node: "n2"}}), do(Command{OfflineGroup: &OfflineGroup{Group: "a", Node: "n9"}}), do(Command{OfflineGroup: &OfflineGroup{Group: "a"}}),
			stop("a", "n1", CauseOffline, ""), says("a", "n1", OutcomeReleased), do(Command{OnlineGroup: &OnlineGroup{Group: "a"}}), do(Command{OfflineGroup: &OfflineGroup{Group: "a"}}),
			do(Command{OnlineGroup: &OnlineGroup{Group: "a", Node: "n1"}}), do(Command{OnlineGroup: &OnlineGroup{Group: "x"}}),
			start("c", "n1"), says("c", "n1", OutcomeAcquireFailed), start("c", "n2"), do(Command{OfflineGroup: &OfflineGroup{Group: "c", Node: "n2"}}),
			do(Command{OnlineGroup: &OnlineGroup{Group: "c", Node: "n2"}}), do(Command{OnlineGroup: &OnlineGroup{Group: "c"}}), do(Command{OfflineGroup: &OfflineGroup{Group: "c"}}), do(Command{OnlineGroup: &OnlineGroup{Group: "c"}}),
			start("a", "n1"), do(Command{UnmanageGroup: &UnmanageGroup{Group: "a"}}), stop("a", "n1", CauseMove, ""), says("a", "n1", OutcomeOnline), do(Command{ManageGroup: &ManageGroup{Group: "a"}}),
			says("a", "n1", OutcomeOnline), do(Command{UnmanageGroup: &UnmanageGroup{Group: "a"}}), services("", StopUnmanage, "n1"), do(Command{ManageGroup: &ManageGroup{Group: "a"}}),
			says("a", "n1", OutcomeReleased), do(Command{UnmanageGroup: &UnmanageGroup{Group: "x"}}), do(Command{ManageGroup: &ManageGroup{Group: "x"}}),
		),
		"nodes": with(
			do(Command{SetMember: &SetMember{Node: "n1", RaftID: "id-1"}}), do(Command{SetMember: &SetMember{Node: "n1", RaftID: "id-1"}}), do(Command{SetMember: &SetMember{Node: "n2", RaftID: "id-1"}}), do(Command{SetMember: &SetMember{Node: "n9"}}),
			do(Command{BootRandom: &BootRandom{Node: "n1", Value: "r1"}}), do(Command{BootRandom: &BootRandom{Node: "n9"}}),
			do(Command{Measure: &Measure{Node: "n1", Incarnation: 1, Measures: Measures{CPU: new(90.0), Script: map[string]float64{"": 3}}}}),
			do(Command{Measure: &Measure{Node: "n1", Incarnation: 1, Measures: Measures{Memory: new(4096.0), Disk: new(2.0), Script: map[string]float64{"a": 4}}}}),
			do(Command{Measure: &Measure{Node: "n1", Incarnation: 7}}),
			arm("n1", 1), arm("n9", 1), do(Command{Armed: &Armed{Fact: armedFact("n1", 1)}}), do(Command{Armed: &Armed{Fact: lease.Armed{Node: "n1", Incarnation: 1}, Arming: "x"}}),
			start("a", "n1"), says("a", "n1", OutcomeOnline), do(Command{MoveGroup: &MoveGroup{Group: "a", Node: "n1"}}),
			do(Command{NodeLost: &NodeLost{Node: "n1", Incarnation: 1, Sentence: "no lease request for 1 s"}}), do(Command{NodeLost: &NodeLost{Node: "n1", Incarnation: 1}}), start("c", "n1"),
			services(StartAuto, "", "n1"), services("", StopMove, "n1"), services("", "", "n1"), services(StartAuto, "", "n9"), services("sideways", "", "n2"), services("", "sideways", "n2"),
			do(Command{Fence: &Fence{Node: "n1", Incarnation: 1, Device: "ipmi1"}}), do(Command{Fence: &Fence{Node: "n1", Incarnation: 1, Device: "ipmi1", Failed: "timeout"}}), do(Command{Fence: &Fence{Node: "n1", Incarnation: 4}}),
			do(Command{Proof: &Proof{Node: "n1", Incarnation: 1, Kind: ProofFenced, Sentence: "ipmi1 says off"}}), do(Command{Proof: &Proof{Node: "n1", Incarnation: 1, Kind: ProofFenced}}),
			services(StartAuto, "", "n1"), boot("n1", "n1-1", 1, true), boot("n1", "n1-2", 1, true), boot("n1", "n1-2", 1, true),
			do(Command{NodeBoot: &NodeBoot{Node: "n1", BootID: "n1-2", Replaces: 2, Version: "2.0"}}),
			boot("n3", "n3-2", 1, true), services(StartManual, "", "n3"),
			start("b", "n2"), says("b", "n2", OutcomeOnline), services("", StopOffline, "n2"), stop("b", "n2", CauseStop, ""), services("", StopMove, "n2"), services(StartAuto, "", "n2"),
			says("b", "n2", OutcomeReleased), services(StartAuto, "", "n2"), start("b", "n2"), do(Command{ResetNode: &ResetNode{Node: "n2", Incarnation: 1, Reason: "b"}}), start("a", "n2"),
			do(Command{ResetNode: &ResetNode{Node: "n2", Incarnation: 1}}), boot("n2", "n2-2", 1, false), do(Command{Proof: &Proof{Node: "n2", Incarnation: 1, Kind: ProofBoot, By: 2}}),
			services("", StopOffline), do(Command{Proof: &Proof{Node: "n3", Incarnation: 2, Kind: ProofCleanStop}}), do(Command{Proof: &Proof{Node: "n1", Incarnation: 2, Kind: ProofOperator}}),
			do(Command{NodeFound: &NodeFound{Node: "n2", Incarnation: 2}}), do(Command{NodeLost: &NodeLost{Node: "n2", Incarnation: 2}}), do(Command{NodeFound: &NodeFound{Node: "n2", Incarnation: 2}}),
			do(Command{NodeBoot: &NodeBoot{Node: "n1", BootID: "n1-3", Replaces: 2, Reset: "lease lost"}}), do(Command{NodeBoot: &NodeBoot{Node: "n1", BootID: "n1-4", Replaces: 3, Reset: "lease lost"}}),
			do(Command{NodeBoot: &NodeBoot{Node: "n1", BootID: "n1-5", Replaces: 4, Reset: "lease lost"}}), services(StartAuto, "", "n1"), do(Command{ClearNode: &ClearNode{Node: "n1"}}), do(Command{ClearNode: &ClearNode{Node: "n9"}}),
		),
		"unmanaged-life": with(
			arm("n1", 1), start("a", "n1"), says("a", "n1", OutcomeOnline), services("", StopUnmanage, "n1"), do(Command{Disarmed: &Disarmed{Node: "n1", Incarnation: 1, Arming: "n1-1"}}),
			do(Command{Disarmed: &Disarmed{Node: "n1", Incarnation: 3, Arming: "n1-1"}}),
			do(Command{Proof: &Proof{Node: "n1", Incarnation: 1, Kind: ProofNeverArmed}}),
			do(Command{NodeBoot: &NodeBoot{Node: "n1", BootID: "n1-1", Life: "2", Replaces: 1, AllStopped: false}}), services(StartAuto, "", "n1"), says("a", "n1", OutcomeOnline),
		),
		"applications": {
			do(Command{Create: &Create{ClusterID: "11111111-2222-3333-4444-555555555555", Definition: withApplications(d)}}),
			boot("n1", "n1-1", 0, true), services(StartAuto, "", "n1"), aboutApp("db", TroubleFailed), start("a", "n1"), says("a", "n1", OutcomeOnline),
			aboutApp("db", TroubleRestarting), aboutApp("db", TroubleFailed), aboutApp("mail", TroubleFailed), do(Command{By: "root", ClearGroup: &ClearGroup{Group: "a", Restart: true}}),
			restartEnds, aboutApp("db", ""), aboutApp("db", ""), do(Command{By: "root", RestartGroup: &RestartGroup{Group: "a", Application: "db"}}),
			do(Command{By: "root", RestartGroup: &RestartGroup{Group: "a"}}), stop("a", "n1", CauseMove, "n2"), restartEnds, do(Command{RestartGroup: &RestartGroup{Group: "b"}}),
		},
		"copies": copyStory(),
		"cluster": with(
			do(Command{TimerFired: &TimerFired{Timer: "night", Due: t0}}), do(Command{TimerFired: &TimerFired{Timer: "day", Due: t0}}),
			func(s *State) Command {
				return Command{At: t0.Add(100 * time.Hour), TimerFired: &TimerFired{Timer: "night", Due: s.Timers["night"].Due}}
			},
			do(Command{By: "root", TokenAdd: &TokenAdd{Hash: strings.Repeat("a", 64), Expires: t0.Add(time.Hour)}}), do(Command{TokenUse: &TokenUse{Hash: strings.Repeat("a", 64), Node: "n4"}}),
			do(Command{TokenUse: &TokenUse{Hash: strings.Repeat("a", 64), Node: "n5"}}), do(Command{TokenUse: &TokenUse{Hash: strings.Repeat("b", 64), Node: "n5"}}),
			do(Command{Note: &Note{Event: EventConfigTooLong, Node: "n1", Group: "a", Sentence: "100% of it"}}), do(Command{Noop: &Noop{}}),
			func(s *State) Command {
				x := *s.Definition
				x.Nodes = append(slices.Clone(x.Nodes), cluster.Node{Name: "n4"})
				x.FallbackTimers = []cluster.FallbackTimer{{Name: "night", Repeats: "daily", Hour: 3}, {Name: "day", Repeats: "daily", Hour: 12}}
				x.ResourceGroups = append(slices.Clone(x.ResourceGroups), cluster.ResourceGroup{Name: "d", Nodes: []string{"n4"}, Startup: cluster.OnlineOnHomeNode})
				return Command{SetDefinition: &SetDefinition{Base: s.DefinitionVersion, Definition: &x}}
			},
			do(Command{SetDefinition: &SetDefinition{Base: 2}}),
			do(Command{MoveGroup: &MoveGroup{Group: "a", Node: "n3"}}), start("a", "n3"), says("a", "n3", OutcomeAcquireFailed),
			func(s *State) Command {
				x := *s.Definition
				x.Nodes = x.Nodes[:2]
				x.FallbackTimers = nil
				x.ResourceGroups = slices.Clone(x.ResourceGroups[:3])
				for i := range x.ResourceGroups {
					x.ResourceGroups[i].Nodes = []string{"n1", "n2"}
				}
				return Command{SetDefinition: &SetDefinition{Base: s.DefinitionVersion, Definition: &x}}
			},
			services("", StopOffline, "n3"),
			func(s *State) Command {
				x := *s.Definition
				x.Nodes = x.Nodes[:2]
				x.FallbackTimers = nil
				x.ResourceGroups = slices.Clone(x.ResourceGroups[:3])
				for i := range x.ResourceGroups {
					x.ResourceGroups[i].Nodes = []string{"n1", "n2"}
				}
				return Command{SetDefinition: &SetDefinition{Base: s.DefinitionVersion, Definition: &x}}
			},
			arm("n1", 1), start("a", "n1"), says("a", "n1", OutcomeOnline), do(Command{NewEpoch: &NewEpoch{Epoch: 9}}), do(Command{NewEpoch: &NewEpoch{Epoch: 2, Dead: []string{"n9"}}}),
			do(Command{NewEpoch: &NewEpoch{Epoch: 2, Dead: []string{"n2"}}}), says("b", "n1", OutcomeFoundStopped), do(Command{Proof: &Proof{Node: "n1", Incarnation: 1, Kind: ProofTime, Time: timeProof(armedFact("n1", 1), time.Hour)}}),
			arm("n1", 1), start("b", "n1"),
		),
	}
}
