package define

import (
	"context"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/advice"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// Staged changes. The log keeps the one definition that waits for a sync; nothing acts on it.

// stage keeps a definition until a sync.
func (defs *Definitions) stage(ctx context.Context, who api.Caller, c api.DefinitionChange, d *cluster.Definition, view *state.State) (api.Reply, error) {
	switch {
	case c.StagedVersion != view.StagedVersion:
		return api.Reply{}, api.Errorf(api.CodeConflict, "what is staged has changed meanwhile: it is version %d, the change was made from %d; read it again",
			view.StagedVersion, c.StagedVersion)
	case view.Staged == nil && view.Definition.Equal(d), view.Staged != nil && view.Staged.Definition.Equal(d):
		return api.Reply{Already: true, Index: view.Index, DefinitionVersion: view.DefinitionVersion, Sentence: "nothing changes"}, nil
	}
	change := &state.Stage{Version: c.StagedVersion, Base: c.BaseVersion, Definition: d}
	res, err := defs.Commit(ctx, defs.Signed(who, &state.Command{ID: c.ID, Stage: change}))
	return api.Reply{Index: res.Index, Refused: res.Refused, DefinitionVersion: defs.versionAfter(res)}, err
}

// Sync activates the staged definition, in one entry.
func (defs *Definitions) Sync(ctx context.Context, who api.Caller, r api.StagedRequest) (api.Reply, error) {
	command := defs.Signed(who, &state.Command{ID: r.ID, Activate: &state.Activate{Version: r.Version, Keep: true}})
	view := defs.View()
	if applied(view, r.ID) {
		res, err := defs.Commit(ctx, command)
		return api.Reply{Index: res.Index, Refused: res.Refused, DefinitionVersion: defs.versionAfter(res)}, err
	}
	if view.Staged == nil {
		return api.Reply{Already: true, Index: view.Index, DefinitionVersion: view.DefinitionVersion, Sentence: "nothing is staged"}, nil
	}
	var advised advice.Answer
	if view.StagedVersion == r.Version { // otherwise Apply refuses it anyway
		// The staged definition lacks any volume formatted since it was staged, and still lists any that has been
		// replaced.
		fresh := view.Staged.Definition.Clone()
		if err := defs.needs.KeepVolumeIDs(view.Definition, fresh); err != nil {
			return api.Reply{}, err
		}
		if !fresh.Equal(view.Staged.Definition) {
			return api.Reply{}, api.Errorf(api.CodeConflict, "a repository was formatted or lost since the changes were staged: undo them, and make them again")
		}
		if err := defs.admissible(view, fresh); err != nil {
			return api.Reply{}, err
		}
		command.Activate.Offline = view.Successors(fresh)
		if err := defs.feasible(ctx, view, fresh); err != nil {
			return api.Reply{}, err
		}
		if !r.Force {
			var err error
			if advised, err = defs.harmless(ctx, view, fresh, r.Strict, func() conditionFailures { return defs.try(ctx, view, fresh) }); err != nil || advised.Refused != "" {
				return advised.Refusal(), err
			}
		}
		if err := defs.keepActive(ctx, view, "before a sync by "+who.String()); err != nil {
			return api.Reply{}, err
		}
	}
	res, err := defs.Commit(ctx, command)
	if view.Staged != nil {
		res.Refused = explainRefusal(view, view.Staged.Definition, res.Refused)
	}
	return advised.Told(api.Reply{Index: res.Index, Refused: res.Refused, DefinitionVersion: defs.versionAfter(res)}), err
}

// Undo drops the staged definition.
func (defs *Definitions) Undo(ctx context.Context, who api.Caller, r api.StagedRequest) (api.Reply, error) {
	view := defs.View()
	if view.Staged == nil && !applied(view, r.ID) {
		return api.Reply{Already: true, Index: view.Index, DefinitionVersion: view.DefinitionVersion, Sentence: "nothing is staged"}, nil
	}
	res, err := defs.Commit(ctx, defs.Signed(who, &state.Command{ID: r.ID, Stage: &state.Stage{Version: r.Version}}))
	return api.Reply{Index: res.Index, Refused: res.Refused, DefinitionVersion: defs.View().DefinitionVersion}, err
}

// Applied reports whether a command with this id has already been applied. A retry must then get the first answer,
// which the log has, instead of being evaluated again.
func (defs *Definitions) Applied(id string) bool { return applied(defs.View(), id) }

func applied(view *state.State, id string) bool { return id != "" && view.Applied(id) }
