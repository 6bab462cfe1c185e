package cluster

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

func (r *rig) takeovers(node string) []api.Takeover {
	r.t.Helper()
	line, err := ask(r.t.Context(), r.machines[node].agent(), api.CallTimeline, operator, api.Nothing{})
	must(r.t, err)
	return line.Takeovers
}

// timedCrash crashes a node at some point between two heartbeats, and returns the record of its takeover.
func (r *rig) timedCrash(victim string) (t api.Takeover, sum time.Duration) {
	r.t.Helper()
	_ = sleep.For(r.t.Context(), 5*time.Second+time.Duration(r.random(1000))*time.Millisecond)
	survivor, crashed := r.others(victim)[0], time.Now()
	r.machines[victim].crash()
	r.await(time.Minute, "the others serve everything", r.settledBut(victim))
	outage := time.Since(crashed)
	r.await(time.Second, "the takeover is recorded", func() bool {
		list := r.takeovers(survivor)
		if len(list) > 0 {
			t = list[len(list)-1]
		}
		return t.Node == victim && crashed.Sub(t.At).Abs() < time.Second && len(t.Waiting) == 0
	})
	for _, p := range t.Phases {
		if sum += time.Duration(p.Seconds * float64(time.Second)); p.Seconds < 0 {
			r.t.Errorf("a phase ends before it begins: %+v", t)
		}
	}
	if end := t.At.Add(sum).Sub(crashed); (end - outage).Abs() > 100*time.Millisecond {
		r.t.Errorf("the outage took %v, but the phases end after %v: %+v", outage, end, t)
	}
	return t, sum
}

func (r *rig) bootAgain(node string) {
	r.t.Helper()
	_ = sleep.For(r.t.Context(), bootTime)
	r.machines[node].boot()
	r.recover(time.Minute)
	r.await(30*time.Second, "all vote", r.allVote)
}

func TestPhasesOfATakeoverAreKeptOnAllNodes(t *testing.T) {
	inBubble(t, options{}, func(r *rig) {
		r.machines[r.victim(false)].standStill(2 * time.Second)
		r.recover(time.Minute)
		if list := r.takeovers("n1"); len(list) > 0 {
			t.Errorf("a pause counts as a takeover: %+v", list)
		}
		for _, leads := range []bool{true, false} {
			victim := r.victim(true)
			if !leads { // one that has groups
				victim = slices.DeleteFunc([]string{r.holder("g3"), r.holder("g2"), r.holder("g1")}, func(n string) bool { return n == victim })[0]
			}
			got, _ := r.timedCrash(victim)
			if elected := got.Phases[1].Seconds > 0; elected != leads || got.Proof != "time" || len(got.Groups) == 0 || len(got.Left) > 0 {
				t.Errorf("the lost node led: %v, and the record is %+v", leads, got)
			}
			r.bootAgain(victim)
		}
		for _, node := range r.names {
			r.await(5*time.Second, node+" knows both takeovers", func() bool { return len(r.takeovers(node)) == 2 })
		}
	})
}

// The times are those of the simulated clock, so they follow from the rules and not from this machine.
func TestTwoNodesTakeOverAsSoonAsThree(t *testing.T) {
	const rounds = 5
	median := func(o options, victim func(*rig) string) time.Duration {
		var took []time.Duration
		inBubble(t, o, func(r *rig) {
			for range rounds {
				v := victim(r)
				got, sum := r.timedCrash(v)
				t.Logf("%d nodes: %v %v", len(r.names), sum, got.Phases)
				took = append(took, sum)
				r.bootAgain(v)
			}
		})
		slices.Sort(took)
		return took[rounds/2]
	}
	three := median(options{fence: true}, func(r *rig) string { return r.victim(true) })
	for _, c := range []struct{ hosts, leads bool }{{true, true}, {true, false}, {false, true}} {
		two := median(options{nodes: 2, fence: true}, func(r *rig) string { return r.arrange(c.hosts, c.leads) })
		if what := fmt.Sprintf("%+v: %v, against %v with three nodes", c, two, three); two > three*5/4 {
			t.Error(what)
		}
	}
}

func TestTakeoverFromANodeThatBootsAtOnceIsTimed(t *testing.T) {
	for _, o := range []options{{}, {fence: true}, {nodes: 2}} {
		inBubble(t, o, func(r *rig) {
			for round := range 2 {
				_ = sleep.For(r.t.Context(), 5*time.Second)
				victim := r.holder("g1")
				r.machines[victim].crash()
				_ = sleep.For(r.t.Context(), 3*time.Second)
				r.machines[victim].boot()
				r.recover(time.Minute)
				r.await(10*time.Second, fmt.Sprintf("%+v: the crash of %s is recorded", o, victim), func() bool {
					list := r.takeovers(r.others(victim)[0])
					return len(list) == round+1 && slices.Contains(list[round].Groups, "g1")
				})
			}
		})
	}
}

func TestTakeoverNamesARecentSilenceOfItsNode(t *testing.T) {
	for _, calm := range []time.Duration{0, time.Minute} {
		inBubble(t, options{}, func(r *rig) {
			victim := r.holder("g1")
			r.machines[victim].standStill(3 * time.Second)
			r.recover(time.Minute)
			_ = sleep.For(r.t.Context(), calm)
			if got, _ := r.timedCrash(victim); (got.UnsteadySeconds > 0) != (calm == 0) {
				t.Errorf("after a calm of %v: %+v", calm, got)
			}
		})
	}
}

func TestNewLeaderKnowsWhenANodeWasMissed(t *testing.T) {
	inBubble(t, options{nodes: 5}, func(r *rig) {
		leader := r.victim(true)
		victim := slices.DeleteFunc([]string{r.holder("g3"), r.holder("g2"), r.holder("g1")}, func(n string) bool { return n == leader })[0]
		r.machines[victim].crash()
		_ = sleep.For(r.t.Context(), 4*time.Second)
		r.machines[leader].standStill(2 * time.Second)
		r.await(time.Minute, "the takeover is recorded", func() bool { return len(r.takeovers(leader)) > 0 })
		if got := r.takeovers(leader)[0]; got.Leader == leader || got.Phases[0].Seconds > 3 {
			t.Errorf("%s led at first, and the record is %+v", leader, got)
		}
	})
}
