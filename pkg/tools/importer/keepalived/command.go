package keepalived

import (
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/tools/importer"
	"github.com/holdfast-ha/holdfast/pkg/util/shellwords"
)

// A command is a program and its arguments. The empty command does nothing, and succeeds.
type command []string

const shell = "/bin/sh"

func inShell(line string) command { return command{shell, "-c", line} }

var (
	// shellSyntax leaves out a single &, which is more often part of a URL.
	shellSyntax = regexp.MustCompile("[|;<>`]|&&|\\$[({A-Za-z_]|\\s&$|^(\\[|!|\\(|\\w+=|(exit|cd|source|\\.|if) )")
	bashSyntax  = regexp.MustCompile(`/dev/(tcp|udp)/|\[\[|&>|^source `)
	quotedText  = regexp.MustCompile(`'[^']*'|"[^"]*"`)
	// unfilled matches a placeholder of a template, but not the {{.State}} that docker takes.
	unfilled = regexp.MustCompile(`\{\{ *\w[\w.]* *(\|[^{}]*)?\}\}|<%=.*?%>`)
)

// parseCommand reads the command line of a script, and appends more arguments to it.
func parseCommand(line string, more ...string) (c command, remarks []string, problem string) {
	words, closed := split(line)
	switch {
	case len(words) == 0:
		return nil, nil, "it names no script"
	case !closed:
		return nil, nil, "a quote in the command is not closed"
	case strings.HasPrefix(words[0], "${"):
		return nil, nil, "its path has a parameter that is not defined"
	case shellSyntax.MatchString(quotedText.ReplaceAllString(strings.TrimSpace(line), "''")):
		c = inShell(strings.TrimSpace(line + " " + command(more).quoted()))
		if bashSyntax.MatchString(line) {
			c[0] = "/bin/bash"
		}
		return c, []string{"it has the syntax of a shell, so " + c[0] + " runs it"}, ""
	case !path.IsAbs(words[0]) && strings.Contains(words[0], "/") && !unfilled.MatchString(words[0]):
		return nil, nil, "the path of the script is relative; write an absolute one"
	case path.IsAbs(words[0]):
		words[0] = path.Clean(words[0])
	}
	return append(words, more...), nil, ""
}

// as returns a command that runs this one as a user, and perhaps a group.
func (c command) as(account []string) (command, []string) {
	if len(account) == 0 || account[0] == "root" {
		return c, nil
	}
	// Unlike su and runuser, chroot logs no session for each check, and leaves no parent that pgrep -f would find.
	// Like keepalived, it leaves out the user's other groups.
	prefix := command{"/usr/sbin/chroot", "--userspec=" + strings.Join(account[:min(len(account), 2)], ":"), "--groups=", "/"}
	return slices.Concat(prefix, c), []string{"chroot --userspec runs it as the user " + account[0]}
}

// account returns the user and group that run a node's scripts, unless own names them.
func (n *node) account(own []string) []string {
	if s := n.globals.last("script_user"); s != nil && len(own) == 0 {
		return s.words[1:]
	}
	return own
}

// quoted returns the command as a shell would need it.
func (c command) quoted() string {
	words := make([]string, len(c))
	for i, word := range c {
		words[i] = shellwords.QuoteIfNeeded(word)
	}
	return strings.Join(words, " ")
}

// line returns a line for a shell that does the same as the command.
func (c command) line() string {
	switch {
	case len(c) == 0:
		return "true"
	case len(c) == 3 && c[0] == shell && c[1] == "-c":
		return c[2]
	}
	return "exec " + c.quoted() // or pgrep -f would find the shell
}

// inTurn returns a command that runs all the given ones, whether they fail or not.
func inTurn(commands []command) command {
	if len(commands) == 0 {
		return nil
	}
	line := ""
	for _, c := range commands {
		line += c.quoted() + "; "
	}
	return inShell(line + "exit 0")
}

// together returns a command that starts the given ones in order. As in keepalived, none waits for another's end.
func together(commands []command) command {
	if len(commands) < 2 {
		return slices.Concat(commands...)
	}
	lines := make([]string, len(commands))
	for i, c := range commands {
		lines[i] = c.quoted()
	}
	return inShell(strings.Join(lines, " & ") + "; wait")
}

// forNodes returns one command for all nodes of a group, and whether it has to tell them apart. An assumed node does
// what the first node with a file does.
func (g *group) forNodes(of func(*node) command) (c command, differs bool) {
	usual := of(g.routers[0].instances[0].node)
	line := `case "$HOLDFAST_NODE" in `
	for _, n := range g.nodes {
		own := usual
		if !n.assumed() {
			own = of(n)
		}
		differs = differs || !slices.Equal(own, usual)
		line += n.name + ") " + own.line() + ";; "
	}
	if !differs {
		return usual, false
	}
	return inShell(line + `*) echo "no command for $HOLDFAST_NODE"; exit 1;; esac`), true
}

const differsRemark = "the nodes' files differ here, so the command chooses by the node's name"

// program returns the absolute path and the arguments for the cluster file.
func (t *translation) program(in importer.Object, c command) (string, []string) {
	switch {
	case len(c) == 0:
		return "/bin/true", nil
	case strings.ContainsAny(c[0], " \t") || !path.IsAbs(c[0]) || unfilled.MatchString(c[0]):
		c = append(command{"/usr/bin/env"}, c...) // It searches PATH, as keepalived does.
	}
	args := slices.Clone(c[1:])
	for i, arg := range args {
		if strings.Contains(arg, hidden) {
			args[i] = t.FillIn(in, "secret", "argument %d, which holds a secret; copy it from the source", i+1)
		} else if mark := unfilled.FindString(arg); mark != "" {
			args[i] = t.FillIn(in, "true", "argument %d, which has the placeholder %s in the source", i+1, mark)
		}
	}
	if slices.Contains(args, "") { // A cluster file cannot have an empty argument.
		return t.program(in, inShell(c.quoted()))
	}
	return c[0], args
}
