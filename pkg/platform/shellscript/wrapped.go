package shellscript

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"mvdan.cc/sh/v3/syntax"

	"github.com/holdfast-ha/holdfast/pkg/util/shellwords"
)

// A Program is a file that a command runs through a wrapper, such as env or a shell.
type Program struct {
	Name string // an absolute path, or a name to look up in PATH
	// Read means that an interpreter reads the file, so it need not be executable.
	Read bool
	// Node is the only node that runs it, if the command chooses by $HOLDFAST_NODE.
	Node string
}

// maxDepth bounds wrappers around wrappers.
const maxDepth = 16

var (
	builtins = strings.Fields(`: . [ break cd command continue echo eval exec exit export false kill printf read return set shift
		source test trap true type ulimit umask unset wait`)
	interpreters = []string{"python", "perl", "ruby"}
	// prefixes lists the programs that run the rest of their arguments, each with its options that take a value.
	prefixes = map[string][]string{"env": {"-u", "-C"}, "nice": {"-n"}, "nohup": nil, "setsid": nil, "sudo": {"-g"},
		"timeout": {"-s", "-k"}, "exec": {"-a"}, "chroot": nil}
)

// Wrapped lists the programs that a command runs with its own rights, apart from its first word. It finds those that the
// command names. It cannot find a name that the shell computes, or what the programs run in turn.
func Wrapped(command []string) []Program { return wrapped(command, maxDepth) }

func wrapped(command []string, depth int) []Program {
	if len(command) == 0 || depth == 0 {
		return nil
	}
	if line, ok := lineForShell(command); ok {
		var found []Program
		statements([]byte(line[:min(len(line), MaxText)]), func(s *syntax.Stmt, _ int) { found = append(found, programsIn(s, "", depth-1)...) })
		return found
	}
	if file := fileToRead(command); file != "" {
		return []Program{{Name: file, Read: true}}
	}
	if rest, otherUser := afterPrefix(command); !otherUser {
		return withWrapped(rest, depth-1)
	}
	return nil
}

// programsIn finds the programs in a part of a shell's line. node is the only node that runs that part, or "".
func programsIn(part syntax.Node, node string, depth int) (found []Program) {
	r := &reader{}
	syntax.Walk(part, func(n syntax.Node) bool {
		switch n := n.(type) {
		case *syntax.CallExpr:
			for _, p := range withWrapped(r.words(n.Args), depth) {
				p.Node = cmp.Or(p.Node, node)
				found = append(found, p)
			}
		case *syntax.CaseClause:
			if byNode := (&reader{values: map[string]string{"HOLDFAST_NODE": "node"}}).word(n.Word) != r.word(n.Word); !byNode || node != "" {
				break
			}
			for _, item := range n.Items {
				for _, pattern := range r.words(item.Patterns) {
					if strings.ContainsAny(pattern, "$*?[") {
						pattern = ""
					}
					for _, s := range item.Stmts {
						found = append(found, programsIn(s, pattern, depth-1)...)
					}
				}
			}
			return false
		}
		return depth > 0
	})
	return found
}

// withWrapped is like wrapped, but includes the first word if it names a file.
func withWrapped(command []string, depth int) []Program {
	var found []Program
	if len(command) > 0 && namesFile(command[0]) && !slices.Contains(builtins, command[0]) {
		found = []Program{{Name: command[0]}}
	}
	return append(found, wrapped(command, depth)...)
}

func namesFile(word string) bool {
	return word != "" && !strings.ContainsAny(word, "$*?~") && !strings.HasPrefix(word, beside) && (path.IsAbs(word) || !strings.Contains(word, "/"))
}

// Subject returns the program that people would say a command runs: killall, and not the env before it. For a line of
// a shell, that is the shell.
func Subject(command []string) string {
	for range maxDepth {
		rest, _ := afterPrefix(command)
		if len(rest) == 0 {
			break
		}
		command = rest
	}
	if file := fileToRead(command); file != "" {
		return file
	}
	return command[0]
}

// lineForShell returns the line that a command gives to a shell with -c.
func lineForShell(command []string) (line string, ok bool) {
	if !shellwords.IsShell(command[0]) {
		return "", false
	}
	options, operand := firstOperand(command)
	return operand, strings.Contains(options, "c")
}

// fileToRead returns the absolute path of the script that a command gives to an interpreter, or "".
func fileToRead(command []string) string {
	options, operand := firstOperand(command)
	switch name := command[0]; {
	case !path.IsAbs(operand) || !namesFile(operand):
	case name == "." || name == "source", shellwords.IsShell(name) && !strings.Contains(options, "c"),
		slices.Contains(interpreters, strings.TrimRight(path.Base(name), "0123456789.")) && !strings.ContainsAny(options, "cem"):
		return operand
	}
	return ""
}

// firstOperand returns the letters of an interpreter's options, and the argument that follows them.
func firstOperand(command []string) (options, operand string) {
	for i := 1; i < len(command); i++ {
		switch arg := command[i]; {
		case strings.HasPrefix(arg, "--"):
		case strings.HasPrefix(arg, "-"):
			if options += arg[1:]; strings.HasSuffix(arg, "o") { // as in -eo pipefail
				i++
			}
		default:
			return options, arg
		}
	}
	return options, ""
}

// afterPrefix returns the command that a program such as env runs, if any, and whether it runs as another user.
func afterPrefix(command []string) (rest []string, otherUser bool) {
	name := path.Base(command[0])
	withValue, known := prefixes[name]
	for i := 1; known && i < len(command); i++ {
		switch arg := command[i]; {
		case name == "sudo" && arg == "-u" && i+1 < len(command):
			i++
			otherUser = !isRoot(command[i])
		case strings.HasPrefix(arg, "--userspec="), strings.HasPrefix(arg, "--user="):
			_, user, _ := strings.Cut(arg, "=")
			otherUser = !isRoot(user)
		case slices.Contains(withValue, arg):
			i++
		case strings.HasPrefix(arg, "-"), isAssignment(arg):
		case name == "chroot" && arg != "/": // the program is not the file that its path names here
			return nil, false
		case name == "chroot", name == "timeout": // the directory or the duration comes first
			return command[i+1:], otherUser
		default:
			return command[i:], otherUser
		}
	}
	return nil, false
}

func isRoot(account string) bool {
	user, _, _ := strings.Cut(account, ":")
	return user == "root" || user == "0" || user == ""
}

// isAssignment reports whether a word has the form NAME=value.
func isAssignment(word string) bool {
	name, _, found := strings.Cut(word, "=")
	return found && syntax.ValidName(name)
}
