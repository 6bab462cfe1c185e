package goal

import (
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

func TestKeptAddresses(t *testing.T) {
	with := func(state string, addresses ...api.Address) *api.Status {
		return &api.Status{Nodes: []api.Node{{Name: "n1", State: state, Incarnation: 1, Addresses: addresses}}}
	}
	stays := api.Address{Kind: api.AddressPersistent, Address: "10.0.0.1"}
	before := with(api.NodeNormal, stays, api.Address{Kind: api.AddressPersistent, Address: "10.0.0.2"},
		api.Address{Kind: api.AddressService, Address: "10.0.0.3"})
	if got := KeptAddresses(before, with(api.NodeDead, stays)); len(got) != 1 || !strings.Contains(got[0], "10.0.0.2") {
		t.Errorf("of an absent node: %q", got)
	}
	if got := KeptAddresses(before, with(api.NodeNormal, stays)); len(got) != 0 {
		t.Errorf("of a node that has the change: %q", got)
	}
}
