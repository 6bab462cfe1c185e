package cluster

import (
	"strings"
	"testing"
)

func TestPlaceAddress(t *testing.T) {
	p := func(name string, services int, persistent bool) Place { return Place{name, services, persistent} }
	three := []Place{p("eth0", 2, true), p("eth1", 0, false), p("eth2", 3, false)}
	level := []Place{p("eth0", 1, false), p("eth1", 1, false)}
	lone := []Place{p("eth0", 4, true)}
	for _, c := range []struct {
		preference string
		places     []Place
		want       int
		why        string
	}{
		{"", three, 1, "anti-collocation"},
		{"AC", three, 1, "fewest"},
		{"AC", level, 0, "eth0 carries the fewest"}, // ties are broken by order
		{"AC", lone, 0, "eth0"},
		{"C", three, 2, "(collocation)"},
		{"C", level, 0, "(collocation)"},
		{"CPL", three, 0, "persistent IP"},
		{"CPL", level, 0, "(collocation)"}, // no interface has the persistent IP
		{"CPL", three[1:], 1, "(collocation)"},
		{"ACPL", three, 1, "anti-collocation"},
		{"ACPL", []Place{three[0], three[2]}, 1, "anti-collocation"}, // although it carries more
		{"ACPL", lone, 0, "only one left, although the persistent IP is on it"},
		{"ACPL", level, 0, "anti-collocation"},
		{"AC", nil, -1, "no interface"},
		{"CPL", nil, -1, "no interface"},
	} {
		if got, why := PlaceAddress(c.preference, c.places); got != c.want || !strings.Contains(why, c.why) {
			t.Errorf("%q of %v: %d, %q; wanted %d, %q", c.preference, c.places, got, why, c.want, c.why)
		}
	}
}

// The preferences with a source, and NOALI, place addresses like their plain forms.
func TestSourcePreferenceDoesNotAffectPlacement(t *testing.T) {
	places := []Place{{"eth0", 2, true}, {"eth1", 0, false}, {"eth2", 3, false}}
	for form, plain := range map[string]string{"ACS": "AC", "CS": "C", "ACPLS": "ACPL", "NOALI": "AC"} {
		for n := range len(places) + 1 {
			got, _ := PlaceAddress(form, places[:n])
			if want, _ := PlaceAddress(plain, places[:n]); got != want {
				t.Errorf("%s of %v: %d, and %s: %d", form, places[:n], got, plain, want)
			}
		}
	}
}

func TestSourceOrder(t *testing.T) {
	d := &Definition{Nodes: []Node{{Name: "n1", Addresses: map[string]string{"net1": "10.1.1.1/24"}}, {Name: "n2"}},
		Networks: []Network{{Name: "net1"}, {Name: "net2"}},
		ServiceIPs: []ServiceIP{{Name: "a", Address: "10.1.1.10", Network: "net1"}, {Name: "x", Address: "10.2.2.10", Network: "net2"},
			{Name: "b", Address: "10.1.1.11", Network: "net1"}, {Name: "c", Address: "fd00::10", Network: "net1"}},
		PersistentIPs: []PersistentIP{{Name: "p", Address: "10.1.1.50", Node: "n1", Network: "net1"}, {Name: "q", Address: "10.1.1.51", Node: "n2", Network: "net1"}}}
	for _, c := range []struct{ preference, source, node, want string }{
		{"", "", "n1", ""}, {"AC", "", "n1", ""}, {"C", "", "n1", ""}, {"CPL", "", "n1", ""}, {"ACPL", "", "n1", ""},
		{"ACS", "", "n1", "10.1.1.10 10.1.1.11 fd00::10"},
		{"CS", "b", "n1", "10.1.1.11 10.1.1.10 fd00::10"},
		{"ACPLS", "c", "n2", "fd00::10 10.1.1.10 10.1.1.11"},
		{"NOALI", "", "n1", "10.1.1.1 10.1.1.50"},
		{"NOALI", "", "n2", "10.1.1.51"},
	} {
		d.Networks[0].Distribution, d.Networks[0].SourceIP = c.preference, c.source
		if got := strings.Join(d.SourceOrder("net1", c.node), " "); got != c.want {
			t.Errorf("%s with %q on %s: %q, wanted %q", c.preference, c.source, c.node, got, c.want)
		}
	}
	if got := d.SourceOrder("net9", "n1"); got != nil {
		t.Errorf("of a network that does not exist: %v", got)
	}
}

// SOURCE_IP must name a service IP of the network, and is allowed only where a service IP is the source.
func TestSourceIP(t *testing.T) {
	for _, preference := range []string{"ACS", "CS", "ACPLS", "NOALI"} {
		d := whole()
		d.Networks[0].Distribution = preference
		if p := d.Validate(); len(p) != 0 {
			t.Errorf("%s: %v", preference, p)
		}
	}
	for _, c := range []struct{ preference, source, want string }{
		{"ACS", "svc1", ""}, {"CS", "svc1", ""}, {"ACPLS", "svc1", ""},
		{"AC", "svc1", "networks[0].source_ip: "}, {"", "svc1", "ACS, CS or ACPLS"}, {"NOALI", "svc1", "ACS, CS or ACPLS"},
		{"ACS", "nobody", "networks[0].source_ip"}, {"CS", "elsewhere", "is on network net2"},
	} {
		d := whole()
		d.Networks[0].Distribution, d.Networks[0].SourceIP = c.preference, c.source
		d.ServiceIPs[0].Name, d.ServiceIPs[0].Network = "svc1", "net1"
		d.ResourceGroups[0].ServiceIPs[0] = "svc1"
		d.Networks[1].Private = false
		d.ServiceIPs = append(d.ServiceIPs, ServiceIP{Name: "elsewhere", Address: "10.2.2.77", Network: "net2"})
		p := d.Validate()
		switch {
		case c.want == "" && len(p) != 0:
			t.Errorf("%s with %s: %v", c.preference, c.source, p)
		case c.want != "" && (len(p) != 1 || !strings.Contains(p[0].String(), c.want)):
			t.Errorf("%s with %s: %v, wanted one with %q", c.preference, c.source, p, c.want)
		}
	}
	// It follows a rename of the service IP, and prevents its deletion.
	d := whole()
	d.Networks[0].Distribution, d.Networks[0].SourceIP = "ACS", d.ServiceIPs[0].Name
	d.RenameReferences("service_ip", d.ServiceIPs[0].Name, "renamed")
	if d.Networks[0].SourceIP != "renamed" {
		t.Errorf("SOURCE_IP does not follow the name: %q", d.Networks[0].SourceIP)
	}
}
