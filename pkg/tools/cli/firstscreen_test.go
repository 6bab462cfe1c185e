package cli

import (
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/model/attribute"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// The examples on the first screen, in the help for a class and in clmgr.md work as shown.
func TestExamplesWork(t *testing.T) {
	d := &cluster.Definition{Name: "c1", Nodes: []cluster.Node{
		{Name: "node1", Addresses: map[string]string{"lan": "10.1.1.1/24"}}, {Name: "node2", Addresses: map[string]string{"lan": "10.1.1.2/24"}}}}
	d.Defaults()
	seen := map[string]bool{}
	for _, line := range grammar.Examples {
		cmd, tg := typed(t, line)
		s := &session.Session{Command: cmd}
		grammar.FileSpelling(s, tg)
		seen[tg.Class.Name] = true
		do := tg.Class.Add
		if tg.Action.Name == "modify" {
			do = tg.Class.Modify
		}
		if err := do(d, tg.Name(), s.Set); err != nil {
			t.Errorf("%s: %v", line, err)
		}
	}
	if err := d.Validate(); err != nil {
		t.Errorf("together they are no good definition: %v", err)
	}
	for _, c := range attribute.Classes() {
		if !seen[c.Name] {
			t.Errorf("there is no example for %s", c.Name)
		}
	}
	commands := 0
	for _, g := range grammar.Everyday {
		for _, c := range g.Commands {
			commands++
			if c[0] != "check" { // it comes from a file of its own
				typed(t, c[0])
			}
		}
	}
	if commands != 10 {
		t.Errorf("%d commands on the first screen", commands)
	}
}

func typed(t *testing.T, line string) (*session.Command, *grammar.Target) {
	t.Helper()
	words, err := cluster.SplitCommand(line)
	if err != nil {
		t.Fatal(err)
	}
	cmd, err := session.Parse(words)
	if err != nil {
		t.Fatalf("%s: %v", line, err)
	}
	a, err := grammar.FindAction(cmd.Words[0])
	if err != nil {
		t.Fatalf("%s: %v", line, err)
	}
	tg, err := a.Target(cmd.Words[1:])
	if err != nil {
		t.Fatalf("%s: %v", line, err)
	}
	return cmd, tg
}

func TestHelpForClasses(t *testing.T) {
	l := newLab(t)
	for line, want := range map[string]string{
		"help rg": "resource_group (", "help RESOURCE_GROUP": "NODES=node[,node]", "help application_c": "Example: clmgr add application_controller db",
		"help snapshot": "clmgr manage snapshot", "help classes": "service_ip (", "help actions": "verify (ve, ver)", "help options": "--no-wait",
		"help rg fallback": "FALLBACK=", "help ac start_script": "STARTSCRIPT=", "": "clmgr help classes",
	} {
		if got := l.run(strings.Fields(line)...); got.status != 0 || !strings.Contains(got.out, want) {
			t.Errorf("clmgr %s: %d %s%s", line, got.status, got.out, got.errors)
		}
	}
	if got := l.run("help", "resorce_group"); got.status != exit.NotFound || !strings.Contains(got.errors, `did you mean "resource_group"`) {
		t.Errorf("%+v", got)
	}
}
