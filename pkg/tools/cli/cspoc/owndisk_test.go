package cspoc

import (
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

func TestNodeOwnDiskDetection(t *testing.T) {
	for want, seen := range map[string][2]api.Disk{
		"":                    {{Name: "hdisk1", ID: "a"}, {Name: "hdisk1", ID: "b"}},
		"no such disk":        {{Name: "hdisk2", ID: "a"}, {Name: "hdisk1", ID: "b"}},
		"shared by n1 and n2": {{Name: "hdisk1", ID: "a"}, {Name: "hdisk7", ID: "a"}},
		"volume group datavg": {{Name: "hdisk1", ID: "a"}, {Name: "hdisk7", ID: "a", VolumeGroup: "datavg"}},
		"repository repo":     {{Name: "hdisk1", Use: "repository repo"}, {Name: "hdisk7", ID: "b"}},
		"it has no PVID":      {{Name: "hdisk1"}, {Name: "hdisk7", ID: "b"}},
		"hdisk7 of node n2":   {{Name: "hdisk1", ID: "a"}, {Name: "hdisk7"}},
	} {
		op := api.RemoteOperation{Nodes: []api.RemoteResult{{Node: "n1", Disks: seen[:1]}, {Node: "n2", Disks: seen[1:]}}}
		if got := notOwn(compareDisks(&op), "n1", "hdisk1"); !strings.Contains(got, want) || (got == "") != (want == "") {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
