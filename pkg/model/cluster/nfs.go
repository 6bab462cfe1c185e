package cluster

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
)

// AllClients is the client of an export that stands for every host.
const AllClients = "*"

// NFSv4 locks survive a move if the server's record of its clients moves too. An application of the group does that.
const (
	AgentNFSState = "user:nfs_state"
	// NoNFSState is the ResourceGroup.NFSState of a group that does without.
	NoNFSState = "none"
	// NFSStateDir is the record's default directory, in a file system of the group.
	NFSStateDir = ".nfs_state"

	agentNFSServer = "ocf:heartbeat:nfsserver"
)

// namesNoClient reports whether the export admits every host without saying so. On AIX its options can name the clients.
func (e *NFSExport) namesNoClient() bool {
	return len(e.Clients) == 0 && !strings.Contains(","+e.Options, ",access=")
}

// isOpenIn reports whether another definition exports the same directory without naming a client.
func (e *NFSExport) isOpenIn(d *Definition) bool {
	return slices.ContainsFunc(d.NFSExports, func(old NFSExport) bool { return old.Directory == e.Directory && old.namesNoClient() })
}

// NFSStateOf returns the application that moves the group's NFSv4 locks, or nil.
func (d *Definition) NFSStateOf(g *ResourceGroup) *ApplicationController {
	return d.applicationOf(g, func(a *ApplicationController) bool { return a.Agent == AgentNFSState })
}

// nfsServerOf returns the application by which the group starts the NFS server itself, or nil.
func (d *Definition) nfsServerOf(g *ResourceGroup) *ApplicationController {
	return d.applicationOf(g, func(a *ApplicationController) bool {
		return slices.Contains([]string{agentNFSServer, "systemd:nfs-server", "systemd:nfs-kernel-server"}, strings.TrimSuffix(a.Agent, ".service"))
	})
}

func (d *Definition) applicationOf(g *ResourceGroup, is func(*ApplicationController) bool) *ApplicationController {
	for _, name := range g.Applications {
		if a := d.ApplicationController(name); a != nil && is(a) {
			return a
		}
	}
	return nil
}

// leavesLocks reports whether the group has exports whose locks stay behind in a move.
func (d *Definition) leavesLocks(g *ResourceGroup) bool {
	if len(g.NFSExports) == 0 || g.Concurrent() || d.NFSStateOf(g) != nil {
		return false
	}
	server := d.nfsServerOf(g)
	return server == nil || server.Params["nfs_shared_infodir"] == ""
}

// nfsStatePlace returns a directory for the group's record of clients, or else the reason why it cannot have one.
func (d *Definition) nfsStatePlace(g *ResourceGroup) (dir, obstacle string) {
	if a := d.nfsServerOf(g); a != nil {
		return "", "its application " + a.Name + " starts the NFS server, and keeps its record of clients on the node"
	}
	for i := range d.ResourceGroups {
		if other := &d.ResourceGroups[i]; other.Name != g.Name && d.NFSStateOf(other) != nil && d.canMeet(g, other) {
			return "", "an NFS server has one record of clients, and " + other.Name + " can run on the same node"
		}
	}
	for _, name := range g.FileSystems {
		f := d.FileSystem(name)
		if f != nil && f.Type != "tmpfs" && !slices.Contains(sharedTypes, f.Type) && !slices.Contains(strings.Split(f.Options, ","), "ro") {
			return cleanPath(f.MountPoint + "/" + NFSStateDir), ""
		}
	}
	if e := d.NFSExport(g.NFSExports[0]); e != nil && g.AllFileSystems { // only the nodes know the mount points
		return cleanPath(e.Directory + "/" + NFSStateDir), ""
	}
	return "", "it has no file system for the NFS server's record of clients"
}

// canMeet reports whether two groups may run on one node.
func (d *Definition) canMeet(a, b *ResourceGroup) bool {
	return slices.ContainsFunc(a.Nodes, b.Has) && !slices.ContainsFunc(d.Dependencies, func(x Dependency) bool {
		return x.DifferentNodes != nil && slices.Contains(x.DifferentNodes.All(), a.Name) && slices.Contains(x.DifferentNodes.All(), b.Name)
	})
}

// defaultNFSStates gives the groups their records of clients. Named directories come first, and then the records that
// groups have already, so that a new group takes none away.
func (d *Definition) defaultNFSStates(onAIX bool, stored []*Definition) (notes []string) {
	var silent []*ResourceGroup
	for i := range d.ResourceGroups {
		switch g := &d.ResourceGroups[i]; {
		case strings.HasPrefix(g.NFSState, "/"):
			d.keepLocks(g, cleanPath(g.NFSState))
			g.NFSState = ""
		case g.NFSState == "" && !onAIX && d.leavesLocks(g) && !slices.ContainsFunc(stored, func(s *Definition) bool { return s.leftLocksOf(d, g) }):
			silent = append(silent, g)
		}
	}
	for _, g := range silent {
		for _, s := range stored {
			if old := s.Group(g.Name); old != nil && s.NFSStateOf(old) != nil && d.leavesLocks(g) {
				if dir := s.NFSStateOf(old).Params["directory"]; d.holds(g, dir) {
					d.keepLocks(g, dir)
				}
			}
		}
	}
	for _, g := range silent {
		if !d.leavesLocks(g) {
			continue
		}
		if dir, obstacle := d.nfsStatePlace(g); dir == "" {
			notes = append(notes, "NFSv4 clients lose their locks when "+g.Name+" moves, because "+obstacle)
		} else {
			d.keepLocks(g, dir)
			notes = append(notes, "NFSv4 locks move with "+g.Name+", which keeps them in "+dir+". To do without: clmgr modify resource_group "+
				g.Name+" NFS_STATE="+NoNFSState)
		}
	}
	return notes
}

// leftLocksOf reports whether a group of the next definition, under any name, silently leaves its locks in d already.
func (d *Definition) leftLocksOf(next *Definition, g *ResourceGroup) bool {
	return slices.ContainsFunc(d.ResourceGroups, func(old ResourceGroup) bool {
		renamed := next.Group(old.Name) == nil && slices.Equal(old.NFSExports, g.NFSExports)
		return (old.Name == g.Name || renamed) && old.NFSState == "" && d.leavesLocks(&old)
	})
}

// holds reports whether the directory is, or may be, in one of the group's file systems.
func (d *Definition) holds(g *ResourceGroup, dir string) bool {
	return g.AllFileSystems || slices.ContainsFunc(g.FileSystems, func(name string) bool {
		f := d.FileSystem(name)
		return f != nil && Below(dir, f.MountPoint)
	})
}

// keepLocks makes the group keep the record of clients in a directory.
func (d *Definition) keepLocks(g *ResourceGroup, dir string) {
	a := d.NFSStateOf(g)
	if a == nil {
		name := d.nfsStateName(g)
		if d.ApplicationController(name) == nil {
			d.ApplicationControllers = append(d.ApplicationControllers, ApplicationController{Name: name, Agent: AgentNFSState})
		}
		a, g.Applications = d.ApplicationController(name), slices.Insert(slices.Clone(g.Applications), 0, name)
		d.Defaults()
	}
	if a.Params == nil {
		a.Params = map[string]string{}
	}
	a.Params["directory"] = dir
	for _, ip := range g.ServiceIPs { // clients must not reach the server before it knows them
		d.orderIfPossible(g, Step{Class: "service_ip", Name: ip}, Step{Class: "application_controller", Name: a.Name})
	}
}

// nfsStateName returns a name that is free, or that belongs to a record which no group has.
func (d *Definition) nfsStateName(g *ResourceGroup) string {
	base := strings.TrimSuffix(g.Name, "_rg")
	base = base[:min(len(base), 48)] + "_nfs_state"
	for name, n := base, 2; ; name, n = base+strconv.Itoa(n), n+1 {
		a := d.ApplicationController(name)
		if a == nil || a.Agent == AgentNFSState &&
			!slices.ContainsFunc(d.ResourceGroups, func(x ResourceGroup) bool { return slices.Contains(x.Applications, name) }) {
			return name
		}
	}
}

// DropNFSState removes the application that moves the group's locks, if it has one.
func (d *Definition) DropNFSState(g *ResourceGroup) {
	if a := d.NFSStateOf(g); a != nil {
		name := a.Name
		d.Forget("application_controller", name)
		d.ApplicationControllers = slices.DeleteFunc(d.ApplicationControllers, func(x ApplicationController) bool { return x.Name == name })
	}
}

// DropStaleNFSStates removes the records of clients whose exports or file system an edit has taken from their group.
func (d *Definition) DropStaleNFSStates(before *Definition) {
	for i := range d.ResourceGroups {
		g := &d.ResourceGroups[i]
		old, a := before.Group(g.Name), d.NFSStateOf(g)
		if old == nil || a == nil || len(old.NFSExports) == 0 || before.NFSStateOf(old) == nil {
			continue
		}
		if dir := a.Params["directory"]; len(g.NFSExports) == 0 || before.holds(old, dir) && !d.holds(g, dir) {
			d.DropNFSState(g)
		}
	}
}

// nfsStates checks what the groups say about their records of clients.
func (v resourceRules) nfsStates() {
	for i := range v.d.ResourceGroups {
		g, p := &v.d.ResourceGroups[i], "resource_groups["+strconv.Itoa(i)+"].nfs_state"
		switch a := v.d.NFSStateOf(g); {
		case g.NFSState == "":
		case g.NFSState == NoNFSState && a != nil:
			v.add(p, "leave it out, or remove that application", "group %s shall keep no NFSv4 locks, but its application %s keeps them", g.Name, a.Name)
		case g.NFSState == NoNFSState:
		case !strings.HasPrefix(g.NFSState, "/") || cleanPath(g.NFSState) == "/":
			v.add(p, "the absolute path of a directory of its own, or "+NoNFSState, "the directory %q is not valid", g.NFSState)
		case len(g.NFSExports) == 0:
			v.add(p, "leave it out, or give the group an export", "group %s exports nothing", g.Name)
		case g.Concurrent():
			v.add(p, "leave it out", "group %s runs on all its nodes (OAAN), so its locks do not move", g.Name)
		}
	}
}

// NFSStateText returns the directory of the group's record of clients, NoNFSState, or "".
func (d *Definition) NFSStateText(g *ResourceGroup) string {
	if a := d.NFSStateOf(g); a != nil {
		return cmp.Or(g.NFSState, a.Params["directory"])
	}
	return g.NFSState
}
