package discovery

import (
	"slices"
	"strings"
)

// ServiceNow discovers a cluster as the discovery pattern "IBM PowerHA Cluster (HACMP)" does. For several facts it
// falls back to a second command if the first prints nothing.
func ServiceNow(run Run) *Cluster {
	c := &Cluster{}
	if !strings.Contains(c.ask(run, "lssrc", "-s", "clstrmgrES"), "active") {
		return c // not a cluster node, so discovery stops here
	}
	c.Name = after(c.ask(run, "cltopinfo", "-c"), "Cluster Name:")
	if c.Name == "" {
		c.Name = after(c.ask(run, "cllscf"), "Cluster Name:")
	}
	c.State = after(c.ask(run, "lssrc", "-ls", "clstrmgrES"), "Current state:")
	stat := c.ask(run, "clstat", "-o")
	for _, f := range rows(stat, "Cluster:") { // Cluster: NAME (ID) DATE
		c.ID = strings.Trim(f[2], "()")
	}
	if c.ID == "" {
		for _, f := range rows(c.ask(run, "cllsclstr"), "") {
			c.ID = f[0] // the last line wins
		}
	}
	for _, f := range rows(c.ask(run, "cltopinfo", "-n"), "NODE ") {
		c.Nodes = append(c.Nodes, Node{Name: strings.TrimSuffix(f[1], ":")})
	}
	c.nodeStates(run, stat)
	for _, f := range rows(c.ask(run, "cllsif"), "") { // label, type, ..., node, address
		for i := range c.Nodes {
			if len(f) > 6 && c.Nodes[i].Name == f[5] {
				c.Nodes[i].Addresses = append(c.Nodes[i].Addresses, f[6])
			}
		}
	}
	groups := c.ask(run, "clRGinfo", "-s")
	if groups == "" {
		groups = c.ask(run, "clfindres", "-s")
	}
	c.colons(without(groups))
	c.volumeGroups(c.ask(run, "clshowres"))
	return c
}

func (c *Cluster) nodeStates(run Run, stat string) {
	states := map[string]string{}
	for _, f := range rows(stat, "Node:") {
		states[f[1]] = f[3]
	}
	if len(states) == 0 {
		name := ""
		for line := range strings.Lines(c.ask(run, "lscluster", "-m")) {
			if f := strings.Fields(line); strings.Contains(line, "Node name") {
				name = f[2]
			} else if strings.Contains(line, "State of node") {
				states[name] = f[3]
			}
		}
	}
	for i := range c.Nodes {
		c.Nodes[i].State = states[c.Nodes[i].Name]
	}
}

// volumeGroups takes the lines with a group's name or its volume groups, drops those that contain "Concurrent" or
// "Automatically", and reads the rest in pairs.
func (c *Cluster) volumeGroups(text string) {
	var pairs []string
	for line := range strings.Lines(without(text)) {
		if (strings.Contains(line, "Resource Group Name") || strings.Contains(line, "Volume")) && !strings.Contains(line, "Concurrent") &&
			!strings.Contains(line, "Automatically") {
			pairs = append(pairs, line)
		}
	}
	for i := 0; i+1 < len(pairs); i += 2 {
		name := strings.Fields(pairs[i])
		if g := c.Group(name[len(name)-1]); g != nil {
			g.VolumeGroups = slices.Concat(g.VolumeGroups, strings.Fields(pairs[i+1])[2:])
		}
	}
}

// without drops the lines that look like error messages.
func without(text string) string {
	var b strings.Builder
	for line := range strings.Lines(text) {
		if !strings.Contains(line, "error") && !strings.Contains(line, "denied") {
			b.WriteString(line)
		}
	}
	return b.String()
}

// rows returns the fields of each line that starts with the given word.
func rows(text, begin string) [][]string {
	var out [][]string
	for line := range strings.Lines(without(text)) {
		if f := strings.Fields(line); len(f) > 0 && strings.HasPrefix(strings.TrimSpace(line), begin) {
			out = append(out, f)
		}
	}
	return out
}
