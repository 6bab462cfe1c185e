package pacemaker

import (
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/check/simulate"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
	"github.com/holdfast-ha/holdfast/pkg/tools/importer"
)

// A tally counts the comparisons with Pacemaker. A placement is that of one group after one step.
type tally struct {
	agreed, ties, pairs   int
	excused               int // order constraints that the report says were changed
	misplaced, misordered []string
}

func (a *tally) add(b tally) {
	a.agreed, a.ties, a.pairs, a.excused = a.agreed+b.agreed, a.ties+b.ties, a.pairs+b.pairs, a.excused+b.excused
	a.misplaced, a.misordered = append(a.misplaced, b.misplaced...), append(a.misordered, b.misordered...)
}

func (a tally) String() string {
	return fmt.Sprintf("%d placements: %d agreed, %d ties, %d differed; %d ordered pairs: %d differed; %d orders reported as changed",
		a.agreed+a.ties+len(a.misplaced), a.agreed, a.ties, len(a.misplaced), a.pairs, len(a.misordered), a.excused)
}

func needSimulator(t *testing.T) {
	t.Helper()
	if _, err := exec.LookPath("crm_simulate"); err != nil {
		t.Skip("not installed: crm_simulate, of the package pacemaker-cli-utils")
	}
}

// A judge compares an imported cluster with its CIB.
type judge struct {
	tally
	t       *testing.T
	sim     *simulator
	doc     *config.Scenario
	steps   map[string]cluster.Step // by primitive
	groupOf map[string]string
}

// compare judges the start of the cluster, and the loss and return of each node. spoil may plant an error.
func compare(t *testing.T, cib []byte, r *importer.Result, spoil func(*cluster.Definition)) tally {
	doc, err := config.DecodeScenario("imported", []byte(r.File))
	if err != nil {
		t.Fatal(err)
	}
	doc.AssumeMajority = true
	if spoil != nil {
		spoil(doc.Cluster)
	}
	j := &judge{t: t, doc: doc, steps: map[string]cluster.Step{}, groupOf: map[string]string{}}
	holder := map[cluster.Step]string{}
	for i := range doc.Cluster.ResourceGroups {
		g := &doc.Cluster.ResourceGroups[i]
		for _, step := range slices.Concat(doc.Cluster.Stages(g)...) {
			holder[step] = g.Name
		}
	}
	var changedOrders []string
	for _, f := range r.Findings {
		step := cluster.Step{Class: f.Into.Class, Name: f.Into.Name}
		if f.Kind == "primitive" && holder[step] != "" {
			j.steps[f.ID], j.groupOf[f.ID] = step, holder[step]
		}
		if f.Kind == "rsc_order" && f.Outcome == importer.Changed && !strings.Contains(f.Text, "always wait, so") {
			changedOrders = append(changedOrders, f.ID)
		}
	}
	nodes := doc.Cluster.ServingNodes()
	j.sim, j.excused = newSimulator(t, cib, nodes, changedOrders), len(changedOrders)
	var up []string
	for _, node := range nodes {
		up = append(up, "--node-up="+node)
	}
	start := j.step(up, nil, "online cluster")
	j.compareOrder(start)
	for _, node := range nodes {
		j.sim.cib = start.cib
		lost := j.step([]string{"--node-down=" + node}, start.placed, "online cluster", "crash "+node)
		j.step([]string{"--node-up=" + node}, lost.placed, "online cluster", "crash "+node, "join "+node)
	}
	return j.tally
}

// step compares the placement after the last of the steps. If Pacemaker follows Holdfast's choice for one point, it
// was a tie.
func (j *judge) step(args []string, before placement, steps ...string) outcome {
	report, err := simulate.Run(j.doc, steps...)
	if err != nil {
		j.t.Fatal(err)
	}
	ours := map[string][]string{}
	for group, states := range report.Steps[len(steps)-1].Groups {
		for _, node := range slices.Sorted(maps.Keys(states)) {
			if states[node] == "ONLINE" {
				ours[group] = append(ours[group], node)
			}
		}
	}
	primitives := slices.Sorted(maps.Keys(j.groupOf))
	differences := func(o outcome) map[string]string {
		found := map[string]string{}
		for _, id := range primitives {
			if group := j.groupOf[id]; !slices.Equal(ours[group], o.placed[id]) {
				found[group] = fmt.Sprintf("after %s, %s is on %v, but Pacemaker has %s on %v", steps[len(steps)-1], group, ours[group], id, o.placed[id])
			}
		}
		return found
	}
	o := j.sim.try(args, before, nil)
	first := differences(o)
	last := first
	if len(first) > 0 {
		favourite, favoured := map[string]string{}, map[string]string{}
		for _, id := range primitives {
			if group := j.groupOf[id]; favourite[group] == "" || j.sim.promotable[id] != "" {
				favourite[group] = id
			}
		}
		for group, id := range favourite {
			if len(ours[group]) == 1 && !j.doc.Cluster.Group(group).Concurrent() {
				favoured[id] = ours[group][0]
			}
		}
		o = j.sim.try(args, before, favoured)
		last = differences(o)
	}
	for _, g := range j.doc.Cluster.ResourceGroups {
		switch {
		case last[g.Name] != "":
			j.misplaced = append(j.misplaced, last[g.Name])
		case first[g.Name] != "":
			j.ties++
		default:
			j.agreed++
		}
	}
	j.sim.cib = o.cib
	return o
}

// compareOrder checks that each pair of starts that Pacemaker orders is ordered by a rule of the cluster file.
func (j *judge) compareOrder(start outcome) {
	d := j.doc.Cluster
	stage, waits := map[cluster.Step]int{}, map[string][]string{}
	for i := range d.ResourceGroups {
		g := &d.ResourceGroups[i]
		for k, steps := range d.Stages(g) {
			for _, step := range steps {
				stage[step] = k
			}
		}
		for _, name := range g.Conditions {
			waits[g.Name] = append(waits[g.Name], d.Condition(name).Group)
		}
	}
	for _, x := range d.Dependencies {
		waits[x.Child], waits[x.Start] = append(waits[x.Child], x.Parent), append(waits[x.Start], x.After)
	}
	delete(waits, "")
	var waitsFor func(later, earlier string) bool
	waitsFor = func(later, earlier string) bool {
		return slices.ContainsFunc(waits[later], func(g string) bool { return g == earlier || waitsFor(g, earlier) })
	}
	for pair := range j.sim.orderedPairs(start.graphs[0]) {
		earlier, later := j.groupOf[pair[0]], j.groupOf[pair[1]]
		if earlier == "" || later == "" {
			continue
		}
		j.pairs++
		if earlier == later && stage[j.steps[pair[0]]] >= stage[j.steps[pair[1]]] || earlier != later && !waitsFor(later, earlier) {
			j.misordered = append(j.misordered, fmt.Sprintf("Pacemaker starts %s before %s, but Holdfast need not", pair[0], pair[1]))
		}
	}
}

func judgeFile(t *testing.T, path string, spoil func(*cluster.Definition)) (tally, *importer.Result) {
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	r := mustImport(t, string(text))
	if !r.Complete || len(r.Groups) == 0 {
		return tally{}, r
	}
	return compare(t, text, r, spoil), r
}

func TestPlacementAndOrderEqualPacemakers(t *testing.T) {
	needSimulator(t)
	files, _ := filepath.Glob("testdata/*.xml")
	for _, path := range files {
		t.Run(filepath.Base(path), func(t *testing.T) {
			t.Parallel()
			result, r := judgeFile(t, path, nil)
			if !r.Complete || result.agreed == 0 || result.pairs == 0 || len(result.misplaced)+len(result.misordered) > 0 {
				t.Errorf("%v\n%s\n%s%s", result, strings.Join(slices.Concat(result.misplaced, result.misordered), "\n"), refusals(r), r.File)
			}
			t.Log(result)
		})
	}
}

func TestJudgeCatchesPlantedErrors(t *testing.T) {
	needSimulator(t)
	t.Parallel()
	result, _ := judgeFile(t, "testdata/sticky.xml", func(d *cluster.Definition) {
		for i := range d.ResourceGroups {
			g := &d.ResourceGroups[i]
			g.Fallback, g.Serial, g.After = cluster.FallbackToHigherPriority, nil, nil
		}
	})
	if len(result.misplaced) == 0 || len(result.misordered) == 0 {
		t.Errorf("groups that always fall back, and start in the default order, passed: %v", result)
	}
}

// TestOtherCIBs judges the files *.xml in the directory $HOLDFAST_CIBS. Run it with -v to see the totals.
func TestOtherCIBs(t *testing.T) {
	dir := os.Getenv("HOLDFAST_CIBS")
	if dir == "" {
		t.Skip("HOLDFAST_CIBS names no directory")
	}
	needSimulator(t)
	files, _ := filepath.Glob(filepath.Join(dir, "*.xml"))
	var total tally
	complete := 0
	for _, path := range files {
		t.Run(filepath.Base(path), func(t *testing.T) {
			result, r := judgeFile(t, path, nil)
			if total.add(result); r.Complete {
				complete++
			}
			for _, difference := range slices.Concat(result.misplaced, result.misordered) {
				t.Error(difference)
			}
		})
	}
	t.Logf("%d of %d files import; %v", complete, len(files), total)
}
