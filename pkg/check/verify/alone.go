package verify

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// This file has the checks of a definition that need neither a cluster nor a daemon.

// LastStandingSentence is the refusal of a setting that this version cannot honour
// (pkg/daemon/membership/recovery/doc.go).
const LastStandingSentence = "LAST_STANDING=true is not possible in this version: the last of three nodes would have to go on without a majority, and " +
	"nothing here makes that safe. Use a repository volume, which votes when two nodes are left, or tell the last node: clmgr confirm quorum_lost"

// ForNewCluster returns the reason why no cluster can be created with a valid definition, or nil.
func ForNewCluster(d *cluster.Definition) error {
	if problems := d.EdgeAddresses(nil); len(problems) > 0 {
		return ProblemsError(problems)
	}
	switch {
	case d.Undecided():
		return api.Errorf(api.CodeRefused, "%s", cluster.TwoNodeSentence)
	case len(d.Nodes) == 2 && len(d.ServingNodes()) == 1:
		return api.Errorf(api.CodeRefused, "a witness is of no use to a single node. Name two nodes beside it, or leave it out")
	case d.Settings.LastStanding:
		return api.Errorf(api.CodeRefused, "%s", LastStandingSentence)
	}
	for i := range d.Nodes {
		if len(d.Nodes) > 1 && len(d.Nodes[i].Addresses) == 0 {
			return api.Errorf(api.CodeMissing, "node %s has no address, so the other nodes cannot reach it", d.Nodes[i].Name)
		}
	}
	return nil
}

// ProblemsError is the error for a definition with these problems.
func ProblemsError(list []cluster.Problem) error {
	e := api.Errorf(api.CodeInvalid, "the definition cannot be used; nothing was changed")
	for _, p := range list {
		e.Faults = append(e.Faults, api.Fault{Key: p.Path, Message: p.Sentence()})
	}
	return e
}

// Alone judges the valid definition of a file as a new cluster would.
func Alone(file string, d *cluster.Definition) api.CheckReport {
	d = d.Clone()
	if _, problems := d.SafeDefaults(true); len(problems) > 0 { // whether locks can move depends on the nodes
		return Unusable(file, ProblemsError(problems))
	}
	if err := ForNewCluster(d); err != nil {
		r := Unusable(file, err)
		if d.Undecided() && r.Faults[0].Key == "" {
			r.Faults[0].Key = "nodes"
		}
		return r
	}
	r := scope()
	for i := range d.Nodes {
		if n := &d.Nodes[i]; !n.Witness && len(d.FenceDevicesOf(n.Name)) == 0 {
			r.Warnings = append(r.Warnings, fmt.Sprintf("node %s has no fence device, so its groups wait for its lease to run out after a crash", n.Name))
		}
	}
	r.Warnings = append(r.Warnings, siteMistakes(d)...)
	return r
}

// Unusable is the report on a file that has met an error.
func Unusable(file string, err error) api.CheckReport {
	r := scope()
	r.Faults = []api.Fault{{Message: err.Error()}}
	if e, ok := errors.AsType[*api.Error](err); ok && len(e.Faults) > 0 {
		r.Faults = e.Faults
	}
	for i := range r.Faults {
		r.Faults[i].File = cmp.Or(r.Faults[i].File, file)
	}
	return r
}

func scope() api.CheckReport {
	return api.CheckReport{
		Checked: []string{"the definition's syntax, names, references, policies, dependencies and timings"},
		NotChecked: []string{"scripts, devices, file systems and addresses on the nodes", "whether all nodes' clocks, versions and files agree",
			"whether a fence device answers"},
	}
}
