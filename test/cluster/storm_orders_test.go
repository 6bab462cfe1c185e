package cluster

import (
	"context"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/client"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon"
)

// orderDelay lets an order fall due in the middle of the next trouble.
const orderDelay = 25 * time.Second

// An ordered move has a ticket of its own, by which the status shows when it has run.
type ordered struct {
	ticket string
	due    time.Time
	ran    time.Time // by the leader's clock
}

// orderForLater orders a move. It also orders a restart for an owner whom no node knows, which the gate must refuse when it is due.
func (s *storm) orderForLater() (repair func()) {
	o, first := &ordered{ticket: client.NewID(), due: time.Now().Add(orderDelay)}, s.setup.groups()[:1]
	s.orders = append(s.orders, o)
	give := func(who api.Caller, q api.Request) {
		q.ID, q.At, q.Groups = client.NewID(), o.due, first
		_ = s.command("order for later: "+string(q.Op), func(ctx context.Context, a *daemon.Agent) error { // it may be refused
			return outcome(ask(ctx, a, api.CallRequest, who, q))
		})
	}
	give(api.Caller{User: "stranger", UID: 4711, Role: api.RoleOperate}, api.Request{Op: api.OpRestart})
	give(api.Caller{User: "root", Role: api.RoleAdmin, Ticket: o.ticket}, api.Request{Op: api.OpMove, Node: s.standby(), RestartChildren: true})
	return func() {
		if a := s.desk(); a != nil {
			for _, waiting := range a.Status().Orders {
				s.request(api.Request{Op: api.OpCancelOrder, Order: waiting.Number})
			}
		}
	}
}

// askOrders finds an order that has run early, twice, or without the right. A log that is put back forgets that one has run.
func (s *storm) askOrders() {
	if len(s.orders) == 0 {
		return
	}
	for _, n := range s.living() {
		list, _ := s.machines[n].agent().Events(0, api.MaxEvents) // none while it starts
		for _, e := range list.Events {
			if strings.Contains(e.Sentence, "stranger") && strings.Contains(e.Sentence, " in order ") {
				s.find(broken, "", "an order has run without the right: %s", e.Sentence)
			}
			for _, o := range s.orders {
				switch {
				case !strings.Contains(e.Sentence, o.ticket) || !strings.Contains(e.Sentence, " in order ") || e.Kind != state.EventExternalStateChange:
				case time.Now().Before(o.due):
					s.find(broken, "", "an order has run %v early: %s", time.Until(o.due), e.Sentence)
				case o.ran.IsZero():
					o.ran = e.Time
				case !o.ran.Equal(e.Time) && !s.facts.anywhere(wasReverted):
					s.find(broken, "", "an order has run twice, at %v and at %v: %s", o.ran, e.Time, e.Sentence)
				}
			}
		}
	}
}
