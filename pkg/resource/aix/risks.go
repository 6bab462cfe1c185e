package aix

import (
	"context"
	"fmt"
	"regexp"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

var (
	_ executor.UnmountedLister = (*VolumeGroups)(nil)
	_ executor.RiskReader      = (*VolumeGroups)(nil)
)

// volumes lists the logical volumes of a volume group that is varied on.
func (x *VolumeGroups) volumes(ctx context.Context, r executor.Resource) ([]lvInfo, error) {
	o := x.sys.ask(ctx, r, "lsvg", "-L", "-l", r.VolumeGroup.Name)
	if o.Err != nil {
		return nil, fmt.Errorf("list the logical volumes of volume group %s: %w", r.VolumeGroup.Name, failed(o))
	}
	return parseVolumes(o.Output), nil
}

// Unmounted implements executor.UnmountedLister.
func (x *VolumeGroups) Unmounted(ctx context.Context, r executor.Resource) (points []string, err error) {
	list, err := x.volumes(ctx, r)
	for _, lv := range list {
		if !lv.open && strings.HasPrefix(lv.point, "/") {
			points = append(points, lv.point)
		}
	}
	return points, err
}

var consistencyOff, encryptionOn = regexp.MustCompile(`MIRROR WRITE CONSISTENCY: +off\b`), regexp.MustCompile(`(?m)^ENCRYPTION: +yes\b`)

// Risks implements executor.RiskReader.
func (x *VolumeGroups) Risks(ctx context.Context, r executor.Resource) (inconsistent []string, encrypted bool, err error) {
	list, err := x.volumes(ctx, r)
	for _, lv := range list {
		if lv.copies() > 1 && consistencyOff.MatchString(x.sys.ask(ctx, r, "lslv", "-L", lv.name).Output) {
			inconsistent = append(inconsistent, lv.name)
		}
	}
	return inconsistent, encryptionOn.MatchString(x.sys.ask(ctx, r, "lsvg", "-L", r.VolumeGroup.Name).Output), err
}
