package events

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/events/eventstest"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// siteRig has n1 and n2 in the north. The south is n3, of which the test only tells.
type siteRig struct {
	*membertest.Cluster
	t        *testing.T
	scripts  map[string]*Scripts
	commands *eventstest.Commands // of n2
}

func newSiteRig(t *testing.T, events ...cluster.EventCommands) *siteRig {
	r := &siteRig{Cluster: membertest.New(t, "n1", "n2", "n3"), t: t, scripts: map[string]*Scripts{}}
	def := membertest.Definition("n1", "n2", "n3")
	def.Sites, def.Events = []cluster.Site{{Name: "north"}, {Name: "south"}}, events
	def.Nodes[0].Site, def.Nodes[1].Site, def.Nodes[2].Site = "north", "north", "south"
	r.Found(def)
	for _, name := range []string{"n1", "n2"} {
		r.commands = eventstest.New()
		d, err := New(r.Member(name), Needs{Boot: "b", StateDir: t.TempDir(), LogDir: t.TempDir(), Run: r.commands.Play, Ran: func(bool) {}})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(d.Close)
		r.scripts[name] = d
	}
	r.Lead("n1")
	return r
}

func (r *siteRig) tell(event string) {
	r.Commit(&state.Command{Note: &state.Note{Event: event, Node: "n3", Sentence: "it is so"}})
}

// expect lets five seconds pass, in which the nodes see a group in that state, and checks all completions so far.
func (r *siteRig) expect(group state.InstanceState, want ...string) {
	r.t.Helper()
	for range 50 {
		for name, d := range r.scripts {
			view := *r.Member(name).View()
			view.Groups = map[string]*state.Group{"rg": {Name: "rg", Instances: map[string]*state.Instance{"n1": {State: group}}}}
			d.Take(r.t.Context(), &view, true)
		}
		time.Sleep(100 * time.Millisecond)
	}
	var got []string
	for _, e := range r.Member("n1").View().Events(0) {
		if strings.HasPrefix(e.Name, "site_") && strings.HasSuffix(e.Name, "_complete") {
			got = append(got, e.Name+" "+e.Node)
		}
	}
	if !slices.Equal(got, want) {
		r.t.Errorf("the history has %q, want %q", got, want)
	}
}

func TestSiteEventsCompleteOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const down, up = "site_down_complete n3", "site_up_complete n3"
		r := newSiteRig(t, cluster.EventCommands{Name: cluster.EventSiteDownComplete, Post: []string{"/lost"}},
			cluster.EventCommands{Name: cluster.EventSiteUpComplete, Post: []string{"/back"}})
		r.expect(state.Online)
		r.tell(cluster.EventSiteDown)
		r.expect(state.Acquiring)
		r.Lead("n2")
		r.expect(state.Online, down)
		r.tell(cluster.EventSiteUp)
		r.expect(state.Online, down)
		for range 2 {
			r.tell(state.EventNodeUpComplete)
			r.expect(state.Online, down, up)
		}
		r.tell(cluster.EventSiteDown)
		r.expect(state.Online, down, up, down)
		if ran := r.commands.Noted(); strings.Count(ran, "lost") != 2 || strings.Count(ran, "back") != 1 {
			t.Errorf("the commands were: %s", ran)
		}
	})
}
