package verify

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// sharedTypes are the file systems that several machines mount at the same time.
var sharedTypes = []string{"nfs", "nfs4", "cifs", "smb3", "gfs2", "ocfs2", "gpfs", "ceph", "lustre", "beegfs", "afs", "fuse.glusterfs", "fuse.sshfs", "fuse.ceph"}

// MountOf returns the mount that a path is on. The path must have no symbolic links, and mounts must be in the system's
// order.
func MountOf(path string, mounts []Mount) Mount {
	var on Mount
	for _, m := range mounts {
		if len(m.Point) >= len(on.Point) && (path == m.Point || strings.HasPrefix(path, strings.TrimSuffix(m.Point, "/")+"/")) {
			on = m
		}
	}
	return on
}

// SharedType returns the type of the path's file system if other machines can mount it at the same time, and ""
// otherwise.
func SharedType(path string, mounts []Mount) string {
	if on := MountOf(path, mounts); slices.Contains(sharedTypes, on.Type) {
		return on.Type
	}
	return ""
}

func checkScriptShared(in *Input, h *hits) {
	in.eachScript(func(n *cluster.Node, u use, f File) {
		if isScript(f) && f.Shared != "" {
			h.add(n.Name, u.object, "%s is on a file system of type %s", u.path, f.Shared)
		}
	})
}

// checkListen finds addresses outside the cluster's networks at which the cluster's port answers too.
func checkListen(in *Input, h *hits) {
	in.each([]string{"interfaces"}, func(n *cluster.Node, f *Facts) {
		if !f.Daemon.ListensAnywhere {
			return
		}
		var ours []netip.Prefix
		for i := range in.Definition.Networks {
			if a, _, ok := address(n, in.Definition.Networks[i].Name); ok {
				if on, bits := f.carrier(a); on != nil {
					ours = append(ours, netip.PrefixFrom(a, bits))
				}
			}
		}
		in.eachLabel(func(_, _ string, a netip.Addr) { ours = append(ours, netip.PrefixFrom(a, a.BitLen())) })
		var others []string
		for _, i := range f.Interfaces {
			for _, text := range i.Addresses {
				p, err := netip.ParsePrefix(text)
				if err != nil || i.Loopback || !i.Up || p.Addr().IsLinkLocalUnicast() ||
					slices.ContainsFunc(ours, func(o netip.Prefix) bool { return o.Contains(p.Addr()) }) {
					continue
				}
				others = append(others, p.Addr().String()+" ("+i.Name+")")
			}
		}
		if len(others) > 0 && len(ours) > 0 {
			h.add(n.Name, "node "+n.Name, "port %d is also open at %s", f.Daemon.Port, strings.Join(others, ", "))
		}
	})
}

func checkMemberKeys(in *Input, h *hits) {
	for _, n := range in.KeysMissing {
		h.add(n, "node "+n, "the cluster's log does not list this node's key")
	}
}
