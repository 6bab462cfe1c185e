package webconsole

import (
	"cmp"
	"context"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/client"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// An action words an operation. The gate says where it is offered. In the texts @ stands for the object, and > for the
// node that a group goes to.
type action struct {
	name        string // used in URLs
	op          api.Op
	manage      string
	class       string // of the object, which is also its page; empty without one
	title       string // verb, object and target, as on the button
	line        string // the equivalent command line
	effect      string // effects that the plan's steps do not show
	Later, Ends bool   // it takes AT and UNTIL
	Red         bool   // it stops a service on purpose
	Destructive bool   // a false claim destroys data, so the node's name must be typed
}

var actions = []action{
	{name: "move", op: api.OpMove, class: "group", title: "Move @ to >", line: "clmgr move resource_group @", Later: true},
	{name: "online", op: api.OpOnline, class: "group", title: "Start @", line: "clmgr online resource_group @", Later: true},
	{name: "clear", op: api.OpClear, class: "group", title: "Clear the error of @", line: "clmgr clear resource_group @"},
	{name: "restart", op: api.OpRestart, class: "group", title: "Restart the applications of @", line: "clmgr restart resource_group @", Later: true, Red: true,
		effect: "Clients are not served until the applications run again. The addresses and file systems of @ stay where they are."},
	{name: "suspend", op: api.OpSuspend, class: "group", title: "Suspend @", line: "clmgr suspend resource_group @", Ends: true,
		effect: "Until you resume it, the cluster does not start, stop or move @. If its application or its node fails, nothing takes over."},
	{name: "resume", op: api.OpResume, class: "group", title: "Resume @", line: "clmgr resume resource_group @",
		effect: "The cluster restarts and moves @ again when something fails."},
	{name: "manage", op: api.OpManage, class: "group", title: "Manage @ again", line: "clmgr manage resource_group @"},
	{name: "offline", op: api.OpOffline, class: "group", title: "Stop @", line: "clmgr offline resource_group @", Later: true, Ends: true, Red: true},
	{name: "start", op: api.OpStart, class: "node", title: "Start cluster services on @", line: "clmgr online node @", Later: true},
	{name: "start-all", op: api.OpStart, title: "Start cluster services on all nodes", line: "clmgr online cluster", Later: true},
	{name: "clear-node", op: api.OpClear, class: "node", title: "End the quarantine of @", line: "clmgr clear node @"},
	{name: "leave", op: api.OpStop, manage: api.ManageMove, class: "node", title: "Stop cluster services on @ and move its groups",
		line: "clmgr offline node @ MANAGE=move", Later: true, Ends: true},
	{name: "unmanage", op: api.OpStop, manage: api.ManageUnmanage, class: "node", title: "Stop cluster services on @ and let its groups run",
		line: "clmgr offline node @ MANAGE=unmanage", Later: true, Ends: true},
	{name: "stop", op: api.OpStop, manage: api.ManageOffline, class: "node", title: "Stop cluster services on @ with its groups",
		line: "clmgr offline node @ MANAGE=offline", Later: true, Ends: true, Red: true},
	{name: "confirm", op: api.OpConfirmDown, class: "node", title: "Confirm that @ is off", line: "clmgr confirm node_down @", Red: true, Destructive: true},
	{name: "cancel", op: api.OpCancelOrder, title: "Cancel order @", line: "clmgr delete order @"},
}

// An order is an action with its object.
type order struct {
	action
	Object, To string // Object may be a list, with commas
	children   bool   // a move restarts groups, as its plan shows
}

func (o *order) text(pattern string) string {
	return strings.NewReplacer("@", o.Object, ">", o.To).Replace(pattern)
}

// Title returns the button's label.
func (o *order) Title() string {
	return o.text(o.title + phrase.If(o.To != "" && o.op != api.OpMove, " on >"))
}

// Line returns the equivalent command line.
func (o *order) Line() string {
	return o.text(o.line + phrase.If(o.To != "", " NODE=>") + phrase.If(o.children, " CHILDREN=restart"))
}

// Page returns the address of the preview page.
func (o *order) Page() string {
	q := url.Values{"op": {o.name}, "n": {o.Object}}
	if o.To != "" {
		q.Set("to", o.To)
	}
	if o.children {
		q.Set("children", "restart")
	}
	return "do?" + q.Encode()
}

// Back leads to the object's page, or else to the first one.
func (o *order) Back() button {
	if o.class == "" || strings.Contains(o.Object, ",") {
		return button{"Back", "./"}
	}
	return button{"Back to " + o.Object, o.class + "?" + url.Values{"n": {o.Object}}.Encode()}
}

func (o *order) request() api.Request {
	r := api.Request{Op: o.op, Manage: o.manage, RestartChildren: o.children}
	switch names := strings.Split(o.Object, ","); {
	case o.op == api.OpCancelOrder:
		r.Order, _ = strconv.ParseUint(o.Object, 10, 64) // the cluster refuses 0
	case o.class == "":
	case o.class == "group":
		r.Groups, r.Node = names, o.To
	case o.op == api.OpStart || o.op == api.OpStop:
		r.Nodes = names
	default:
		r.Node = o.Object
	}
	return r
}

// orderOf returns the order that a URL requests, or nil if there is no such order.
func orderOf(st *api.Status, q url.Values) *order {
	i := slices.IndexFunc(actions, func(d action) bool { return d.name == q.Get("op") })
	if i < 0 {
		return nil
	}
	o := &order{action: actions[i], Object: q.Get("n"), To: q.Get("to"), children: q.Has("children")}
	for name := range strings.SplitSeq(o.Object, ",") {
		if o.class == "group" && st.Group(name) == nil || o.class == "node" && st.Node(name) == nil {
			return nil
		}
	}
	if (o.To != "" || o.op == api.OpMove) && st.Node(o.To) == nil {
		return nil
	}
	return o
}

// orderFor returns the order that makes a request, or nil if the pages have none.
func orderFor(q api.Choice) *order {
	o := &order{Object: strings.Join(q.Groups, ","), To: q.Node, children: q.RestartChildren}
	class := "group"
	if o.Object == "" {
		o.Object, o.To = cmp.Or(strings.Join(q.Nodes, ","), q.Node), ""
		class = phrase.If(o.Object != "", "node")
	}
	i := slices.IndexFunc(actions, func(d action) bool { return d.op == q.Op && d.class == class && d.manage == q.Manage })
	if i < 0 || q.Site != "" {
		return nil
	}
	o.action = actions[i]
	return o
}

// An offer holds the operations on a page, or the reason why there are none.
type offer struct {
	Not     string
	List    []*order
	Refused []row
}

// offer asks the gate what can be done with a group or a node.
func (c *console) offer(r *http.Request, o *one, q api.ChoicesQuery) (out offer) {
	switch {
	case o.old:
		return offer{Not: "The state is not known now, so nothing can be started from here."}
	case o.me.Role == api.RoleView:
		return offer{Not: "Your access has the role view. Operations need the role operate."}
	}
	choices, err := c.choices.get(r, o, pageWait, question[api.Choices]{key: q.Group + " " + q.Node, version: o.version(), maxAge: timelineAge,
		ask: func(ctx context.Context, c *client.Client) (api.Choices, error) { return c.Choices(ctx, q) }})
	if err != nil {
		return offer{Not: "It is not known what is possible: " + whyUnknown(err) + "."}
	}
	for _, request := range choices.Possible {
		if by := orderFor(request); by != nil {
			out.List = append(out.List, by)
		}
	}
	for _, x := range choices.Refused {
		if by := orderFor(x.Request); by != nil {
			out.Refused = append(out.Refused, row{Name: by.Title(), Note: capital(o.local(x.Why))})
		}
	}
	return out
}
