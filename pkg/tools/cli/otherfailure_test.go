package cli

import (
	"sync"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

func TestChangeIsNotBlamedForAStartThatWasUnderWay(t *testing.T) {
	l := newLab(t)
	l.backend.Change(func(st *api.Status) {
		st.Cluster.State = api.ClusterUnstable
		setInstance(st, "rg2", "node2", api.GroupAcquiring, "another attempt")
	})
	var fails sync.WaitGroup
	var once sync.Once
	defer fails.Wait()
	l.backend.OnWait = func(uint64) {
		once.Do(func() {
			fails.Go(func() {
				l.backend.Change(func(st *api.Status) {
					st.Cluster.State = api.ClusterError
					setInstance(st, "rg2", "node2", api.GroupError, "it did not start")
				})
			})
		})
	}
	if got := l.run("add", "resource_group", "other", "NODES=node1"); got.status != 0 {
		t.Errorf("status %d, %q", got.status, got.errors)
	}
}
