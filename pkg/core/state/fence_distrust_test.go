package state

import (
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

func TestEditKeepsDistrustOfFenceDevice(t *testing.T) {
	old := &cluster.Definition{FenceDevices: []cluster.FenceDevice{{Name: "sw"}}}
	edited := &cluster.Definition{FenceDevices: []cluster.FenceDevice{{Name: "sw", Timeout: time.Minute}}}
	for code, want := range map[string]bool{problem.FalseOff.Code: true, "": false} {
		change := &tx{s: &State{FenceChecks: map[string]FenceState{"sw": {Failed: "any words", Cause: code}}}}
		change.fitFenceChecks(old, edited)
		if _, kept := change.s.FenceChecks["sw"]; kept != want {
			t.Errorf("a failure with the code %q: kept is %v", code, kept)
		}
	}
}
