package cli

import (
	"context"
	"fmt"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/health"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/goal"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// The code in replicated*.go has the commands with which an operator gives up replicated data.

// replicatedCommands returns the operations, by the name of their action.
func replicatedCommands() map[string][]grammar.Operation {
	confirm := grammar.Argument{"CONFIRM", "node", "the same name again, for scripts. On a terminal, clmgr asks for it. -f does not replace this"}
	return map[string][]grammar.Operation{
		"confirm": {{Class: "data_loss", Usage: "RG NODE=node [CONFIRM=node]", Names: grammar.NamesOne,
			Run: decision{api.OpConfirmLoss, weighLoss, goal.LossGoal}.run,
			Doc: "let a group with replicated data go on with a copy that is not current, because the newest data is lost for good. clmgr " +
				"first says what is given up. The other copies are kept until you run clmgr discard copy. See docs/tasks/replicated-data.md",
			Attrs: []grammar.Argument{{"NODE", "node", "the node whose copy counts from now on"}, confirm, grammar.TimeoutAttr}}},
		"format": {formatOperation()},
		"discard": {{Class: "copy", Usage: "RG NODE=node [CONFIRM=node]", Names: grammar.NamesOne,
			Run:   decision{api.OpDiscardCopy, weighDiscard, goal.DiscardGoal}.run,
			Doc:   "let a node's kept copy of replicated data be overwritten from the primary. Whatever only this copy has is lost",
			Attrs: []grammar.Argument{{"NODE", "node", "the node whose copy is overwritten"}, confirm, grammar.TimeoutAttr}}},
	}
}

// A decision is a command that gives up data.
type decision struct {
	op    api.Op
	weigh func(st *api.Status, g *api.Group, node string) stakes
	goal  func(group, node string) goal.Goal
}

// stakes is what a decision would mean now. Exactly one field is set.
type stakes struct {
	refused  string // why it must not be made
	needless string // why it would change nothing
	cost     string // what is given up
}

func (d decision) run(ctx context.Context, s *session.Session, t *grammar.Target) error {
	node, _ := s.Take("NODE")
	typed, scripted := s.Take("CONFIRM")
	if node = strings.TrimSpace(node); node == "" {
		return exit.Fail(exit.Missing, "%s needs NODE=node; clmgr explain %s shows the copies", t.What(), t.Name())
	}
	what := t.WhatOf(node)
	at, g, err := d.look(ctx, s, what, t.Name(), node)
	switch {
	case err != nil:
		return err
	case at.needless != "":
		return s.Say(session.Result{What: what, Result: "done", Sentence: at.needless + " (nothing had to be done)"})
	case s.PlanOnly:
		return s.Say(session.Result{What: what, Result: "planned", Sentence: fmt.Sprintf("%s\n%s: %v", s.Env.Sentence(at.cost), what, session.ErrPlanShown)})
	}
	fmt.Fprintln(s.Env.Stderr, s.Env.Sentence(at.cost))
	if typed, err = confirmName(s, what, node, typed, scripted); err != nil {
		return err
	}
	// A question may stay open for hours. The version does not show that a lost node has come back.
	now, again, err := d.look(ctx, s, what, g.Name, node)
	if err != nil {
		return err
	}
	if now != at || again.Copies.Version != g.Copies.Version {
		return exit.Fail(exit.Failed, "%s: the copies have changed since the question, so nothing was done. To see them: clmgr explain %s", what, g.Name)
	}
	return s.Do(ctx, what, api.Request{Op: d.op, Groups: t.Names, Node: node, Confirm: typed, CopiesVersion: g.Copies.Version}, d.goal(g.Name, node))
}

// look returns what the decision would mean now, or fails if it would be refused.
func (d decision) look(ctx context.Context, s *session.Session, what, group, node string) (stakes, *api.Group, error) {
	st, err := s.Look(ctx, []string{group}, []string{node})
	if err != nil {
		return stakes{}, nil, err
	}
	var at stakes
	g := st.Group(group)
	switch {
	case g.Copies == nil:
		at.refused = group + " has no replicated data"
	case g.Copies.On(node) == nil:
		at.refused = node + " has no copy of " + group + ", whose nodes are " + console.Join(g.Nodes)
	case st.Cluster.Stale():
		at.refused = "the copies are not known, because " + goal.Staleness(&st.Cluster) + ". See clmgr check -v"
	case g.Copies.LacksSource(), g.Copies.New && d.op == api.OpConfirmLoss:
		at.refused = group + " has never run, so there is nothing to give up. To name the source of its data: " + health.SourceCommand(g, node)
	default:
		at = d.weigh(st, g, node)
	}
	if at.refused != "" {
		return at, nil, exit.Refused(what, s.Env.Sentence(at.refused))
	}
	return at, g, nil
}
