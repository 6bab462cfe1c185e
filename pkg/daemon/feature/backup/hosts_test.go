package backup

import (
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	rules "github.com/holdfast-ha/holdfast/pkg/model/backup"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

func TestLiveNodesTakeTurnsReadingHosts(t *testing.T) {
	j := &cluster.Backup{Hosts: []string{"a", "b", "c"}, Nodes: []string{"n1", "n2", "n3"}}
	home := hostHomes(&state.State{}, j, map[string]rules.NodeState{"n1": rules.Up, "n2": rules.Down, "n3": rules.Up})
	if home["a"] != "n1" || home["b"] != "n3" || home["c"] != "n1" {
		t.Error(home)
	}
	if home := hostHomes(&state.State{}, j, nil); home["b"] != "n2" {
		t.Errorf("nobody is up: %v", home)
	}
}
