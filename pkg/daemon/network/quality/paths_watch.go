package quality

import (
	"context"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/linktable"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/daemon/network/prober"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// The code in paths*.go finds pairs of members that cannot reach each other directly, or only slowly or with losses. The cluster
// goes on working then, through another network or another member, so nothing else shows the fault until a second one follows.
// It decides nothing. judge.go finds out whether it is one member's own link that loses packets.

// WatchPaths applies the rules until the context ends.
func WatchPaths(ctx context.Context, own *member.Member, probes *prober.Prober, port int) {
	rules, led := &PathRules{Own: own.Name(), Port: port}, 0
	for sleep.For(ctx, sleep.UntilTick(time.Second)) == nil {
		// Without a leader the log may be wrong about who is alive. After a cut, the paths need a moment to be tried again.
		if led++; own.Leader() == "" {
			led = 0
		}
		if view := own.View(); led > 1 && view.Definition != nil {
			var found PathFindings
			at := PathMoment{View: view, Wall: own.Wall(), MaxAge: own.Params().MaxAge, Slowest: own.SlowestRoundTrip()}
			probes.Table(func(t *linktable.Table, now lease.Instant) { found = rules.Judge(t, now, at) })
			for source, list := range found {
				own.Concerns.Raise(source, list)
			}
		}
	}
}
