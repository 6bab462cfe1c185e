package cli

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/model/attribute"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/manual"
)

// Scripts written for a release keep working. testdata/released.txt lists what they may use: words and their
// abbreviations, attributes with their values, options, exit statuses, and the keys of -o json/1. A new word that takes an
// abbreviation away needs an alias for it. A line leaves only with an upgrade step in the changelog.

var recordRelease = flag.Bool("record-release", false, "add the words of this version to testdata/released.txt")

// offers lists clmgr's current input and output vocabulary, one item per line.
func offers() []string {
	var out []string
	say := func(format string, args ...any) { out = append(out, fmt.Sprintf(format, args...)) }
	beginnings := func(words []string) []string {
		seen := map[string]bool{}
		for _, w := range words {
			for n := 1; n <= len(w); n++ {
				seen[w[:n]] = true
			}
		}
		return slices.Sorted(maps.Keys(seen))
	}
	var actions []string
	for i := range grammar.Actions {
		a := &grammar.Actions[i]
		actions = append(append(actions, a.Name), a.Aliases...)
		var classes []string
		for _, o := range a.Operations {
			classes = append(append(classes, o.Class), o.Aliases...)
			for _, x := range slices.Concat(o.Attrs, o.Options) {
				say("argument %s %s %s", a.Name, o.Class, x.Name)
			}
		}
		for _, c := range attribute.Classes() {
			classes = append(append(classes, c.Name), c.Aliases...)
		}
		for _, w := range beginnings(classes) {
			t := &grammar.Target{Action: a}
			if a.Bare == nil && t.Find(a, w) == nil {
				class := t.Operation.Class
				if class == "" {
					class = t.Class.Name
				}
				say("class %s %s = %s", a.Name, w, class)
			}
		}
	}
	for _, w := range beginnings(actions) {
		if a, err := grammar.FindAction(w); err == nil {
			say("action %s = %s", w, a.Name)
		}
	}
	for _, c := range attribute.Classes() {
		for _, a := range c.Attributes {
			say("attribute %s %s", c.Name, a.Name)
			for _, v := range a.Aliases {
				say("attribute %s %s = %s", c.Name, v, a.Name)
			}
			for _, v := range a.Values {
				say("value %s %s %s", c.Name, a.Name, v)
			}
		}
	}
	for _, o := range grammar.OptionHelp {
		for name := range strings.SplitSeq(o[0], ", ") {
			say("option %s", name)
		}
	}
	for _, m := range exit.Meanings {
		say("status %d", m.Status)
	}
	for _, part := range strings.Split(manual.OutputReference(), "\n### ")[1:] {
		name, rows, _ := strings.Cut(part, "\n")
		for row := range strings.Lines(rows) {
			if cells := strings.Split(strings.TrimSpace(row), " | "); len(cells) == 2 && cells[0] != "| key" {
				say("json/1 %s %s %s", name, strings.TrimPrefix(cells[0], "| "), strings.TrimSuffix(cells[1], " |"))
			}
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

func TestReleasedScriptsKeepWorking(t *testing.T) {
	file := filepath.Join("testdata", "released.txt")
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if *recordRelease {
		all := slices.Concat(strings.Split(strings.TrimSuffix(string(text), "\n"), "\n"), offers())
		slices.Sort(all)
		if err := os.WriteFile(file, []byte(strings.Join(slices.Compact(all), "\n")+"\n"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	now := map[string]bool{}
	for _, o := range offers() {
		now[o] = true
		if attr, ok := strings.CutPrefix(o, "attribute resource_group "); ok { // the short form takes the group's attributes too
			now["argument add resource_group "+attr] = true
		}
		// A key that is always present also satisfies a reader that expects it to be optional.
		if key, optional := strings.CutPrefix(o, "json/1 "); optional {
			if words := strings.Fields(key); len(words) > 2 && words[2] != "?" {
				words = slices.Insert(words, 2, "?")
				now["json/1 "+strings.Join(words, " ")] = true
			}
		}
	}
	lines := strings.Split(strings.TrimSpace(string(text)), "\n")
	if len(lines) < 2000 {
		t.Fatalf("only %d lines", len(lines))
	}
	for _, line := range lines {
		if !now[line] {
			t.Errorf("a script that uses this does not work any more: %s", line)
		}
	}
}
