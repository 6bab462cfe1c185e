package testtool

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/goal"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// clmgr qualify cluster is an acceptance test on the machines that will run the cluster. It inspects first, then
// measures, and only if it finds no problem fails groups and nodes over, while a client measures the outages that users
// would see. It stops on any danger.

// QualifyAction returns the clmgr qualify action.
func QualifyAction() grammar.Action {
	return grammar.Action{Name: "qualify", Doc: "acceptance test of the cluster on its own machines", Operations: []grammar.Operation{
		{Class: "cluster", Usage: "[NAME] [LENGTH=full|short] [FILE=path] ...", Names: grammar.NamesOptional, Run: qualifyCluster,
			Doc: "check and measure watchdogs, fence devices, disks and networks. Then really fail over groups and nodes, while a client measures " +
				"the outage. clmgr first shows what it will do and asks. It stops at the first danger, and moves all groups back in the end. The " +
				"report shows PASSED or FAILED for each point, with advice. It contains no secrets. The exit status is 0 if the cluster passed, " +
				"otherwise 1",
			Attrs: []grammar.Argument{
				{"LENGTH", "full|short", "full: about an hour, and the deadmen reset the other nodes; short: some minutes, without resets (default full)"},
				{"FILE", "path", "also write the report to this file. It must not exist yet"},
				{"CLIENT", "address:port,...", "the addresses that the client connects to, for example the port of an application (default: the " +
					"service addresses of the groups)"},
				{"PLAN", "default|FILE", "the test plan, as for clmgr test cluster (default: made from the definition)"},
				{"MEASURE", "SECONDS", "how long to measure disks and networks (default 1200, with LENGTH=short 30)"},
				{"RESET", "yes|no", "let the deadmen reset the other nodes, one after another. The default is yes with LENGTH=full, unless a fence " +
					"device would leave a node switched off"},
				{"SPARE_DISK", "DISK,...", "AIX: run only the trial that LOST_SERVER=take_disks needs. It shows that no node can write to a disk after losing " +
					"it. Name one unused disk of each array, by its name here or its PVID. The disk's content is lost; no service is interrupted"},
				{"LIMIT", "SECONDS", "how long one failover may take until the cluster is stable (default 180)"},
			}}}}
}

// Lengths of the parts.
const (
	fullMeasure  = 20 * time.Minute
	shortMeasure = 30 * time.Second
	fullFor      = 50 * time.Minute // no new round of failovers starts after this
	FullRounds   = 5
	betweenLooks = 5 * time.Second
)

// A qualification is one run of the acceptance test.
type qualification struct {
	s       *session.Session
	t       *grammar.Target
	full    bool
	resets  bool
	measure time.Duration
	named   []string // addresses that the client connects to
	spare   []string // disks to try instead of all else
	file    *os.File // may be nil
	test    *testRun
	plan    []*plannedTest
	report  *Qualification
}

func qualifyCluster(ctx context.Context, s *session.Session, t *grammar.Target) (err error) {
	prepare := newQualification
	if spare, ok := s.Take("SPARE_DISK"); ok {
		prepare = func(ctx context.Context, s *session.Session, t *grammar.Target) (*qualification, error) {
			return newDiskTrial(ctx, s, t, spare)
		}
	}
	q, err := prepare(ctx, s, t)
	if err != nil {
		return err
	}
	intent, run := q.intent, q.run
	if q.spare != nil {
		intent, run = q.diskIntent, q.tryDisks
	}
	if err := s.Sure(intent(), t.What()); err != nil {
		return err
	}
	if path, ok := s.Take("FILE"); ok {
		if q.file, err = os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL|session.NoFollow, 0o600); err != nil {
			return exit.Fail(exit.Failed, "%s: could not create the file of the report; nothing was done: %w", t.What(), err)
		}
		defer func() {
			if e := q.file.Close(); err == nil && e != nil {
				err = e
			}
		}()
	}
	run(ctx)
	return q.tell()
}

// newQualification reads the arguments and the cluster's state.
func newQualification(ctx context.Context, s *session.Session, t *grammar.Target) (*qualification, error) {
	q := &qualification{s: s, t: t, full: true, measure: fullMeasure}
	if v, ok := s.Take("LENGTH"); ok {
		switch strings.ToLower(v) {
		case "full":
		case "short":
			q.full, q.measure = false, shortMeasure
		default:
			return nil, exit.Fail(exit.Incorrect, "LENGTH=%s: use full or short", v)
		}
	}
	if v, ok := s.Take("MEASURE"); ok {
		n, err := strconv.Atoi(v)
		if err != nil || n < 1 || n > 24*3600 {
			return nil, exit.Fail(exit.Incorrect, "MEASURE=%s: use a number of seconds from 1 to 86400", v)
		}
		q.measure = time.Duration(n) * time.Second
	}
	if v, ok := s.Take("CLIENT"); ok {
		q.named = cluster.SplitList(v)
	}
	plan, planned := s.Take("PLAN")
	limit, _ := s.Take("LIMIT")
	var err error
	if q.test, err = newTest(ctx, s, t, limit); err != nil {
		return nil, err
	}
	st := q.test.before
	if st.Cluster.Stale() {
		return nil, exit.Fail(exit.Failed, "%s: %s; nothing was done", t.What(), goal.Staleness(&st.Cluster))
	}
	q.test.told = nil
	q.resets = q.full && !switchesOff(st)
	if v, ok := s.Take("RESET"); ok {
		if q.resets, err = cluster.ParseBool(v); err != nil {
			return nil, exit.Fail(exit.Incorrect, "RESET=%s: use yes or no", v)
		}
	}
	text := api.DefinitionText{YAML: defaultPlan(q.test.d), File: "default"}
	if planned && !strings.EqualFold(plan, "default") {
		if text, err = s.ReadFile(plan); err != nil {
			return nil, exit.Fail(exit.NotFound, "PLAN=%s is not default, and could not be read as a file: %w", plan, err)
		}
	}
	var faults []api.Fault
	if q.plan, faults = parsePlan(text.YAML, q.test.d); len(faults) > 0 {
		for i := range faults {
			faults[i].File = text.File
		}
		return nil, session.Unusable(faults)
	}
	if q.test.client, err = newOutageClient(q.test.d, st, q.named); err != nil {
		return nil, err
	}
	q.report = &Qualification{Cluster: st.Cluster.Name, Length: "short", Version: s.Env.Version, Nodes: len(st.Nodes), Began: time.Now().UTC()}
	if q.full {
		q.report.Length = "full"
	}
	return q, nil
}

// switchesOff reports whether a fence device would switch off a node that has reset itself: somebody would have to switch it on.
func switchesOff(st *api.Status) bool {
	return slices.ContainsFunc(st.Fences, func(f api.FenceDevice) bool { return !f.Storage })
}

// others are the nodes that can be reset from here.
func (q *qualification) others() []string {
	st := q.test.before
	return slices.DeleteFunc(servingNames(st), func(n string) bool { return n == st.Cluster.LocalNode && !q.s.Client.OverNetwork() })
}

// intent describes the planned steps, for the confirmation prompt.
func (q *qualification) intent() string {
	var b strings.Builder
	took := "some minutes"
	if q.full {
		took = "about an hour"
	}
	fmt.Fprintf(&b, "This acceptance test of the cluster %s takes %s:\n", q.report.Cluster, took)
	fmt.Fprintf(&b, "  1. Check nodes, watchdogs and fence devices, and verify the definition. Nothing is touched.\n")
	fmt.Fprintf(&b, "  2. Measure disks and networks for %s. Nothing is touched.\n", shortTime(q.measure))
	fmt.Fprintf(&b, "  3. If there are no problems so far, run %s. Services are INTERRUPTED FOR SECONDS each time:\n", console.Count(len(q.plan), "failover test"))
	for _, p := range q.plan {
		fmt.Fprintf(&b, "       %s\n", p)
	}
	if q.full {
		fmt.Fprintf(&b, "     These tests are repeated up to %d times.\n", FullRounds)
	}
	if q.resets {
		fmt.Fprintf(&b, "  4. RESET %s by their deadmen, one after another, after their groups have moved away.\n", console.Join(q.others()))
	}
	b.WriteString("The test stops at the first danger. In the end, all groups run where they ran before.")
	return b.String()
}

func shortTime(d time.Duration) string {
	if d < 2*time.Minute {
		return fmt.Sprintf("%.0f s", d.Seconds())
	}
	return fmt.Sprintf("%.0f min", d.Minutes())
}

// run does all parts. Failovers follow only when nothing has failed before them.
func (q *qualification) run(ctx context.Context) {
	began := time.Now()
	defer func() {
		q.report.Seconds = time.Since(began).Seconds()
		q.report.judge()
	}()
	q.s.Began = time.Now() // the prompt may have been open for a long time
	q.stage("checking the cluster")
	q.look(ctx)
	q.stage("measuring disks and networks for " + shortTime(q.measure))
	q.measureAll(ctx)
	if against := q.report.failed(); len(against) > 0 || ctx.Err() != nil {
		why := "interrupted"
		if len(against) > 0 {
			why = "not run, because of the failures above"
		}
		q.report.add(Point{Area: "failover", Result: testNotRun, Saw: why, Advice: "repair the failures, then repeat the test: clmgr qualify cluster"})
		return
	}
	q.stage("running failovers")
	report := &TestReport{Plan: "qualify", OK: true}
	err := q.test.under(ctx, report, func(ctx context.Context) { q.failovers(ctx, began, report) })
	if err != nil {
		q.report.add(Point{Area: "failover", Result: testNotRun, Saw: err.Error()})
		return
	}
	q.report.tested(report)
}

// failovers runs the plan, several times in a long test, and finally resets nodes. It stops at the first failure.
func (q *qualification) failovers(ctx context.Context, began time.Time, report *TestReport) {
	q.test.told = q.s.Env.Stderr
	q.test.client.start(ctx)
	defer q.test.client.end()
	rounds := 1
	if q.full {
		rounds = FullRounds
	}
	for i := range rounds {
		if !report.OK || ctx.Err() != nil || i > 0 && time.Since(began) > fullFor {
			break
		}
		q.test.play(ctx, q.plan, false, report)
	}
	if q.resets && report.OK && ctx.Err() == nil {
		fire := &testKind{name: "DEADMAN_RESET", run: (*testRun).fire}
		var plan []*plannedTest
		for _, n := range q.others() {
			plan = append(plan, &plannedTest{kind: fire, args: []string{n}, comment: "its deadman resets it"})
		}
		q.test.play(ctx, plan, false, report)
	}
	for _, a := range q.test.client.deaf() {
		q.report.add(Point{Area: "client", Object: a, Result: testNotRun, Saw: "it never answered, so its outage is not known",
			Advice: "name a port that answers this machine: clmgr qualify cluster CLIENT=address:port"})
	}
}

// stage reports the test's progress.
func (q *qualification) stage(what string) {
	if q.s.Form != session.FormJSON {
		fmt.Fprintf(q.s.Env.Stderr, "%s  %s\n", time.Now().In(q.s.Env.Location).Format("15:04:05"), what)
	}
}

// tell prints and saves the report, and returns the exit status.
func (q *qualification) tell() error {
	var text strings.Builder
	if q.s.Form == session.FormJSON {
		if err := console.WriteJSON(&text, q.report); err != nil {
			return err
		}
	} else {
		text.WriteString(console.Printable(q.report.text(q.s.Env.Location)))
	}
	if q.file != nil {
		if _, err := q.file.WriteString(text.String()); err != nil {
			return exit.Fail(exit.Failed, "%s: could not write the report: %w", q.t.What(), err)
		}
	}
	if _, err := fmt.Fprint(q.s.Out, text.String()); err != nil {
		return err
	}
	if q.report.Result != testPassed {
		return exit.Silently(exit.Failed)
	}
	return nil
}
