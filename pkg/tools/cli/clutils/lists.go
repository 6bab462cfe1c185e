package clutils

import (
	"cmp"
	"context"
	"strconv"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
)

// PowerHA's small tools that list the definitions of one kind of object. Inventories and scripts read them by column.
// The columns are known from public scripts (facter modules, health checks); the headings are ours.

// listTools returns those tools.
func listTools(help grammar.Argument) map[string]Tool {
	colons := grammar.Argument{"c", "", "for programs: fields separated by colons"}
	bare := grammar.Argument{"S", "", "with -c: without the heading"}
	group := grammar.Argument{"g", "group", "only of this group"}
	return map[string]Tool{
		"cllsclstr": {Usage: "cllsclstr [-c] [-S]", Defined: true, Run: listCluster, Doc: "the cluster's number, name and repository disk", Options: []grammar.Argument{help, colons, bare}},
		"cllsnode": {Usage: "cllsnode [-c] [-S] [-i node]", Defined: true, Run: listNodes, Doc: "the nodes with their addresses",
			Options: []grammar.Argument{help, colons, bare, {"i", "node", "only this node"}}},
		"cllsnw": {Usage: "cllsnw [-c] [-S] [-n network]", Defined: true, Run: listNetworks, Doc: "the networks, with the labels that each node has on them",
			Options: []grammar.Argument{help, colons, bare, {"n", "network", "only this one"}}},
		"cllscf": {Usage: "cllscf", Defined: true, Run: topinfo, Doc: "the topology as it is defined: the old name of cltopinfo", Options: []grammar.Argument{help}},
		"cllsserv": {Usage: "cllsserv [-c] [-S] [-n application]", Defined: true, Run: listApplications, Doc: "the applications with their start and stop scripts",
			Options: []grammar.Argument{help, colons, bare, {"n", "application", "only this one"}}},
		"cllsgrp": {Usage: "cllsgrp", Defined: true, Run: listGroups, Doc: "the names of the resource groups", Options: []grammar.Argument{help}},
		"cllsfs": {Usage: "cllsfs [-g group]", Defined: true, Run: listFileSystems, Doc: "the file systems of groups: the group, then the mount point",
			Options: []grammar.Argument{help, group}},
		"cllsvg": {Usage: "cllsvg [-g group]", Defined: true, Run: listVolumeGroups, Doc: "the volume groups of groups: the group, then the volume group",
			Options: []grammar.Argument{help, group}},
		"cllsres": {Usage: "cllsres [-c] [-S] [-g group]", Defined: true, Run: listResources, Doc: "the resources of groups, by the names of PowerHA's attributes",
			Options: []grammar.Argument{help, colons, bare, group}},
	}
}

// columnsOf prints rows under a heading: as a table, or with -c as fields separated by colons.
func (t *ToolCall) columnsOf(heading []string, rows [][]string) {
	if t.has('c') {
		if !t.has('S') {
			t.interfaceLine(append([]string{"#" + heading[0]}, heading[1:]...))
		}
		for _, r := range rows {
			t.interfaceLine(r)
		}
		return
	}
	all := append([][]string{heading}, rows...)
	width := make([]int, len(heading))
	for _, r := range all {
		for i, v := range r {
			width[i] = max(width[i], len(v)+2)
		}
	}
	for _, r := range all {
		var b strings.Builder
		for i, v := range r {
			b.WriteString(Column(v, width[i]))
		}
		t.line("%s", b.String())
	}
}

func listCluster(ctx context.Context, t *ToolCall) error {
	d, err := t.definitionOf(ctx)
	if err != nil {
		return err
	}
	disk, id := "", api.Unknown // the number is not in the definition
	if r := d.Repository(); r != nil {
		disk = grammar.DiskName(r.Device)
	}
	if t.st.Cluster.ID != 0 {
		id = strconv.FormatUint(t.st.Cluster.ID, 10)
	}
	// The fifth field is the repository disk; the two before it are security and a flag that only old releases had.
	t.columnsOf([]string{"ID", "Name", "Security", "Persistent", "Repository"}, [][]string{{id, d.Name, "Standard", "No", disk}})
	return nil
}

// listNodes prints the lines of cltopinfo -n, but for one node. With -c it prints one line per node: its name, and for
// each address the label, part, network, type, attribute and address.
func listNodes(ctx context.Context, t *ToolCall) error {
	d, err := t.definitionOf(ctx)
	if err != nil {
		return err
	}
	only := t.Flags['i']
	if only != "" && d.Node(only) == nil {
		return exit.Fail(exit.NotFound, "there is no node %q", only)
	}
	rows := map[string][]string{}
	t.eachInterface(d, func(c []string) {
		rows[c[5]] = append(rows[c[5]], c[0], c[1], c[2], c[3], c[4], c[6])
		if c[1] == "service" {
			rows[c[5]] = append(rows[c[5]], "") // PowerHA has a seventh field there, which readers skip
		}
	})
	if t.has('c') && !t.has('S') {
		t.line("#node:label:type:network:net type:attribute:address:...")
	}
	for i := range d.Nodes {
		n := &d.Nodes[i]
		switch {
		case only != "" && n.Name != only:
		case t.has('c'):
			t.interfaceLine(append([]string{n.Name}, rows[n.Name]...))
		case d.Settings.Dialect == cluster.DialectPowerHA:
			t.nodeInterfaces(d, n.Name)
		default:
			t.topNode(d, n)
		}
	}
	return nil
}

// listNetworks prints a row for each node of a network. With -c it prints one line per network: its name, attribute, alias
// and monitor method, and then each node with its labels.
func listNetworks(ctx context.Context, t *ToolCall) error {
	d, err := t.definitionOf(ctx)
	if err != nil {
		return err
	}
	only := t.Flags['n']
	if only != "" && d.Network(only) == nil {
		return exit.Fail(exit.NotFound, "there is no network %q", only)
	}
	labels := map[[2]string][]string{} // by network and node
	t.eachInterface(d, func(c []string) { labels[[2]string{c[2], c[5]}] = append(labels[[2]string{c[2], c[5]}], c[0]) })
	var rows [][]string
	for i := range d.Networks {
		w := &d.Networks[i]
		if only != "" && w.Name != only {
			continue
		}
		row := []string{w.Name, attributeOf(w), "true", "default"} // a service address is always an alias
		for _, node := range d.ServingNodes() {
			if own := labels[[2]string{w.Name, node}]; own != nil {
				if !t.has('c') && len(row) > 4 {
					rows, row = append(rows, row), make([]string, 4)
				}
				row = append(row, node, strings.Join(own, " "))
			}
		}
		rows = append(rows, row)
	}
	t.columnsOf([]string{"Network", "Attribute", "Alias", "Monitor method", "Node", "Labels"}, rows)
	return nil
}

func listApplications(ctx context.Context, t *ToolCall) error {
	d, err := t.definitionOf(ctx)
	if err != nil {
		return err
	}
	only := t.Flags['n']
	if only != "" && d.ApplicationController(only) == nil {
		return exit.Fail(exit.NotFound, "there is no application %q", only)
	}
	var rows [][]string
	for i := range d.ApplicationControllers {
		a := &d.ApplicationControllers[i]
		if only != "" && a.Name != only {
			continue
		}
		start, stop := strings.Join(append([]string{a.StartScript}, a.StartArgs...), " "), strings.Join(append([]string{a.StopScript}, a.StopArgs...), " ")
		if a.Agent != "" {
			start, stop = a.Agent, a.Agent
		}
		rows = append(rows, []string{a.Name, start, stop, cmp.Or(a.StartupMode, "foreground"), strings.Join(a.Monitors, " ")})
	}
	if !t.has('c') { // scripts take every word of it for a name or a script
		for _, r := range rows {
			t.line("%s%s%s", Column(r[0], 16), Column(r[1], 32), r[2])
		}
		return nil
	}
	t.columnsOf([]string{"Name", "Start script", "Stop script", "Startup mode", "Monitors"}, rows)
	return nil
}

func listGroups(ctx context.Context, t *ToolCall) error {
	return t.eachGroup(ctx, func(_ *cluster.Definition, g *cluster.ResourceGroup) { t.line("%s", g.Name) })
}

func listFileSystems(ctx context.Context, t *ToolCall) error {
	return t.eachGroup(ctx, func(d *cluster.Definition, g *cluster.ResourceGroup) {
		for _, m := range mountPoints(d, g) {
			t.line("%s%s", Column(g.Name, 16), m)
		}
	})
}

func listVolumeGroups(ctx context.Context, t *ToolCall) error {
	return t.eachGroup(ctx, func(_ *cluster.Definition, g *cluster.ResourceGroup) {
		for _, v := range g.VolumeGroups {
			t.line("%s%s", Column(g.Name, 16), v)
		}
	})
}

// eachGroup calls show with each group, or with that of -g.
func (t *ToolCall) eachGroup(ctx context.Context, show func(*cluster.Definition, *cluster.ResourceGroup)) error {
	d, err := t.definitionOf(ctx)
	if err != nil {
		return err
	}
	only := t.Flags['g']
	if only != "" && d.Group(only) == nil {
		return exit.Fail(exit.NotFound, "there is no resource group %q%s", only, cluster.DidYouMean(only, definedGroups(d)))
	}
	for i := range d.ResourceGroups {
		if g := &d.ResourceGroups[i]; only == "" || g.Name == only {
			show(d, g)
		}
	}
	return nil
}

func definedGroups(d *cluster.Definition) []string {
	var out []string
	for i := range d.ResourceGroups {
		out = append(out, d.ResourceGroups[i].Name)
	}
	return out
}

// resourceAttributes are the attributes of cllsres that have a meaning here, in PowerHA's words.
var resourceAttributes = []struct {
	name string
	get  func(d *cluster.Definition, g *cluster.ResourceGroup) string
}{
	{"APPLICATIONS", func(_ *cluster.Definition, g *cluster.ResourceGroup) string { return strings.Join(g.Applications, " ") }},
	{"FILESYSTEM", func(d *cluster.Definition, g *cluster.ResourceGroup) string {
		return strings.Join(mountPoints(d, g), " ")
	}},
	{"FORCED_VARYON", func(_ *cluster.Definition, g *cluster.ResourceGroup) string {
		return strconv.FormatBool(g.ForcedVaryon)
	}},
	{"FSCHECK_TOOL", checks},
	{"FS_BEFORE_IPADDR", func(_ *cluster.Definition, g *cluster.ResourceGroup) string { return strconv.FormatBool(g.FSBeforeIP) }},
	{"NODES", func(_ *cluster.Definition, g *cluster.ResourceGroup) string { return strings.Join(g.Nodes, " ") }},
	{"RAW_DISK", func(_ *cluster.Definition, g *cluster.ResourceGroup) string { return strings.Join(g.RawDisks, " ") }},
	{"RECOVERY_METHOD", func(_ *cluster.Definition, g *cluster.ResourceGroup) string {
		return cmp.Or(g.RecoveryMethod, cluster.RecoverInParallel)
	}},
	{"SERVICE_LABEL", func(_ *cluster.Definition, g *cluster.ResourceGroup) string { return strings.Join(g.ServiceIPs, " ") }},
	{"VG_AUTO_IMPORT", func(_ *cluster.Definition, g *cluster.ResourceGroup) string {
		return strconv.FormatBool(g.VGAutoImport)
	}},
	{"VOLUME_GROUP", func(_ *cluster.Definition, g *cluster.ResourceGroup) string { return strings.Join(g.VolumeGroups, " ") }},
}

func listResources(ctx context.Context, t *ToolCall) error {
	var heading []string
	for _, a := range resourceAttributes {
		heading = append(heading, a.name)
	}
	if t.has('c') && !t.has('S') {
		t.interfaceLine(append([]string{"#" + heading[0]}, heading[1:]...))
	}
	return t.eachGroup(ctx, func(d *cluster.Definition, g *cluster.ResourceGroup) {
		var row []string
		for _, a := range resourceAttributes {
			row = append(row, a.get(d, g))
		}
		if t.has('c') {
			t.interfaceLine(row)
			return
		}
		for i, v := range row {
			t.line("%s=%q", heading[i], v)
		}
	})
}
