package cluster

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// An application is started, stopped and monitored either by the administrator's scripts or by an agent written for
// that kind of application. Agents are named as in Pacemaker: class, provider, type.

// The classes of agents.
const (
	AgentOCF     = "ocf"     // ocf:heartbeat:nginx: a resource agent below /usr/lib/ocf/resource.d
	AgentSystemd = "systemd" // systemd:nginx.service: a unit of the system's service manager
	AgentUser    = "user"    // user:NAME: a custom resource type below /etc/holdfast/types
	AgentSRC     = "src"     // src:NAME: a subsystem of AIX's System Resource Controller
)

// DefaultAgentMonitorInterval is how often the agent is polled if the application has no monitor of its own.
const DefaultAgentMonitorInterval = 10 * time.Second

// OwnTimes reports whether the application's agent supplies its own start and stop timeouts.
func (a *ApplicationController) OwnTimes() bool {
	return a.Agent != "" && !strings.HasPrefix(a.Agent, AgentSRC+":")
}

// An AgentName is the parsed name of an agent.
type AgentName struct {
	Class    string // one of the above
	Provider string // for an OCF agent: heartbeat, pacemaker, ...
	Type     string // nginx; for systemd, the unit with its suffix
}

const (
	maxAgentPart = 128
	maxUnit      = 255
)

// spelled reports whether s consists of letters, digits and the characters in also, starts with a letter or digit, and
// is not too long.
func spelled(s, also string, longest int) bool {
	if s == "" || len(s) > longest {
		return false
	}
	for i, r := range s {
		plain := r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9'
		if !plain && (i == 0 || !strings.ContainsRune(also, r)) {
			return false
		}
	}
	return true
}

func agentWord(s string) bool { return spelled(s, "_.-", maxAgentPart) }

// parameterName reports whether s can be part of an environment variable's name. Some agents use a - in their parameter
// names.
func parameterName(s string) bool {
	return spelled(strings.TrimLeft(s, "_"), "_-", maxAgentPart) && (s[0] < '0' || s[0] > '9')
}

var (
	unitKinds = []string{".service", ".socket", ".mount", ".timer", ".path", ".target", ".swap", ".automount", ".slice", ".scope", ".device"}
)

// ParseAgent reads an agent's name. A unit without a suffix is a service.
func ParseAgent(s string) (AgentName, error) {
	const forms = "ocf:heartbeat:nginx, systemd:nginx.service, user:TYPE or, on AIX, src:SUBSYSTEM"
	class, rest, ok := strings.Cut(s, ":")
	if !ok {
		return AgentName{}, fmt.Errorf("%q is not an agent; use %s", s, forms)
	}
	switch class {
	case AgentOCF:
		provider, name, ok := strings.Cut(rest, ":")
		if !ok || !agentWord(provider) || !agentWord(name) {
			return AgentName{}, fmt.Errorf("%q is not an OCF agent; use ocf:PROVIDER:TYPE, for example ocf:heartbeat:nginx", s)
		}
		return AgentName{class, provider, name}, nil
	case AgentUser:
		if !agentWord(rest) {
			return AgentName{}, fmt.Errorf("%q is not a resource type; use user:TYPE, for example user:counter", s)
		}
		return AgentName{Class: class, Type: rest}, nil
	case AgentSRC:
		if rest == "" || strings.ContainsAny(rest, "/ \t,:'\"") {
			return AgentName{}, fmt.Errorf("%q is not a subsystem; use src:SUBSYSTEM, for example src:httpd", s)
		}
		return AgentName{Class: class, Type: rest}, nil
	case AgentSystemd:
		if !spelled(rest, `:_.@\-`, maxUnit) {
			return AgentName{}, fmt.Errorf("%q is not a systemd unit; use systemd:UNIT, for example systemd:nginx.service", s)
		}
		suffix := slices.IndexFunc(unitKinds, func(k string) bool { return strings.HasSuffix(rest, k) })
		switch {
		case suffix < 0:
			rest += ".service"
		case !slices.Contains([]string{".service", ".socket", ".mount", ".timer", ".path"}, unitKinds[suffix]):
			return AgentName{}, fmt.Errorf("unit %s cannot be started and stopped as a resource; use a .service, .socket, .mount, .timer or .path", rest)
		}
		return AgentName{Class: class, Type: rest}, nil
	case "lsb", "upstart", "service", "stonith", "nagios":
		return AgentName{}, fmt.Errorf("agents of class %s are not supported; use %s, or start_script and stop_script", class, forms)
	}
	return AgentName{}, fmt.Errorf("unknown agent class %q%s; use %s", class,
		DidYouMean(class, []string{AgentOCF, AgentSystemd, AgentUser, AgentSRC}), forms)
}

// String returns the name as it is written in a definition.
func (a AgentName) String() string {
	if a.Class == AgentOCF {
		return a.Class + ":" + a.Provider + ":" + a.Type
	}
	return a.Class + ":" + a.Type
}

// MonitorsOf returns the resolved monitors of an application. An application that has an agent but no monitor is
// monitored by its agent: checked every 10 s, restarted three times, then moved. A port or a URL is asked in addition,
// because it says nothing about a crash until the next question. An AIX subsystem has only the monitors that are
// configured for it.
func (d *Definition) MonitorsOf(a *ApplicationController) []ApplicationMonitor {
	var out []ApplicationMonitor
	for _, name := range a.Monitors {
		if m := d.ApplicationMonitor(name); m != nil {
			out = append(out, *m)
		}
	}
	onlyAsked := len(out) == len(a.Monitors) &&
		!slices.ContainsFunc(out, func(m ApplicationMonitor) bool { return !m.Asks() })
	if a.OwnTimes() && onlyAsked {
		m := ApplicationMonitor{Name: a.Name, Type: "agent", MonitorInterval: DefaultAgentMonitorInterval, FailureAction: FailureFallover}
		m.usual(fillIn)
		out = append(out, m)
	}
	return out
}

// WatchesStart reports whether the monitor names nothing, and so watches the processes that the start script has left running.
func (m *ApplicationMonitor) WatchesStart() bool {
	return m.Type == "process" && len(m.Processes) == 0 && m.PIDFile == ""
}

// agent validates the settings of an application that is run by an agent.
func (v resourceRules) agent(p string, a *ApplicationController) {
	name, err := ParseAgent(a.Agent)
	if err != nil {
		v.add(p+".agent", "", "%v", err)
	}
	for _, f := range []struct {
		key   string
		given bool
	}{{"start_script", a.StartScript != ""}, {"stop_script", a.StopScript != ""}, {"start_args", len(a.StartArgs) > 0}, {"stop_args", len(a.StopArgs) > 0}} {
		if f.given {
			v.add(p+"."+f.key, "leave it out, or remove the agent", "the agent %s runs the application, so it has no scripts", a.Agent)
		}
	}
	if a.StartupMode == "background" {
		v.add(p+".startup_mode", "foreground, or leave it out", "the start of an agent always runs in the foreground")
	}
	switch {
	case len(a.Params) == 0:
	case name.Class == AgentSystemd:
		v.add(p+".params", "leave them out, and use a drop-in file of the unit", "a systemd unit has no parameters")
	case name.Class == AgentSRC:
		v.add(p+".params", "leave them out", "a subsystem has no parameters")
	}
	for _, k := range slices.Sorted(maps.Keys(a.Params)) {
		if !parameterName(k) {
			v.add(p+".params", "letters, digits and _", "the parameter name %q is not valid", k)
		}
		if strings.ContainsFunc(a.Params[k], func(r rune) bool { return r < ' ' || r == 0x7f }) {
			v.add(p+".params."+k, "one line of text", "the value has control characters")
		}
	}
}

// agentMonitors checks that agent monitors are used only by applications that have an agent.
func (v resourceRules) agentMonitors(p string, a *ApplicationController) {
	if a.Agent != "" {
		return
	}
	for i, name := range a.Monitors {
		if m := v.d.ApplicationMonitor(name); m != nil && m.Type == "agent" {
			v.add(fmt.Sprintf("%s.monitors[%d]", p, i), "a monitor of type process or custom", "monitor %s is of type agent, but the application has no agent", name)
		}
	}
}

// MayRun reports whether an application could run on a node, that is, whether it is in one of the node's groups or in
// no group yet.
func (d *Definition) MayRun(node, application string) bool {
	for i := range d.ResourceGroups {
		if g := &d.ResourceGroups[i]; slices.Contains(g.Applications, application) {
			return g.Has(node)
		}
	}
	return !d.IsWitness(node)
}
