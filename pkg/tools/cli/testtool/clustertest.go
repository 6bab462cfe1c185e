package testtool

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/client"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/goal"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/lock"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
	"github.com/holdfast-ha/holdfast/pkg/util/interrupt"
)

// clmgr test cluster PLAN=... runs the plan's tests for real, one after another. It restarts everything that it stops;
// if it is killed, the nodes do so (api.TestGuard).

const (
	// testLock prevents concurrent tests.
	testLock = "holdfast.test"
	// defaultTestLimit is how long one test may take until the cluster is stable again.
	defaultTestLimit = 180 * time.Second
	// guardMargin is how much longer than a test the nodes wait until they undo it.
	guardMargin = 60 * time.Second
)

// A TestReport is the result of a plan.
type TestReport struct {
	Cluster string       `json:"cluster"`
	Plan    string       `json:"plan"`
	Began   time.Time    `json:"began"`
	Seconds float64      `json:"seconds"`
	OK      bool         `json:"ok"` // all tests passed, and everything is where it was
	Tests   []TestResult `json:"tests"`
	// Restored means that every node and group is as it was before. Differs lists the exceptions.
	Restored bool     `json:"restored"`
	Differs  []string `json:"differs,omitempty"`
}

// A TestResult is the result of one test.
type TestResult struct {
	Number  int     `json:"number"`
	Test    string  `json:"test"` // as in the plan
	Comment string  `json:"comment,omitempty"`
	Result  string  `json:"result"` // PASSED, FAILED, NOT RUN
	Seconds float64 `json:"seconds"`
	Detail  string  `json:"detail,omitempty"`
	// Outages are the interruptions that a client saw during the test (clmgr qualify), longest first.
	Outages []Outage `json:"outages,omitempty"`
}

// The results of a test.
const (
	testPassed = "PASSED"
	testFailed = "FAILED"
	testNotRun = "NOT RUN"
)

// A testStep runs one test and returns the text to report if it passes. The cluster is checked afterwards.
type testStep func(*testRun, context.Context, []string) (string, error)

var testKinds = []testKind{
	{"NODE_UP", []string{"node|ALL"}, (*testRun).nodeUp},
	{"NODE_DOWN_GRACEFUL", []string{"node"}, (*testRun).nodeGraceful},
	{"NODE_DOWN_TAKEOVER", []string{"node"}, (*testRun).nodeTakeover},
	{"NODE_DOWN_FORCED", []string{"node"}, (*testRun).nodeForced},
	{"NODE_CRASH", []string{"node"}, (*testRun).nodeCrash},
	{"CLSTRMGR_KILL", []string{"node"}, (*testRun).killDaemon},
	{"RG_MOVE", []string{"group", "node|ANY|RESTORE"}, (*testRun).moveGroup},
	{"RG_OFFLINE", []string{"group", "node|ANY|ALL"}, (*testRun).stopGroup},
	{"RG_ONLINE", []string{"group", "node|ANY|RESTORE"}, (*testRun).startGroup},
	{"SERVER_DOWN", []string{"node|ANY", "application", "command"}, (*testRun).killApplication},
	{"NETWORK_DOWN_LOCAL", []string{"node", "network"}, (*testRun).networkDown},
	{"NETWORK_UP_LOCAL", []string{"node", "network"}, (*testRun).networkUp},
	{"WAIT", []string{"seconds"}, (*testRun).wait},
}

// A testRun is a test of the cluster under way.
type testRun struct {
	s      *session.Session
	d      *cluster.Definition
	id     string
	limit  time.Duration
	before *api.Status
	log    io.WriteCloser

	wanted map[string]bool   // groups that should be online
	forced map[string]bool   // nodes whose groups keep running as UNMANAGED
	twice  string            // a group seen on two nodes at once in this test, which fails it for good
	down   map[string]string // networks that were taken away: "node network" -> node

	client *outageClient // nil if outages are not measured
	told   io.Writer     // gets a line after each test; may be nil
}

// ClusterTestAttrs are the arguments of clmgr test cluster.
var ClusterTestAttrs = []grammar.Argument{
	{"PLAN", "default|FILE", "run the tests of this plan, one after another (docs/tasks/drill.md). default: a plan made from the definition, without node crashes"},
	{"LIMIT", "SECONDS", "with PLAN: how many seconds one test may take until the cluster is stable (default 180)"},
	{"CONTINUE", "yes|no", "with PLAN: after a failed test, restore the groups and continue with the next test (default no)"},
	grammar.TimeoutAttr,
}

// TestCluster tests what happens when nodes die: in a simulation, or with PLAN= for real.
func TestCluster(ctx context.Context, s *session.Session, t *grammar.Target) error {
	name, really := s.Take("PLAN")
	limit, limited := s.Take("LIMIT")
	more, goOn := s.Take("CONTINUE")
	if !really {
		if limited || goOn {
			return exit.Fail(exit.Incorrect, "%s: LIMIT and CONTINUE need PLAN", t.What())
		}
		return drill(ctx, s, t)
	}
	goOn = false
	if more != "" {
		b, err := cluster.ParseBool(more)
		if err != nil {
			return exit.Fail(exit.Incorrect, "CONTINUE=%s: use yes or no", more)
		}
		goOn = b
	}
	r, err := newTest(ctx, s, t, limit)
	if err != nil {
		return err
	}
	text := api.DefinitionText{YAML: defaultPlan(r.d), File: "default"}
	if !strings.EqualFold(name, "default") {
		if name == "" {
			return exit.Fail(exit.Missing, "PLAN= is empty; use default or a file")
		}
		if text, err = s.ReadFile(name); err != nil {
			return exit.Fail(exit.NotFound, "PLAN=%s is not default, and could not be read as a file: %w", name, err)
		}
	}
	plan, faults := parsePlan(text.YAML, r.d)
	if len(faults) > 0 {
		for i := range faults {
			faults[i].File = text.File
		}
		return session.Unusable(faults)
	}
	if err := r.fit(ctx, t.What()); err != nil {
		return err
	}
	var lines []string
	for _, p := range plan {
		lines = append(lines, "  "+p.String())
	}
	if err := s.Sure(fmt.Sprintf("These tests stop and move groups of the cluster %s. Each time, their services are interrupted for a moment:\n%s", r.before.Cluster.Name,
		strings.Join(lines, "\n")), t.What()); err != nil {
		return err
	}
	report := &TestReport{Plan: text.File, OK: true}
	err = r.under(ctx, report, func(ctx context.Context) { r.play(ctx, plan, goOn, report) })
	if err != nil {
		return err
	}
	return tested(s, report)
}

// newTest records the state of the cluster before a test.
func newTest(ctx context.Context, s *session.Session, t *grammar.Target, limit string) (*testRun, error) {
	r := &testRun{s: s, id: client.NewID()[:12], limit: defaultTestLimit, wanted: map[string]bool{}, forced: map[string]bool{}, down: map[string]string{}}
	if limit == "" && s.Timeout != nil {
		limit = strconv.Itoa(int(s.Timeout.Seconds()))
	}
	if limit != "" {
		n, err := strconv.Atoi(limit)
		if longest := api.MaxTestSeconds - int(guardMargin/time.Second); err != nil || n < 1 || n > longest {
			return nil, exit.Fail(exit.Incorrect, "LIMIT (or TIMEOUT) is %s; use a number of seconds from 1 to %d", limit, longest)
		}
		r.limit = time.Duration(n) * time.Second
	}
	st, err := s.Look(ctx, nil, nil)
	if err != nil {
		return nil, err
	}
	if err := t.ClusterName(st); err != nil {
		return nil, err
	}
	r.before = st
	if r.d, _, err = s.Definition(ctx); err != nil {
		return nil, err
	}
	r.wantAsBefore()
	if s.Form != session.FormJSON {
		r.told = s.Out
	}
	return r, nil
}

// wantAsBefore expects the groups to be online that were online before the test.
func (r *testRun) wantAsBefore() {
	for i := range r.before.Groups {
		g := &r.before.Groups[i]
		r.wanted[g.Name] = len(g.OnlineOn()) > 0
	}
}

// fit reports every reason why the cluster cannot be tested.
func (r *testRun) fit(ctx context.Context, what string) error {
	against := unfitForTests(r.before)
	if len(against) == 0 {
		p := r.s.Progress()
		p.Show(what + ": verifying the nodes")
		found, err := r.s.Client.Verify(ctx, api.VerifyRequest{Active: true})
		p.End()
		if err != nil {
			return exit.Fail(exit.StatusOf(err), "%s: could not verify the nodes: %w", what, err)
		}
		if found.Failed() {
			against = append(against, console.Count(found.Count(api.SeverityError), "error")+" in the verification; see clmgr verify cluster")
		}
	}
	if len(against) > 0 {
		return exit.Fail(exit.Failed, "%s: the cluster cannot be tested now; nothing was done:\n  %s", what, strings.Join(against, "\n  "))
	}
	return nil
}

// unfitForTests lists the conditions that keep a test from starting.
func unfitForTests(st *api.Status) []string {
	var out []string
	if st.Cluster.Stale() {
		return []string{goal.Staleness(&st.Cluster)}
	}
	if len(st.ServingNodes()) < 2 {
		out = append(out, "the cluster has only one node, so groups cannot move")
	}
	if st.Cluster.State != api.ClusterStable {
		out = append(out, "the cluster is "+st.Cluster.State+", but must be "+api.ClusterStable)
	}
	for i := range st.Nodes {
		if n := &st.Nodes[i]; n.State != api.NodeNormal {
			out = append(out, goal.NodeIs(st, n.Name)+", but must be "+api.NodeNormal)
		}
	}
	if q := st.Cluster.Quorum; q.Alive-1 < q.Needed {
		out = append(out, q.Sentence)
	}
	for i := range st.Groups {
		g := &st.Groups[i]
		if g.Suspended {
			out = append(out, g.Name+" is suspended")
		}
		for k := range g.Instances {
			if x := g.Instances[k].State; x != api.GroupOnline && x != api.GroupOffline {
				out = append(out, goal.GroupIs(st, g.Name, g.Instances[k].Node))
			}
		}
	}
	return append(out, standbysBehind(st)...)
}

// under runs do while no other test can run, and always restores the cluster afterwards.
func (r *testRun) under(ctx context.Context, report *TestReport, do func(context.Context)) error {
	defer interrupt.Protect()()
	lost := make(chan string, 1)
	h := &lock.Hold{Run: &lock.Run{Name: testLock, Try: true, Busy: exit.Failed}, Client: r.s.Client, Env: r.s.Env, Lost: lost,
		Say: func(format string, a ...any) { r.s.Warn(format, a...) }}
	began := time.Now()
	open, err := r.s.Client.OpenLocks(ctx, api.LockOpen{TTLSeconds: 60})
	if err != nil {
		return exit.Fail(exit.StatusOf(err), "nothing was done, because clmgr could not check whether another test is running: %w", err)
	}
	h.Session, h.TTL = open.Session, time.Duration(open.TTLSeconds*float64(time.Second))
	defer h.Close()
	kept, stop := context.WithCancel(context.WithoutCancel(ctx))
	defer stop()
	go h.Keep(kept, began)
	if _, ok := h.Take(ctx); !ok {
		return exit.Fail(exit.Failed, "another test of the cluster is running (see clmgr query lock %s); nothing was done", testLock)
	}
	report.Cluster, report.Began = r.before.Cluster.Name, time.Now().UTC()
	r.openLog()
	defer func() { _ = r.log.Close() }()
	r.note("| Cluster Test Tool: cluster %s, plan %s, by %s", report.Cluster, report.Plan, session.UserName())
	tests, end := context.WithCancel(ctx)
	defer end()
	go func() {
		select {
		case why := <-lost:
			r.s.Warn("the test stops, because its lock was lost: %s", why)
			end()
		case <-kept.Done():
		}
	}()
	do(tests)
	report.Differs = r.restore(context.WithoutCancel(ctx))
	report.Restored = len(report.Differs) == 0
	report.OK = report.OK && report.Restored
	report.Seconds = time.Since(began).Seconds()
	return nil
}

// play runs the tests of a plan.
func (r *testRun) play(ctx context.Context, plan []*plannedTest, goOn bool, report *TestReport) {
	stopped := false
	for _, p := range plan {
		res := TestResult{Number: len(report.Tests) + 1, Test: p.String(), Comment: p.comment, Result: testNotRun}
		if !stopped && ctx.Err() == nil {
			r.note("| Test %d: %s", res.Number, res.Test)
			began := time.Now()
			sentence, err := r.one(ctx, p)
			res.Seconds, res.Result, res.Detail = time.Since(began).Seconds(), testPassed, sentence
			if err != nil {
				res.Result, res.Detail = testFailed, err.Error()
				if ctx.Err() != nil {
					res.Detail = "interrupted"
				}
				if stopped = !goOn; goOn && ctx.Err() == nil {
					r.restore(ctx)
				}
			}
			if r.client != nil {
				res.Outages = r.client.outages(began)
			}
			r.note("%s", res.Detail)
			r.note("Test %d Complete - %s: %s", res.Number, p.kind.name, p.comment)
			r.note("Test Completion Status: %s", res.Result)
		}
		report.OK = report.OK && res.Result == testPassed
		report.Tests = append(report.Tests, res)
		if r.told != nil {
			fmt.Fprintln(r.told, console.Printable(res.String()))
		}
	}
}

func (t *TestResult) String() string {
	if t.Result == testNotRun {
		return fmt.Sprintf("Test %d %s: %s", t.Number, t.Test, t.Result)
	}
	text := fmt.Sprintf("Test %d %s: %s after %.1f s: %s", t.Number, t.Test, t.Result, t.Seconds, t.Detail)
	if len(t.Outages) > 0 {
		text += fmt.Sprintf("; longest outage %.1f s (%s)", t.Outages[0].Seconds, t.Outages[0].Address)
	}
	return text
}

// one runs one test and checks the cluster afterwards.
func (r *testRun) one(ctx context.Context, p *plannedTest) (string, error) {
	if err := r.guard(ctx, r.limit+guardMargin); err != nil {
		return "", err
	}
	r.s.Began, r.twice = time.Now(), ""
	ctx, cancel := context.WithTimeout(ctx, r.limit)
	defer cancel()
	sentence, err := p.kind.run(r, ctx, p.args)
	if err != nil {
		return "", err
	}
	st, err := r.settle(ctx, p.String())
	if err == nil {
		st, err = r.catchUp(ctx, p.String(), st)
	}
	if err != nil {
		return "", err
	}
	if r.twice != "" {
		return "", exit.Fail(exit.Failed, "%s", r.twice)
	}
	for i := range st.Groups {
		if g := &st.Groups[i]; len(g.OnlineOn()) > 0 {
			r.wanted[g.Name] = true
		}
	}
	if sentence != "" {
		sentence += "; "
	}
	return sentence + goal.WhereGroupsAre(&st), nil
}

// settle waits until the cluster is stable, with each group online that should be.
func (r *testRun) settle(ctx context.Context, what string) (api.Status, error) {
	return r.await(ctx, what, api.Reply{}, goal.Goal{Calm: true, Missing: func(st *api.Status) []string { return append(goal.Unsettled(st), r.wrong(st)...) }})
}

// wrong lists the groups that are not in their expected state.
func (r *testRun) wrong(st *api.Status) []string {
	var out []string
	for i := range st.Groups {
		if g := &st.Groups[i]; r.wanted[g.Name] && len(r.runsOn(g)) == 0 {
			out = append(out, goal.GroupIs(st, g.Name, "")+", but should be ONLINE")
		}
	}
	return out
}

// runsOn lists the nodes that have the group. UNMANAGED counts if the test caused it.
func (r *testRun) runsOn(g *api.Group) []string {
	var on []string
	for k := range g.Instances {
		if x := &g.Instances[k]; x.State == api.GroupOnline || x.State == api.GroupUnmanaged && r.forced[x.Node] {
			on = append(on, x.Node)
		}
	}
	return on
}

// await waits for a goal within the limit of one test.
func (r *testRun) await(ctx context.Context, what string, reply api.Reply, g goal.Goal) (api.Status, error) {
	was, wait := r.s.Timeout, r.limit
	r.s.Timeout = &wait
	defer func() { r.s.Timeout = was }()
	missing := g.Missing
	g.Missing = func(st *api.Status) []string {
		for i := range st.Groups {
			x := &st.Groups[i]
			if on, d := r.runsOn(x), r.d.Group(x.Name); len(on) > 1 && (d == nil || !d.Concurrent()) {
				r.twice = x.Name + " was on " + console.Join(on) + " AT THE SAME TIME"
			}
		}
		return missing(st)
	}
	return r.s.Await(ctx, what, reply, g)
}

// do asks the cluster for something and waits for it.
func (r *testRun) do(ctx context.Context, what string, q api.Request, g goal.Goal) (string, error) {
	q.ID, q.Reason = r.id+client.NewID()[len(r.id):], "cluster test" // so that the guard knows it from an operator's
	reply, err := session.Send(ctx, r.s, what, func(ctx context.Context) (api.Reply, error) { return r.s.Client.Do(ctx, q) })
	if err != nil {
		return "", err
	}
	if reply.Refused != "" {
		return "", exit.Refused(what, reply.Refused)
	}
	st, err := r.await(ctx, what, reply, g)
	if err != nil {
		return "", err
	}
	if g.Done == nil {
		return "", nil
	}
	return g.Done(&st), nil
}

// ask sends a test action to nodes.
func (r *testRun) ask(ctx context.Context, nodes []string, t *api.NodeTest) (api.RemoteOperation, error) {
	what := strings.TrimSpace("test " + string(t.Action) + " " + t.Object)
	op, err := r.s.Remote(ctx, what, api.RemoteRequest{Nodes: nodes, Test: t})
	if err != nil {
		return op, err
	}
	for i := range op.Nodes {
		if x := &op.Nodes[i]; x.State != api.RemoteDone {
			return op, exit.Fail(exit.Failed, "%s: %s: %s: %s", what, x.Node, x.State, x.Detail)
		}
	}
	return op, nil
}

// guard tells the running nodes what to start unless the guard is cancelled in time; 0 cancels it. One node with the
// guard is enough, and a node that is down cannot have it.
func (r *testRun) guard(ctx context.Context, after time.Duration) error {
	t := &api.NodeTest{Action: api.TestGuard, Guard: r.id, Seconds: int(after / time.Second)}
	if after > 0 {
		// Name no node: a dead one, which this one may be, would get the request refused for all.
		t.Undo = []api.Request{{ID: client.NewID(), Op: api.OpStart, Manage: api.ManageAuto, Reason: "a cluster test was interrupted"}}
		for i := range r.before.Groups {
			if g := &r.before.Groups[i]; len(g.OnlineOn()) > 0 {
				t.Undo = append(t.Undo, api.Request{ID: client.NewID(), Op: api.OpOnline, Groups: []string{g.Name}, Reason: "a cluster test was interrupted"})
			}
		}
	}
	op, err := r.s.Remote(ctx, "test guard", api.RemoteRequest{Test: t})
	if err != nil {
		return err
	}
	var bad []string
	op.Nodes = servingResults(r.before, &op)
	for i := range op.Nodes {
		// A node that was reset since has forgotten it.
		if x := &op.Nodes[i]; x.State != api.RemoteDone && (after > 0 || x.State != api.RemoteUnreachable) {
			bad = append(bad, x.Node+": "+x.Detail)
		}
	}
	if after > 0 && len(bad) == len(op.Nodes) || after == 0 && len(bad) > 0 {
		return exit.Fail(exit.Failed, "could not set or remove the guard of the test, which starts everything again that the test has stopped: %s", strings.Join(bad, "; "))
	}
	return nil
}

// tested prints the final summary and returns the exit status.
func tested(s *session.Session, r *TestReport) error {
	if s.Form == session.FormJSON {
		if err := console.WriteJSON(s.Out, r); err != nil {
			return err
		}
	} else {
		passed := 0
		for i := range r.Tests {
			if r.Tests[i].Result == testPassed {
				passed++
			}
		}
		fmt.Fprintf(s.Out, "%d of %s passed in %.0f s; ", passed, console.Count(len(r.Tests), "test"), r.Seconds)
		if r.Restored {
			fmt.Fprintln(s.Out, "nodes and groups are as they were before")
		} else {
			fmt.Fprintln(s.Out, console.Printable("NOT as before: "+strings.Join(r.Differs, "; ")))
		}
	}
	if !r.OK {
		return exit.Silently(exit.Failed)
	}
	return nil
}

// openLog opens cl_testtool.log. If that fails, the test runs without it.
func (r *testRun) openLog() {
	f, err := os.OpenFile(filepath.Join(r.s.Env.LogDir, "log", "cl_testtool.log"), os.O_APPEND|os.O_CREATE|os.O_WRONLY|session.NoFollow, 0o600)
	if err != nil {
		r.s.Warn("could not open the log of the test; the test runs without it: %v", err)
		r.log = nopCloser{io.Discard}
		return
	}
	r.log = f
}

type nopCloser struct{ io.Writer }

func (nopCloser) Close() error { return nil }

// note writes to the log as PowerHA's tool does. A line that starts with | is a heading.
func (r *testRun) note(format string, args ...any) {
	stamp := time.Now().In(r.s.Env.Location).Format("01/02/2006_15:04:05: ")
	text := console.Printable(fmt.Sprintf(format, args...))
	rule := ""
	if strings.HasPrefix(text, "|") {
		rule = stamp + strings.Repeat("-", 55) + "\n"
	}
	_, _ = io.WriteString(r.log, rule+stamp+text+"\n"+rule)
}
