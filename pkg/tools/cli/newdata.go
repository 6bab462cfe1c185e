package cli

import (
	"context"
	"fmt"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/goal"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

func newDataCommands() map[string][]grammar.Operation {
	return map[string][]grammar.Operation{"confirm": {{Class: "new_data", Usage: "RG NODE=node", Names: grammar.NamesOne,
		Run: confirmNewData,
		Doc: "let a group start on other file systems or volume groups than those that last served, as after mkfs or a restore to new disks. " +
			"This holds for one node, until the group has run again. It also clears the group's errors. See docs/tasks/storage.md",
		Attrs: []grammar.Argument{{"NODE", "node", "the node that has the right data"}, grammar.TimeoutAttr}}}}
}

func confirmNewData(ctx context.Context, s *session.Session, t *grammar.Target) error {
	node, _ := s.Take("NODE")
	if node = strings.TrimSpace(node); node == "" {
		return exit.Fail(exit.Missing, "%s needs NODE=node; clmgr explain %s shows which node has refused its data", t.What(), t.Name())
	}
	before, err := s.Look(ctx, t.Names, []string{node})
	if err != nil {
		return err
	}
	if err := s.Sure(fmt.Sprintf("%s will run on the file systems and volume groups that %s has now, and the data that it last served will be "+
		"refused. If a device's name only leads to the wrong disk there, correct the name instead.", t.Name(), node), t.WhatOf(node)); err != nil {
		return err
	}
	return s.Do(ctx, t.WhatOf(node), api.Request{Op: api.OpConfirmData, Groups: t.Names, Node: node}, goal.ClearGoal(before, t.Names))
}
