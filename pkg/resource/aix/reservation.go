package aix

import (
	"context"
	"fmt"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// mayBreak reports whether a reservation in this state, as devrsrv names it, may be cleared. A persistent one needs the
// proof that its holder is gone. A shared one is never cleared, because that would let a fenced node write again.
func mayBreak(ctx context.Context, state string) bool {
	return strings.HasPrefix(state, "SINGLE PATH") || strings.HasPrefix(state, "PR EXCLUSIVE") && executor.Proof(ctx) != ""
}

// breakReserve ends another node's reservation of a disk.
func (x *VolumeGroups) breakReserve(ctx context.Context, r executor.Resource, p pvInfo, state string) error {
	if r.VolumeGroup.Preempt && strings.HasPrefix(state, "PR ") {
		return x.takeOver(ctx, r, p)
	}
	if o := x.sys.do(ctx, r, "devrsrv", "devrsrv", "-f", "-l", p.disk); o.Err != nil {
		return failed(o)
	}
	return nil
}

// checkUnreserved fails if a persistent reservation keeps this node from a disk of the volume group. Such a disk is not
// missing: another host may write to it, and a forced varyon would leave each with one half of a mirror.
func (x *VolumeGroups) checkUnreserved(ctx context.Context, r executor.Resource) error {
	own, err := x.ownDisks(ctx, r)
	if err != nil {
		return err
	}
	for _, p := range own {
		state, _ := parseReservation(x.sys.ask(ctx, r, "devrsrv", "-c", "query", "-l", p.disk).Output)
		if strings.HasPrefix(state, "PR ") && !x.answers(ctx, r, p.disk) {
			return fmt.Errorf("disk %s of volume group %s has the persistent reservation of another host (%s). "+
				"If that host is certainly down, run here: devrsrv -f -l %s", p.disk, r.VolumeGroup.Name, state, p.disk)
		}
	}
	return nil
}
