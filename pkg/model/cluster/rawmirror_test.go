package cluster

import "testing"

func TestRawDiskOnAMirrorNeedsItInItsGroup(t *testing.T) {
	for _, c := range []struct {
		device  string
		mirrors []string
		valid   bool
	}{{"/dev/holdfast/m", []string{"m"}, true}, {"/dev/holdfast/m", nil, false}, {"/dev/holdfast/other", []string{"m"}, false}} {
		d := &Definition{Name: "c", Networks: []Network{{Name: "net"}},
			Nodes:          []Node{{Name: "a", Addresses: map[string]string{"net": "192.0.2.1/24"}}, {Name: "b", Addresses: map[string]string{"net": "192.0.2.2/24"}}},
			MirroredDisks:  []MirroredDisk{{Name: "m", Disk: "/dev/vg0/m"}},
			RawDisks:       []RawDisk{{Name: "redo", Device: c.device}},
			ResourceGroups: []ResourceGroup{{Name: "rg", Nodes: []string{"a", "b"}, MirroredDisks: c.mirrors, RawDisks: []string{"redo"}}}}
		d.Defaults()
		if err := d.Validate(); (err == nil) != c.valid {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
