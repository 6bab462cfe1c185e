package preflight

import (
	"fmt"
	"maps"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// A comparison puts the nodes' reports together, and adds what shows only between them.
type comparison struct {
	group   *cluster.ResourceGroup
	reports map[string]report
	// install asks a node for the command that brings its files to another.
	install func(node string, files []string) string

	nodes []string // those with a report, in the group's order
	out   []api.PreflightStep
	// origin is the node whose data is on the shared disk or will be copied to it, if that is known.
	origin string
}

func (c *comparison) steps() []api.PreflightStep {
	c.nodes = slices.DeleteFunc(slices.Clone(c.group.Nodes), func(node string) bool { _, ok := c.reports[node]; return !ok })
	for _, name := range namesIn(c, func(r report) map[string]software { return r.Software }) {
		c.software(name)
	}
	for _, node := range c.nodes {
		c.add(c.reports[node].Steps...)
	}
	for _, device := range c.devices() {
		c.disk(device)
	}
	if len(c.group.FileSystems) > 0 {
		for _, name := range namesIn(c, func(r report) map[string]account { return r.Users }) {
			c.owner(name)
		}
	}
	c.addresses()
	return c.out
}

// namesIn lists the keys that one map has in any report.
func namesIn[T any](c *comparison, of func(report) map[string]T) []string {
	all := map[string]T{}
	for _, r := range c.reports {
		maps.Copy(all, of(r))
	}
	return slices.Sorted(maps.Keys(all))
}

func (c *comparison) add(steps ...api.PreflightStep) {
	for _, s := range steps {
		if !slices.Contains(c.out, s) {
			c.out = append(c.out, s)
		}
	}
}

func (c *comparison) block(node, command, format string, args ...any) {
	c.add(api.PreflightStep{Node: node, Problem: fmt.Sprintf(format, args...), Command: command, Blocks: true})
}

// first is the first node for which f holds, or "".
func (c *comparison) first(f func(report) bool) string {
	for _, node := range c.nodes {
		if f(c.reports[node]) {
			return node
		}
	}
	return ""
}

// all lists the nodes for which f holds.
func (c *comparison) all(f func(report) bool) []string {
	return slices.DeleteFunc(slices.Clone(c.nodes), func(node string) bool { return !f(c.reports[node]) })
}

func (c *comparison) devices() []string {
	return namesIn(c, func(r report) map[string]disk { return r.Disks })
}

// software tells a name that no node knows, which may be mistyped, from software that some nodes lack.
func (c *comparison) software(name string) {
	source := c.first(func(r report) bool { return r.Software[name].Missing == "" })
	for _, node := range c.nodes {
		switch s := c.reports[node].Software[name]; {
		case s.Missing == "":
		case source == "" && len(s.Near) > 0:
			c.add(useInstead(s.Missing+" on any node. Install it, or use a similar one", s.Near))
			for _, step := range s.NearSteps {
				step.Problem = "only if you meant " + s.Near[0] + ": " + step.Problem
				c.add(step)
			}
		case source == "" && s.Command == "" && s.Search != "":
			c.block(node, s.Search, "%s. Install it, or find its name", s.Missing)
		case source == "" || s.Command != "":
			c.block(node, s.Command, "%s", s.Missing)
		default:
			files := c.reports[source].Software[name].Files
			if len(files) == 0 {
				files = s.Files
			}
			c.block(node, c.install(source, files), "%s, but %s has it", s.Missing, source)
		}
	}
}

// disk checks that a device has the same file system everywhere. It advises to make one only if every node of the group
// has found the device blank.
func (c *comparison) disk(device string) {
	source := c.first(func(r report) bool { return r.Disks[device].Mounted && r.Disks[device].UUID != "" })
	if source == "" {
		source = c.first(func(r report) bool { return r.Disks[device].UUID != "" })
	}
	want := c.reports[source].Disks[device].UUID
	all := func(f func(disk) bool) bool { return c.first(func(r report) bool { return !f(r.Disks[device]) }) == "" }
	if !all(func(d disk) bool { return !d.Unfinished }) {
		c.block("", "", "a copy to %s was interrupted or has failed, so its top directory has the mode 000. Complete the copy. "+
			"If the disk does have all the data, mount it and set that mode (chmod)", device)
	}
	if len(c.nodes) == len(c.group.Nodes) && all(func(d disk) bool { return d.Blank }) ||
		all(func(d disk) bool { return (d.Fresh || d.Unfinished) && !d.Mounted && d.UUID == want }) {
		c.fill(device)
		return
	}
	if node := c.first(func(r report) bool { return r.Disks[device].Mounted && r.Running }); node != "" {
		c.origin = node
	}
	if source != "" {
		c.hiddenData(device)
	}
	for _, node := range c.nodes {
		switch d := c.reports[node].Disks[device]; {
		case d.Blank && source == "":
			c.block(node, listDisks(), "%s has no file system", device)
		case d.Blank, d.UUID != "" && d.UUID != want:
			c.block(node, listDisks(), "%s is another disk than on %s, where it has the file system %s. Attach the shared disk, "+
				"and name it by its id", device, source, want)
		}
	}
}

// addresses reports those for which a machine outside the group answers.
func (c *comparison) addresses() {
	for _, address := range namesIn(c, func(r report) map[string]string { return r.Answered }) {
		if c.first(func(r report) bool { return slices.Contains(r.Addresses, address) }) != "" {
			continue
		}
		asker := c.first(func(r report) bool { return r.Answered[address] != "" })
		c.block("", "", "the address %s is in use: the machine %s answers for it. Remove it there, or use another ADDRESS%s",
			address, c.reports[asker].Answered[address], phrase.If(c.reports[asker].AnswersAll, ". "+executor.RoutedHint))
	}
}
