package monitor

import (
	"context"
	"fmt"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/platform/iostall"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// A process monitor that names neither processes nor a PID file watches the processes that the start script left
// running. The application has failed when the last of them has exited. This makes it possible to monitor an
// application for which only the two scripts are known.

// lookPause is how often such a monitor checks for the first process.
const lookPause = 100 * time.Millisecond

// watchOwn waits for the application's last own process to exit. A start script that leaves no process either started
// an application that exited immediately, or delegated to a service manager. A restart would cause an outage in the
// second case, so a failure is reported and nothing is restarted. The watch continues, because someone may start the
// application again.
func watchOwn(ctx context.Context, c Config, m *cluster.ApplicationMonitor, patience time.Time, tell func(Kind, string)) {
	starting, up := iostall.WithTimeout(ctx, time.Until(patience))
	defer up()
	seen, well, told := c.Memory.sawProcess(), false, false
	for ctx.Err() == nil {
		oldest, ok := ownOldest(ctx, c)
		if !ok && seen && sleep.For(ctx, forgivenGap) == nil { // it may be replacing itself
			oldest, ok = ownOldest(ctx, c)
		}
		switch {
		case ctx.Err() != nil:
			return
		case ok:
			if !well {
				seen, well = true, true
				up()
				c.Memory.noteProcess()
				tell(seenWell, fmt.Sprintf("monitor %s: %s", m.Name, describe([]process{oldest})))
			}
			if _, err := awaitDeath(ctx, []process{oldest}); err != nil && sleep.For(ctx, time.Second) != nil {
				return
			}
			continue
		case seen:
			tell(Died, fmt.Sprintf("monitor %s: the last process of application %s has ended", m.Name, c.App.Name))
			return
		case !told && over(starting):
			told = true
			tell(Blind, fmt.Sprintf("monitor %s cannot watch application %s because its start script left no process. If a service manager runs the application, "+
				"set the names of its processes: clmgr modify application_monitor %s PROCESSES=NAME", m.Name, c.App.Name, m.Name))
		}
		pause := max(lookPause, on().scanPause())
		if told {
			pause = time.Second
		}
		if sleep.For(ctx, pause) != nil {
			return
		}
	}
}

func ownOldest(ctx context.Context, c Config) (process, bool) {
	if c.Own == nil {
		return process{}, false
	}
	return oldestOf(c.Own(ctx))
}
