package shellscript

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/platform/host"
	"github.com/holdfast-ha/holdfast/pkg/platform/sandbox"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

const (
	parseLimit = 5 * time.Second
	maxEnds    = 5
)

var (
	// shellLine matches the system's shells that run nothing with -n. zsh does.
	shellLine = regexp.MustCompile(`^#! *(?:/usr/bin/env +|(/bin/|/usr/bin/|/opt/freeware/bin/))(sh|bash|dash|ksh|ksh93|mksh)[ \t\n]`)
	// refusal matches a shell's complaint, as opposed to the warnings of ksh93.
	refusal       = regexp.MustCompile(`(?im)^.*(?:syntax error|unexpected EOF|no closing quote).*$`)
	lineOfRefusal = regexp.MustCompile(`(?:line |: |\[)([0-9]+)(?: ?:|\])`)
	// A shell may never read beyond a line that ends or replaces it. Notes, an archive or another language can follow.
	lastLine = regexp.MustCompile(`(?m)^(?:exit\b|exec +["$/a-zA-Z]|.*\bexec .*\$0).*\n`)
)

// ShellOf returns the shell that a text names in its first line, or "" if it names none that can check it.
func ShellOf(text []byte) string {
	m := shellLine.FindSubmatch(text)
	switch {
	case m == nil:
		return ""
	case len(m[1]) == 0:
		return "/usr/bin/" + string(m[2])
	}
	return string(m[1]) + string(m[2])
}

// SyntaxFault says what a shell refuses in a text, or returns "". It ignores what follows the last line that the shell
// would read.
func SyntaxFault(ctx context.Context, shell string, text []byte) (fault string, err error) {
	fault, err = refused(ctx, shell, text)
	for _, end := range lastLine.FindAllIndex(text, maxEnds) {
		if fault == "" || err != nil {
			break
		}
		var before string
		if before, err = refused(ctx, shell, text[:end[1]]); before == "" {
			fault = ""
		}
	}
	return fault, err
}

// refused asks a shell. It passes on no more than the number of the line, because the shell quotes the text.
func refused(ctx context.Context, shell string, text []byte) (fault string, err error) {
	program, err := filepath.EvalSymlinks(shell)
	if err != nil {
		return "", nil //nolint:nilerr // readiness reports an interpreter that is missing
	}
	args := []string{"-n"}
	if filepath.Base(program) == "bash" { // a script may switch these patterns on, but not while it is only parsed
		args = []string{"-O", "extglob", "-n"}
	}
	ctx, cancel := context.WithTimeout(ctx, parseLimit)
	defer cancel()
	cmd := exec.Command(shell, args...) //nolint:noctx // it only collects the words
	host.DropPriority(cmd)
	p := sandbox.Program{Command: append([]string{cmd.Path}, cmd.Args[1:]...), Environment: []string{"LC_ALL=C"}, Input: text,
		UID: uint32(os.Geteuid())} //nolint:gosec // it is never negative
	if p.UID == 0 && sandbox.HasOtherUsers() { // an application's user may have written the text
		p.UID, p.GID = sandbox.Nobody, sandbox.Nobody
	}
	r, err := sandbox.Run(ctx, p)
	out := []byte(r.Output + r.Errors)
	if err != nil || r.Status == 0 || !refusal.Match(out) {
		return "", err
	}
	var line []byte
	if m := lineOfRefusal.FindSubmatch(refusal.Find(out)); m != nil {
		line = m[1]
	}
	return fmt.Sprintf("has a syntax error%s, which %s -n shows", phrase.If(line != nil, " at line "+string(line)), shell), nil
}
