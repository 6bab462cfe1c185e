package cluster

import (
	"strings"
	"testing"
	"time"
)

func TestParseAgent(t *testing.T) {
	for in, want := range map[string]string{
		"ocf:heartbeat:nginx":        "ocf:heartbeat:nginx",
		"ocf:heartbeat:LVM-activate": "ocf:heartbeat:LVM-activate",
		"systemd:nginx":              "systemd:nginx.service",
		"systemd:nginx.service":      "systemd:nginx.service",
		"systemd:getty@tty1":         "systemd:getty@tty1.service",
		"systemd:home.mount":         "systemd:home.mount",
		"user:counter":               "user:counter",
		"nginx":                      "!is not an agent",
		"ocf:nginx":                  "!ocf:PROVIDER:TYPE",
		"ocf:heartbeat:":             "!ocf:PROVIDER:TYPE",
		"ocf:heartbeat:../../bin/sh": "!ocf:PROVIDER:TYPE",
		"ocf:heartbeat:a/b":          "!ocf:PROVIDER:TYPE",
		"ocf:.:x":                    "!ocf:PROVIDER:TYPE",
		"ocf:a:" + longText(200):     "!ocf:PROVIDER:TYPE",
		"systemd:":                   "!systemd:UNIT",
		"systemd:--now":              "!systemd:UNIT",
		"systemd:a b":                "!systemd:UNIT",
		"systemd:multi-user.target":  "!cannot be started and stopped",
		"user:../x":                  "!user:TYPE",
		"lsb:nginx":                  "!class lsb are not supported",
		"stonith:fence_apc":          "!class stonith are not supported",
		"systmd:nginx":               `!did you mean "systemd"`,
		"":                           "!is not an agent",
	} {
		got, err := ParseAgent(in)
		if says, bad := strings.CutPrefix(want, "!"); bad {
			if err == nil || !strings.Contains(err.Error(), says) {
				t.Errorf("%q: %v, %v, wanted %q", in, got, err, says)
			}
			continue
		}
		if err != nil || got.String() != want {
			t.Errorf("%q: %v, %v", in, got, err)
		}
	}
}

func longText(n int) string { return strings.Repeat("x", n) }

// withApp is a definition whose one group has an application.
func withApp(a ApplicationController, monitors ...ApplicationMonitor) *Definition {
	a.Name = "app"
	return &Definition{Name: "c", Nodes: []Node{{Name: "n1"}}, ApplicationControllers: []ApplicationController{a}, ApplicationMonitors: monitors,
		ResourceGroups: []ResourceGroup{{Name: "rg", Nodes: []string{"n1"}, Startup: "OHN", Fallover: "FNPN", Fallback: "NFB", Applications: []string{"app"}}}}
}

func TestValidateAgentApplications(t *testing.T) {
	for what, c := range map[string]struct {
		d    *Definition
		says string
	}{
		"good":           {withApp(ApplicationController{Agent: "ocf:heartbeat:nginx", Params: map[string]string{"configfile": "/etc/nginx.conf"}}), ""},
		"both":           {withApp(ApplicationController{Agent: "ocf:heartbeat:nginx", StartScript: "/a", StopScript: "/b"}), "has no scripts"},
		"neither":        {withApp(ApplicationController{}), "the script is missing"},
		"odd parameter":  {withApp(ApplicationController{Agent: "user:x", Params: map[string]string{"a b": "c"}}), `"a b" is not valid`},
		"digit first":    {withApp(ApplicationController{Agent: "user:x", Params: map[string]string{"1a": "c"}}), `"1a" is not valid`},
		"lines":          {withApp(ApplicationController{Agent: "user:x", Params: map[string]string{"a": "c\nd"}}), "control characters"},
		"unit's":         {withApp(ApplicationController{Agent: "systemd:x", Params: map[string]string{"a": "c"}}), "has no parameters"},
		"script's":       {withApp(ApplicationController{StartScript: "/a", StopScript: "/b", Params: map[string]string{"a": "c"}}), "for agents, not for scripts"},
		"background":     {withApp(ApplicationController{Agent: "user:x", StartupMode: "background"}), "always runs in the foreground"},
		"agent monitor":  {withApp(ApplicationController{Agent: "user:x", Monitors: []string{"m"}}, ApplicationMonitor{Name: "m", Type: "agent", Depth: 10}), ""},
		"of a script":    {withApp(ApplicationController{StartScript: "/a", StopScript: "/b", Monitors: []string{"m"}}, ApplicationMonitor{Name: "m", Type: "agent"}), "is of type agent"},
		"depth":          {withApp(ApplicationController{Agent: "user:x"}, ApplicationMonitor{Name: "m", Type: "process", Processes: []string{"a"}, Depth: 10}), "only a monitor of type agent"},
		"monitor method": {withApp(ApplicationController{Agent: "user:x"}, ApplicationMonitor{Name: "m", Type: "agent", MonitorMethod: "/x"}), "has no monitor_method"},
	} {
		problems := c.d.Validate()
		var all []string
		for _, p := range problems {
			all = append(all, p.String())
		}
		text := strings.Join(all, "\n")
		if c.says == "" && text != "" || !strings.Contains(text, c.says) {
			t.Errorf("%s: %s, wanted %q", what, text, c.says)
		}
	}
}

func TestAgentMonitorsApplicationByDefault(t *testing.T) {
	d := withApp(ApplicationController{Agent: "ocf:heartbeat:nginx"})
	d.Defaults()
	a := d.ApplicationController("app")
	if a.StartTimeout != 0 || a.StopTimeout != 0 {
		t.Errorf("an agent's times are its own, not %v and %v", a.StartTimeout, a.StopTimeout)
	}
	m := d.MonitorsOf(a)
	if len(m) != 1 || m[0].Type != "agent" || m[0].MonitorInterval != 10*time.Second || m[0].FailureAction != "fallover" || *m[0].RestartCount != 3 {
		t.Errorf("%+v", m)
	}
	if m := d.MonitorsOf(&ApplicationController{Name: "s", StartScript: "/a"}); m != nil {
		t.Errorf("%+v", m)
	}
}
