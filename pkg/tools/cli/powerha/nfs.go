package powerha

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/attribute"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/goal"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// A group's exports become objects of the class nfs_export. What all its nodes mount of them becomes a second group, which
// runs on all these nodes and starts after the first.

var nfsAttrs = []grammar.Argument{
	{"EXPORT_FILESYSTEM", "directory,...", "the directories that it exports. Each becomes an nfs_export"},
	{"EXPORT_FILESYSTEM_V4", "directory,...", "the same for NFS version 4"},
	{"MOUNT_FILESYSTEM", "'point;directory',...", "where all its nodes mount an exported directory. This defines the group NAME_mounts"},
	{"NFS_NETWORK", "network", "the network of the service IP through which they mount"},
}

// exportsFile is where PowerHA's administrators keep the options of their exports.
var exportsFile = "/usr/es/sbin/cluster/etc/exports"

const mountsSuffix = "_mounts"

// nfsWords has the attributes that a command has given.
type nfsWords struct {
	values  map[string]string
	onAIX   bool
	options map[string]string // from exportsFile, by directory
}

func takeNFS(s *session.Session) *nfsWords {
	w := &nfsWords{values: map[string]string{}}
	for _, a := range nfsAttrs {
		if value, given := s.Take(a.Name); given {
			w.values[a.Name] = strings.TrimSpace(value)
		}
	}
	return w
}

// list returns the elements of an attribute, or the old ones if it was not given.
func (w *nfsWords) list(name string, old []string) []string {
	if value, given := w.values[name]; given {
		return cluster.SplitList(value)
	}
	return old
}

// prepare reads the options of new exports. It also stops the group of the mounts, if the command removes them all.
func (w *nfsWords) prepare(ctx context.Context, s *session.Session, d *cluster.Definition, group string) error {
	if name, networks := w.values["NFS_NETWORK"], grammar.ClassNamed("network").Names(d); name != "" && !slices.Contains(networks, name) {
		return exit.Fail(exit.NotFound, "NFS_NETWORK: there is no network %q%s; nothing was changed", name, cluster.DidYouMean(name, networks))
	}
	if exported := slices.Concat(w.list("EXPORT_FILESYSTEM", nil), w.list("EXPORT_FILESYSTEM_V4", nil)); len(exported) > 0 {
		st, err := s.Look(ctx, nil, nil)
		if err != nil {
			return err
		}
		if w.onAIX = st.Cluster.OnAIX; w.onAIX && !s.Client.OverNetwork() {
			if w.options, err = readExports(exportsFile); err != nil {
				return err
			}
		}
		if closed := slices.DeleteFunc(exported, func(dir string) bool {
			return namesAccess(w.options[path.Clean(dir)]) || slices.ContainsFunc(d.NFSExports, func(e cluster.NFSExport) bool { return e.Directory == path.Clean(dir) })
		}); len(closed) > 0 {
			s.Notice("only the nodes of %s%s may mount %s. To admit its clients: clmgr modify nfs_export NAME CLIENTS+=HOST,...", group,
				phrase.If(len(w.options) > 0, ", and the hosts in its line of "+exportsFile+","), console.Join(slices.Compact(slices.Sorted(slices.Values(closed)))))
		}
	}
	if value, given := w.values["MOUNT_FILESYSTEM"]; given && value == "" {
		return switchMounts(ctx, s, d, []string{group}, api.OpOffline)
	}
	return nil
}

// readExports reads lines of a directory and its options, as in AIX's /etc/exports.
func readExports(file string) (map[string]string, error) {
	text, err := os.ReadFile(file)
	if err != nil && !errors.Is(err, fs.ErrNotExist) { // without its limits, an export would be open to all
		return nil, exit.Fail(exit.Failed, "cannot read the options of the exports: %w; nothing was done", err)
	}
	options := map[string]string{}
	for line := range strings.Lines(strings.NewReplacer("\\\n", "", "\\\r\n", "").Replace(string(text))) {
		line, _, _ = strings.Cut(line, "#")
		if f := strings.Fields(line); len(f) > 1 {
			options[path.Clean(f[0])] = strings.TrimPrefix(strings.Join(f[1:], ""), "-")
		}
	}
	return options, nil
}

var versionOption = regexp.MustCompile(`(^|,)vers=[0-9:]+`)

// exportsOf lists the directories that a group exports with NFS version 3, and with version 4.
func exportsOf(d *cluster.Definition, g *cluster.ResourceGroup) (three, four []string) {
	for _, name := range g.NFSExports {
		if e := d.NFSExport(name); e != nil {
			versions := versionOption.FindString(e.Options)
			if strings.Contains(versions, "4") {
				four = append(four, e.Directory)
			}
			if versions == "" || strings.ContainsAny(versions, "23") {
				three = append(three, e.Directory)
			}
		}
	}
	return three, four
}

func (w *nfsWords) apply(d *cluster.Definition, group string) error {
	if d.Group(group) == nil {
		return nil
	}
	_, three := w.values["EXPORT_FILESYSTEM"]
	if _, four := w.values["EXPORT_FILESYSTEM_V4"]; three || four {
		w.export(d, d.Group(group))
	}
	return w.mount(d, group)
}

func (w *nfsWords) export(d *cluster.Definition, g *cluster.ResourceGroup) {
	three, four := exportsOf(d, g)
	three, four = w.list("EXPORT_FILESYSTEM", three), w.list("EXPORT_FILESYSTEM_V4", four)
	old := g.NFSExports
	g.NFSExports = nil
	for _, typed := range slices.Concat(three, four) {
		dir := path.Clean(typed)
		at := slices.IndexFunc(d.NFSExports, func(e cluster.NFSExport) bool { return e.Directory == dir })
		if at < 0 {
			e := cluster.NFSExport{Directory: dir, Options: w.options[dir],
				Name: freeName(g.Name+"_"+path.Base(dir), longestName, func(name string) bool { return d.NFSExport(name) != nil })}
			if w.onAIX && e.Options == "" {
				e.Options = "rw,root=" + strings.Join(g.Nodes, ":")
			}
			if !namesAccess(e.Options) {
				e.Clients = withClients(nodesAsClients(d, g, g.Nodes, w.onAIX), hostsIn(e.Options))
			}
			at, d.NFSExports = len(d.NFSExports), append(d.NFSExports, e)
		}
		e := &d.NFSExports[at]
		if w.onAIX && (slices.Contains(four, typed) || strings.Contains(versionOption.FindString(e.Options), "4")) { // Linux serves all versions
			versions := map[[2]bool]string{{true, true}: ",vers=3:4", {false, true}: ",vers=4"}[[2]bool{slices.Contains(three, typed), slices.Contains(four, typed)}]
			e.Options = strings.Trim(versionOption.ReplaceAllString(e.Options, "")+versions, ",")
		}
		if !slices.Contains(g.NFSExports, e.Name) {
			g.NFSExports = append(g.NFSExports, e.Name)
		}
	}
	gone := slices.DeleteFunc(slices.Clone(old), func(name string) bool { return slices.Contains(g.NFSExports, name) })
	deleteUnused(d, "nfs_export", slices.DeleteFunc(gone, func(name string) bool { return !strings.HasPrefix(name, g.Name+"_") }))
}

// deleteUnused replaces the contents of the definition, so pointers into it do not survive.
func deleteUnused(d *cluster.Definition, class string, names []string) {
	for _, name := range names {
		_ = grammar.ClassNamed(class).Delete(d, name, false) // one that is in use stays
	}
}

// mountsGroup returns the group that mounts a group's exports, or nil.
func mountsGroup(d *cluster.Definition, group string) *cluster.ResourceGroup {
	for i := range d.Dependencies {
		x := &d.Dependencies[i]
		if x.After != group {
			continue
		}
		if g := d.Group(x.Start); g != nil && strings.HasSuffix(g.Name, mountsSuffix) && g.Concurrent() && len(g.Applications) == 0 &&
			len(g.FileSystems) > 0 && !slices.ContainsFunc(g.FileSystems, func(name string) bool { return d.FileSystem(name) == nil || d.FileSystem(name).Type != "nfs" }) &&
			strings.HasPrefix(g.FileSystems[0], g.Name+"_") {
			return g
		}
	}
	return nil
}

// mountsOf returns MOUNT_FILESYSTEM and NFS_NETWORK of a group.
func mountsOf(d *cluster.Definition, group string) (mounts []string, network string) {
	g := mountsGroup(d, group)
	for i := 0; g != nil && i < len(g.FileSystems); i++ {
		f := d.FileSystem(g.FileSystems[i])
		server, dir, _ := strings.Cut(f.Device, ":/")
		mounts = append(mounts, f.MountPoint+";/"+dir)
		if at := slices.IndexFunc(d.ServiceIPs, func(s cluster.ServiceIP) bool { return s.Address == strings.Trim(server, "[]") }); at >= 0 {
			network = d.ServiceIPs[at].Network
		}
	}
	return mounts, network
}

// removeMounts deletes the group of a group's mounts, with its file systems and its dependency.
func removeMounts(d *cluster.Definition, group string) error {
	g := mountsGroup(d, group)
	if g == nil {
		return nil
	}
	name, files := g.Name, g.FileSystems
	d.Dependencies = slices.DeleteFunc(d.Dependencies, func(x cluster.Dependency) bool { return x.Start == name && x.After == group })
	err := grammar.ClassNamed("resource_group").Delete(d, name, false)
	deleteUnused(d, "file_system", files)
	return err
}

// mount also keeps the mounts in line with the group's nodes and addresses.
func (w *nfsWords) mount(d *cluster.Definition, group string) error {
	mounts, network := mountsOf(d, group)
	if mounts = w.list("MOUNT_FILESYSTEM", mounts); len(mounts) == 0 {
		return removeMounts(d, group)
	}
	server, err := serverOf(d, d.Group(group), cmp.Or(w.values["NFS_NETWORK"], network))
	if err != nil {
		return err
	}
	name, old := group+mountsSuffix, []string(nil)
	if g := mountsGroup(d, group); g != nil {
		name, old = g.Name, g.FileSystems
	} else if err := grammar.ClassNamed("resource_group").Add(d, name, []attribute.Assignment{{Attribute: "NODES", Value: d.Group(group).Nodes[0]},
		{Attribute: "STARTUP", Value: string(cluster.OnlineOnAllAvailable)}}); err != nil {
		return err
	} else {
		d.Dependencies = append(d.Dependencies, cluster.Dependency{Start: name, After: group})
	}
	g := d.Group(name)
	newcomers := slices.DeleteFunc(slices.Clone(d.Group(group).Nodes), g.Has)
	g.Nodes, g.FileSystems = slices.Clone(d.Group(group).Nodes), nil
	for _, pair := range mounts {
		point, dir, _ := strings.Cut(pair, ";")
		if !path.IsAbs(point) || !path.IsAbs(dir) || path.Clean(point) == path.Clean(dir) {
			return exit.Fail(exit.Incorrect, "MOUNT_FILESYSTEM=%s: use two different directories in quotes, such as '/mnt;/data'", console.Printable(pair))
		}
		if old != nil {
			admit(d, d.Group(group), path.Clean(dir), newcomers)
		}
		at := slices.IndexFunc(d.FileSystems, func(f cluster.FileSystem) bool {
			return f.MountPoint == path.Clean(point) && slices.Contains(old, f.Name)
		})
		if at < 0 {
			at, d.FileSystems = len(d.FileSystems), append(d.FileSystems, cluster.FileSystem{MountPoint: path.Clean(point), Type: "nfs", Options: "hard",
				Name: name + "_" + freeName(path.Base(point), longestVolumeName, func(rest string) bool { return d.FileSystem(name+"_"+rest) != nil })})
		}
		d.FileSystems[at].Device, g.FileSystems = server+":"+path.Clean(dir), append(g.FileSystems, d.FileSystems[at].Name)
	}
	deleteUnused(d, "file_system", old)
	d.Defaults()
	return nil
}

// serverOf returns the address of a group's first service IP on a network, or on any.
func serverOf(d *cluster.Definition, g *cluster.ResourceGroup, network string) (string, error) {
	for _, name := range g.ServiceIPs {
		switch s := d.ServiceIP(name); {
		case s == nil || network != "" && s.Network != network:
		case strings.Contains(s.Address, ":"):
			return "[" + s.Address + "]", nil
		default:
			return s.Address, nil
		}
	}
	return "", exit.Fail(exit.Missing, "MOUNT_FILESYSTEM needs a SERVICE_LABEL of %s%s; nothing was changed", g.Name, phrase.If(network != "", " on network "+network))
}

// switchMounts starts or stops the groups of these groups' mounts.
func switchMounts(ctx context.Context, s *session.Session, d *cluster.Definition, groups []string, op api.Op) error {
	var list []string
	for _, name := range groups {
		if g := mountsGroup(d, name); g != nil && !slices.Contains(groups, g.Name) {
			list = append(list, g.Name)
		}
	}
	if len(list) == 0 || s.PlanOnly || s.Stage {
		return nil
	}
	want := goal.OfflineGoal(list, "")
	if op == api.OpOnline {
		want = goal.OnlineGoal(list, "")
	}
	return s.Quiet().Do(ctx, string(op)+" resource_group "+strings.Join(list, ","), api.Request{Op: op, Groups: list}, want)
}

// withMounts keeps hard mounts from hanging on a group that was stopped.
func withMounts(ctx context.Context, s *session.Session, t *grammar.Target, own command) error {
	if _, alone := s.Options[session.BreakGlass]; alone {
		return own(ctx, s, t)
	}
	d, err := editable(ctx, s)
	switch {
	case err != nil: // our own command knows what to say
		return own(ctx, s, t)
	case t.Action.Name == "offline":
		if err := switchMounts(ctx, s, d, t.Names, api.OpOffline); err != nil {
			return err
		}
	}
	err = own(ctx, s, t)
	served := slices.DeleteFunc(slices.Clone(t.Names), func(name string) bool { return mountsGroup(d, name) == nil })
	if len(served) == 0 || s.NoWait && t.Action.Name == "offline" {
		return err
	}
	if st, unread := s.Look(ctx, served, nil); unread == nil && !s.NoWait { // a stop may have been refused, and a start may have failed
		served = slices.DeleteFunc(served, func(name string) bool { return len(st.Group(name).OnlineOn()) == 0 })
	}
	return cmp.Or(err, switchMounts(ctx, s, d, served, api.OpOnline))
}

func deleteGroups(ctx context.Context, s *session.Session, t *grammar.Target, own command) error {
	s.Amend = func(d *cluster.Definition, remove func(*cluster.Definition) error) error {
		for _, name := range t.Names {
			if g := mountsGroup(d, name); g != nil && !slices.Contains(t.Names, g.Name) {
				if err := removeMounts(d, name); err != nil {
					return err
				}
			}
		}
		return remove(d)
	}
	return own(ctx, s, t)
}
