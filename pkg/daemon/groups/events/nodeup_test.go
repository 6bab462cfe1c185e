package events

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// A node records the completion of its cluster services once, when none of its groups is still starting.
func TestNodeUpCompletesAfterGroupsStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := membertest.New(t, "n1", "n2")
		own := c.Member("n1")
		open := func() *Scripts {
			d, err := New(own, Needs{Cluster: "c", Boot: "b1", StateDir: t.TempDir(), LogDir: t.TempDir(), Ran: func(bool) {},
				Run: newEventRig(t).Play, Unfinished: func(executor.Scope) error { return nil }})
			if err != nil {
				t.Fatal(err)
			}
			return d
		}
		d := open()
		defer func() { d.Close() }()
		pass := func(seconds int) []string {
			for range 10 * seconds {
				d.Take(t.Context(), own.View(), true)
				time.Sleep(100 * time.Millisecond)
			}
			var out []string
			for _, e := range own.View().Events(0) {
				if e.Name == state.EventNodeUpComplete {
					out = append(out, e.Sentence)
				}
			}
			return out
		}
		def := membertest.Definition("n1", "n2")
		def.ResourceGroups = []cluster.ResourceGroup{{Name: "rg", Nodes: []string{"n1", "n2"}}}
		c.Found(def)
		if got := pass(3); len(got) > 0 {
			t.Errorf("before the services start: %q", got)
		}
		group := func(is state.InstanceState) {
			s := *own.View()
			s.Groups = map[string]*state.Group{"rg": {Name: "rg", Instances: map[string]*state.Instance{"n1": {State: is, Held: true}}}}
			c.Show(&s)
		}
		c.Commit(&state.Command{NodeServices: &state.NodeServices{Nodes: []string{"n1"}, Start: state.StartAuto}})
		group(state.Acquiring)
		if got := pass(5); len(got) > 0 {
			t.Errorf("while its group starts: %q", got)
		}
		group(state.Online)
		if got := pass(3); len(got) != 1 || !strings.HasSuffix(got[0], "groups online here: rg") {
			t.Errorf("afterwards: %q", got)
		}
		d.Close()
		d = open() // the daemon is restarted
		if got := pass(3); len(got) != 1 {
			t.Errorf("after a restart of the daemon: %q", got)
		}
	})
}
