package define

import (
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/agent/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/cause"
	"github.com/holdfast-ha/holdfast/pkg/cluster"
	"github.com/holdfast-ha/holdfast/pkg/state"
	"github.com/holdfast-ha/holdfast/pkg/state/concern"
)

// A new address restarted a PostgreSQL that lacked WAL, and it did not start again.
func TestChangeThatWouldLoseDataIsRefused(t *testing.T) {
	c, d := membertest.New(t, "n1", "n2", "n3"), membertest.Definition("n1", "n2", "n3")
	d.ApplicationControllers = []cluster.ApplicationController{{Name: "pg", StartScript: "/s", StopScript: "/t"}}
	d.ResourceGroups = []cluster.ResourceGroup{{Name: "db", Nodes: []string{"n1", "n2"}, Applications: []string{"pg"}}}
	d.Defaults()
	c.Found(d)
	view := *c.Member("n1").View()
	view.Groups = map[string]*state.Group{"db": {Name: "db", Instances: map[string]*state.Instance{"n1": {State: state.Online, Held: true}}}}
	remove := func(d *cluster.Definition) { d.ResourceGroups[0].Applications = nil }
	for name, c := range map[string]struct {
		open    *cause.Kind
		edit    func(*cluster.Definition)
		refused bool
	}{
		"its application is removed": {cause.WALMissing, remove, true},
		"another warning":            {cause.StandbyDiffers, remove, false},
		"nothing stops":              {cause.WALMissing, func(d *cluster.Definition) { d.ResourceGroups[0].Priority = 3 }, false},
	} {
		next := view.Definition.Clone()
		c.edit(next)
		open := concern.Board{{Node: "n1", Concern: concern.Concern{Code: c.open.Code, Group: "db"}}}
		if err := keepsData(&view, open, next, time.Time{}); (err != nil) != c.refused {
			t.Errorf("%s: got %v", name, err)
		}
	}
}
