package attribute

import (
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// A single-node cluster is created with a default network. Once a script adds another network and moves the node to it,
// that network is implied for service addresses and for the next node.
func TestNetworkInUseIsTheDefault(t *testing.T) {
	d := &cluster.Definition{Name: "c", Nodes: []cluster.Node{{Name: "n1", Addresses: map[string]string{"net_ether_01": "10.1.1.1/24"}}}, Networks: []cluster.Network{{Name: "net_ether_01"}}}
	class := func(name string) *Class { return classOf(name) }
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	must(class("network").Add(d, "lan", nil))
	must(class("node").Modify(d, "n1", []Assignment{{Attribute: "ADDRESSES", Value: "lan:10.1.1.1/24"}}))
	must(class("service_ip").Add(d, "svc", []Assignment{{Attribute: "ADDRESS", Value: "10.1.1.10"}}))
	must(class("node").Add(d, "n2", []Assignment{{Attribute: "COMMPATH", Value: "10.1.1.2"}}))
	if d.ServiceIP("svc").Network != "lan" || d.Node("n2").Addresses["lan"] == "" {
		t.Errorf("%+v %+v", d.ServiceIPs, d.Nodes)
	}
}
