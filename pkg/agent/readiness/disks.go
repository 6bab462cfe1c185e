package readiness

import (
	"context"
	"fmt"
	"maps"
	"path/filepath"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/agent/member"
	"github.com/holdfast-ha/holdfast/pkg/cluster"
	"github.com/holdfast-ha/holdfast/pkg/executor"
	"github.com/holdfast-ha/holdfast/pkg/lease"
	"github.com/holdfast-ha/holdfast/pkg/state"
	"github.com/holdfast-ha/holdfast/pkg/verify/collect"
)

// A device name can lead to different disks on different nodes, for example when /dev/sdb and /dev/sdc change places at
// a boot. So a standby asks the node that has mounted a file system for its UUID, and compares that with its own disk.

const (
	rpcMounted    = "mounted-uuids"
	checkSameDisk = "V0402"
	askLimit      = 3 * time.Second
	// readLimit is how long a start waits for the superblock. A slower disk does not block the start.
	readLimit = 2 * time.Second
	// rereadAfter keeps a standby from reading shared disks in every round. A name that has moved is read at once.
	rereadAfter = 5 * time.Minute
)

// Disks read devices; tests replace them.
type Disks struct {
	Number, FileSystemOn, FileSystemMountedAt func(string) string
}

// SystemDisks returns a Disks that reads this machine's devices.
func SystemDisks() Disks {
	return Disks{collect.DeviceNumber, collect.FileSystemOn, func(point string) string {
		return collect.FileSystemMountedAt(executor.RealPath(point, func(path string) bool { return path == filepath.Clean(point) }))
	}}
}

// identities are the UUIDs that this node knows, by cluster.FileSystemKey.
type identities struct {
	mu      sync.Mutex
	mounted map[string]mountedAs // as reported by the node that had it online
	here    map[string]reading
}

type mountedAs struct {
	uuid, node, group string
	generation        uint64
}

type reading struct {
	number, uuid string
	at           lease.Instant
}

// serveMounted returns the UUIDs of a group's file systems, as they are mounted on this node.
func (rd *Readiness) serveMounted(_ context.Context, _ string, group string) (map[string]string, error) {
	view, out := rd.View(), map[string]string{}
	if i := view.Instance(group, rd.Name()); !i.Held || i.State != state.Online || len(i.Changes) > 0 {
		return nil, fmt.Errorf("group %s is not at rest on node %s", group, rd.Name())
	}
	for _, name := range view.Definition.Group(group).FileSystems {
		if f := view.Definition.FileSystem(name); f != nil {
			out[cluster.FileSystemKey(f)] = rd.needs.Disks.FileSystemMountedAt(f.MountPoint)
		}
	}
	return out, nil
}

// learnMounted asks for the UUIDs once for each start of a group. They are kept after the node is gone, for a takeover
// after its crash.
func (rd *Readiness) learnMounted(ctx context.Context, view *state.State) {
	defined := map[string]bool{}
	for i := range view.Definition.ResourceGroups {
		g := &view.Definition.ResourceGroups[i]
		node, inst := view.Group(g.Name).Holder()
		ask := false
		rd.disks.mu.Lock()
		for _, name := range g.FileSystems {
			key := cluster.FileSystemKey(view.Definition.FileSystem(name))
			defined[key] = true
			ask = ask || inst != nil && inst.State == state.Online && rd.disks.mounted[key].generation != inst.Generation
		}
		rd.disks.mu.Unlock()
		if !ask || g.Concurrent() || view.Node(node).Lost != nil {
			continue
		}
		call, cancel := context.WithTimeout(ctx, askLimit)
		uuids, _ := member.Ask[map[string]string](call, rd.Member, node, rpcMounted, g.Name) // the next round asks again
		cancel()
		rd.disks.mu.Lock()
		for key, uuid := range uuids {
			rd.disks.mounted[key] = mountedAs{uuid, node, g.Name, inst.Generation}
		}
		rd.disks.mu.Unlock()
	}
	rd.disks.mu.Lock()
	defer rd.disks.mu.Unlock()
	maps.DeleteFunc(rd.disks.mounted, func(key string, _ mountedAs) bool { return !defined[key] })
	maps.DeleteFunc(rd.disks.here, func(key string, _ reading) bool { return !defined[key] })
}

// stillHeld reports whether the start that the UUID belongs to has not ended.
func (a mountedAs) stillHeld(view *state.State) bool {
	i := view.Instance(a.group, a.node)
	return a.uuid != "" && i.Held && i.Generation == a.generation
}

// otherDisk returns a finding if this node's device does not have the file system that another node has mounted.
func (rd *Readiness) otherDisk(ctx context.Context, view *state.State, it item) []Finding {
	f, key := it.FileSystem, cluster.FileSystemKey(it.FileSystem)
	rd.disks.mu.Lock()
	want, last := rd.disks.mounted[key], rd.disks.here[key]
	rd.disks.mu.Unlock()
	if it.afterDisks || !want.stillHeld(view) {
		return nil
	}
	now, _ := bounded(ctx, rd, "the disk of "+nameOf(it), quickLimit, func(context.Context) reading {
		number := rd.needs.Disks.Number(f.Device)
		if number == last.number && (last.uuid == want.uuid || last.uuid == "") && rd.Now().Sub(last.at) < rereadAfter {
			return last
		}
		return reading{number, rd.needs.Disks.FileSystemOn(f.Device), rd.Now()}
	})
	rd.disks.mu.Lock()
	rd.disks.here[key] = now
	rd.disks.mu.Unlock()
	if now.uuid == "" || now.uuid == want.uuid {
		return nil
	}
	return []Finding{{Kind: OtherDisk, Resource: it.Resource, Why: fmt.Sprintf(
		"%s has the file system %s there, but %s has mounted %s", f.Device, now.uuid, want.node, want.uuid)}}
}

// MountedElsewhere returns why a group must not start: one of its device names leads to another group's file system,
// which some node has mounted. It returns "" if no such conflict is known. A clone with the same UUID is not refused,
// because it has had that UUID all along.
func (rd *Readiness) MountedElsewhere(ctx context.Context, group string) string {
	view := rd.View()
	if view.Definition == nil || view.Definition.Group(group) == nil {
		return ""
	}
	inUse := map[string]mountedAs{}
	rd.disks.mu.Lock()
	known := maps.Clone(rd.disks.mounted)
	rd.disks.mu.Unlock()
	for _, a := range known {
		if a.group != group && a.stillHeld(view) {
			inUse[a.uuid] = a
		}
	}
	for _, name := range view.Definition.Group(group).FileSystems {
		f := view.Definition.FileSystem(name)
		own := known[cluster.FileSystemKey(f)].uuid
		finding := Finding{Kind: OtherDisk, Resource: executor.Resource{Kind: executor.KindFileSystem, Name: name}}
		if len(inUse) == 0 || own == "" || finding.Waived(view.Definition, rd.Name(), rd.Wall()) {
			continue
		}
		uuid, _ := bounded(ctx, rd, "the start of "+name, readLimit, func(context.Context) string { return rd.needs.Disks.FileSystemOn(f.Device) })
		if other, mounted := inUse[uuid]; mounted && uuid != own {
			return fmt.Sprintf("on node %s, %s leads to a file system that group %s has mounted on %s; correct the device names, and check them with: clmgr verify cluster",
				rd.Name(), f.Device, other.group, other.node)
		}
	}
	return ""
}
