package manual

import (
	"path/filepath"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/tools/cli/discover"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// agentNames returns the candidates for clmgr describe: full names, or short ones if no full name fits.
func (c *Completion) agentNames(class, cur string) []string {
	var short []string
	if class == discover.FenceAgentClass {
		for _, path := range discover.Local().FenceAgents() {
			short = append(short, filepath.Base(path))
		}
		return short
	}
	full := discover.Local().Agents()
	if len(beginning(full, cur)) > 0 {
		return full
	}
	for _, name := range full {
		short = append(short, name[strings.LastIndex(name, ":")+1:])
	}
	slices.Sort(short)
	return slices.Compact(short)
}

// agentValues completes AGENT= and PARAMS=. A workstation offers nothing, because its agents are not those of the nodes.
func (c *Completion) agentValues(t *grammar.Target, cmd *session.Command, name, value string) []string {
	if t.Class == nil || c.Client.OverNetwork() ||
		!slices.Contains([]string{"resource_group", "application_controller", "fence_device"}, t.Class.Name) {
		return nil
	}
	here := discover.Local()
	list, describe, separator := here.Agents, here.DescribeAgent, " "
	if t.Class.Name == "fence_device" {
		list, describe, separator = here.FenceAgents, here.DescribeFenceAgent, ","
	}
	var out []string
	switch strings.ToUpper(strings.TrimRight(name, "+-")) {
	case "AGENT":
		for _, agent := range list() {
			out = append(out, name+"="+agent)
		}
	case "PARAMS", "PARAM":
		agent := c.agentOf(t, cmd)
		if agent == "" {
			return nil
		}
		d, _ := describe(c.Ctx, agent) // an unknown agent has no parameters
		typed, colon := value[:strings.LastIndex(value, separator)+1], ":"
		if strings.HasSuffix(name, "-") {
			colon = ""
		}
		for _, p := range d.Parameters {
			if !strings.Contains(separator+typed, separator+p.Name+":") {
				out = append(out, name+"="+typed+p.Name+colon)
			}
		}
	}
	return out
}

// agentOf returns the agent on the command line, or else that of the object which the command names.
func (c *Completion) agentOf(t *grammar.Target, cmd *session.Command) string {
	for _, a := range cmd.Set {
		if strings.EqualFold(a.Attribute, "AGENT") {
			return strings.Trim(a.Value, `'"`)
		}
	}
	d := c.definition()
	if d == nil || len(cmd.Words) < 3 {
		return ""
	}
	for _, device := range d.FenceDevices {
		if t.Class.Name == "fence_device" && device.Name == cmd.Words[2] {
			return device.Agent
		}
	}
	for _, app := range d.ApplicationControllers {
		if t.Class.Name == "application_controller" && app.Name == cmd.Words[2] {
			return app.Agent
		}
	}
	return ""
}
