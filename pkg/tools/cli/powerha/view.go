package powerha

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// extrasWait is how long a query waits for the nodes, if they can only add lines to objects that are defined.
const extrasWait = 3 * time.Second

// A View adds to a query of the definition what PowerHA would show.
type View struct {
	// Names are the objects that the query is about.
	Names []string
	// Doubt ends the sentence that says that one was not found, if not all nodes could be asked.
	Doubt string

	d       *cluster.Definition
	st      *api.Status
	class   string
	inv     *inventory
	dialect bool
	byPoint map[string]bool // the file systems that are shown under their mount point
}

// NewView adds the volume groups or file systems to the definition that only AIX knows. bare means that only names are shown.
func NewView(ctx context.Context, s *session.Session, d *cluster.Definition, st *api.Status, t *grammar.Target, bare bool) *View {
	v := &View{Names: slices.Clone(t.Names), d: d, st: st, class: t.Class.Name, inv: &inventory{}, byPoint: map[string]bool{},
		dialect: speaksPowerHA(d) && s.Form != session.FormJSON}
	v.resolve()
	lacks := len(v.Names) == 0 && v.dialect || slices.ContainsFunc(v.Names, func(name string) bool { return !t.Class.Has(d, name) })
	if st.Cluster.OnAIX && (v.class == "volume_group" || v.class == "file_system") && (lacks || !bare) {
		if !lacks {
			var cancel context.CancelFunc
			ctx, cancel = context.WithTimeout(ctx, extrasWait)
			defer cancel()
		}
		if inv, err := askInventory(ctx, s, t.What()); err != nil {
			v.Doubt = " in the definition, and the nodes could not be asked: " + err.Error()
		} else {
			v.inv, v.Doubt = inv, inv.doubt
		}
	}
	if lacks {
		v.adoptAll()
		v.resolve()
	}
	if len(v.Names) == 0 {
		v.Names = t.Class.Names(d)
	}
	return v
}

// resolve replaces mount points by the names of their objects.
func (v *View) resolve() {
	for i, word := range v.Names {
		if name := mountedOn(v.d, word); name != "" && v.class == "file_system" {
			v.Names[i], v.byPoint[name] = name, true
		}
	}
}

func (v *View) adoptAll() {
	for _, g := range v.inv.shared() {
		if v.d.VolumeGroup(g.Name) == nil {
			v.d.VolumeGroups = append(v.d.VolumeGroups, cluster.VolumeGroup{Name: g.Name, PhysicalVolumes: g.Disks})
		}
		for i := range g.Volumes {
			if lv := &g.Volumes[i]; lv.MountPoint != "" && mountedOn(v.d, lv.MountPoint) == "" {
				adopt(v.d, lv)
			}
		}
	}
}

// Listed returns the names as a bare list shows them.
func (v *View) Listed() []string {
	if v.class == "file_system" && v.dialect {
		return v.mountPoints(v.Names)
	}
	return v.Names
}

func (v *View) mountPoints(names []string) []string {
	out := slices.Clone(names)
	for i, name := range names {
		if f := v.d.FileSystem(name); f != nil {
			out[i] = f.MountPoint
		}
	}
	return out
}

// Complete adds PowerHA's attributes to an object's record. In its dialect, it also changes how some are written.
func (v *View) Complete(name string, r session.Record) session.Record {
	switch v.class {
	case "cluster": // PowerHA's clients start a cluster only if it is not stable
		if v.dialect && v.st.Cluster.State == api.ClusterStable && slices.ContainsFunc(v.st.Nodes, func(n api.Node) bool { return n.State == api.NodeUnmanaged }) {
			replace(r, "STATE", api.NodeUnmanaged)
		}
	case "service_ip", "persistent_ip":
		return append(r, session.Pair{"IPADDR", r.Value("ADDRESS")})
	case "volume_group":
		return append(r, v.ofVolumeGroup(name)...)
	case "file_system":
		return v.ofFileSystem(v.d.FileSystem(name), r)
	case "resource_group":
		return v.ofGroup(v.d.Group(name), r)
	}
	return r
}

func replace(r session.Record, name, value string) {
	if at := slices.IndexFunc(r, func(p session.Pair) bool { return p.Name == name }); at >= 0 {
		r[at].Value = value
	}
}

func (v *View) ofVolumeGroup(name string) (r session.Record) {
	if g := ownerOf(v.d, name); g != nil {
		r = append(r, session.Pair{"RESOURCE_GROUP", g.Name})
	}
	if g := v.inv.groups[name]; g != nil {
		var volumes []string
		for _, lv := range g.Volumes {
			volumes = append(volumes, lv.Name)
		}
		r = append(r, session.Record{{"NODES", strings.Join(g.nodes, ",")}, {"PPART_SIZE", known(g.PartitionMegabytes)}, {"LOGICAL_VOLUMES", strings.Join(volumes, ",")}}...)
	}
	return r
}

func (v *View) ofFileSystem(f *cluster.FileSystem, r session.Record) session.Record {
	if v.dialect || v.byPoint[f.Name] {
		r[0].Value = f.MountPoint
	}
	var owner *cluster.ResourceGroup
	if at := slices.IndexFunc(v.d.ResourceGroups, func(g cluster.ResourceGroup) bool { return slices.Contains(g.FileSystems, f.Name) }); at >= 0 {
		owner = &v.d.ResourceGroups[at]
	}
	if g, lv, err := v.inv.volume(strings.TrimPrefix(f.Device, "/dev/")); err == nil {
		r = append(r, session.Record{{"VOLUME_GROUP", g.Name}, {"LOGICAL_VOLUME", lv.Name}}...)
		if all := ownerOf(v.d, g.Name); owner == nil && all != nil && all.AllFileSystems { // the status has no resource for it
			owner = all
			if replace(r, "STATE", "stopped"); lv.Open {
				replace(r, "STATE", "running")
				replace(r, "CURRENT_NODE", g.best)
			}
		}
	}
	if owner != nil {
		r = append(r, session.Pair{"RESOURCE_GROUP", owner.Name})
	}
	return r
}

func (v *View) ofGroup(g *cluster.ResourceGroup, r session.Record) session.Record {
	three, four := exportsOf(v.d, g)
	mounts, network := mountsOf(v.d, g.Name)
	r = append(r, session.Record{{"EXPORT_FILESYSTEM", strings.Join(three, ",")}, {"EXPORT_FILESYSTEM_V4", strings.Join(four, ",")},
		{"MOUNT_FILESYSTEM", strings.Join(mounts, ",")}, {"NFS_NETWORK", network}}...)
	if !v.dialect {
		return r
	}
	if !g.AllFileSystems {
		replace(r, "FILESYSTEM", strings.Join(v.mountPoints(g.FileSystems), ","))
	}
	for _, name := range []string{"NODES", "SERVICE_LABEL", "APPLICATIONS", "VOLUME_GROUP", "FILESYSTEM", "RAW_DISK", "EXPORT_FILESYSTEM", "EXPORT_FILESYSTEM_V4", "MOUNT_FILESYSTEM"} {
		replace(r, name, strings.ReplaceAll(r.Value(name), ",", " "))
	}
	return r
}
