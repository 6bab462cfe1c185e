package cluster

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

var errDenied = errors.New("not authorised")

// withRouteAgent runs a test of group g1, whose address the platform leads to n1.
func withRouteAgent(t *testing.T, nodes string, test func(r *rig)) {
	t.Helper()
	inBubbleWith(t, options{nodes: 3, groups: []string{"g1 " + nodes}, agents: true}, func(r *rig) {
		r.options.definition = strings.Replace(r.definition(), "network: net1}", "network: net1, routed_by: "+routeAgent+"}", 1)
	}, func(r *rig) {
		r.awaitRoute("n1", 10*time.Second)
		test(r)
	})
}

func (r *rig) awaitRoute(node string, limit time.Duration) {
	r.t.Helper()
	r.await(limit, "clients reach g1 on "+node, func() bool {
		st := r.status()
		route := st.Group("g1").Route
		return r.holder("g1") == node && r.platform.leadsTo("g1_ip") == node && route != nil && *route == api.Route{State: api.RouteSet, Node: node}
	})
}

func (r *rig) awaitKind(node string, kind *problem.Kind, limit time.Duration) *api.Problem {
	r.t.Helper()
	r.await(limit, node+" shows "+kind.Code, func() bool { return r.problem(node, kind.Code) != nil })
	return r.problem(node, kind.Code)
}

func moveG1(to string) api.Request {
	return api.Request{Op: api.OpMove, Groups: []string{"g1"}, Node: to}
}

func TestRouteFollowsAMoveAndACrash(t *testing.T) {
	withRouteAgent(t, "n1 n2", func(r *rig) {
		r.do(moveG1("n2"))
		r.awaitRoute("n2", 5*time.Second)
		r.machines["n2"].crash()
		r.awaitRoute("n1", shortLease+leeway)
	})
}

func TestAbsentAPIStopsNothing(t *testing.T) {
	withRouteAgent(t, "n1 n2", func(r *rig) {
		r.platform.away.Store(true)
		// No periodic check has failed yet, so only the look before the move can know.
		if reply, err := r.try(moveG1("n2")); err != nil || !strings.Contains(reply.Refused, errNoAPI.Error()) {
			t.Errorf("the move: %+v, %v", reply, err)
		}
		r.keepsG1("n1", 10*time.Minute)
		st := r.status()
		if p := r.problem("n2", problem.RouteUnknown.Code); p == nil || p.Severity != api.SeverityWarning || !strings.Contains(st.Cluster.Quorum.Sentence, "may not follow") {
			t.Errorf("problem %+v; %s", p, st.Cluster.Quorum.Sentence)
		}
		r.platform.away.Store(false)
		r.await(time.Minute, "the warning ends", func() bool { return r.problem("n2", problem.RouteUnknown.Code) == nil })
		r.do(moveG1("n2"))
		r.awaitRoute("n2", 5*time.Second)
	})
}

func TestChangedRouteComesBack(t *testing.T) {
	withRouteAgent(t, "n1 n2", func(r *rig) {
		time.Sleep(5 * time.Minute)
		before := r.platform.calls.Load()
		time.Sleep(10 * time.Minute)
		if n := r.platform.calls.Load() - before; n < 9 || n > 10 {
			t.Errorf("%d calls in ten minutes, want one a minute from the holder alone", n)
		}
		r.platform.set("g1_ip", "elsewhere")
		r.awaitRoute("n1", routeCheck+5*time.Second)
	})
}

// The release does not wait for the call, which still acts. Nothing but the new holder's checks can notice that.
func TestLateCallOfTheFormerHolderIsUndone(t *testing.T) {
	withRouteAgent(t, "n1 n2", func(r *rig) {
		r.platform.late.Store(true)
		r.do(moveG1("n2"))
		r.await(3*time.Second, "g1 runs on n2", func() bool { return r.holder("g1") == "n2" })
		r.awaitKind("n1", problem.RouteAwaited, time.Second)
		time.Sleep(time.Second)
		r.platform.late.Store(false)
		r.do(moveG1("n1"))
		r.awaitRoute("n1", 3*time.Second)
		r.await(apiLate, "the late call acts", func() bool { return r.platform.leadsTo("g1_ip") == "n2" })
		r.awaitRoute("n1", apiLate)
	})
}

func TestUnroutedGroupReturnsToWhereTheAddressLeads(t *testing.T) {
	withRouteAgent(t, "n1 n2 n3", func(r *rig) {
		r.do(moveG1("n3"))
		r.awaitRoute("n3", 5*time.Second)
		r.platform.away.Store(true)
		forced := moveG1("n2")
		forced.Force = true
		r.do(forced)
		if p := r.awaitKind("n1", problem.RouteNotSet, 2*apiTimeout); p.Severity != api.SeverityError {
			t.Errorf("%+v", p)
		}
		r.await(routeGivenUp, "g1 is back", func() bool { return r.holder("g1") == "n3" })
		r.keepsG1("n3", 5*time.Minute)
		r.platform.away.Store(false)
		r.awaitRoute("n3", 20*time.Second)
	})
}

func TestUnroutedGroupTriesEachNodeOnce(t *testing.T) {
	withRouteAgent(t, "n1 n2 n3", func(r *rig) {
		r.snag(&snag{node: "n2", op: "route", err: errDenied}, 0)
		repair := r.snag(&snag{node: "n3", op: "route", err: errDenied}, 0)
		r.machines["n1"].crash()
		r.await(time.Minute, "n3 is tried", func() bool { return r.holder("g1") == "n3" })
		r.keepsG1("n3", 5*time.Minute)
		if p := r.problem("n2", problem.RouteNotSet.Code); p == nil || !strings.Contains(p.Why, errDenied.Error()) {
			t.Errorf("%+v", p)
		}
		repair()
		r.awaitRoute("n3", 15*time.Second)
	})
}

// Clients may reach the group already, so a mistake in a new ROUTED_BY must not move it.
func TestNewAgentThatFailsMovesNothing(t *testing.T) {
	inBubble(t, options{nodes: 3, groups: []string{"g1 n1 n2"}, agents: true}, func(r *rig) {
		r.snag(&snag{op: "route", err: errDenied}, 0)
		_, err := r.edit(func(d *cluster.Definition) { d.ServiceIPs[0].RoutedBy = routeAgent })
		must(t, err)
		r.keepsG1("n1", 3*time.Minute)
		r.awaitKind("n2", problem.RouteNotSet, time.Second)
	})
}

func TestAgentRestsForASuspendedGroup(t *testing.T) {
	withRouteAgent(t, "n1 n2", func(r *rig) {
		r.do(api.Request{Op: api.OpSuspend, Groups: []string{"g1"}})
		time.Sleep(time.Second)
		before := r.platform.calls.Load()
		r.platform.set("g1_ip", "elsewhere")
		time.Sleep(5 * time.Minute)
		if n := r.platform.calls.Load() - before; n != 0 {
			t.Errorf("%d calls", n)
		}
		r.do(api.Request{Op: api.OpResume, Groups: []string{"g1"}})
		r.awaitRoute("n1", 10*time.Second)
	})
}

// A node without a lease cannot know that the group is still its own.
func TestNodeWithoutLeaseTakesNoRoute(t *testing.T) {
	withRouteAgent(t, "n1 n2", func(r *rig) {
		gate := make(chan struct{})
		r.snag(&snag{node: "n1", op: "route", gate: gate}, 1)
		time.Sleep(routeCheck) // a check is under way
		r.lan.Isolate("n1")
		time.Sleep(100 * time.Millisecond)
		r.platform.set("g1_ip", "n2")
		close(gate)
		for end := time.Now().Add(time.Minute); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
			if r.platform.leadsTo("g1_ip") == "n1" {
				r.fatal("n1 has taken the route")
			}
		}
	})
}

func TestRestartedDaemonKnowsThatTheRouteWasSet(t *testing.T) {
	withRouteAgent(t, "n1 n2", func(r *rig) {
		r.platform.away.Store(true)
		r.awaitKind("n2", problem.RouteUnknown, routeCheck+2*apiTimeout)
		r.machines["n1"].kill9()
		r.machines["n1"].startAgent()
		for range 100 {
			if time.Sleep(100 * time.Millisecond); r.problem("n2", problem.RouteUnknown.Code) == nil {
				r.fatal("the restart has ended the warning")
			}
		}
		r.keepsG1("n1", 2*time.Minute)
		if r.problem("n2", problem.RouteUnknown.Code) == nil || r.problem("n2", problem.RouteNotSet.Code) != nil {
			t.Errorf("%+v", r.verdictOf("n2").Problems)
		}
	})
}

func TestStartThatChangesNothingIsAFailure(t *testing.T) {
	withRouteAgent(t, "n1 n2", func(r *rig) {
		r.platform.lies.Store(true)
		r.do(moveG1("n2"))
		r.awaitKind("n1", problem.RouteNotSet, 3*time.Second)
		r.awaitRoute("n1", routeGivenUp)
	})
}

// The last periodic check has succeeded, so only the look before the fallback can know.
func TestFallbackWaitsForTheAPI(t *testing.T) {
	withRouteAgent(t, "n1 n2", func(r *rig) {
		_, err := r.edit(func(d *cluster.Definition) { d.ResourceGroups[0].Fallback = cluster.FallbackToHigherPriority })
		must(t, err)
		r.do(api.Request{Op: api.OpStop, Nodes: []string{"n1"}, Manage: api.ManageMove})
		r.awaitRoute("n2", 10*time.Second)
		time.Sleep(70 * time.Second)
		answer := r.snag(&snag{op: "route", delay: time.Minute, err: errNoAPI}, 0)
		r.do(api.Request{Op: api.OpStart, Nodes: []string{"n1"}})
		r.keepsG1("n2", 5*time.Minute)
		answer()
		r.awaitRoute("n1", 3*time.Minute)
	})
}

func TestNewAddressThatIsNeverRoutedIsCritical(t *testing.T) {
	withRouteAgent(t, "n1 n2", func(r *rig) {
		r.ledger.edited = true
		r.snag(&snag{op: "route", resource: "second", err: errDenied}, 0)
		_, err := r.edit(func(d *cluster.Definition) {
			d.ServiceIPs = append(d.ServiceIPs, cluster.ServiceIP{Name: "second", Address: "10.1.0.200", Network: "net1", RoutedBy: routeAgent})
			d.ResourceGroups[0].ServiceIPs = append(d.ResourceGroups[0].ServiceIPs, "second")
		})
		must(t, err)
		r.awaitKind("n2", problem.RouteNotSet, 5*time.Second)
		r.keepsG1("n1", 2*time.Minute)
	})
}

func TestOtherParametersCountOnlyAfterAStart(t *testing.T) {
	for _, restart := range []bool{false, true} {
		withRouteAgent(t, "n1 n2", func(r *rig) {
			r.platform.blind.Store(true)
			r.platform.away.Store(true)
			r.platform.set("g1_ip", "")
			_, err := r.edit(func(d *cluster.Definition) { d.ServiceIPs[0].Params = map[string]string{"table": "other"} })
			must(t, err)
			r.awaitKind("n2", problem.RouteNotSet, time.Minute)
			if restart {
				r.machines["n1"].kill9()
				r.machines["n1"].startAgent()
			}
			r.keepsG1("n1", time.Minute)
			if r.problem("n2", problem.RouteNotSet.Code) == nil {
				r.fatal("a monitor's word has ended the alarm")
			}
			r.platform.away.Store(false)
			r.awaitRoute("n1", time.Minute)
		})
	}
}
