package disks

import (
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

func TestWhatCountsAsTroubleAndWhatAsSound(t *testing.T) {
	const answers, silent, fails, absent = executor.DiskAnswers, executor.DiskSilent, executor.DiskFails, executor.DiskAbsent
	type each = [][]executor.DiskAnswer // for each resource
	plain, layered := &cluster.ResourceGroup{}, &cluster.ResourceGroup{VolumeGroups: []string{"vg"}}
	for name, c := range map[string]struct {
		group           *cluster.ResourceGroup
		answers         each
		troubled, sound bool
	}{
		"a server's file system beside a disk": {plain, each{{}, {answers}}, false, true},
		"no disk at all":                       {plain, each{{}}, false, false},
		"a missing disk":                       {plain, each{{answers}, {absent}}, false, false},
		"errors":                               {plain, each{{fails}}, true, false},
		"errors of one half of a mirror":       {plain, each{{fails, answers}}, false, false},
		"errors in a volume group":             {layered, each{{fails}}, false, false},
		"one silent disk of a volume group":    {layered, each{{answers, silent}}, true, false},
		"an inactive logical volume":           {layered, each{{answers}, {absent}}, false, true},
		"a volume group that was not found":    {layered, each{{absent}, {answers}}, false, false},
	} {
		results := make([][]executor.DiskTest, len(c.answers))
		for i, list := range c.answers {
			for _, a := range list {
				results[i] = append(results[i], executor.DiskTest{Answer: a})
			}
		}
		if got := sortOut(c.group, results); (len(got.troubled) > 0) != c.troubled || got.sound != c.sound {
			t.Errorf("%s: %+v", name, got)
		}
	}
}
