package health

import (
	"regexp"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// One fault of many groups gives sentences that differ only in names. They are compared here in order to be shown once.
// Nothing else depends on that.

var aName = regexp.MustCompile(`[\w-]+(\.\d[\w.]*)?`)

// pattern returns a text without the names of the nodes, and of a group and its resources. The group may be nil.
func pattern(st *api.Status, g *api.Group, text string) string {
	return aName.ReplaceAllStringFunc(text, func(word string) string {
		switch {
		case g != nil && word == g.Name:
			return "GROUP"
		case g != nil && slices.ContainsFunc(g.Resources, func(r api.Resource) bool { return r.Name == word || r.Address == word }):
			return "RESOURCE"
		case st.Node(word) != nil:
			return "NODE"
		}
		return word
	})
}

// Pattern returns what a sentence has in common with those that say the same of other groups, and the first group that
// it names. A sentence that names none is its own pattern.
func Pattern(st *api.Status, sentence string) (common, group string) {
	for _, word := range aName.FindAllString(sentence, -1) {
		if g := st.Group(word); g != nil {
			return pattern(st, g, sentence), word
		}
	}
	return sentence, ""
}

// fewAlike is how many sentences of one pattern are still easier to read than a summary.
const fewAlike = 2

// Condense replaces the sentences that say the same of many groups with the first of them, which then names the others.
func Condense(st *api.Status, sentences []string) []string {
	patterns, groups := make([]string, len(sentences)), map[string][]string{}
	for i, s := range sentences {
		var group string
		patterns[i], group = Pattern(st, s)
		groups[patterns[i]] = union(groups[patterns[i]], group)
	}
	var out []string
	for i, s := range sentences {
		switch all := groups[patterns[i]]; {
		case len(all) <= fewAlike:
			out = append(out, s)
		case slices.Index(patterns, patterns[i]) == i:
			out = append(out, s+"; likewise "+Some(all[1:]))
		}
	}
	return out
}

// sharesCause reports whether a reason quotes the longest part of another.
func sharesCause(reason, quoted string) bool {
	longest := ""
	for clause := range strings.SplitSeq(quoted, "; ") {
		if _, rest, ok := strings.Cut(clause, ": "); ok {
			clause = rest
		}
		if len(clause) > len(longest) {
			longest = clause
		}
	}
	return longest != "" && strings.Contains(reason, longest)
}

// withoutEchoes shortens a reason that says the same of several things: "a: x; b: x" becomes "a and b: x".
func withoutEchoes(reason string) string {
	var texts []string
	subjects := map[string][]string{}
	for _, clause := range clauses(reason) {
		subject, text, ok := strings.Cut(clause, ": ")
		if !ok || strings.Contains(subject, `"`) {
			subject, text = "", clause
		}
		texts, subjects[text] = union(texts, text), union(subjects[text], subject)
	}
	for i, text := range texts {
		if named := join(slices.DeleteFunc(subjects[text], func(s string) bool { return s == "" })); named != "" {
			texts[i] = named + ": " + text
		}
	}
	return strings.Join(texts, "; ")
}

var quoteOrSemicolon = regexp.MustCompile(`"(?:[^"\\]|\\.)*"?|; `)

// clauses splits a reason at its semicolons. A quote stays whole, because only its marks hide it from viewers.
func clauses(reason string) (list []string) {
	from := 0
	for _, at := range quoteOrSemicolon.FindAllStringIndex(reason, -1) {
		if reason[at[0]] == ';' {
			list, from = append(list, reason[from:at[0]]), at[1]
		}
	}
	return append(list, reason[from:])
}

// longCause matches a cause in brackets, which may have others in it.
var longCause = regexp.MustCompile(`\((?:[^()]|\([^()]*\)){60,}\)`)

// Once returns a line without the long causes that earlier lines have given.
func Once(earlier, line string) string {
	return longCause.ReplaceAllStringFunc(line, func(reason string) string {
		for clause := range strings.SplitSeq(reason[1:len(reason)-1], "; ") {
			parts := strings.Split(clause, ": ")
			for i, part := range parts { // the others only say on the way to what it happened
				if (i == len(parts)-1 || strings.ContainsAny(part, `/"`)) && !strings.Contains(earlier, part) {
					return reason
				}
			}
		}
		return "(as above)"
	})
}
