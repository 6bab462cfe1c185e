package webconsole

import (
	"net/url"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// An action is an operation that the pages offer. In the texts @ stands for the object, and > for the node that a group goes to.
type action struct {
	name        string // used in URLs
	op          api.Op
	manage      string
	group       bool   // it is about a group, and not about a node
	title       string // verb, object and target, as on the button
	line        string // the equivalent command line
	effect      string // effects that the plan's steps do not show
	Red         bool   // it stops a service on purpose
	Destructive bool   // a false claim destroys data, so the node's name must be typed
}

var actions = []action{
	{name: "move", op: api.OpMove, group: true, title: "Move @ to >", line: "clmgr move resource_group @ NODE=>"},
	{name: "online", op: api.OpOnline, group: true, title: "Start @", line: "clmgr online resource_group @"},
	{name: "clear", op: api.OpClear, group: true, title: "Clear the error of @", line: "clmgr clear resource_group @"},
	{name: "restart", op: api.OpRestart, group: true, title: "Restart the applications of @", line: "clmgr restart resource_group @", Red: true,
		effect: "Clients are not served until the applications run again. The addresses and file systems of @ stay where they are."},
	{name: "suspend", op: api.OpSuspend, group: true, title: "Suspend @", line: "clmgr suspend resource_group @",
		effect: "Until you resume it, the cluster does not start, stop or move @. If its application or its node fails, nothing takes over."},
	{name: "resume", op: api.OpResume, group: true, title: "Resume @", line: "clmgr resume resource_group @",
		effect: "The cluster restarts and moves @ again when something fails."},
	{name: "offline", op: api.OpOffline, group: true, title: "Stop @", line: "clmgr offline resource_group @", Red: true},
	{name: "start", op: api.OpStart, title: "Start cluster services on @", line: "clmgr online node @"},
	{name: "clear-node", op: api.OpClear, title: "End the quarantine of @", line: "clmgr clear node @"},
	{name: "leave", op: api.OpStop, manage: api.ManageMove, title: "Stop cluster services on @ and move its groups", line: "clmgr offline node @ MANAGE=move"},
	{name: "unmanage", op: api.OpStop, manage: api.ManageUnmanage, title: "Stop cluster services on @ and let its groups run", line: "clmgr offline node @ MANAGE=unmanage"},
	{name: "stop", op: api.OpStop, manage: api.ManageOffline, title: "Stop cluster services on @ with its groups", line: "clmgr offline node @ MANAGE=offline", Red: true},
	{name: "confirm", op: api.OpConfirmDown, title: "Confirm that @ is off", line: "clmgr confirm node_down @", Red: true, Destructive: true},
}

// An order is an action with its object.
type order struct {
	action
	Object, To string
	children   bool // a move restarts groups, as its plan shows
}

func (o *order) text(pattern string) string {
	return strings.NewReplacer("@", o.Object, ">", o.To).Replace(pattern)
}

// Title returns the button's label.
func (o *order) Title() string { return o.text(o.title) }

// Effect describes the consequences beyond the steps of the plan.
func (o *order) Effect() string { return o.text(o.effect) }

// Line returns the equivalent command line.
func (o *order) Line() string {
	if o.children {
		return o.text(o.line) + " CHILDREN=restart"
	}
	return o.text(o.line)
}

// Page returns the address of the preview page.
func (o *order) Page() string {
	q := url.Values{"op": {o.name}, "n": {o.Object}}
	if o.To != "" {
		q.Set("to", o.To)
	}
	return "do?" + q.Encode()
}

// Back returns the address of the object's page.
func (o *order) Back() string {
	page := "node"
	if o.group {
		page = "group"
	}
	return page + "?" + url.Values{"n": {o.Object}}.Encode()
}

func (o *order) preview() api.PreviewRequest {
	q := api.PreviewRequest{Op: o.op, Manage: o.manage, RestartChildren: o.children}
	switch {
	case o.group:
		q.Groups, q.Node = []string{o.Object}, o.To
	case o.op == api.OpStart || o.op == api.OpStop:
		q.Nodes = []string{o.Object}
	default:
		q.Node = o.Object
	}
	return q
}

// orderOf returns the order that a URL requests, or nil if there is no such order.
func orderOf(st *api.Status, q url.Values) *order {
	i := slices.IndexFunc(actions, func(d action) bool { return d.name == q.Get("op") })
	if i < 0 {
		return nil
	}
	o := &order{action: actions[i], Object: q.Get("n"), To: q.Get("to")}
	if o.group && st.Group(o.Object) == nil || !o.group && st.Node(o.Object) == nil || (o.op == api.OpMove) != (o.To != "") || o.To != "" && st.Node(o.To) == nil {
		return nil
	}
	o.children = o.op == api.OpMove && len(st.StoppedWith(o.Object)) > 0
	return o
}

func (o *one) order(name, object string) *order {
	return orderOf(o.status, url.Values{"op": {name}, "n": {object}})
}

// groupOrders lists the orders that may help a group in its current state.
func (o *one) groupOrders(g *api.Group) []*order {
	if g.Suspended { // the cluster refuses everything else
		return []*order{o.order("resume", g.Name)}
	}
	var out []*order
	active, failed := false, false
	for i := range g.Instances {
		s := g.Instances[i].State
		active = active || s != api.GroupOffline && s != api.GroupError
		failed = failed || s == api.GroupError
	}
	on := g.OnlineOn()
	for _, n := range g.Nodes {
		if node := o.status.Node(n); len(on) == 1 && on[0] != n && node != nil && node.State == api.NodeNormal {
			out = append(out, orderOf(o.status, url.Values{"op": {"move"}, "n": {g.Name}, "to": {n}}))
		}
	}
	switch {
	case failed:
		out = append(out, o.order("clear", g.Name))
	case !active:
		out = append(out, o.order("online", g.Name))
	}
	if len(on) > 0 && len(g.Applications) > 0 {
		out = append(out, o.order("restart", g.Name))
	}
	if active {
		out = append(out, o.order("suspend", g.Name), o.order("offline", g.Name))
	}
	return out
}

// nodeOrders lists the orders that apply to a node in its current state.
func (o *one) nodeOrders(n *api.Node) []*order {
	if n.Witness {
		return nil
	}
	var names []string
	switch n.State {
	case api.NodeNormal:
		names = []string{"leave", "unmanage", "stop"}
	case api.NodeOffline, api.NodeUnmanaged:
		names = []string{"start"}
	case api.NodeQuarantined:
		names = []string{"clear-node"}
	case api.NodeSilent:
		names = []string{"confirm"}
	}
	var out []*order
	for _, name := range names {
		out = append(out, o.order(name, n.Name))
	}
	return out
}

// remedy returns the order that corresponds to a problem's command, or nil.
func (o *one) remedy(command string) *order {
	words := strings.Fields(command)
	if len(words) < 4 {
		return nil
	}
	for _, d := range actions {
		if r := o.order(d.name, words[3]); r != nil && r.Line() == command {
			return r
		}
	}
	return nil
}

// An offer holds the operations available on a page, or the reason why there are none.
type offer struct {
	Not    string
	Barred []string // why a move to a node is not offered
	List   []*order
}

func (o *one) orders(all []*order) offer {
	var out offer
	for _, by := range all {
		switch {
		case by == nil:
		case o.may(by.op.Role()):
			out.List = append(out.List, by)
		case o.old:
			out.Not = "The state is not known now, so nothing can be started from here."
		default:
			out.Not = "Your access has the role " + string(o.role) + ". Operations need the role " + string(by.op.Role()) + "."
		}
	}
	return out
}
