package adoption

import (
	"encoding/xml"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

type pair struct {
	Name  string `xml:"name,attr"`
	Value string `xml:"value,attr"`
}

// An element of the CIB's resources is a primitive or a template, or has such elements inside.
type element struct {
	XMLName  xml.Name
	ID       string    `xml:"id,attr"`
	Class    string    `xml:"class,attr"`
	Type     string    `xml:"type,attr"`
	Template string    `xml:"template,attr"`
	Params   []pair    `xml:"instance_attributes>nvpair"`
	Meta     []pair    `xml:"meta_attributes>nvpair"`
	Inside   []element `xml:",any"`
}

// A primitive is a resource of Pacemaker.
type primitive struct {
	id, class, agent string
	params           map[string]string
	idle             bool
}

// readCIB reads the copy of the configuration that Pacemaker writes after each change.
func readCIB(root fs.FS, file string) (finder, error) {
	data, err := fs.ReadFile(root, file)
	if err != nil {
		return nil, err
	}
	var cib struct {
		Options   []pair  `xml:"configuration>crm_config>cluster_property_set>nvpair"`
		Defaults  []pair  `xml:"configuration>rsc_defaults>meta_attributes>nvpair"`
		Resources element `xml:"configuration>resources"`
	}
	if err := xml.Unmarshal(data, &cib); err != nil {
		return nil, err
	}
	all := cib.Resources.primitives(cib.Resources.Inside, with(nil, cib.Defaults))
	maintenance := isTrue(with(nil, cib.Options)["maintenance-mode"])
	return func(d *cluster.Definition, g *cluster.ResourceGroup) (first string, idle bool) {
		for _, p := range all {
			switch resource := p.in(d, g); {
			case resource != "" && !maintenance && !p.idle:
				return resource, false
			case first == "":
				first = resource
			}
		}
		return first, true
	}, nil
}

// primitives lists the primitives in an element, which inherit meta attributes. top has the templates.
func (e *element) primitives(top []element, meta map[string]string) []primitive {
	if e.XMLName.Local != "primitive" {
		var out []primitive
		for i := range e.Inside {
			out = append(out, e.Inside[i].primitives(top, with(meta, e.Meta))...)
		}
		return out
	}
	base := e
	if i := slices.IndexFunc(top, func(t element) bool { return t.ID == e.Template }); e.Template != "" && i >= 0 {
		base = &top[i]
	}
	meta = with(with(meta, base.Meta), e.Meta)
	return []primitive{{id: e.ID, class: base.Class, agent: base.Type, params: with(with(nil, base.Params), e.Params),
		idle: isTrue(meta["maintenance"]) || slices.Contains([]string{"false", "no", "off", "n", "0"}, strings.ToLower(meta["is-managed"]))}}
}

// with returns a copy of the values that also has the pairs. Of two pairs with one name the first counts, as in Pacemaker.
func with(values map[string]string, pairs []pair) map[string]string {
	out := map[string]string{}
	maps.Copy(out, values)
	for _, p := range slices.Backward(pairs) {
		out[p.Name] = p.Value
	}
	return out
}

func isTrue(value string) bool {
	return slices.Contains([]string{"true", "yes", "on", "y", "1"}, strings.ToLower(value))
}

// in names the resource of the group that is the same as the primitive, or returns "".
func (p *primitive) in(d *cluster.Definition, g *cluster.ResourceGroup) string {
	switch p.agent {
	case "IPaddr2", "IPaddr":
		return addressIn(d, g, p.params["ip"])
	case "IPv6addr":
		return addressIn(d, g, p.params["ipv6addr"])
	}
	for _, name := range g.FileSystems {
		if f := d.FileSystem(name); f != nil && p.agent == "Filesystem" && path.Clean(p.params["directory"]) == path.Clean(f.MountPoint) {
			return "file system " + f.MountPoint
		}
	}
	for _, name := range g.VolumeGroups {
		if p.agent == "LVM-activate" && p.params["vgname"] == name || p.agent == "LVM" && p.params["volgrpname"] == name {
			return "volume group " + name
		}
	}
	for _, name := range g.Applications {
		if a := d.ApplicationController(name); a != nil && p.runs(a) {
			return "application " + name
		}
	}
	return ""
}

// runs reports whether the primitive is this application: the same unit or init script, or the same agent with the same
// name or parameters.
func (p *primitive) runs(a *cluster.ApplicationController) bool {
	agent := a.Agent[strings.LastIndex(a.Agent, ":")+1:]
	if p.class == "ocf" {
		return agent == p.agent && (a.Name == p.id || maps.Equal(a.Params, p.params))
	}
	service := strings.TrimSuffix(p.agent, ".service")
	return p.class != "stonith" && (strings.TrimSuffix(a.Agent, ".service") == "systemd:"+service || a.StartScript == "/etc/init.d/"+service)
}
