package keepalived

import (
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/importer"
)

// A reporter records the outcomes of statements. It reports a line once, although several nodes may read it.
type reporter struct {
	*importer.Builder
	seen map[importer.Finding]bool
	// group is the resource group that cannot do without the statements, or "".
	group string
}

// of returns a reporter for the statements of a group.
func (r reporter) of(group string) reporter {
	r.group = group
	return r
}

// fresh marks a statement as reported, and tells whether its finding is new. The statement may be nil.
func (r reporter) fresh(s *statement, into importer.Object, text string) (importer.Element, bool) {
	if s == nil {
		return importer.Element{}, false
	}
	s.reported = true
	f := importer.Finding{Element: s.element(), Into: into, Text: text}
	seen := r.seen[f]
	r.seen[f] = true
	return f.Element, !seen
}

// outcome records a statement as translated, or as changed if there are remarks.
func (r reporter) outcome(s *statement, into importer.Object, remarks ...string) {
	text := strings.Join(remarks, "; ")
	switch e, fresh := r.fresh(s, into, text); {
	case fresh && text == "":
		r.Translated(e, into)
	case fresh:
		r.Changed(e, into, "%s", text)
	}
}

// dropped records why a statement, with its block, leaves no trace in the file.
func (r reporter) dropped(s *statement, why string) {
	r.outcome(s, importer.Object{}, why)
	r.readerProblems(s)
}

func (r reporter) refuse(s *statement, format string, args ...any) {
	why := fmt.Sprintf(format, args...)
	if e, fresh := r.fresh(s, importer.Object{}, why); fresh {
		r.Refused(e, "%s", why)
	}
	if r.group != "" {
		r.LeaveOut(importer.Group(r.group), "%s is refused", s.element())
	}
}

// readerProblems reports what could not be read in a block whose statements do not matter otherwise.
func (r reporter) readerProblems(s *statement) {
	if s == nil {
		return
	}
	for _, c := range s.block {
		if c.problem != "" && c.keyword() == "include" {
			r.refuse(c, "%s", c.problem)
		}
		// A missing brace can put a whole instance into another block.
		if c.keyword() == "vrrp_instance" || c.keyword() == "virtual_server" {
			r.refuse(c, "it is inside the block of line %d; look for a missing }", s.line)
		}
		r.readerProblems(c)
	}
}

// rest reports the statements of a block that no rule has used.
func (r reporter) rest(s *statement, verdicts []verdict) {
	used := map[string]bool{}
	for _, c := range s.block {
		used[c.keyword()] = used[c.keyword()] || c.reported
	}
	for _, c := range s.block {
		switch {
		case c.problem != "":
			r.refuse(c, "%s", c.problem)
		case c.remark != "":
			r.dropped(c, c.remark)
		case verdicts != nil && crowded(c):
			r.refuse(c, "keepalived ignores what follows this keyword's value; write each keyword on a line of its own")
		case c.reported:
		case used[c.keyword()] && !c.opens:
			r.dropped(c, noEffect+"a later line has the same keyword")
		default:
			r.judge(c, verdicts)
		}
	}
}

// maxSpellChecks is the number of findings after which no misspellings are looked for, because that is slow.
const maxSpellChecks = 5000

func (r reporter) judge(s *statement, verdicts []verdict) {
	known := slices.Clone(ruled)
	for _, v := range verdicts {
		switch {
		case !slices.Contains(v.keywords, s.keyword()):
			known = append(known, v.keywords...)
			continue
		case s.opens && len(s.block) == 0:
			r.dropped(s, noEffect+"it is empty")
		case v.refused:
			r.refuse(s, "%s", v.text)
		default:
			r.dropped(s, v.text)
		}
		return
	}
	if !s.opens && elsewhere(s.keyword()) {
		r.dropped(s, noEffect+"keepalived ignores this keyword in this block")
		return
	}
	if placeholderAt(s.keyword()) > 0 {
		r.refuse(s, "this is the placeholder of a template; import the files that it makes for the nodes")
		return
	}
	if !s.opens && len(r.seen) < maxSpellChecks {
		if meant := misspelt(s.keyword(), known); meant != "" {
			r.dropped(s, noEffect+"keepalived ignores this misspelling of "+meant)
			return
		}
	}
	r.refuse(s, "this keyword is unknown here. If keepalived -t says so too, remove the line")
}

// crowded reports whether a keyword that takes a value is followed by another keyword, or by a block.
func crowded(s *statement) bool {
	if slices.Contains(blocks, s.keyword()) || slices.Contains(lists, s.keyword()) || !s.reported && !elsewhere(s.keyword()) {
		return false
	}
	takesWords := strings.HasPrefix(s.keyword(), "notify") || slices.Contains([]string{"script", "process", "auth_pass"}, s.keyword())
	return s.opens || !takesWords && len(s.words) > 2 && slices.ContainsFunc(s.words[2:], elsewhere)
}

// elsewhere reports whether a keyword belongs to some block.
func elsewhere(keyword string) bool {
	return slices.Contains(ruled, keyword) || slices.ContainsFunc(slices.Concat(globalVerdicts, instanceVerdicts),
		func(v verdict) bool { return slices.Contains(v.keywords, keyword) })
}

// misspelt returns the keyword that word misses by a slip, or "".
func misspelt(word string, known []string) string {
	if !keywordShape.MatchString(word) || slices.Contains(known, word) {
		return ""
	}
	if lower := strings.ToLower(word); slices.Contains(known, lower) {
		return lower
	}
	if near := cluster.Nearest(word, known); len(word) > 5 && len(near) >= len(word)-1 && len(near) <= len(word)+1 {
		return near
	}
	return ""
}
