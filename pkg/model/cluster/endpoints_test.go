package cluster

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func withEndpoints() *Definition {
	d := withWitness()
	d.Conditions[0] = Condition{Name: "proxy", URL: "http://u:s3cret@10.1.1.10/health"}
	d.ApplicationMonitors = []ApplicationMonitor{{Name: "port", Type: MonitorPort, Port: 80},
		{Name: "url", Type: MonitorURL, URL: "https://localhost/?token=t0ken"}}
	d.ApplicationControllers = []ApplicationController{{Name: "app", Agent: "systemd:nginx", Monitors: []string{"port"}}}
	d.ResourceGroups[0].Applications = []string{"app"}
	return d
}

func TestRulesOfPortsAndURLs(t *testing.T) {
	if problems := withEndpoints().Validate(); problems != nil {
		t.Fatal(problems)
	}
	for want, spoil := range map[string]func(c *Condition, m *ApplicationMonitor){
		"port and url cannot":    func(c *Condition, _ *ApplicationMonitor) { c.Port = 80 },
		"must begin with":        func(c *Condition, _ *ApplicationMonitor) { c.URL = "u:s3cret@h" },
		"10.2.2.2 is node node2": func(c *Condition, _ *ApplicationMonitor) { c.URL = "http://10.2.2.2/" },
		"only a port or a URL":   func(c *Condition, _ *ApplicationMonitor) { c.URL, c.Script, c.Host = "", "/x", "h" },
		"NODE1 is node node1":    func(_ *Condition, m *ApplicationMonitor) { m.Host = "NODE1" },
		"neither a name":         func(_ *Condition, m *ApplicationMonitor) { m.Host = "h:80" },
		"not a TCP port":         func(_ *Condition, m *ApplicationMonitor) { m.Port = 65536 },
		"needs a port":           func(_ *Condition, m *ApplicationMonitor) { m.Port = 0 },
		"type agent has no port": func(_ *Condition, m *ApplicationMonitor) { m.Type = "agent" },
		"has no monitor_method":  func(_ *Condition, m *ApplicationMonitor) { m.MonitorMethod = "/x" },
		"has no processes":       func(_ *Condition, m *ApplicationMonitor) { m.Processes = []string{"x"} },
	} {
		d := withEndpoints()
		spoil(&d.Conditions[0], &d.ApplicationMonitors[0])
		if got := fmt.Sprint(d.Validate()); !strings.Contains(got, want) || strings.Contains(got, "s3cret") {
			t.Errorf("want %q, got %s", want, got)
		}
	}
}

func TestAgentKeepsWatchingBesideAPort(t *testing.T) {
	d := withEndpoints()
	d.ApplicationMonitors = append(d.ApplicationMonitors, ApplicationMonitor{Name: "own", Type: "process"})
	for monitors, want := range map[string]string{"port url": "port url agent", "port own": "port process", "": "agent"} {
		var types []string
		for _, m := range d.MonitorsOf(&ApplicationController{Agent: "systemd:nginx", Monitors: strings.Fields(monitors)}) {
			types = append(types, m.Type)
		}
		if got := strings.Join(types, " "); got != want {
			t.Errorf("with %q it is watched by %q", monitors, got)
		}
	}
}

func TestSecretsInURLs(t *testing.T) {
	d := withEndpoints()
	masked, found := d.Masked()
	if !found || masked.Conditions[0].URL != "http://u:***@10.1.1.10/health" ||
		masked.ApplicationMonitors[1].URL != "https://localhost/?token=***" {
		t.Errorf("%+v %+v", masked.Conditions[0], masked.ApplicationMonitors[1])
	}
	if got := d.Secrets(); !slices.Equal(got, []string{"t0ken", "s3cret"}) {
		t.Errorf("the secrets are %q", got)
	}
}

func TestPlaces(t *testing.T) {
	d := withEndpoints()
	const want = "{[10.1.1.10] [10.1.1.2 10.2.2.2]}"
	group, condition := d.PlaceOfGroup("web", "node2"), d.PlaceOfCondition("proxy", "node2")
	if fmt.Sprint(group) != want || fmt.Sprint(condition) != want || d.PlaceOfGroup("ers", "node2").Service != nil {
		t.Errorf("the group is at %v, and the condition at %v", group, condition)
	}
}
