package keepalived

import (
	"cmp"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/importer"
)

func addressEntries(i instance) []*statement {
	return i.listed("virtual_ipaddress", "virtual_ipaddress_excluded")
}

// An address is an entry of a list of addresses.
type address struct {
	text    string       // the address with its length, or the placeholder of a template
	prefix  netip.Prefix // not valid for a placeholder
	device  string       // empty for the instance's own interface
	remarks []string
	problem string
}

// mistyped matches what was meant as an address, unlike the placeholder of a template.
var mistyped = regexp.MustCompile(`^([0-9][0-9./,;]*|[0-9a-fA-F]*:[0-9a-fA-F:./]*)$`)

// parseEntry reads an address and its options. own lists the names that stand for the instance's interface.
func parseEntry(s *statement, own ...string) address {
	a := address{text: s.keyword()}
	if p, ok := parseAddress(a.text); ok {
		a.prefix, a.text = p, p.String()
	} else if mistyped.MatchString(a.text) {
		a.problem = "this is not a valid address"
	}
	for i := 1; i < len(s.words); i++ {
		switch option := s.words[i]; option {
		case "dev":
			if i++; !slices.Contains(own, s.arg(i)) {
				a.device = s.arg(i)
			}
		case "scope", "brd", "broadcast", "label", "preferred_lft", "track_group":
			if i++; s.arg(i) != "global" && s.arg(i) != "+" {
				a.remarks = append(a.remarks, "without "+option+" "+s.arg(i))
			}
		case "use_vmac", "home", "-nodad", "nodad", "mngtmpaddr", "noprefixroute", "autojoin", "no_track":
			a.remarks = append(a.remarks, "without "+option)
		case "peer":
			a.problem = "Holdfast has no point-to-point addresses"
		default:
			a.remarks = append(a.remarks, fmt.Sprintf("keepalived ignores %q here, and so does the import", option))
		}
	}
	return a
}

// isDevice tells the name of an interface from the placeholder of a template.
func isDevice(name string) bool {
	return cluster.IsInterface(name) && !strings.ContainsAny(name, "{$<")
}

// ownDevices lists the instance's interface, and the virtual one that keepalived creates on it.
func (i instance) ownDevices() []string {
	own := []string{i.device()}
	if s := i.last("use_vmac", "use_ipvlan"); s != nil {
		own = append(own, s.arg(1), "vrrp."+i.last("virtual_router_id").arg(1))
	}
	if i.device() == "" { // A unicast instance needs no interface, and its addresses then name theirs.
		for _, s := range addressEntries(i) {
			if at := slices.Index(s.words, "dev"); at >= 0 {
				return append(own, s.arg(at+1))
			}
		}
	}
	return own
}

// serviceAddresses translates the addresses of a router, which must be the same on all its nodes.
func (t *translation) serviceAddresses(g *group, router *router) {
	r := t.of(g.name)
	type key struct{ text, device string }
	made := map[key]importer.Object{}
	for k, i := range router.instances {
		own, here := i.ownDevices(), map[key]bool{}
		for _, s := range addressEntries(i) {
			a := parseEntry(s, own...)
			at, s := key{a.text, a.device}, s.as("virtual_ipaddress")
			_, known := made[at]
			switch here[at] = true; {
			case a.problem != "":
				r.refuse(s, "%s", a.problem)
				continue
			case !known && k > 0:
				r.refuse(s, "the files disagree: %s lacks this address, or has it with another length or interface", router.instances[0].file)
				continue
			case !known:
				made[at] = t.addServiceIP(g, router, a)
			}
			if !a.prefix.IsValid() {
				a.remarks = append(a.remarks, "this is not an address, so it is left to fill in")
			}
			r.outcome(s, made[at], a.remarks...)
		}
		for at := range made {
			if !here[at] {
				r.refuse(i.statement, "the files disagree: %s has other addresses for this instance", router.instances[0].file)
				break
			}
		}
	}
	if len(made) == 0 {
		t.Note("%s has no virtual address, so only its scripts run", router.instances[0].element())
	}
}

func (t *translation) addServiceIP(g *group, router *router, a address) importer.Object {
	ip := cluster.ServiceIP{Name: t.NewName("service_ip", router.instances[0].arg(1)+"_ip"), Network: router.network, Interface: a.device}
	o := importer.Object{Class: "service_ip", Name: ip.Name}
	if a.prefix.IsValid() {
		ip.Address, ip.Prefix = a.prefix.Addr().String(), a.prefix.Bits()
	} else {
		t.examples++
		example := netip.AddrFrom4([4]byte{198, 18, byte(t.examples >> 8), byte(t.examples)}) // reserved for tests
		ip.Address = t.FillIn(o, example.String(), "the address that %s stands for, without a prefix length", a.text)
		_, length, _ := strings.Cut(a.text, "/")
		if bits, err := strconv.Atoi(length); err == nil && bits <= example.BitLen() {
			ip.Prefix = bits
		}
	}
	if a.device != "" && !isDevice(a.device) {
		ip.Interface = t.FillIn(o, "eth1", "the interface that %s stands for", a.device)
	}
	t.Def.ServiceIPs = append(t.Def.ServiceIPs, ip)
	g.result.ServiceIPs = append(g.result.ServiceIPs, ip.Name)
	return o
}

// staticAddresses translates the addresses that stay on a node.
func (t *translation) staticAddresses(n *node) {
	for _, block := range n.root.all("static_ipaddress") {
		block.reported = true
		if len(block.block) == 0 {
			t.dropped(block, noEffect+"it is empty")
		}
		for _, s := range block.entries() {
			a := parseEntry(s)
			network := t.networks[link{n, cmp.Or(a.device, n.globals.last("default_interface").arg(1), "eth0")}]
			s = s.as("static_ipaddress")
			if !a.prefix.IsValid() || a.problem != "" || network == "" {
				t.refuse(s, "%s; put it into the system's network configuration",
					cmp.Or(a.problem, "a persistent address must be valid, and on the interface of an instance"))
				continue
			}
			ip := cluster.PersistentIP{Name: t.NewName("persistent_ip", n.name+"_ip"), Node: n.name, Network: network,
				Address: a.prefix.Addr().String(), Prefix: a.prefix.Bits()}
			t.Def.PersistentIPs = append(t.Def.PersistentIPs, ip)
			t.outcome(s, importer.Object{Class: "persistent_ip", Name: ip.Name},
				append(a.remarks, "the node needs another address of its own on this network")...)
		}
		t.rest(block, nil)
	}
}

// balancers refuses the virtual servers, and the groups whose addresses would serve nothing without them.
func (t *translation) balancers(n *node, groups []*group) {
	groupOf := map[string]string{}
	for _, g := range groups {
		for _, i := range g.blocks() {
			for _, s := range addressEntries(i) {
				groupOf[bareAddress(s.keyword())] = g.name
			}
		}
	}
	var unclear *statement
	for _, s := range n.root.all("virtual_server", "virtual_server_group") {
		t.refuse(s, "%s", noBalancer)
		served := []string{s.arg(1)}
		if s.keyword() == "virtual_server_group" {
			served = nil
			for _, entry := range s.entries() {
				served = append(served, entry.keyword())
			}
		}
		for _, address := range served {
			// A firewall mark or a range may stand for any address.
			if address == "fwmark" || strings.Contains(address, "-") {
				unclear = cmp.Or(unclear, s)
			} else if name := groupOf[bareAddress(address)]; name != "" {
				t.LeaveOut(importer.Group(name), "%s balances the load on its address", s.element())
			}
		}
	}
	if unclear != nil {
		for _, g := range groups {
			t.LeaveOut(g.object(), "%s may balance the load on its address", unclear.element())
		}
	}
}

func bareAddress(text string) string {
	if p, ok := parseAddress(text); ok {
		return p.Addr().String()
	}
	text, _, _ = strings.Cut(text, "/")
	return text
}
