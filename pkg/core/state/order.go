package state

import (
	"cmp"
	"slices"
	"strings"
	"time"
)

// An Order is an operator's request that the leader makes later. The log only keeps it: when it is due, the leader puts
// it through the same checks and commits the same commands as for a request of that moment. So it cannot give a group
// two holders.
//
// It runs once, because its commands have an id that comes from Index, and the log applies an id once. It does not run
// after it was cancelled, because a leader must first commit that it has begun.
type Order struct {
	Number  uint64    `json:"number"`
	Index   uint64    `json:"index"` // of the entry that gave it
	Due     time.Time `json:"due"`
	Begun   uint64    `json:"begun,omitempty"`   // the index at which a leader began it
	Dropped string    `json:"dropped,omitempty"` // why it will never run. It stays until somebody cancels it
	What    string    `json:"what"`
	By      string    `json:"by"`
	Owner   Owner     `json:"owner"`
	Wish    Wish      `json:"wish"`
}

// An Owner is who has given an order. The rights are looked up when it is due.
type Owner struct {
	User string `json:"user"`
	UID  int    `json:"uid"`
	Node string `json:"node"` // where it was given
	// Client and Certificate name a client's certificate, in place of a user of Node.
	Client      string `json:"client,omitempty"`
	Certificate uint64 `json:"certificate,omitempty"`
	Person      string `json:"person,omitempty"`
	Reason      string `json:"reason,omitempty"`
	Ticket      string `json:"ticket,omitempty"`
}

// A Wish is the stored form of a request.
type Wish struct {
	Op              string    `json:"op"`
	Groups          []string  `json:"groups,omitempty"`
	Applications    []string  `json:"applications,omitempty"`
	Node            string    `json:"node,omitempty"`
	Nodes           []string  `json:"nodes,omitempty"`
	Site            string    `json:"site,omitempty"`
	Manage          string    `json:"manage,omitempty"`
	Placement       string    `json:"placement,omitempty"`
	Force           bool      `json:"force,omitempty"`
	Strict          bool      `json:"strict,omitempty"`
	RestartChildren bool      `json:"restart_children,omitempty"`
	Until           time.Time `json:"until,omitzero"`
	// These are for an update.
	Program   string  `json:"program,omitempty"`
	LPPSource string  `json:"lpp_source,omitempty"`
	Disks     string  `json:"disks,omitempty"`
	Soak      float64 `json:"soak,omitempty"`
}

// AddOrder stores an order under the next number.
type AddOrder struct {
	Due   time.Time `json:"due"`
	What  string    `json:"what"`
	Owner Owner     `json:"owner"`
	Wish  Wish      `json:"wish"`
}

// StepOrder moves an order on. It is refused if the order is gone.
type StepOrder struct {
	Number   uint64    `json:"number"`
	Step     OrderStep `json:"step"`
	Sentence string    `json:"sentence,omitempty"` // why it is dropped
}

// An OrderStep is what happens to an order. Done and cancelled remove it.
type OrderStep string

const (
	OrderBegins    OrderStep = "begins"
	OrderDone      OrderStep = "done"
	OrderDropped   OrderStep = "dropped"
	OrderCancelled OrderStep = "cancelled"
)

// MaxOrders bounds the list.
const MaxOrders = 100

// Order returns the order with that number, or nil.
func (s *State) Order(number uint64) *Order {
	if i := slices.IndexFunc(s.Orders, func(o Order) bool { return o.Number == number }); i >= 0 {
		return &s.Orders[i]
	}
	return nil
}

// Remembers reports whether Applied still knows all ids since an index.
func (s *State) Remembers(index uint64) bool {
	known := s.applied.List()
	return len(known) < maxAppliedIDs || known[0].Index <= index
}

func (t *tx) addOrder(c *AddOrder) {
	if len(t.s.Orders) >= MaxOrders {
		t.refuse("there are %d orders already. Cancel one that clmgr query order shows", len(t.s.Orders))
		return
	}
	t.s.LastOrder++
	o := Order{Number: t.s.LastOrder, Index: t.e.Index, Due: c.Due, What: bounded(c.What), By: bounded(t.by()), Owner: c.Owner, Wish: c.Wish}
	t.s.Orders = append(slices.Clone(t.s.Orders), o)
	slices.SortFunc(t.s.Orders, func(a, b Order) int { return cmp.Or(a.Due.Compare(b.Due), cmp.Compare(a.Number, b.Number)) })
	t.orderEvent(EventOrder, &o, "is due at "+o.Due.UTC().Format(time.RFC3339)+": asked by "+o.By)
}

func (t *tx) stepOrder(c *StepOrder) {
	o := t.s.Order(c.Number)
	switch {
	case o == nil:
		t.refuse("there is no order %d; clmgr query order lists those that wait", c.Number)
		return
	case c.Step != OrderCancelled && o.Dropped != "":
		t.refuse("order %d was dropped", c.Number)
		return
	case c.Step == OrderCancelled && o.Begun != 0:
		t.refuse("order %d has begun, so it cannot be cancelled any more", c.Number)
		return
	case c.Step == OrderBegins:
		t.s.Orders = slices.Clone(t.s.Orders)
		t.s.Order(c.Number).Begun = cmp.Or(o.Begun, t.e.Index)
		return
	case c.Step == OrderDropped:
		t.orderEvent(EventOrderDropped, o, "of "+o.By+" is dropped: "+c.Sentence)
		t.s.Orders = slices.Clone(t.s.Orders)
		o = t.s.Order(c.Number)
		o.Begun, o.Dropped = 0, bounded(cmp.Or(c.Sentence, "unknown"))
		return
	case c.Step == OrderCancelled:
		t.orderEvent(EventOrder, o, "is cancelled by "+t.by())
	default:
		t.orderEvent(EventOrder, o, "of "+o.By+" was accepted at its time")
	}
	if t.s.Orders = slices.DeleteFunc(slices.Clone(t.s.Orders), func(x Order) bool { return x.Number == c.Number }); len(t.s.Orders) == 0 {
		t.s.Orders = nil
	}
}

func (t *tx) orderEvent(name string, o *Order, words string) {
	only := func(list []string) string {
		if len(list) != 1 {
			return ""
		}
		return list[0]
	}
	t.event(name, cmp.Or(o.Wish.Node, only(o.Wish.Nodes)), only(o.Wish.Groups), "order %d (%s) %s", o.Number, o.What, strings.TrimSpace(words))
}
