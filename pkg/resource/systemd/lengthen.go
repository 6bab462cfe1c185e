package systemd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/platform/proc"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// systemd ends a job at the unit's own limit, so a longer one must reach it. A shorter one need not, because runJob
// enforces that. The limit has a drop-in of its own: the other is removed before a stop, and the last name wins, so this
// one must sort after an administrator's override.conf.
const limitDropIn = "zz-holdfast-limit.conf"

// A start works if it uses this much in a second. One that polls for something, or logs that it waits, uses less.
const (
	workTicks = 10
	workBytes = 100 << 10
)

func (u unit) limit(op string) time.Duration {
	if op == executor.OpStart {
		return u.start
	}
	return u.stop
}

// beyond returns the limit that systemd needs so that the definition's comes first, or 0 if that is not set.
func beyond(set time.Duration) time.Duration {
	if set == 0 {
		return 0
	}
	return set + slack
}

// lengthen makes systemd allow a service's start or stop at least a time, until the service has stopped. It returns
// the limit that then applies. The job can run without that, so a failure is only logged.
func (x *Units) lengthen(ctx context.Context, r executor.Resource, u unit, op string, least time.Duration) time.Duration {
	least = least.Round(time.Second)
	if least <= u.limit(op) || u.load != "loaded" || !strings.HasSuffix(u.name, ".service") {
		return u.limit(op)
	}
	setting := map[string]string{executor.OpStart: "TimeoutStartSec", executor.OpStop: "TimeoutStopSec"}[op]
	err := x.writeDropIn(u.name, limitDropIn, fmt.Sprintf("%s[Service]\n%s=%.0f\n", madeText, setting, least.Seconds()))
	if err == nil {
		// systemd reads the file by itself if it had forgotten the unit.
		if now, _ := x.show(ctx, r); now.limit(op) < least {
			err = x.systemctl(ctx, r, "daemon-reload", askTimeout*3).Err
		}
	}
	if err != nil {
		x.log.Warn("systemd keeps the unit's own time limit", "unit", u.name, "cause", err.Error())
		return u.limit(op)
	}
	return least
}

// restoreLimits undoes lengthen.
func (x *Units) restoreLimits(ctx context.Context, r executor.Resource, name string) {
	err := os.Remove(filepath.Join(x.dropInDir(name), limitDropIn))
	if err == nil {
		_ = os.Remove(x.dropInDir(name)) // succeeds only if no other drop-in is there
		err = x.reloadUnits(ctx, r)
	}
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		x.log.Warn("a unit keeps a longer time limit than its own", "unit", name, "cause", err.Error())
	}
}

// spareIfWorking gives the longest limit to a start that still works shortly before its own, because it would only
// have to begin anew. The caller calls the result when the start has ended. A reload makes systemd forget how far a
// unit has extended its limit, until it does so again. So a unit with a long limit is left alone, and so is a retry.
// A limit that somebody has chosen for the unit stands too, because a start that spins holds up the failover.
func (x *Units) spareIfWorking(ctx context.Context, r executor.Resource, own time.Duration) (done func()) {
	if r.App.StartTimeout > 0 || r.LeastStart > 0 || own == 0 || own > executor.LongestStart/2 {
		return func() {}
	}
	watch, cancel := context.WithCancel(ctx)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		window := min(own/4, 15*time.Second) // the reload gets as long
		if sleep.For(watch, own-2*window) != nil {
			return
		}
		if u, err := x.show(watch, r); err == nil && u.active == "activating" && own == x.defaultStart(watch, r) && x.works(watch, u, window) {
			x.log.Info("a start that still works gets more time", "unit", u.name, "limit", executor.LongestStart)
			x.lengthen(ctx, r, u, executor.OpStart, executor.LongestStart)
		}
	}()
	return func() { cancel(); <-ended }
}

// defaultStart returns the limit of the units that set none, or 0 if systemd does not say.
func (x *Units) defaultStart(ctx context.Context, r executor.Resource) time.Duration {
	return parseSpan(strings.TrimSpace(x.systemctl(ctx, r, "show", askTimeout, "--value", "--property=DefaultTimeoutStartUSec").Output))
}

// works measures the unit's processes for a time.
func (x *Units) works(ctx context.Context, u unit, window time.Duration) bool {
	before := map[int]proc.Effort{}
	for _, pid := range x.processesOf(u) {
		before[pid], _ = proc.System.Effort(pid)
	}
	if sleep.For(ctx, window) != nil {
		return false
	}
	var ticks, bytes float64
	for _, pid := range x.processesOf(u) {
		if now, ok := proc.System.Effort(pid); ok {
			old := before[pid]
			ticks += float64(now.Ticks) - float64(old.Ticks)
			bytes += max(float64(now.Stored)-float64(old.Stored), float64(now.Passed)-float64(old.Passed))
		}
	}
	return ticks >= workTicks*window.Seconds() || bytes >= workBytes*window.Seconds()
}
