package cluster

import "testing"

func TestNodeBySystemID(t *testing.T) {
	d := &Definition{Nodes: []Node{{Name: "n1"}, {Name: "n2.example.com"}, {Name: "n2"}}}
	for id, want := range map[string]string{"n1": "n1", "n1.example.com": "n1", "n2.example.com": "n2.example.com", "n2": "n2", "n3": "", "n10": "", "": "", "xn1": ""} {
		got := ""
		if n := d.NodeBySystemID(id); n != nil {
			got = n.Name
		}
		if got != want {
			t.Errorf("%s is %q, wanted %q", id, got, want)
		}
	}
}
