package state

import (
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// requested finds the group of an operator's request, and refuses it if there is none.
func (t *tx) requested(group string) (*cluster.ResourceGroup, *Group) {
	d, g := t.s.definition(group), t.s.Groups[group]
	if d == nil || g == nil {
		t.refuse("there is no group %s in the definition", group)
		return nil, nil
	}
	return d, g
}

// moveGroup makes the node the group's first priority. For a concurrent group it requests an instance there.
func (t *tx) moveGroup(group, node string, anew bool) {
	d, g := t.requested(group)
	switch {
	case d == nil:
		return
	case !d.Has(node):
		t.refuse("node %s is not in the list of group %s", node, group)
		return
	case d.Concurrent():
		t.onlineConcurrent(d, node)
		return
	}
	holder, i := g.Holder()
	if holder == node && (i.State == Online || i.State == Acquiring) && !g.Offline && g.Override != nil && g.Override.Node == node {
		return // already the case
	}
	t.event(EventExternalStateChange, node, group, "group %s is to run on node %s: asked by %s", group, node, t.by())
	w := t.group(group)
	w.Override = &Override{Node: node, By: t.e.Command.By, At: t.at()}
	if def := t.s.Definition; len(def.Conditions) > 0 || slices.ContainsFunc(def.Dependencies, func(x cluster.Dependency) bool { return len(x.Apart) > 0 }) {
		w.Override.Index = t.e.Index
	}
	w.Offline, w.Dynamic, w.Retry = false, 0, nil
	t.unmark(group, node)
	t.supersede(group, node)
	supersedeInOtherSites(t, group, node)
	t.again(d, PhaseRequest)
	if anew {
		t.afterRelease(d)
	}
}

// supersede forgets the operator's older placements of the group's same-node set, and its members' failures on the
// node, because the set moves as a whole.
func (t *tx) supersede(group, node string) {
	for _, other := range t.s.Definition.MovesWith(group)[1:] {
		if g := t.s.Groups[other]; g != nil {
			if g.Override != nil {
				t.group(other).Override = nil
			}
			t.unmark(other, node)
		}
	}
}

func (t *tx) onlineGroup(c *OnlineGroup) {
	d, _ := t.requested(c.Group)
	switch {
	case d == nil:
	case c.Node != "":
		nameFirstSource(t, d, c.Node)
		t.moveGroup(c.Group, c.Node, c.Anew)
	case d.Concurrent():
		t.onlineConcurrent(d, "")
	default:
		t.event(EventExternalStateChange, "", c.Group, "group %s is to be online: asked by %s", c.Group, t.by())
		w := t.group(c.Group)
		w.Offline, w.Retry = false, nil
		t.again(d, PhaseRequest)
		if c.Anew {
			t.afterRelease(d)
		}
	}
}

// afterRelease lets an exclusive group that is being taken offline start again once the release finishes, because the
// operator's latest request wins. The release itself continues, and no other node can have the group until it is
// reported.
func (t *tx) afterRelease(d *cluster.ResourceGroup) {
	for _, node := range d.Nodes {
		i := t.s.Groups[d.Name].Instances[node]
		if i != nil && i.Held && i.State == Releasing && (i.Cause == CauseOffline || i.Cause == CauseStop) {
			t.instance(d.Name, node).Cause = CauseAnew
		}
	}
}

// again ends the recovery chain and ERROR of an exclusive group, and tries a failed release again.
func (t *tx) again(d *cluster.ResourceGroup, phase Phase) {
	g := t.group(d.Name)
	g.Tried, g.ErrorForNetwork = nil, false
	t.endErrors(d)
	if free(g) {
		g.Phase, g.Intent = phase, nil
		return
	}
	t.startOver(d)
}

// startOver retries failed releases. Whatever their original purpose, the group should now run.
func (t *tx) startOver(d *cluster.ResourceGroup) {
	t.releaseAgain(d)
	for _, node := range d.Nodes {
		if i := t.s.Groups[d.Name].Instances[node]; i != nil && i.Held && i.State == Error && i.Retry {
			t.instance(d.Name, node).Cause = CauseMove
		}
	}
}

// releaseAgain lets the planner ask the nodes to retry their failed releases. Nothing is assumed to have stopped.
func (t *tx) releaseAgain(d *cluster.ResourceGroup) {
	for _, node := range d.Nodes {
		i := t.s.Groups[d.Name].Instances[node]
		if i == nil || !i.Held || i.State != Error || !t.s.Current(node, i.Incarnation) {
			continue
		}
		t.instance(d.Name, node).Retry = true
	}
}

func (t *tx) onlineConcurrent(d *cluster.ResourceGroup, node string) {
	t.event(EventExternalStateChange, node, d.Name, "group %s is to be online%s: asked by %s", d.Name, onNode(node), t.by())
	g := t.group(d.Name)
	g.Offline = false
	if n := t.s.Nodes[node]; n != nil && n.Services == ServicesManual { // there it starts only at the operator's request
		g.Override = &Override{Node: node, By: t.e.Command.By, At: t.at()}
	}
	if g.Phase == PhaseError || g.Phase == PhaseParked {
		g.Phase = PhaseStart
	}
	for _, n := range d.Nodes {
		if node != "" && n != node {
			continue
		}
		g.OfflineOn = without(g.OfflineOn, n)
		t.unmark(d.Name, n)
		if i := g.Instances[n]; i != nil && !i.Held && i.State == Error {
			w := t.instance(d.Name, n)
			w.Again = nil
			t.turn(w, Offline, "")
		}
	}
	t.startOver(d)
}

func (t *tx) offlineGroup(c *OfflineGroup) {
	d, g := t.requested(c.Group)
	if d == nil {
		return
	}
	if c.Node != "" && !d.Has(c.Node) {
		t.refuse("node %s is not in the list of group %s", c.Node, c.Group)
		return
	}
	if c.Node != "" && d.Concurrent() {
		t.event(EventExternalStateChange, c.Node, c.Group, "group %s is to be offline on node %s: asked by %s", c.Group, c.Node, t.by())
		t.group(c.Group).OfflineOn = with(g.OfflineOn, c.Node)
		t.endErrors(d)
		return
	}
	if holder, _ := g.Holder(); c.Node != "" && holder != c.Node {
		i := g.Instances[c.Node]
		if i == nil || i.State != Error && i.State != TempError {
			return // already the case
		}
	}
	t.event(EventExternalStateChange, c.Node, c.Group, "group %s is to be offline: asked by %s", c.Group, t.by())
	w := t.group(c.Group)
	w.Offline, w.Override, w.ErrorForNetwork, w.Retry = true, nil, false, nil
	t.endErrors(d)
	if free(w) {
		w.Phase, w.Intent, w.Tried = PhaseParked, nil, nil
	}
}

func (t *tx) unsetPriority(c *UnsetPriority) {
	d, g := t.requested(c.Group)
	if d == nil || g.Override == nil {
		return
	}
	t.group(c.Group).Override = nil
	t.event(EventExternalStateChange, "", c.Group, "the placement of group %s on node %s is forgotten: asked by %s", c.Group, g.Override.Node, t.by())
}

func (t *tx) suspendGroup(group string, suspend bool) {
	d, g := t.requested(group)
	if d == nil || g.Suspended == suspend {
		return
	}
	t.group(group).Suspended = suspend
	for node, i := range g.Instances {
		if i.Outlived != "" { // the operator has taken over, and a resume stops nothing
			t.instance(group, node).Outlived = ""
		}
	}
	words := "resumed"
	if suspend {
		words = "suspended: the cluster watches it and does not touch it"
	}
	t.event(EventExternalStateChange, "", group, "group %s is %s: asked by %s", group, words, t.by())
}

func (t *tx) clearGroup(c *ClearGroup) {
	d, g := t.requested(c.Group)
	if d == nil {
		return
	}
	changes := c.Changes && !g.Suspended && clearChanges(t, d)
	if !changes && len(g.Marks) == 0 && len(g.Tried) == 0 && g.Phase != PhaseError && !anyState(g, Error) && !anyState(g, TempError) && !anyFailed(g, c.Restarting) {
		return // there is nothing to clear
	}
	t.event(EventExternalStateChange, "", c.Group, "the errors of group %s are cleared by %s", c.Group, t.by())
	w := t.group(c.Group)
	w.Dynamic, w.Retry = 0, nil
	if holder, i := g.Holder(); c.Changes && i != nil && i.State == Online {
		// The move failed, and only its mark kept the planner from stopping the groups to retry it.
		forgetPlacement(t, c.Group, func(node string) bool { return node != holder && g.Marks[node] != nil })
	}
	if c.Restart && !g.Suspended {
		t.restartFailed(d, c.Restarting)
	}
	for _, node := range d.Nodes {
		t.unmark(c.Group, node)
		if i := t.s.Groups[c.Group].Instances[node]; i != nil && i.Failed && i.State == Online {
			t.instance(c.Group, node).Failed = false // if it still fails, its node reports that again
		}
	}
	switch g = t.s.Groups[c.Group]; {
	case g.Phase == PhaseError && !d.Concurrent() && free(g):
		t.retry(d)
	default:
		w.Tried, w.ErrorForNetwork = nil, false
		t.endErrors(d)
		t.releaseAgain(d)
	}
}

func (t *tx) unmanageGroup(c *UnmanageGroup) {
	d, g := t.requested(c.Group)
	if d == nil {
		return
	}
	for _, node := range d.Nodes {
		i := g.Instances[node]
		if i == nil || !i.Held || i.State != Online && i.State != Acquiring || !t.s.Current(node, i.Incarnation) {
			continue
		}
		t.turn(t.instance(c.Group, node), Unmanaged, "unmanaged by "+t.by())
		unmanageCopies(t, d, node)
		t.event(EventExternalStateChange, node, c.Group, "group %s is UNMANAGED on node %s: asked by %s", c.Group, node, t.by())
		if c.Anew {
			t.stopped(node)
		}
	}
}

func (t *tx) manageGroup(c *ManageGroup) {
	d, g := t.requested(c.Group)
	if d == nil {
		return
	}
	for _, node := range d.Nodes {
		i, n := g.Instances[node], t.s.Nodes[node]
		if i == nil || i.State != Unmanaged {
			continue
		}
		if !n.Up() {
			t.refuse("group %s cannot be managed on node %s: its cluster services are not up", c.Group, node)
			return
		}
	}
	for _, node := range d.Nodes {
		if i := g.Instances[node]; i != nil && i.State == Unmanaged {
			t.manage(d, node, t.s.Nodes[node].Incarnation)
			t.event(EventExternalStateChange, node, c.Group, "group %s is managed again on node %s: asked by %s", c.Group, node, t.by())
		}
	}
}

func onNode(node string) string {
	if node == "" {
		return ""
	}
	return " on node " + node
}
