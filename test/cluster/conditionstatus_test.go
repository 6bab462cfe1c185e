package cluster

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/health"
)

// awaitFirstProblem waits until the worst problem has a code and a severity.
func (r *rig) awaitFirstProblem(code string, severity api.Severity) {
	r.t.Helper()
	r.await(time.Minute, "the status has "+string(severity)+" "+code, func() bool {
		st := r.status()
		return st.Severity == severity && len(st.Problems) > 0 && st.Problems[0].Code == code
	})
}

func (r *rig) awaitWellOn(nodes ...string) {
	r.t.Helper()
	r.await(time.Minute, "all is well", func() bool {
		return !slices.ContainsFunc(nodes, func(node string) bool {
			v := health.Judge(new(r.machines[node].agent().Status()))
			return !v.AllIsWell()
		})
	})
}

func TestVerdictAndTimelineFollowCondition(t *testing.T) {
	withCondition(t, "processes: [haproxy]", func(r *rig, proxies map[string]*proxy) {
		r.awaitWellOn(r.names...)
		proxies["n1"].stop()
		r.awaitFirstProblem("condition_failed", api.SeverityWarning)
		time.Sleep(5 * time.Second)
		if spans, line := r.timeline("n3", "g1"); !strings.HasSuffix(line, "n1 outage n2") || !strings.Contains(spans[len(spans)-2].Why, "n1") {
			t.Errorf("the move is not an outage with its reason: %+v", spans)
		}
		proxies["n2"].stop()
		r.awaitFirstProblem("condition_unmet", api.SeverityError)
		proxies["n1"].start()
		proxies["n2"].start()
		r.awaitWellOn(r.names...)
	})
}

func TestRequiredConditionThatFailsEverywhereIsCritical(t *testing.T) {
	withCondition(t, "processes: [haproxy], required: true", func(r *rig, proxies map[string]*proxy) {
		proxies["n1"].stop()
		proxies["n2"].stop()
		r.awaitFirstProblem("group_nowhere", api.SeverityError)
		if st := r.status(); !strings.Contains(st.Problems[0].What, "required condition c") || st.Group("g1").Wanted != api.GroupOnline {
			t.Errorf("%+v", st.Problems)
		}
		proxies["n1"].start()
		proxies["n2"].start()
		r.awaitWellOn(r.names...)
	})
}

func TestLossOfWitnessIsOnlyWarning(t *testing.T) {
	inBubble(t, witnessed, func(r *rig) {
		r.awaitWellOn("n1", "n2", "n3")
		if st := r.machines["n3"].agent().Status(); !st.Node("n3").Witness || st.Node("n3").Lease != nil || len(st.Cluster.Warnings) > 0 {
			t.Errorf("the witness sees itself as %+v, with the warnings %q", st.Node("n3"), st.Cluster.Warnings)
		}
		r.machines["n3"].crash()
		r.awaitFirstProblem("witness_down", api.SeverityWarning)
		if st := r.status(); st.Cluster.State != api.ClusterStable {
			t.Errorf("the cluster is %s", st.Cluster.State)
		}
		r.recover(time.Minute)
		r.awaitWellOn("n1", "n2", "n3")
	})
}

func TestTimelineShowsRestartByChangeAsPlanned(t *testing.T) {
	inBubble(t, options{groups: oneGroupOnN1}, func(r *rig) {
		time.Sleep(5 * time.Second)
		r.mustRedefine(newDevice)
		r.timelineEnds("g1", "n1 planned n1", r.names...)
	})
}
