package cluster

import (
	"slices"
	"strings"
)

// An Overlap is the worst that follows if a group starts while its former holder still runs it. LOST_SERVER=assume_dead
// accepts that risk.
type Overlap int

// The overlaps, from the mildest.
const (
	NoOverlap      Overlap = iota // no other node takes the group over
	SecondInstance                // a synchronous copy keeps the former holder from confirming writes, or there is no data
	LostWrites                    // the former holder confirms writes that the new one lacks
	DamagedData                   // both write to the same storage
)

// OverlapOf judges a group by its definition, and says what it risks. Storage that only a script uses is not seen.
func (d *Definition) OverlapOf(g *ResourceGroup) (Overlap, string) {
	runs := "a node that hangs and is cut off can wake up and run group " + g.Name + " a second time"
	shared, copies := strings.Join(d.sharedStorage(g), ", "), d.Replicated(g)
	switch {
	case len(g.Nodes) < 2 || g.Concurrent():
		return NoOverlap, ""
	case shared != "" && len(g.MirroredDisks) > 0:
		return DamagedData, runs + ". That can damage the data on " + shared + ", unless it lies on the mirrored disk"
	case shared != "":
		return DamagedData, runs + ". That can damage the data on shared storage: " + shared
	case copies == nil:
		return SecondInstance, runs + ". The definition gives the group no shared storage, so the risk is a second instance with old data"
	case !copies.Synchronous:
		return LostWrites, runs + ". Its copy is asynchronous, so the writes which that node confirms are lost"
	}
	return SecondInstance, runs + ". Its copy is synchronous, so that node confirms no write, but it can answer with old data"
}

// storageAgents mount or activate storage as an application.
var storageAgents = []string{"ocf:heartbeat:Filesystem", "ocf:heartbeat:LVM", "ocf:heartbeat:LVM-activate", "ocf:heartbeat:ZFS"}

// sharedStorage lists the group's storage that is not known to be each node's own.
func (d *Definition) sharedStorage(g *ResourceGroup) (out []string) {
	mirrored := func(device string) bool {
		return slices.ContainsFunc(d.MirroredDisks, func(m MirroredDisk) bool { return m.Device() == device })
	}
	for _, name := range g.VolumeGroups {
		out = append(out, "volume_group "+name)
	}
	for _, name := range g.FileSystems {
		if f := d.FileSystem(name); f != nil && f.Type != "tmpfs" && !mirrored(f.Device) {
			out = append(out, "file_system "+name)
		}
	}
	for _, name := range g.RawDisks {
		if r := d.RawDisk(name); r != nil && !mirrored(r.Device) {
			out = append(out, "raw_disk "+name)
		}
	}
	for _, name := range g.Applications {
		if a := d.ApplicationController(name); a != nil && slices.Contains(storageAgents, a.Agent) {
			out = append(out, "application_controller "+name)
		}
	}
	return out
}
