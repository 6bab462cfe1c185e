package readiness

import (
	"context"
	"fmt"
	"maps"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/check/verify/collect"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/resources"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// A device name can lead to different disks on different nodes, for example when /dev/sdb and /dev/sdc change places at
// a boot. A start would refuse that disk, so a standby compares its own with the data that last served.

// rereadAfter keeps a standby from reading shared disks in every round. A name that has moved is read at once.
const rereadAfter = 30 * time.Second

// Disks read devices; tests replace them.
type Disks struct {
	Number, FileSystemOn func(string) string
}

// SystemDisks returns a Disks that reads this machine's devices.
func SystemDisks() Disks { return Disks{collect.DeviceNumber, collect.FileSystemOn} }

// identities are the UUIDs that this node has read, by the keys of state.State.Served.
type identities struct {
	mu   sync.Mutex
	here map[string]reading
}

type reading struct {
	number, uuid string
	at           lease.Instant
}

// keepServed forgets the disks that are no longer compared.
func (d *identities) keepServed(view *state.State) {
	d.mu.Lock()
	defer d.mu.Unlock()
	maps.DeleteFunc(d.here, func(key string, _ reading) bool { return view.Served[key].ID == "" })
}

// otherDisk returns a finding if this node's device does not have the file system that last served.
func (rd *Readiness) otherDisk(ctx context.Context, view *state.State, it item) []Finding {
	f, want := it.FileSystem, resources.ExpectedID(view, it.Resource, rd.Name(), rd.Wall())
	if it.afterDisks || want == "" || rd.needs.Disks.Number == nil {
		return nil
	}
	rd.disks.mu.Lock()
	last := rd.disks.here[f.DataKey()]
	rd.disks.mu.Unlock()
	now, _ := bounded(ctx, rd, "the disk of "+nameOf(it), quickLimit, func(context.Context) reading {
		number := rd.needs.Disks.Number(f.Device)
		if number == last.number && (last.uuid == want || last.uuid == "") && rd.Now().Sub(last.at) < rereadAfter {
			return last
		}
		return reading{number, rd.needs.Disks.FileSystemOn(f.Device), rd.Now()}
	})
	rd.disks.mu.Lock()
	rd.disks.here[f.DataKey()] = now
	rd.disks.mu.Unlock()
	if now.uuid == "" || now.uuid == want {
		return nil
	}
	return []Finding{{Kind: OtherDisk, Resource: it.Resource, Why: fmt.Sprintf("%s has the file system %s there, but %s last served", f.Device, now.uuid, want)}}
}
