package testtool

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// newDiskTrial prepares a qualification that only tries spare disks.
func newDiskTrial(ctx context.Context, s *session.Session, t *grammar.Target, spare string) (*qualification, error) {
	q := &qualification{s: s, t: t, spare: cluster.SplitList(spare)}
	if len(q.spare) == 0 {
		return nil, exit.Fail(exit.Incorrect, "SPARE_DISK names no disk; to list the disks: clmgr query physical_volume")
	}
	for _, other := range []string{"LENGTH", "CLIENT", "PLAN", "MEASURE", "RESET", "LIMIT"} {
		if _, given := s.Take(other); given {
			return nil, exit.Fail(exit.Incorrect, "SPARE_DISK runs only the trial of disks, so it cannot be used with %s; run two commands", other)
		}
	}
	var err error
	if q.test, err = newTest(ctx, s, t, ""); err != nil {
		return nil, err
	}
	st := q.test.before
	q.report = &Qualification{Cluster: st.Cluster.Name, Length: "disks", Version: s.Env.Version, Nodes: len(st.Nodes), Began: time.Now().UTC()}
	return q, nil
}

func (q *qualification) diskIntent() string {
	return fmt.Sprintf("This trial ERASES %s. The nodes take it from each other, and try to write to it. No service is interrupted.",
		console.Join(q.spare))
}

// tryDisks has this node's daemon run the trial. The daemon goes on to its clean-up if clmgr ends.
func (q *qualification) tryDisks(ctx context.Context) {
	began := time.Now()
	defer func() {
		q.report.Seconds = time.Since(began).Seconds()
		q.report.judge()
	}()
	q.s.Began = began // the prompt may have been open for a long time
	q.stage("trying the spare disks")
	notRun := func(why string) { q.report.add(Point{Area: "disks", Result: testNotRun, Saw: why}) }
	op, err := q.s.Remote(ctx, q.t.What(), api.RemoteRequest{Nodes: []string{q.test.before.Cluster.LocalNode},
		Test: &api.NodeTest{Action: api.TestDisks, Object: strings.Join(q.spare, ",")}})
	if ctx.Err() != nil {
		notRun("interrupted. The daemon finishes the trial and cleans up; for its result, look for disk_trial in: clmgr query event")
		return
	}
	if err != nil {
		notRun(err.Error())
		return
	}
	var findings []api.DiskFinding
	for _, x := range op.Nodes {
		if x.State != api.RemoteDone || json.Unmarshal(x.Output, &findings) != nil {
			notRun(x.Detail)
			return
		}
	}
	if len(findings) == 0 {
		notRun("the daemon gave no result")
	}
	for _, f := range findings {
		p := Point{Area: "disks", Object: f.Subject, Result: testPassed, Saw: f.Saw}
		if !f.Passed {
			p.Result, p.Advice = testFailed, "repair this and repeat the trial. To see what would now follow the loss of a server: clmgr check"
		}
		q.report.add(p)
	}
}
