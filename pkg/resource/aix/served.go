package aix

import (
	"context"
	"fmt"
	"regexp"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

var _ executor.Identifier = (*VolumeGroups)(nil)

// A VGID has 32 digits, or 16 if it was made before AIX 5.
var vgID = regexp.MustCompile(`^([0-9a-f]{16}){1,2}$`)

// Identify returns the VGID of a volume group that is varied on. It stands for its file systems too, which have no
// identity of their own.
func (x *VolumeGroups) Identify(ctx context.Context, r executor.Resource) string {
	if x.Probe(ctx, r).Status != executor.Running {
		return ""
	}
	id, _ := x.askID(ctx, r, "getlvodm", "-v", r.VolumeGroup.Name)
	return id
}

// sameInODM compares the VGID that this node knows under the name. varyonvg itself refuses disks with another.
func (x *VolumeGroups) sameInODM(ctx context.Context, r executor.Resource) error {
	name := r.VolumeGroup.Name
	return executor.SameData(ctx, "volume group "+name, func() (string, error) { return x.askID(ctx, r, "getlvodm", "-v", name) })
}

// sameOnDisk compares the VGID of the disk from which the volume group is about to be imported.
func (x *VolumeGroups) sameOnDisk(ctx context.Context, r executor.Resource, disk string) error {
	return executor.SameData(ctx, disk, func() (string, error) { return x.askID(ctx, r, "lqueryvg", "-p", disk, "-v") })
}

func (x *VolumeGroups) askID(ctx context.Context, r executor.Resource, command string, args ...string) (string, error) {
	o := x.sys.ask(ctx, r, command, args...)
	if id := strings.TrimSpace(o.Output); o.Err == nil && vgID.MatchString(id) {
		return id, nil
	}
	return "", fmt.Errorf("%s has printed no VGID", command)
}
