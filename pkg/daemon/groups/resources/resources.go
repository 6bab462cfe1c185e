package resources

import (
	"fmt"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/replica"
)

// Of lists a group's resources in the order of acquisition, resolved for the node: the mirrored disk, raw disks, volume
// groups, addresses, file systems, exports, applications. The order differs if the group specifies one or has exports.
// Release is in reverse order.
func Of(d *cluster.Definition, g *cluster.ResourceGroup, node string) ([]executor.Resource, error) {
	var ips, fss, apps []executor.Resource
	vgs, err := VolumeGroupsOf(d, g)
	if err != nil {
		return nil, err
	}
	disks, err := RawDisksOf(d, g)
	if err != nil {
		return nil, err
	}
	exports, err := ExportsOf(d, g)
	if err != nil {
		return nil, err
	}
	for _, label := range d.ServiceIPsOn(g, node) {
		s := d.ServiceIP(label)
		if s == nil {
			return nil, fmt.Errorf("service IP %s of group %s is not defined", label, g.Name)
		}
		a, err := resolve(d, node, s.Name, s.Address, s.Network, s.Prefix, s.Interface)
		if err != nil {
			return nil, fmt.Errorf("group %s: %w", g.Name, err)
		}
		if a.Routed, a.Router = g.Routes(s), s.Router(); a.Routed {
			a.Prefix = s.Prefix // not the network's
		}
		ips = append(ips, executor.Resource{Kind: executor.KindServiceIP, Name: s.Name, Group: g.Name, IP: a})
	}
	for _, name := range g.FileSystems {
		f := d.FileSystem(name)
		if f == nil {
			return nil, fmt.Errorf("file system %s of group %s is not defined", name, g.Name)
		}
		fss = append(fss, executor.Resource{Kind: executor.KindFileSystem, Name: f.Name, Group: g.Name, FileSystem: f, Definition: d})
	}
	for _, all := range AllFileSystemsOf(g) {
		all.Definition = d
		fss = append(fss, all)
	}
	for _, name := range g.Applications {
		a := d.ApplicationController(name)
		if a == nil {
			return nil, fmt.Errorf("application controller %s of group %s is not defined", name, g.Name)
		}
		r := executor.Resource{Kind: executor.KindOf(a), Name: a.Name, Group: g.Name, App: a}
		if a.Promotable {
			r.PrimaryAddress = replica.PrimaryAddress(d, g, node)
		}
		apps = append(apps, r)
	}
	return AsOrdered(d, g, InOrder(d, g.Name, slices.Concat(replica.MirrorsOf(d, g, node), disks, vgs, ips, fss, exports, apps))), nil
}

// VolumeGroupsOf lists the volume groups of a group.
func VolumeGroupsOf(d *cluster.Definition, g *cluster.ResourceGroup) ([]executor.Resource, error) {
	var out []executor.Resource
	for _, name := range g.VolumeGroups {
		v := d.VolumeGroup(name)
		if v == nil {
			return nil, fmt.Errorf("volume group %s of group %s is not defined", name, g.Name)
		}
		out = append(out, executor.Resource{Kind: executor.KindVolumeGroup, Name: v.Name, Group: g.Name,
			VolumeGroup: &executor.VolumeGroup{VolumeGroup: *v, Forced: g.ForcedVaryon, AutoImport: g.VGAutoImport, Preempt: d.Settings.TakeDisks}})
	}
	return out, nil
}

// AllFileSystemsOf returns one resource for the file systems of each of the group's volume groups, if the group uses
// all of them.
func AllFileSystemsOf(g *cluster.ResourceGroup) []executor.Resource {
	var out []executor.Resource
	if g.AllFileSystems {
		for _, name := range g.VolumeGroups {
			out = append(out, executor.Resource{Kind: executor.KindAllFileSystems, Name: name, Group: g.Name, All: &executor.AllFileSystems{VolumeGroup: name}})
		}
	}
	return out
}

// RawDisksOf lists the raw disks of a group.
func RawDisksOf(d *cluster.Definition, g *cluster.ResourceGroup) ([]executor.Resource, error) {
	var out []executor.Resource
	for _, name := range g.RawDisks {
		r := d.RawDisk(name)
		if r == nil {
			return nil, fmt.Errorf("raw disk %s of group %s is not defined", name, g.Name)
		}
		out = append(out, executor.Resource{Kind: executor.KindRawDisk, Name: r.Name, Group: g.Name, Disk: r})
	}
	return out, nil
}

// ExportsOf lists the NFS exports of a group.
func ExportsOf(d *cluster.Definition, g *cluster.ResourceGroup) ([]executor.Resource, error) {
	var out []executor.Resource
	for _, name := range g.NFSExports {
		e := d.NFSExport(name)
		if e == nil {
			return nil, fmt.Errorf("NFS export %s of group %s is not defined", name, g.Name)
		}
		out = append(out, executor.Resource{Kind: executor.KindNFSExport, Name: e.Name, Group: g.Name, Export: e})
	}
	return out, nil
}

// PersistentIPsOf lists the persistent IPs of a node.
func PersistentIPsOf(d *cluster.Definition, node string) ([]executor.Resource, error) {
	var out []executor.Resource
	for i := range d.PersistentIPs {
		p := &d.PersistentIPs[i]
		if p.Node != node {
			continue
		}
		a, err := resolve(d, node, p.Name, p.Address, p.Network, p.Prefix, "")
		if err != nil {
			return nil, err
		}
		out = append(out, executor.Resource{Kind: executor.KindPersistentIP, Name: p.Name, IP: a})
	}
	return out, nil
}

func resolve(d *cluster.Definition, node, label, address, network string, prefix int, iface string) (*executor.Address, error) {
	n, w := d.Node(node), d.Network(network)
	if n == nil || w == nil {
		return nil, fmt.Errorf("address %s: node %s or network %s is not defined", label, node, network)
	}
	if prefix == 0 {
		prefix = w.Prefix
	}
	a := &executor.Address{Label: label, Address: address, Prefix: prefix, Network: network, NodeAddress: n.Addresses[network],
		Interface: iface, Interfaces: n.Interfaces[network], Distribution: w.Distribution,
		Sources: d.SourceOrder(network, node), NeverSource: cluster.SourceRuleOf(w.Distribution) == cluster.SourceOwn}
	a.Services = d.OtherServiceAddresses(network, address)
	for i := range d.PersistentIPs {
		if p := &d.PersistentIPs[i]; p.Node == node && p.Network == network && p.Address != address {
			a.Persistent = p.Address
		}
	}
	return a, nil
}
