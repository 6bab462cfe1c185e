package config

import (
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// oddSpace reports whether r looks like a space or is invisible, but counts as a letter in YAML. Such characters come
// from text copied from web pages.
func oddSpace(r rune) bool {
	return r > unicode.MaxASCII && unicode.IsSpace(r) || r == 0x200b || r == 0x2060
}

// unquoted matches a value that starts with a character reserved by YAML, such as */5, @daily or *.tmp. An alias
// differs in having a name after its star.
var unquoted = regexp.MustCompile("(?:: +|^ *- +|[\\[,] *)((?:[@`%]|\\*(?:[^\\w]|$))[^#]*)")

// mistyped looks for the cause of a syntax error in the reported line and the previous one, because the library may
// notice the error late.
func mistyped(text string, line int) *syntaxFault {
	lines := strings.Split(text, "\n")
	for n := min(line, len(lines)); n >= max(line-1, 1); n-- {
		l := withoutQuotes(lines[n-1])
		column := func(i int) place { return place{n, 1 + utf8.RuneCountInString(lines[n-1][:i])} }
		if i := strings.IndexFunc(l, oddSpace); i >= 0 && (strings.Trim(l[:i], " -") == "" || strings.HasSuffix(l[:i], ":")) {
			r, _ := utf8.DecodeRuneInString(l[i:])
			return &syntaxFault{column(i), fmt.Sprintf("this is a no-break space or a similar one (%U); type a plain space instead", r), false}
		}
		if m := unquoted.FindStringSubmatchIndex(l); m != nil {
			value := lines[n-1][m[2]:m[3]]
			if end := strings.IndexAny(value, ",]}"); end > 0 && strings.ContainsAny(l[:m[2]], "[{") {
				value = value[:end]
			}
			return &syntaxFault{column(m[2]), fmt.Sprintf("a value that begins with %c needs quotes: write %q", value[0], clip(strings.TrimSpace(value))), false}
		}
	}
	return nil
}

var quotedOrComment = regexp.MustCompile(`"[^"]*"|'[^']*'|(?:^| )#.*`)

// withoutQuotes blanks out quoted text and comments, preserving byte offsets.
func withoutQuotes(line string) string {
	return quotedOrComment.ReplaceAllStringFunc(line, func(s string) string {
		if s[0] == '"' || s[0] == '\'' {
			return strings.Repeat("x", len(s))
		}
		return strings.Repeat("#", len(s))
	})
}

// These keys accept one of a few case-insensitive keywords, like the corresponding attributes in clmgr.
var (
	inCapitals     = strings.Fields("distribution fallback fallover startup")
	inSmallLetters = strings.Fields("action_plan changes check compress deadman_mode failure_action guard mode " +
		"node_priority_policy on_release_failure profile recovery_method repeats run_on severity startup_mode tls")
	withFixedTypes = []reflect.Type{reflect.TypeFor[cluster.Method](), reflect.TypeFor[cluster.ApplicationMonitor]()}
)

// spellingOf returns a function that normalises the spelling of a key's value, or nil if the value is kept as written.
func spellingOf(object reflect.Type, key string) func(string) string {
	switch {
	case object.PkgPath() != withFixedTypes[0].PkgPath() && object != reflect.TypeFor[cluster.Backup]():
	case slices.Contains(inCapitals, key), key == "check" && object == reflect.TypeFor[cluster.Waiver]():
		return strings.ToUpper
	case slices.Contains(inSmallLetters, key), key == "type" && slices.Contains(withFixedTypes, object):
		return strings.ToLower
	}
	return nil
}
