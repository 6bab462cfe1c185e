package define

import (
	"context"
	"fmt"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/client"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/cspoc"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/goal"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// SyncAttrs are the arguments of clmgr sync cluster.
var SyncAttrs = []grammar.Argument{
	{"VERIFY", "yes|no", "verify before the activation (default yes)"},
	{"FIX", "yes|no", "repair problems that can be repaired safely (default no)"},
	{"FORCE", "yes|no", "continue even if the verification finds errors, or a new condition takes a group offline (default no). -f is the same"},
	{"DEFAULT_TESTS", "yes|no", "no: run only your own verification methods (default yes)"},
	{"METHODS", "name[,name]", "run only these of your own verification methods (default: all)"},
	{"CHANGES_ONLY", "yes|no", "accepted, but clmgr always verifies everything"},
	{"LOGGING", "standard|verbose", "verbose: also show remarks"},
	{"LOGFILE", "path", "also append the output to this file"},
	{"MAX_ERRORS", "n", "show at most n errors"},
	grammar.TimeoutAttr,
}

// SyncCluster activates the staged definition, then synchronises the file collections that accompany it.
func SyncCluster(ctx context.Context, s *session.Session, t *grammar.Target) error {
	if err := syncDefinition(ctx, s, t); err != nil {
		return err
	}
	return cspoc.SyncWithCluster(ctx, s)
}

// syncDefinition verifies the staged definition and activates it. The request names the version, so only the verified
// one can be activated.
func syncDefinition(ctx context.Context, s *session.Session, t *grammar.Target) error {
	verifyFirst, force, err := syncFlags(s)
	if err != nil {
		return err
	}
	ask, show, err := verification(s)
	if err != nil {
		return err
	}
	st, err := s.Look(ctx, nil, nil)
	if err != nil {
		return err
	}
	if err := t.ClusterName(st); err != nil {
		return err
	}
	short, cancel := s.Limited(ctx)
	defer cancel()
	now, err := s.NewestStaged(short, t.What())
	if err != nil {
		return err
	}
	if verifyFirst {
		if err := verifyBefore(short, s, ask, show, force, now.Staged); err != nil {
			return err
		}
	}
	if !now.Staged {
		return s.Finish(ctx, t.What(), api.Reply{Index: st.Cluster.AppliedIndex}, goal.Goal{OnlyWaits: true, Missing: goal.Unsettled, Done: func(st *api.Status) string {
			return fmt.Sprintf("nothing is staged; version %d of the definition is active", st.Cluster.DefinitionVersion)
		}})
	}
	s.Before = st
	r := api.StagedRequest{ID: client.NewID(), Version: now.StagedVersion}
	// Daemons that know no conditions would refuse the field Force.
	if d, faults := session.DecodeStored("the definition", []byte(now.YAML)); len(faults) == 0 && len(d.Conditions) > 0 {
		r.Force = force
		announceStops(ctx, s)
	}
	reply, err := s.Heed(ctx, t.What(), func(ctx context.Context, strict bool) (api.Reply, error) {
		r.Strict = strict
		return s.Client.Sync(ctx, r)
	})
	if err != nil {
		return err
	}
	return s.Changed(ctx, t.What(), reply, fmt.Sprintf("the staged changes are active on all nodes, as version %d of the definition", reply.DefinitionVersion))
}

// announceStops shows the plan of a sync that would stop or move a group.
func announceStops(ctx context.Context, s *session.Session) {
	if s.Form == session.FormJSON {
		return
	}
	ctx, cancel := s.Limited(ctx)
	defer cancel()
	if plan, err := s.Plan(ctx, api.DefinitionText{Staged: true}); err == nil && len(plan.Disruptive) > 0 {
		_ = s.ShowPlan(plan) // only JSON can fail
	}
}

func syncFlags(s *session.Session) (verifyFirst, force bool, err error) {
	verifyFirst, force = true, s.Force
	for attr, to := range map[string]*bool{"VERIFY": &verifyFirst, "FORCE": &force, "CHANGES_ONLY": new(bool)} {
		if v, ok := s.Take(attr); ok {
			if *to, err = cluster.ParseBool(v); err != nil {
				return false, false, exit.Fail(exit.Incorrect, "%s=%s: use yes or no", attr, v)
			}
		}
	}
	return verifyFirst, force, nil
}

// verifyBefore runs the verification before a sync. With -o json only the sync's answer is printed.
func verifyBefore(ctx context.Context, s *session.Session, ask api.VerifyRequest, show session.Shown, force, staged bool) error {
	r, err := s.Client.Verify(ctx, ask)
	if err != nil {
		return err
	}
	text := session.ReportText(&r, show)
	if s.Form != session.FormJSON {
		fmt.Fprint(s.Out, s.Unfold(text))
	}
	if show.CopyTo != "" {
		if err := session.AppendFile(show.CopyTo, text); err != nil {
			return err
		}
	}
	switch {
	case !againstSync(&r):
		return nil
	case force && staged:
		s.Warn("the verification found errors; continuing because of FORCE")
		return nil
	case staged:
		return exit.Fail(exit.Failed, "sync cluster: the verification found errors; nothing was activated (use FORCE=yes to continue anyway, or a waiver to accept a finding)")
	}
	return exit.Fail(exit.Failed, "sync cluster: the verification of the active definition found errors")
}

// Undo discards the staged changes.
func Undo(ctx context.Context, s *session.Session, t *grammar.Target) error {
	short, cancel := s.Limited(ctx)
	defer cancel()
	now, err := s.NewestStaged(short, t.What())
	if err != nil {
		return err
	}
	if !now.Staged {
		return s.Say(session.Result{What: "undo", Result: "done", Sentence: "nothing is staged"})
	}
	r := api.StagedRequest{ID: client.NewID(), Version: now.StagedVersion}
	reply, err := session.Send(ctx, s, t.What(), func(ctx context.Context) (api.Reply, error) { return s.Client.Undo(ctx, r) })
	if err != nil {
		return err
	}
	if reply.Refused != "" {
		return exit.FailAs(api.CodeRefused, "undo: refused: %s", reply.Refused)
	}
	return s.Say(session.Result{What: "undo", Result: "done", Index: reply.Index, Changed: true,
		Sentence: fmt.Sprintf("the staged changes were discarded; version %d of the definition stays active", now.Version)})
}
