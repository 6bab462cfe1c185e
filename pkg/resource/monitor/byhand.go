package monitor

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// catchUp gives the stabilization time to an application that somebody may have started while nothing watched it. It
// reports whether it did. One that is well, or certainly not starting, is judged at once.
func (w *Watcher) catchUp(ctx context.Context) bool {
	since := w.c.Memory.unwatchedSince()
	if since.IsZero() {
		return false
	}
	var longest time.Duration
	for i := range w.c.Monitors {
		longest = max(longest, Stabilization(&w.c.Monitors[i]))
	}
	starting := w.c.MayBeStarting == nil || w.c.MayBeStarting(ctx, min(longest, time.Since(since)))
	if starting {
		state, _ := Look(ctx, w.c)
		starting = state != StateRunning
	}
	if ctx.Err() == nil {
		w.c.Memory.noteWatched(starting)
	}
	return starting
}

// A person who stops the application by hand causes a restart, and then starts it too. Looking for that second instance
// reads all processes, so it is done only for a while after a restart, and for as long as there is one.
const (
	twinsExpectedFor = 2 * time.Minute
	firstTwinPause   = time.Second
	lastTwinPause    = 10 * time.Second
)

// watchTwins shows a second instance. It ends nothing, because either instance may be the one that serves.
func (w *Watcher) watchTwins(ctx context.Context) {
	for pause := firstTwinPause; w.c.Twins != nil && w.c.Memory.expectsTwins(); pause = min(pause*5/4, lastTwinPause) {
		if sleep.For(ctx, pause) != nil {
			return
		}
		pids := strings.Trim(fmt.Sprint(w.c.Twins()), "[]")
		if pids != "" && w.c.Memory.Remarks().Twins == "" {
			w.log.Warn("the application runs twice", "other_processes", pids)
		}
		w.c.Memory.remark(func(r *Remarks) { r.Twins = pids })
	}
}
