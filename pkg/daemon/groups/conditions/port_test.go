package conditions

import (
	"context"
	"fmt"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/monitor/portcheck"
)

// Ask takes the exit status of "port" for its state, and says where it was to look.
func (m *machine) Ask(ctx context.Context, q portcheck.Question) portcheck.Result {
	r := portcheck.Result{Sentence: fmt.Sprint(q.Place.Service, q.EveryNode)}
	m.with(func() { r.State = portcheck.State(m.broken["port"]) })
	if r.State == portcheck.Silent {
		<-ctx.Done()
	}
	return r
}

func withPort() *cluster.Definition {
	return definition(cluster.Condition{Name: "open", Port: 80})
}

func TestClosedPortFailsSoonButNotForAReload(t *testing.T) {
	inRig(t, withPort(), func(r *rig) {
		r.start()
		r.set("port", int(portcheck.Closed))
		r.expect(2*s+s/2, "open", "passes")
		r.set("port", 0)
		r.expect(s/2, "open", "passes")
		r.set("port", int(portcheck.Closed))
		r.expect(2*s, "open", "passes")
		r.expect(s, "open", "fails")
	})
}

func TestSilentPortGetsTheTolerance(t *testing.T) {
	inRig(t, withPort(), func(r *rig) {
		r.start()
		r.set("port", int(portcheck.Silent))
		r.expect(2*s+max(state.Tolerance(r.view(), "b"), 3*s), "open", "passes")
		r.expect(5*s, "open", "fails")
	})
}

func TestPortThatCannotBeAskedKeepsItsVerdict(t *testing.T) {
	inRig(t, withPort(), func(r *rig) {
		r.start()
		r.set("port", int(portcheck.Unknown))
		r.expect(60*s, "open", "passes")
	})
}

func TestTrialBringsTheAddressesOfANewGroup(t *testing.T) {
	inRig(t, definition(), func(r *rig) {
		r.start()
		r.set("port", int(portcheck.Closed))
		d := withPort()
		d.ServiceIPs = []cluster.ServiceIP{{Name: "ip", Address: "192.0.2.10"}}
		d.ResourceGroups[0].ServiceIPs = []string{"ip"}
		failing, err := Try(r.t.Context(), r.Member("a"), d, "b", d.Conditions)
		if failing["open"] != "[192.0.2.10] true" || err != nil {
			t.Errorf("%v, %v", failing, err)
		}
	})
}
