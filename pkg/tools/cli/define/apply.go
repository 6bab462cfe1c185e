package define

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// ApplyOptions are the options of clmgr apply.
var ApplyOptions = []grammar.Argument{
	{"f", "FILE", "the cluster file; '-' is standard input"},
	{session.NoStop, "", "change nothing if the plan stops, restarts or moves a service"},
	{session.IfVersion, "N", "change nothing unless the active definition has this version, which clmgr diff -o json shows"},
}

// Apply replaces the definition with a file. It shows the plan first.
func Apply(ctx context.Context, s *session.Session, t *grammar.Target) error {
	text, err := clusterFile(s, t)
	if err != nil {
		return err
	}
	what := "apply -f " + text.File
	s.Subject = session.Subject{Whole: true}
	short, cancel := s.Limited(ctx)
	defer cancel()
	now, err := baseOfApply(short, s, what, text.File)
	if err != nil {
		return err
	}
	plan, err := s.Plan(short, text)
	if err != nil {
		return err
	}
	if plan.Version != 0 && plan.Version != now.Version {
		return exit.FailAs(api.CodeConflict, "%s: nothing was changed, because someone else is changing the definition right now. Try again", what)
	}
	if s.Form != session.FormJSON || s.PlanOnly {
		if err := s.ShowPlan(plan); err != nil {
			return err
		}
	}
	if s.PlanOnly && s.Form != session.FormJSON {
		session.PrintRefusal(s.Out, plan)
	}
	if err := checkNoStop(s, what, plan); err != nil {
		return err
	}
	before, after := decoded(now.YAML), decoded(text.YAML)
	if err := s.WeighOverlap(ctx, what, before, after, text.File != "standard input"); err != nil || s.PlanOnly {
		return err
	}
	if err := s.Confirm(ctx, what, plan, text.File); err != nil {
		return err
	}
	reply, err := applyText(ctx, s, what, text, now)
	if e, ok := errors.AsType[*api.Error](err); ok && len(e.Faults) > 0 {
		return session.Unusable(e.Faults)
	}
	if err != nil {
		return err
	}
	if reply.Refused == "" {
		warnOfShortTimeouts(ctx, s, before, after)
	}
	return s.WithConcerns(ctx, s.Changed(ctx, what, reply, text.File+" is the active definition on all nodes"))
}

// decoded returns an empty definition for a text that this clmgr cannot read. It is for warnings only.
func decoded(yaml string) *cluster.Definition {
	if d, faults := session.DecodeStored("the definition", []byte(yaml)); len(faults) == 0 {
		return d
	}
	return &cluster.Definition{}
}

// baseOfApply reads the definition that a file would replace, and decides whether the file is only staged.
func baseOfApply(ctx context.Context, s *session.Session, what, file string) (api.Definition, error) {
	typed, conditional := s.Options[session.IfVersion]
	version, err := strconv.ParseUint(strings.TrimSpace(typed), 10, 64)
	if conditional && err != nil {
		return api.Definition{}, exit.Fail(exit.Incorrect, "option -%s: %q is not a version; clmgr diff -o json shows the active one", session.IfVersion, typed)
	}
	now, err := s.Client.Staged(ctx)
	if err == nil && conditional && now.Version < version { // this node may lag behind the one that showed the version
		now, err = s.Client.Confirmed().Staged(ctx)
	}
	switch {
	case api.CodeOf(err) == api.CodeNotConfigured:
		return now, api.Errorf(api.CodeNotConfigured, "this node does not belong to a cluster yet. To create the cluster, run: clmgr add cluster FILE=%s", file)
	case err != nil:
		return now, err
	case conditional && now.Version != version:
		return now, exit.FailAs(api.CodeConflict, "%s: nothing was changed, because the definition has version %d, not %d. To see who has changed it: clmgr query audit",
			what, now.Version, version)
	}
	if d, faults := session.DecodeStored("the definition", []byte(now.YAML)); len(faults) == 0 {
		s.Staged = s.Stage || d.Settings.Staged()
	}
	if now.Staged && !s.Staged {
		return now, exit.FailAs(api.CodeConflict, "%s: there are staged changes, and this file would discard them. First run clmgr sync cluster or clmgr "+
			"undo, or use --stage to stage the file, too", what)
	}
	return now, nil
}

// checkNoStop enforces --no-stop. A condition that has not been tried counts as a stop, because it may cause one.
func checkNoStop(s *session.Session, what string, plan api.Diff) error {
	if _, given := s.Options[session.NoStop]; !given || len(plan.Disruptive)+len(plan.Untried) == 0 {
		return nil
	}
	reasons := ""
	if s.Form == session.FormJSON { // people have just seen the plan
		for _, stop := range plan.Disruptive {
			reasons += "\n" + stop
		}
		for _, name := range plan.Untried {
			reasons += fmt.Sprintf("\ncondition %s has not been tried, and its failure may stop a group", name)
		}
	}
	return exit.FailAs(exit.CodeWouldStop, "%s: nothing was changed, because a service would stop. To allow that, leave out -%s%s", what, session.NoStop, reasons)
}

// applyText replaces the whole definition, but only the version that the plan was made from. A change that came in
// between is not in that plan, and would be undone silently.
func applyText(ctx context.Context, s *session.Session, what string, text api.DefinitionText, seen api.Definition) (api.Reply, error) {
	ctx, cancel := s.Limited(ctx)
	defer cancel()
	if st, err := s.Client.Status(ctx); err == nil && s.Before == nil {
		s.Before = &st
	}
	reply, err := s.SendDefinition(ctx, what, api.DefinitionChange{
		YAML: text.YAML, BaseVersion: seen.Version, File: text.File, Comment: what, Force: s.Force, Stage: s.Staged, StagedVersion: seen.StagedVersion})
	if api.CodeOf(err) != api.CodeConflict && reply.Refused == "" {
		return reply, err
	}
	now, rerr := s.Client.Staged(ctx)
	if rerr != nil || now.Version == seen.Version && now.StagedVersion == seen.StagedVersion {
		return reply, err
	}
	was, faults1 := session.DecodeStored("the definition", []byte(seen.YAML))
	is, faults2 := session.DecodeStored("the definition", []byte(now.YAML))
	changes := "the definition cannot be compared"
	if len(faults1)+len(faults2) == 0 {
		changes = session.ChangeLines(config.Diff(was, is))
	}
	return api.Reply{}, exit.FailAs(api.CodeConflict, "%s: not done, because someone else has changed the definition since you saw the plan (clmgr "+
		"query audit shows who):\n%s\nAdd these changes to your file, or it will undo them. Then repeat the command", what, changes)
}
