package interfaces

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/resource/linux"
)

// This file holds and evaluates the state of this node's interfaces, without I/O, clock or goroutine. The link watcher
// feeds it events and probe results, and queries the state of the networks.

const (
	// missLimit is how many consecutive probes must go unanswered before an interface counts as silent, and hitLimit
	// how many must be answered before it counts as heard again.
	missLimit = 3
	hitLimit  = 2
	// goneFor is how long an interface may lack its address, or a named one may be missing after startup, before it
	// counts as failed.
	goneFor = time.Second
)

// A nic is one interface of this node on one network.
type nic struct {
	name   string
	link   string // the fault that the system reports; empty if none
	misses int    // consecutive unanswered probes
	behind int    // how many of those were answered on another interface
	hits   int    // consecutive answered probes
	mute   bool   // failed for silence, and not heard since
	failed string // why it counts as failed; empty if it works
	since  lease.Instant
}

// record stores the result of one probe on each interface; interfaces that were not probed are absent from answered.
// While no interface gets answers, none falls behind the others, so that when all come back together the first answer
// proves nothing against the rest.
func record(nics []*nic, answered map[string]bool) {
	some := slices.Contains(slices.Collect(maps.Values(answered)), true)
	for _, n := range nics {
		yes, asked := answered[n.name]
		switch {
		case !asked || n.link != "":
		case yes:
			n.misses, n.behind, n.hits = 0, 0, n.hits+1
			if n.hits >= hitLimit {
				n.mute = false
			}
		default:
			n.misses, n.hits = n.misses+1, 0
			if some {
				n.behind++
			}
		}
	}
}

// markFailed decides which interfaces of a network have failed. A fault that the system reports (no carrier, switched
// off, gone) is certain. Silence alone is not, because the target may be the one that is dead. A silent interface has
// failed if another of this node's interfaces on the network gets answers, or if other nodes get answers there from a
// host other than this one (elsewhere). If all are silent, none has failed. An interface that failed for silence stays
// failed until it is heard again.
func markFailed(nics []*nic, elsewhere bool) {
	var heard string
	for _, n := range nics {
		if n.link == "" && n.hits > 0 {
			heard = n.name
			break
		}
	}
	for _, n := range nics {
		switch {
		case n.link != "":
			n.failed, n.misses, n.behind, n.hits, n.mute = n.link, 0, 0, 0, false
		case n.mute:
			n.failed = cmp.Or(n.failed, "no machine answers on it")
		case n.behind >= missLimit && heard != "":
			n.failed, n.mute = "no machine answers on it, but "+heard+" gets answers", true
		case n.misses >= missLimit && elsewhere:
			n.failed, n.mute = "no machine answers on it, but other nodes get answers on the network", true
		default:
			n.failed = ""
		}
	}
}

// markLossy lets the interfaces that lose packets count as failed, if that leaves one which works.
func markLossy(nics []*nic, lossy []string) {
	well := working(nics)
	if !slices.ContainsFunc(well, func(n *nic) bool { return !slices.Contains(lossy, n.name) }) {
		return
	}
	for _, n := range well {
		if slices.Contains(lossy, n.name) {
			n.failed = "it loses packets, but another interface does not"
		}
	}
}

// working lists the interfaces that have not failed.
func working(nics []*nic) []*nic {
	var out []*nic
	for _, n := range nics {
		if n.failed == "" {
			out = append(out, n)
		}
	}
	return out
}

// nicTable holds this node's interfaces, by network.
type nicTable struct {
	node string
	// stay means that addresses cannot be moved on this system, so a network shares the state of the interface with the
	// node's own address.
	stay     bool
	began    lease.Instant
	links    map[int]linux.LinkEvent
	networks map[string]*nicNetwork

	mostMembers map[int]int // index of a bond or bridge -> how many members it has had at once
}

// nicNetwork is this node's side of one network.
type nicNetwork struct {
	address netip.Addr // this node's own
	home    string     // the interface that last carried it; empty if none was seen
	nics    []*nic     // the preferred one first
}

func newNICTable(node string, now lease.Instant) *nicTable {
	return &nicTable{node: node, began: now, links: map[int]linux.LinkEvent{}, networks: map[string]*nicNetwork{},
		mostMembers: map[int]int{}}
}

// recordEvent records a link event from the system.
func (t *nicTable) recordEvent(e linux.LinkEvent) {
	if e.Present {
		t.links[e.Index] = e
	} else {
		delete(t.links, e.Index)
		delete(t.mostMembers, e.Index)
	}
	if e.MemberOf != 0 {
		t.mostMembers[e.MemberOf] = max(t.mostMembers[e.MemberOf], len(t.members(e.MemberOf)))
	}
}

// plugged lists the addresses of the interfaces that are up and have a carrier, in no order.
func (t *nicTable) plugged() []netip.Addr {
	var out []netip.Addr
	for _, l := range t.links {
		for _, p := range l.Addresses {
			if l.Up && l.Carrier {
				out = append(out, p.Addr())
			}
		}
	}
	return out
}

// follow brings the table into line with the definition and the links. It returns when it should be called again even
// without an event, or 0 if there is no need.
func (t *nicTable) follow(d *cluster.Definition, now lease.Instant) (again lease.Instant) {
	self := d.Node(t.node)
	if self == nil {
		return 0
	}
	for name := range t.networks {
		if d.Network(name) == nil || self.Addresses[name] == "" {
			delete(t.networks, name)
		}
	}
	for _, w := range d.Networks {
		addr, err := netip.ParseAddr(member.PlainAddress(self.Addresses[w.Name]))
		if err != nil {
			continue
		}
		n := t.networks[w.Name]
		if n == nil || n.address != addr {
			n = &nicNetwork{address: addr}
			t.networks[w.Name] = n
		}
		t.find(n, self.Interfaces[w.Name], movable(d))
		for _, x := range n.nics {
			if at := t.recordLink(n, x, len(self.Interfaces[w.Name]) > 0, now); at != 0 && (again == 0 || at < again) {
				again = at
			}
		}
	}
	return again
}

// movable lists the addresses that Holdfast itself puts on interfaces. They do not show which network an interface
// belongs to.
func movable(d *cluster.Definition) map[netip.Addr]bool {
	out := map[netip.Addr]bool{}
	for _, s := range d.ServiceIPs {
		if a, err := netip.ParseAddr(s.Address); err == nil {
			out[a.Unmap()] = true
		}
	}
	for _, p := range d.PersistentIPs {
		if a, err := netip.ParseAddr(p.Address); err == nil {
			out[a.Unmap()] = true
		}
	}
	return out
}

// find determines the network's interfaces on this node: those that the definition names, or else the one with the
// node's own address and those with an address of their own in its subnet. An interface that was found stays, whatever
// happens to it, until the node's address is seen on another.
func (t *nicTable) find(n *nicNetwork, names []string, movable map[netip.Addr]bool) {
	var subnet netip.Prefix
	home := n.home
	for _, i := range slices.Backward(slices.Sorted(maps.Keys(t.links))) { // if there are several, the first wins
		l := t.links[i]
		for _, p := range l.Addresses {
			if p.Addr() == n.address {
				home, subnet = l.Interface, p.Masked()
			}
		}
	}
	if len(names) > 0 && !t.stay {
		n.home = home
		n.keep(names)
		return
	}
	if home == "" {
		return
	}
	if t.stay {
		n.home = home
		n.keep([]string{home})
		return
	}
	list := []string{home}
	if home == n.home {
		for _, x := range n.nics {
			if x.name != home {
				list = append(list, x.name)
			}
		}
	}
	n.home = home
	var more []string
	for _, l := range t.links {
		for _, p := range l.Addresses {
			if subnet.IsValid() && !subnet.IsSingleIP() && p.Masked() == subnet && !movable[p.Addr()] && !slices.Contains(list, l.Interface) &&
				!slices.Contains(more, l.Interface) {
				more = append(more, l.Interface)
			}
		}
	}
	slices.Sort(more)
	n.keep(append(list, more...))
}

// keep sets the interfaces to those named, preserving their state.
func (n *nicNetwork) keep(names []string) {
	var out []*nic
	for _, name := range names {
		i := slices.IndexFunc(n.nics, func(x *nic) bool { return x.name == name })
		if i < 0 {
			out = append(out, &nic{name: name})
		} else {
			out = append(out, n.nics[i])
		}
	}
	n.nics = out
}

// recordLink records the system's view of an interface. A fault that may be transient counts only after a while; it
// returns that time.
func (t *nicTable) recordLink(n *nicNetwork, x *nic, named bool, now lease.Instant) (again lease.Instant) {
	var link *linux.LinkEvent
	for _, l := range t.links {
		if l.Interface == x.name {
			link = &l
		}
	}
	switch {
	case link == nil && named && now.Sub(t.began) < goneFor && x.link == "":
		return t.began.Add(goneFor) // the system is still listing its interfaces
	case link == nil:
		x.link, x.since = "it is gone", 0
	case !link.Up:
		x.link, x.since = "it is switched off", 0
	case !link.Carrier:
		x.link, x.since = "it has no carrier", 0
	case x.name == n.home && !t.carried(n.address):
		x.since = cmp.Or(x.since, now)
		if now.Sub(x.since) < goneFor {
			return x.since.Add(goneFor)
		}
		x.link = "the node's address " + n.address.String() + " is gone from it"
	default:
		x.link, x.since = "", 0
	}
	return 0
}

func (t *nicTable) carried(a netip.Addr) bool {
	for _, l := range t.links {
		for _, p := range l.Addresses {
			if p.Addr() == a {
				return true
			}
		}
	}
	return false
}

// senders lists the addresses from which an interface may probe, the node's own first. A probe tells its target where
// the sender is, so it never uses an address that moves, nor the node's own while that is routed through another
// interface.
func (t *nicTable) senders(n *nicNetwork, x *nic, movable map[netip.Addr]bool) []netip.Prefix {
	var own, others []netip.Prefix
	for _, l := range t.links {
		if l.Interface != x.name {
			continue
		}
		for _, p := range l.Addresses {
			switch {
			case movable[p.Addr()]:
			case p.Addr() != n.address:
				others = append(others, p)
			case x.failed == "" || len(working(n.nics)) == 0:
				own = append(own, p)
			}
		}
	}
	return append(own, others...)
}

// here lists which of the cluster's addresses this node has, and on which interfaces: its own, and those that move.
func (t *nicTable) here(d *cluster.Definition) []string {
	ours := movable(d)
	for _, n := range t.networks {
		ours[n.address] = true
	}
	var out []string
	for _, l := range t.links {
		for _, p := range l.Addresses {
			if ours[p.Addr()] {
				out = append(out, p.Addr().String()+" "+l.Interface)
			}
		}
	}
	slices.Sort(out)
	return out
}

// targetsOf lists the addresses that an interface on the network may probe: the definition's probe targets, and the
// other members except without.
func targetsOf(d *cluster.Definition, network, self, without string) []netip.Addr {
	const most = 12
	var out []netip.Addr
	add := func(text string) {
		if a, err := netip.ParseAddr(member.PlainAddress(text)); err == nil && len(out) < most {
			out = append(out, a.Unmap())
		}
	}
	if w := d.Network(network); w != nil {
		for _, s := range w.ProbeTargets {
			add(s)
		}
	}
	for i := range d.Nodes {
		if n := &d.Nodes[i]; n.Name != self && n.Name != without && n.Addresses[network] != "" {
			add(n.Addresses[network])
		}
	}
	return out
}

// OwnSource returns this node's own address on the network of another member's address, if a service IP would otherwise
// be the source. A connection from a service IP breaks when that address leaves, which would interrupt the traffic
// between members. It returns the zero Addr if the system's choice is right anyway, or if nothing is known.
func OwnSource(d *cluster.Definition, node, address string) netip.Addr {
	to, err := netip.ParseAddrPort(address)
	if err != nil || d == nil {
		return netip.Addr{}
	}
	self := d.Node(node)
	if self == nil {
		return netip.Addr{}
	}
	for i := range d.Networks {
		w := &d.Networks[i]
		if cluster.SourceRuleOf(w.Distribution) == cluster.SourceSystem {
			continue
		}
		for k := range d.Nodes {
			there, err := netip.ParseAddr(member.PlainAddress(d.Nodes[k].Addresses[w.Name]))
			if err != nil || there.Unmap() != to.Addr().Unmap() {
				continue
			}
			if own, err := netip.ParseAddr(member.PlainAddress(self.Addresses[w.Name])); err == nil && own.Is4() == there.Is4() {
				return own
			}
		}
	}
	return netip.Addr{}
}
