package footprint

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/check/drift"
	"github.com/holdfast-ha/holdfast/pkg/check/drift/assistant"
	"github.com/holdfast-ha/holdfast/pkg/check/drift/assistant/shipped"
	"github.com/holdfast-ha/holdfast/pkg/platform/shellscript"
	"github.com/holdfast-ha/holdfast/pkg/platform/users"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// consult runs the assistant that the definition names, or else the shipped ones for an application's programs.
func consult(ctx context.Context, l *Look, q drift.Consultation) (reports []drift.Report) {
	a, order := &q.Application, assistant.Order{Question: q.Question, MountPoints: q.MountPoints, Addresses: q.Addresses, Clients: q.Clients}
	switch {
	case l.m.Assistants == nil:
		return nil
	case q.Command != nil:
		return []drift.Report{l.assist(ctx, drift.Report{Assistant: q.Command[0], User: q.User}, assistant.Job{Command: q.Command, Environment: q.Environment}, nil)}
	case q.Question == drift.Data:
		if q.Like == nil || q.Like.User == "" || shipped.For(q.Like.Program, q.Question) == "" {
			return nil
		}
		order.Server.Program, order.Config, order.Options = q.Like.Program, q.Like.Config, q.Like.Options
		return []drift.Report{l.assist(ctx, *q.Like, assistant.Job{Shipped: q.Like.Assistant, Order: order}, nil)}
	}
	r := &a.Running
	if len(r.Runners) == 0 {
		*r = l.m.Processes.Inspect(a.PIDs)
	}
	order.PIDs, order.Open, order.MoreOpen, order.Deleted = a.PIDs, slices.Concat(r.Written, r.Reading), r.MoreOpen, r.Deleted
	order.CommandLine = a.CommandLine
	for _, server := range r.Runners { // each runs as the very process whose program it asks, so no user gains a right
		name := shipped.For(server.Program, q.Question)
		if name == "" || slices.ContainsFunc(reports, func(x drift.Report) bool { return x.Assistant == name }) {
			continue
		}
		if order.Server, order.Files = server, l.candidates(a); q.Like != nil && q.Like.Assistant == name {
			order.Config = q.Like.Config
		}
		if shipped.HidesOptions(name) {
			order.Mentioned = l.mentionedOptions(a)
		}
		report := drift.Report{Assistant: name, Program: server.Program}
		if server.UID != 0 {
			report.User = l.m.Directory.Name(server.UID, false)
		}
		if a.Unit && l.m.Root == "" && executor.CheckOwners(server.Program) != nil { // it would escape the unit's sandbox
			report.Unknown = server.Program + " can be changed by others than root"
			reports = append(reports, report)
			continue
		}
		reports = append(reports, l.assist(ctx, report, assistant.Job{Shipped: name, Order: order}, &server))
	}
	for _, program := range r.Apart {
		name := shipped.For(program, q.Question)
		if name != "" && q.Question == drift.Settings && !slices.ContainsFunc(reports, func(x drift.Report) bool { return x.Assistant == name }) {
			reports = append(reports, drift.Report{Assistant: name, Unknown: "the server has another root directory than this machine"})
		}
	}
	return reports
}

var longOption, commentLine = regexp.MustCompile(`--([A-Za-z][\w-]*)`), regexp.MustCompile(`(?m)^[ \t]*#.*`)

// mentionedOptions lists the names of the long options in all that may add to an application's command line.
func (l *Look) mentionedOptions(a *drift.Application) (names []string) {
	for _, m := range longOption.FindAllStringSubmatch(l.startText(a, a.Read), -1) {
		names = append(names, m[1])
	}
	return slices.Compact(slices.Sorted(slices.Values(names)))
}

// startText joins an application's command line, parameters, scripts and settings, and some more files, without comments.
func (l *Look) startText(a *drift.Application, more []string) string {
	texts, roots := append([]string{a.CommandLine}, a.Hints...), slices.Concat(a.Settings, a.Declared, more)
	l.walkScripts(slices.Concat(a.Scripts, a.Programs), func(path, _ string, _ *shellscript.Script) { roots = append(roots, path) })
	for _, root := range roots {
		if l.at(root).place != onSystem {
			continue
		}
		files, _ := l.tree(root) // of too many, the first are enough
		for _, path := range files {
			if e := l.at(path); e.is(unix.S_IFREG) && e.size <= maxText && l.content(e).form == formText {
				text, _ := l.text(e) // one that has just gone gives no options
				texts = append(texts, commentLine.ReplaceAllString(string(text), ""))
			}
		}
	}
	return strings.Join(texts, "\n")
}

// assist runs a job as a process does, or else as the report's user.
func (l *Look) assist(ctx context.Context, head drift.Report, j assistant.Job, as *drift.Runner) drift.Report {
	if id, err := number(head.User); err == nil {
		head.User = cmp.Or(l.m.Directory.Name(id, false), head.User)
	}
	u := l.user(ctx, head.User)
	j.UID, j.Groups = u.id, u.groups
	if as != nil {
		j.UID, j.GID, u.err = as.UID, as.GID, nil
	} else if head.User == "" {
		j.UID = uint32(os.Geteuid()) //nolint:gosec // it is never negative
	} else if account, err := users.System.ByName(ctx, users.User, head.User); err == nil {
		j.GID, j.Environment = uint32(account.Group), append(j.Environment, "HOME="+account.Home, "USER="+account.Name, "LOGNAME="+account.Name) //nolint:gosec // the same
	} else if l.m.Root == "" {
		u.err = err
	}
	var answer assistant.Answer
	err := u.err
	if err != nil {
		err = fmt.Errorf("user %s: %w", head.User, err)
	} else {
		answer, err = l.m.Assistants(ctx, j)
	}
	r := answer.Report(func(value string) string { return l.digest([]byte(value)) })
	if r.Assistant, r.Program, r.User = head.Assistant, head.Program, head.User; err != nil {
		r.Unknown = err.Error()
	}
	return r
}

// candidates lists the files that may configure an application. If its start was not watched, its unit or script names them.
func (l *Look) candidates(a *drift.Application) []string {
	paths := slices.Concat(a.Settings, a.Read, a.Hints, a.Running.Arguments, a.Declared)
	for _, root := range slices.Concat(a.Scripts, a.Read, a.Settings) {
		if !a.Started.IsZero() || l.at(root).place != onSystem {
			continue
		}
		files, _ := l.tree(root) // of too many, the first are enough
		for _, path := range files {
			if e := l.at(path); e.is(unix.S_IFREG) && e.size <= maxText {
				paths = append(paths, l.content(e).mentions...)
			}
		}
	}
	return slices.DeleteFunc(paths, func(path string) bool { return !filepath.IsAbs(path) || !settingsName.MatchString(path) })
}
