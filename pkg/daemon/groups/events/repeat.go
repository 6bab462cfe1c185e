package events

import (
	"context"
	"errors"
	"io/fs"
	"path/filepath"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/util/durable"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
	"github.com/holdfast-ha/holdfast/pkg/util/redact"
)

// A command of site_change leads clients to the new site, so the service may be out of reach until it has succeeded. It
// is repeated while the group stays there. Only a node with a lease repeats it: another may have missed the next change
// of site, and would lead the clients back.

const (
	firstRepeat, slowestRepeat = 10 * time.Second, time.Minute
	methodClear                = "scripts-clear"
	clearLimit                 = 2 * time.Second
)

// A failedCommand is one that is repeated. Only the loop goroutine uses it.
type failedCommand struct {
	Event state.Event `json:"event"`
	Phase string      `json:"phase"`
	Path  string      `json:"path"`
	Why   string      `json:"why"`

	tries  int
	due    time.Time
	cancel context.CancelFunc // set while it runs
}

// failedRecord is the content of failedFile.
type failedRecord struct {
	Commands []*failedCommand `json:"commands"`
}

func (d *Scripts) failedFile() string {
	return filepath.Join(filepath.Dir(d.mark), "events-failed.json")
}

func (d *Scripts) loadFailed() {
	var r failedRecord
	if _, err := durable.Load(d.failedFile(), member.RecordFormat, &r); err != nil && !errors.Is(err, fs.ErrNotExist) {
		d.log.Warn("cannot read which commands of site_change have failed", "error", err)
		return
	}
	d.failed = r.Commands
}

// clusterCommand runs a command around a cluster event.
func (d *Scripts) clusterCommand(ctx context.Context, o *occurrence, phase, path string, failed error) {
	err := d.command(ctx, o, phase, path, failed, 0)
	if err == nil || o.name != cluster.EventSiteChange {
		return
	}
	f := &failedCommand{Event: state.Event{ID: o.id, Name: o.name, Node: o.node, Group: o.group, Sentence: o.sentence}, Phase: phase, Path: path,
		Why: redact.ForLog(phrase.OneLine(err.Error())), due: time.Now().Add(firstRepeat)}
	d.OnLoop(func() {
		d.failed = append(d.failed, f)
		d.storeFailed()
	})
}

// repeatFailed begins the commands that are due, and forgets those that no longer apply.
func (d *Scripts) repeatFailed(ctx context.Context, view *state.State) {
	if len(d.failed) == 0 || !d.Shared.CaughtUp || view.Definition == nil {
		return
	}
	d.forgetFailed(func(f *failedCommand) bool { return !f.applies(view) })
	d.raiseFailed()
	lease := d.Shared.Lease.Load()
	for _, f := range d.failed {
		switch _, held := view.Group(f.Event.Group).Holder(); {
		case lease == nil || d.Now().Sub(lease.Requested) > lease.Soft || d.Leader() == "" || held == nil || held.State != state.Online:
			f.stop()
		case f.cancel == nil && !time.Now().Before(f.due):
			d.repeat(ctx, view, f)
		}
	}
}

func (f *failedCommand) applies(view *state.State) bool {
	def, g := view.Definition, view.Group(f.Event.Group)
	c := def.EventCommands(cluster.EventSiteChange)
	return g != nil && c != nil && slices.Contains(slices.Concat(c.Pre, c.Post), f.Path) && def.SiteOf(g.RanOn) == def.SiteOf(f.Event.Node)
}

func (f *failedCommand) stop() {
	if f.cancel != nil {
		f.cancel()
	}
}

// repeat uses no lane, so that no start of a group waits for it.
func (d *Scripts) repeat(ctx context.Context, view *state.State, f *failedCommand) {
	ctx, f.cancel = context.WithCancel(ctx)
	f.tries++
	o, try := occurrenceOf(view.Definition, f.Event), f.tries
	d.wg.Go(func() {
		err := d.command(ctx, &o, f.Phase, f.Path, nil, try)
		d.OnLoop(func() {
			f.stop()
			f.cancel, f.due = nil, time.Now().Add(min(time.Duration(f.tries)*firstRepeat, slowestRepeat))
			d.forgetFailed(func(other *failedCommand) bool { return other == f && err == nil })
		})
	})
}

func (d *Scripts) forgetFailed(gone func(*failedCommand) bool) {
	before := len(d.failed)
	d.failed = slices.DeleteFunc(d.failed, func(f *failedCommand) bool {
		if !gone(f) {
			return false
		}
		f.stop()
		return true
	})
	if len(d.failed) != before {
		d.storeFailed()
	}
}

func (d *Scripts) storeFailed() {
	d.raiseFailed()
	list := slices.Clone(d.failed) // their stored fields never change
	d.Save("events-failed", func() {
		if err := durable.Save(d.failedFile(), member.RecordFormat, failedRecord{list}); err != nil {
			d.log.Warn("cannot store which commands of site_change have failed", "error", err)
		}
	})
}

func (d *Scripts) raiseFailed() {
	var list []concern.Concern
	for _, f := range d.failed {
		list = append(list, concern.Of(problem.SiteCommandFailed.About(f.Event.Group).In(f.Event.Group).On(d.node).With("path", f.Path).Because(f.Why)))
	}
	d.Concerns.Raise("site-commands", list)
}

// Clear makes all nodes that report a failed command of these groups give it up.
func (d *Scripts) Clear(ctx context.Context, groups []string) {
	var nodes []string
	for _, c := range d.Concerns.All(d.View()) {
		if c.Code == problem.SiteCommandFailed.Code && slices.Contains(groups, c.Group) && !slices.Contains(nodes, c.Node) {
			nodes = append(nodes, c.Node)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, clearLimit)
	defer cancel()
	member.AskAll[struct{}](ctx, d.Member, nodes, methodClear, groups) // a node that misses it keeps its warning
}

func (d *Scripts) serveClear(_ context.Context, _ string, groups []string) (struct{}, error) {
	d.OnLoop(func() { d.forgetFailed(func(f *failedCommand) bool { return slices.Contains(groups, f.Event.Group) }) })
	return struct{}{}, nil
}
