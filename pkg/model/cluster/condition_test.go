package cluster

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

// withWitness returns two nodes, a routed witness, and a condition of each kind.
func withWitness() *Definition {
	both := func() []string { return []string{"node1", "node2"} }
	return &Definition{
		Name: "shop",
		Nodes: []Node{
			{Name: "node1", Addresses: map[string]string{"lan": "10.1.1.1/24", "link": "10.2.2.1/24"}},
			{Name: "node2", Addresses: map[string]string{"lan": "10.1.1.2/24", "link": "10.2.2.2/24"}},
			{Name: "wit", Addresses: map[string]string{"lan": "10.9.9.3/24"}, Witness: true}},
		Networks:   []Network{{Name: "lan"}, {Name: "link"}},
		ServiceIPs: []ServiceIP{{Name: "ip", Address: "10.1.1.10", Network: "lan"}},
		Conditions: []Condition{
			{Name: "proxy", Processes: []string{"haproxy"}, Owner: "haproxy"},
			{Name: "leads", Script: "/opt/leads", Args: []string{"a b"}, Interval: 500 * time.Millisecond, Fall: 1},
			{Name: "router", Ping: []string{"192.0.2.1", "2001:db8::1", "10.9.9.3"}},
			{Name: "cached", Group: "cache"}},
		ResourceGroups: []ResourceGroup{
			{Name: "web", Nodes: both(), ServiceIPs: []string{"ip"}, Conditions: []string{"proxy", "leads", "router", "cached"}},
			{Name: "cache", Nodes: both(), Startup: "OAAN"},
			{Name: "ascs", Nodes: both()}, {Name: "ers", Nodes: both()}},
		Dependencies: []Dependency{{Apart: []string{"ascs", "ers"}}},
		Methods:      []Method{{Name: "tell", Type: MethodNotify, File: "/opt/tell", Nodes: []string{"wit"}}},
		Waivers:      []Waiver{{Name: "w", Check: "V1801", Node: "wit", Reason: "one link"}},
	}
}

func TestRulesOfConditionsWitnessesAndPairs(t *testing.T) {
	if problems := withWitness().Validate(); problems != nil {
		t.Fatal(problems)
	}
	ping := func(a string) func(*Definition) { return func(d *Definition) { d.Conditions[2].Ping = []string{a} } }
	also := func(x ...Dependency) func(*Definition) {
		return func(d *Definition) { d.Dependencies = append(d.Dependencies, x...) }
	}
	wit := []string{"wit"}
	for _, c := range []struct {
		spoil      func(d *Definition)
		path, text string
	}{
		{func(d *Definition) { d.Conditions[2].Ping = nil }, "conditions[2]", "checks nothing"},
		{func(d *Definition) { d.Conditions[3] = Condition{Name: "cached", StandbyOf: "ers"} }, "conditions[3].standby_of", "no standby"},
		{func(d *Definition) { d.ServiceIPs[0].RoutedBy = "systemd:route" }, "service_ips[0].routed_by", "can route"},
		{func(d *Definition) { d.ServiceIPs[0].Params = map[string]string{"ip": "x"} }, "service_ips[0].params", "only the agent"},
		{func(d *Definition) { d.ServiceIPs[0].Routed, d.ServiceIPs[0].Address = true, "10.1.1.255" }, "service_ips[0].address", "first or last"},
		{func(d *Definition) {
			d.ServiceIPs[0].RoutedBy, d.ServiceIPs[0].Params = "user:route", map[string]string{"ip": "10.1.1.11"}
		}, "service_ips[0].params.ip", "would route 10.1.1.11"},
		{func(d *Definition) { d.ResourceGroups[0].ProbePort = 70000 }, "resource_groups[0].probe_port", "not a port"},
		{func(d *Definition) { d.ResourceGroups[0].ProbePort, d.ResourceGroups[2].ProbePort = 80, 80 }, "resource_groups[2].probe_port", "group web has"},
		{func(d *Definition) { d.Conditions[0].Script = "/x" }, "conditions[0]", "processes and script cannot"},
		{func(d *Definition) { d.Conditions[1].Owner = "x" }, "conditions[1].owner", "only processes"},
		{func(d *Definition) { d.Conditions[0].Args = wit }, "conditions[0].args", "only a script"},
		{func(d *Definition) { d.Conditions[1].Script = "leads" }, "conditions[1].script", "not absolute"},
		{func(d *Definition) { d.Conditions[1].Interval = time.Millisecond }, "conditions[1].interval", "100ms to 1h"},
		{func(d *Definition) { d.Conditions[1].Rise = -1 }, "conditions[1].rise", "1 to 1000"},
		{func(d *Definition) { d.Conditions[3].Fall = 3 }, "conditions[3].group", "leave out interval"},
		{func(d *Definition) { d.Conditions[1].Name = "proxy" }, "conditions[1].name", "already exists"},
		{ping("router"), "conditions[2].ping[0]", "not an IP address"},
		{ping("::1"), "conditions[2].ping[0]", "always answers"},
		{ping("224.0.0.1"), "conditions[2].ping[0]", "cannot have"},
		{ping("fe80::1%eth0"), "conditions[2].ping[0]", "name of an interface"},
		{ping("::ffff:10.2.2.2"), "conditions[2].ping", "node node2"},
		{ping("10.1.1.10"), "resource_groups[0].conditions[2]", "own address"},
		{func(d *Definition) { d.Conditions[3].Group = "ers" }, "conditions[3].group", "one node only"},
		{func(d *Definition) { d.ResourceGroups[1].Nodes = []string{"node1"} }, "resource_groups[0].conditions[3]", "never pass on node2"},
		{func(d *Definition) { d.ResourceGroups[1].Conditions = []string{"proxy"} }, "resource_groups[1].conditions", "OAAN"},
		{func(d *Definition) { d.ResourceGroups[0].Conditions[0] = "prxy" }, "resource_groups[0].conditions[0]", `did you mean "proxy"`},
		{also(Dependency{Parent: "web", Child: "cache"}), "", "web starts after cache"},

		{func(d *Definition) { d.ResourceGroups[2].Nodes = wit }, "resource_groups[2].nodes[0]", "is a witness"},
		{func(d *Definition) { d.FenceDevices = []FenceDevice{{Name: "f", Agent: "/f", Nodes: wit}} }, "fence_devices[0].nodes[0]", "is a witness"},
		{func(d *Definition) { d.PersistentIPs = []PersistentIP{{Name: "p", Node: "wit"}} }, "persistent_ips[0].node", "is a witness"},
		{func(d *Definition) { d.Backups = []Backup{{Name: "b", Nodes: wit}} }, "backups[0].nodes[0]", "is a witness"},
		{func(d *Definition) { d.Methods[0].Type = MethodVerify }, "methods[0].nodes[0]", "is a witness"},
		{func(d *Definition) { d.Nodes[2].Capacity = 1 }, "nodes[2].witness", "leave out capacity"},
		{func(d *Definition) { d.Nodes[0].Witness, d.Nodes[1].Witness = true, true }, "nodes", "not a witness"},
		{func(d *Definition) {
			d.Networks = append(d.Networks, Network{Name: "far"})
			d.Nodes[2].Addresses = map[string]string{"far": "10.9.9.3"}
		}, "nodes[2].addresses", "no network of the other nodes"},
		{func(d *Definition) { d.Networks[0].ProbeTargets = []string{"10.9.9.254"} }, "networks[0].probe_targets[0]", "not in the subnet"},

		{also(Dependency{Apart: []string{"web"}}), "dependencies[1]", "at least two"},
		{also(Dependency{Apart: []string{"web", "web"}}), "dependencies[1]", "itself"},
		{also(Dependency{Apart: []string{"web", "ascs", "ers"}}), "dependencies[1]", "has 3 groups"},
		{also(Dependency{Apart: []string{"web", "cache"}}), "dependencies[1]", "OAAN"},
		{also(Dependency{Apart: []string{"ers", "ascs"}}), "", "ers gives way to ascs"},
		{also(Dependency{SameNode: []string{"ers", "ascs"}}), "dependencies[0]", "must run on one node"},
		{also(Dependency{DifferentNodes: &DifferentNodes{Low: []string{"ers", "ascs"}}}), "dependencies[0]", "never share"},
		{also(Dependency{Parent: "ers", Child: "web"}, Dependency{Parent: "web", Child: "ascs"}), "dependencies[0]", "needs its parent ers"},
	} {
		d := withWitness()
		c.spoil(d)
		problems := d.Validate()
		if !slices.ContainsFunc(problems, func(p Problem) bool {
			return (c.path == "" || p.Path == c.path) && strings.Contains(p.Sentence(), c.text)
		}) {
			t.Errorf("want %s: %s; got %v", c.path, c.text, problems)
		}
	}
}

func TestAllNodesMeansServingNodes(t *testing.T) {
	d := withWitness()
	d.FenceDevices = []FenceDevice{{Name: "pdu", Agent: "/usr/sbin/fence_apc", Nodes: d.ServingNodes()}}
	if on := (&FileCollection{}).On(d); len(on) != 2 || d.MayRun("wit", "app") || !AllSwitched(d) || d.Undecided() {
		t.Errorf("collections are on %v, the witness may run applications: %v, all switched: %v, undecided: %v",
			on, d.MayRun("wit", "app"), AllSwitched(d), d.Undecided())
	}
}

func TestConditionsAndPairsFollowTheirGroups(t *testing.T) {
	d := withWitness()
	d.Conditions[0].Name = "lb"
	d.RenameReferences("condition", "proxy", "lb")
	for _, name := range []string{"cache", "ers"} {
		d.Forget("resource_group", name)
		d.ResourceGroups = slices.DeleteFunc(d.ResourceGroups, func(g ResourceGroup) bool { return g.Name == name })
	}
	if got := strings.Join(d.Group("web").Conditions, ","); got != "lb,leads,router" || len(d.Dependencies) > 0 || d.Validate() != nil {
		t.Errorf("conditions %s, dependencies %v, problems %v", got, d.Dependencies, d.Validate())
	}
}

func TestLongChainOfParents(t *testing.T) {
	d := &Definition{Name: "c", Nodes: []Node{{Name: "n"}}}
	for i := range 256 {
		d.ResourceGroups = append(d.ResourceGroups, ResourceGroup{Name: fmt.Sprint("g", i), Nodes: []string{"n"}})
		d.Dependencies = append(d.Dependencies, Dependency{Parent: fmt.Sprint("g", i), Child: fmt.Sprint("g", (i+1)%256)})
	}
	if got := fmt.Sprint(d.Validate()); !strings.Contains(got, "circle") {
		t.Errorf("the closed chain: %s", got)
	}
	d.Dependencies = d.Dependencies[1:]
	if problems := d.Validate(); problems != nil {
		t.Error(problems)
	}
}
