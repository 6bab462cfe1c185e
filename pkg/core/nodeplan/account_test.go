package nodeplan

import (
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// Its copy of the log gives it generation 5 for as long as the cut lasts. A group that it names starts nowhere else.
func TestIsolatedNodeNamesAGroupUntilItHasReleasedIt(t *testing.T) {
	v := &state.State{
		Definition: &cluster.Definition{ResourceGroups: []cluster.ResourceGroup{{Name: "db", Nodes: []string{"n1", "n2"}}}},
		Nodes:      map[string]*state.Node{"n1": {Incarnation: 1}},
		Groups:     map[string]*state.Group{"db": {Instances: map[string]*state.Instance{"n1": {Held: true, Incarnation: 1, Generation: 5}}}},
	}
	for name, c := range map[string]struct {
		group LocalGroup
		grant *lease.Grant
		named bool
	}{
		"released":                {group: LocalGroup{Seen: SeenStopped, Tombstone: 5}},
		"it may still start it":   {group: LocalGroup{Seen: SeenStopped, Tombstone: 4}, named: true},
		"it has not looked":       {group: LocalGroup{Tombstone: 5}, named: true},
		"it cannot tell":          {group: LocalGroup{Seen: SeenUnclear, Tombstone: 5}, named: true},
		"a later generation runs": {group: LocalGroup{Seen: SeenStopped, Tombstone: 5, Started: 6}, named: true},
		"a later one is granted":  {LocalGroup{Seen: SeenStopped, Tombstone: 5}, &lease.Grant{Hold: []lease.Held{{Group: "db", Generation: 6}}}, true},
	} {
		got := Account(v, "n1", c.grant, 7, LocalView{Incarnation: 1, Groups: map[string]LocalGroup{"db": c.group}})
		if (len(got.Runs) > 0) != c.named {
			t.Errorf("%s: it names %v", name, got.Runs)
		}
	}
}

// The network is back, and the log has brought the era. The node would repeat its account as fast as it is committed.
func TestRequestByMailEndsWhenTheLogHasTheAccount(t *testing.T) {
	n := &state.Node{Incarnation: 1, Unaccounted: &state.Unaccounted{}}
	v := &state.State{Era: 7, Definition: &cluster.Definition{}, Nodes: map[string]*state.Node{"n1": n}}
	if Account(v, "n1", nil, 7, LocalView{Incarnation: 1}) == nil {
		t.Error("it gives no account, although the log waits for one")
	}
	n.Unaccounted = nil
	if got := Account(v, "n1", nil, 7, LocalView{Incarnation: 1}); got != nil {
		t.Errorf("it repeats %+v", got)
	}
	if Account(v, "n1", nil, 8, LocalView{Incarnation: 1}) == nil {
		t.Error("it gives no account to a newer era, of which its log knows nothing")
	}
}

func TestAccountNamesWhatWasStartedAndNotWhatIsSeen(t *testing.T) {
	v := &state.State{
		Definition: &cluster.Definition{ResourceGroups: []cluster.ResourceGroup{{Name: "db", Nodes: []string{"n1", "n2"}}}},
		Nodes:      map[string]*state.Node{"n1": {Incarnation: 1, Unaccounted: &state.Unaccounted{}}},
		Groups:     map[string]*state.Group{"db": {}},
	}
	for _, seen := range []Seen{NotProbed, SeenRunning, SeenPartly, SeenUnclear} {
		for _, busy := range []Busy{Idle, Probing, Stopping} {
			for _, started := range []bool{false, true} {
				groups := map[string]LocalGroup{"db": {Seen: seen, Busy: busy, Unstopped: started}}
				if got := Account(v, "n1", nil, 0, LocalView{Incarnation: 1, Armed: true, Groups: groups}); (len(got.Runs) > 0) != started {
					t.Errorf("%+v: it names %v", groups["db"], got.Runs)
				}
			}
		}
	}
}
