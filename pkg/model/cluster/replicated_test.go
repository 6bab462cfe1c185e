package cluster

import (
	"reflect"
	"strings"
	"testing"
)

func replicatedCluster() *Definition {
	return &Definition{Name: "c", Networks: []Network{{Name: "lan"}},
		Nodes: []Node{{Name: "a", Addresses: map[string]string{"lan": "10.0.0.1/24"}}, {Name: "b", Addresses: map[string]string{"lan": "10.0.0.2/24"}},
			{Name: "c1", Addresses: map[string]string{"lan": "10.0.0.3/24"}}},
		MirroredDisks:          []MirroredDisk{{Name: "shop", Disk: "/dev/vg0/shop"}},
		FileSystems:            []FileSystem{{Name: "files", Device: "/dev/holdfast/shop", MountPoint: "/shop"}},
		ApplicationControllers: []ApplicationController{{Name: "pg", Agent: AgentPgsql, Promotable: true, Params: map[string]string{"pgdata": "/srv/pg"}}},
		ResourceGroups: []ResourceGroup{{Name: "web", Nodes: []string{"a", "b"}, MirroredDisks: []string{"shop"}, FileSystems: []string{"files"}},
			{Name: "db", Nodes: []string{"a", "b", "c1"}, Applications: []string{"pg"}}}}
}

func TestReplicatedGroupsStartAnywhereAndNeverFallBack(t *testing.T) {
	d := replicatedCluster()
	if problems := d.Validate(); problems != nil {
		t.Fatal(problems)
	}
	d.Defaults()
	for i := range d.ResourceGroups {
		if g := &d.ResourceGroups[i]; g.Startup != OnlineOnFirstAvailable || g.Fallback != NeverFallback || !d.Replicated(g).Synchronous {
			t.Errorf("%s: %s, %s, %+v", g.Name, g.Startup, g.Fallback, d.Replicated(g))
		}
	}
}

func TestMirrorComesBeforeWhatLiesOnIt(t *testing.T) {
	d := replicatedCluster()
	g := &d.ResourceGroups[0]
	d.VolumeGroups, g.VolumeGroups, g.After = []VolumeGroup{{Name: "vg"}}, []string{"vg"}, map[string][]string{"files": {"vg"}}
	want := [][]Step{{{Class: "mirrored_disk", Name: "shop"}}, {{Class: "volume_group", Name: "vg"}}, {{Class: "file_system", Name: "files"}}}
	if got := d.Stages(g); !reflect.DeepEqual(got, want) {
		t.Errorf("got %v", got)
	}
}

func TestRefusedReplication(t *testing.T) {
	second := func(m MirroredDisk) func(*Definition) {
		return func(d *Definition) { d.MirroredDisks = append(d.MirroredDisks, m) }
	}
	for want, change := range map[string]func(d *Definition){
		"would not be mirrored":     func(d *Definition) { d.FileSystems[0].Device = "/dev/mapper/vg0-shop" },
		"belongs to repository":     func(d *Definition) { d.Repositories = []Repository{{Name: "r", Device: "/dev/vg0/shop"}} },
		"moves between nodes":       func(d *Definition) { d.VolumeGroups = []VolumeGroup{{Name: "vg0"}} },
		`"/dev/drbd0" is not valid`: func(d *Definition) { d.MirroredDisks[0].Disk = "/dev/drbd0" },
		"already uses port 7788":    second(MirroredDisk{Name: "two", Disk: "/dev/sdc"}),
		"belongs to mirrored_disk":  second(MirroredDisk{Name: "two", Disk: "/dev/vg0/shop", Port: 7789}),
		"the device of raw_disk":    func(d *Definition) { d.RawDisks = []RawDisk{{Name: "shop", Device: "/dev/sdc"}} },
		"carries the writes":        func(d *Definition) { d.Networks = append(d.Networks, Network{Name: "link"}) },
		"the group has 3 nodes":     func(d *Definition) { d.ResourceGroups[0].Nodes = []string{"a", "b", "c1"} },
		"exists only where":         func(d *Definition) { d.ResourceGroups[0].MirroredDisks = nil },
		"the order is impossible":   func(d *Definition) { d.ResourceGroups[0].Serial = []string{"files", "shop"} },
		"only one such resource":    func(d *Definition) { d.ResourceGroups[0].Applications = []string{"pg"} },
		"has one primary":           func(d *Definition) { d.ResourceGroups[1].Startup = OnlineOnAllAvailable },
		"cannot tell which copy":    func(d *Definition) { d.ApplicationControllers[0].Agent = "ocf:heartbeat:mysql" },
		`unknown value "slave"`:     func(d *Definition) { d.ApplicationControllers[0].Params["rep_mode"] = "slave" },
		"is not absolute":           func(d *Definition) { d.ApplicationControllers[0].CopyMethod = "copy" },
		"only a promotable":         func(d *Definition) { a := &d.ApplicationControllers[0]; a.Promotable, a.CopyMethod = false, "/x" },
		"each standby needs its own": func(d *Definition) {
			d.FileSystems[0].MountPoint, d.ResourceGroups[1].FileSystems = "/srv", []string{"files"}
		},
	} {
		d := replicatedCluster()
		change(d)
		var all string
		for _, p := range d.Validate() {
			all += p.String() + "\n"
		}
		if !strings.Contains(all, want) {
			t.Errorf("no problem says %q:\n%s", want, all)
		}
	}
}
