package cluster

import (
	"maps"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/model/endpoint"
	"github.com/holdfast-ha/holdfast/pkg/util/redact"
)

// Hidden is the placeholder for a secret.
const Hidden = redact.Hidden

// Secret reports whether the name of an agent's parameter marks its value as a secret, which no query prints.
func Secret(parameter string) bool { return redact.Name(parameter) }

// MaskedValue returns the typed value of an attribute with *** for each secret in it.
func MaskedValue(value string) string { return redact.Text(value).Masked()[0] }

// A secretPlace is a value of the definition that may hold secrets.
type secretPlace struct {
	name string // says which value of which object it is
	redact.Setting
	set func(words []string)
}

func textPlace(name string, value *string) secretPlace {
	return secretPlace{name, redact.Text(*value), func(words []string) { *value = words[0] }}
}

func commandPlace(name, program string, args []string) secretPlace {
	return secretPlace{name, redact.Command(program, args), func(words []string) { copy(args, words[1:]) }}
}

func parameterPlaces(object string, params map[string]string) (out []secretPlace) {
	for _, k := range slices.Sorted(maps.Keys(params)) {
		out = append(out, secretPlace{"the parameter " + k + " of " + object, redact.Parameter(k, params[k]),
			func(words []string) { params[k] = words[0] }})
	}
	return out
}

func (a *ApplicationController) secretPlaces() []secretPlace {
	object := "application_controller " + a.Name
	return append(parameterPlaces(object, a.Params), commandPlace("the start script of "+object, a.StartScript, a.StartArgs),
		commandPlace("the stop script of "+object, a.StopScript, a.StopArgs), commandPlace("the assistant of "+object, a.Assistant, a.AssistantArgs),
		commandPlace("the standby assistant of "+object, a.StandbyAssistant, a.StandbyAssistantArgs),
		commandPlace("the reload script of "+object, a.ReloadScript, a.ReloadArgs))
}

// secretPlaces lists all values that Holdfast passes to another program or a server, except the URLs of checks.
func (d *Definition) secretPlaces() (out []secretPlace) {
	for i := range d.FenceDevices {
		out = append(out, parameterPlaces("fence_device "+d.FenceDevices[i].Name, d.FenceDevices[i].Params)...)
	}
	for i := range d.ServiceIPs {
		out = append(out, parameterPlaces("service_ip "+d.ServiceIPs[i].Name, d.ServiceIPs[i].Params)...)
	}
	for i := range d.ApplicationControllers {
		out = append(out, d.ApplicationControllers[i].secretPlaces()...)
	}
	for i := range d.ApplicationMonitors {
		m := &d.ApplicationMonitors[i]
		out = append(out, commandPlace("the method of application_monitor "+m.Name, m.MonitorMethod, m.MonitorArgs))
	}
	for i := range d.Conditions {
		c := &d.Conditions[i]
		out = append(out, commandPlace("the script of condition "+c.Name, c.Script, c.Args))
	}
	for i := range d.FileSystems {
		f := &d.FileSystems[i]
		out = append(out, textPlace("the options of file_system "+f.Name, &f.Options))
	}
	for i := range d.Methods {
		if m := &d.Methods[i]; len(m.Contacts) > 0 && isURL(m.Contacts[0]) {
			out = append(out, textPlace("the contact of method "+m.Name, &m.Contacts[0]))
		}
	}
	return out
}

// urls points to the URLs of the monitors and conditions, by the names of their places.
func (d *Definition) urls() map[string]*string {
	out := map[string]*string{}
	for i := range d.ApplicationMonitors {
		out["the URL of application_monitor "+d.ApplicationMonitors[i].Name] = &d.ApplicationMonitors[i].URL
	}
	for i := range d.Conditions {
		out["the URL of condition "+d.Conditions[i].Name] = &d.Conditions[i].URL
	}
	maps.DeleteFunc(out, func(_ string, url *string) bool { return *url == "" })
	return out
}

// shortestSecret is the least length of a secret that is searched for in other texts. A shorter one would match all over.
const shortestSecret = 4

// secretsIn returns the longest secret first, so that none is cut short by one that is a part of it.
func secretsIn(places ...secretPlace) (out []string) {
	for _, p := range places {
		out = append(out, p.Secrets()...)
	}
	out = slices.DeleteFunc(out, func(s string) bool { return len(s) < shortestSecret })
	slices.SortStableFunc(out, func(a, b string) int { return len(b) - len(a) })
	return out
}

// Secrets returns the secrets in the application's parameters and arguments, which its programs may print.
func (a *ApplicationController) Secrets() []string { return secretsIn(a.secretPlaces()...) }

// SecretsOfCommand returns the secrets in the arguments of a program, which it may print.
func SecretsOfCommand(program string, args []string) []string {
	return secretsIn(commandPlace("", program, args))
}

// Secrets returns the values in the definition that look like secrets.
func (d *Definition) Secrets() []string {
	out, urls := secretsIn(d.secretPlaces()...), d.urls()
	for _, name := range slices.Sorted(maps.Keys(urls)) {
		out = append(out, slices.Sorted(maps.Values(endpoint.Secrets(*urls[name])))...)
	}
	return out
}

// Masked returns a copy of the definition with *** for what looks like a secret, and reports whether there was any. It
// is for the plans of administrators, which end up in logs. All others get Public.
func (d *Definition) Masked() (*Definition, bool) {
	c, found := d.Clone(), false
	for _, p := range c.secretPlaces() {
		if p.Holds() {
			p.set(p.Masked())
			found = true
		}
	}
	for _, url := range c.urls() {
		masked := endpoint.Masked(*url)
		*url, found = masked, found || masked != *url
	}
	return c, found
}

// Unmask puts the values of a stored definition, which may be nil, in the place of each *** that Public or Masked has
// written for them. Starred finds those that remain.
func (d *Definition) Unmask(stored *Definition) {
	if stored == nil {
		return
	}
	d.unhide(stored.privateTexts())
	known := map[string]redact.Setting{}
	for _, p := range stored.secretPlaces() {
		known[p.name] = p.Setting
	}
	for _, p := range d.secretPlaces() {
		if words, complete := p.Unmasked(known[p.name]); complete {
			p.set(words)
		}
	}
	storedURLs := stored.urls()
	for name, url := range d.urls() {
		if was := storedURLs[name]; was != nil {
			if whole, complete := endpoint.Unmasked(*url, *was); complete {
				*url = whole
			}
		}
	}
}
