package fenceagent

import (
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// Metadata is an agent's description of itself.
type Metadata struct {
	Name       string
	ShortDesc  string
	LongDesc   string
	Parameters []Parameter
	Actions    []string
	// Storage is set if the action "on" is marked automatic or on_target. Such an agent leaves the node's power on.
	Storage bool
}

// A Parameter describes one parameter of an agent.
type Parameter struct {
	Name       string
	Required   bool
	Default    string
	Type       string
	Values     []string // the choices, for the type select
	ShortDesc  string
	Deprecated bool
	Obsoletes  string // an older name that the agent still accepts
}

// parameter finds a parameter under any spelling that the agent accepts, or returns nil. For an obsolete name it
// returns the parameter that replaced it.
func (m *Metadata) parameter(name string) *Parameter {
	same := func(other string) bool {
		return other != "" && strings.ReplaceAll(other, "-", "_") == strings.ReplaceAll(name, "-", "_")
	}
	at := slices.IndexFunc(m.Parameters, func(p Parameter) bool { return same(p.Obsoletes) })
	if at < 0 {
		at = slices.IndexFunc(m.Parameters, func(p Parameter) bool { return same(p.Name) })
	}
	if at < 0 {
		return nil
	}
	return &m.Parameters[at]
}

// values returns the device's parameters as the agent reads them: under their current names, and without enclosing
// double quotes. If a parameter has two spellings, the later line wins.
func (m *Metadata) values(d *cluster.FenceDevice) map[string]string {
	out := map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(d.Params)) {
		value := unquoted(d.Params[name])
		if p := m.parameter(name); p != nil {
			name = p.Name
		}
		out[name] = value
	}
	return out
}

func unquoted(value string) string {
	value = strings.TrimSpace(value)
	if len(value) >= 2 && value[0] == '"' && value[len(value)-1] == '"' {
		return value[1 : len(value)-1]
	}
	return value
}

// effective returns the value that the agent uses: the given one, or else its default.
func (m *Metadata) effective(values map[string]string, name string) string {
	if value, given := values[name]; given {
		return value
	}
	if p := m.parameter(name); p != nil {
		return p.Default
	}
	return ""
}

// An agentFile is one version of an agent.
type agentFile struct {
	path     string
	size     int64
	modified time.Time
}

func fileOf(d *cluster.FenceDevice) (agentFile, error) {
	info, err := os.Stat(d.Agent)
	if err != nil {
		return agentFile{}, fmt.Errorf("the agent does not exist or cannot be read: %w", err)
	}
	return agentFile{d.Agent, info.Size(), info.ModTime()}, nil
}

// known is like Metadata, but caches the result until the agent's file changes, so that fencing does not wait for it.
func (f *Fencer) known(ctx context.Context, d *cluster.FenceDevice) (*Metadata, error) {
	file, err := fileOf(d)
	if err != nil {
		return nil, err
	}
	if m, ok := f.described.Load(file); ok {
		return m.(*Metadata), nil
	}
	return f.Metadata(ctx, d)
}

// Metadata asks the agent for its description.
func (f *Fencer) Metadata(ctx context.Context, d *cluster.FenceDevice) (*Metadata, error) {
	file, err := fileOf(d)
	if err != nil {
		return nil, err
	}
	out, err := f.call(ctx, &cluster.FenceDevice{Name: d.Name, Agent: d.Agent, Timeout: d.Timeout}, "", "metadata")
	if err != nil {
		return nil, err
	}
	if out.Err != nil {
		return nil, fmt.Errorf("read the metadata of %s: %w", d.Agent, out.Err)
	}
	m, err := ParseMetadata(out.Output)
	if err != nil {
		return nil, fmt.Errorf("metadata of %s: %w", d.Agent, err)
	}
	f.described.Store(file, m)
	return m, nil
}

type metadataXML struct {
	Name       string `xml:"name,attr"`
	ShortDesc  string `xml:"shortdesc,attr"`
	LongDesc   string `xml:"longdesc"`
	Parameters []struct {
		Name       string `xml:"name,attr"`
		Required   string `xml:"required,attr"`
		Deprecated string `xml:"deprecated,attr"`
		Obsoletes  string `xml:"obsoletes,attr"`
		ShortDesc  string `xml:"shortdesc"`
		Content    struct {
			Type    string `xml:"type,attr"`
			Default string `xml:"default,attr"`
			Options []struct {
				Value string `xml:"value,attr"`
			} `xml:"option"`
		} `xml:"content"`
	} `xml:"parameters>parameter"`
	Actions []struct {
		Name      string `xml:"name,attr"`
		OnTarget  string `xml:"on_target,attr"`
		Automatic string `xml:"automatic,attr"`
	} `xml:"actions>action"`
}

// maxMetadata bounds an agent's description.
const maxMetadata = 256 << 10

// ParseMetadata parses an agent's description, ignoring any warnings printed around it.
func ParseMetadata(text string) (*Metadata, error) {
	if len(text) > maxMetadata {
		return nil, fmt.Errorf("it has %d bytes, but the limit is %d", len(text), maxMetadata)
	}
	start, end := strings.Index(text, "<resource-agent"), strings.LastIndex(text, "</resource-agent>")
	if start < 0 || end < start {
		return nil, errors.New("it has no complete <resource-agent> element")
	}
	var x metadataXML
	if err := xml.Unmarshal([]byte(text[start:end]+"</resource-agent>"), &x); err != nil {
		return nil, fmt.Errorf("it is not the XML of a resource agent: %w", err)
	}
	m := &Metadata{Name: x.Name, ShortDesc: x.ShortDesc, LongDesc: strings.TrimSpace(x.LongDesc)}
	for _, p := range x.Parameters {
		var values []string
		for _, o := range p.Content.Options {
			values = append(values, o.Value)
		}
		m.Parameters = append(m.Parameters, Parameter{Name: p.Name, Required: p.Required == "1", Default: p.Content.Default,
			Type: p.Content.Type, ShortDesc: strings.TrimSpace(p.ShortDesc), Deprecated: p.Deprecated == "1",
			Obsoletes: p.Obsoletes, Values: values})
	}
	for _, a := range x.Actions {
		m.Actions = append(m.Actions, a.Name)
		m.Storage = m.Storage || a.Name == "on" && (a.OnTarget == "1" || a.Automatic == "1")
	}
	return m, nil
}
