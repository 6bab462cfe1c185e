package cluster

import "testing"

func TestChangeTouchesOnlyItsGroups(t *testing.T) {
	old := &Definition{
		ResourceGroups: []ResourceGroup{{Name: "shop", Applications: []string{"web"}, Conditions: []string{"proxy"}, FileSystems: []string{"data"}},
			{Name: "other", Applications: []string{"mail"}}},
		ApplicationControllers: []ApplicationController{{Name: "web", Monitors: []string{"probe"}}, {Name: "mail"}},
		ApplicationMonitors:    []ApplicationMonitor{{Name: "probe"}},
		Conditions:             []Condition{{Name: "proxy"}},
		FileSystems:            []FileSystem{{Name: "data"}}}
	for _, c := range []struct {
		what      string
		shop, all bool
		change    func(*Definition)
	}{
		{"another group", false, false, func(d *Definition) { d.ApplicationControllers[1].StartScript = "/x" }},
		{"the group", true, false, func(d *Definition) { d.ResourceGroups[0].Conditions = nil }},
		{"application", true, false, func(d *Definition) { d.ApplicationControllers[0].Config = []string{"/x"} }},
		{"monitor", true, false, func(d *Definition) { d.ApplicationMonitors[0].MonitorMethod = "/x" }},
		{"condition", true, false, func(d *Definition) { d.Conditions[0].Processes = []string{"x"} }},
		{"file system", true, true, func(d *Definition) { d.FileSystems[0].Device = "/dev/x" }},
		{"waiver", false, true, func(d *Definition) { d.Waivers = []Waiver{{Name: "w"}} }},
	} {
		d := old.Clone()
		if c.change(d); d.Touches(old, "shop") != c.shop || d.Indexed().TouchesAll(old) != c.all {
			t.Errorf("a change of %s is misjudged", c.what)
		}
	}
}
