package repodisk

import (
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// The log would free the group that has the node's resources in its own definition.
func TestAccountByMailIsIgnoredIfItMeansOtherResources(t *testing.T) {
	define := func(group string, applications ...string) *cluster.Definition {
		return &cluster.Definition{
			ApplicationControllers: []cluster.ApplicationController{{Name: "pg"}, {Name: "web"}, {Name: "cache"}},
			ResourceGroups:         []cluster.ResourceGroup{{Name: group, Nodes: []string{"n1", "n2"}, Applications: applications}}}
	}
	view := &state.State{Definition: define("db", "pg", "cache"), Groups: map[string]*state.Group{"db": {Name: "db"}}}
	for what, c := range map[string]struct {
		theirs *cluster.Definition
		want   bool
	}{
		"the same resources": {theirs: define("db", "cache", "pg"), want: true},
		"one more resource":  {theirs: define("db", "pg", "cache", "web")},
		"another name":       {theirs: define("shop", "pg", "cache")},
	} {
		a := &state.Account{Node: "n2", Isolated: true, Runs: []string{c.theirs.ResourceGroups[0].Name}}
		meaning := meaningOf(c.theirs, a)
		if got := understood(view, a, meaning); got != c.want {
			t.Errorf("with %s, the account is taken: %v", what, got)
		}
	}
}
