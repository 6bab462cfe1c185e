package orders

import (
	"context"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
)

const rpcRights = "order-rights"

// ownerOf returns an order's owner with the rights of now. Each node has its own list of who may do what. The one that
// took the order is asked, and this one stands in for it if it is away.
func (o *Orders) ownerOf(ctx context.Context, order *state.Order) (who api.Caller) {
	w := &order.Owner
	switch c := o.View().Client(w.Client); {
	case w.Client != "":
		if c != nil && c.Number == w.Certificate && c.Good(o.Wall()) {
			who = api.Caller{Role: api.Role(c.Role)}.LimitedTo(c.Groups)
		}
	case w.UID == 0:
		who.Role = api.RoleAdmin
	default:
		ask, cancel := context.WithTimeout(ctx, 2*askLimit)
		defer cancel()
		var err error
		if who, err = member.Ask[api.Caller](ask, o.Member, w.Node, rpcRights, w.User); err != nil {
			who = o.needs.RightsOf(ctx, w.User)
		}
	}
	who.User, who.UID, who.Person, who.Reason, who.Ticket, who.Order = w.User, w.UID, w.Person, w.Reason, w.Ticket, order.Number
	return who
}
