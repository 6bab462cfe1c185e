package shellscript

import (
	"cmp"
	"strings"

	"mvdan.cc/sh/v3/syntax"
)

// maxValue bounds what the expansion of variables makes of a text.
const maxValue = 256

var unescape = strings.NewReplacer("\\\n", "", `\"`, `"`, `\ `, " ", `\$`, "$", `\\`, `\`)

func (r *reader) words(list []*syntax.Word) (out []string) {
	for _, w := range list {
		out = append(out, r.word(w))
	}
	return out
}

// word returns a word without its quotes, and with the values of its variables.
func (r *reader) word(w *syntax.Word) string {
	if w == nil {
		return ""
	}
	return r.parts(w.Parts)
}

func (r *reader) parts(parts []syntax.WordPart) string {
	var b strings.Builder
	for _, part := range parts {
		switch p := part.(type) {
		case *syntax.Lit:
			b.WriteString(unescape.Replace(p.Value))
		case *syntax.SglQuoted:
			b.WriteString(p.Value)
		case *syntax.DblQuoted:
			b.WriteString(r.parts(p.Parts))
		case *syntax.ParamExp:
			b.WriteString(r.variable(p))
		case *syntax.CmdSubst:
			b.WriteString(r.output(p))
		default:
			b.WriteString(unknown)
		}
		if b.Len() > MaxText {
			return unknown
		}
	}
	return b.String()
}

func (r *reader) variable(p *syntax.ParamExp) string {
	if p.Param == nil || p.Excl || p.Length || p.Index != nil || p.Slice != nil || p.Repl != nil {
		return unknown
	}
	name := p.Param.Value
	switch {
	case p.Exp == nil && name == "0":
		return "$0"
	case p.Exp == nil:
		return cmp.Or(r.values[name], unknown)
	case name == "0" && p.Exp.Op == syntax.RemSmallSuffix && r.word(p.Exp.Word) == "/*":
		return beside
	case p.Exp.Op == syntax.DefaultUnset, p.Exp.Op == syntax.DefaultUnsetOrNull, p.Exp.Op == syntax.AssignUnsetOrNull:
		return cmp.Or(r.values[name], r.word(p.Exp.Word))
	}
	return unknown
}

// output knows only that of "dirname $0".
func (r *reader) output(c *syntax.CmdSubst) string {
	if len(c.Stmts) == 1 {
		if call, ok := c.Stmts[0].Cmd.(*syntax.CallExpr); ok && len(call.Args) == 2 && call.Args[0].Lit() == "dirname" && r.word(call.Args[1]) == "$0" {
			return beside
		}
	}
	return unknown
}
