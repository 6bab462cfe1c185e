package testtool

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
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

// TestDeadman queries the nodes' deadmen, or triggers them.
func TestDeadman(ctx context.Context, s *session.Session, t *grammar.Target) error {
	really := false
	if v, ok := s.Take("RESET"); ok {
		b, err := cluster.ParseBool(v)
		if err != nil {
			return exit.Fail(exit.Incorrect, "RESET=%s: use yes or no", v)
		}
		really = b
	}
	st, err := s.Look(ctx, nil, t.Names)
	if err != nil {
		return err
	}
	for _, n := range t.Names {
		if isWitness(st, n) {
			return exit.Fail(exit.Incorrect, "%s: %w", t.What(), notOnWitness(n))
		}
	}
	if really {
		return fireDeadmen(ctx, s, t, st)
	}
	op, err := s.Remote(ctx, t.What(), api.RemoteRequest{Nodes: t.Names, Test: &api.NodeTest{Action: api.TestLook}})
	if err != nil {
		return err
	}
	list, well := []api.DeadmanReport{}, true
	for _, x := range servingResults(st, &op) {
		r := api.DeadmanReport{Node: x.Node, Backend: api.Unknown, Against: []string{"not known: " + x.Detail}}
		if x.State == api.RemoteDone {
			r = api.DeadmanReport{}
			if err := json.Unmarshal(x.Output, &r); err != nil {
				return exit.Fail(exit.Failed, "could not read what %s reports about its deadman: %w", x.Node, err)
			}
		}
		well = well && r.CanReset
		list = append(list, r)
	}
	if s.Form == session.FormJSON {
		err = console.WriteJSON(s.Out, list)
	} else {
		_, err = fmt.Fprint(s.Out, deadmenText(list, s.Wrap))
	}
	if err == nil && !well {
		err = exit.Silently(exit.Failed)
	}
	return err
}

func deadmenText(list []api.DeadmanReport, fold console.Folder) string {
	rows := [][]string{{"Node", "Backend", "Class", "Mode", "Armed", "Watchdog", "Gone within", "Margin", "Worst", "Can reset", "Problems"}}
	sec := func(f float64) string {
		if f == 0 {
			return "-"
		}
		return fmt.Sprintf("%.2f s", f)
	}
	word := func(b bool) string {
		if b {
			return "yes"
		}
		return "no"
	}
	for i := range list {
		r := &list[i]
		row := []string{r.Node, r.Backend, "-", "-", api.Unknown, "-", "-", "-", "-", "NO", strings.Join(r.Against, "; ")}
		if r.Connected {
			row = []string{r.Node, strings.TrimSpace(r.Backend + " " + r.Device), r.Class, r.Mode, word(r.Armed), sec(r.Watchdog), sec(r.Bound), sec(r.Margin), sec(r.Worst),
				word(r.CanReset), strings.Join(r.Against, "; ")}
		}
		if row[10] == "" {
			row[10] = "-"
		}
		rows = append(rows, row)
	}
	return console.Columns(rows, fold) + "Only a real reset proves that a deadman works: clmgr test deadman NODE RESET=yes\n"
}

// fireDeadmen resets nodes one after another.
func fireDeadmen(ctx context.Context, s *session.Session, t *grammar.Target, st *api.Status) error {
	switch {
	case len(t.Names) == 0:
		return exit.Fail(exit.Missing, "%s RESET=yes needs the names of the nodes to reset", t.What())
	case slices.Contains(t.Names, st.Cluster.LocalNode) && !s.Client.OverNetwork():
		return exit.Fail(exit.Incorrect, "%s: this test resets %s, the node you are on. Run it from another node; nothing was done", t.What(), st.Cluster.LocalNode)
	}
	r, err := newTest(ctx, s, t, "")
	if err != nil {
		return err
	}
	if err := r.fit(ctx, t.What()); err != nil {
		return err
	}
	if err := s.Sure(fmt.Sprintf("This test resets %s: everything that runs there ends. The groups of the cluster are moved to other nodes "+
		"first, and come back later.", console.Join(t.Names)), t.WhatOf("")); err != nil {
		return err
	}
	report := &TestReport{Plan: "deadman", OK: true}
	var plan []*plannedTest
	fire := &testKind{name: "DEADMAN_RESET", run: (*testRun).fire}
	for _, n := range t.Names {
		plan = append(plan, &plannedTest{kind: fire, args: []string{n}, comment: "its deadman resets it"})
	}
	if err := r.under(ctx, report, func(ctx context.Context) { r.play(ctx, plan, false, report) }); err != nil {
		return err
	}
	return tested(s, report)
}

// fire moves everything away from a node, and lets its deadman reset it.
func (r *testRun) fire(ctx context.Context, a []string) (string, error) {
	before, err := r.deadman(ctx, a[0])
	if err != nil {
		return "", err
	}
	if !before.CanReset {
		return "", exit.Fail(exit.Failed, "the deadman of %s cannot reset it: %s", a[0], strings.Join(before.Against, "; "))
	}
	if _, err := r.nodeTakeover(ctx, a); err != nil {
		return "", err
	}
	if _, err := r.settle(ctx, "move groups away from "+a[0]); err != nil { // a test must not cost a group that has nowhere to go
		return "", err
	}
	took, err := r.reset(ctx, a[0], false)
	if err != nil {
		return "", err
	}
	if took.Seconds() > before.Bound {
		return "", exit.Fail(exit.Failed, "%s was reset %.1f s after the request, but the limit is %.1f s", a[0], took.Seconds(), before.Bound)
	}
	_, err = r.nodeUp(ctx, a)
	return fmt.Sprintf("%s was reset within %.1f s of the request; the limit is %.1f s", a[0], took.Seconds(), before.Bound), err
}

// reset makes a node's deadman reset it, and measures the time until the others notice. The reset itself happens
// sooner.
func (r *testRun) reset(ctx context.Context, node string, withGroups bool) (time.Duration, error) {
	st, err := r.s.Client.Status(ctx)
	if err != nil {
		return 0, err
	}
	if node == st.Cluster.LocalNode && !r.s.Client.OverNetwork() {
		return 0, exit.Fail(exit.Failed, "this test resets %s, the node you are on; run it from another node", node)
	}
	if err := mayTakeAway(&st, node); err != nil {
		return 0, err
	}
	before := st.Node(node)
	if _, err := r.ask(ctx, []string{node}, &api.NodeTest{Action: api.TestReset, WithGroups: withGroups}); err != nil {
		return 0, err
	}
	began := time.Now().Add(time.Second) // the node answers first
	_, err = r.await(ctx, "reset of "+node, api.Reply{}, goal.Goal{Missing: func(st *api.Status) []string {
		if n := st.Node(node); n == nil || goal.Away(n) || before != nil && n.Incarnation != before.Incarnation {
			return nil
		}
		return []string{node + " to go down"}
	}, Failed: goal.NeverHopeless})
	return max(0, time.Since(began)), err
}
