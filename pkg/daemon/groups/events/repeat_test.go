package events

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/events/eventstest"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

func TestFailedSiteCommandIsRepeated(t *testing.T) {
	for name, c := range map[string]struct {
		on             string
		leased, anew   bool
		runs, warnings int
	}{
		"until it succeeds":                 {on: "n1", leased: true, runs: 4},
		"also by the next daemon":           {on: "n1", leased: true, anew: true, runs: 4},
		"but not without a lease":           {on: "n1", runs: 1, warnings: 1},
		"nor after the next change of site": {on: "n2", leased: true, runs: 1},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				dir, commands := t.TempDir(), eventstest.New()
				all := membertest.New(t, "n1", "n2")
				view := state.New()
				view.Definition = membertest.Definition("n1", "n2")
				def := view.Definition
				def.Sites, def.Nodes[0].Site, def.Nodes[1].Site = []cluster.Site{{Name: "north"}, {Name: "south"}}, "north", "south"
				def.Events = []cluster.EventCommands{{Name: cluster.EventSiteChange, Post: []string{"/dns"}}}
				def.ResourceGroups = []cluster.ResourceGroup{{Name: "db", Nodes: []string{"n1", "n2"}}}
				view.Groups = map[string]*state.Group{"db": {Name: "db", RanOn: c.on, Instances: map[string]*state.Instance{c.on: {Held: true, State: state.Online}}}}
				commands.Fails["/dns"] = 3
				d, err := New(all.Member("n1"), Needs{StateDir: dir, LogDir: dir, Run: commands.Play, Ran: func(bool) {}})
				if err != nil {
					t.Fatal(err)
				}
				defer d.Close()
				d.happened(t.Context(), occurrenceOf(def, state.Event{ID: 1, Name: cluster.EventSiteChange, Node: "n1", Group: "db"}))
				if synctest.Wait(); c.anew {
					all.Loop("n1", func() { d.failed = nil; d.loadFailed() })
				}
				for range 300 {
					all.Loop("n1", func() {
						if d.Shared.CaughtUp = true; c.leased {
							d.Shared.Lease.Store(&member.Lease{Requested: d.Now(), Soft: 5 * time.Second})
						}
						d.repeatFailed(t.Context(), view)
					})
					time.Sleep(time.Second)
				}
				if runs, warnings := strings.Count(commands.Noted(), "dns"), len(d.Concerns.All(view)); runs != c.runs || warnings != c.warnings {
					t.Errorf("%d runs and %d warnings, want %d and %d", runs, warnings, c.runs, c.warnings)
				}
			})
		})
	}
}
