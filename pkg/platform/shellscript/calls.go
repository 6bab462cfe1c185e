package shellscript

import (
	"bytes"

	"mvdan.cc/sh/v3/syntax"
)

// Unknown stands in a word for a value that only a run would show.
const Unknown = unknown

// maxSkippedLines bounds the work on a text that is no shell script.
const maxSkippedLines = 2000

// A Call is one simple command, with the line on which it begins.
type Call struct {
	Line  int
	Words []string
	// Always means that it stands in no function, branch or loop.
	Always bool
}

// Calls lists the commands of a text, also those in functions and substitutions. skipped has the lines that the parser
// refuses; it goes on behind each.
func Calls(text []byte) (calls []Call, skipped []int) {
	r, before := &reader{Script: &Script{}, values: map[string]string{}}, 0
	var guarded syntax.Pos // where the last function, branch or loop ends
	visit := func(node syntax.Node) bool {
		switch n := node.(type) {
		case *syntax.IfClause, *syntax.CaseClause, *syntax.FuncDecl, *syntax.WhileClause, *syntax.ForClause, *syntax.BinaryCmd:
			if n.End().After(guarded) {
				guarded = n.End()
			}
		case *syntax.Assign:
			if n.Name != nil && n.Value != nil {
				r.values[n.Name.Value] = r.word(n.Value)
			}
		case *syntax.CallExpr:
			if len(n.Args) > 0 {
				c := Call{Line: before + int(n.Args[0].Pos().Line()), Always: !guarded.After(n.Pos())} //nolint:gosec // the text is short
				for _, w := range n.Args {
					c.Words = append(c.Words, r.word(w))
				}
				calls = append(calls, c)
			}
		}
		return true
	}
	skipped = statements(text, func(s *syntax.Stmt, linesBefore int) {
		before, guarded = linesBefore, syntax.Pos{}
		syntax.Walk(s, visit)
	})
	return calls, skipped
}

const separators = " \t\n;&"

// parseSome passes statements to f until the parser refuses one, and returns the text from there on.
func parseSome(text []byte, f func(*syntax.Stmt)) (rest []byte, whole bool) {
	var understood uint
	for s, err := range syntax.NewParser(syntax.Variant(syntax.LangBash)).StmtsSeq(bytes.NewReader(text)) {
		if err != nil {
			return bytes.TrimLeft(text[min(understood, uint(len(text))):], separators), false
		}
		understood = s.End().Offset()
		f(s)
	}
	return nil, true
}

// statements passes each statement to f, with the number of lines before the place where its own line numbers begin. It
// returns the lines that the parser refuses.
func statements(text []byte, f func(s *syntax.Stmt, linesBefore int)) (skipped []int) {
	for before := 0; len(text) > 0; {
		rest := bytes.TrimLeft(text, separators)
		if len(skipped) < maxSkippedLines {
			var whole bool
			if rest, whole = parseSome(text, func(s *syntax.Stmt) { f(s, before) }); whole {
				break
			}
		}
		before += bytes.Count(text[:len(text)-len(rest)], []byte("\n")) + 1
		skipped = append(skipped, before)
		_, text, _ = bytes.Cut(rest, []byte("\n"))
	}
	return skipped
}
