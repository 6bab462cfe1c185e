package simulate

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/scheduler"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// What check, explain and the status foretell of a crash is what the planner does when it comes. The world that plays
// the crash is also that of simulate and of the console's "What if".
func TestForecastsComeTrue(t *testing.T) {
	worlds := 3000
	if testing.Short() {
		worlds = 400
	}
	compared, chained := 0, 0
	for seed := range worlds {
		r := rand.New(rand.NewPCG(uint64(seed), 3))
		d := randomCluster(r)
		for range 6 {
			if d.Dependencies = append(d.Dependencies, randomDependency(r, d)); len(d.Validate()) > 0 {
				d.Dependencies = d.Dependencies[:len(d.Dependencies)-1]
			}
		}
		w := newWorld(d, time.Date(2026, 1, 5, 9, 0, 0, 0, time.UTC))
		for _, do := range []string{"online cluster", "wait 1m", randomStep(r, d), randomStep(r, d), "wait 1m"} {
			a, err := (&parser{def: d}).parse(do)
			if err != nil {
				t.Fatal(err)
			}
			w.play(&StepReport{Do: do}, a)
		}
		for i := range d.ResourceGroups {
			g := &d.ResourceGroups[i]
			if on := whereIs(w.s, g.Name, true); len(on) == 1 && !g.Concurrent() && !w.s.Group(g.Name).Suspended && w.s.Node(on[0]).Alive() {
				if wrong := falseForecast(w.s, w.now, g.Name, on[0]); wrong != "" {
					t.Errorf("seed %d: %s\n%s", seed, wrong, describe(d))
				}
				compared++
				if slices.ContainsFunc(d.Dependencies, func(x cluster.Dependency) bool { return x.Child == g.Name }) {
					chained++
				}
			}
		}
	}
	if t.Logf("%d forecasts, %d of them for a child", compared, chained); chained < worlds/20 {
		t.Error("the clusters have hardly any children that run")
	}
}

func falseForecast(st *state.State, now time.Time, group, node string) string {
	crashed, silent := liveWorld(st, now), liveWorld(st, now)
	crashed.play(&StepReport{}, func(w *world) { w.crash(node) })
	silent.lose(node)
	to := strings.Join(whereIs(crashed.s, group, true), "")
	explains, foretells := "it moves to "+to+" ", group+" will start on "+to+" "
	if to == "" {
		explains, foretells = "if "+node+" fails, (it stays offline|no other node takes it over)", group+" will not start"
	}
	gap, warns := scheduler.Gaps(st, now, func(_, _ string) string { return "" })[group]
	explanation := strings.Join(scheduler.Explain(st, group, now).Sentences, "\n")
	forecast := scheduler.Forecast(silent.s, group, now)
	if (warns && gap.Node == node) != (to == "") || !regexp.MustCompile(explains).MatchString(explanation) || !strings.HasPrefix(forecast, foretells) {
		return fmt.Sprintf("after a crash of %s, %s runs on %q\ncheck: %+v\nexplain: %s\nstatus: %s", node, group, to, gap, explanation, forecast)
	}
	return ""
}

// chain has db and web on n1, and between them erp on n2.
func chain(t *testing.T) *world {
	d := &cluster.Definition{Name: "shop", Nodes: []cluster.Node{{Name: "n1"}, {Name: "n2"}, {Name: "n3"}},
		Dependencies: []cluster.Dependency{{Parent: "db", Child: "erp"}, {Parent: "erp", Child: "web"}}}
	for _, g := range []string{"db n1 n2 n3", "erp n2 n3 n1", "web n1 n3 n2"} {
		words := strings.Fields(g)
		d.ResourceGroups = append(d.ResourceGroups, cluster.ResourceGroup{Name: words[0], Nodes: words[1:], Fallback: cluster.NeverFallback})
	}
	d.Defaults()
	w := newWorld(d, time.Date(2026, 1, 5, 9, 0, 0, 0, time.UTC))
	w.play(&StepReport{}, func(w *world) { w.request(state.Command{NodeServices: &state.NodeServices{Start: state.StartAuto}}) })
	if len(whereIs(w.s, "web", true)) == 0 {
		t.Fatal("web does not run")
	}
	return w
}

func TestCrashUnderAChain(t *testing.T) {
	w := chain(t)
	if wrong := falseForecast(w.s, w.now, "web", "n1"); wrong != "" {
		t.Error(wrong)
	}
	effects, err := Effects(w.s, w.now, nil)
	if !slices.ContainsFunc(effects, func(l Loss) bool { return l.Node == "n1" && l.Group == "erp" && l.Restarts }) {
		t.Errorf("the restart of erp is not foreseen: %+v, %v", effects, err)
	}
}

func TestParentMovesOnlyWithAllItsDependants(t *testing.T) {
	w := chain(t)
	move := func(among ...string) *Prospect {
		p, err := Foresee(w.s, w.now, []*state.Command{{MoveGroup: &state.MoveGroup{Group: "db", Node: "n3"}}}, among...)
		if err != nil {
			t.Fatal(err)
		}
		return p
	}
	for _, among := range [][]string{{"db"}, {"db", "erp"}} {
		if why := move(among...).Refused; !strings.Contains(why, "CHILDREN=restart") {
			t.Errorf("among %v: %q", among, why)
		}
	}
	var steps []string
	for _, d := range move(scheduler.WithDependants(w.s, []string{"db"}, w.now)...).Decisions {
		steps = append(steps, d.Op+" "+d.Group+" "+d.Node)
	}
	if got := strings.Join(steps, ", "); got != "release web n1, release erp n2, release db n1, acquire db n3, acquire erp n2, acquire web n1" {
		t.Error(got)
	}
	w.request(state.Command{SuspendGroup: &state.SuspendGroup{Group: "web"}})
	if move(scheduler.WithDependants(w.s, []string{"db"}, w.now)...).Refused == "" {
		t.Error("the parent moves from under a suspended group")
	}
}

func TestWhatIfExpectsAFailedStartToFailAgain(t *testing.T) {
	w := chain(t)
	w.acquireFails[pair{"web", "n3"}] = true
	w.play(&StepReport{}, func(w *world) { w.request(state.Command{MoveGroup: &state.MoveGroup{Group: "web", Node: "n3"}}) })
	effects, err := Effects(w.s, w.now, nil)
	if !slices.ContainsFunc(effects, func(l Loss) bool { return l.Node == "n1" && l.Group == "web" && slices.Equal(l.To, []string{"n2"}) }) {
		t.Errorf("%+v, %v", effects, err)
	}
}
