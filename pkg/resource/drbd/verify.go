package drbd

import (
	"context"
	"fmt"
)

// DRBD sends a returning peer only what was written while it was away. A disk that went back with a snapshot lacks more,
// and looks like one that has crashed. So such a standby is compared with the primary, while it counts as current.

// verify begins or completes that comparison. It repairs differences by a new connection, before which the holder makes
// this copy stale.
func (f *follower) verify(ctx context.Context, st status) error {
	r, _ := f.recorded()
	switch {
	case !r.unverified || !st.mirrored() || !st.peerPrimary:
		f.verifying = false
	case st.replication != "Established": // it is under way
	case !f.verifying:
		if err := f.startVerify(ctx, st); err != nil { // the standby works without it
			f.log.Warn("cannot compare the copies", "error", err)
			return nil
		}
		f.verifying = true
	default:
		if st.differingKiB() > 0 {
			f.log.Warn("this copy differs from the primary's, and is repaired", "kib", st.differingKiB())
			if err := f.disconnect(ctx, st); err != nil {
				return fmt.Errorf("repair the differences from the primary: %w", err)
			}
		}
		f.verifying, r.unverified = false, false
		return f.store(r)
	}
	return nil
}
