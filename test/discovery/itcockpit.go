package discovery

import "strings"

// ITCockpit discovers a cluster as the openITCOCKPIT agent does.
func ITCockpit(run Run) *Cluster {
	c := &Cluster{}
	manager := after(c.ask(run, "lssrc", "-ls", "clstrmgrES"), "Current state:")
	c.repositoryDisks(c.ask(run, "lscluster", "-d"))
	c.colons(c.ask(run, "clRGinfo", "-s"))
	c.applications(c.ask(run, "clRGinfo", "-m"))
	c.services(c.ask(run, "clshowsrv", "-v"))
	for line := range strings.Lines(c.ask(run, "clmgr", "query", "cluster")) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		value = strings.Trim(value, `"`)
		switch key {
		case "CLUSTER_NAME":
			c.Name = value
		case "CLUSTER_ID":
			c.ID = value
		case "STATE":
			c.State = value + " " + manager
		case "VERSION":
			c.Version = value
		}
	}
	return c
}

// applications parses by indentation: a group's line has none, an application's has one or two spaces, and all other
// lines have more.
func (c *Cluster) applications(text string) {
	var g *Group
	for line := range strings.Lines(text) {
		f := strings.Fields(line)
		in := len(line) - len(strings.TrimLeft(line, " "))
		switch {
		case len(f) == 0 || strings.HasPrefix(f[0], "---") || f[0] == "Group":
		case in == 0:
			g = c.Group(f[0])
		case in <= 2 && g != nil && len(f) > 1:
			g.Applications[f[0]] = strings.Join(f[1:], " ")
		}
	}
}

// services parses values that follow a label in quotation marks.
func (c *Cluster) services(text string) {
	for line := range strings.Lines(text) {
		label, rest, _ := strings.Cut(strings.TrimSpace(line), ":")
		quoted := strings.Split(rest, `"`)
		switch {
		case len(quoted) < 2:
		case label == "Local node" || label == "Remote node":
			c.Nodes = append(c.Nodes, Node{Name: quoted[1]})
		case label == "Cluster services status" && len(c.Nodes) > 0:
			c.Nodes[len(c.Nodes)-1].State = quoted[1]
		}
	}
}

// repositoryDisks treats a word that ends in a colon as a disk, followed by its values.
func (c *Cluster) repositoryDisks(text string) {
	node := ""
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		if name, ok := strings.CutPrefix(line, "Node "); ok && !strings.Contains(line, "=") {
			node = name
			continue
		}
		if name, ok := strings.CutSuffix(line, ":"); ok && !strings.Contains(name, " ") {
			c.Disks = append(c.Disks, Disk{Node: node, Name: name})
			continue
		}
		label, value, ok := strings.Cut(line, ":")
		if !ok || len(c.Disks) == 0 {
			continue
		}
		d := &c.Disks[len(c.Disks)-1]
		switch strings.TrimSpace(label) {
		case "State":
			d.State = strings.TrimSpace(value)
		case "Type":
			d.Type = strings.TrimSpace(value)
		}
	}
}
