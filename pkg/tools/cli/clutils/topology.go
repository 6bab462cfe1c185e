package clutils

import (
	"cmp"
	"context"
	"net/netip"
	"strconv"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/attribute"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/goal"
)

// topinfo implements cltopinfo, which shows the definition rather than the current state.
func topinfo(ctx context.Context, t *ToolCall) error {
	d, err := t.definitionOf(ctx)
	if err != nil {
		return err
	}
	all := !t.has('c') && !t.has('i') && !t.has('n') && !t.has('m') && !t.has('w')
	if all || t.has('c') {
		t.topCluster(d)
	}
	if t.has('i') && d.Settings.Dialect == cluster.DialectPowerHA {
		t.topInterfaces(d)
	} else if t.has('i') {
		t.interfaceTable(d)
	}
	if all || t.has('n') {
		for i := range d.Nodes {
			t.topNode(d, &d.Nodes[i])
		}
	}
	if t.has('w') {
		for i := range d.Networks {
			t.topNetwork(d, &d.Networks[i])
		}
	}
	if t.has('m') {
		t.line("Timing profile: %s", d.Settings.Profile)
	}
	if all {
		for i := range d.ResourceGroups {
			t.topGroup(&d.ResourceGroups[i])
		}
	}
	return nil
}

func (t *ToolCall) topCluster(d *cluster.Definition) {
	t.line("Cluster Name:    %s", d.Name)
	t.line("Cluster Type:    %s", map[bool]string{true: "Stretched", false: "Standard"}[len(t.st.Sites) > 0])
	t.line("Heartbeat Type:  Unicast")
	disk := "None"
	for i, r := range d.Repositories {
		if i == 0 {
			disk = r.Device + " (" + cmp.Or(r.UUID, "not formatted") + ")"
		}
	}
	t.line("Repository Disk: %s", disk)
	t.line("There are %d node(s) and %d network(s) defined", len(d.Nodes), len(d.Networks))
}

func (t *ToolCall) topNode(d *cluster.Definition, n *cluster.Node) {
	t.line("NODE %s:", n.Name)
	for _, w := range d.Networks {
		own, ok := n.Addresses[w.Name]
		if !ok {
			continue
		}
		t.line("        Network %s", w.Name)
		for _, s := range d.ServiceIPs {
			if s.Network == w.Name {
				t.line("                %s%s", Column(s.Name, 16), s.Address)
			}
		}
		for _, p := range d.PersistentIPs {
			if p.Network == w.Name && p.Node == n.Name {
				t.line("                %s%s", Column(p.Name, 16), p.Address)
			}
		}
		address, _ := splitPrefix(own)
		t.line("                %s%s", Column(t.bootLabel(n.Name, w.Name), 16), address)
	}
}

// topInterfaces is cltopinfo -i in PowerHA's layout.
func (t *ToolCall) topInterfaces(d *cluster.Definition) {
	rows := [][]string{{"=========", "=======", "====", "====", "=======", "====", "=======", "============="}}
	t.eachInterface(d, func(c []string) { rows = append(rows, []string{c[0], c[2], c[3], c[5], c[6], c[8], c[10], c[12]}) })
	plain := &ToolCall{Session: t.Session} // -c means the cluster here
	plain.columnsOf([]string{"IP Label", "Network", "Type", "Node", "Address", "If", "Netmask", "Prefix Length"}, rows)
}

// nodeInterfaces is a node of cllsnode in PowerHA's layout.
func (t *ToolCall) nodeInterfaces(d *cluster.Definition, node string) {
	t.line("NODE %s:", node)
	network := ""
	t.eachInterface(d, func(c []string) {
		if c[5] != node {
			return
		}
		if c[2] != network {
			network = c[2]
			t.line("        Interfaces to network %s", network)
		}
		t.line("                Communication Interface: Name %s, Attribute %s, IP address %s", c[0], c[4], c[6])
	})
}

// bootLabel names a node's own address, which has no name in the definition, as the status does.
func (t *ToolCall) bootLabel(node, network string) string {
	if n := t.st.Node(node); n != nil {
		for _, a := range n.Addresses {
			if a.Kind == api.AddressBoot && a.Network == network && a.Label != "" {
				return a.Label
			}
		}
	}
	return node + "_" + network
}

func splitPrefix(s string) (address string, bits int) {
	if p, err := netip.ParsePrefix(s); err == nil {
		return p.Addr().String(), p.Bits()
	}
	return s, 0
}

func (t *ToolCall) topNetwork(d *cluster.Definition, w *cluster.Network) {
	t.line("Network %s", w.Name)
	for i := range d.Nodes {
		n := &d.Nodes[i]
		if own, ok := n.Addresses[w.Name]; ok {
			address, _ := splitPrefix(own)
			t.line("        NODE %s:", n.Name)
			t.line("                %s%s", Column(t.bootLabel(n.Name, w.Name), 16), address)
		}
	}
}

func (t *ToolCall) topGroup(g *cluster.ResourceGroup) {
	t.line("Resource Group %s", g.Name)
	t.line("        Startup Policy   %s", attribute.PolicyWords(string(g.Startup)))
	t.line("        Fallover Policy  %s", attribute.PolicyWords(string(g.Fallover)))
	t.line("        Fallback Policy  %s", attribute.PolicyWords(string(g.Fallback)))
	t.line("        Participating Nodes      %s", strings.Join(g.Nodes, " "))
	for _, s := range g.ServiceIPs {
		t.line("        Service IP Label                 %s", s)
	}
}

// interfaces implements cllsif.
func interfaces(ctx context.Context, t *ToolCall) error {
	d, err := t.definitionOf(ctx)
	if err != nil {
		return err
	}
	if node, ok := t.Flags['n']; ok && d.Node(node) == nil {
		return exit.Fail(exit.NotFound, "there is no node %q", node)
	}
	t.interfaceTable(d)
	return nil
}

// interfaceColumns lists cllsif's columns and their widths. Those that do not apply here (hardware addresses, global
// names, heartbeat aliases) stay empty.
var interfaceColumns = []struct {
	name  string
	width int
}{{"Adapter", 20}, {"Type", 11}, {"Network", 16}, {"Net Type", 9}, {"Attribute", 10}, {"Node", 12}, {"IP Address", 24}, {"Hardware Address", 17},
	{"Interface Name", 17}, {"Global Name", 12}, {"Netmask", 16}, {"Alias for HB", 13}, {"Prefix Length", 14}}

func (t *ToolCall) interfaceTable(d *cluster.Definition) {
	heading := make([]string, 0, len(interfaceColumns))
	for _, c := range interfaceColumns {
		heading = append(heading, c.name)
	}
	colons := t.Name == "cllsif" && t.has('c')
	switch {
	case colons && !t.has('S'):
		t.interfaceLine(append([]string{"#" + heading[0]}, heading[1:]...))
	case !colons:
		t.interfaceRow(heading)
	}
	t.eachInterface(d, func(c []string) {
		label, byLabel := t.Flags['i']
		node, byNode := t.Flags['n']
		if t.Name == "cllsif" && (byLabel && c[0] != label || byNode && c[5] != node) {
			return
		}
		if colons {
			t.interfaceLine(c)
			return
		}
		t.interfaceRow(c)
	})
}

func (t *ToolCall) interfaceRow(c []string) {
	var b strings.Builder
	for i, v := range c {
		b.WriteString(Column(v, interfaceColumns[i].width))
	}
	t.line("%s", b.String())
}

func (t *ToolCall) interfaceLine(c []string) {
	escape := strings.NewReplacer("\\", "\\\\", ":", "\\:")
	out := make([]string, 0, len(c))
	for _, v := range c {
		out = append(out, escape.Replace(v))
	}
	t.line("%s", strings.Join(out, ":"))
}

// eachInterface calls show with the columns of each address: first a node's own addresses, then the service addresses
// that it may host.
func (t *ToolCall) eachInterface(d *cluster.Definition, show func([]string)) {
	for i := range d.Nodes {
		n := &d.Nodes[i]
		for _, w := range d.Networks {
			own, ok := n.Addresses[w.Name]
			if !ok {
				continue
			}
			row := func(label, kind, address, iface string, bits int) {
				show([]string{label, kind, w.Name, "ether", attributeOf(&w), n.Name, address, "", iface, "", netmask(address, bits), "", length(bits)})
			}
			address, bits := splitPrefix(own)
			row(t.bootLabel(n.Name, w.Name), "boot", address, t.interfaceOf(n.Name, w.Name), bits)
			for _, p := range d.PersistentIPs {
				if p.Network == w.Name && p.Node == n.Name {
					row(p.Name, "persistent", p.Address, "", firstNonZero(p.Prefix, w.Prefix, bits))
				}
			}
			for _, s := range d.ServiceIPs {
				if s.Network == w.Name {
					row(s.Name, "service", s.Address, s.Interface, firstNonZero(s.Prefix, w.Prefix, bits))
				}
			}
		}
	}
}

func attributeOf(w *cluster.Network) string {
	if w.Private {
		return "private"
	}
	return "public"
}

func firstNonZero(list ...int) int {
	for _, n := range list {
		if n != 0 {
			return n
		}
	}
	return 0
}

func length(bits int) string {
	if bits == 0 {
		return ""
	}
	return strconv.Itoa(bits)
}

func netmask(address string, bits int) string {
	a, err := netip.ParseAddr(address)
	if err != nil || !a.Is4() || bits == 0 {
		return ""
	}
	p, err := netip.AddrFrom4([4]byte{255, 255, 255, 255}).Prefix(bits)
	if err != nil {
		return ""
	}
	return p.Addr().String()
}

func (t *ToolCall) interfaceOf(node, network string) string {
	if n := t.st.Node(node); n != nil {
		for _, w := range n.Networks {
			if w.Name == network {
				return w.Interface
			}
		}
	}
	return ""
}

// showres implements clshowres, which shows the defined resources of groups.
func showres(ctx context.Context, t *ToolCall) error {
	d, err := t.definitionOf(ctx)
	if err != nil {
		return err
	}
	node := t.Flags['n']
	if node != "" && d.Node(node) == nil {
		return exit.Fail(exit.NotFound, "there is no node %q", node)
	}
	name := t.Flags['g']
	if name != "" && d.Group(name) == nil {
		return exit.Fail(exit.NotFound, "there is no resource group %q%s", name, cluster.DidYouMean(name, goal.GroupNames(&t.st)))
	}
	first := true
	for i := range d.ResourceGroups {
		g := &d.ResourceGroups[i]
		if name != "" && g.Name != name || node != "" && !g.Has(node) {
			continue
		}
		if !first {
			t.line("")
		}
		first = false
		t.showGroup(d, g)
	}
	return nil
}

func (t *ToolCall) showGroup(d *cluster.Definition, g *cluster.ResourceGroup) {
	row := func(label, value string) { t.line("%s%s", Column(label, 52), value) }
	row("Resource Group Name", g.Name)
	row("Participating Node Name(s)", strings.Join(g.Nodes, " "))
	row("Startup Policy", attribute.PolicyWords(string(g.Startup)))
	row("Fallover Policy", attribute.PolicyWords(string(g.Fallover)))
	row("Fallback Policy", attribute.PolicyWords(string(g.Fallback)))
	row("Site Relationship", attribute.SitePolicyWords(string(g.SitePolicy)))
	row("Dynamic Node Priority", g.NodePriorityPolicy)
	row("Service IP Label", strings.Join(g.ServiceIPs, " "))
	row("Filesystems", strings.Join(mountPoints(d, g), " "))
	row("Filesystems Consistency Check", checks(d, g))
	row("Filesystems Recovery Method", cmp.Or(g.RecoveryMethod, cluster.RecoverInParallel))
	row("Volume Groups", strings.Join(g.VolumeGroups, " "))
	row("Use forced varyon for volume groups, if necessary", strconv.FormatBool(g.ForcedVaryon))
	row("Raw Disks", strings.Join(g.RawDisks, " "))
	row("Application Servers", strings.Join(g.Applications, " "))
	row("Delayed Fallback Timer", g.FallbackAt)
	row("Automatically Import Volume Groups", strconv.FormatBool(g.VGAutoImport))
	row("Filesystems mounted before IP configured", strconv.FormatBool(g.FSBeforeIP))
}

func mountPoints(d *cluster.Definition, g *cluster.ResourceGroup) []string {
	var out []string
	if g.AllFileSystems {
		return []string{"ALL"}
	}
	for _, n := range g.FileSystems {
		if f := d.FileSystem(n); f != nil {
			out = append(out, f.MountPoint)
		}
	}
	return out
}

func checks(d *cluster.Definition, g *cluster.ResourceGroup) string {
	for _, n := range g.FileSystems {
		if f := d.FileSystem(n); f != nil && f.Check != "" {
			return f.Check
		}
	}
	return "fsck"
}

func bootAddress(n *api.Node) string {
	for _, a := range n.Addresses {
		if a.Kind == api.AddressBoot {
			return a.Address
		}
	}
	return n.Name
}

// reachable describes whether the node is reachable. Silence does not prove death, so a silent node is not DOWN.
func reachable(n *api.Node) string {
	switch n.State {
	case api.NodeDead:
		return api.Down
	case api.NodeSilent, api.NodeIsolated, "", api.Unknown:
		return api.Unknown
	}
	return api.Up
}
