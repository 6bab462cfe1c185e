package health

import (
	"reflect"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

func TestRequest(t *testing.T) {
	for command, want := range map[string]api.Request{
		"clmgr online cluster":                                {Op: api.OpStart},
		"clmgr online node a,b":                               {Op: api.OpStart, Nodes: []string{"a", "b"}},
		"clmgr clear node a":                                  {Op: api.OpClear, Node: "a"},
		"clmgr confirm node_down a":                           {Op: api.OpConfirmDown, Node: "a"},
		"clmgr online resource_group g,h SITE=s":              {Op: api.OpOnline, Groups: []string{"g", "h"}, Site: "s"},
		"clmgr move resource_group g NODE=a CHILDREN=restart": {Op: api.OpMove, Groups: []string{"g"}, Node: "a", RestartChildren: true},
		"clmgr restart application_controller app":            {Op: api.OpRestart, Applications: []string{"app"}},
	} {
		if got, ok := AdvisedRequest(command); !ok || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: %+v, %v", command, got, ok)
		}
		for _, text := range []string{"see clmgr status. Then run " + command, "run " + command + ", then clmgr clear node z", "(run " + command + ")"} {
			if got := CommandWithin(text); got != command {
				t.Errorf("%s: found %q", text, got)
			}
		}
	}
	for _, command := range []string{"", "clmgr", "clmgr online node", "clmgr explain g", "kill 1 2 3", "clmgr online node NODE",
		"clmgr confirm data_loss g NODE=NAME", "clmgr online node a MANAGE=manual"} {
		if _, ok := AdvisedRequest(command); ok || CommandWithin(command) != "" {
			t.Errorf("%q is taken for a request", command)
		}
	}
}
