package volume

import (
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/cluster"
	"github.com/holdfast-ha/holdfast/pkg/state"
)

// The log would drop the unknown name, and so free the group that has the same resources in its own definition.
func TestAccountThatNamesAnUnknownGroupIsIgnored(t *testing.T) {
	view := &state.State{Era: 2,
		Definition: &cluster.Definition{ResourceGroups: []cluster.ResourceGroup{{Name: "db", Nodes: []string{"n1", "n2"}}}},
		Groups:     map[string]*state.Group{"db": {Name: "db"}},
		Nodes:      map[string]*state.Node{"n1": {}, "n2": {Unaccounted: &state.Unaccounted{}}}}
	for name, want := range map[string]bool{"db": true, "shop": false} {
		c := &state.Command{Account: &state.Account{Node: "n2", Era: 2, Isolated: true, Runs: []string{name}}}
		if got := isNews(view, c); got != want {
			t.Errorf("an account that names %s is taken: %v", name, got)
		}
	}
}
