package footprint

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/host"
	"github.com/holdfast-ha/holdfast/pkg/internal/phrase"
	"github.com/holdfast-ha/holdfast/pkg/internal/safepath"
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

func shellOf(lines []byte) string {
	m := shellLine.FindSubmatch(lines)
	switch {
	case m == nil:
		return ""
	case len(m[1]) == 0:
		return "/usr/bin/" + string(m[2])
	}
	return string(m[1]) + string(m[2])
}

// A parse is one text, by its digest, as one shell reads it.
type parse struct{ shell, digest string }

type verdict struct {
	fault string
	used  time.Time
}

// SyntaxErrors finds the files that their shell refuses, among scripts and what they read or call. It starts a shell only
// for a text that is new.
func (l *Look) SyntaxErrors(ctx context.Context, scripts []string) (found []Difference) {
	l.walkScripts(scripts, func(path, shell string, c *content) {
		if shell == "" || slices.ContainsFunc(found, func(d Difference) bool { return d.Subject == path }) {
			return
		}
		if fault := l.syntax(ctx, path, parse{shell, c.whole}); fault != "" {
			found = append(found, Difference{Subject: path, Fault: fault, Weight: Likely})
		}
	})
	return found
}

func (l *Look) syntax(ctx context.Context, path string, p parse) (fault string) {
	l.m.mu.Lock()
	v := l.m.parsed[p]
	if v != nil {
		v.used, fault = l.now, v.fault
	}
	if l.m.mu.Unlock(); v != nil {
		return fault
	}
	f, err := safepath.Open(l.m.Root+l.at(path).real, os.O_RDONLY)
	if err != nil {
		return ""
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, maxText))
	if err != nil || l.digest(text) != p.digest { // somebody is writing it
		return ""
	}
	fault, err = syntaxFault(ctx, p.shell, text)
	if err != nil { // the next look tries again
		return ""
	}
	l.m.mu.Lock()
	defer l.m.mu.Unlock()
	if l.m.parsed == nil {
		l.m.parsed = map[parse]*verdict{}
	}
	l.m.parsed[p] = &verdict{fault, l.now}
	return fault
}

// syntaxFault ignores what a shell refuses beyond the last line that it would read.
func syntaxFault(ctx context.Context, shell string, text []byte) (fault string, err error) {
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
	cmd := exec.CommandContext(ctx, shell, args...)
	cmd.Stdin, cmd.Dir, cmd.Env, cmd.WaitDelay = bytes.NewReader(text), "/", []string{"LC_ALL=C"}, time.Second
	host.DropPriority(cmd)
	out, err := cmd.CombinedOutput()
	if exit, ok := errors.AsType[*exec.ExitError](err); !ok || ctx.Err() != nil {
		return "", err
	} else if !exit.Exited() || !refusal.Match(out) {
		return "", nil
	}
	var line []byte
	if m := lineOfRefusal.FindSubmatch(refusal.Find(out)); m != nil {
		line = m[1]
	}
	return fmt.Sprintf("has a syntax error%s, which %s -n shows", phrase.If(line != nil, " at line "+string(line)), shell), nil
}
