package cluster

import (
	"maps"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/cluster/endpoint"
	"github.com/holdfast-ha/holdfast/pkg/secret"
)

// Secrets returns the values of the definition that are never printed: the secret parameters of fence and resource
// agents, and the secrets in URLs.
func (d *Definition) Secrets() []string {
	var out []string
	d.eachSecret(func(params map[string]string, k string) { out = append(out, params[k]) })
	for _, url := range d.urls() {
		out = append(out, slices.Sorted(maps.Values(endpoint.Secrets(*url)))...)
	}
	return out
}

// Masked returns a copy of the definition with *** for each secret, and reports whether there were any.
func (d *Definition) Masked() (*Definition, bool) {
	c, found := d.Clone(), false
	c.eachSecret(func(params map[string]string, k string) { params[k], found = Hidden, true })
	for _, url := range c.urls() {
		masked := endpoint.Masked(*url)
		*url, found = masked, found || masked != *url
	}
	return c, found
}

// urls points to the URLs of the monitors and conditions.
func (d *Definition) urls() []*string {
	var out []*string
	for i := range d.ApplicationMonitors {
		out = append(out, &d.ApplicationMonitors[i].URL)
	}
	for i := range d.Conditions {
		out = append(out, &d.Conditions[i].URL)
	}
	return slices.DeleteFunc(out, func(url *string) bool { return *url == "" })
}

func (d *Definition) eachSecret(f func(params map[string]string, k string)) {
	all := func(params map[string]string) {
		for k := range params {
			if Secret(k) {
				f(params, k)
			}
		}
	}
	for i := range d.FenceDevices {
		all(d.FenceDevices[i].Params)
	}
	for i := range d.ApplicationControllers {
		all(d.ApplicationControllers[i].Params)
	}
}

// Hidden is the placeholder for a secret.
const Hidden = "***"

// Secret reports whether a parameter of a fence or resource agent is a secret, which is never printed.
func Secret(parameter string) bool { return secret.Name(parameter) }
