// Package discovery reads a cluster from the output of PowerHA's tools, as two widely used programs do: ServiceNow's
// discovery and the openITCOCKPIT agent. Both were written for PowerHA on AIX and know nothing of Holdfast. Tests run
// these readers on our output, to catch any change that would hide a cluster from them.
//
// The commands and the columns used follow ServiceNow's documentation ("IBM PowerHA SystemMirror for AIX discovery")
// and the agent's behaviour (its check "powerha"). The code is our own.
package discovery

import "strings"

// Run runs one command and returns its standard output.
type Run func(command string, args ...string) (string, error)

// A Cluster is the result of a discovery.
type Cluster struct {
	Name, ID, State, Version string
	Nodes                    []Node
	Groups                   []Group
	Disks                    []Disk
	Failed                   []string // the commands that did not answer
}

// A Node is a member of the cluster.
type Node struct {
	Name, State string
	Addresses   []string
}

// A Group is a resource group.
type Group struct {
	Name, Kind                  string
	Startup, Fallover, Fallback string
	On                          map[string]string // its state on each node
	Order                       []string          // the nodes in the order listed
	Applications                map[string]string // their states
	VolumeGroups                []string
}

// A Disk is a repository disk as one node sees it.
type Disk struct{ Node, Name, State, Type string }

// Group returns the named group, or nil if it was not found.
func (c *Cluster) Group(name string) *Group {
	for i := range c.Groups {
		if c.Groups[i].Name == name {
			return &c.Groups[i]
		}
	}
	return nil
}

func (c *Cluster) ask(run Run, command string, args ...string) string {
	out, err := run(command, args...)
	if err != nil {
		c.Failed = append(c.Failed, strings.Join(append([]string{command}, args...), " ")+": "+err.Error())
		return ""
	}
	return out
}

// colons parses the groups in the output of clRGinfo -s. Both programs take the kind and the policies from the fourth
// to the seventh field.
func (c *Cluster) colons(text string) {
	for line := range strings.Lines(text) {
		f := strings.Split(strings.TrimSpace(line), ":")
		if len(f) < 7 || f[0] == "" {
			continue
		}
		g := c.Group(f[0])
		if g == nil {
			c.Groups = append(c.Groups, Group{Name: f[0], Kind: f[3], Startup: f[4], Fallover: f[5], Fallback: f[6], On: map[string]string{}, Applications: map[string]string{}})
			g = &c.Groups[len(c.Groups)-1]
		}
		g.On[f[2]] = f[1]
		g.Order = append(g.Order, f[2])
	}
}

// after returns the text that follows a label at the start of a line, or "" if no line has the label.
func after(text, label string) string {
	for line := range strings.Lines(text) {
		if v, ok := strings.CutPrefix(strings.TrimSpace(line), label); ok {
			return strings.TrimSpace(v)
		}
	}
	return ""
}
