package testtool

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/goal"
)

// restore starts stopped services and moves groups back. It returns the remaining differences; the log has the reasons.
func (r *testRun) restore(ctx context.Context) []string {
	try := func(err error) {
		if err != nil {
			r.note("restore: %v", err)
		}
		r.s.Began = time.Now() // the next step gets its own timeout
	}
	r.note("| Restore")
	r.s.Began = time.Now()
	for key, node := range r.down {
		_, err := r.ask(ctx, []string{node}, &api.NodeTest{Action: api.TestNetworkUp, Object: strings.TrimPrefix(key, node+" ")})
		try(err)
		delete(r.down, key)
	}
	// Start the available nodes at once and let pending work finish. Then wait for nodes that were reset or were being
	// stopped.
	_, err := r.do(ctx, "restore", api.Request{Op: api.OpStart, Manage: api.ManageAuto}, goal.Goal{Calm: true, Missing: goal.Unsettled})
	try(err)
	_, err = r.nodeUp(ctx, []string{allWord})
	try(err)
	for range 3 { // a group may have to wait for one that it depends on or runs with
		if st, err := r.s.Client.Status(ctx); err == nil {
			_, err = r.catchUp(ctx, "restore", st)
			try(err)
		}
		if r.putBack(ctx, try) {
			break
		}
	}
	r.unplace(ctx, try)
	_, err = r.await(ctx, "restore", api.Reply{}, goal.Goal{Calm: true, Missing: func(st *api.Status) []string { return append(goal.Unsettled(st), r.differs(st)...) }})
	try(err)
	st, err := r.s.Client.Status(ctx)
	if err != nil {
		return []string{"the state of the cluster is not known: " + err.Error()}
	}
	st, err = r.catchUp(ctx, "restore", st)
	try(err)
	out := append(r.differs(&st), standbysBehind(&st)...)
	if err := r.guard(ctx, 0); err != nil {
		out = append(out, err.Error())
	}
	r.wantAsBefore()
	return out
}

// putBack brings each group to where it was. It reports whether nothing was refused.
func (r *testRun) putBack(ctx context.Context, try func(error)) bool {
	well := true
	for i := range r.before.Groups {
		was := &r.before.Groups[i]
		st, err := r.s.Client.Status(ctx)
		if err != nil {
			try(err)
			return false
		}
		now, on := st.Group(was.Name), was.OnlineOn()
		if now == nil {
			continue
		}
		step := func(op api.Op, node string, g goal.Goal) {
			_, err := r.do(ctx, "restore "+was.Name, api.Request{Op: op, Groups: []string{was.Name}, Node: node,
				Force: op == api.OpOffline}, g) // its followers ran without it before, or are put back too
			well = well && err == nil
			try(err)
		}
		only := []string{was.Name}
		if d := r.d.Group(was.Name); d != nil && d.Concurrent() {
			for _, n := range was.Nodes {
				switch had, has := slices.Contains(on, n), slices.Contains(now.OnlineOn(), n); {
				case had && !has:
					step(api.OpOnline, n, goal.OnlineGoal(only, n))
				case has && !had:
					step(api.OpOffline, n, goal.Goal{Missing: func(st *api.Status) []string { return goal.NotOffline(st, only, n) }})
				}
			}
			continue
		}
		switch {
		case len(on) > 0 && len(now.OnlineOn()) == 0:
			step(api.OpOnline, "", goal.OnlineGoal(only, ""))
			well = false // it is moved to its node afterwards
		case len(on) == 0 && len(now.OnlineOn()) > 0:
			step(api.OpOffline, "", goal.Goal{Missing: func(st *api.Status) []string { return goal.NotOffline(st, only, "") }})
		case len(on) == 1 && !slices.Equal(on, now.OnlineOn()):
			step(api.OpMove, on[0], goal.OnlineGoal(only, on[0]))
		}
	}
	return well
}

// unplace removes the test's placements, so that groups follow their policies as before.
func (r *testRun) unplace(ctx context.Context, try func(error)) {
	st, err := r.s.Client.Status(ctx)
	if err != nil {
		try(err)
		return
	}
	for i := range r.before.Groups {
		was := &r.before.Groups[i]
		if now := st.Group(was.Name); was.Override == nil && now != nil && now.Override != nil {
			_, err := r.do(ctx, "restore "+was.Name, api.Request{Op: api.OpUnsetPriority, Groups: []string{was.Name}},
				goal.Goal{Missing: goal.Unsettled})
			try(err)
		}
	}
}

// differs lists the differences from the state before the test.
func (r *testRun) differs(st *api.Status) []string {
	var out []string
	for i := range r.before.Nodes {
		if n := st.Node(r.before.Nodes[i].Name); n != nil && n.State != api.NodeNormal {
			out = append(out, goal.NodeIs(st, n.Name)+", before NORMAL")
		}
	}
	for i := range r.before.Groups {
		was := &r.before.Groups[i]
		if now := st.Group(was.Name); now != nil && !slices.Equal(was.OnlineOn(), now.OnlineOn()) {
			out = append(out, goal.GroupIs(st, was.Name, "")+", before on "+console.OrDash(was.OnlineOn()))
		}
	}
	return out
}
