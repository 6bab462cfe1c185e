package member

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// DescribeTimings reports what the cluster tolerates and how long its takeovers take, for the worst of its nodes. It uses the
// timings that the nodes have armed, and the definition for the others. Migrations are left out, because they are shown
// separately.
func DescribeTimings(view *state.State) *api.Patience {
	if view.Definition == nil {
		return nil
	}
	usual, tolerance := state.Timings(view, ""), state.Tolerance(view, "")
	shot := max(tolerance, usual.Silence) // when a power switch is used against a node that hangs
	pause, blackout, changing := usual.Bears(), usual.BearsBlackout(), false
	var switched, unswitched byTime
	for _, name := range view.Definition.ServingNodes() {
		p, armed := usual, (*lease.Armed)(nil)
		if n := view.Node(name); n.Alive() && n.Armed != nil && n.Migration == nil {
			p, armed = state.InForce(view, name), n.Armed
			changing = changing || !follows(armed, usual)
		}
		pause, blackout = min(pause, p.Bears()), min(blackout, p.BearsBlackout())
		if slices.ContainsFunc(view.Definition.FenceDevicesOf(name), (*cluster.FenceDevice).Switches) {
			pause = min(pause, shot)
			switched.add(p, armed)
			switched.disks = switched.disks || len(view.FreedByDisks(name)) > 0
		} else {
			unswitched.add(p, armed)
			unswitched.disks = unswitched.disks || len(view.FreedByDisks(name)) > 0
		}
	}
	var takeover []string
	if switched.any {
		takeover = append(takeover, "with a fence device "+seconds(usual.Silence)+" after a loss of power and "+seconds(tolerance+usual.Silence)+
			" after a hang, plus the device's own time", "if the device fails, "+switched.String())
	}
	if unswitched.any {
		takeover = append(takeover, "without a fence device "+unswitched.String())
	}
	return &api.Patience{ToleranceSeconds: tolerance.Seconds(), PauseSeconds: pause.Seconds(), BlackoutSeconds: blackout.Seconds(),
		ByTimeSeconds: max(switched.longest, unswitched.longest).Seconds(), Changing: changing,
		Bears:    "a pause or cut of one node for " + seconds(pause) + ", and the loss of the majority for " + seconds(blackout),
		Takeover: strings.Join(takeover, "; ")}
}

// follows reports whether the fact matches a deadman with these timings. Its watchdog's time may be doubled for each of
// two reasons.
func follows(a *lease.Armed, p lease.Params) bool {
	w := lease.WholeSeconds(p.Watchdog)
	return a.MaxAge == p.MaxAge && slices.Contains([]time.Duration{p.Watchdog, w, 2 * w, 4 * w}, a.Watchdog)
}

// byTime is the time after which silence alone frees the groups of any node in a set.
type byTime struct {
	any, never bool
	disks      bool // taking the disks away frees some of those groups
	longest    time.Duration
}

func (b *byTime) add(p lease.Params, armed *lease.Armed) {
	b.any = true
	switch {
	case armed == nil:
		b.longest = max(b.longest, p.Expiry())
	case armed.TimeProves():
		b.longest = max(b.longest, armed.Expiry())
	default:
		b.never = true
	}
}

func (b byTime) String() string {
	if b.never && b.disks {
		return "once the lease has ended and the disks are taken away, or else after clmgr confirm node_down"
	}
	if b.never {
		return "only after clmgr confirm node_down"
	}
	return seconds(b.longest.Round(100*time.Millisecond)) + " after a crash"
}

func seconds(d time.Duration) string {
	return fmt.Sprintf("%g s", float64(d.Round(10*time.Millisecond).Milliseconds())/1000)
}
