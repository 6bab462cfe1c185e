package aix

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/lvm"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// mapLimit holds the map of a logical volume with half a million partitions.
const mapLimit = 40 << 20

// Spread implements executor.SpreadReader. It reads where each partition lies, because a copy that was assigned to a
// mirror pool later stays where it was.
func (x *VolumeGroups) Spread(ctx context.Context, r executor.Resource) (lvm.Spread, error) {
	name := r.VolumeGroup.Name
	s := lvm.Spread{Pools: map[string]string{}, Copies: map[string][][]string{}}
	disks := x.sys.ask(ctx, r, "lspv")
	if disks.Err != nil {
		return s, fmt.Errorf("list the disks of volume group %s: %w", name, failed(disks))
	}
	pools := parsePools(x.sys.ask(ctx, r, "lsvg", "-L", "-P", name).Output) // only a scalable volume group has any
	for _, p := range parseLspv(disks.Output) {
		if p.group == name {
			s.Pools[p.disk] = pools[p.disk]
		}
	}
	list, err := x.volumes(ctx, r)
	for _, lv := range list {
		o := x.sys.run(ctx, step{r: r, op: "look", timeout: x.sys.o.QueryTimeout, look: true, output: mapLimit, command: "lslv", args: []string{"-L", "-m", lv.name}})
		if o.Err != nil {
			return s, fmt.Errorf("read the map of logical volume %s: %w", lv.name, failed(o))
		}
		sets, partitions := parseMap(o.Output)
		if partitions < lv.logical || partitions == 0 {
			return s, fmt.Errorf("lslv -m shows only %d partitions of logical volume %s", partitions, lv.name)
		}
		if s.Copies[lv.name] = sets; lv.stale {
			s.Stale = append(s.Stale, lv.name)
		}
	}
	return s, err
}

// parseMap reads lslv -m, whose lines have a logical partition, and then a physical partition and its disk for each copy.
func parseMap(text string) (sets [][]string, partitions int) {
	for line := range strings.Lines(text) {
		f := strings.Fields(line)
		if len(f) < 3 || len(f)%2 == 0 || strings.Trim(f[0], "0123456789") != "" {
			continue
		}
		var disks []string
		for i := 2; i < len(f); i += 2 {
			disks = append(disks, f[i])
		}
		if partitions++; !slices.ContainsFunc(sets, func(set []string) bool { return slices.Equal(set, disks) }) {
			sets = append(sets, disks)
		}
	}
	return sets, partitions
}
