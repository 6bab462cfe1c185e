// Package shellwords splits and joins command lines by the quoting rules of the shell.
package shellwords

import (
	"fmt"
	"path"
	"slices"
	"strings"
)

// Split splits a command line into words as the shell does with plain words, '...', "..." and \x; it knows no
// variables, patterns or operators.
func Split(s string) ([]string, error) {
	var out []string
	var word strings.Builder
	inWord, quote := false, rune(0)
	runes := []rune(s)
	for i := 0; i < len(runes); i++ {
		r := runes[i]
		switch {
		case quote == 0 && (r == ' ' || r == '\t' || r == '\n'):
			if inWord {
				out = append(out, word.String())
				word.Reset()
				inWord = false
			}
		case quote == 0 && (r == '\'' || r == '"'):
			quote, inWord = r, true
		case r == quote:
			quote = 0
		case r == '\\' && quote != '\'':
			if i+1 == len(runes) {
				return nil, fmt.Errorf("%q ends with a backslash", s)
			}
			i++
			word.WriteRune(runes[i])
			inWord = true
		default:
			word.WriteRune(r)
			inWord = true
		}
	}
	if quote != 0 {
		return nil, fmt.Errorf("%q has an opening quote but no closing one", s)
	}
	if inWord {
		out = append(out, word.String())
	}
	return out, nil
}

// Join is the inverse of Split.
func Join(words []string) string {
	var out []string
	for _, w := range words {
		if w == "" || strings.ContainsAny(w, " \t\n'\"\\") {
			w = Quote(w)
		}
		out = append(out, w)
	}
	return strings.Join(out, " ")
}

// IsShell reports whether a program is a shell.
func IsShell(program string) bool {
	return slices.Contains([]string{"sh", "bash", "dash", "ksh", "ksh93"}, path.Base(program))
}
