package update

import (
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

func TestCopiesThatHoldUpdateBack(t *testing.T) {
	for name, c := range map[string]struct {
		primary, copy, secondary string
		sole, behind, catchesUp  bool
	}{
		"current":            {api.GroupOnline, api.CopyCurrent, api.GroupOnline, false, false, false},
		"catching up":        {api.GroupOnline, api.CopyStale, api.GroupAcquiring, true, true, true},
		"not reported":       {api.GroupOnline, api.CopyCurrent, "", false, true, false},
		"kept":               {api.GroupOnline, api.CopyKept, api.GroupError, true, true, false},
		"stale while parked": {api.GroupOffline, api.CopyStale, "", true, false, false},
	} {
		st := &api.Status{Groups: []api.Group{{Name: "db", Nodes: []string{"n1", "n2"},
			Instances: []api.Instance{{Node: "n1", State: c.primary}, {Node: "n2", State: api.GroupOffline, Secondary: c.secondary}},
			Copies:    &api.Copies{Nodes: []api.Copy{{Node: "n1", State: api.CopyCurrent}, {Node: "n2", State: c.copy}}}}}}
		if n1, n2 := dataOn(st, "n1"), dataOn(st, "n2"); n1.Sole != "" != c.sole || n2.Behind != "" != c.behind || n2.CatchesUp != c.catchesUp {
			t.Errorf("%s: %+v, %+v", name, n1, n2)
		}
	}
}
