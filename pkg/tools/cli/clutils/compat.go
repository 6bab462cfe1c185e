package clutils

import (
	"context"
	"fmt"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// The tools in this file translate their arguments into a clmgr command line and run it, so roles, audit, waiting and
// refusals are the same.

// clmgr runs a command line of clmgr in place of the tool.
func (t *ToolCall) clmgr(ctx context.Context, args ...string) error {
	c, err := session.Parse(args)
	if err != nil {
		return err
	}
	c.Socket, c.Connect, c.Access = t.Socket, t.Connect, t.Access
	s := *t.Session
	s.Command = c
	return grammar.Run(ctx, &s)
}

func withoutSecondary(t *ToolCall) error {
	if t.has('s') && !strings.EqualFold(t.Flags['s'], "false") {
		return exit.Fail(exit.Incorrect, "clRGmove: -s %s: a secondary instance cannot be moved, because a standby runs on each other node of its group", t.Flags['s'])
	}
	return nil
}

// rgmove implements clRGmove.
func rgmove(ctx context.Context, t *ToolCall) error {
	groups := cluster.SplitList(t.Flags['g'])
	var what []string
	for _, f := range "mudr" {
		if t.has(f) {
			what = append(what, "-"+string(f))
		}
	}
	node := t.Flags['n']
	switch {
	case len(t.args) > 0:
		return exit.Fail(exit.Incorrect, "clRGmove: unexpected word %q; usage: %s", t.args[0], Tools["clrgmove"].Usage)
	case len(groups) == 0:
		return exit.Fail(exit.Missing, "clRGmove needs -g RG; usage: %s", Tools["clrgmove"].Usage)
	case len(what) > 1:
		return exit.Fail(exit.Incorrect, "clRGmove: %s cannot be used together", strings.Join(what, " and "))
	case t.has('a') && node != "":
		return exit.Fail(exit.Incorrect, "clRGmove: -a (all nodes) and -n %s cannot be used together", node)
	}
	args := []string{"move", "resource_group", strings.Join(groups, ","), "NODE=" + node}
	if t.has('x') {
		args[3] = "SITE=" + node
	}
	switch {
	case t.has('r'):
		args = []string{"unset", "priority", strings.Join(groups, ",")}
	case t.has('u'):
		args[0] = "online"
	case t.has('d'):
		args[0] = "offline"
	case t.has('a'):
		return exit.Fail(exit.Missing, "clRGmove: -a needs -u or -d; usage: %s", Tools["clrgmove"].Usage)
	}
	if node == "" && !t.has('r') {
		if !t.has('a') {
			return exit.Fail(exit.Missing, "clRGmove needs -n NODE, or -a with -u or -d; usage: %s", Tools["clrgmove"].Usage)
		}
		args = args[:3]
	}
	if err := t.clmgr(ctx, args...); err != nil || !t.has('i') {
		return err
	}
	st, err := t.Client.Status(ctx)
	if err != nil {
		return fmt.Errorf("done, but the new state could not be read: %w", err)
	}
	t.st, t.args = st, groups
	return rginfo(ctx, &ToolCall{Session: t.Session, Name: "clRGinfo", Flags: map[rune]string{}, args: groups, st: st})
}

// clsnapshot implements PowerHA's command of that name.
func clsnapshot(ctx context.Context, t *ToolCall) error {
	var what []rune
	for _, f := range "carsl" {
		if t.has(f) {
			what = append(what, f)
		}
	}
	usage := Tools["clsnapshot"].Usage
	name, named := t.Flags['n']
	switch {
	case t.has('m'):
		return exit.Fail(exit.Incorrect, "clsnapshot: -m: methods for snapshots are not supported yet")
	case t.has('N'):
		return exit.Fail(exit.Incorrect, "clsnapshot: -N: a snapshot cannot be renamed. Add a new one, and remove this one")
	case len(t.args) > 0:
		return exit.Fail(exit.Incorrect, "clsnapshot: unexpected word %q; usage: %s", t.args[0], usage)
	case len(what) != 1:
		return exit.Fail(exit.Missing, "clsnapshot needs one of -c, -a, -r, -s and -l; usage: %s", usage)
	case what[0] == 'l' && !named:
		return t.clmgr(ctx, "query", "snapshot")
	case name == "":
		return exit.Fail(exit.Missing, "clsnapshot needs -n NAME; usage: %s", usage)
	}
	switch what[0] {
	case 'c':
		return t.clmgr(ctx, "add", "snapshot", name, "DESCRIPTION="+t.Flags['d'])
	case 'a':
		force := "no"
		if v, ok := t.Flags['f']; ok {
			b, err := cluster.ParseBool(v)
			if err != nil {
				return exit.Fail(exit.Incorrect, "clsnapshot: -f takes true or false")
			}
			if b {
				force = "yes"
			}
		}
		return t.clmgr(ctx, "manage", "snapshot", "restore", name, "FORCE="+force)
	case 'r':
		return t.clmgr(ctx, "delete", "snapshot", name)
	case 's':
		return t.clmgr(ctx, "view", "snapshot", name)
	}
	return t.clmgr(ctx, "query", "snapshot", name)
}

// lscluster implements AIX's command, as far as it applies to this cluster. Values that are not measured are UNKNOWN.
func lscluster(ctx context.Context, t *ToolCall) error {
	switch {
	case t.has('m'):
		t.lsNodes()
	case t.has('i'):
		d, err := t.definitionOf(ctx)
		if err != nil {
			return err
		}
		t.lsInterfaces(d)
	case t.has('d'):
		t.lsDisks()
	case t.has('c'):
		t.lsCluster()
	case t.has('s'):
		return exit.Fail(exit.Incorrect, "lscluster -s is not supported; see the packet counters in /metrics")
	default:
		return exit.Fail(exit.Missing, "lscluster needs one of -m, -i, -d and -c; usage: %s", Tools["lscluster"].Usage)
	}
	return nil
}

// caaState returns a node's state in lscluster's terms: whether it is reachable, not whether its services run.
func (t *ToolCall) caaState(n *api.Node) string {
	s := reachable(n)
	if n.State == api.NodeIsolated {
		s = api.Up // its disk shows that it is alive
	}
	if n.Name == t.st.Cluster.LocalNode {
		s += "  NODE_LOCAL"
	}
	return s
}

func (t *ToolCall) lsNodes() {
	t.line("Calling node query for all nodes")
	t.line("Node query number of nodes examined: %d", len(t.st.Nodes))
	for i := range t.st.Nodes {
		n := &t.st.Nodes[i]
		if i > 0 {
			t.line("%s", strings.Repeat("-", 76))
		}
		t.line("")
		t.line("        Node name: %s", n.Name)
		t.line("        Cluster shorthand id for node: %d", n.ID)
		t.line("        UUID for node: %s", api.Unknown)
		t.line("        State of node: %s", t.caaState(n))
		t.line("        Smoothed rtt to node: %s", api.Unknown)
		t.line("        Mean Deviation in network rtt to node: %s", api.Unknown)
		t.line("        Number of clusters node is a member in: 1")
		t.line("        CLUSTER NAME       SHID         UUID")
		t.line("        %s%s%s", Column(t.st.Cluster.Name, 19), Column("0", 13), t.st.Cluster.UUID)
		t.line("        SITE NAME          SHID         UUID")
		t.line("        %s%s%s", Column("LOCAL", 19), Column("1", 13), api.Unknown)
		contacts := t.contacts(n)
		t.line("        Points of contact for node: %d", len(contacts))
		if len(contacts) == 0 {
			continue
		}
		t.line("        ------------------------------------------")
		t.line("        Interface     State  Protocol    Status")
		t.line("        ------------------------------------------")
		for _, c := range contacts {
			t.line("        %s%s%s%s", Column(c.name, 14), Column(c.state, 7), Column(c.protocol, 12), c.status)
		}
	}
}

// A contact is a path to another node.
type contact struct{ name, state, protocol, status string }

// contacts lists the paths to another node: its networks, and the repository volume, which CAA calls dpcom and uses as
// a last resort. The local node has none.
func (t *ToolCall) contacts(n *api.Node) []contact {
	if n.Name == t.st.Cluster.LocalNode {
		return nil
	}
	var out []contact
	if r := t.st.Cluster.Repository; r != nil {
		disk := contact{"dpcom", api.Down, "none", "RESTRICTED"}
		if r.Alive {
			disk.state = api.Up
		}
		if n.State == api.NodeIsolated {
			disk.state, disk.status = api.Up, "none"
		}
		out = append(out, disk)
	}
	for _, w := range n.Networks {
		c := contact{w.Interface, console.OrUnknown(w.State), "IPv4", "none"}
		if c.name == "" {
			c.name = w.Name
		}
		for _, a := range n.Addresses {
			if a.Network == w.Name && a.Kind == api.AddressBoot && strings.Contains(a.Address, ":") {
				c.protocol = "IPv6"
			}
		}
		out = append(out, c)
	}
	return out
}

func (t *ToolCall) lsInterfaces(d *cluster.Definition) {
	t.line("Network/Storage Interface Query")
	t.line("")
	t.line("Cluster Name: %s", t.st.Cluster.Name)
	t.line("Cluster UUID: %s", t.st.Cluster.UUID)
	t.line("Number of nodes reporting = %d", t.reporting())
	t.line("Number of nodes stale = %d", len(t.st.Nodes)-t.reporting())
	t.line("Number of nodes expected = %d", len(t.st.Nodes))
	for i := range t.st.Nodes {
		n := &t.st.Nodes[i]
		t.line("")
		t.line("Node %s", n.Name)
		t.line("Node UUID = %s", api.Unknown)
		t.line("Number of interfaces discovered = %d", len(n.Networks))
		for k, w := range n.Networks {
			t.line("        Interface number %d, %s", k+1, console.OrUnknown(w.Interface))
			t.lsInterface(d, n, &w)
		}
	}
}

func (t *ToolCall) lsInterface(d *cluster.Definition, n *api.Node, w *api.NodeNetwork) {
	t.line("                IFNET type = 6 (IFT_ETHER)")
	t.line("                MAC address = %s", api.Unknown)
	t.line("                Smoothed RTT across interface = %s", api.Unknown)
	t.line("                Interface state = %s", console.OrUnknown(w.State))
	t.line("                Network = %s", w.Name)
	var list []api.Address
	for _, a := range n.Addresses {
		if a.Network == w.Name {
			list = append(list, a)
		}
	}
	t.line("                Number of regular addresses configured on interface = %d", len(list))
	for _, a := range list {
		family, mask := "IPv4 ADDRESS", netmask(a.Address, prefixOf(d, n.Name, &a))
		if strings.Contains(a.Address, ":") {
			family, mask = "IPv6 ADDRESS", length(prefixOf(d, n.Name, &a))
		}
		if mask != "" {
			mask = " netmask " + mask
		}
		t.line("                %s: %s%s", family, a.Address, mask)
	}
}

// prefixOf returns the defined prefix length of an address, or 0 if none is given.
func prefixOf(d *cluster.Definition, node string, a *api.Address) int {
	own, network := 0, 0
	if n := d.Node(node); n != nil {
		_, own = splitPrefix(n.Addresses[a.Network])
	}
	if w := d.Network(a.Network); w != nil {
		network = w.Prefix
	}
	if a.Kind == api.AddressBoot {
		return firstNonZero(own, a.Prefix)
	}
	if s := d.ServiceIP(a.Label); s != nil {
		return firstNonZero(a.Prefix, s.Prefix, network, own)
	}
	return firstNonZero(a.Prefix, network, own)
}

// reporting counts the reachable nodes.
func (t *ToolCall) reporting() int {
	n := 0
	for i := range t.st.Nodes {
		if reachable(&t.st.Nodes[i]) == api.Up {
			n++
		}
	}
	return n
}

// A clusterDisk is one that lscluster shows: the repository volume, or a backup of it.
type clusterDisk struct{ device, uuid, kind, state, host string }

// disks lists the repository volume and its backups. host is the only other node whose state is known, or "*" for all.
func (t *ToolCall) disks() []clusterDisk {
	var out []clusterDisk
	c := &t.st.Cluster
	if r := c.Repository; r != nil {
		d := clusterDisk{grammar.DiskName(r.Device), r.UUID, "REPDISK", api.Down, r.Host}
		if r.Alive {
			d.state = api.Up
		}
		out = append(out, d)
	}
	for _, b := range c.Backups {
		d := clusterDisk{grammar.DiskName(b.Device), b.UUID, "BACKUP_DISK", api.Unknown, ""}
		switch b.State {
		case api.BackupUsable:
			d.state = api.Up
		case api.BackupUnusable, api.BackupLost:
			d.state = api.Down
		}
		if !c.Stale() { // the leader has all nodes' reports on it
			d.host = "*"
		}
		out = append(out, d)
	}
	return out
}

func (t *ToolCall) lsDisks() {
	t.line("Storage Interface Query")
	t.line("")
	t.line("Cluster Name: %s", t.st.Cluster.Name)
	t.line("Cluster UUID: %s", t.st.Cluster.UUID)
	t.line("Number of nodes reporting = %d", t.reporting())
	t.line("Number of nodes expected = %d", len(t.st.Nodes))
	disks := t.disks()
	for i := range t.st.Nodes {
		node := t.st.Nodes[i].Name
		t.line("")
		t.line("Node %s", node)
		t.line("Node UUID = %s", api.Unknown)
		if t.st.Nodes[i].Witness {
			t.line("Number of disks discovered = 0")
			continue
		}
		t.line("Number of disks discovered = %d", len(disks))
		for _, d := range disks {
			state := d.state
			if d.host != "*" && node != d.host && node != t.st.Cluster.LocalNode {
				state = api.Unknown // each node sees the volume for itself
			}
			t.line("\t%s:", d.device)
			t.line("\t      State : %s", state)
			t.line("\t       uDid : %s", api.Unknown)
			t.line("\t       PVID : %s", api.Unknown)
			t.line("\t       uUid : %s", d.uuid)
			t.line("\t  Site uUid : %s", api.Unknown)
			t.line("\t       Type : %s", d.kind)
		}
	}
}

func (t *ToolCall) lsCluster() {
	c := &t.st.Cluster
	t.line("Cluster Name: %s", c.Name)
	t.line("Cluster UUID: %s", c.UUID)
	t.line("Number of nodes in cluster = %d", len(t.st.Nodes))
	for i := range t.st.Nodes {
		n := &t.st.Nodes[i]
		t.line("        Cluster ID for node %s: %d", n.Name, n.ID)
		t.line("        Primary IP address for node %s: %s", n.Name, bootAddress(n))
	}
	disks := 0
	if c.Repository != nil {
		disks = 1
	}
	t.line("Number of disks in cluster = %d", disks)
	if r := c.Repository; r != nil {
		t.line("        Disk = %s UUID = %s cluster_major = 0 cluster_minor = 1", grammar.DiskName(r.Device), r.UUID)
	}
	t.line("Multicast for site LOCAL: none")
	t.line("Communication Mode: unicast")
}
