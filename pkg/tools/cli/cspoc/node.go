package cspoc

import (
	"context"
	"fmt"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// SyncNode gives a node the files that its groups use. It replaces only what it has shown and the user has agreed to.
func SyncNode(ctx context.Context, s *session.Session, t *grammar.Target) (err error) {
	q, what := api.NodeSync{Node: t.Name()}, t.WhatOf("")
	if q.Overwrite, err = s.TakeYes("OVERWRITE"); err != nil {
		return err
	}
	ask := func() (api.NodeSynced, error) {
		ctx, cancel := s.Limited(ctx)
		defer cancel()
		return s.Client.SyncNode(ctx, q)
	}
	out, err := ask()
	if err != nil {
		return err
	}
	q.Replace = pathsOf(out, api.FileReplaced)
	if q.Apply = !s.PlanOnly && len(q.Replace)+len(pathsOf(out, api.FileCreated)) > 0; q.Apply {
		if len(q.Replace) > 0 && !s.Yes {
			printSynced(s, out, false)
			if err := s.Consent(ctx, fmt.Sprintf("this replaces %s on %s", phrase.Count(len(q.Replace), "file"), q.Node), what); err != nil {
				return err
			}
		}
		if out, err = ask(); err != nil {
			return err
		}
	}
	printSynced(s, out, q.Apply)
	written, left := len(pathsOf(out, api.FileCreated, api.FileReplaced)), len(pathsOf(out, api.FileRefused))
	if s.Form == session.FormJSON {
		err = console.WriteJSON(s.Out, struct {
			api.NodeSynced
			Changed bool `json:"changed"`
			Already bool `json:"already,omitempty"`
		}{out, q.Apply && written > 0, written == 0})
	} else if s.PlanOnly {
		fmt.Fprintln(s.Out, "nothing was done (--plan)")
	} else if left == 0 {
		fmt.Fprintf(s.Out, "%s has what its groups use; written: %d\n", q.Node, written)
	}
	if left > 0 && !s.PlanOnly {
		return exit.Fail(exit.Failed, "%s: written: %d; left to you: %d. See to those on %s, and repeat the command", what, written, left, q.Node)
	}
	return err
}

func pathsOf(out api.NodeSynced, states ...string) (paths []string) {
	for _, f := range out.Files {
		if slices.Contains(states, f.State) {
			paths = append(paths, f.Path)
		}
	}
	return paths
}

func printSynced(s *session.Session, out api.NodeSynced, done bool) {
	labels := map[string]string{api.FileCreated: "create", api.FileReplaced: "replace", api.FileRefused: "left"}
	for _, state := range []string{api.FileCreated, api.FileReplaced, api.FileRefused} {
		for _, f := range out.Files {
			if f.State == state && s.Form != session.FormJSON {
				label := labels[state] + phrase.If(done && f.Changed(), "d")
				fmt.Fprintln(s.Out, console.Printable(fmt.Sprintf("%-9s%s: %s%s", label, f.Path, f.Detail, phrase.If(f.Undo != "", ". To undo this: "+f.Undo))))
			}
		}
	}
}
