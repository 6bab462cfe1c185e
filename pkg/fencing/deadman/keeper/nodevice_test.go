package keeper

import (
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// The halt and reboot backends start without a timeout. The keeper must then wait: if it always had a pet due, it would
// never listen to its agent.
func TestKeeperWithoutTimeoutWaitsForAgent(t *testing.T) {
	r := newRig(t, 0, func(o *Options) { o.Class, o.Watchdog = lease.Process, 0 })
	now := r.reading()
	r.k.Petted(now, true, 0)
	if a := r.k.Next(now); a.Op != Wait || a.At <= now.Boot {
		t.Fatalf("right after a pet it wants %+v", a)
	}
	r.serve().arm()
}
