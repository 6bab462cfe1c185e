package preflight

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/cluster"
	"github.com/holdfast-ha/holdfast/pkg/executor"
)

// A comparison puts the nodes' reports together, and adds what shows only between them.
type comparison struct {
	group   *cluster.ResourceGroup
	reports map[string]report
	// install asks a node for the command that brings its files to another.
	install func(node string, files []string) string

	nodes []string // those with a report, in the group's order
	out   []api.PreflightStep
}

func (c *comparison) steps() []api.PreflightStep {
	c.nodes = slices.DeleteFunc(slices.Clone(c.group.Nodes), func(node string) bool { _, ok := c.reports[node]; return !ok })
	for _, name := range namesIn(c, func(r report) map[string]software { return r.Software }) {
		c.software(name)
	}
	for _, node := range c.nodes {
		c.add(c.reports[node].Steps...)
	}
	for _, device := range namesIn(c, func(r report) map[string]disk { return r.Disks }) {
		c.disk(device)
	}
	if len(c.group.FileSystems) > 0 {
		for _, name := range namesIn(c, func(r report) map[string]string { return r.Users }) {
			c.user(name)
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
	if len(c.nodes) == len(c.group.Nodes) && (all(func(d disk) bool { return d.Blank }) ||
		all(func(d disk) bool { return d.Fresh && !d.Mounted && d.UUID == want })) {
		c.fill(device)
		return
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

// fill adds the steps that make a file system on an empty disk, and copy to it what the mount would hide.
func (c *comparison) fill(device string) {
	node := c.nodes[0]
	d, word := c.reports[node].Disks[device], executor.ShellWord(device)
	if d.Blank {
		fsType := "ext4"
		if d.Type != "" && d.Type != "auto" {
			fsType = d.Type
		}
		c.block(node, executor.ShellWord("mkfs."+fsType)+" "+word, "%s is blank. Make a file system, on one node only", device)
	}
	if d.Data != "" { // the test keeps the command from ever overwriting data
		c.block(node, fmt.Sprintf(`d=$(mktemp -d) && mount %s $d && test -z "$(ls -AI lost+found $d)" && cp -a %s/. $d; umount $d`, word, executor.ShellWord(d.Data)),
			"the shared disk has no data yet. Copy %s to it, on the node that has the real data", d.Data)
	}
	// The data may be on a local file system, which must stay mounted until it is copied.
	if i := slices.IndexFunc(c.out, func(s api.PreflightStep) bool {
		return s.Node == node && s.Command == "umount "+executor.ShellWord(d.Data)
	}); i >= 0 {
		unmount := c.out[i]
		c.out = append(slices.Delete(c.out, i, i+1), unmount)
	}
}

// user checks that an account has one id on all nodes, because the files on the shared disk belong to that number.
func (c *comparison) user(name string) {
	source := c.first(func(r report) bool {
		return r.Users[name] != "" && slices.ContainsFunc(slices.Collect(maps.Values(r.Disks)), func(d disk) bool { return d.Mounted })
	})
	if source == "" {
		source = c.first(func(r report) bool { return r.Users[name] != "" })
	}
	want := c.reports[source].Users[name]
	for _, node := range c.nodes {
		r := c.reports[node]
		have := r.Users[name]
		if have == "" || have == want {
			continue
		}
		problem := fmt.Sprintf("the user %s has the id %s here and %s on %s, so it could not use its files after a move. "+
			"The command assumes that the data was written on %[4]s", name, have, want, source)
		if other := r.Accounts[want]; other != "" {
			c.block(node, "getent passwd "+executor.ShellWord(name)+" "+want, "%s. Here %s has that id: give %s an id that is free on all nodes (usermod -u), and its files too (chown)",
				strings.Split(problem, ". ")[0], other, name)
			continue
		}
		c.block(node, fmt.Sprintf("usermod -u %[1]s %[2]s && find /etc /run /var -xdev -user %[3]s -exec chown -h %[1]s {} +",
			want, executor.ShellWord(name), have), "%s", problem)
	}
}

// addresses reports those for which a machine outside the group answers.
func (c *comparison) addresses() {
	for _, address := range namesIn(c, func(r report) map[string]string { return r.Answered }) {
		if c.first(func(r report) bool { return slices.Contains(r.Addresses, address) }) != "" {
			continue
		}
		asker := c.first(func(r report) bool { return r.Answered[address] != "" })
		c.block("", "", "the address %s is in use: the machine %s answers for it. Remove it there, or use another ADDRESS",
			address, c.reports[asker].Answered[address])
	}
}
