package cli

import (
	"context"
	"fmt"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/cspoc"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// reloadAction returns the clmgr reload action.
func reloadAction() grammar.Action {
	return grammar.Action{Name: "reload", Doc: "make running applications read their configuration again", Operations: []grammar.Operation{
		{Class: "resource_group", Usage: "RG[,RG]", Names: grammar.NamesList, Attrs: []grammar.Argument{grammar.TimeoutAttr},
			Doc: "reload each application that can, by its RELOADSCRIPT, its unit or its agent. Nothing stops",
			Run: func(ctx context.Context, s *session.Session, t *grammar.Target) error {
				return reload(ctx, s, t.WhatOf(""), api.Reload{Groups: t.Names})
			}},
		{Class: "application_controller", Usage: "NAME", Names: grammar.NamesOne, Attrs: []grammar.Argument{grammar.TimeoutAttr},
			Doc: "reload only this application",
			Run: func(ctx context.Context, s *session.Session, t *grammar.Target) error {
				_, groups, err := groupsOfApplications(ctx, s, t.Names)
				if err != nil {
					return err
				}
				return reload(ctx, s, t.WhatOf(""), api.Reload{Groups: groups, Applications: t.Names})
			}},
	}}
}

func reload(ctx context.Context, s *session.Session, what string, r api.Reload) error {
	done, err := reloaded(ctx, s, what, r)
	if err != nil {
		return err
	}
	return s.Say(session.Result{What: what, Result: "done", Changed: true, Sentence: done})
}

// reloaded says what it has reloaded. An application without a reload is only a warning if another has one.
func reloaded(ctx context.Context, s *session.Session, what string, r api.Reload) (string, error) {
	ctx, cancel := s.Limited(ctx)
	defer cancel()
	out, err := s.Client.Reload(ctx, r)
	if err != nil {
		return "", err
	}
	by := map[api.RemoteState][]string{}
	for _, a := range out.Applications {
		text := a.Name + " on " + a.Node
		if a.State != api.RemoteDone {
			text = console.Printable(fmt.Sprintf("%s was not reloaded: %s", text, a.Detail))
		}
		by[a.State] = append(by[a.State], text)
	}
	done, failed := "reloaded "+strings.Join(by[api.RemoteDone], ", "), append(by[api.RemoteFailed], by[api.RemoteUnknown]...)
	if by[api.RemoteDone] == nil {
		return "", exit.Fail(exit.Failed, "%s: %s", what, strings.Join(append(failed, by[api.RemoteRefused]...), "; "))
	}
	for _, text := range by[api.RemoteRefused] {
		s.Warn("%s", text)
	}
	if failed != nil {
		return "", exit.Fail(exit.Failed, "%s: %s, but %s", what, done, strings.Join(failed, "; "))
	}
	return done, nil
}

// thenReload runs a copy of files, and then reloads the groups. It copies nothing if one of them is unknown.
func thenReload(ctx context.Context, s *session.Session, t *grammar.Target, groups []string, copyFiles func() error) error {
	if len(groups) == 0 {
		return copyFiles()
	}
	if _, err := s.Look(ctx, groups, nil); err != nil {
		return err
	}
	if err := copyFiles(); err != nil {
		return err
	}
	done, err := reloaded(ctx, s, t.What()+": the files are copied, but the reload has failed", api.Reload{Groups: groups})
	if err == nil && s.Form == session.FormText {
		fmt.Fprintln(s.Out, done)
	}
	return err
}

func syncCollections(ctx context.Context, s *session.Session, t *grammar.Target) error {
	list, given := s.Take("RELOAD")
	groups := cluster.SplitList(list)
	if given && len(groups) == 0 {
		return exit.Fail(exit.Missing, "RELOAD= is empty; name at least one group, or leave it out")
	}
	return thenReload(ctx, s, t, groups, func() error { return cspoc.SyncCollections(ctx, s, t) })
}
