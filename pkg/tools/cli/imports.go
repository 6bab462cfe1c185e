package cli

import (
	"context"
	"fmt"
	"io"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
	"github.com/holdfast-ha/holdfast/pkg/tools/importer"
	"github.com/holdfast-ha/holdfast/pkg/tools/importer/keepalived"
	"github.com/holdfast-ha/holdfast/pkg/tools/importer/pacemaker"
)

// This file implements clmgr import, which translates the configuration of another cluster manager. It needs no
// daemon.

const importOutcome = "The cluster file goes to standard output, and the report to standard error; with -o json, both are in one " +
	"document. Exit status 1 means that something was refused. It needs no daemon, and starts nothing. See docs/tasks/import.md"

// importAction returns the action import.
func importAction() grammar.Action {
	return grammar.Action{Name: "import", Doc: "make a cluster file from Pacemaker's or keepalived's configuration",
		Operations: []grammar.Operation{
			{Class: "pacemaker", Usage: "CIB.xml [corosync.conf]", Names: grammar.NamesUpToTwo, Verbatim: true, Run: command(fromPacemaker),
				Doc: "translate the output of cibadmin -Q; '-' is standard input. corosync.conf adds the nodes' addresses and the " +
					"quorum device. " + importOutcome},
			{Class: "keepalived", Usage: "FILE...", Names: grammar.NamesAll, Verbatim: true, Run: command(keepalived.Import),
				Doc: "translate the keepalived.conf of each node; '-' is standard input. " + importOutcome},
		}}
}

type translator func([]importer.Input) (*importer.Result, error)

func fromPacemaker(files []importer.Input) (*importer.Result, error) {
	if len(files) == 1 {
		return pacemaker.Import(files[0], nil)
	}
	return pacemaker.Import(files[0], &files[1])
}

func command(translate translator) func(context.Context, *session.Session, *grammar.Target) error {
	return func(_ context.Context, s *session.Session, t *grammar.Target) error {
		files, err := readAll(t, s.Env.Stdin)
		if err != nil {
			return err
		}
		result, err := translate(files)
		if err != nil {
			return exit.Fail(exit.NotFound, "%s: %w", t.What(), err)
		}
		return show(s, result)
	}
}

func readAll(t *grammar.Target, stdin io.Reader) ([]importer.Input, error) {
	if len(t.Names) == 0 {
		return nil, exit.Fail(exit.Missing, "%s needs a file; usage: %s", t.What(), t.Usage())
	}
	var files []importer.Input
	for i, name := range t.Names {
		if slices.Contains(t.Names[:i], name) {
			return nil, exit.Fail(exit.Incorrect, "%s: %s is named twice; usage: %s", t.What(), name, t.Usage())
		}
		in, err := importer.Read(name, stdin)
		if err != nil {
			return nil, exit.Fail(exit.NotFound, "%s: %w", t.What(), err)
		}
		files = append(files, in)
	}
	return files, nil
}

func show(s *session.Session, result *importer.Result) error {
	var err error
	if s.Form == session.FormJSON {
		err = console.WriteJSON(s.Out, result)
	} else {
		_, err = io.WriteString(s.Out, result.File)
		result.WriteReport(s.Env.Stderr)
		fmt.Fprintln(s.Env.Stderr, conclusion(result))
	}
	switch {
	case err != nil:
		return exit.Fail(exit.Failed, "cannot write the cluster file: %w", err)
	case !result.Complete:
		return exit.Silently(exit.Failed)
	}
	return nil
}

func conclusion(r *importer.Result) string {
	switch {
	case r.File == "":
		return "Holdfast cannot run this cluster as it is, so no file was written."
	case !r.Complete:
		return "The file is incomplete: it lacks what was refused."
	}
	return "Everything was imported. Read what was changed, and try the file: clmgr simulate FILE 'online cluster'"
}
