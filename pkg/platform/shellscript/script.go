// Package shellscript says what a shell script names, without running it. It serves where no run of the script was
// watched: for stop scripts and monitors, and on AIX. It follows only variables with a fixed value.
package shellscript

import (
	"bytes"
	"path/filepath"
	"slices"
	"strings"

	"mvdan.cc/sh/v3/syntax"
)

const (
	// MaxText also bounds the parser's stack, which grows with the nesting of a text.
	MaxText = 64 << 10

	maxNamed   = 200
	maxSkipped = 20 // lines that the parser does not understand
	maxNesting = 3  // of commands for another shell

	// beside stands for the directory of the script, and unknown for a value that only a run would show.
	beside, unknown = "/@script", "$unknown"
)

// A Script is what a text would do if a shell ran it. Pass its paths through At.
type Script struct {
	// Shell is the interpreter, if it is a shell that can parse without running.
	Shell string
	// Runs are the absolute paths that it may run. They leave out what it writes, and what is Optional: used only if it is there.
	Runs, Optional []string
	// Sources are the files that it reads with a dot. Those of OwnSources are read by its own shell.
	Sources, OwnSources []string
	// Writes are the files of its redirections. Makes are the directories that it makes, with "" for one that is not known.
	Writes, Makes []string
	// Commands are the names of what it runs, without their directories.
	Commands []string
	// Users are whom it becomes, and Logins those of them whose profile is read.
	Users, Logins []string
	// WritesAs and RunsAs have the user for each path that a command for another user writes or may run.
	WritesAs, RunsAs map[string]string
	// Partly means that some of the text was not understood.
	Partly bool
}

// At returns a path as the script with this name means it.
func At(script, path string) string {
	if rest, ok := strings.CutPrefix(path, beside); ok {
		path = filepath.Dir(script) + rest
	}
	return filepath.Clean(path)
}

// Uses reports whether the script runs one of these commands.
func (s *Script) Uses(commands ...string) bool {
	return slices.ContainsFunc(commands, func(name string) bool { return slices.Contains(s.Commands, name) })
}

// Read reads a text.
func Read(text []byte) Script {
	s := &Script{Shell: ShellOf(text), Partly: len(text) > MaxText, WritesAs: map[string]string{}, RunsAs: map[string]string{}}
	if line, ok := bytes.CutPrefix(text, []byte("#!")); ok {
		line, _, _ = bytes.Cut(line, []byte("\n"))
		if f := strings.Fields(string(line)); len(f) > 0 && filepath.IsAbs(f[0]) {
			note(&s.Runs, f[0])
		}
	}
	(&reader{Script: s, values: map[string]string{}}).read(text[:min(len(text), MaxText)])
	written := func(path string) bool { return slices.Contains(s.Writes, path) }
	s.Runs = slices.DeleteFunc(s.Runs, func(path string) bool { return slices.Contains(s.Optional, path) || written(path) })
	s.Optional, s.Sources, s.OwnSources = slices.DeleteFunc(s.Optional, written), slices.DeleteFunc(s.Sources, written), slices.DeleteFunc(s.OwnSources, written)
	return *s
}

func note(list *[]string, word string) {
	if len(*list) < maxNamed && !slices.Contains(*list, word) {
		*list = append(*list, strings.Clone(word))
	}
}

// A reader reads the text of one shell.
type reader struct {
	*Script
	values map[string]string
	depth  int    // 0 for the script's own shell
	user   string // of another shell, if it is another
}

// read goes on behind a line that the parser refuses, because it does not know all of the Korn shell's syntax.
func (r *reader) read(text []byte) {
	for range maxSkipped {
		refused, whole := parseSome(text, func(s *syntax.Stmt) { syntax.Walk(s, r.visit) })
		if whole {
			return
		}
		r.Partly = true
		_, rest, more := bytes.Cut(refused, []byte("\n"))
		if text = rest; !more {
			return
		}
	}
}

func (r *reader) visit(node syntax.Node) bool {
	switch n := node.(type) {
	case *syntax.Assign:
		if n.Name != nil && n.Value != nil {
			value := r.word(n.Value)
			if r.values[n.Name.Value] = value; len(value) > maxValue || len(r.values) > maxNamed {
				delete(r.values, n.Name.Value)
			}
			r.named(value)
		}
	case *syntax.Stmt:
		r.statement(n)
	case *syntax.IfClause:
		if len(n.Cond) == 1 && !n.Cond[0].Negated {
			r.tested(n.Cond[0])
		}
	case *syntax.BinaryCmd:
		if n.Op == syntax.AndStmt {
			r.tested(n.X)
		}
	}
	return true
}

// named notes a word that may be a program: a wrapper such as nohup runs its arguments too.
func (r *reader) named(word string) {
	if path, ok := pathIn(word); ok {
		if note(&r.Runs, path); r.user != "" && len(r.RunsAs) < maxNamed {
			r.RunsAs[path] = r.user
		}
	}
}

func pathIn(word string) (string, bool) {
	if !strings.HasPrefix(word, beside) { // At cleans those, which may go on with ".."
		word = filepath.Clean(word)
	}
	return word, filepath.IsAbs(word) && !strings.ContainsAny(word, "$*?\n")
}

// tested notes a file for whose presence a statement asks.
func (r *reader) tested(s *syntax.Stmt) {
	var words []string
	switch c := s.Cmd.(type) {
	case *syntax.CallExpr:
		if words = r.words(c.Args); len(words) < 3 || words[0] != "[" && words[0] != "test" {
			return
		}
		words = words[1:]
	case *syntax.TestClause:
		if u, ok := c.X.(*syntax.UnaryTest); ok {
			if w, ok := u.X.(*syntax.Word); ok {
				words = []string{u.Op.String(), r.word(w)}
			}
		}
	}
	if len(words) >= 2 && slices.Contains([]string{"-d", "-e", "-f", "-r", "-x"}, words[0]) {
		if path, ok := pathIn(words[1]); ok {
			note(&r.Optional, path)
		}
	}
}

func (r *reader) statement(s *syntax.Stmt) {
	var input string
	for _, x := range s.Redirs {
		switch x.Op {
		case syntax.RdrOut, syntax.AppOut, syntax.RdrClob, syntax.RdrAll, syntax.AppAll:
			if path := r.word(x.Word); filepath.IsAbs(path) && !strings.Contains(filepath.Dir(path), "$") {
				if note(&r.Writes, filepath.Clean(path)); r.user != "" && len(r.WritesAs) < maxNamed {
					r.WritesAs[filepath.Clean(path)] = r.user
				}
			}
		case syntax.Hdoc, syntax.DashHdoc:
			input = r.word(x.Hdoc)
		}
	}
	if call, ok := s.Cmd.(*syntax.CallExpr); ok && len(call.Args) > 0 {
		r.command(r.words(call.Args), input)
	}
}
