// Package orders keeps operators' requests for later, and makes them when they are due. It also warns of an order that
// would be refused, and of work that is overdue. Only the leader acts.
//
// An order is an ordinary request at its time, so safety rests on what it rests on for any request. pkg/core/state/order.go
// says why it runs once. It does not run early because of one wrong clock: the members' clocks must agree.
package orders

import (
	"cmp"
	"context"
	"fmt"
	"reflect"
	"strings"
	"sync/atomic"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
)

// Gate carries out requests.
type Gate interface {
	Do(context.Context, api.Caller, api.Request) (api.Reply, error)
	// Would answers as Do would, but changes nothing.
	Would(context.Context, api.Caller, api.Request) (api.Reply, error)
}

// Needs lists this package's dependencies on the rest of the daemon.
type Needs struct {
	Gate Gate
	// RightsOf returns what a user may do on this node now.
	RightsOf func(ctx context.Context, user string) api.Caller
	// Audit records a request that was made for an order's owner.
	Audit func(who api.Caller, what string, reply api.Reply)
}

// Orders is this node's part in the orders.
type Orders struct {
	*member.Member
	needs Needs

	busy atomic.Bool // a round runs; only that uses the rest
	last round
}

// New returns an Orders that answers the other nodes.
func New(own *member.Member, needs Needs) *Orders {
	o := &Orders{Member: own, needs: needs}
	member.Serve(own, rpcClock, func(context.Context, string, struct{}) (time.Time, error) { return o.Wall(), nil })
	member.Serve(own, rpcRights, func(ctx context.Context, _, user string) (api.Caller, error) { return needs.RightsOf(ctx, user), nil })
	return o
}

// Give stores a request that has a time, if the gate would accept it now.
func (o *Orders) Give(ctx context.Context, who api.Caller, r api.Request) (api.Reply, error) {
	id, view := member.PartID(r.ID, "order"), o.View()
	add := &state.AddOrder{Due: r.At.UTC(), What: words(r), Wish: wishOf(r), Owner: state.Owner{User: who.User, UID: who.UID,
		Node: cmp.Or(who.Node, o.Name()), Person: who.Person, Reason: who.Reason, Ticket: who.Ticket}}
	if c := view.Client(strings.TrimPrefix(who.User, "client:")); who.Remote() && c != nil {
		add.Owner.Client, add.Owner.Certificate = c.Name, c.Number
	}
	var reply api.Reply
	if !view.Applied(id) { // otherwise the log has the answer
		for _, given := range view.Orders {
			if given.Dropped == "" && given.Due.Equal(add.Due) && given.Owner == add.Owner && reflect.DeepEqual(given.Wish, add.Wish) {
				return api.Reply{Index: view.Index, Already: true, Order: given.Number}, nil
			}
		}
		now, err := o.clocks(ctx).agreed()
		if err != nil {
			return api.Reply{Refused: err.Error()}, nil
		} else if r.At.Before(now.Add(-time.Minute)) {
			return api.Reply{Refused: "that time has passed: the cluster's clocks show " + stamp(now)}, nil
		}
		if reply, err = o.needs.Gate.Would(ctx, who, requestOf(&add.Wish)); err != nil || reply.Refused != "" {
			return reply, err
		}
	}
	res, err := o.Commit(ctx, &state.Command{ID: id, By: who.Signature(), AddOrder: add})
	reply = api.Reply{Index: res.Index, Refused: res.Refused, Warnings: reply.Warnings}
	for _, given := range o.View().Orders {
		if given.Index == res.Index {
			reply.Order = given.Number
		}
	}
	return reply, err
}

// Cancel removes an order, for a caller who could have given it.
func (o *Orders) Cancel(ctx context.Context, who api.Caller, r api.Request) (api.Reply, error) {
	if order := o.View().Order(r.Order); order != nil {
		ordered := requestOf(&order.Wish)
		if err := ordered.Permitted(who); err != nil {
			return api.Reply{}, err
		}
	} else if !o.View().Applied(member.PartID(r.ID, "0")) {
		return api.Reply{}, api.Errorf(api.CodeNotFound, "there is no order %d; clmgr query order lists those that wait", r.Order)
	}
	res, err := o.Commit(ctx, &state.Command{ID: member.PartID(r.ID, "0"), By: who.Signature(),
		StepOrder: &state.StepOrder{Number: r.Order, Step: state.OrderCancelled}})
	return api.Reply{Index: res.Index, Refused: res.Refused}, err
}

func wishOf(r api.Request) state.Wish {
	w := state.Wish{Op: string(r.Op), Groups: r.Groups, Applications: r.Applications, Node: r.Node, Nodes: r.Nodes, Site: r.Site, Manage: r.Manage,
		Placement: r.Placement, Force: r.Force, Strict: r.Strict, RestartChildren: r.RestartChildren, Until: r.Until.UTC()}
	if u := r.Update; u != nil {
		w.Program, w.LPPSource, w.Disks, w.Soak = u.Command, u.LPPSource, u.Disks, u.Soak
	}
	return w
}

func requestOf(w *state.Wish) api.Request {
	r := api.Request{Op: api.Op(w.Op), Groups: w.Groups, Applications: w.Applications, Node: w.Node, Nodes: w.Nodes, Site: w.Site, Manage: w.Manage,
		Placement: w.Placement, Force: w.Force, Strict: w.Strict, RestartChildren: w.RestartChildren, Until: w.Until}
	if r.Op == api.OpUpdate {
		r.Update = &api.NewUpdate{Command: w.Program, LPPSource: w.LPPSource, Disks: w.Disks, Soak: w.Soak}
	}
	return r
}

// words says what a request does.
func words(r api.Request) string {
	groups, nodes, on := strings.Join(r.Groups, ","), cmp.Or(strings.Join(r.Nodes, ","), "all nodes"), ""
	if r.Node+r.Site != "" {
		on = " on " + r.Node + r.Site
	}
	switch r.Op {
	case api.OpMove:
		return "move " + groups + " to " + r.Node + r.Site
	case api.OpRestart:
		return "restart " + cmp.Or(strings.Join(r.Applications, ","), groups)
	case api.OpOnline:
		return "bring " + groups + " online" + on
	case api.OpOffline:
		return "take " + groups + " offline" + on
	case api.OpStart:
		return "start cluster services on " + nodes
	case api.OpStop:
		return fmt.Sprintf("stop cluster services on %s with MANAGE=%s", nodes, cmp.Or(r.Manage, api.ManageOffline))
	}
	return "update the cluster with " + cmp.Or(r.Update.Command, r.Update.LPPSource)
}

func stamp(t time.Time) string { return t.UTC().Format(time.RFC3339) }
