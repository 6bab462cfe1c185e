package evidence

import (
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

func TestOnlyAChangeOfItsOwnHasAGroupInspectedAgain(t *testing.T) {
	old := &cluster.Definition{
		ResourceGroups: []cluster.ResourceGroup{{Name: "shop", Applications: []string{"web"}, Conditions: []string{"proxy"}, FileSystems: []string{"data"}},
			{Name: "other", Applications: []string{"mail"}}},
		ApplicationControllers: []cluster.ApplicationController{{Name: "web", Monitors: []string{"probe"}}, {Name: "mail"}},
		ApplicationMonitors:    []cluster.ApplicationMonitor{{Name: "probe"}},
		Conditions:             []cluster.Condition{{Name: "proxy"}},
		FileSystems:            []cluster.FileSystem{{Name: "data"}}}
	for what, change := range map[string]func(*cluster.Definition){
		"another group": func(d *cluster.Definition) { d.ApplicationControllers[1].StartScript = "/x" },
		"the group":     func(d *cluster.Definition) { d.ResourceGroups[0].Conditions = nil },
		"application":   func(d *cluster.Definition) { d.ApplicationControllers[0].Config = []string{"/x"} },
		"monitor":       func(d *cluster.Definition) { d.ApplicationMonitors[0].MonitorMethod = "/x" },
		"condition":     func(d *cluster.Definition) { d.Conditions[0].Processes = []string{"x"} },
		"file system":   func(d *cluster.Definition) { d.FileSystems[0].Device = "/dev/x" },
	} {
		d, was := old.Clone(), definedAs{old}
		if change(d); was.still(d, d.Group("shop")) != (what == "another group") {
			t.Errorf("a change of %s is misjudged", what)
		}
	}
}
