package cli

import (
	"slices"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/cli/grammar"
)

func TestNewWordsKeepOldAbbreviations(t *testing.T) {
	saved := grammar.Actions
	defer func() { grammar.Actions = saved }()
	table := slices.Clone(saved)
	for i := range table {
		table[i].Operations = slices.Clone(table[i].Operations)
	}
	const now = grammar.NewestRelease
	table = append(table, grammar.Action{Name: "resurrect", Since: now}, grammar.Action{Name: "checkpoint", Since: now},
		grammar.Action{Name: "quartz", Since: now}, grammar.Action{Name: "quarry", Since: now})
	grammar.Actions = buildTable(table, commands{
		"resurrect": {{Class: "resource_group"}, {Class: "resort"}},
		"replace":   {{Class: "rebel", Since: now}},
		"move":      {{Class: "reserve", Since: now}},
		"query":     {{Class: "imagination", Since: now}, {Class: "backlog", Since: now}},
	})

	for word, want := range map[string]string{"res": "resume", "resu": "resume", "resur": "resurrect", "qu": "query",
		"qua": "qualify", "quart": "quartz", "chec": "check", "un": "", "quar": ""} {
		if a, err := grammar.FindAction(word); (err == nil) != (want != "") || err == nil && a.Name != want {
			t.Errorf("the action %q: %v, %v; want %q", word, a, err, want)
		}
	}
	for line, want := range map[[2]string]string{
		{"replace", "r"}: "repository", {"replace", "reb"}: "rebel", {"move", "res"}: "resource_group",
		{"move", "rese"}: "reserve", {"resurrect", "resou"}: "resource_group", {"query", "imag"}: "image",
		{"query", "back"}: "backup", {"query", "backl"}: "backlog",
	} {
		a, err := grammar.FindAction(line[0])
		if err != nil {
			t.Fatal(err)
		}
		target := &grammar.Target{Action: a}
		if err := target.Find(a, line[1]); err != nil || target.Operation.Class != want {
			t.Errorf("%s %s: %+v, %v; want %s", line[0], line[1], target.Operation, err, want)
		}
	}
	// In the short form of move, a group may be named like a class that came later.
	move, _ := grammar.FindAction("move")
	if target, err := move.Target([]string{"backlog", "node2"}); err != nil || target.Name() != "backlog" {
		t.Errorf("move backlog node2: %+v, %v", target, err)
	}
}
