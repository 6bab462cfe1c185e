package replica

import (
	"cmp"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// Is reports whether the resource is replicated.
func Is(r executor.Resource) bool {
	return r.Kind == executor.KindMirroredDisk || r.Kind == executor.KindPromotable
}

// Of returns the group's replicated resource, resolved for the node. It is nil if the node has no copy of one.
func Of(d *cluster.Definition, group, node string) *executor.Resource {
	g := d.Group(group)
	if g == nil || !g.Has(node) {
		return nil
	}
	if mirrors := MirrorsOf(d, g, node); len(mirrors) > 0 {
		return &mirrors[0]
	}
	if r := d.Replicated(g); r != nil {
		return &executor.Resource{Kind: executor.KindPromotable, Name: r.Name, Group: group, App: d.ApplicationController(r.Name),
			PrimaryAddress: PrimaryAddress(d, g, node)}
	}
	return nil
}

// Following returns the resource of a standby whose primary is on that node. The group may have another address there.
func Following(d *cluster.Definition, r executor.Resource, primary string) *executor.Resource {
	if address := PrimaryAddress(d, d.Group(r.Group), primary); r.App != nil && primary != "" && address != r.PrimaryAddress {
		r.PrimaryAddress, r.OwnAddress = address, r.PrimaryAddress
	}
	return &r
}

// PrimaryAddress returns where the standbys reach a primary on the node, or "": at the group's first service address.
// The node's own address replaces a missing one, and a routed one, which a platform may make local on every node.
func PrimaryAddress(d *cluster.Definition, g *cluster.ResourceGroup, node string) string {
	var first *cluster.ServiceIP
	if labels := d.ServiceIPsOn(g, node); len(labels) > 0 {
		first = d.ServiceIP(labels[0])
	}
	switch own := followsNode(d, g); {
	case first != nil && own && g.Routes(first):
		return cmp.Or(nodeAddress(d, node, first.Network), first.Address)
	case first != nil:
		return first.Address
	case own && len(g.ServiceIPs) == 0:
		for i := range d.Networks {
			if name := d.Networks[i].Name; !slices.ContainsFunc(g.Nodes, func(n string) bool { return nodeAddress(d, n, name) == "" }) {
				return nodeAddress(d, node, name)
			}
		}
	}
	return ""
}

// followsNode reports whether Holdfast tells the group's standbys where their primary is.
func followsNode(d *cluster.Definition, g *cluster.ResourceGroup) bool {
	return slices.ContainsFunc(g.Applications, func(name string) bool {
		a := d.ApplicationController(name)
		return a != nil && a.IsToldItsPrimary()
	})
}

func nodeAddress(d *cluster.Definition, node, network string) string {
	if d.Node(node) == nil {
		return ""
	}
	address, _, _ := strings.Cut(d.Node(node).Addresses[network], "/")
	return address
}

// MirrorsOf lists the mirrored disks of a group, resolved for the node.
func MirrorsOf(d *cluster.Definition, g *cluster.ResourceGroup, node string) []executor.Resource {
	var out []executor.Resource
	for _, name := range g.MirroredDisks {
		disk := d.MirroredDisk(name)
		if disk == nil {
			continue
		}
		m := &executor.Mirror{MirroredDisk: *disk, Node: node}
		if m.Network == "" && len(d.Networks) > 0 {
			m.Network = d.Networks[0].Name
		}
		for i := range d.Nodes {
			n := &d.Nodes[i]
			address, _, _ := strings.Cut(n.Addresses[m.Network], "/")
			if n.Name == node {
				m.Address = address
			} else if g.Has(n.Name) {
				m.Peer, m.PeerAddress = n.Name, address
			}
		}
		out = append(out, executor.Resource{Kind: executor.KindMirroredDisk, Name: name, Group: g.Name, Mirror: m})
	}
	return out
}
