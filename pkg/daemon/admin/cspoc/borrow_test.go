package cspoc

import (
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/lvm"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

func TestVolumeGroupIsBorrowedOnlyIfTheClusterCannotStartIt(t *testing.T) {
	for name, c := range map[string]struct {
		group *state.Group
		idle  bool
	}{
		"unknown":            {nil, false},
		"offline":            {&state.Group{Offline: true}, false},
		"suspended":          {&state.Group{Suspended: true}, true},
		"suspended but held": {&state.Group{Suspended: true, Instances: map[string]*state.Instance{"n2": {Held: true}}}, false},
	} {
		view := &state.State{Groups: map[string]*state.Group{"rg1": c.group}, Definition: &cluster.Definition{VolumeGroups: []cluster.VolumeGroup{{Name: "datavg"}},
			ResourceGroups: []cluster.ResourceGroup{{Name: "rg1", Nodes: []string{"n1", "n2"}, VolumeGroups: []string{"datavg"}}}}}
		if err := checkIdle(view, &lvm.VolumeChange{Op: lvm.AddVolume, VolumeGroup: "datavg"}); (err == nil) != c.idle {
			t.Errorf("%s: %v", name, err)
		}
		if checkIdle(view, &lvm.VolumeChange{Op: lvm.DeleteGroup, VolumeGroup: "datavg"}) == nil {
			t.Errorf("%s: a volume group of the definition may be deleted", name)
		}
	}
}
