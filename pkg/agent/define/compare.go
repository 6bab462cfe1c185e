package define

import (
	"context"
	"fmt"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/agent/member"
	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/cluster"
	"github.com/holdfast-ha/holdfast/pkg/config"
	"github.com/holdfast-ha/holdfast/pkg/state"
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
	b, err := config.EncodeCluster(d)
	out.YAML = string(b)
	return out, err
}

// Diff reports what a text would change. Only an administrator learns whether its secrets match those in use, because
// anyone else could use that to guess them.
func (defs *Definitions) Diff(_ context.Context, who api.Caller, text api.DefinitionText) (api.Diff, error) {
	return defs.diff(who, text, func(*state.State, *cluster.Definition) trial { return nil })
}

// Trial is like Diff, but the nodes first try the conditions that running groups would gain.
func (defs *Definitions) Trial(ctx context.Context, who api.Caller, q api.TrialRequest) (api.Diff, error) {
	return defs.diff(who, api.DefinitionText(q), func(view *state.State, d *cluster.Definition) trial { return defs.try(ctx, view, d) })
}

func (defs *Definitions) diff(who api.Caller, text api.DefinitionText, try func(*state.State, *cluster.Definition) trial) (api.Diff, error) {
	view := defs.View()
	var d *cluster.Definition
	if text.Staged {
		if view.Staged == nil {
			return api.Diff{Same: true, Version: view.DefinitionVersion}, nil
		}
		d = view.Staged.Definition
	} else {
		var err error
		if d, err = defs.decoded.of(text.File, text.YAML); err != nil {
			return api.Diff{}, err
		}
		if who.Role.Allows(api.RoleAdmin) { // diffFor uses the stored secrets for everybody else
			if err := keepSecrets(view, d, true); err != nil {
				return api.Diff{}, err
			}
		}
		keepSpelling(view, d)
	}
	if view.Definition == nil {
		return api.Diff{}, api.Errorf(api.CodeUnavailable, "this node has not received the definition yet")
	}
	return defs.diffFor(who, view, d, try(view, d)), nil
}

func (defs *Definitions) diffFor(who api.Caller, view *state.State, d *cluster.Definition, tried trial) api.Diff {
	from, to := view.Definition, d
	if !who.Role.Allows(api.RoleAdmin) {
		// The changes are listed without the stored secrets, which the text could move to a place that is not masked.
		from, _ = from.Masked()
		to, _ = to.Masked()
		d = to.Clone()
		d.Unmask(view.Definition)
	}
	out := api.Diff{Version: view.DefinitionVersion}
	for _, c := range config.Diff(from, to) {
		out.Changes = append(out.Changes, api.Change{Op: c.Op, Class: c.Class, Name: c.Name, Attr: c.Attribute, From: c.Old, To: c.New})
	}
	out.Same = len(out.Changes) == 0
	out.Effects, out.Disruptive = effectsOf(view, d)
	fresh := d.Clone()
	if defs.needs.KeepVolumeIDs(view.Definition, fresh) != nil { // a file may omit the volume ids
		return out
	}
	after := tried.reportedIn(withDefinition(view, fresh, defs.Wall()))
	if after == nil {
		return out // a refused change moves nothing
	}
	copied, _ := copyEffects(view, d)
	out.Effects = append(out.Effects, copied...)
	gained := gains(view, d)
	out.Untried = untried(slices.DeleteFunc(slices.Clone(gained), func(x gain) bool { return tried[x.holder] != nil }))
	out.Effects = append(out.Effects, failingGains(gained, after)...)
	out.Disruptive = append(out.Disruptive, movesBetween(view, after, defs.Wall())...)
	return out
}

// Check reports the faults in a text. It needs no cluster.
func Check(_ context.Context, text api.DefinitionText) (api.CheckReport, error) {
	r := api.CheckReport{
		Checked: []string{"the definition's syntax, names, references, policies, dependencies and timings"},
		NotChecked: []string{"scripts, devices, file systems and addresses on the nodes", "whether all nodes' clocks, versions and files agree",
			"whether a fence device answers"},
	}
	if d, err := Decode(text.File, text.YAML); err != nil {
		e := member.APIError(err)
		r.Faults = e.Faults
		if len(r.Faults) == 0 {
			r.Faults = []api.Fault{{File: text.File, Message: e.Message}}
		}
	} else if d.Undecided() {
		r.Faults = []api.Fault{{File: text.File, Key: "nodes", Message: cluster.TwoNodeSentence}}
	} else {
		r.Warnings = warningsOf(d)
	}
	return r, nil
}

// warningsOf lists settings that are allowed, but that an operator should know about.
func warningsOf(d *cluster.Definition) []string {
	var out []string
	for i := range d.Nodes {
		if !d.Nodes[i].Witness && len(d.FenceDevicesOf(d.Nodes[i].Name)) == 0 {
			out = append(out, fmt.Sprintf("node %s has no fence device, so its groups wait for its lease to run out after a crash", d.Nodes[i].Name))
		}
	}
	return out
}
