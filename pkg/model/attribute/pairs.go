package attribute

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// pairs binds a map, written name:value,name:value. Values that hide returns true for are shown as ***.
func pairs[T any](a Attribute, at func(*T) *map[string]string, hide func(key string) bool) field[T] {
	a.Kind, a.isMap, a.syntax = KindPairs, true, &pairList
	return field[T]{a, func(_ *cluster.Definition, o *T) string {
		var out []string
		for _, k := range slices.Sorted(maps.Keys(*at(o))) {
			v := quoteValue((*at(o))[k])
			if hide(k) {
				v = cluster.Hidden
			}
			out = append(out, k+":"+v)
		}
		return strings.Join(out, ",")
	}, func(_ *cluster.Definition, o *T, v string) error {
		if v == "" {
			*at(o) = nil
			return nil
		}
		m := map[string]string{}
		for _, p := range splitPairs(v) {
			k, x, ok := strings.Cut(p.text, ":")
			if !ok || k == "" || x == "" && !p.quoted {
				return fmt.Errorf(`%q is not of the form name:value; put a value with a comma or a blank in quotes, which the shell must pass on: 'name:"a,b"'`, p.text)
			}
			if _, twice := m[k]; twice {
				return fmt.Errorf("%s is given twice", k)
			}
			if x == cluster.Hidden && !p.quoted {
				var err error
				if x, err = stored(*at(o), k); err != nil {
					return err
				}
			}
			m[k] = x
		}
		*at(o) = m
		return nil
	}}
}

func notSecret(string) bool { return false }

// stored returns the value behind a *** printed by a query, so that query output can be used as input.
func stored(values map[string]string, name string) (string, error) {
	value, ok := values[name]
	if !ok {
		return "", fmt.Errorf("%s stands for the stored value of %s, but there is none; give the value itself", cluster.Hidden, name)
	}
	return value, nil
}

const separators = ", \t\n"

// quoteValue writes a value so that splitPairs reads it back.
func quoteValue(v string) string {
	if v == "" || v == cluster.Hidden || v[0] == '"' || v[0] == '\'' || strings.ContainsAny(v, separators) {
		return `"` + strings.ReplaceAll(v, `"`, `""`) + `"`
	}
	return v
}

// A pair is one name:value without its quotes.
type pair struct {
	text   string
	quoted bool
}

// splitPairs splits at commas and blanks. Quotes count only around a whole value or a whole pair, so that a password
// may contain them; inside quotes, the quote itself is written twice. A backslash is an ordinary character.
//
// Fence agents drop double quotes around a value but keep single ones, so 'abc' may be meant as it stands. Single quotes
// therefore count only in a list that needs them for a comma or a blank.
func splitPairs(s string) []pair {
	list := splitQuoted(s, `"'`)
	plain := splitQuoted(s, `"`)
	if len(plain) == len(list) {
		return plain
	}
	return list
}

// quotedPairs splits a list into pairs, each written as a query shows it.
func quotedPairs(s string) ([]string, error) {
	var out []string
	for _, p := range splitPairs(s) {
		if k, v, ok := strings.Cut(p.text, ":"); ok && (p.quoted || v != "" && v != cluster.Hidden) {
			p.text = k + ":" + quoteValue(v)
		}
		out = append(out, p.text)
	}
	return out, nil
}

func splitQuoted(s, quotes string) []pair {
	var out []pair
	for s = strings.TrimLeft(s, separators); s != ""; s = strings.TrimLeft(s, separators) {
		end := strings.IndexAny(s+",", separators)
		name := s[:strings.Index(s[:end], ":")+1] // with its colon
		if text, rest, ok := cutQuoted(s, quotes); ok {
			out, s = append(out, pair{text, true}), rest
		} else if value, rest, ok := cutQuoted(s[len(name):], quotes); ok {
			out, s = append(out, pair{name + value, true}), rest
		} else {
			out, s = append(out, pair{s[:end], false}), s[end:]
		}
	}
	return out
}

// cutQuoted reads a quoted text from the start of s. ok is false unless a separator or the end follows it.
func cutQuoted(s, quotes string) (text, rest string, ok bool) {
	if s == "" || !strings.Contains(quotes, s[:1]) {
		return "", "", false
	}
	quote := s[:1]
	for rest = s[1:]; ; rest = rest[1:] {
		var part string
		if part, rest, ok = strings.Cut(rest, quote); !ok {
			return "", "", false
		}
		if text += part; !strings.HasPrefix(rest, quote) {
			return text, rest, rest == "" || strings.Contains(separators, rest[:1])
		}
		text += quote
	}
}

// InQuotes reports whether a list of pairs that is being typed ends inside quotes.
func InQuotes(typed string) bool {
	for _, quote := range []string{`"`, `'`} {
		// The comma survives only if the quote that is added closes one that was open.
		if list := splitQuoted(typed+","+quote, `"'`); list[len(list)-1].quoted {
			return true
		}
	}
	return false
}
