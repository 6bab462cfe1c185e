package config

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/goccy/go-yaml"
	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/lexer"
	"github.com/goccy/go-yaml/parser"
	"github.com/goccy/go-yaml/token"
)

// Limits on a file. They are checked before the YAML library is called, because its cost is quadratic in some of them
// (keys in one mapping, documents) and its recursion depth grows with the nesting.
const (
	MaxFile    = 1 << 20 // bytes
	maxTokens  = 150_000 // words and marks; the most groups fit, each with an address, a script and a monitor
	maxDepth   = 48
	maxKeys    = 1_500  // of one mapping, or entries of a list in brackets
	maxExpands = 10_000 // values that aliases stand for
)

// kind is the type of a tree node.
type kind int

const (
	nullNode kind = iota
	scalarNode
	mappingNode
	sequenceNode
)

func (k kind) String() string {
	return [...]string{"nothing", "a single value", "a mapping", "a list"}[k]
}

// A node is a value in the file, with its position. Aliases are resolved, so two positions may share one node.
type node struct {
	kind   kind
	at     place
	text   string // of a scalar
	plain  bool   // a scalar without quotes
	boolt  bool   // a plain true or false
	fields []field
	items  []*node
	size   int // values in it, itself included
}

// A field is one key of a mapping.
type field struct {
	key   string
	at    place // of the key
	value *node
}

// read parses a file into a tree. If root is nil, the faults say why. Despite a fault it may return the other top-level
// keys that were readable, so that their faults are reported too; whole reports that nothing is missing.
func read(r *report, data []byte) (root *node, whole bool) {
	text, ok := screen(r, data)
	if !ok {
		return nil, false
	}
	// A syntax error hides everything after it, so remove the top-level key that contains it and parse the rest again.
	whole = true
	for range 8 {
		root, bad := parse(text)
		if bad == nil {
			return root, whole
		}
		r.add(bad.at, "", "%s", bad.text)
		whole = false
		if bad.fatal {
			return nil, false
		}
		rest, ok := without(text, bad.at.line)
		if !ok {
			return nil, false
		}
		text = rest
	}
	return nil, false
}

// screen checks the raw bytes: their size, their encoding, and that they hold a single document.
func screen(r *report, data []byte) (string, bool) {
	if most := sizeLimit(data); len(data) > most {
		r.add(place{}, "", "the file has %d bytes, but at most %d (%d MiB) are allowed", len(data), most, most>>20)
		return "", false
	}
	data = bytes.TrimPrefix(data, []byte("\xef\xbb\xbf"))
	if bytes.HasPrefix(data, []byte("\xff\xfe")) || bytes.HasPrefix(data, []byte("\xfe\xff")) {
		r.add(place{1, 1}, "", "the file is in UTF-16; save it as UTF-8")
		return "", false
	}
	data = bytes.ReplaceAll(bytes.ReplaceAll(data, []byte("\r\n"), []byte("\n")), []byte("\r"), []byte("\n"))
	text := string(data)
	line, offset, marks := 1, 0, 0
	begun, ended := false, false // whether a document has started, and ended
	for l := range strings.SplitSeq(text, "\n") {
		for i, c := range l {
			if strings.ContainsRune(",:[]{}-?&*!|>'\"%@#", c) {
				marks++
			}
			if c == utf8.RuneError || c < 0x20 && c != '\t' || c == 0x7f || c == 0xfeff {
				r.add(place{line, utf8.RuneCountInString(l[:i]) + 1}, "", "the file is not text (byte 0x%02x); save it as UTF-8", l[i])
				return "", false
			}
		}
		marker := l == "---" || strings.HasPrefix(l, "--- ") || strings.HasPrefix(l, "---\t")
		content := strings.TrimSpace(l) != "" && !strings.HasPrefix(strings.TrimSpace(l), "#")
		switch {
		case begun && !ended && strings.TrimRight(l, " \t") == "---" && onlyComments(text[offset+len(l):]):
			return text[:offset], true // templates often end each document with a separator
		case marker && begun || ended && content:
			r.add(place{line, 1}, "", "a second document begins here, but a file may have only one")
			return "", false
		case l == "..." || strings.HasPrefix(l, "... "):
			ended = true
		case content && !strings.HasPrefix(l, "%"):
			begun = true
		}
		// A separator line in a comment counts as a single mark.
		if strings.HasPrefix(strings.TrimSpace(l), "#") {
			marks -= strings.Count(l, "-") + strings.Count(l, "#") - 1
		}
		if marks > maxTokens {
			r.add(place{line, 1}, "", tooMany, maxTokens)
			return "", false
		}
		line, offset = line+1, offset+len(l)+1
	}
	return text, true
}

// onlyComments reports whether a text has nothing but comments and empty lines.
func onlyComments(text string) bool {
	for l := range strings.SplitSeq(text, "\n") {
		if l = strings.TrimSpace(l); l != "" && !strings.HasPrefix(l, "#") {
			return false
		}
	}
	return true
}

const tooMany = "the file is too large; it has more than %d words and signs up to this place"

// A syntaxFault records where and why the text is not YAML that we accept.
type syntaxFault struct {
	at    place
	text  string
	fatal bool // nothing else of the file can be read
}

// parse calls the YAML library, subject to the limits. A panic in the library is reported as a fault in the file.
func parse(text string) (root *node, bad *syntaxFault) {
	defer func() {
		if p := recover(); p != nil {
			root, bad = nil, &syntaxFault{place{1, 1}, fmt.Sprintf("the file cannot be read as YAML (%v)", p), true}
		}
	}()
	tokens := lexer.Tokenize(text)
	if bad := limits(tokens); bad != nil {
		return nil, bad
	}
	f, err := parser.Parse(tokens, 0, parser.AllowDuplicateMapKey())
	if err != nil {
		return nil, explain(err, tokens, text)
	}
	b := builder{anchors: map[string]*node{}}
	for _, d := range f.Docs {
		if d.Body != nil && d.Body.Type() != ast.DirectiveType {
			root = b.node(d.Body, 0)
		}
	}
	if b.bad != nil {
		if bad := mistyped(text, b.bad.at.line); bad != nil && !b.bad.fatal {
			return nil, bad
		}
		return nil, b.bad
	}
	if root == nil {
		root = &node{kind: nullNode, at: place{1, 1}}
	}
	return root, nil
}

// limits rejects input that is slow to parse or deeply nested, and features that no configuration needs.
func limits(tokens token.Tokens) *syntaxFault {
	if len(tokens) > maxTokens {
		return &syntaxFault{spot(tokens[maxTokens]), fmt.Sprintf(tooMany, maxTokens), true}
	}
	type level struct{ column, keys int }
	var levels []level
	var flow []int // entry counts of the open brackets
	empty := 0
	for _, t := range tokens {
		at := spot(t)
		if t.Type == token.SequenceEntryType && t.Next != nil && t.Next.Type == token.SequenceEntryType && spot(t.Next).column <= at.column {
			if empty++; empty > maxKeys {
				return &syntaxFault{at, fmt.Sprintf("there are more than %d empty entries", maxKeys), true}
			}
		}
		switch t.Type {
		case token.TagType:
			return &syntaxFault{at, fmt.Sprintf("the tag %s is not needed; remove it", t.Value), false}
		case token.MappingKeyType:
			return &syntaxFault{at, "a key after a question mark is not supported; write key: value", false}
		case token.SequenceStartType, token.MappingStartType:
			flow = append(flow, 0)
		case token.SequenceEndType, token.MappingEndType:
			flow = flow[:max(0, len(flow)-1)]
		case token.CollectEntryType:
			if n := len(flow) - 1; n >= 0 {
				if flow[n]++; flow[n] > maxKeys {
					return &syntaxFault{at, fmt.Sprintf("there are more than %d entries between one pair of brackets", maxKeys), true}
				}
			}
		}
		if len(flow) > 0 {
			if len(flow)+len(levels) > maxDepth {
				return &syntaxFault{at, fmt.Sprintf("the file is nested more than %d levels deep", maxDepth), true}
			}
			continue
		}
		column := at.column
		isKey := t.Type == token.MappingValueType && t.Prev != nil
		if isKey {
			column = spot(t.Prev).column
		} else if t.Type != token.SequenceEntryType {
			continue
		}
		for len(levels) > 0 && (levels[len(levels)-1].column > column || !isKey && levels[len(levels)-1].column == column && levels[len(levels)-1].keys == 0) {
			levels = levels[:len(levels)-1]
		}
		if len(levels) == 0 || levels[len(levels)-1].column < column || !isKey {
			levels = append(levels, level{column: column})
		}
		if isKey {
			levels[len(levels)-1].keys++
		}
		if top := levels[len(levels)-1]; top.keys > maxKeys {
			return &syntaxFault{at, fmt.Sprintf("one mapping has more than %d keys", maxKeys), true}
		}
		if len(levels) > maxDepth {
			return &syntaxFault{at, fmt.Sprintf("the file is nested more than %d levels deep", maxDepth), true}
		}
	}
	return nil
}

func spot(t *token.Token) place {
	if t == nil || t.Position == nil {
		return place{1, 1}
	}
	return place{max(1, t.Position.Line), max(1, t.Position.Column)}
}

// explain returns the likely cause of a syntax error. It examines the text rather than the library's message, which
// changes between versions.
func explain(err error, tokens token.Tokens, text string) *syntaxFault {
	at, said := place{1, 1}, err.Error()
	if e, ok := errors.AsType[yaml.Error](err); ok {
		at, said = spot(e.GetToken()), e.GetMessage()
	}
	line := strings.Split(text, "\n")[at.line-1]
	rest := []rune(line)[min(at.column-1, utf8.RuneCountInString(line)):]
	indent := line[:len(line)-len(strings.TrimLeft(line, " \t"))]
	open := unclosed(tokens)
	if bad := mistyped(text, at.line); bad != nil {
		return bad
	}
	switch {
	case strings.Contains(indent, "\t"):
		return &syntaxFault{place{at.line, 1 + strings.IndexByte(indent, '\t')}, "a tab cannot indent a line; use spaces", false}
	case len(rest) > 0 && (rest[0] == '"' || rest[0] == '\'') && strings.Count(string(rest), string(rest[0]))%2 == 1:
		return &syntaxFault{at, fmt.Sprintf("the text has no closing %c", rest[0]), false}
	case open != nil && open.Type == token.SequenceStartType:
		return &syntaxFault{spot(open), "the list that begins here has no ]", false}
	case open != nil:
		return &syntaxFault{spot(open), "the mapping that begins here has no }", false}
	}
	said, _, _ = strings.Cut(said, "\n")
	return &syntaxFault{at, "this is not valid YAML; check the indentation, and look for a missing colon, comma, dash or quote (" + said + ")", false}
}

// unclosed returns the last [ or { that is never closed, or nil if there is none.
func unclosed(tokens token.Tokens) *token.Token {
	var open []*token.Token
	for _, t := range tokens {
		switch t.Type {
		case token.SequenceStartType, token.MappingStartType:
			open = append(open, t)
		case token.SequenceEndType, token.MappingEndType:
			if len(open) > 0 {
				open = open[:len(open)-1]
			}
		}
	}
	if len(open) == 0 {
		return nil
	}
	return open[len(open)-1]
}

// without blanks out the top-level key that contains a line, preserving line numbers. It returns false if the text has
// no other top-level key.
func without(text string, line int) (string, bool) {
	lines := strings.Split(text, "\n")
	if line > len(lines) {
		return "", false
	}
	top := func(l string) bool {
		return l != "" && (l[0] >= 'a' && l[0] <= 'z' || l[0] >= 'A' && l[0] <= 'Z' || l[0] == '"' || l[0] == '\'') && strings.Contains(l, ":")
	}
	from, to := line-1, line
	for from > 0 && !top(lines[from]) {
		from--
	}
	for to < len(lines) && !top(lines[to]) {
		to++
	}
	left := false
	for i := range lines {
		if i >= from && i < to {
			lines[i] = ""
		} else if top(lines[i]) {
			left = true
		}
	}
	return strings.Join(lines, "\n"), left
}

// A builder converts the library's tree into ours.
type builder struct {
	anchors map[string]*node
	expands int
	bad     *syntaxFault
}

func (b *builder) fail(at place, format string, args ...any) *node {
	if b.bad == nil {
		b.bad = &syntaxFault{at, fmt.Sprintf(format, args...), false}
	}
	return &node{kind: nullNode, at: at}
}

// node converts one value.
func (b *builder) node(n ast.Node, depth int) *node {
	if b.bad != nil || n == nil {
		return &node{kind: nullNode, at: place{1, 1}}
	}
	at := spot(n.GetToken())
	if depth > 2*maxDepth {
		return b.fail(at, "the file is nested too deep")
	}
	switch n := n.(type) {
	case *ast.NullNode:
		return &node{kind: nullNode, at: at, size: 1}
	case *ast.BoolNode:
		return &node{kind: scalarNode, at: at, text: n.Token.Value, plain: true, boolt: true, size: 1}
	case *ast.IntegerNode:
		return &node{kind: scalarNode, at: at, text: n.Token.Value, plain: true, size: 1}
	case *ast.FloatNode:
		return &node{kind: scalarNode, at: at, text: n.Token.Value, plain: true, size: 1}
	case *ast.InfinityNode:
		return &node{kind: scalarNode, at: at, text: n.Token.Value, plain: true, size: 1}
	case *ast.NanNode:
		return &node{kind: scalarNode, at: at, text: n.Token.Value, plain: true, size: 1}
	case *ast.StringNode:
		quoted := n.Token.Type == token.SingleQuoteType || n.Token.Type == token.DoubleQuoteType
		return &node{kind: scalarNode, at: at, text: n.Value, plain: !quoted, size: 1}
	case *ast.LiteralNode:
		return &node{kind: scalarNode, at: at, text: n.Value.Value, size: 1}
	case *ast.SequenceNode:
		return b.sequence(n, at, depth)
	case *ast.MappingNode:
		return b.mapping(n.Values, at, depth)
	case *ast.MappingValueNode:
		return b.mapping([]*ast.MappingValueNode{n}, at, depth)
	case *ast.AnchorNode:
		v := b.node(n.Value, depth+1)
		b.anchors[n.Name.GetToken().Value] = v
		return v
	case *ast.AliasNode:
		return b.alias(n, at)
	}
	return b.fail(at, "%s is not possible here", strings.ToLower(n.Type().String()))
}

func (b *builder) sequence(n *ast.SequenceNode, at place, depth int) *node {
	out := &node{kind: sequenceNode, at: at, size: 1}
	for _, v := range n.Values {
		item := b.node(v, depth+1)
		out.items = append(out.items, item)
		out.size += item.size
	}
	return out
}

func (b *builder) mapping(values []*ast.MappingValueNode, at place, depth int) *node {
	out := &node{kind: mappingNode, at: at, size: 1}
	if len(values) > 0 && values[0].Key != nil {
		at = spot(values[0].Key.GetToken())
		out.at = at
	}
	var merged []field
	for _, v := range values {
		keyAt := spot(v.Key.GetToken())
		value := b.node(v.Value, depth+1)
		out.size += value.size
		if v.Key.Type() == ast.MergeKeyType {
			merged = append(merged, b.merge(value, keyAt)...)
			continue
		}
		key := v.Key.GetToken().Value
		switch v.Key.(type) {
		case *ast.StringNode, *ast.IntegerNode, *ast.FloatNode, *ast.BoolNode, *ast.NullNode, *ast.InfinityNode, *ast.NanNode:
		default:
			return b.fail(keyAt, "a key must be a plain word")
		}
		out.fields = append(out.fields, field{key: key, at: keyAt, value: value})
	}
	own := map[string]bool{}
	for _, f := range out.fields {
		own[f.key] = true
	}
	for _, f := range merged {
		if !own[f.key] {
			own[f.key] = true
			out.fields = append(out.fields, f)
		}
	}
	return out
}

// merge resolves <<, which copies keys from one or more mappings unless the target defines them itself.
func (b *builder) merge(v *node, at place) []field {
	switch v.kind {
	case mappingNode:
		return v.fields
	case sequenceNode:
		var out []field
		for _, i := range v.items {
			if i.kind != mappingNode {
				b.fail(at, "<< needs mappings")
				return nil
			}
			out = append(out, i.fields...)
		}
		return out
	}
	b.fail(at, "<< needs a mapping, or a list of mappings")
	return nil
}

func (b *builder) alias(n *ast.AliasNode, at place) *node {
	name := n.Value.GetToken().Value
	v, ok := b.anchors[name]
	if !ok {
		return b.fail(at, "the alias *%s has no anchor &%s before it", name, name)
	}
	b.expands += v.size
	if b.expands > maxExpands {
		b.fail(at, "the aliases of this file expand to more than %d values", maxExpands)
		b.bad.fatal = true
		return v
	}
	c := *v
	c.at = at
	return &c
}
