// Package scriptcheck lists the lines of scripts and playbooks for PowerHA that would not work here. It runs none of them.
package scriptcheck

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

const maxFile = 1 << 20

// Commands returns clmgr verify script, by its action.
func Commands() map[string][]grammar.Operation {
	return map[string][]grammar.Operation{"verify": {{Class: "script", Aliases: []string{"scripts"}, Usage: "PATH ...",
		Names: grammar.NamesAll, Run: run,
		Doc: "read scripts and playbooks for PowerHA, or directories of them, and list each line that would not work, with its replacement. " +
			"Nothing is run, and no cluster is needed. The exit status is 1 if there is such a line, or a text over 1 MiB, which is not read"}}}
}

// A Finding is one call that would not work, or that could not be checked.
type Finding struct {
	File    string `json:"file"`
	Line    int    `json:"line"`
	Command string `json:"command,omitempty"`
	Advice  string `json:"advice"`
	// Unchecked means that only a run would show whether it works.
	Unchecked bool `json:"unchecked,omitempty"`
}

// A Report is the result for all files.
type Report struct {
	Files    int       `json:"files"`
	Calls    int       `json:"calls"` // that concern PowerHA
	Findings []Finding `json:"findings"`

	skipped bool // a whole file was not checked
}

func run(_ context.Context, s *session.Session, t *grammar.Target) error {
	if len(t.Names) == 0 {
		return exit.Fail(exit.Missing, "%s needs a file or a directory; usage: %s", t.What(), t.Usage())
	}
	r := &Report{Findings: []Finding{}}
	for _, name := range t.Names {
		if err := r.readAll(name); err != nil {
			return exit.Fail(exit.NotFound, "%s: %w", t.What(), err)
		}
	}
	unchecked := len(slices.DeleteFunc(slices.Clone(r.Findings), func(f Finding) bool { return !f.Unchecked }))
	if s.Form == session.FormJSON {
		if err := console.WriteJSON(s.Out, r); err != nil {
			return err
		}
	} else {
		for _, f := range r.Findings {
			fmt.Fprintf(s.Out, "%s\n    %s\n", console.Printable(fmt.Sprintf("%s:%d: %s", f.File, f.Line, f.Command)), console.Printable(f.Advice))
		}
		fmt.Fprintf(s.Out, "%s in %s: %d would not work, %d could not be checked\n", console.Count(r.Calls, "PowerHA command"),
			console.Count(r.Files, "file"), len(r.Findings)-unchecked, unchecked)
	}
	if len(r.Findings) > unchecked || r.skipped {
		return exit.Silently(exit.Failed)
	}
	return nil
}

// readAll reads a file, or those below a directory except the hidden ones.
func (r *Report) readAll(top string) error {
	if info, err := os.Stat(top); err != nil || !info.IsDir() {
		return r.readFile(top, true)
	}
	return filepath.WalkDir(top+string(filepath.Separator), func(path string, e fs.DirEntry, err error) error {
		switch hidden := err == nil && strings.HasPrefix(e.Name(), ".") && filepath.Clean(path) != filepath.Clean(top); {
		case err != nil:
			return err
		case hidden && e.IsDir():
			return fs.SkipDir
		case hidden || slices.Contains([]string{".md", ".rst", ".txt", ".html", ".log", ".out"}, filepath.Ext(path)):
			return nil
		}
		if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() {
			return nil //nolint:nilerr // a link that leads nowhere is no script
		}
		return r.readFile(filepath.Clean(path), false)
	})
}

func (r *Report) readFile(path string, named bool) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }()
	text, err := io.ReadAll(io.LimitReader(f, maxFile+1))
	switch binary := bytes.IndexByte(text, 0) >= 0; {
	case err != nil:
		return err
	case binary && named:
		return fmt.Errorf("%s is a program, or a text in UTF-16; only texts in ASCII or UTF-8 can be read", path)
	case binary:
		return nil
	case len(text) > maxFile:
		r.skipped = true
		r.Findings = append(r.Findings, Finding{File: path, Line: 1, Unchecked: true,
			Advice: "not checked: the file is longer than 1 MiB. Split it, or name only the other files"})
		return nil
	}
	r.Files++
	r.check(path, strings.ReplaceAll(strings.TrimPrefix(string(text), "\ufeff"), "\r\n", "\n"))
	return nil
}

func (r *Report) check(path, text string) {
	calls, unread := callsIn(path, text)
	lines, first := strings.Split(text, "\n"), len(r.Findings)
	for _, c := range calls {
		for _, words := range commandsIn(c.Words, 0) {
			advice, sure, concerned := judge(words)
			if concerned {
				r.Calls++
			}
			if advice != "" {
				r.Findings = append(r.Findings, Finding{path, c.Line, shown(words), advice, !sure})
			}
		}
	}
	for _, n := range unread {
		if line := strings.TrimSpace(lines[min(n, len(lines))-1]); mentionsPowerHA(line) && !strings.HasPrefix(line, "#") {
			r.Findings = append(r.Findings, Finding{path, n, line, "not checked: the syntax of this line is not understood", true})
		}
	}
	slices.SortStableFunc(r.Findings[first:], func(a, b Finding) int { return a.Line - b.Line })
}
