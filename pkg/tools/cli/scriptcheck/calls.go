package scriptcheck

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/parser"

	"github.com/holdfast-ha/holdfast/pkg/platform/shellscript"
)

// callsIn finds the commands of a file. unread has the lines that were not understood.
func callsIn(path, text string) (calls []shellscript.Call, unread []int) {
	first, _, _ := strings.Cut(text, "\n")
	switch kind := filepath.Ext(path); {
	case kind == ".yml", kind == ".yaml", strings.TrimSpace(first) == "---":
		if file, err := parser.ParseBytes([]byte(text), 0, parser.AllowDuplicateMapKey()); err == nil {
			return callsInPlaybook(file)
		}
		for n := range strings.Count(text, "\n") + 1 {
			unread = append(unread, n+1)
		}
		return nil, unread
	case slices.Contains([]string{".py", ".pl", ".pm", ".rb", ".pp"}, kind), otherLanguage.MatchString(first):
		return callsInStrings(text), nil
	}
	return shellscript.Calls([]byte(expand(text, nil))) // it may be a template
}

var (
	otherLanguage = regexp.MustCompile(`^#!.*(python|perl|ruby)`)
	literal       = regexp.MustCompile(`"([^"]*)"|'([^']*)'|` + "`([^`]*)`" + `|qx\(([^)]*)\)`)
	placeholder   = regexp.MustCompile(`%[sd]|#?\{\w*\}`)
	jinja         = regexp.MustCompile(`\{\{(.*?)\}\}|\{%.*?%\}`)
)

// callsInStrings takes each string of a program for a command line. One that is only a command's name may get more words later.
func callsInStrings(text string) (calls []shellscript.Call) {
	for n, line := range strings.Split(text, "\n") {
		if strings.HasPrefix(strings.TrimSpace(line), "#") {
			continue
		}
		for _, m := range literal.FindAllStringSubmatch(line, -1) {
			found, _ := shellscript.Calls([]byte(placeholder.ReplaceAllLiteralString(strings.Join(m[1:], ""), "${unknown}")))
			for _, c := range found {
				calls = append(calls, shellscript.Call{Line: n + 1, Words: c.Words})
			}
		}
	}
	return calls
}

// expand fills in a template's variables that have a fixed value. Another one may be named after a command.
func expand(text string, values map[string]string) string {
	return jinja.ReplaceAllStringFunc(text, func(whole string) string {
		name := strings.TrimSpace(jinja.FindStringSubmatch(whole)[1])
		command := strings.TrimSuffix(strings.TrimSuffix(strings.TrimSuffix(name, "_path"), "_cmd"), "_bin")
		switch value, known := values[name]; {
		case name == "":
			return ""
		case known && isPowerHAs(value), known && strings.HasPrefix(value, powerHA):
			return value
		case isPowerHAs(command):
			return command
		}
		return "${unknown}"
	})
}

// commandKeys are the keys of a playbook whose values are command lines.
var commandKeys = []string{"shell", "command", "raw", "cmd", "argv", "script", "pipe"}

func callsInPlaybook(file *ast.File) (calls []shellscript.Call, unread []int) {
	var pairs []*ast.MappingValueNode
	for _, doc := range file.Docs {
		if doc.Body == nil {
			continue
		}
		for _, node := range ast.Filter(ast.MappingValueType, doc.Body) {
			if pair, ok := node.(*ast.MappingValueNode); ok {
				pairs = append(pairs, pair)
			}
		}
	}
	values := map[string]string{}
	for _, pair := range pairs {
		values[pair.Key.GetToken().Value], _ = textOf(pair.Value)
	}
	for _, pair := range pairs {
		key := pair.Key.GetToken().Value
		text, line := textOf(pair.Value)
		if !slices.Contains(commandKeys, key[strings.LastIndex(key, ".")+1:]) {
			continue
		}
		found, skipped := shellscript.Calls([]byte(expand(text, values)))
		for _, c := range found {
			calls = append(calls, shellscript.Call{Line: line + c.Line - 1, Words: c.Words})
		}
		for _, n := range skipped {
			unread = append(unread, line+n-1)
		}
	}
	return calls, unread
}

// textOf returns a value as a command line, and the line on which it begins.
func textOf(node ast.Node) (text string, line int) {
	switch n := node.(type) {
	case *ast.StringNode:
		return n.Value, n.GetToken().Position.Line
	case *ast.LiteralNode:
		return n.Value.Value, n.GetToken().Position.Line + 1
	case *ast.SequenceNode:
		for _, item := range n.Values {
			if word, ok := item.(*ast.StringNode); ok {
				text += ` "` + strings.ReplaceAll(word.Value, `"`, `\"`) + `"`
			}
		}
		return text, n.GetToken().Position.Line
	}
	return "", 0
}

// runners run a command that follows somewhere among their words.
var runners = strings.Fields("sudo su ssh rsh dsh eval exec env command nohup time timeout nice sh ksh ksh93 bash xargs clcmd cl_nodecmd cl_rsh cli_on_cluster cli_on_node fix_args")

const maxNesting = 4

// commandsIn returns a command, and those that it runs.
func commandsIn(words []string, depth int) [][]string {
	out := [][]string{words}
	if depth == maxNesting {
		return out
	}
	if first := strings.Fields(words[0]); len(first) > 1 { // a variable with a command and its first words
		return commandsIn(append(first, words[1:]...), depth+1)
	}
	if !slices.Contains(runners, filepath.Base(words[0])) {
		return out
	}
	for i, word := range words[1:] {
		if strings.ContainsAny(word, " \n") && mentionsPowerHA(word) {
			inner, _ := shellscript.Calls([]byte(word))
			for _, c := range inner {
				out = append(out, commandsIn(c.Words, depth+1)...)
			}
			return out
		}
		if isPowerHAs(word) || slices.Contains(runners, filepath.Base(word)) {
			return append(out, commandsIn(words[i+1:], depth+1)...)
		}
	}
	return out
}

func shown(words []string) string {
	return strings.ReplaceAll(strings.Join(words, " "), shellscript.Unknown, "...")
}
