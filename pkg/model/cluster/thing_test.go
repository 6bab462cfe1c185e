package cluster

import (
	"strings"
	"testing"
)

func TestThings(t *testing.T) {
	d := &Definition{
		ServiceIPs:  []ServiceIP{{Name: "ip", Address: "::ffff:10.0.0.1"}},
		FileSystems: []FileSystem{{Name: "own", Device: "/dev/a", MountPoint: "/a", Type: "ext4"}, {Name: "bound", Device: "/x", MountPoint: "/b", Type: "bind"}},
		ApplicationControllers: []ApplicationController{{Name: "scripts", StartScript: "/a"},
			{Name: "agent", Agent: "ocf:heartbeat:pgsql", Params: map[string]string{"user": "u", "password": "hidden away"}}},
		VolumeGroups: []VolumeGroup{{Name: "vg"}},
	}
	g := &ResourceGroup{ServiceIPs: []string{"ip"}, FileSystems: []string{"own", "bound", "none"}, Applications: []string{"scripts", "agent"}, VolumeGroups: []string{"vg"}}
	var names, holds []string
	for _, x := range d.Things(g) {
		names, holds = append(names, x.Name), append(holds, x.Holds)
		if strings.Contains(x.Key, "hidden") {
			t.Errorf("a secret stands in a key: %s", x.Key)
		}
	}
	if got := strings.Join(names, ", "); got != "volume_group vg, service_ip ip, file_system own, file_system bound, application scripts, application agent" {
		t.Error(got)
	}
	if got := strings.Join(holds, ", "); got != "volume group vg, address 10.0.0.1, device /dev/a, , application scripts, application agent" {
		t.Error(got)
	}
	a := d.ApplicationControllers[1]
	before := ApplicationKey(&a)
	a.Params = map[string]string{"password": "hidden away", "user": "u"}
	if ApplicationKey(&a) != before {
		t.Error("the same parameters make another key")
	}
	a.Params["user"] = "v"
	if ApplicationKey(&a) == before {
		t.Error("another parameter makes the same thing")
	}
}
