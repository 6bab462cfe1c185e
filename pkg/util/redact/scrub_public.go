package redact

import (
	"regexp"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// ForAdministrators follows the first thing that a Screen hides in a message.
const ForAdministrators = " (shown only to administrators)"

// A Screen makes messages fit for others than administrators. A message puts all that is not Holdfast's own words
// between double quotes, as %q does: a program's output, an argument, a parameter. The Screen hides all of that, whatever
// it looks like. It also hides the paths of URLs, and the definition's private values where a message fails to quote them.
// The zero value knows no such values.
type Screen struct {
	values []string // longest first
	// Asked is the request that the messages answer. They may quote it.
	Asked string
}

// Distinct returns the values that can be searched for in messages. It leaves out plain words and ports, such as start or
// 5432, which nobody can tell from a message's own.
func Distinct(values []string) []string {
	return slices.DeleteFunc(slices.Clone(values), func(v string) bool { return len(v) < leastSecret || plain.MatchString(v) })
}

// NewScreen returns a Screen that also looks for the Distinct ones of these values.
func NewScreen(values []string) Screen {
	values = Distinct(values)
	slices.SortStableFunc(values, func(a, b string) int { return len(b) - len(a) })
	return Screen{values: values}
}

var (
	plain = regexp.MustCompile(`^(?:[a-z_-]+|[A-Z_]+|\d{5})$`)
	// webAddress has the scheme, the login, the host and the path of a URL as its groups.
	webAddress = regexp.MustCompile(`(?i)(https?://)([^\s/]*@)?([^\s/?]*)([/?]\S*[^\s.,:;)])?`)
)

// mark stands for something hidden while a message is being worked on.
const mark = "\x00"

// Message returns a message as others than administrators may see it.
func (s Screen) Message(text string) string {
	if !strings.Contains(text, " ") && !strings.Contains(text, `"`) && !strings.Contains(text, "://") { // a name or a state
		return text
	}
	// The end of a shortened message may have lost its opening quote.
	if head, _, cut := strings.Cut(text, phrase.Gap); cut {
		text = head + " " + mark
	}
	text = withoutUnquoted(s.withoutQuotes(text))
	if strings.Contains(text, "://") {
		text = webAddress.ReplaceAllStringFunc(text, func(url string) string {
			m := webAddress.FindStringSubmatch(url)
			if m[2] == "" && (m[4] == "" || m[4] == "/"+Masked) {
				return url
			}
			return m[1] + m[3] + "/" + mark
		})
	}
	for _, value := range s.values {
		text = strings.ReplaceAll(text, value, mark)
	}
	return strings.ReplaceAll(strings.Replace(text, mark, Masked+ForAdministrators, 1), mark, Masked)
}

func (s Screen) withoutQuotes(text string) string {
	var out strings.Builder
	for {
		open := strings.IndexByte(text, '"')
		if open < 0 {
			return out.String() + text
		}
		end := endOfQuote(text, open)
		switch {
		case open > 0 && !strings.ContainsRune(" =:([{,'", rune(text[open-1])),
			end < 0 && (open+1 == len(text) || strings.ContainsRune(" ;,.)", rune(text[open+1]))):
			return out.String() + mark // the mark closes a quote, so nobody can tell where that began
		case end < 0:
			return out.String() + text[:open] + mark
		case text[open+1:end] == Masked, strings.Contains(s.Asked, text[open+1:end]):
			out.WriteString(text[:end+1])
		default:
			out.WriteString(text[:open] + mark)
		}
		text = text[end+1:]
	}
}

// endOfQuote returns the index of the quote that closes the one at open, or -1.
func endOfQuote(text string, open int) int {
	for i := open + 1; i < len(text); i++ {
		switch text[i] {
		case '\\':
			i++
		case '"':
			return i
		}
	}
	return -1
}

// JSON applies Message to each string in the output of json.Marshal, except for a definition's text.
func (s Screen) JSON(doc []byte) []byte {
	return mapStrings(doc, func(key []byte) bool { return string(key) != "yaml" }, s.Message)
}
