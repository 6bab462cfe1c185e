package define

import (
	"context"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/verify"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/advice"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// Change replaces the definition.
func (defs *Definitions) Change(ctx context.Context, who api.Caller, c api.DefinitionChange) (api.Reply, error) {
	d, err := defs.Decoded(c)
	if err != nil {
		return api.Reply{}, err
	}
	// Use one view for all checks. If an earlier attempt at this same change were applied between two of them, a newer
	// view would make it look like someone else's change.
	view := defs.View()
	if applied(view, c.ID) { // a retry gets the first answer, whatever has changed since
		return defs.firstAnswer(ctx, who, c, d)
	}
	if err := keepSecrets(view, d, c.Stage); err != nil {
		return api.Reply{}, err
	}
	keepSpelling(view, d)
	if err := defs.needs.KeepVolumeIDs(view.Definition, d); err != nil {
		return api.Reply{}, err
	}
	if err := defs.admissible(view, d); err != nil {
		return api.Reply{}, err
	}
	if c.BaseVersion != view.DefinitionVersion {
		return api.Reply{}, api.Errorf(api.CodeConflict, "the definition has changed meanwhile: it is version %d, the change was made from %d; read it again",
			view.DefinitionVersion, c.BaseVersion)
	}
	if c.Stage {
		return defs.stage(ctx, who, c, d, view)
	}
	if view.Definition.Equal(d) {
		return api.Reply{Already: true, Index: view.Index, DefinitionVersion: view.DefinitionVersion, Sentence: "nothing changes"}, nil
	}
	if err := defs.feasible(ctx, view, d); err != nil {
		return api.Reply{}, err
	}
	var advised advice.Answer
	if !c.Force {
		if advised, err = defs.harmless(ctx, view, d, c.Strict, func() conditionFailures { return defs.try(ctx, view, d) }); err != nil || advised.Refused != "" {
			return advised.Refusal(), err
		}
	}
	if err := defs.keepActive(ctx, view, "before the definition was changed"); err != nil {
		return api.Reply{}, err
	}
	res, err := defs.Commit(ctx, defs.Signed(who, &state.Command{ID: c.ID, SetDefinition: &state.SetDefinition{Base: c.BaseVersion, Definition: d, Keep: true,
		Offline: view.Successors(d)}}))
	if err != nil {
		return api.Reply{}, err
	}
	return advised.Told(api.Reply{Index: res.Index, Refused: explainRefusal(view, d, res.Refused), DefinitionVersion: defs.versionAfter(res)}), nil
}

// firstAnswer gets from the log the answer that it first gave to this command.
func (defs *Definitions) firstAnswer(ctx context.Context, who api.Caller, c api.DefinitionChange, d *cluster.Definition) (api.Reply, error) {
	command := &state.Command{ID: c.ID, By: who.Signature(), SetDefinition: &state.SetDefinition{Base: c.BaseVersion, Definition: d}}
	if c.Stage {
		command = &state.Command{ID: c.ID, By: who.Signature(), Stage: &state.Stage{Version: c.StagedVersion, Definition: d}}
	}
	res, err := defs.Commit(ctx, command)
	return api.Reply{Index: res.Index, Refused: res.Refused, DefinitionVersion: defs.versionAfter(res)}, err
}

// versionAfter returns the definition version that a change produced, or the current version if it produced none or the
// log no longer records it.
func (defs *Definitions) versionAfter(res state.Result) uint64 {
	if res.DefinitionVersion != 0 {
		return res.DefinitionVersion
	}
	return defs.View().DefinitionVersion
}

// admissible refuses settings that are valid in a definition but unsafe in this version.
func (defs *Definitions) admissible(view *state.State, d *cluster.Definition) error {
	if d.Settings.LastStanding && (view.Definition == nil || !view.Definition.Settings.LastStanding) { // a definition that already has it still loads
		return api.Errorf(api.CodeRefused, "%s", verify.LastStandingSentence)
	}
	if problems := d.EdgeAddresses(view.Definition); len(problems) > 0 {
		return verify.ProblemsError(problems)
	}
	answers := func(node string) bool { return view.Node(node).Alive() }
	if err := keepsVotes(view.Definition, d, defs.Servers(), answers); err != nil {
		return err
	}
	if view.Definition != nil && view.Definition.Name != d.Name {
		return api.Errorf(api.CodeRefused, "a cluster's name cannot be changed: it is %s, the definition says %s", view.Definition.Name, d.Name)
	}
	return defs.fitsSnapshot(d)
}
