package events

import (
	"context"
	"fmt"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// A siteEvent is a site_down or site_up that the history does not show as complete yet. Each node keeps them, because
// it may become the leader meanwhile.
type siteEvent struct {
	state.Event
	// quiet is when groups last started or stopped after a site_down, or when the site's first node had finished starting
	// after a site_up. Until then it is zero.
	quiet time.Time
	tried time.Time
}

// followSites takes one event of the history. Call it only from the loop goroutine.
func (d *Scripts) followSites(def *cluster.Definition, e state.Event) {
	if def == nil || def.SiteOf(e.Node) == "" || d.now().Sub(e.At) > oldestEvent {
		return
	}
	if d.sites == nil {
		d.sites = map[string]*siteEvent{}
	}
	switch site := def.SiteOf(e.Node); e.Name {
	case cluster.EventSiteDown:
		d.sites[site] = &siteEvent{Event: e, quiet: d.now()}
	case cluster.EventSiteUp:
		d.sites[site] = &siteEvent{Event: e}
	case state.EventNodeUpComplete:
		if open := d.sites[site]; open != nil && open.quiet.IsZero() {
			open.Node, open.quiet = e.Node, d.now()
		}
	case cluster.EventSiteDownComplete, cluster.EventSiteUpComplete:
		if open := d.sites[site]; open != nil && open.completion(site).Event == e.Name {
			delete(d.sites, site)
		}
	}
}

func (e *siteEvent) completion(site string) *state.Note {
	if e.Name == cluster.EventSiteUp {
		return &state.Note{Event: cluster.EventSiteUpComplete, Node: e.Node, Sentence: "site " + site + " runs cluster services again"}
	}
	return &state.Note{Event: cluster.EventSiteDownComplete, Node: e.Node, Sentence: "site " + site + " is down, and no group is moving any more"}
}

// completeSites has the leader record the completions that are due. Call it only from the loop goroutine.
func (d *Scripts) completeSites(view *state.State) {
	now := d.now()
	for site, open := range d.sites {
		switch {
		case open.quiet.IsZero():
		case now.Sub(open.quiet) > oldestEvent:
			delete(d.sites, site)
		case open.Name == cluster.EventSiteDown && groupsMove(view):
			open.quiet = now
		case now.Sub(open.quiet) < settled || now.Sub(open.tried) < settled:
		case d.Leader() == d.node:
			open.tried = now
			// All tries of all leaders have the same id, so the log applies only one.
			c := &state.Command{ID: fmt.Sprint(open.Name, "-", open.Index, "-", open.ID), Note: open.completion(site)}
			d.Go(func(ctx context.Context) {
				ctx, cancel := context.WithTimeout(ctx, settled)
				defer cancel()
				_, _ = d.Commit(ctx, c) // it is tried again until the history has it
			})
		}
	}
}

func groupsMove(view *state.State) bool {
	for _, g := range view.Groups {
		for _, i := range g.Instances {
			if i.State == state.Acquiring || i.State == state.Releasing {
				return true
			}
		}
	}
	return false
}
