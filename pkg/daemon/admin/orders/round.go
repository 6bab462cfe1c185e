package orders

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

const (
	// roundEvery is the longest pause while something waits, because clocks jump and rights change without a log entry.
	roundEvery = 30 * time.Second
	// judgeEvery is the shortest pause between two trials of the orders.
	judgeEvery = 3 * time.Second
	// updateEvery is the same for an update, whose trial asks all nodes.
	updateEvery = 2 * time.Minute
)

// A round is what the last one has left for the next.
type round struct {
	term         *member.Term
	index        uint64
	next, judged lease.Instant // next is 0 while only a new entry can change anything
	refusals     map[uint64]refusal
}

// A refusal is the gate's answer to an order that is not due yet.
type refusal struct {
	why   string // empty if it would be accepted
	at    lease.Instant
	times int // in a row
}

// Pass begins a round if one is needed. The leader's loop calls it every second.
func (o *Orders) Pass(led *member.Term, view *state.State, now lease.Instant) {
	if o.busy.Load() || !led.Ready() || led == o.last.term && view.Index == o.last.index && (o.last.next == 0 || now < o.last.next) {
		return
	}
	o.busy.Store(true)
	o.Go(func(context.Context) {
		defer o.busy.Store(false)
		o.last.term, o.last.index, o.last.next = led, view.Index, 0
		o.Concerns.RaiseForCluster("works", o.overdue(view))
		o.round(led.Context, view)
	})
}

func (o *Orders) wakeIn(d time.Duration) {
	at := o.Now().Add(min(d, roundEvery))
	o.last.next = min(cmp.Or(o.last.next, at), at)
}

// round carries out the first order if it is due, and otherwise tries them all.
func (o *Orders) round(ctx context.Context, view *state.State) {
	var waiting []*state.Order
	var dropped []concern.Concern
	for i := range view.Orders {
		if order := &view.Orders[i]; order.Dropped == "" {
			waiting = append(waiting, order)
		} else {
			dropped = append(dropped, concernOf(problem.OrderDropped, order, order.Dropped))
		}
	}
	if o.Concerns.RaiseForCluster("dropped orders", dropped); waiting == nil {
		o.Concerns.RaiseForCluster("orders", nil)
		o.last.refusals = nil
		return
	}
	first := waiting[0]
	now, doubt := o.clocks(ctx).agreed()
	o.wakeIn(first.Due.Sub(now))
	switch late := now.Sub(first.Due); {
	case late > api.OrderLateness && first.Begun != 0 && view.Applied(member.PartID(idOf(view, first), "0")):
		o.step(ctx, first, state.OrderDone, "")
	case late > api.OrderLateness && doubt != nil:
		o.step(ctx, first, state.OrderDropped, doubt.Error())
	case late > api.OrderLateness:
		o.step(ctx, first, state.OrderDropped, "the cluster could not carry it out within 15 minutes of its time")
	case first.Begun != 0 && !view.Remembers(first.Begun):
		o.step(ctx, first, state.OrderDropped, "an earlier leader had begun it, and it is not known how far that came")
	case late >= 0 && doubt == nil:
		o.carryOut(ctx, view, first)
	case o.last.judged != 0 && o.Now().Sub(o.last.judged) < judgeEvery:
		o.wakeIn(judgeEvery)
	default:
		o.warn(ctx, waiting, doubt)
	}
}

// idOf returns the id of an order's request. No client can send one like it.
func idOf(view *state.State, order *state.Order) string {
	return fmt.Sprintf("order:%s:%d", view.ClusterID[:min(8, len(view.ClusterID))], order.Index)
}

func (o *Orders) step(ctx context.Context, order *state.Order, step state.OrderStep, why string) bool {
	res, err := o.Commit(ctx, &state.Command{Term: o.last.term.Number, StepOrder: &state.StepOrder{Number: order.Number, Step: step, Sentence: why}})
	return err == nil && res.Refused == ""
}

// carryOut makes an order's request. Without a clear answer the order stays, and the next round asks again.
func (o *Orders) carryOut(ctx context.Context, view *state.State, order *state.Order) {
	who, r := o.ownerOf(ctx, order), requestOf(&order.Wish) // it may take a while, in which the order can still be cancelled
	if order.Begun == 0 && !o.step(ctx, order, state.OrderBegins, "") {
		return
	}
	r.ID = idOf(view, order)
	reply, err := ask(ctx, o.needs.Gate.Do, who, r)
	if err != nil {
		o.Log().Info("an order is due, but could not be carried out yet", "order", order.Number, "error", err)
		return
	}
	o.needs.Audit(who, r.Record(), reply)
	if reply.Refused != "" {
		o.step(ctx, order, state.OrderDropped, reply.Refused)
	} else {
		o.step(ctx, order, state.OrderDone, "")
	}
}

// ask turns every final "no" into a refusal. An error means that the answer is not known.
func ask(ctx context.Context, do func(context.Context, api.Caller, api.Request) (api.Reply, error), who api.Caller, r api.Request) (reply api.Reply, err error) {
	if err = r.Permitted(who); err != nil {
		return api.Reply{Refused: "its owner may not do that any more: " + err.Error()}, nil
	}
	if reply, err = do(ctx, who, r); err != nil {
		final := []api.Code{api.CodeRefused, api.CodeNotFound, api.CodeForbidden, api.CodeInvalid, api.CodeMissing}
		if slices.Contains(final, member.APIError(err).Code) {
			return api.Reply{Refused: err.Error()}, nil
		}
	}
	if reply.Strict {
		reply.Refused = "a warning is open, and the order was given without --yes: " + strings.Join(reply.Warnings, "; ")
	}
	return reply, err
}

// warn names the orders that would be refused now. One refusal is not enough, because a move under way causes some.
func (o *Orders) warn(ctx context.Context, waiting []*state.Order, doubt error) {
	var list []concern.Concern
	all := map[uint64]refusal{}
	for _, order := range waiting {
		r, before := requestOf(&order.Wish), o.last.refusals[order.Number]
		now := before
		if doubt != nil {
			now = refusal{doubt.Error(), 0, before.times + 1}
		} else if r.Op != api.OpUpdate || before.at == 0 || before.times == 1 || o.Now().Sub(before.at) > updateEvery {
			if reply, err := ask(ctx, o.needs.Gate.Would, o.ownerOf(ctx, order), r); err == nil {
				now = refusal{reply.Refused, o.Now(), before.times + 1}
			}
		}
		if now.why == "" {
			now.times = 0
		} else if now.times == 1 {
			o.wakeIn(judgeEvery)
		} else {
			list = append(list, concernOf(problem.OrderBlocked, order, now.why))
		}
		all[order.Number] = now
	}
	o.last.refusals, o.last.judged = all, o.Now()
	o.Concerns.RaiseForCluster("orders", list)
}

func concernOf(kind *problem.Kind, order *state.Order, why string) concern.Concern {
	return concern.Of(kind.About(strconv.FormatUint(order.Number, 10)).With("what", order.What).With("due", stamp(order.Due)).Because(why))
}

// overdue names the work that should be over.
func (o *Orders) overdue(view *state.State) (list []concern.Concern) {
	now := o.Wall()
	add := func(works []state.Work, c problem.Cause) {
		for _, w := range works {
			if w.Until.After(now) {
				o.wakeIn(w.Until.Sub(now))
			} else if !w.Until.IsZero() {
				list = append(list, concern.Of(c.With("state", string(w.Kind)).With("until", stamp(w.Until)).With("by", w.By).With("action", ends[w.Kind])))
			}
		}
	}
	for name, g := range view.Groups {
		if len(g.Works) > 0 {
			add(g.Works, problem.WorkOverdue.About(name).In(name))
		}
	}
	for name, n := range view.Nodes {
		add(n.Works, problem.NodeWorkOverdue.About(name))
	}
	return concern.Tidy(list)
}

// ends has the action of clmgr that ends each kind of work.
var ends = map[state.WorkKind]string{state.WorkSuspended: "resume", state.WorkUnmanaged: "manage", state.WorkOffline: "online", state.WorkStopped: "online"}
