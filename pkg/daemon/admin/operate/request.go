package operate

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/scheduler"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// request carries out an operator's request.
func (o *Operations) request(ctx context.Context, who api.Caller, r api.Request, unattended bool) (api.Reply, error) {
	if !r.Until.IsZero() && who.Order == 0 && r.Until.Before(o.Wall()) {
		return api.Reply{Refused: "UNTIL has passed already"}, nil
	} else if !r.At.IsZero() {
		return o.needs.Later(ctx, who, r)
	} else if other := o.needs.Requests[r.Op]; other != nil {
		return other(ctx, who, r)
	}
	if !who.Anonymous() {
		r.Reason = "asked by " + who.Signature()
	}
	q := o.inquiry(toAct, o.View(), r)
	q.who, q.unattended = who, unattended
	a := q.ask(ctx)
	if a.refused != "" {
		return a.reply()
	}
	commit := func() (api.Reply, error) { return o.commit(ctx, who, q.Request, q.commands) }
	if r.Op == api.OpStart {
		return o.needs.Guard.GuardStart(ctx, r.Nodes, commit)
	}
	reply, err := commit()
	if reply.Refused == "" {
		reply.Warnings = append(reply.Warnings, a.warnings...)
	}
	if reply.Refused == "" && err == nil && o.needs.Overruled != nil {
		err = o.callOff(ctx, who, o.needs.Overruled(r))
	}
	return reply, err
}

// Would answers a request as the leader would now, but changes nothing and lets no node look again.
func (o *Operations) Would(ctx context.Context, who api.Caller, r api.Request) (api.Reply, error) {
	if r.Op == api.OpUpdate {
		r.Update = new(*r.Update)
		r.ID, r.Update.DryRun = member.NewID(), true
		return o.request(ctx, who, r, false)
	}
	q := o.inquiry(toPlan|toAdvise, o.withSpareCopies(o.View(), r), r)
	q.who = who
	return q.ask(ctx).reply()
}

// callOff uses up the IDs of requests that are yet to come, so that each node's attempt counts as a retry and does nothing.
func (o *Operations) callOff(ctx context.Context, who api.Caller, requests []api.Request) error {
	for _, r := range requests {
		c := &state.Command{ID: member.PartID(r.ID, "0"), By: who.Signature(), Note: &state.Note{Event: state.EventNotify,
			Sentence: "a cluster test will not start " + cmp.Or(strings.Join(r.Groups, ", "), "cluster services") + " again, because of a later command by " + who.String()}}
		if _, err := o.Commit(ctx, c); err != nil {
			return err
		}
	}
	return nil
}

// commit commits the commands of a request that has passed the gate.
func (o *Operations) commit(ctx context.Context, who api.Caller, r api.Request, commands []*state.Command) (api.Reply, error) {
	var reply api.Reply
	reply.Already = true
	for i, c := range commands {
		if r.ID != "" {
			c.ID = member.PartID(r.ID, fmt.Sprint(i))
		}
		c.Until = r.Until.UTC()
		o.Signed(who, c)
		view := o.View()                                                      // one view for all checks: the first request may be applied between two of them
		if r.ID != "" && view.Applied(member.PartID(r.ID, fmt.Sprint(i+1))) { // so this part was not refused, and needs no new entry
			reply.Already = false
			continue
		}
		if c.ID == "" || !view.Applied(c.ID) { // a retry gets the first answer, whatever has changed since
			q := o.inquiry(toCommit, view, r)
			q.who, q.commands = who, commands[i:i+1]
			switch a := q.ask(ctx); {
			case a.err != nil:
				return reply, a.err
			case a.refused != "":
				reply.Refused = a.refused
				return reply, nil
			case a.already && r.Until.IsZero():
				reply.Index = max(reply.Index, view.Index)
				continue
			}
			view.SetSwitches(c)
		}
		reply.Already = false
		res, err := o.Commit(ctx, c)
		if err != nil {
			return reply, err
		}
		reply.Index = max(reply.Index, res.Index)
		if res.Refused != "" {
			reply.Refused = res.Refused
			return reply, nil
		}
	}
	if r.Op == api.OpStart && r.Placement == api.PlacementHome {
		return o.bringHome(ctx, who, r, reply)
	}
	if r.Op == api.OpStop && r.Force {
		return reply, o.stopSuspended(ctx, r.Nodes)
	}
	return reply, nil
}

// stopSuspended tells the planner that the stop of these nodes (none means all) does not wait for suspended groups.
func (o *Operations) stopSuspended(ctx context.Context, nodes []string) error {
	view := o.View()
	if len(nodes) == 0 {
		nodes = view.NodeNames()
	}
	for _, node := range nodes {
		for _, group := range view.GroupNames() {
			if !view.Group(group).Suspended || !view.Instance(group, node).Held || view.Node(node).Services != state.ServicesStopping {
				continue
			}
			_, err := o.Commit(ctx, &state.Command{Note: &state.Note{Event: state.EventNodeDownForced, Node: node, Group: group,
				Sentence: "node " + node + " goes down, so the suspended group " + group + " is stopped. To start it again, run: clmgr resume resource_group " + group}})
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// among returns the groups that a request is about.
func among(view *state.State, r api.Request, now time.Time) []string {
	if r.Op == api.OpMove && r.RestartChildren {
		return scheduler.WithDependants(view, r.Groups, now)
	}
	return r.Groups
}

// inOrder sorts interdependent groups into start order or stop order.
func inOrder(view *state.State, r api.Request) []string {
	if view.Definition == nil || r.Op != api.OpOnline && r.Op != api.OpOffline {
		return r.Groups
	}
	if r.Op == api.OpOffline {
		return scheduler.SortByDependencies(view.Definition, followersFirst(view.Definition, r.Groups), true)
	}
	return scheduler.SortByDependencies(view.Definition, r.Groups, false)
}

// heard returns why an operator may not confirm that a node is down while this node hears it, or "" if the confirmation
// is allowed.
func heard(view *state.State, r api.Request, c *state.Command) string {
	if r.Op != api.OpConfirmDown || !view.Node(r.Node).Alive() || c.Proof.Incarnation != 0 {
		return ""
	}
	return "node " + r.Node + " is not down: this node hears it. Stop its cluster services, or switch it off. The cluster notices its silence " +
		"at once, and then you can confirm it"
}

// bringHome requests each group that is online nowhere on its home node, if that node is up.
func (o *Operations) bringHome(ctx context.Context, who api.Caller, r api.Request, reply api.Reply) (api.Reply, error) {
	view := o.View()
	for i := range view.Definition.ResourceGroups {
		g := &view.Definition.ResourceGroups[i]
		if held, _ := view.Group(g.Name).Holder(); held != "" || g.Concurrent() || len(g.Nodes) == 0 || !view.Node(g.Nodes[0]).Up() ||
			awaitsSource(view, g.Name) {
			continue
		}
		one, err := o.request(ctx, who, api.Request{ID: member.PartID(r.ID, g.Name), Op: api.OpOnline, Groups: []string{g.Name}, Node: g.Nodes[0]}, false)
		if err != nil {
			return reply, err
		}
		if one.Refused != "" {
			reply.Warnings = append(reply.Warnings, one.Refused)
			continue
		}
		reply.Index, reply.Already = max(reply.Index, one.Index), reply.Already && one.Already
	}
	return reply, nil
}

// unknownNames returns an error if the request names anything that is not in the definition.
func unknownNames(view *state.State, r api.Request) error {
	if view.Definition == nil {
		return api.Errorf(api.CodeNotConfigured, "the cluster has no definition yet")
	}
	for _, g := range r.Groups {
		if view.Definition.Group(g) == nil {
			return api.Errorf(api.CodeNotFound, "no resource group %q; there are: %s", g, phrase.ListOr(view.GroupNames(), "none"))
		}
	}
	for _, n := range append(append([]string{}, r.Nodes...), r.Node) {
		if n != "" && view.Definition.Node(n) == nil {
			return api.Errorf(api.CodeNotFound, "no node %q; there are: %s", n, phrase.ListOr(view.NodeNames(), "none"))
		}
	}
	return nil
}

// confirmFormers applies the operator's confirmation to the node's earlier boots, if they still hold something. For a
// node that is up again, it is about those alone.
func confirmFormers(v *state.State, r api.Request, commands []*state.Command) []*state.Command {
	n := v.Node(r.Node)
	if n == nil || len(n.Former) == 0 {
		return commands
	}
	var out []*state.Command
	if !n.Alive() {
		out = commands
	}
	for _, f := range n.Former {
		out = append(out, &state.Command{Proof: &state.Proof{Node: r.Node, Incarnation: f.Incarnation, Kind: state.ProofOperator, Sentence: confirmSentence(r)}})
	}
	return out
}

func confirmSentence(r api.Request) string {
	return "the operator confirms that node " + r.Node + " is down" + phrase.If(r.Reason != "", ": "+r.Reason)
}
