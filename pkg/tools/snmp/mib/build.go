package mib

import (
	"cmp"
	"math"
	"net/netip"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// Numbers of states that several objects share.
const (
	up            = 2
	down          = 4
	unknown       = 8
	notConfigured = 256
)

var (
	nodeStates = map[string]int32{api.NodeNormal: up, api.NodeUnmanaged: up, api.NodeOffline: down, api.NodeDead: down, api.NodeQuarantined: down,
		api.NodeJoining: 32, api.NodeLeaving: 64}
	linkStates = map[string]int32{api.Up: up, api.Down: down}
	subStates  = map[string]int32{api.ClusterUnstable: 16, api.ClusterStable: 32, api.ClusterOffline: 32, api.ClusterError: 64, api.ClusterNotConfigured: notConfigured}
	// The states of a group on a node.
	groupStates = map[string]int32{api.GroupOnline: 2, api.GroupOffline: 4, api.GroupAcquiring: 16, api.GroupReleasing: 32, api.GroupError: 64, api.GroupTempError: 64,
		api.GroupUnmanaged: 524288}
	// The states of a standby of replicated data.
	secondaryStates = map[string]int32{api.GroupOnline: 256, api.GroupAcquiring: 1024, api.GroupError: 16384}
	// They take the place of OFFLINE where the reason is known.
	dueStates = map[string]int32{api.DueFallover: 65536, api.DueParentOffline: 131072, api.DueLackOfNode: 262144, api.DueNodeForced: 2097152}
)

// A builder collects the objects of one status.
type builder struct {
	st    *api.Status
	stale bool
	nodes map[string]int32 // name: id
	out   Tree
}

// Build returns the tree for a status. If the status is stale, every state is reported as unknown.
func Build(st *api.Status) Tree {
	b := &builder{st: st, stale: st.Cluster.Stale(), nodes: map[string]int32{}}
	for i := range st.Nodes {
		b.nodes[st.Nodes[i].Name] = number(st.Nodes[i].ID)
	}
	b.cluster()
	networks := map[string]uint32{}
	for i := range st.Networks {
		networks[st.Networks[i].Name] = uint32(i) + 1
	}
	for i := range st.Nodes {
		b.node(&st.Nodes[i], networks)
	}
	for i := range st.Groups {
		b.group(&st.Groups[i])
	}
	slices.SortStableFunc(b.out, func(x, y Object) int { return slices.Compare(x.Name, y.Name) })
	return slices.CompactFunc(b.out, func(x, y Object) bool { return slices.Equal(x.Name, y.Name) })
}

// number keeps a value in the range that SNMP has for it.
func number[T int | int64 | uint64](n T) int32 {
	if n > math.MaxInt32 {
		return math.MaxInt32
	}
	return int32(max(0, n))
}

func (b *builder) add(o Object, ids ...uint32) {
	o.Name = append(slices.Clone(Root), ids...)
	b.out = append(b.out, o)
}

func (b *builder) number(n int32, ids ...uint32) { b.add(Object{Kind: Integer, Number: n}, ids...) }

// text adds a string; SNMP's DisplayString has at most 255 bytes.
func (b *builder) text(s string, ids ...uint32) {
	b.add(Object{Kind: String, Text: []byte(s[:min(len(s), 255)])}, ids...)
}

// state translates a state. A state without a number is unknown.
func (b *builder) state(numbers map[string]int32, state string) int32 {
	if n, ok := numbers[state]; ok && !b.stale {
		return n
	}
	return unknown
}

// cluster adds the scalar values.
func (b *builder) cluster() {
	c := &b.st.Cluster
	leader := c.Leader
	if b.stale {
		leader = ""
	}
	_, offset := b.st.Time.Zone()
	scalar := func(n uint32) []uint32 { return []uint32{1, n, 0} }
	b.number(number(c.ID), scalar(1)...)
	b.text(c.Name, scalar(2)...)
	b.text("", scalar(3)...)
	b.number(b.clusterState(), scalar(4)...)
	b.number(b.nodes[leader], scalar(5)...)
	b.number(b.lastChange(), scalar(6)...)
	b.number(int32(-offset), scalar(7)...)
	b.number(b.state(subStates, c.State), scalar(8)...)
	b.text(c.LocalNode, scalar(9)...)
	b.text(leader, scalar(10)...)
	b.number(number(len(b.st.Nodes)), scalar(11)...)
	b.number(b.nodes[c.LocalNode], scalar(12)...)
	b.number(b.sites(), scalar(13)...)
}

// clusterState is up while cluster services run on any node, whatever the substate is.
func (b *builder) clusterState() int32 {
	switch s := b.st.Cluster.State; {
	case b.stale || s == "" || s == api.Unknown:
		return unknown
	case s == api.ClusterNotConfigured:
		return notConfigured
	case s == api.ClusterOffline:
		return down
	}
	return up
}

func (b *builder) sites() int32 {
	sites := map[string]bool{}
	for i := range b.st.Nodes {
		if s := b.st.Nodes[i].Site; s != "" {
			sites[s] = true
		}
	}
	return number(len(sites))
}

// lastChange is when a node or a group last changed its state, in seconds since 1970; 0 if that is not known.
func (b *builder) lastChange() int32 {
	var last int64
	look := func(t *time.Time) {
		if t != nil {
			last = max(last, t.Unix())
		}
	}
	for i := range b.st.Nodes {
		look(b.st.Nodes[i].Since)
	}
	for i := range b.st.Groups {
		for k := range b.st.Groups[i].Instances {
			look(b.st.Groups[i].Instances[k].Since)
		}
	}
	return number(last)
}

// node adds a row for the node, and one for each of its addresses and networks.
func (b *builder) node(n *api.Node, networks map[string]uint32) {
	id := b.nodes[n.Name]
	interfaces := int32(0)
	for i := range n.Addresses {
		a := &n.Addresses[i]
		ip, err := netip.ParseAddr(a.Address)
		if err != nil || !ip.Is4() {
			continue // the index of the table has room for IPv4 only
		}
		interfaces++
		b.address(id, ip.As4(), a, networks[a.Network])
	}
	cell := func(column uint32) []uint32 { return []uint32{2, 1, 1, column, uint32(id)} }
	b.number(id, cell(1)...)
	b.number(b.state(nodeStates, n.State), cell(2)...)
	b.number(interfaces, cell(3)...)
	b.text(n.Name, cell(4)...)
	for i := range n.Networks {
		w := &n.Networks[i]
		net, ok := networks[w.Name]
		if !ok {
			continue // it has no number, which is its index
		}
		cell := func(column uint32) []uint32 { return []uint32{4, 1, 1, column, uint32(id), net} }
		b.number(id, cell(1)...)
		b.number(int32(net), cell(2)...)
		b.text(w.Name, cell(3)...)
		b.number(2, cell(4)...) // 4 would be a serial network, which has no addresses
		b.number(b.state(linkStates, w.State), cell(5)...)
	}
}

func (b *builder) address(node int32, ip [4]byte, a *api.Address, network uint32) {
	active := node
	if b.stale {
		active = 0 // a service address may have moved
	}
	cell := func(column uint32) []uint32 {
		return []uint32{3, 1, 1, column, uint32(node), uint32(ip[0]), uint32(ip[1]), uint32(ip[2]), uint32(ip[3])}
	}
	b.number(node, cell(1)...)
	b.add(Object{Kind: Address, Text: ip[:]}, cell(2)...)
	b.text(a.Label, cell(3)...)
	b.number(int32(network), cell(5)...)
	b.number(b.state(linkStates, a.State), cell(6)...)
	b.number(active, cell(7)...)
}

// group adds a row for the group, and one for each node that may run it.
func (b *builder) group(g *api.Group) {
	id := number(g.ID)
	b.number(id, 11, 1, 1, 1, uint32(id))
	b.text(g.Name, 11, 1, 1, 2, uint32(id))
	for i := range g.Instances {
		in := &g.Instances[i]
		node := b.nodes[in.Node]
		state := b.state(groupStates, in.State)
		if state == down {
			state = cmp.Or(secondaryStates[in.Secondary], dueStates[in.Due], down)
		}
		cell := func(column uint32) []uint32 { return []uint32{11, 3, 1, column, uint32(id), uint32(node)} }
		b.number(id, cell(1)...)
		b.number(node, cell(2)...)
		b.number(state, cell(3)...)
	}
}
