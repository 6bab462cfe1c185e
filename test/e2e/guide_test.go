//go:build linux

package e2e

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

var updateGuides = flag.Bool("update-guides", false, "write what the commands of README.md and docs print into the pages, where it differs")

// A guide is a page that shows commands and their output, as `node1# COMMAND` in a code block. A test runs the
// commands.
type guide struct {
	t     *testing.T
	path  string
	text  string
	typed int // how many commands
	// names replaces names in the output, such as the test's disk with the page's.
	names *strings.Replacer
}

func readGuide(t *testing.T, path string, names ...string) *guide {
	t.Helper()
	b, err := os.ReadFile(filepath.Join("../..", path))
	check(t, err)
	return &guide{t: t, path: path, text: string(b), names: strings.NewReplacer(names...)}
}

var (
	prompted  = regexp.MustCompile(`(?m)^(node\d)# (.*?)(?:\s{2,}# .*)?$`)
	controls  = regexp.MustCompile(`\x1b\[[0-9;?]*[A-Za-z]`)
	longToken = regexp.MustCompile(`(holdfast-join-1\.\S{24})\S+`)
	// Output that differs from run to run.
	changing = []struct {
		what *regexp.Regexp
		as   string
	}{
		{regexp.MustCompile(`[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}`), "UUID"},
		{regexp.MustCompile(`holdfast-join-1\.\S+`), "TOKEN"},
		{regexp.MustCompile(`\d{4}-\d\d-\d\d`), "DAY"},
		{regexp.MustCompile(`\d\d:\d\d:\d\d`), "TIME"},
		{regexp.MustCompile(`\d+(\.\d+)? (ms|s|min)\b`), "PERIOD"},
		{regexp.MustCompile(`[ \t]+`), " "},
	}
)

func unchanging(line string) string {
	for _, c := range changing {
		line = c.what.ReplaceAllString(line, c.as)
	}
	return strings.TrimSpace(line)
}

// prompts returns the page's commands in order, as pairs of node and command.
func (g *guide) prompts() [][2]string {
	var all [][2]string
	for _, m := range prompted.FindAllStringSubmatch(g.text, -1) {
		all = append(all, [2]string{m[1], m[2]})
	}
	return all
}

// printed compares a command's output on a node with the page. A line `...` in the page matches any lines. If the page
// shows no output for a command, only the command's presence is checked.
func (g *guide) printed(node, command, answer, out string) {
	g.t.Helper()
	g.typed++
	begin := -1
	for _, at := range prompted.FindAllStringSubmatchIndex(g.text, -1) {
		if g.text[at[2]:at[3]] == node && g.text[at[4]:at[5]] == command {
			begin = at[1] + 1
		}
	}
	if begin < 0 {
		g.t.Errorf("%s does not have %s# %s", g.path, node, command)
		return
	}
	end := begin
	for end < len(g.text) && !strings.HasPrefix(g.text[end:], "```") && !prompted.MatchString(strings.SplitN(g.text[end:], "\n", 2)[0]) {
		end += strings.Index(g.text[end:], "\n") + 1
	}
	shown := strings.Split(strings.TrimSuffix(g.text[begin:end], "\n"), "\n")
	if begin == end {
		return
	}
	is := screen(g.names.Replace(out), answer)
	if agree(shown, is) {
		return
	}
	if !*updateGuides {
		g.t.Errorf("%s: after %s# %s the page shows\n%s\nand this is printed:\n%s\n(-update-guides writes it into the page)", g.path, node, command,
			strings.Join(shown, "\n"), strings.Join(is, "\n"))
		return
	}
	if last := len(shown) - 1; strings.TrimSpace(shown[last]) == "..." && len(is) > last {
		is = append(is[:last:last], "...") // keep the number of lines that the page shows
	}
	g.text = g.text[:begin] + strings.Join(is, "\n") + "\n" + g.text[end:]
	check(g.t, os.WriteFile(filepath.Join("../..", g.path), []byte(g.text), 0o644)) //nolint:gosec // a page
}

// typeAll types each command of the page on its machine.
func (g *guide) typeAll(all ...*machine) {
	g.t.Helper()
	for _, p := range g.prompts() {
		for _, m := range all {
			if m.name == p[0] {
				g.printed(m.name, p[1], "", m.terminal(p[1], ""))
			}
		}
	}
}

// screen returns the text that remains on a terminal: the last of any overwritten lines, a question with its answer,
// and no long tokens. It omits the warning that the test's machines cannot protect their deadman.
func screen(out, answer string) []string {
	out = controls.ReplaceAllString(strings.ReplaceAll(out, "\r\n", "\n"), "")
	if answer != "" {
		out = strings.TrimPrefix(out, answer+"\n") // the terminal's echo, which comes before the question
	}
	var lines []string
	lab := false
	for line := range strings.SplitSeq(strings.Trim(out, "\n"), "\n") {
		over := strings.Split(strings.TrimRight(line, " \r"), "\r")
		if answer != "" && over[0] != "" && len(over) > 1 {
			lines = append(lines, over[0]+answer)
		}
		line = strings.TrimRight(over[len(over)-1], " ")
		if lab = strings.Contains(line, "out-of-memory killer") || lab && strings.HasPrefix(line, "  "); !lab {
			lines = append(lines, line)
		}
	}
	for i := range lines {
		lines[i] = longToken.ReplaceAllString(lines[i], "$1...")
	}
	return lines
}

func agree(shown, is []string) bool {
	if len(shown) == 0 {
		return len(is) == 0
	}
	if strings.TrimSpace(shown[0]) == "..." {
		for i := range len(is) + 1 {
			if agree(shown[1:], is[i:]) {
				return true
			}
		}
		return false
	}
	return len(is) > 0 && unchanging(shown[0]) == unchanging(is[0]) && agree(shown[1:], is[1:])
}

// terminal runs a command on a terminal of the machine, and answers its question.
func (m *machine) terminal(command, answer string) string {
	m.t.Helper()
	out, err := m.try("sh", "-c", fmt.Sprintf("printf '%%s\\n' '%s' | script -qec 'stty columns 120 rows 40; %s' /dev/null",
		answer, strings.ReplaceAll(command, "'", `'\''`)))
	m.t.Logf("%s# %s\n%s", m.name, command, strings.ReplaceAll(out, "\r", ""))
	if err != nil {
		m.t.Errorf("%s# %s: %v", m.name, command, err)
	}
	return out
}
