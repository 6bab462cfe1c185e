package define

import (
	"context"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/verify"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
)

// Show answers api.CallDefinition with the active or the staged definition.
func (defs *Definitions) Show(_ context.Context, _ api.Caller, q api.DefinitionQuery) (api.Definition, error) {
	view := defs.View()
	if view.Definition == nil {
		return api.Definition{}, api.Errorf(api.CodeUnavailable, "this node has not received the definition yet")
	}
	out := api.Definition{Version: view.DefinitionVersion, StagedVersion: view.StagedVersion}
	d := view.Definition
	if s := view.Staged; s != nil && q.Staged == "yes" {
		d = s.Definition
		out.Staged, out.StagedBy, out.StagedSince = true, s.By, &s.Since
	}
	b, err := defs.encoded.of(d)
	out.YAML = string(b)
	return out, err
}

// Diff reports what a text would change. Only an administrator learns whether its arguments and parameters match
// those in use, because anyone else could use that to guess them.
func (defs *Definitions) Diff(_ context.Context, who api.Caller, text api.DefinitionText) (api.Diff, error) {
	view := defs.View()
	d, err := defs.proposed(who, view, text)
	if err != nil || d == nil {
		return api.Diff{Same: err == nil, Version: view.DefinitionVersion}, err
	}
	return defs.diffFor(who, view, d, nil), nil
}

// Trial is like Diff, but the nodes first try the conditions and monitors that running groups would gain, and say
// whether they could carry the change out.
func (defs *Definitions) Trial(ctx context.Context, who api.Caller, q api.TrialRequest) (api.Diff, error) {
	view := defs.View()
	d, err := defs.proposed(who, view, api.DefinitionText(q))
	if err != nil || d == nil {
		return api.Diff{Same: err == nil, Version: view.DefinitionVersion}, err
	}
	tried := defs.try(ctx, view, d)
	out := defs.diffFor(who, view, d, tried)
	if out.Same || out.Refused != "" {
		return out, nil
	}
	defs.tryMonitors(ctx, view, d, &out)
	d = d.Clone()
	err = defs.needs.KeepVolumeIDs(view.Definition, d)
	if err == nil {
		err = defs.feasible(ctx, view, d)
	}
	if err == nil {
		_, err = defs.harmless(ctx, view, d, false, func() conditionFailures { return tried })
	}
	if err != nil {
		out.Refused = err.Error()
	}
	return out, nil
}

// proposed returns the definition that a text stands for. It is nil if the text means the staged one, and nothing is
// staged.
func (defs *Definitions) proposed(who api.Caller, view *state.State, text api.DefinitionText) (*cluster.Definition, error) {
	if text.Staged {
		if view.Staged == nil {
			return nil, nil
		}
		return view.Staged.Definition, nil
	}
	d, err := defs.decoded.of(text.File, text.YAML)
	if err != nil {
		return nil, err
	}
	if who.Role.Allows(api.RoleAdmin) { // diffFor uses the stored secrets for everybody else
		if err := keepSecrets(view, d, true); err != nil {
			return nil, err
		}
	}
	if view.Definition == nil {
		return nil, api.Errorf(api.CodeUnavailable, "this node has not received the definition yet")
	}
	keepSpelling(view, d)
	return d, nil
}

func (defs *Definitions) diffFor(who api.Caller, view *state.State, d *cluster.Definition, tried conditionFailures) api.Diff {
	d = d.Clone()
	refusal := defs.needs.KeepVolumeIDs(view.Definition, d) // a file may omit the volume ids
	from, to, partly := view.Definition, d, false
	if !who.Role.Allows(api.RoleAdmin) {
		from, to = from.Public(), to.Public()
		d, partly = to.Clone(), !to.Equal(d)
		d.Unmask(view.Definition)
	}
	out := api.Diff{Version: view.DefinitionVersion}
	for _, c := range config.Diff(from, to) {
		out.Changes = append(out.Changes, api.Change{Op: c.Op, Class: c.Class, Name: c.Name, Attr: c.Attribute, From: c.Old, To: c.New})
	}
	out.Same = len(out.Changes) == 0
	if out.Effects, out.Stops = effectsOf(view, d); partly {
		out.Effects = append(out.Effects, "arguments and parameters were not compared, because only administrators see them")
	}
	if refusal == nil {
		refusal = defs.admissible(view, d)
	}
	if refusal == nil {
		refusal = defs.addConsequences(&out, view, d, tried)
	}
	if refusal != nil {
		out.Refused = refusal.Error()
	}
	for _, stop := range out.Stops {
		out.Disruptive = append(out.Disruptive, stop.Sentence)
	}
	return out
}

// addConsequences adds what the planner would do once the log has the definition. It returns a refusal that needs no
// word from the nodes.
func (defs *Definitions) addConsequences(out *api.Diff, view *state.State, d *cluster.Definition, tried conditionFailures) error {
	after, refused := afterOrRefusal(view, d.Clone(), defs.Wall())
	if after == nil { // a refused change moves nothing
		return api.Errorf(api.CodeRefused, "%s", explainRefusal(view, d, refused))
	}
	after = tried.reportedIn(after)
	copied, forgets := copyEffects(view, d)
	out.Effects = append(out.Effects, copied...)
	gained := gains(view, d)
	out.Untried = untried(slices.DeleteFunc(slices.Clone(gained), func(x gain) bool { return tried[x.holder] != nil }))
	out.Effects = append(out.Effects, failingGains(gained, after)...)
	out.Stops = append(out.Stops, movesBetween(view, after, defs.Wall())...)
	if len(forgets) > 0 {
		return defs.keepsCopies(view, d)
	}
	return nil
}

// Check reports the faults in a text. It needs no cluster.
func Check(_ context.Context, text api.DefinitionText) (api.CheckReport, error) {
	d, err := Decode(true, text.File, text.YAML)
	if err != nil {
		return verify.Unusable(text.File, err), nil
	}
	return verify.Alone(text.File, d), nil
}
