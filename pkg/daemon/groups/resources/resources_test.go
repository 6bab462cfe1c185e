package resources

import (
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

func TestResourcesOf(t *testing.T) {
	d := testDefinition(t)
	list, err := Of(d, d.Group("g"), "n1")
	if err != nil || names(list) != "ip ip2 fs app" {
		t.Fatalf("%v, %v", names(list), err)
	}
	if a := list[0].IP; a.Prefix != 20 || a.NodeAddress != "10.1.0.1/24" || a.Network != "net1" || a.Address != "10.1.0.9" {
		t.Errorf("resolved as %+v", *a)
	}
	if a := list[1].IP; a.Prefix != 28 || a.Interface != "eth7" {
		t.Errorf("resolved as %+v", *a)
	}
	d.Group("g").FSBeforeIP = true
	if list, _ = Of(d, d.Group("g"), "n1"); names(list) != "fs ip ip2 app" {
		t.Errorf("file systems first: %s", names(list))
	}
	if p, err := PersistentIPsOf(d, "n1"); err != nil || names(p) != "per" {
		t.Errorf("persistent addresses: %v %v", p, err)
	}
	if p, err := PersistentIPsOf(d, "n2"); err != nil || len(p) != 0 {
		t.Errorf("persistent addresses of another node: %v %v", p, err)
	}
	for _, spoil := range []func(g *cluster.ResourceGroup){
		func(g *cluster.ResourceGroup) { g.ServiceIPs = []string{"none"} },
		func(g *cluster.ResourceGroup) { g.FileSystems = []string{"none"} },
		func(g *cluster.ResourceGroup) { g.Applications = []string{"none"} },
	} {
		g := *d.Group("g")
		spoil(&g)
		if _, err := Of(d, &g, "n1"); err == nil || !strings.Contains(err.Error(), "none") {
			t.Errorf("a name that is not defined: %v", err)
		}
	}
	if _, err := Of(d, d.Group("g"), "n9"); err == nil {
		t.Error("a node that is not defined")
	}
}

// Differ lists the resources that a change of the definition removes from a group and adds to it.
func TestDiffer(t *testing.T) {
	old, fresh := testDefinition(t), testDefinition(t)
	fresh.ServiceIP("ip").Address = "10.1.0.19"
	fresh.Group("g").ServiceIPs = []string{"ip"}
	a, _ := Of(old, old.Group("g"), "n1")
	b, _ := Of(fresh, fresh.Group("g"), "n1")
	if gone, added := names(Differ(a, b)), names(Differ(b, a)); gone != "ip ip2" || added != "ip" {
		t.Errorf("gone %q, added %q", gone, added)
	}
	if len(Differ(a, a)) != 0 {
		t.Error("no change is a change")
	}
}
