package operate

import (
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// followedCache returns a state in which cache runs on both nodes, and web, which follows it, on n1.
func followedCache() *state.State {
	d := membertest.Definition("n1", "n2")
	d.Conditions = []cluster.Condition{{Name: "cache_up", Group: "cache", Required: true}}
	d.ResourceGroups = []cluster.ResourceGroup{{Name: "cache", Nodes: []string{"n1", "n2"}, Startup: cluster.OnlineOnAllAvailable},
		{Name: "web", Nodes: []string{"n1", "n2"}, Conditions: []string{"cache_up"}}}
	d.Defaults()
	online := func() *state.Instance { return &state.Instance{State: state.Online, Held: true, Incarnation: 1} }
	return &state.State{Definition: d, Nodes: map[string]*state.Node{"n1": {Name: "n1", Incarnation: 1}, "n2": {Name: "n2", Incarnation: 1}},
		Groups: map[string]*state.Group{
			"cache": {Name: "cache", Instances: map[string]*state.Instance{"n1": online(), "n2": online()}},
			"web":   {Name: "web", Instances: map[string]*state.Instance{"n1": online()}}}}
}

func TestGroupIsNotTakenOfflineUnderItsFollower(t *testing.T) {
	cache, both := []string{"cache"}, []string{"cache", "web"}
	for name, c := range map[string]struct {
		request api.Request
		web     func(*state.Group)
		refusal string
	}{
		"everywhere":      {request: api.Request{Groups: cache}, refusal: "web needs it (condition cache_up) and is ONLINE on n1"},
		"on its node":     {request: api.Request{Groups: cache, Node: "n1"}, refusal: "clmgr move resource_group web"},
		"on another node": {request: api.Request{Groups: cache, Node: "n2"}},
		"by force":        {request: api.Request{Groups: cache, Force: true}},
		"together":        {request: api.Request{Groups: both}},
		"the follower":    {request: api.Request{Groups: []string{"web"}}},
		"about to stop":   {request: api.Request{Groups: cache}, web: func(g *state.Group) { g.Offline = true }},
		"already stopped": {request: api.Request{Groups: cache}, web: func(g *state.Group) { g.Instances = nil }},
		"suspended":       {request: api.Request{Groups: both}, web: func(g *state.Group) { g.Suspended = true }, refusal: "is suspended on n1"},
		"its stop has failed": {request: api.Request{Groups: cache}, refusal: "is ERROR on n1",
			web: func(g *state.Group) { g.Offline, g.Instances["n1"].State = true, state.Error }},
	} {
		view := followedCache()
		if c.web != nil {
			c.web(view.Groups["web"])
		}
		c.request.Op = api.OpOffline
		if why := strandsFollower(view, c.request); (why == "") != (c.refusal == "") || !strings.Contains(why, c.refusal) {
			t.Errorf("%s: got %q", name, why)
		}
	}
}

func TestFollowerIsTakenOfflineFirst(t *testing.T) {
	got := inOrder(followedCache(), api.Request{Op: api.OpOffline, Groups: []string{"cache", "web"}})
	if !slices.Equal(got, []string{"web", "cache"}) {
		t.Errorf("the order is %v", got)
	}
}
