package keys

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/agent/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/identity"
	"github.com/holdfast-ha/holdfast/pkg/state"
)

type noLinks struct{}

func (noLinks) CheckCertificates()            {}
func (noLinks) CheckClients()                 {}
func (noLinks) Renewed(context.Context) error { return nil }

// After a downgrade the log may mistake an older daemon for a new one. No key enters the log while such a daemon runs,
// or while a live node does not answer. The log learns the daemon's real version, so that nothing else in the new
// format enters it either.
func TestNoKeyIsLoggedUntilAllDaemonsSupportIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := membertest.New(t, "n1", "n2", "n3")
		c.Found(membertest.Definition("n1", "n2", "n3"))
		daemons := map[string]Daemon{"n2": {Format: state.Format}, "n3": {Version: "old", Format: keysFormat - 1}}
		nodes := map[string]*Keys{}
		for _, name := range []string{"n1", "n2"} {
			id, err := identity.NewCluster(t.TempDir(), "c", name)
			if err != nil {
				t.Fatal(err)
			}
			nodes[name] = New(c.Member(name), Needs{Identity: id, StateDir: t.TempDir(), VoterOutlives: 5 * time.Second,
				Links:  noLinks{},
				Survey: surveyFunc(func([]string) map[string]Daemon { return daemons })})
		}
		run := func(d time.Duration) {
			for range d / time.Second {
				for _, name := range []string{"n1", "n2"} {
					m := c.Member(name)
					m.OnLoop(func() {
						nodes[name].Pass(m.View(), m.Now())
						if led := m.Term(); led != nil {
							nodes[name].Lead(led, noVolume{}, m.View(), m.Now())
						}
					})
				}
				time.Sleep(time.Second)
				synctest.Wait()
			}
		}
		view := c.Member("n1").View
		none := func(when string) {
			t.Helper()
			if keys, _ := view().MemberKeys(); keys != nil {
				t.Fatalf("%s the log has keys: %v", when, keys)
			}
		}
		run(2 * time.Second)
		if n := view().Node("n3"); n.Format != keysFormat-1 || n.Version != "old" || n.Incarnation != 1 || len(view().BehindFormat(keysFormat)) != 1 {
			t.Errorf("the log knows of node n3: %+v", n)
		}
		run(3 * time.Minute)
		none("with an older daemon")

		c.Commit(&state.Command{NodeBoot: &state.NodeBoot{Node: "n3", BootID: "boot-n3", Version: "new", Format: state.Format}})
		daemons = map[string]Daemon{"n2": {Format: state.Format}}
		run(time.Minute)
		none("while node n3 does not answer")

		daemons = map[string]Daemon{"n2": {Format: state.Format}, "n3": {Version: "new", Format: state.Format}}
		run(20 * time.Second)
		if keys, open := view().MemberKeys(); len(keys) != 2 || len(open) != 1 {
			t.Errorf("when all understand them the log has the keys %v, and lacks those of %v", keys, open)
		}
	})
}

// An answer that arrives after the node's next boot changes neither the version nor what the node held before.
func TestAnswerFromPreviousBootIsIgnored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := membertest.New(t, "n1", "n2")
		c.Found(membertest.Definition("n1", "n2"))
		n1 := New(c.Member("n1"), Needs{StateDir: t.TempDir(), Survey: surveyFunc(func([]string) map[string]Daemon {
			return map[string]Daemon{"n2": {Version: "old", Format: keysFormat - 1}}
		})})
		view := c.Member("n1").View
		for i, next := range []state.NodeBoot{{BootID: "boot-n2", Life: "2"}, {BootID: "another"}} {
			before := view()
			next.Node, next.Replaces, next.AllStopped, next.Format = "n2", before.Node("n2").Incarnation, true, state.Format
			c.Commit(&state.Command{NodeBoot: &next})
			if n1.askDaemons(t.Context(), c.Member("n1").Term(), before) {
				t.Error("an older daemon understands the keys")
			}
			if n := view().Node("n2"); n.Incarnation != uint64(i+2) || n.Format != state.Format || n.BootID != next.BootID || n.Life != next.Life {
				t.Errorf("after boot %d the log knows %+v", i+2, n)
			}
		}
	})
}

type surveyFunc func(nodes []string) map[string]Daemon

func (f surveyFunc) Daemons(_ context.Context, nodes []string) map[string]Daemon { return f(nodes) }

// noVolume is the list of members of a cluster without a repository volume.
type noVolume struct{}

func (noVolume) LeftOff(*state.State) bool { return true }
