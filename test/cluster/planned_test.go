package cluster

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/client"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

func (r *rig) tryAs(who api.Caller, q api.Request) (api.Reply, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 15*time.Second)
	defer cancel()
	q.ID = client.NewID()
	return ask(ctx, r.anyAgent(), api.CallRequest, who, q)
}

// sentencesOf returns the sentences of all events of a kind.
func (r *rig) sentencesOf(kind string) (list []string) {
	events, err := r.anyAgent().Events(0, api.MaxEvents)
	must(r.t, err)
	for _, e := range events.Events {
		if e.Kind == kind {
			list = append(list, e.Sentence)
		}
	}
	return list
}

func (r *rig) wantDropped(why string) {
	r.t.Helper()
	if list := r.sentencesOf(state.EventOrderDropped); len(list) != 1 || !strings.Contains(list[0], why) || !r.warnsOf(problem.OrderDropped) {
		r.fatal("an order should be dropped because of %q, with a warning: %q, %+v", why, list, r.status().Orders)
	}
	r.do(api.Request{Op: api.OpCancelOrder, Order: r.status().Orders[0].Number})
	r.await(5*time.Second, "the end of the warning", func() bool { return !r.warnsOf(problem.OrderDropped) })
}

func (r *rig) warnsOf(kind *problem.Kind) bool {
	return slices.ContainsFunc(r.status().Problems, func(p api.Problem) bool { return p.Code == kind.Code })
}

func moveAt(node string, wait time.Duration) api.Request {
	return api.Request{Op: api.OpMove, Groups: []string{"g1"}, Node: node, At: time.Now().Add(wait)}
}

func TestOrderOutlivesAllNodesAndRunsOnce(t *testing.T) {
	inBubble(t, options{seed: 3501, groups: []string{"g1 n1 n2 n3"}}, func(r *rig) {
		q := moveAt("n2", 10*time.Minute)
		if first, again := r.do(q), r.do(q); first.Order != 1 || again.Order != 1 || !again.Already {
			t.Fatalf("the same order was answered with %+v and %+v", first, again)
		}
		for _, n := range r.names {
			r.machines[n].crash()
		}
		r.boot(r.names...)
		r.recover(3 * time.Minute)
		starts := r.ledger.starts("g1")
		time.Sleep(time.Until(q.At))
		if got := r.ledger.starts("g1"); got != starts {
			t.Fatalf("g1 was started %d times before the order was due", got-starts)
		}
		r.await(3*time.Second, "the move", func() bool { return r.holder("g1") == "n2" })
		r.do(api.Request{Op: api.OpMove, Groups: []string{"g1"}, Node: "n1"})
		r.settle(time.Minute)
		starts = r.ledger.starts("g1")
		for _, n := range r.names {
			r.machines[n].kill9()
			r.recover(time.Minute)
		}
		if time.Sleep(time.Minute); r.ledger.starts("g1") != starts || len(r.status().Orders) > 0 {
			t.Errorf("g1 was moved again, or the order still waits: %+v", r.status().Orders)
		}
	})
}

func TestOrderPassesTheGateTwice(t *testing.T) {
	inBubble(t, options{seed: 3502, groups: []string{"g1 n1 n2 n3"}}, func(r *rig) {
		r.do(api.Request{Op: api.OpStop, Nodes: []string{"n3"}})
		r.refusesWith("n3", moveAt("n3", time.Hour))
		r.refusesWith("has passed", moveAt("n2", -time.Hour))
		r.do(moveAt("n2", 5*time.Minute))
		if time.Sleep(time.Minute); r.warnsOf(problem.OrderBlocked) {
			t.Error("a good order has a warning")
		}
		r.do(api.Request{Op: api.OpStop, Nodes: []string{"n2"}})
		r.await(15*time.Second, "the warning", func() bool { return r.warnsOf(problem.OrderBlocked) })
		check := r.untouched()
		time.Sleep(5 * time.Minute)
		r.wantDropped("n2")
		r.do(api.Request{Op: api.OpStart, Nodes: []string{"n2"}})
		if check("the dropped order"); r.warnsOf(problem.OrderBlocked) {
			t.Error("the warning has outlasted its order")
		}
	})
}

func TestOrderThatCannotRunInTimeIsDropped(t *testing.T) {
	for why, trouble := range map[string]func(*rig){
		"within 15 minutes": func(r *rig) {
			for _, n := range r.names {
				r.machines[n].crash()
			}
			time.Sleep(17 * time.Minute)
			r.boot(r.names...)
			r.recover(3 * time.Minute)
		},
		"may not do that any more": func(r *rig) { // no node knows this user
			r.do(api.Request{Op: api.OpCancelOrder, Order: 1})
			if reply, err := r.tryAs(api.Caller{User: "gone", UID: 4711, Role: api.RoleOperate}, moveAt("n2", time.Minute)); err != nil || reply.Order != 2 {
				r.fatal("%+v, %v", reply, err)
			}
		},
	} {
		t.Run(why, func(t *testing.T) {
			inBubble(t, options{seed: 3503, groups: []string{"g1 n1 n2 n3"}}, func(r *rig) {
				r.do(moveAt("n2", time.Minute))
				trouble(r)
				time.Sleep(2 * time.Minute)
				if r.wantDropped(why); r.status().Groups[0].Override != nil {
					t.Error("g1 was moved")
				}
			})
		})
	}
}

func TestLeadersFastClockRunsNoOrderEarly(t *testing.T) {
	inBubble(t, options{seed: 3504, groups: []string{"g1 n1 n2 n3"}}, func(r *rig) {
		r.do(moveAt("n2", 10*time.Minute))
		r.machines[r.leader()].skew.Store(int64(2 * time.Hour))
		if time.Sleep(9*time.Minute + 59*time.Second); r.holder("g1") != "n1" {
			t.Fatalf("g1 is on %q already", r.holder("g1"))
		}
		r.await(10*time.Second, "the move", func() bool { return r.holder("g1") == "n2" })
	})
}

func TestWorkShowsItsOwnerAndWarnsWhenOverdue(t *testing.T) {
	inBubble(t, options{seed: 3505, groups: []string{"g1 n1 n2 n3"}}, func(r *rig) {
		anna := api.Caller{User: "root", Role: api.RoleAdmin, Person: "anna", Reason: "new index", Ticket: "CHG-1"}
		reply, err := r.tryAs(anna, api.Request{Op: api.OpSuspend, Groups: []string{"g1"}, Until: time.Now().Add(time.Hour)})
		must(t, outcome(reply, err))
		time.Sleep(59 * time.Minute)
		if w := r.status().Works; len(w) != 1 || !strings.Contains(w[0].By, "anna as root") || !strings.HasSuffix(w[0].By, "[CHG-1: new index]") ||
			r.warnsOf(problem.WorkOverdue) {
			t.Fatalf("the works are %+v, and the problems %+v", w, r.status().Problems)
		}
		r.await(70*time.Second, "the warning", func() bool { return r.warnsOf(problem.WorkOverdue) })
		if !r.status().Groups[0].Suspended {
			t.Error("UNTIL has ended the work")
		}
		r.do(api.Request{Op: api.OpResume, Groups: []string{"g1"}})
		r.await(5*time.Second, "the end of the work", func() bool { return len(r.status().Works) == 0 && !r.warnsOf(problem.WorkOverdue) })
	})
}

func TestOperatorOfOneGroupStopsNoOther(t *testing.T) {
	const needs = "dependencies:\n  - {parent: g1, child: g2}\n"
	for name, c := range map[string]struct {
		more, group string
		q           api.Request
		forbidden   bool
	}{
		"a move of its own":     {"", "g1", api.Request{Op: api.OpMove, Node: "n3"}, false},
		"a stop of the child":   {needs, "g2", api.Request{Op: api.OpOffline}, false},
		"a parent's move":       {needs, "g1", api.Request{Op: api.OpMove, Node: "n3", RestartChildren: true}, true},
		"a parent's stop":       {needs, "g1", api.Request{Op: api.OpOffline}, true},
		"a pause in a set":      {"dependencies:\n  - {same_node: [g1, g2]}\n", "g1", api.Request{Op: api.OpSuspend}, true},
		"a parent's pause":      {needs, "g1", api.Request{Op: api.OpSuspend}, false},
		"a later stop":          {needs, "g1", api.Request{Op: api.OpOffline, At: time.Date(2100, 1, 1, 0, 0, 0, 0, time.UTC)}, true},
		"a move of a set":       {"dependencies:\n  - {same_node: [g1, g2]}\n", "g1", api.Request{Op: api.OpMove, Node: "n3"}, true},
		"a move that displaces": {"dependencies:\n  - {different_nodes: {high: [g1], low: [g2]}}\n", "g1", api.Request{Op: api.OpMove, Node: "n2"}, true},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, options{seed: 3506, groups: []string{"g1 n1 n2 n3", "g2 n2 n3 n1"}, more: c.more}, func(r *rig) {
				other := map[string]string{"g1": "g2", "g2": "g1"}[c.group]
				starts := r.ledger.starts(other)
				c.q.Groups = []string{c.group}
				err := outcome(r.tryAs(api.Caller{User: "lena", UID: 4711}.LimitedTo(c.q.Groups), c.q))
				if (err != nil) != c.forbidden || c.forbidden && !strings.Contains(err.Error(), other) {
					t.Errorf("the answer is %v", err)
				}
				if time.Sleep(20 * time.Second); r.holder(other) == "" || r.ledger.starts(other) != starts {
					t.Errorf("%s was stopped", other)
				}
			})
		})
	}
}
