package boot

import (
	"context"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
)

// running lists the daemons that answer.
type running struct {
	daemons map[string]Daemon
	asked   []string
	gaveWay error
}

func (r *running) Daemons(_ context.Context, nodes []string) map[string]Daemon {
	r.asked = nodes
	return r.daemons
}

func (r *running) GiveWay(why error) { r.gaveWay = why }

func TestNewDaemonGivesWayOnlyToAnOlderOneThatRuns(t *testing.T) {
	old := map[string]Daemon{"n2": {Version: "0.1.2697", Format: state.OldestPeer - 1}}
	for name, c := range map[string]struct {
		own, other int // the formats in the log
		daemons    map[string]Daemon
		asks, goes bool
	}{
		"a rolling upgrade from the last release": {state.OldestPeer, state.OldestPeer, nil, false, false},
		"an older member runs":                    {8, 8, old, true, true},
		"all were upgraded at once":               {8, 8, map[string]Daemon{"n2": {Format: state.Format}}, true, false},
		"an older member is down":                 {8, 8, nil, true, false},
		"an older member returns afterwards":      {state.Format, 8, old, false, false},
	} {
		cluster := membertest.New(t, "n1", "n2")
		d := membertest.Definition("n1", "n2")
		cluster.Found(d)
		for node, format := range map[string]int{"n1": c.own, "n2": c.other} {
			cluster.Commit(&state.Command{NodeBoot: &state.NodeBoot{Node: node, BootID: "boot-" + node, Format: format}})
		}
		for role, may := range map[string]func(*Introduction) bool{
			"leader": func(i *Introduction) bool { return i.MayLead(t.Context()) },
			"follower": func(i *Introduction) bool {
				return i.mayFollow(t.Context(), &helloReply{Definition: d}) == nil
			},
		} {
			r := &running{daemons: c.daemons}
			stays := may(&Introduction{Member: cluster.Member("n1"), needs: Needs{Members: r}})
			if stays == c.goes || (r.gaveWay != nil) != c.goes || (len(r.asked) > 0) != c.asks {
				t.Errorf("%s, as a %s: it stays: %v, asks %v, and says %v", name, role, stays, r.asked, r.gaveWay)
			}
			if c.goes && !strings.Contains(r.gaveWay.Error(), state.LastRelease) {
				t.Errorf("it does not name the way: %v", r.gaveWay)
			}
		}
	}
}
