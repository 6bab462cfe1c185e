package attribute

import (
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

func TestAgentAttributes(t *testing.T) {
	d := &cluster.Definition{Name: "c", Nodes: []cluster.Node{{Name: "n1"}}, ApplicationControllers: []cluster.ApplicationController{{Name: "app", StartScript: "/a", StopScript: "/b"}},
		ResourceGroups: []cluster.ResourceGroup{{Name: "rg", Nodes: []string{"n1"}, Applications: []string{"app"}}}}
	d.Defaults()
	c, err := FindClass("application_controller")
	if err != nil {
		t.Fatal(err)
	}
	set := func(name string, pairs ...string) error {
		var list []Assignment
		for _, p := range pairs {
			k, v, _ := strings.Cut(p, "=")
			list = append(list, Assignment{Attribute: k, Value: v})
		}
		if c.Has(d, name) {
			return c.Modify(d, name, list)
		}
		return c.Add(d, name, list)
	}
	get := func(name, attribute string) string {
		v, err := c.Get(d, name, attribute)
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
	if err := set("web", "AGENT=ocf:heartbeat:nginx", `PARAMS=configfile:/etc/nginx.conf options:'-g "a b"' test_pass:x7`); err != nil {
		t.Fatal(err)
	}
	if got := get("web", "PARAMS"); got != `configfile:/etc/nginx.conf 'options:-g "a b"' test_pass:***` {
		t.Error(got)
	}
	if err := set("web", "PARAMS="+get("web", "PARAMS")); err != nil || d.ApplicationController("web").Params["test_pass"] != "x7" {
		t.Errorf("%v %v", err, d.ApplicationController("web").Params)
	}
	if v := get("web", "START_TIMEOUT"); v != "" {
		t.Errorf("the agent's own start timeout is shown as %q", v)
	}
	if v := get("app", "START_TIMEOUT"); v != "60" {
		t.Errorf("a script's start timeout is shown as %q", v)
	}
	if err := set("half"); err == nil || !strings.Contains(err.Error(), "STARTSCRIPT is required") {
		t.Error(err)
	}
	if err := set("app", "AGENT=user:x", "STARTSCRIPT=", "STOPSCRIPT="); err != nil {
		t.Fatal(err)
	}
	if a := d.ApplicationController("app"); a.StartTimeout != 0 || len(d.Validate()) > 0 {
		t.Errorf("%+v %v", a, d.Validate())
	}
	if err := set("app", "STARTSCRIPT=/x"); err != nil {
		t.Fatal(err)
	}
	if len(d.Validate()) == 0 {
		t.Error("scripts and an agent are taken together")
	}
}

func TestMinutes(t *testing.T) {
	d := &cluster.Definition{Name: "c"}
	c, _ := FindClass("cluster")
	for in, want := range map[string]time.Duration{"5": 5 * time.Minute, "1440": 24 * time.Hour, "90s": 90 * time.Second, "": 0} {
		if err := c.Attribute("FC_SYNC_INTERVAL").set(d, "c", in); err != nil || d.Settings.CollectionInterval != want {
			t.Errorf("%q: %v, %v", in, d.Settings.CollectionInterval, err)
		}
	}
	for _, in := range []string{"0", "1441", "x", "-5", "-5m"} {
		if err := c.Attribute("FC_SYNC_INTERVAL").set(d, "c", in); err == nil {
			t.Errorf("%q is taken", in)
		}
	}
}

// FILESYSTEM=ALL takes the place of the list, and setting a list clears it.
func TestAllFileSystemsAsAttribute(t *testing.T) {
	d := &cluster.Definition{Name: "c", Nodes: []cluster.Node{{Name: "n1"}, {Name: "n2"}}, VolumeGroups: []cluster.VolumeGroup{{Name: "data-vg"}},
		ResourceGroups: []cluster.ResourceGroup{{Name: "g", Nodes: []string{"n1", "n2"}, VolumeGroups: []string{"data-vg"}, AllFileSystems: true}}}
	if p := d.Validate(); len(p) > 0 {
		t.Fatal(p)
	}
	d.FileSystems = []cluster.FileSystem{{Name: "fs", Device: "/dev/sda1", MountPoint: "/x"}}
	c, err := FindClass("resource_group")
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range []struct {
		set, shown string
		all        bool
	}{{"fs", "fs", false}, {"all", "ALL", true}, {"", "", false}, {"ALL", "ALL", true}, {"fs", "fs", false}} {
		if err := c.Modify(d, "g", []Assignment{{Attribute: "FILESYSTEM", Value: s.set}}); err != nil {
			t.Fatal(err)
		}
		g := d.Group("g")
		if got := c.Attribute("FILESYSTEM").get(d, "g"); got != s.shown || g.AllFileSystems != s.all || s.all && len(g.FileSystems) > 0 {
			t.Errorf("FILESYSTEM=%s: shown as %q, %+v", s.set, got, g)
		}
	}
}

func TestResourceOrderAttributes(t *testing.T) {
	class, err := FindClass("resource_group")
	if err != nil {
		t.Fatal(err)
	}
	d := &cluster.Definition{Name: "c", ServiceIPs: []cluster.ServiceIP{{Name: "a"}}, FileSystems: []cluster.FileSystem{{Name: "f", MountPoint: "/f"}},
		ApplicationControllers: []cluster.ApplicationController{{Name: "x"}, {Name: "y"}}, ResourceGroups: []cluster.ResourceGroup{{Name: "g",
			ServiceIPs: []string{"a"}, FileSystems: []string{"f"}, Applications: []string{"x", "y"}}}}
	g := d.Group("g")
	for _, c := range []struct{ name, value, want, err string }{
		{"AFTER", "a:x,y:f,y:a", "a:x,y:f,y:a", ""},
		{"AFTER", "a", "", "LATER:EARLIER"},
		{"AFTER", "a:x,a:x", "", "twice"},
		{"AFTER", "", "", ""},
		{"SERIAL", "y,x", "y,x", ""},
		{"SERIAL", "y,y", "", "twice"},
		{"PARALLEL", "x,y", "x,y", ""},
	} {
		err := class.Set(d, "g", c.name, c.value)
		if c.err != "" {
			if err == nil || !strings.Contains(err.Error(), c.err) {
				t.Errorf("%s=%s: %v", c.name, c.value, err)
			}
			continue
		}
		if got := class.Attribute(c.name).get(d, "g"); err != nil || got != c.want {
			t.Errorf("%s=%s: %q, %v", c.name, c.value, got, err)
		}
	}
	if g.After != nil || len(d.Stages(g)) == 0 {
		t.Errorf("%v", g.After)
	}
}

// A method limited to one group is deleted with that group, because it would otherwise notify about everything.
func TestMethodIsDeletedWithItsOnlyGroup(t *testing.T) {
	d := &cluster.Definition{Name: "c", Nodes: []cluster.Node{{Name: "n1"}}, ResourceGroups: []cluster.ResourceGroup{{Name: "g", Nodes: []string{"n1"}}},
		Methods: []cluster.Method{{Name: "m", Type: cluster.MethodNotify, File: "/ha/tell", Groups: []string{"g"}}}}
	c, err := FindClass("resource_group")
	if err != nil {
		t.Fatal(err)
	}
	if err := c.Delete(d, "g", false); err == nil {
		t.Error("the group went although a method is for it")
	}
	if err := c.Delete(d, "g", true); err != nil || len(d.Methods) != 0 {
		t.Errorf("%v %+v", err, d.Methods)
	}
}

// A preference is accepted in upper or lower case and stored in its canonical spelling.
func TestDistributionIsCaseInsensitive(t *testing.T) {
	class, err := FindClass("network")
	if err != nil {
		t.Fatal(err)
	}
	for _, preference := range []string{"acs", "CS", "acpls", "NOALI"} {
		d := session(t)
		if err := class.Set(d, "net1", "RESOURCE_DIST_PREF", preference); err != nil || d.Networks[0].Distribution != strings.ToUpper(preference) {
			t.Errorf("%s: %v, %q", preference, err, d.Networks[0].Distribution)
		}
	}
}

func TestSessionProducesValidDefinition(t *testing.T) {
	for _, p := range session(t).Validate() {
		t.Error(p)
	}
}
