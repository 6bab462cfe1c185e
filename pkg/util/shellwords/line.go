package shellwords

import (
	"slices"
	"strings"
)

// computed marks the places in a word that the shell would expand. No argument can hold this character.
const computed = "\x00"

const digits = "0123456789"

var (
	// keywords may come before the name of a command.
	keywords = strings.Fields("! { } if then elif else fi while until do done time")
	builtins = strings.Fields(`: . [ [[ break cd command continue echo eval exec exit export false for kill local printf read
		return set shift source test trap true type ulimit umask unset wait`)
)

// A token is a word without its quotes, or an operator.
type token struct {
	text     string
	operator bool
}

// A simpleCommand is a program's name and arguments, as part of a line.
type simpleCommand struct {
	words []string
	node  string // the pattern of the enclosing case "$HOLDFAST_NODE", if any
}

// simpleCommands finds the commands in a line of a shell. It knows lists, pipes, conditions, loops and substitutions, but
// does not check their grammar.
func simpleCommands(line string) []simpleCommand {
	var found []simpleCommand
	var words []string
	var node string
	var byNode, inPattern, redirected bool
	tokens, substitutions := tokenize(line)
	for _, t := range append(tokens, token{";", true}) {
		switch {
		case t.text == "esac" && len(words) == 0:
			node, byNode, inPattern = "", false, false
		case inPattern:
			if inPattern = t != (token{")", true}); byNode && !t.operator {
				node = t.text
			}
		case t.operator && (t.text == "<" || t.text == ">"):
			redirected = true
		case t.operator:
			if len(words) > 0 {
				found = append(found, simpleCommand{words, strings.ReplaceAll(node, computed+"*", "")})
			}
			words, redirected, inPattern = nil, false, t.text == ";;"
		case redirected:
			redirected = false
		case len(words) == 0 && (slices.Contains(keywords, t.text) || isAssignment(t.text)):
		case len(words) == 2 && words[0] == "case":
			words, byNode, inPattern = nil, words[1] == computed+"$HOLDFAST_NODE", true
		default:
			words = append(words, t.text)
		}
	}
	for _, inner := range substitutions {
		found = append(found, simpleCommands(inner)...)
	}
	return found
}

// tokenize splits a line of a shell, and returns the lines inside $( ) and backquotes separately.
func tokenize(line string) (tokens []token, substitutions []string) {
	var word strings.Builder
	var inWord bool
	var quote byte
	endWord := func() {
		if inWord {
			tokens = append(tokens, token{text: word.String()})
		}
		word.Reset()
		inWord = false
	}
	add := func(text string) {
		word.WriteString(text)
		inWord = true
	}
	for i := 0; i < len(line); i++ {
		switch c, rest := line[i], line[i:]; {
		case quote != 0 && c == quote:
			quote = 0
		case quote == '\'':
			add(rest[:1])
		case c == '\\' && len(rest) > 1:
			add(rest[1:2])
			i++
		case c == '`' || strings.HasPrefix(rest, "$("):
			inner, length := substitution(rest)
			if !strings.HasPrefix(rest, "$((") { // which is arithmetic
				substitutions = append(substitutions, inner)
			}
			add(computed)
			i += length - 1
		case c == '$', quote == 0 && (c == '*' || c == '?' || c == '~'):
			add(computed + rest[:1])
		case quote != 0:
			add(rest[:1])
		case c == '\'' || c == '"':
			quote, inWord = c, true
		case c == ' ' || c == '\t':
			endWord()
		case c == '#' && !inWord:
			comment, _, _ := strings.Cut(rest, "\n")
			i += len(comment) - 1
		case c == '<' || c == '>':
			if strings.Trim(word.String(), digits) == "" { // the number of a descriptor
				inWord = false
			}
			endWord()
			tokens = append(tokens, token{rest[:1], true})
			if strings.HasPrefix(rest[1:], "&") {
				i++
			}
		case strings.HasPrefix(rest, ";;"):
			endWord()
			tokens = append(tokens, token{";;", true})
			i++
		case strings.HasPrefix(rest, "&>"):
			endWord()
		case strings.Contains(";&|()\n", rest[:1]):
			endWord()
			tokens = append(tokens, token{rest[:1], true})
		default:
			add(rest[:1])
		}
	}
	endWord()
	return tokens, substitutions
}

// substitution returns the line inside the $( ) or backquotes with which text begins, and the length of the whole.
func substitution(text string) (inner string, length int) {
	if text[0] == '`' {
		inner, _, _ = strings.Cut(text[1:], "`")
		return inner, len(inner) + 2
	}
	open := 0
	for i := range len(text) {
		if text[i] == '(' {
			open++
		} else if text[i] == ')' {
			if open--; open == 0 {
				return text[2:i], i + 1
			}
		}
	}
	return "", len(text)
}

// isAssignment reports whether a word has the form NAME=value.
func isAssignment(word string) bool {
	name, _, found := strings.Cut(word, "=")
	return found && name != "" && strings.Trim(strings.ToLower(name), "abcdefghijklmnopqrstuvwxyz_"+digits) == ""
}
