package keepalived

import (
	"fmt"
	"regexp"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/tools/importer"
)

// maxDepth is twice the deepest nesting of blocks that keepalived has.
const maxDepth = 10

// A position is a line of a file.
type position struct {
	file string
	line int
}

func (p position) errorf(format string, args ...any) error {
	return fmt.Errorf("%s:%d: %s", p.file, p.line, fmt.Sprintf(format, args...))
}

// A statement is a keyword with its arguments, or an entry of a list, and the block that follows it.
type statement struct {
	position
	words  []string // never empty
	number int      // its place among all statements of the node
	opens  bool     // a block follows
	block  []*statement

	// The reader leaves statements for its own work. It sets remark if that was done, and problem if not.
	remark, problem string

	within   string // the element of which it is a detail; see detailOf
	entry    bool   // of a list; see as
	reported bool
}

func (s *statement) keyword() string { return s.words[0] }

// arg returns an argument, counted from 1, or "" if there is none. The statement may be nil.
func (s *statement) arg(i int) string {
	if s == nil || i >= len(s.words) {
		return ""
	}
	return s.words[i]
}

// entries lists the block's statements, except those of the reader.
func (s *statement) entries() []*statement {
	return slices.DeleteFunc(slices.Clone(s.block), func(c *statement) bool { return c.remark+c.problem != "" })
}

// all lists the block's statements that have one of the keywords.
func (s *statement) all(keywords ...string) []*statement {
	var found []*statement
	for _, c := range s.block {
		if c.remark+c.problem == "" && slices.Contains(keywords, c.keyword()) {
			found = append(found, c)
		}
	}
	return found
}

// last returns the statement that counts if a keyword is repeated, or nil.
func (s *statement) last(keywords ...string) *statement {
	if found := s.all(keywords...); len(found) > 0 {
		return found[len(found)-1]
	}
	return nil
}

// detailOf makes the report show the statement as a detail of a block, and returns it. The statement may be nil.
func (s *statement) detailOf(block *statement) *statement {
	if s != nil {
		s.within = block.keyword() + " " + block.arg(1)
	}
	return s
}

// as marks an entry of a list as reported, and returns it with the list's keyword in front, for the report.
func (s *statement) as(keyword string) *statement {
	s.reported = true
	return &statement{position: s.position, words: []string{keyword, s.keyword()}, block: s.block, entry: true}
}

var keywordShape = regexp.MustCompile(`^[A-Za-z_~][\w-]{0,40}$`)

// element describes the statement for the report. It shows an argument only if that is known to be no secret.
func (s *statement) element() importer.Element {
	e := importer.Element{Kind: s.keyword(), File: s.file, Line: s.line, Within: s.within}
	if !keywordShape.MatchString(e.Kind) {
		e.Kind = "line"
	}
	if s.entry || s.remark+s.problem != "" || slices.Contains(named, e.Kind) {
		e.ID = s.arg(1)
	}
	return e
}

// A parser builds the tree of statements from lines.
type parser struct {
	open  []*statement // the root, and the blocks that are not closed yet
	count int
}

func newParser(file string) *parser {
	return &parser{open: []*statement{{file: file, words: []string{"file"}}}}
}

func (p *parser) current() *statement { return p.open[len(p.open)-1] }

func (p *parser) add(s *statement) *statement {
	p.count++
	s.number = p.count
	p.current().block = append(p.current().block, s)
	return s
}

func (p *parser) line(at position, text string) error {
	for _, piece := range pieces(text) {
		switch {
		case piece == "{" && len(p.open) > maxDepth:
			return at.errorf("blocks are nested more than %d deep", maxDepth)
		case piece == "{":
			p.begin(at)
		case piece == "}" && len(p.open) == 1:
			p.add(&statement{position: at, words: []string{piece}, remark: "this brace closes no block; keepalived ignores it"})
		case piece == "}":
			p.open = p.open[:len(p.open)-1]
		default:
			p.statement(at, piece)
		}
	}
	return nil
}

// begin opens the block of the statement before, which may be on an earlier line.
func (p *parser) begin(at position) {
	block := p.current().block
	if len(block) == 0 || block[len(block)-1].opens || block[len(block)-1].remark != "" {
		block = []*statement{p.add(&statement{position: at, words: []string{"{"}, problem: "this block has no keyword"})}
	}
	s := block[len(block)-1]
	s.opens = true
	p.open = append(p.open, s)
}

var templateLogic = regexp.MustCompile(`^(\{%|<%[^=]|\{\{-? *([#^/]|(if|else|end|range|with)\b))`)

func (p *parser) statement(at position, text string) {
	words, closed := split(text)
	if len(words) == 0 {
		return
	}
	s := p.add(&statement{position: at, words: words})
	switch {
	case templateLogic.MatchString(text):
		s.words, s.problem = words[:1], "this is the logic of a template; import the files that it makes for the nodes"
	case !closed && words[0] != "auth_pass":
		s.words, s.problem = words[:1], "a quote is not closed"
	}
}

// finish returns the root. keepalived tolerates an open block, but the file may have been cut off.
func (p *parser) finish() (*statement, error) {
	if s := p.current(); len(p.open) > 1 {
		return nil, s.errorf("the block of this %s is not closed; add the missing }", s.element().Kind)
	}
	return p.open[0], nil
}
