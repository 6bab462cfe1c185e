package inspect

import (
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

func TestVerificationErrorPersistsUntilRepaired(t *testing.T) {
	report := &api.VerifyReport{Findings: []api.Finding{
		{Check: "V0406", Severity: api.SeverityError, Node: "n2", Object: "file_system data", Saw: "/etc/fstab mounts it at boot"},
		{Check: "V0604", Severity: api.SeverityError, Waived: "known"},
		{Check: "V0403", Severity: api.SeverityWarning},
		{Check: "V0201", Severity: api.SeverityError, Node: "n3"},
	}}
	var s standing
	now := time.Now()
	if got := s.take(report, now); len(got) > 0 || s.due(now, now.Add(time.Second)) || !s.due(now, now.Add(recheckSoon)) {
		t.Errorf("one look has raised %v, or the next one is not due in time", got)
	}
	if got := s.take(report, now); len(got) != 1 || got[0].Sentence() != "the verification fails: V0406 on n2: file_system data: /etc/fstab mounts it at boot" {
		t.Errorf("the second look has raised %+v", got)
	}
	if later := now.Add(time.Hour); s.due(later, later.Add(recheckSoon)) || !s.due(later, later.Add(recheckLater)) {
		t.Error("an old error is not checked at the slower pace")
	}
	if got := s.take(&api.VerifyReport{}, now); len(got) > 0 || s.due(now, now.Add(time.Hour)) {
		t.Errorf("after the repair %v stands, or the looks go on", got)
	}
}

// A table mounts a file system of FILESYSTEM=ALL at boot. That error must stand, unless the node shows it itself.
func TestResourceErrorStandsUnlessItIsShown(t *testing.T) {
	d := &cluster.Definition{VolumeGroups: []cluster.VolumeGroup{{Name: "vg"}}, ResourceGroups: []cluster.ResourceGroup{
		{Name: "rg", Nodes: []string{"n1", "n2"}, VolumeGroups: []string{"vg"}, AllFileSystems: true}}}
	view := &state.State{Definition: d}
	stands := func(object string) bool {
		r := api.VerifyReport{Findings: []api.Finding{{Check: "V0411", Severity: api.SeverityError, Node: "n2", Object: object}}}
		return len(errorsOf(withoutShown(t.Context(), r, view))) > 0
	}
	if !stands("file_systems_of vg") || !stands("volume_group vg") {
		t.Error("an error that nothing else shows is dropped")
	}
	d.Dependencies = []cluster.Dependency{{Parent: "disks", Child: "rg"}}
	if stands("volume_group vg") {
		t.Error("disks that a parent group may attach are an error")
	}
	view.Concerns = concern.Board{{Node: "n2", Code: "table_differs", Object: "vg"}}
	if stands("file_systems_of vg") {
		t.Error("the error is shown twice")
	}
}
