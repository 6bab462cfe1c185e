package reconfig

import (
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

func shop() *cluster.Definition {
	return &cluster.Definition{
		ServiceIPs:   []cluster.ServiceIP{{Name: "ip", Address: "10.0.0.1"}, {Name: "ip2", Address: "10.0.0.2"}},
		VolumeGroups: []cluster.VolumeGroup{{Name: "vg"}, {Name: "vg2"}},
		FileSystems: []cluster.FileSystem{{Name: "logs", Device: "/dev/vg2/logs", MountPoint: "/srv/data/logs"},
			{Name: "data", Device: "/dev/vg/data", MountPoint: "/srv/data"}, {Name: "spare", Device: "/dev/vg/spare", MountPoint: "/spare"}},
		NFSExports: []cluster.NFSExport{{Name: "share", Directory: "/srv/data/share"}},
		ApplicationControllers: []cluster.ApplicationController{{Name: "db", Agent: "systemd:db"},
			{Name: "web", StartScript: "/opt/start", StopScript: "/opt/stop"}},
		ResourceGroups: []cluster.ResourceGroup{{Name: "g", Nodes: []string{"n1"}, ServiceIPs: []string{"ip"}, VolumeGroups: []string{"vg", "vg2"},
			FileSystems: []string{"logs", "data"}, NFSExports: []string{"share"}, Applications: []string{"db", "web"}}},
	}
}

func names(parts []*Part) string {
	var out []string
	for _, p := range parts {
		out = append(out, p.step.Name)
	}
	return strings.Join(out, " ")
}

// logged returns the state after the change, as the log has it for a node that holds the group.
func logged(t *testing.T, old, d *cluster.Definition) *state.State {
	v := state.New()
	v.Definition, v.DefinitionVersion = old, 1
	v.Groups = map[string]*state.Group{"g": {Name: "g", Instances: map[string]*state.Instance{"n1": {Held: true, State: state.Online}}}}
	v, res := state.Apply(v, state.Entry{Index: 9, Command: &state.Command{SetDefinition: &state.SetDefinition{Base: 1, Definition: d, Keep: true}}})
	if res.Refused != "" {
		t.Fatal(res.Refused)
	}
	return v
}

func TestUsersOfChangedResourceAreRestarted(t *testing.T) {
	type def = *cluster.Definition
	for _, c := range []struct {
		what        string
		edit        func(d def)
		stop, start string
		interrupts  bool
	}{
		{"a new device", func(d def) { d.FileSystem("data").Device = "/dev/vg/new" }, "web db share logs data", "data logs share db web", true},
		{"a new device for the inner one", func(d def) { d.FileSystem("logs").Device = "/dev/vg2/new" }, "web db logs", "logs db web", true},
		{"a file system goes", func(d def) { d.Group("g").FileSystems = []string{"data"} }, "web db logs", "db web", true},
		{"a file system comes", func(d def) { d.Group("g").FileSystems = []string{"logs", "data", "spare"} }, "", "spare", false},
		{"one comes around the others", func(d def) {
			d.FileSystem("spare").MountPoint, d.Group("g").FileSystems = "/srv", []string{"logs", "data", "spare"}
		}, "web db share logs data", "spare data logs share db web", true},
		{"a volume group goes", func(d def) { d.Group("g").VolumeGroups = []string{"vg"} }, "web db logs vg2", "logs db web", true},
		{"another address", func(d def) { d.ServiceIP("ip").Address = "10.0.0.9" }, "web db ip", "ip db web", true},
		{"an address in the place of another", func(d def) { d.Group("g").ServiceIPs = []string{"ip2"} }, "web db ip", "ip2 db web", true},
		{"a second address", func(d def) { d.Group("g").ServiceIPs = []string{"ip", "ip2"} }, "", "ip2", false},
		{"an address goes", func(d def) { d.Group("g").ServiceIPs = nil }, "ip", "", false},
		{"another label", func(d def) { d.ServiceIP("ip").Name, d.Group("g").ServiceIPs = "new", []string{"new"} }, "ip", "new", false},
		{"other clients of an export", func(d def) { d.NFSExport("share").Clients = []string{"a"} }, "ip share", "share ip", false},
		{"another unit", func(d def) { d.ApplicationController("db").Agent = "systemd:pg" }, "db", "db", true},
		{"another unit, with something after it", func(d def) {
			d.ApplicationController("db").Agent, d.Group("g").After = "systemd:pg", map[string][]string{"web": {"db"}}
		}, "web db", "db web", true},
		{"an application goes", func(d def) { d.Group("g").Applications = []string{"db"} }, "web", "", false},
		{"attributes that count at the next start", func(d def) {
			d.FileSystem("data").Options, d.ApplicationController("web").StartScript, d.ServiceIP("ip").Prefix = "noatime", "/opt/new", 16
			d.Group("g").Applications, d.Group("g").Serial = []string{"web", "db"}, []string{"web", "db"}
		}, "", "", false},
	} {
		d := shop()
		c.edit(d)
		for how, p := range map[string]Plan{"shown": Between(shop(), d, "g", "n1"), "done": Pending(logged(t, shop(), d), "g", "n1")} {
			if names(p.Stop) != c.stop || names(p.Start) != c.start || p.Interrupts() != c.interrupts {
				t.Errorf("%s, as it is %s: stop %q, start %q, interrupts %v", c.what, how, names(p.Stop), names(p.Start), p.Interrupts())
			}
		}
	}
}

func TestPartOnPendingStorageIsNotCheckable(t *testing.T) {
	d := shop()
	d.FileSystem("data").Device = "/dev/vg/new"
	var checkable []*Part
	for _, p := range Between(shop(), d, "g", "n1").Start {
		if p.Checkable() {
			checkable = append(checkable, p)
		}
	}
	if got := names(checkable); got != "data web" {
		t.Errorf("checkable: %s", got)
	}
}

func TestDeviceMayBeOnVolumeGroup(t *testing.T) {
	for device, want := range map[string]bool{"/dev/a-vg/lv": true, "/dev/other/lv": false, "/dev/mapper/a--vg-lv": true, "/dev/mapper/other-lv": false,
		"/dev/fslv00": true, "UUID=1": true, "/dev/disk/by-label/x": true, "/images/a.img": false, "server:/x": false} {
		if mayBeOn(&cluster.FileSystem{Device: device}, "a-vg") != want {
			t.Errorf("%s: not %v", device, want)
		}
	}
}
