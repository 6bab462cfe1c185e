package cli

import (
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/holdfast-ha/holdfast/pkg/model/attribute"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/clutils"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// On an 80-column terminal no line is too long and no word is broken: apart from line breaks, the text matches that of
// a very wide terminal.
func TestNoWordIsBrokenAt80Columns(t *testing.T) {
	l := newLab(t)
	// All help, queries, and common mistakes.
	lines := []string{"", "help", "help actions", "help classes", "help options", "help status", "help checks", "help checks V1102", "query cluster", "query rg rg1", "explain rg1",
		"view report", "view log", "check", "check -v", "query clusterr", "mvoe rg rg1", "move rg rg1", "move rg rg9 NODE=node1", "move rg rg1 node1 node2", "offline node node1 MANAGE=stop",
		"start cluster -o never", "add cluster", "add node x", "add rg web ADDRESS=10.1.1.9 START=/ha/s", "modify rg rg1 FALLBACCK=NFB", "discover cluster", "query site", "lpm start node node1",
		"simulate", "apply", "apply -f /nonexistent", "confirm quorum_lost", "test cluster LIMIT=5", "test deadman RESET=yes", "add user bob PASSWORD=secret", "--nosuch", "-M x",
		"join cluster TOKEN=a TOKEN_FILE=b", "release lock x", "rotate ca WITHOUT=node3"}
	for i := range grammar.Actions {
		a := &grammar.Actions[i]
		lines = append(lines, "help "+a.Name)
		if a.Bare != nil {
			continue
		}
		for _, c := range a.ClassNames() {
			lines = append(lines, "help "+a.Name+" "+c)
		}
	}
	for _, c := range attribute.Classes() {
		lines = append(lines, "help "+c.Name)
	}
	show := func(tool string, columns int, words []string) string {
		got := l.call(t.Context(), session.Env{Name: tool, Columns: columns, Width: columns, Terminal: true, Stdin: strings.NewReader("no\n")}, words...)
		return got.out + got.errors
	}
	compare := func(tool string, words []string) {
		t.Helper()
		narrow, wide := show(tool, 80, words), show(tool, 1_000_000, words)
		if !slices.Equal(strings.Fields(narrow), strings.Fields(wide)) {
			t.Errorf("%s %s: a word is broken:\n%s", tool, strings.Join(words, " "), narrow)
		}
		for line := range strings.SplitSeq(narrow, "\n") {
			if utf8.RuneCountInString(line) > 80 && !console.IsCommand(line) && len(strings.Fields(line)) > 1 {
				t.Errorf("%s %s: longer than 80 columns: %q", tool, strings.Join(words, " "), line)
			}
		}
	}
	for _, line := range lines {
		compare("clmgr", strings.Fields(line))
	}
	for _, x := range clutils.Tools {
		compare(x.Name(), []string{"-h"})
	}
}
