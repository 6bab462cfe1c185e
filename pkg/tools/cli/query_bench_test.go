package cli

import (
	"fmt"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// manyGroups gives the lab groups with an address and an application each.
func (l *lab) manyGroups(n int) {
	var addresses, applications, groups strings.Builder
	var live []api.Group
	for i := range n {
		name := fmt.Sprintf("rg%04d", i)
		fmt.Fprintf(&addresses, "  - {name: %s_ip, address: 10.1.%d.%d, network: net1}\n", name, 2+i/250, 1+i%250)
		fmt.Fprintf(&applications, "  - {name: %s_app, start_script: /ha/start, stop_script: /ha/stop}\n", name)
		fmt.Fprintf(&groups, "  - {name: %s, nodes: [node1, node2], service_ips: [%[1]s_ip], applications: [%[1]s_app]}\n", name)
		live = append(live, api.Group{Name: name, Nodes: []string{"node1", "node2"},
			Instances:    []api.Instance{{Node: "node1", State: api.GroupOnline}, {Node: "node2", State: api.GroupOffline}},
			Applications: []api.Application{{Name: name + "_app", Node: "node1", State: api.AppNotMonitored}},
			Resources: []api.Resource{{Kind: "service_ip", Name: name + "_ip", Node: "node1", State: "running"},
				{Kind: "application", Name: name + "_app", Node: "node1", State: "running"}}})
	}
	l.backend.SetYAML(`name: c1
nodes:
  - {name: node1, addresses: {net1: 10.1.1.1/16}}
  - {name: node2, addresses: {net1: 10.1.1.2/16}}
networks: [net1]
service_ips:
` + addresses.String() + "application_controllers:\n" + applications.String() + "resource_groups:\n" + groups.String())
	l.backend.Change(func(st *api.Status) { st.Groups = live })
}

// The time of a query should grow with the number of groups, not with its square.
func BenchmarkQuery(b *testing.B) {
	for _, command := range []string{"-v query resource_group", "-v query service_ip", "-v query application_controller", "check FORMAT=checkmk"} {
		for _, groups := range []int{150, 600} {
			b.Run(fmt.Sprintf("%s/%d", command, groups), func(b *testing.B) {
				l := newLab(b)
				l.manyGroups(groups)
				for b.Loop() {
					if got := l.run(strings.Fields(command)...); got.status != 0 || !strings.Contains(got.out, fmt.Sprintf("rg%04d", groups-1)) {
						b.Fatalf("status %d: %s", got.status, got.errors)
					}
				}
			})
		}
	}
}
