package inspect

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/check/verify"
	"github.com/holdfast-ha/holdfast/pkg/check/verify/collect"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/drbd"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/replica"
)

const mirrorsLimit = 5 * time.Second

// An examiner is an executor of mirrored disks that can describe its set-up.
type examiner interface {
	Examine(ctx context.Context, r executor.Resource, withLVM bool) drbd.Setup
}

// inspectMirrors describes the set-up of this node's mirrored disks.
func (ins *Inspection) inspectMirrors(ctx context.Context, d *cluster.Definition, f *verify.Facts) {
	ctx, cancel := context.WithTimeout(ctx, mirrorsLimit)
	defer cancel()
	found := map[string]verify.Mirror{}
	for i := range d.ResourceGroups {
		g := &d.ResourceGroups[i]
		if !g.Has(ins.Name()) {
			continue
		}
		for _, r := range replica.MirrorsOf(d, g, ins.Name()) {
			found[r.Name] = ins.inspectMirror(ctx, d, g, r)
		}
	}
	if len(found) > 0 && ctx.Err() != nil {
		f.Missed = orMap(f.Missed)
		f.Missed["mirrors"] = fmt.Sprintf("no answer within %v", mirrorsLimit)
	} else if len(found) > 0 {
		f.Mirrors = found
		noteBackingMounts(d, f)
	}
}

func (ins *Inspection) inspectMirror(ctx context.Context, d *cluster.Definition, g *cluster.ResourceGroup, r executor.Resource) verify.Mirror {
	x := ins.needs.Executors[r.Kind]
	if x == nil {
		return verify.Mirror{Unusable: "mirrored disks need Linux with DRBD"}
	}
	e, ok := x.(examiner)
	if !ok {
		return verify.Mirror{}
	}
	setup := e.Examine(ctx, r, len(g.VolumeGroups) > 0)
	enabled, _ := filepath.Glob("/etc/systemd/system/*.wants/drbd.service") // the pattern is valid
	backing := collect.DeviceNumber(r.Mirror.Disk)
	m := verify.Mirror{Version: setup.Version, AutoPromotes: setup.AutoPromotes, Service: len(enabled) > 0, Swaps: swapsOn(d, g, setup.Device),
		Stoppers:  setup.Stoppers,
		SeenByLVM: backing != "" && slices.ContainsFunc(setup.SeenByLVM, func(name string) bool { return collect.DeviceNumber(name) == backing })}
	if setup.Err != nil {
		m.Unusable = strings.ReplaceAll(setup.Err.Error(), "\n", "; ")
	}
	return m
}

// swapsOn lists the active swap space on a mirror's device, or on its group's volumes and file systems.
func swapsOn(d *cluster.Definition, g *cluster.ResourceGroup, device string) (found []string) {
	table, _ := os.ReadFile("/proc/swaps") // without it there is no swap space
	for line := range strings.Lines(string(table)) {
		swap, _, _ := strings.Cut(line, " ")
		mapped, _ := os.ReadFile("/sys/block/" + filepath.Base(swap) + "/dm/name") // only a logical volume has one
		inFile := slices.ContainsFunc(g.FileSystems, func(name string) bool {
			return d.FileSystem(name) != nil && cluster.Below(swap, d.FileSystem(name).MountPoint)
		})
		inVolume := slices.ContainsFunc(g.VolumeGroups, func(vg string) bool {
			return cluster.OnVolumeGroup("/dev/mapper/"+strings.TrimSpace(string(mapped)), vg)
		})
		if swap == device || inFile || inVolume {
			found = append(found, swap)
		}
	}
	return found
}

// noteBackingMounts finds the entries of the system's table that name the disk below a mirror.
func noteBackingMounts(d *cluster.Definition, f *verify.Facts) {
	for name, m := range f.Mirrors {
		disk := d.MirroredDisk(name).Disk
		number := collect.DeviceNumber(disk)
		for _, entry := range f.Boot {
			local := strings.HasPrefix(entry.Source, "/dev/") || strings.Contains(entry.Source, "=")
			if entry.Auto && (entry.Source == disk || local && number != "" && collect.DeviceNumber(entry.Source) == number) {
				m.BootLine = entry.Line
				f.Mirrors[name] = m
			}
		}
	}
}
