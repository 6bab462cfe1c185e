package testtool

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// The checks and measurements that an acceptance test makes before it changes anything.

// look evaluates the cluster's own view of its state.
func (q *qualification) look(ctx context.Context) {
	r, st := q.report, q.test.before
	against := unfitForTests(st)
	for _, a := range against {
		r.add(Point{Area: "cluster", Result: testFailed, Saw: a, Advice: "clmgr check"})
	}
	if len(against) == 0 {
		r.add(Point{Area: "cluster", Result: testPassed, Saw: fmt.Sprintf("all %s run, and the cluster is %s; %s", console.Count(len(st.Nodes), "node"), st.Cluster.State, st.Cluster.Quorum.Sentence)})
	}
	q.verify(ctx)
	q.watchdogs(ctx)
	q.fences(ctx)
}

// fenceWait is how long to wait for a fence device that has not been checked yet because a daemon has just started.
const fenceWait = time.Minute

func (q *qualification) fences(ctx context.Context) {
	st := q.test.before
	for end := time.Now().Add(fenceWait); slices.ContainsFunc(st.Fences, func(f api.FenceDevice) bool { return f.State == api.FenceUnknown }) && time.Now().Before(end); {
		if session.Pause(ctx, time.Second) != nil {
			break
		}
		if now, err := q.s.Client.Status(ctx); err == nil {
			st = &now
		}
	}
	for i := range st.Fences {
		f := &st.Fences[i]
		p := Point{Area: "fencing", Object: f.Name, Result: testPassed, Saw: f.State + ": " + f.Sentence}
		if f.State != api.FenceAnswers {
			p.Result, p.Advice = testFailed, "check its address, user and password, and that CHECK_INTERVAL is not 0: clmgr query fence_device "+f.Name
		}
		q.report.add(p)
	}
	if len(st.Fences) == 0 {
		q.report.add(Point{Area: "fencing", Result: testPassed,
			Saw: "there is no fence device, so the other nodes wait until the watchdog of a silent node has certainly reset it"})
	}
}

func (q *qualification) verify(ctx context.Context) {
	r := q.report
	found, err := q.s.Client.Verify(ctx, api.VerifyRequest{Active: true})
	if err != nil {
		r.add(Point{Area: "verification", Result: testFailed, Saw: "could not verify the nodes: " + err.Error(), Advice: "clmgr verify cluster"})
		return
	}
	warnings := 0
	for i := range found.Findings {
		f := &found.Findings[i]
		switch {
		case f.Waived != "" || f.Severity == api.SeverityInfo:
		case f.Severity == api.SeverityError:
			r.add(Point{Area: "verification", Object: strings.TrimSpace(f.Check + " " + f.Node), Result: testFailed, Saw: strings.TrimPrefix(f.Object+": ", ": ") + f.Saw, Advice: f.Fix})
		default:
			warnings++
		}
	}
	for _, n := range slices.Sorted(maps.Keys(found.Silent)) {
		r.add(Point{Area: "verification", Object: n, Result: testFailed, Saw: "it could not be checked: " + found.Silent[n], Advice: "clmgr check"})
	}
	p := Point{Area: "verification", Result: testPassed, Saw: fmt.Sprintf("%s on %s found %s and %s", console.Count(found.Checks, "check"), console.Count(len(found.Nodes), "node"),
		console.Count(found.Count(api.SeverityError), "error"), console.Count(warnings, "warning"))}
	if warnings > 0 {
		p.Advice = "read the warnings: clmgr verify cluster"
	}
	if !found.Failed() && len(found.Silent) == 0 {
		r.add(p)
	}
}

func (q *qualification) watchdogs(ctx context.Context) {
	r := q.report
	op, err := q.s.Remote(ctx, "test deadman", api.RemoteRequest{Test: &api.NodeTest{Action: api.TestLook}})
	if err != nil {
		r.add(Point{Area: "watchdog", Result: testFailed, Saw: "could not ask the nodes: " + err.Error(), Advice: "clmgr test deadman"})
		return
	}
	for _, x := range servingResults(q.test.before, &op) {
		var d api.DeadmanReport
		p := Point{Area: "watchdog", Object: x.Node, Result: testFailed, Saw: x.Detail, Advice: "clmgr test deadman"}
		if x.State == api.RemoteDone && json.Unmarshal(x.Output, &d) == nil {
			p.Saw = strings.Join(d.Against, "; ")
			if d.CanReset {
				p.Result, p.Advice = testPassed, ""
				saw := fmt.Sprintf("%s; it resets the node within %.1f s when the lease is lost", strings.TrimSpace(d.Backend+" "+d.Device), d.Bound)
				if d.Worst > 0 {
					saw += fmt.Sprintf("; the latest renewal so far came %.2f s before that", d.Worst)
				}
				p.Saw = strings.TrimSuffix(saw+"; "+p.Saw, "; ")
			}
		}
		r.add(p)
	}
}

// A reading collects the measurements of one quantity on one node.
type reading struct {
	area, object  string
	times, lost   int
	median, worst float64
	err           string
}

// measureAll has all nodes measure repeatedly for the requested time. It stops at once if the cluster is in danger.
func (q *qualification) measureAll(ctx context.Context) {
	var all []*reading
	of := func(area, object string) *reading {
		if i := slices.IndexFunc(all, func(x *reading) bool { return x.area == area && x.object == object }); i >= 0 {
			return all[i]
		}
		all = append(all, &reading{area: area, object: object})
		return all[len(all)-1]
	}
	checks, silent := map[string]Point{}, map[string]Point{}
	p := q.s.Progress()
	defer p.End()
	for end := time.Now().Add(q.measure); ; {
		if st, err := q.s.Client.Status(ctx); err == nil {
			if against := unfitForTests(&st); len(against) > 0 && len(unfitForTests(q.test.before)) == 0 {
				q.report.add(Point{Area: "cluster", Result: testFailed, Saw: "the state of the cluster changed during the measurement: " + strings.Join(against, "; "), Advice: "clmgr check"})
				break
			}
		}
		q.s.Began = time.Now() // each round gets its own timeout
		op, err := q.s.Remote(ctx, "test measure", api.RemoteRequest{Test: &api.NodeTest{Action: api.TestMeasure}})
		if err != nil {
			q.report.add(Point{Area: "measurement", Result: testFailed, Saw: err.Error(), Advice: "clmgr check"})
			break
		}
		for _, x := range servingResults(q.test.before, &op) {
			var m api.NodeMeasures
			if x.State != api.RemoteDone || json.Unmarshal(x.Output, &m) != nil {
				silent[x.Node] = Point{Area: "measurement", Object: x.Node, Result: testFailed, Saw: string(x.State) + ": " + x.Detail,
					Advice: "make sure that all nodes run the same version, then repeat the test"}
				continue
			}
			of("state disk", x.Node).take(m.Flush, 0)
			if m.Volume != nil {
				of("repository volume", x.Node).take(*m.Volume, 0)
			}
			for _, l := range m.Links {
				of("network "+l.Network, x.Node+" to "+l.To).take(l.Latency, l.Lost)
			}
			if m.CheckStatus != 0 {
				checks[x.Node] = Point{Area: "node check", Object: x.Node, Result: testFailed, Saw: m.Check, Advice: "on " + x.Node + ": clstrmgrd --check"}
			}
		}
		p.Show(fmt.Sprintf("%s: measuring disks and networks until %s", q.t.What(), end.In(q.s.Env.Location).Format("15:04:05")))
		if time.Now().Add(betweenLooks).After(end) || session.Pause(ctx, betweenLooks) != nil {
			break
		}
	}
	for _, m := range []map[string]Point{silent, checks} {
		for _, n := range slices.Sorted(maps.Keys(m)) {
			q.report.add(m[n])
		}
	}
	if len(checks) == 0 && len(silent) == 0 && len(all) > 0 {
		q.report.add(Point{Area: "node check", Result: testPassed, Saw: "clstrmgrd --check found no problems on any node"})
	}
	room := leaseRoom(q.test.d)
	slices.SortStableFunc(all, func(a, b *reading) int { return strings.Compare(a.area, b.area) })
	for _, x := range all {
		q.report.add(x.judge(room))
	}
}

func (x *reading) take(l api.Latency, lost int) {
	if l.Error != "" {
		x.err = l.Error
	}
	if n := l.Times - lost; n > 0 { // the median of medians is accurate enough here
		x.median = (x.median*float64(x.times-x.lost) + l.Median*float64(n)) / float64(x.times-x.lost+n)
	}
	x.times, x.lost, x.worst = x.times+l.Times, x.lost+lost, max(x.worst, l.Worst)
}

// leaseRoom is how late a lease may come: a node asks for one every RENEW and gives its groups up after L_SOFT.
func leaseRoom(d *cluster.Definition) time.Duration {
	of := func(name string) time.Duration {
		v, err := grammar.ClassNamed("cluster").Get(d, "", name)
		if err != nil {
			return 0
		}
		t, _ := cluster.ParseSeconds(v) // the table's own form
		return t
	}
	return of("L_SOFT") - of("RENEW")
}

// mostLost is how many of 100 packets may be lost.
const mostLost = 1

// judge compares the reading with the leases' needs. It fails if one sample uses up their whole allowance, or if the
// typical one is slow.
func (x *reading) judge(room time.Duration) Point {
	p := Point{Area: x.area, Object: x.object, Result: testPassed}
	network := strings.HasPrefix(x.area, "network")
	p.Saw = fmt.Sprintf("usually %s, at worst %s in %d tries", milliseconds(x.median), milliseconds(x.worst), x.times)
	if network {
		p.Saw += fmt.Sprintf(", %d lost", x.lost)
	}
	limit := room.Seconds()
	switch {
	case x.err != "":
		p.Result, p.Saw = testFailed, x.err
	case x.lost*100 > x.times*mostLost:
		p.Result = testFailed
	case limit > 0 && (x.worst > limit || x.median > limit/4):
		p.Result = testFailed
		p.Saw += fmt.Sprintf("; a node releases its groups when its lease is %s late", milliseconds(limit))
	}
	if p.Result == testFailed {
		switch {
		case network:
			p.Advice = "check cables, switches and firewalls (UDP port 6192). For long distances, use the careful profile: clmgr modify cluster PROFILE=careful"
		case x.area == "state disk":
			p.Advice = "move /var/lib/holdfast to a disk that is less busy, or use the careful profile: clmgr modify cluster PROFILE=careful"
		default:
			p.Advice = "check the paths to the disk; clmgr query repository shows the disk"
		}
	}
	return p
}

func milliseconds(s float64) string { return fmt.Sprintf("%.1f ms", s*1000) }
