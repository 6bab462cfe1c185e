package cli

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

func TestLinesBreakBetweenWords(t *testing.T) {
	for _, c := range []struct {
		name, line string
		width      int
		want       string
	}{
		{"short", "rg1 ONLINE node1", 40, "rg1 ONLINE node1"},
		{"below the mark", "ERROR: there is no action quary, did you mean query?", 30, "ERROR: there is no action\n       quary, did you mean\n       query?"},
		{"indented", "  a text that stands below something", 24, "  a text that stands\n  below something"},
		{"the last column of a table", "node1    DOWN    its power is off since the morning", 40, "node1    DOWN    its power is off since\n                 the morning"},
		{"the second line of a table", "                    a text that stands below its column", 40, "                    a text that stands\n                    below its column"},
		{"a word that is too long", "the token is holdfast-join-1.0123456789abcdef0123456789abcdef and more", 30,
			"the token is\n  holdfast-join-1.0123456789abcdef0123456789abcdef\n  and more"},
		{"a command to copy", "  clmgr add node node2 ADDRESS=lan:10.90.1.2/24", 30, "  clmgr add node node2 ADDRESS=lan:10.90.1.2/24"},
		{"letters, not bytes", "größer für größer für größer", 20, "größer für größer\n  für größer"},
	} {
		if got := strings.Join(console.BreakLine(c.line, c.width), "\n"); got != c.want {
			t.Errorf("%s:\n%s\nwant:\n%s", c.name, got, c.want)
		}
	}
}

// For any command or error, no line is longer than the terminal, no word is cut, and the output to a pipe is unchanged.
func TestOutputFitsTheTerminal(t *testing.T) {
	call := func(env session.Env, args ...string) (string, string) {
		var out, errs bytes.Buffer
		env.Stdout, env.Stderr, env.LogDir = &out, &errs, t.TempDir()
		vars := map[string]string{"TERM": "xterm", "NO_COLOR": "1", "HOLDFAST_SOCKET": "/nonexistent/s"}
		env.Getenv = func(n string) string { return vars[n] }
		Main(t.Context(), env, args)
		return out.String(), errs.String()
	}
	for _, line := range []string{"", "help", "help add", "help add node", "help query cluster", "help confirm quorum_lost", "help status", "help checks", "quary cluster",
		"query clster", "add cluster NODE=x", "verify cluster", "move rg1", "-Q", "lock", "apply -f /nonexistent"} {
		args := strings.Fields(line)
		pipeOut, pipeErr := call(session.Env{Name: "clmgr"}, args...)
		for _, columns := range []int{60, 80, 160} {
			out, errs := call(session.Env{Name: "clmgr", Terminal: true, Width: columns, Columns: columns}, args...)
			for _, pair := range [][2]string{{out, pipeOut}, {errs, pipeErr}} {
				text, _, _ := strings.Cut(pair[0], "To find the cause, run: ") // a terminal gets extra advice
				if a, b := strings.Fields(text), strings.Fields(pair[1]); fmt.Sprint(a) != fmt.Sprint(b) {
					t.Errorf("clmgr %s at %d columns has other words than in a pipe:\n%s\n%s", line, columns, pair[0], pair[1])
				}
				for l := range strings.Lines(pair[0]) {
					l = strings.TrimSuffix(l, "\n")
					if utf8.RuneCountInString(l) >= columns && len(strings.Fields(l)) > 1 && !console.IsCommand(l) {
						t.Errorf("clmgr %s at %d columns: %d letters in %q", line, columns, utf8.RuneCountInString(l), l)
					}
				}
			}
		}
	}
}

func TestReportsAreWrappedOnce(t *testing.T) {
	r := api.VerifyReport{Findings: []api.Finding{{Check: "V0001", Severity: api.SeverityError, Saw: "something", Why: strings.Repeat("why it matters ", 20),
		Fix: strings.Repeat("fixing what is wrong ", 20)}}}
	file := session.ReportText(&r, session.Shown{})
	s := &session.Session{Command: &session.Command{}, Out: console.NewScreen(&bytes.Buffer{}, 80, false)}
	got := s.Unfold(file)
	if strings.Count(got, "\n") != 5 || strings.Join(strings.Fields(got), " ") != strings.Join(strings.Fields(file), " ") {
		t.Errorf("%s", got)
	}
	s.Out = &bytes.Buffer{}
	if s.Unfold(file) != file {
		t.Error("a file gets other lines")
	}
}

func TestHintWhenDaemonIsUnreachable(t *testing.T) {
	var errs bytes.Buffer
	status := Main(t.Context(), session.Env{Terminal: true, Stderr: &errs, LogDir: "/var/log/holdfast", Getenv: func(string) string { return "" }},
		[]string{"--socket", "/nonexistent/s", "query", "cluster"})
	if !strings.Contains(errs.String(), "systemctl status holdfast; the log is /var/log/holdfast/log/clstrmgr.debug") || status != exit.Failed {
		t.Errorf("%d %s", status, errs.String())
	}
	if got := session.DaemonHint("aix", "/var/hacmp"); got != "To find the cause, run: lssrc -s holdfast; the log is /var/hacmp/log/clstrmgr.debug" {
		t.Error(got)
	}
}

func TestColoursOnTerminalsOnly(t *testing.T) {
	for _, c := range []struct {
		name    string
		env     session.Env
		vars    map[string]string
		colours bool
	}{
		{"terminal", session.Env{Terminal: true, Width: 80}, map[string]string{"TERM": "xterm"}, true},
		{"pipe", session.Env{}, map[string]string{"TERM": "xterm"}, false},
		{"NO_COLOR", session.Env{Terminal: true, Width: 80}, map[string]string{"TERM": "xterm", "NO_COLOR": "1"}, false},
		{"dumb", session.Env{Terminal: true, Width: 80}, map[string]string{"TERM": "dumb"}, false},
	} {
		var errs bytes.Buffer
		c.env.Stderr, c.env.Getenv = &errs, func(n string) string { return c.vars[n] }
		Main(t.Context(), c.env, []string{"nonsense"})
		if got := strings.HasPrefix(errs.String(), console.Red+"ERROR"+console.Normal+": "); got != c.colours || strings.Contains(errs.String(), "\x1b") != c.colours {
			t.Errorf("%s: %q", c.name, errs.String())
		}
	}
	if got := console.Colours("node2 DOWN, rg1 UNKNOWN, WARNINGS=0 LAST_ERROR=x"); got != "node2 "+console.Red+"DOWN"+console.Normal+", rg1 "+console.Yellow+"UNKNOWN"+console.Normal+", WARNINGS=0 LAST_ERROR=x" {
		t.Errorf("%q", got)
	}
}

// A table is written in pieces, a prompt has no newline, and a line that is updated in place is left alone.
func TestScreenHandlesPartialWrites(t *testing.T) {
	var to bytes.Buffer
	out := console.NewScreen(&to, 40, false)
	errs := console.NewScreen(&to, 40, false)
	errs.Prompts, errs.Before = true, out
	for _, p := range []string{"one two three four ", "five six seven eight", " nine\nten"} {
		fmt.Fprint(out, p)
	}
	fmt.Fprint(errs, "Type yes to continue: ")
	fmt.Fprint(errs, "\r\x1b[K  3s  waiting for a text that is much longer than the terminal")
	if want := "one two three four five six seven eight\n  nine\ntenType yes to continue: \r\x1b[K  3s  waiting for a text that is much longer than the terminal"; to.String() != want {
		t.Errorf("%q", to.String())
	}
}
