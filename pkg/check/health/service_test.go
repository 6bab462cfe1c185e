package health

import (
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

func TestGroupServesNoBetterThanItsParents(t *testing.T) {
	for _, c := range []struct {
		db, want api.Service
		online   int
	}{
		{api.ServiceServing, api.ServiceServing, 3},
		{api.ServiceUnknown, api.ServiceUnknown, 3},
		{api.ServiceStarting, api.ServiceStarting, 0},
		{api.ServiceRestarting, api.ServiceRestarting, 0},
		{api.ServiceFailed, api.ServiceFailed, 0},
	} {
		st := well()
		st.Groups = append([]api.Group{{Name: "web", Wanted: api.GroupOnline, Instances: []api.Instance{{Node: "node3", State: api.GroupOnline}}}}, st.Groups...)
		st.Dependencies = []api.Dependency{{Kind: api.DependsOnParent, Groups: []string{"app_rg", "web"}},
			{Kind: api.DependsOnParent, Groups: []string{"db_rg", "app_rg"}}}
		st.Group("db_rg").On("node2").Service = c.db
		v := Judge(st)
		critical := Worst(v.About(aGroup, "web")) == api.SeverityError
		if got := Services(st)["web"].Is; got != c.want || Count(st).Online != c.online || critical != c.want.Down() {
			t.Errorf("with a database that is %s, the front is %s: %s; %+v", c.db, got, v.Headline, Count(st))
		}
	}
}

func TestChildThatWaitsForARecoveryIsCritical(t *testing.T) {
	for recovery, want := range map[*api.Recovery]api.Severity{nil: api.SeverityWarning, {Why: "node1 is dead"}: api.SeverityError} {
		st := well()
		st.Groups = append(st.Groups, api.Group{Name: "web", Wanted: api.GroupOnline, Queued: &api.PendingStep{Group: "web", Node: "node3"}})
		st.Dependencies = []api.Dependency{{Kind: api.DependsOnParent, Groups: []string{"db_rg", "web"}}}
		st.Group("db_rg").On("node2").State, st.Group("db_rg").Recovery = api.GroupAcquiring, recovery
		if v := Judge(st); Worst(v.About(aGroup, "web")) != want {
			t.Errorf("with the recovery %v: %+v", recovery, v.About(aGroup, "web"))
		}
	}
}
