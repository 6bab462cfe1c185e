package status

import (
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/util/unset"
)

// A status shows what was observed, and by which node. This node sees its own groups, but knows the others only from
// the log, which is reliable only while a leader is heard. After that a node may have died, and a group may run
// elsewhere or nowhere, so anything that cannot be known is UNKNOWN.

// observed adds the nodes' observations of their applications to a status, and removes anything that this node cannot
// know.
func (bd *Board) observed(s *api.Status, view *state.State) {
	for k := range s.Groups {
		g := &s.Groups[k]
		for x := range g.Applications {
			if a := &g.Applications[x]; a.State != api.Unknown {
				sayApplication(a, view.Instance(g.Name, a.Node), g.Suspended || monitorsSuspended(view, a.Name))
			}
		}
		for _, node := range g.Nodes {
			if r := view.Instance(g.Name, node).Restart; r != nil {
				s.Pending = append(s.Pending, api.PendingStep{Op: "restart", Group: g.Name, Node: node, Reason: problem.ReleasedAskedBy + r.By})
			}
		}
	}
	if s.Cluster.Stale() {
		bd.forget(s)
	}
	if n := s.Node(bd.Name()); n != nil {
		joined := bd.Incarnation(view) != 0
		doubtServices(n, joined && s.Cluster.AgeSeconds != nil)
		if !joined && !s.Cluster.Stale() && (n.Was == api.NodeNormal || n.Was == api.NodeLeaving) {
			doubtEarlierBoot(s, n.Name)
		}
		if !joined && n.State == api.NodeUnmanaged { // the groups that were left running have ended with that boot
			n.State, n.RawState, n.Reason = api.NodeOffline, api.RawInit, "cluster services are stopped"
		}
	}
}

// doubtServices corrects this node's own state while the view may date from an earlier boot or daemon. The deadman is
// then the only evidence, because it is armed only while cluster services manage a group. A stop is believed unless the
// deadman contradicts it, so that the last node of a cluster can be uninstalled.
func doubtServices(n *api.Node, caughtUp bool) {
	armed := n.Lease != nil && n.Lease.Armed
	running := n.State == api.NodeNormal || n.State == api.NodeLeaving
	stopped := n.State == api.NodeOffline || n.State == api.NodeUnmanaged
	if !caughtUp && (running && !armed || stopped && armed) {
		n.Reason, n.Was = "it was "+n.State+" before its daemon started, and has not caught up with the cluster yet", n.State
		n.State, n.RawState, n.Since = api.Unknown, api.Unknown, nil
	}
}

// doubtEarlierBoot corrects the groups that the log still has online on this node, although its deadman is not armed.
// They belong to its earlier boot. The log learns of the new one only after the node's probes, which may hang.
func doubtEarlierBoot(s *api.Status, node string) {
	for k := range s.Groups {
		g := &s.Groups[k]
		i := g.On(node)
		if i == nil || i.State != api.GroupOnline {
			continue
		}
		i.State, i.Was, i.Reason, i.Since = api.Unknown, i.State, "it was "+i.State+" before the daemon of "+node+" started", nil
		forgetParts(g, func(on string) bool { return on == node })
	}
}

// sayApplication shows an application as its node has reported it.
func sayApplication(a *api.Application, i state.Instance, suspended bool) {
	t := i.Apps[a.Name]
	if t != nil {
		a.Since = &t.At
	}
	switch {
	case t != nil && t.Trouble == state.TroubleUnwatched:
		a.State, a.Reason = api.AppMonFailed, t.Sentence
	case t != nil:
		a.State, a.Reason, a.Restarting = api.AppFailed, t.Sentence, t.Trouble == state.TroubleRestarting
	case suspended && a.State == api.AppMonitored:
		a.State = api.AppSuspended
	}
}

// forget marks as unknown everything that is known only from the log, which may have moved on without this node.
func (bd *Board) forget(s *api.Status) {
	when := "when the daemon of " + bd.Name() + " ended"
	heard := unset.TimeOrNil(s.Heard())
	if heard != nil {
		when = "at " + heard.UTC().Format(time.RFC3339) + ", when " + bd.Name() + " last heard a leader"
	}
	var here map[string]string
	if p := bd.here.Load(); p != nil {
		here = *p
	}
	for k := range s.Nodes {
		if n := &s.Nodes[k]; n.Name != bd.Name() {
			n.Reason, n.Was = "it was "+n.State+" "+when, n.State
			n.State, n.RawState, n.Leader, n.Since = api.Unknown, api.Unknown, false, heard
			for x := range n.Addresses {
				n.Addresses[x].State = api.Unknown
			}
			for x := range n.Networks {
				n.Networks[x].State = api.Unknown
			}
		}
	}
	for k := range s.Conditions {
		for x, r := range s.Conditions[k].Nodes { // even its own reports may not have reached the log
			s.Conditions[k].Nodes[x] = api.ConditionResult{Node: r.Node, State: api.ConditionUnknown, Reason: "last known state: " + r.State + ", " + when}
		}
	}
	for k := range s.Groups {
		g := &s.Groups[k]
		bd.forgetGroup(g, here[g.Name], when, heard)
		if self := s.Node(bd.Name()); self != nil && here[g.Name] == api.GroupOffline { // it has released the addresses, but cannot report that to the log
			for _, r := range g.Resources {
				for x := range self.Addresses {
					if a := &self.Addresses[x]; a.Kind == api.AddressService && a.Label == r.Name {
						a.State = api.Down
					}
				}
			}
		}
	}
}

func (bd *Board) forgetGroup(g *api.Group, here, when string, heard *time.Time) {
	g.Queued = nil
	forgetCopies(g)
	for k := range g.Instances {
		i := &g.Instances[k]
		was := i.State
		switch {
		case i.Node != bd.Name():
			i.State = api.Unknown
		case here == "":
			i.State = api.Unknown
		default:
			i.State = here
		}
		if i.State != was {
			if i.Reason, i.Due, i.Was, i.Since = "it was "+was+" "+when, "", was, nil; i.State == api.Unknown {
				i.Since = heard
			}
		}
	}
	online := slices.ContainsFunc(g.Instances, func(i api.Instance) bool { return i.Node == bd.Name() && i.State == api.GroupOnline })
	forgetParts(g, func(node string) bool { return !online || node != bd.Name() })
}

// forgetParts shows the group's resources and applications on some nodes as unknown.
func forgetParts(g *api.Group, on func(node string) bool) {
	for k := range g.Resources {
		if r := &g.Resources[k]; on(r.Node) {
			r.State, r.Detail = "unknown", ""
		}
	}
	for k := range g.Applications {
		if a := &g.Applications[k]; on(a.Node) {
			a.State, a.Reason = api.Unknown, ""
		}
	}
}

func monitorsSuspended(view *state.State, application string) bool {
	if view.Definition == nil {
		return false
	}
	a := view.Definition.ApplicationController(application)
	return a != nil && a.MonitorsSuspended
}
