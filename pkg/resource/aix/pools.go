package aix

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/lvm"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// mostCopies is AIX's limit for a logical volume.
const mostCopies = 3

// A strictness says what a volume group demands of its logical volumes. The words are those of lsvg.
type strictness string

const (
	eachCopyInAPool strictness = "on"
	aCopyInEachPool strictness = "super"
)

// poolsForCopies returns the mirror pools in which a new logical volume gets a copy: one of each site, and those that
// the volume group demands.
func (x *VolumeGroups) poolsForCopies(ctx context.Context, r executor.Resource) ([]string, error) {
	name := r.VolumeGroup.Name
	o := x.sys.ask(ctx, r, "lsvg", "-L", name)
	info, err := parseLsvg(o.Output)
	if err != nil {
		return nil, fmt.Errorf("describe volume group %s: %w", name, failed(o))
	}
	// Only a scalable volume group has pools, and a line about their strictness.
	if o = x.sys.ask(ctx, r, "lsvg", "-L", "-P", name); o.Err != nil && info.strict != "" {
		return nil, fmt.Errorf("list the mirror pools of volume group %s: %w", name, failed(o))
	} else if o.Err != nil {
		return nil, nil
	}
	var sites []cluster.Site
	if r.Definition != nil {
		sites = r.Definition.Sites
	}
	return choosePools(slices.Compact(slices.Sorted(maps.Values(parsePools(o.Output)))), sites, info.strict), nil
}

func choosePools(all []string, sites []cluster.Site, strict strictness) (chosen []string) {
	var inSites []string
	for _, site := range sites {
		if at := slices.IndexFunc(site.MirrorPools, func(pool string) bool { return slices.Contains(all, pool) }); at >= 0 {
			chosen = append(chosen, site.MirrorPools[at])
		}
		inSites = append(inSites, site.MirrorPools...)
	}
	for _, pool := range all {
		if strict == aCopyInEachPool && !slices.Contains(chosen, pool) || strict == eachCopyInAPool && !slices.Contains(inSites, pool) {
			chosen = append(chosen, pool)
		}
	}
	return chosen
}

// makeVolume creates a logical volume, and reports whether it chose mirror pools for it. It does so unless the flags or
// the disks ask for another placement.
func (x *VolumeGroups) makeVolume(ctx context.Context, r executor.Resource, name, size string, flags []lvm.VolumeFlag, disks []string) (pooled bool, err error) {
	var pools []string
	if len(disks) == 0 && !slices.ContainsFunc(flags, func(f lvm.VolumeFlag) bool { return f.Letter == "p" }) {
		if pools, err = x.poolsForCopies(ctx, r); err != nil {
			return false, err
		}
	}
	args := append([]string{"-y", name}, lvm.Arguments(flags)...)
	copies := strconv.Itoa(len(pools))
	switch at := slices.IndexFunc(flags, func(f lvm.VolumeFlag) bool { return f.Letter == "c" }); {
	case at >= 0 && flags[at].Value != copies:
		pools = nil
	case len(pools) > mostCopies:
		return false, fmt.Errorf("logical volume %s cannot have a copy in each of the mirror pools %s, because AIX allows %d copies%s",
			name, strings.Join(pools, ", "), mostCopies, placeByHand(r, name))
	case at < 0 && len(pools) > 0:
		args = append(args, "-c", copies)
	}
	for i, pool := range pools {
		args = append(args, "-p", fmt.Sprintf("copy%d=%s", i+1, pool))
	}
	err = x.must(ctx, r, "mklv", slices.Concat(args, []string{r.VolumeGroup.Name, size}, disks)...)
	if err != nil && len(pools) > 0 {
		err = fmt.Errorf("%w%s", err, placeByHand(r, name))
	}
	return len(pools) > 0, err
}

func placeByHand(r executor.Resource, name string) string {
	return fmt.Sprintf(". To choose the pools yourself: clmgr add logical_volume %s VOLUME_GROUP=%s LOGICAL_PARTITIONS=N FIRST_COPY_MIRROR_POOL=POOL",
		name, r.VolumeGroup.Name)
}
