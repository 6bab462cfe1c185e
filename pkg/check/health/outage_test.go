package health

import (
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

func TestOutagesClaimOnlyWhatIsKnown(t *testing.T) {
	st := &api.Status{Concerns: []api.Problem{ProblemOf(problem.ServiceUnreachable.About("shut").On("n2"))}}
	add := func(name, wanted string, on api.Instance) {
		on.Node = "n1"
		st.Groups = append(st.Groups, api.Group{Name: name, Wanted: wanted, Instances: []api.Instance{on, {Node: "n2", State: api.GroupOffline}}})
	}
	add("well", api.GroupOnline, api.Instance{State: api.GroupOnline})
	add("unwanted", api.GroupOffline, api.Instance{State: api.GroupOffline})
	add("starting", api.GroupOnline, api.Instance{State: api.GroupAcquiring})
	add("left", api.GroupOnline, api.Instance{State: api.GroupUnmanaged, Observed: api.Unknown})
	add("stuck", api.GroupOnline, api.Instance{State: api.GroupError})
	add("shut", api.GroupOnline, api.Instance{State: api.GroupOnline})
	add("nowhere", api.GroupOnline, api.Instance{State: api.GroupOffline})
	add("suspended", api.GroupOnline, api.Instance{State: api.GroupOnline, Observed: api.GroupOffline})
	const want = "nowhere and suspended do not run; shut does not answer at its address; stuck in ERROR; left may be down"
	if got := strings.Join(Outages(st), "; "); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}
