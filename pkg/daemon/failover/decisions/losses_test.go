package decisions

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/daemon/metrics"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

// A fallbackRig has the group db on n2, which prefers n1, and the group web, which is offline.
type fallbackRig struct {
	*Decisions
	c       *membertest.Cluster
	led     *Lead
	answers chan concern.Board // a look ends when it gets one
}

func inFallbackRig(t *testing.T, test func(r *fallbackRig)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		d := membertest.Definition("n1", "n2")
		for _, name := range []string{"db", "web"} {
			d.ResourceGroups = append(d.ResourceGroups, cluster.ResourceGroup{Name: name, Nodes: []string{"n1", "n2"},
				Startup: cluster.OnlineOnFirstAvailable, Fallover: cluster.FalloverToNextPriority, Fallback: cluster.FallbackToHigherPriority})
		}
		r := &fallbackRig{c: membertest.New(t, "n1", "n2"), answers: make(chan concern.Board)}
		r.c.Found(d)
		r.c.Commit(&state.Command{NodeServices: &state.NodeServices{Start: state.StartAuto}})
		r.Decisions = New(r.c.Member("n1"), Needs{Metrics: metrics.New(""),
			LossesOfStop: func(ctx context.Context, groups map[string][]string) concern.Board {
				if !slices.Equal(groups["n1"], []string{"db"}) || !slices.Equal(groups["n2"], []string{"db"}) {
					t.Errorf("asked about %v", groups)
				}
				select {
				case found := <-r.answers:
					return found
				case <-ctx.Done():
					return nil
				case <-t.Context().Done():
					return nil
				}
			}})
		r.led = r.NewLead(r.Term())
		incarnation := r.View().Node("n2").Incarnation
		r.c.Commit(&state.Command{Acquire: &state.Acquire{Group: "db", Node: "n2", Incarnation: incarnation, Reason: "test"}})
		r.c.Commit(&state.Command{Report: &state.Report{Group: "db", Node: "n2", Incarnation: incarnation,
			Generation: r.View().Instance("db", "n2").Generation, Outcome: state.OutcomeOnline}})
		test(r)
	})
}

// planFor lets the leader plan for a while, and returns the kinds of commands that it would propose.
func (r *fallbackRig) planFor(d time.Duration) (kinds []string) {
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
		r.c.Loop("n1", func() {
			for _, p := range r.plan(r.led, r.View(), r.Now()) {
				kinds = append(kinds, p.Command.Kind())
			}
		})
	}
	slices.Sort(kinds)
	return slices.Compact(kinds)
}

// Redis's log was turned off just before its home node returned, and the fallback lost the writes since then.
func TestFallbackWaitsForANewLookAtTheData(t *testing.T) {
	inFallbackRig(t, func(r *fallbackRig) {
		expect := func(after string, d time.Duration, want ...string) {
			if got := r.planFor(d); !slices.Equal(got, want) {
				t.Errorf("after %s the leader proposes %v, want %v", after, got, want)
			}
		}
		expect("no answer", time.Minute, "acquire") // web does not wait
		for range 3 {                               // the warning never reaches the log
			r.answers <- concern.Board{{Node: "n2", Code: problem.StartLosesData.Code, Group: "db"}}
			expect("a warning", time.Minute, "acquire")
		}
		r.answers <- concern.Board{{Node: "n1", Code: problem.StandbyDiffers.Code, Group: "db", What: "it differs"}}
		expect("a warning of the home node", time.Minute, "acquire")
		r.answers <- nil
		expect("a look that found nothing", time.Second, "acquire", "release")
	})
}
