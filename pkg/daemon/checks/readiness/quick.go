package readiness

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

const quickLimit = 30 * time.Second

// quickRound runs the checks that take a few system calls each, and asks systemd about all units at once. For a group
// that this node holds it checks only the applications, because package groups watches the rest.
func (rd *Readiness) quickRound(ctx context.Context, c *Checker, view *state.State) []Finding {
	var found []Finding
	var units []item
	passed := map[string]bool{} // by sameCheck
	rd.disks.keepServed(view)
	for _, it := range c.items {
		if c.surveyed(it) {
			units = append(units, it)
		}
		if it.App == nil && (view.Instance(it.Group, rd.Name()).Held || rd.slow(it)) {
			continue
		}
		same := c.sameCheck(it)
		if passed[same] {
			continue
		}
		err, stuck := bounded(ctx, rd, nameOf(it), quickLimit, func(ctx context.Context) error { return c.quick(ctx, it) })
		err = cmp.Or(err, stuck)
		passed[same] = same != "" && err == nil
		found = append(found, c.ofError(it, err)...)
		if err == nil && it.FileSystem != nil {
			found = append(found, rd.otherDisk(ctx, view, it)...)
		}
	}
	began := rd.Now()
	reports, stuck := bounded(ctx, rd, "the units", quickLimit, func(ctx context.Context) []executor.Report { return c.survey(ctx, units) })
	for i, it := range units {
		report := executor.Report{Err: stuck, Status: executor.Unknown}
		if stuck == nil {
			report = reports[i]
		}
		found = append(found, c.ofReport(it, report)...)
		rd.saw(view, it.Resource, report, began)
	}
	if stuck == nil {
		rd.guardStarts(ctx, view, units, reports)
	}
	return found
}

func nameOf(it item) string {
	return classOf(it.Resource) + " " + it.Name + phrase.If(it.Routes, "'s agent")
}

// sameCheck returns a key that items share if one's quick check stands for the other's, or else "". A cluster may have
// hundreds of addresses on one network, and of applications with one script.
func (c *Checker) sameCheck(it item) string {
	switch {
	case it.IP != nil:
		return fmt.Sprint("network\n", it.IP.Network, it.IP.Interface, slices.Contains([]byte(it.IP.Address), ':'))
	case it.Kind == executor.KindApplication && !it.App.Detached:
		words := []string{"scripts", it.App.StartScript, it.App.StopScript, it.App.StartupMode}
		for _, m := range c.d.MonitorsOf(it.App) {
			words = append(words, m.MonitorMethod)
		}
		return strings.Join(words, "\n")
	}
	return ""
}
