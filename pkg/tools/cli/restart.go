package cli

import (
	"context"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/goal"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// restartAction returns the clmgr restart action.
func restartAction() grammar.Action {
	return grammar.Action{Name: "restart", Doc: "restart applications where they run", Operations: []grammar.Operation{
		{Class: "resource_group", Usage: "RG[,RG]", Names: grammar.NamesList, Run: restartGroups, Attrs: []grammar.Argument{grammar.AtAttr, grammar.TimeoutAttr},
			Doc: "stop the applications of the group and start them again on the same node. Addresses, file systems and disks are not touched"},
		{Class: "application_controller", Usage: "NAME", Names: grammar.NamesOne, Run: restartApplications, Attrs: []grammar.Argument{grammar.AtAttr, grammar.TimeoutAttr},
			Doc: "stop this application and start it again on the same node. The rest of the group is not touched"},
	}}
}

func restartGroups(ctx context.Context, s *session.Session, t *grammar.Target) error {
	st, err := s.Look(ctx, t.Names, nil)
	if err != nil {
		return err
	}
	return s.Do(ctx, t.WhatOf(""), api.Request{Op: api.OpRestart, Groups: t.Names}, goal.RestartGoal(st, t.Names, nil))
}

func restartApplications(ctx context.Context, s *session.Session, t *grammar.Target) error {
	st, groups, err := groupsOfApplications(ctx, s, t.Names)
	if err != nil {
		return err
	}
	return s.Do(ctx, t.WhatOf(""), api.Request{Op: api.OpRestart, Groups: groups, Applications: t.Names}, goal.RestartGoal(st, groups, t.Names))
}

func groupsOfApplications(ctx context.Context, s *session.Session, names []string) (st *api.Status, groups []string, err error) {
	if st, err = s.Look(ctx, nil, nil); err != nil {
		return nil, nil, err
	}
	var known []string
	found := map[string]bool{}
	for i := range st.Groups {
		for _, a := range goal.ApplicationsOf(&st.Groups[i]) {
			known = append(known, a)
			if slices.Contains(names, a) {
				found[a] = true
				if !slices.Contains(groups, st.Groups[i].Name) {
					groups = append(groups, st.Groups[i].Name)
				}
			}
		}
	}
	for _, name := range names {
		if !found[name] {
			return nil, nil, exit.Fail(exit.NotFound, "there is no application controller %q%s in a resource group", name, cluster.DidYouMean(name, known))
		}
	}
	return st, groups, nil
}
