package cluster

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/health"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// These tests cover what the console shows, and the daemon decides.

func (r *rig) choices(who api.Caller, q api.ChoicesQuery) (c api.Choices, words string) {
	r.t.Helper()
	c, err := ask(context.Background(), r.anyAgent(), api.CallChoices, who, q)
	must(r.t, err)
	var list []string
	for _, p := range c.Possible {
		list = append(list, strings.Join(strings.Fields(strings.Join(slices.Concat([]string{string(p.Op), p.Manage, p.Node}, p.Nodes), " ")), " "))
	}
	return c, strings.Join(list, ", ")
}

func TestChoicesLeadOnFromEveryState(t *testing.T) {
	inBubble(t, options{}, func(r *rig) {
		g1, n1 := api.ChoicesQuery{Group: "g1"}, api.ChoicesQuery{Node: "n1"}
		group := func(op api.Op) api.Request { return api.Request{Op: op, Groups: []string{"g1"}} }
		stop := func(manage string) api.Request {
			return api.Request{Op: api.OpStop, Nodes: []string{"n1"}, Manage: manage}
		}
		start := api.Request{Op: api.OpStart, Nodes: []string{"n1"}}
		for _, step := range []struct {
			do          api.Request
			group, node string
		}{
			{start, "move n2, move n3, restart, suspend, offline", "stop move n1, stop unmanage n1, stop offline n1"},
			{group(api.OpSuspend), "resume", "stop unmanage n1"},
			{group(api.OpResume), "", ""},
			{group(api.OpUnmanage), "manage", ""},
			{group(api.OpManage), "", ""},
			{stop(api.ManageUnmanage), "start n1", "start n1"},
			{start, "", ""},
			{stop(api.ManageOffline), "online", "start n1"},
		} {
			r.do(step.do)
			time.Sleep(5 * time.Second)
			for q, want := range map[api.ChoicesQuery]string{g1: step.group, n1: step.node} {
				all, got := r.choices(operator, q)
				if !strings.HasPrefix(got, want) {
					t.Errorf("after %s %s, %v has the choices %q, not %q", step.do.Op, step.do.Manage, q, got, want)
				}
				for _, possible := range all.Possible {
					if p, err := ask(context.Background(), r.anyAgent(), api.CallPreview, operator, api.PreviewRequest(possible)); err != nil || p.Refused != "" || p.Already {
						t.Errorf("after %s, %+v is offered, but its plan is %+v, %v", step.do.Op, possible, p, err)
					}
				}
			}
		}
		r.do(start)
		for who, want := range map[api.Caller]string{{Role: api.RoleView}: "", operator.LimitedTo([]string{"g1"}): "", operator.LimitedTo([]string{"g2"}): "move"} {
			if _, got := r.choices(who, api.ChoicesQuery{Group: "g2"}); !strings.HasPrefix(got, want) || want == "" && got != "" {
				t.Errorf("%+v has the choices %q", who, got)
			}
		}
	})
}

func TestGroupInErrorCanBeClearedOrStopped(t *testing.T) {
	inBubble(t, options{}, func(r *rig) {
		r.do(api.Request{Op: api.OpOffline, Groups: []string{"g1"}})
		time.Sleep(5 * time.Second)
		repair := r.snag(&snag{op: opStart, err: errExit1}, 0)
		r.do(api.Request{Op: api.OpOnline, Groups: []string{"g1"}})
		r.await(time.Minute, "g1 is in ERROR", func() bool {
			st := r.anyAgent().Status()
			return st.Cluster.State == api.ClusterError
		})
		if _, got := r.choices(operator, api.ChoicesQuery{Group: "g1"}); !strings.Contains(got, "clear") || !strings.Contains(got, "offline") {
			t.Errorf("the choices are %q", got)
		}
		repair()
		r.do(api.Request{Op: api.OpClear, Groups: []string{"g1"}})
	})
}

func TestPlansOfEmptyingANode(t *testing.T) {
	inBubble(t, options{}, func(r *rig) {
		planFor := func(manage string) api.Preview {
			p, err := ask(context.Background(), r.anyAgent(), api.CallPreview, operator, api.PreviewRequest{Op: api.OpStop, Nodes: []string{"n1"}, Manage: manage})
			must(t, err)
			return p
		}
		for manage, want := range map[string]string{api.ManageUnmanage: "g1 will go on running, unwatched", api.ManageMove: "g1 will run on n2",
			api.ManageOffline: "g1 will not serve clients any more"} {
			if got := health.Summarise(planFor(manage)); !slices.Equal(got, []string{want}) {
				t.Errorf("%s: %q", manage, got)
			}
		}
		r.do(api.Request{Op: api.OpSuspend, Groups: []string{"g1"}})
		if p := planFor(api.ManageMove); !strings.Contains(p.Refused, "g1") {
			t.Errorf("with a suspended group: %+v", p)
		}
	})
}

func TestWhatIfKnowsThatNothingProvesADeath(t *testing.T) {
	inBubble(t, options{}, func(r *rig) {
		loss := func() api.Loss {
			w, err := ask(context.Background(), r.anyAgent(), api.CallWhatIf, operator, api.Nothing{})
			must(t, err)
			return w.Losses[0]
		}
		if l := loss(); l.Group != "g1" || !slices.Equal(l.To, []string{"n2"}) {
			t.Errorf("with a watchdog: %+v", l)
		}
		_, err := r.edit(func(d *cluster.Definition) { d.Settings.DeadmanMode = "e" })
		must(t, err)
		time.Sleep(30 * time.Second)
		if l := loss(); len(l.To) > 0 || !strings.Contains(l.Why, "only when you confirm that n1 is down") {
			t.Errorf("with a deadman that only raises an event: %+v", l)
		}
	})
}

func TestSinceIsWhenTheStateBegan(t *testing.T) {
	inBubble(t, options{}, func(r *rig) {
		began := func(what string, since *time.Time, at time.Time) {
			t.Helper()
			if since == nil || since.Before(at.Add(-2*time.Second)) || since.After(time.Now()) {
				t.Errorf("%s since %v, but that began at %v", what, since, at)
			}
		}
		n3 := r.machines["n3"].agent()
		var st api.Status
		when := func(what string, is func() bool) time.Time {
			at := time.Now()
			r.await(time.Minute, what, func() bool { st = n3.Status(); return is() })
			return at
		}
		time.Sleep(time.Minute)
		r.snag(&snag{node: "n2", op: opStop, delay: 5 * time.Second}, 1)
		r.do(api.Request{Op: api.OpStop, Nodes: []string{"n2"}, Manage: api.ManageMove})
		at := when("n2 stops", func() bool { return st.Node("n2").State == api.NodeLeaving })
		began("n2 is stopping", st.Node("n2").Since, at)

		time.Sleep(time.Minute)
		r.machines["n1"].crash()
		at = when("g1 is not known", func() bool { return st.Group("g1").On("n1").State == api.Unknown })
		began("g1 is not known", health.StandingOf(&st, st.Group("g1")).Since, at)

		time.Sleep(time.Minute)
		r.machines["n2"].crash()
		at = when("the quorum is lost", func() bool { return st.Cluster.Stale() })
		began("n2 is not known", st.Node("n2").Since, at)
		r.recover(2 * time.Minute)
	})
}
