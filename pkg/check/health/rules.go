package health

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

// Classes, in the words of clmgr.
const (
	aCluster = "cluster"
	aGroup   = "resource_group"
	aNode    = "node"
	aNetwork = "network"
	aApp     = "application_controller"

	aCondition = "condition"
)

// rules are applied in this order. A rule may skip objects that an earlier one has reported.
var rules = []func(*judge){
	notConfigured, cutOff, starting, witnessAlone, noQuorum, stale, noLeader, clusterStopped,
	siteAwaited, groupError, groupUnknown, changeFailed, groupLeft, copyApart, startBlocked, groupRecovering, serviceAwaited, groupMoving,
	groupOffline, groupLacksData, groupBarred, groupNowhere,
	applicationFailed, parentDown, conditionUnmet, notMonitored, resourceLost, changeWaiting, groupSuspended, groupUnmanaged,
	leftOut, siteDown, nodeQuarantined, witnessDown, nodeDown, nodeStopped, concerns, routeFailed, quorumRisk, fenceDown, backupUnusable, networkDown,
	conditionFailed, conditionUnknown, groupsTogether, groupsBoundApart, otherWarnings, oneCopy, standbyFailed, copyKept, noTakeover, noStandby,
	siteUnset, siteLoss, turnTaken, unsynced,
}

func notConfigured(j *judge) {
	if c := &j.st.Cluster; c.State == api.ClusterNotConfigured && c.LeftOutBy != "" && c.LocalNode != "" {
		j.add(j.ofCluster(problem.LeftOut).With("other", c.LeftOutBy))
	} else if c.State == api.ClusterNotConfigured {
		j.add(problem.NotConfigured.New())
	}
}

// cutOff comes before noQuorum, whose advice would be harmful here: the lease shows that the rest of the cluster lives.
func cutOff(j *judge) {
	if c := &j.st.Cluster; c.CutOff && c.Stale() {
		j.add(j.ofCluster(problem.CutOff))
	}
}

// starting comes before noQuorum, because a daemon without the definition watches no node, and so hears none.
func starting(j *judge) {
	if c := &j.st.Cluster; len(j.st.Nodes) == 0 && c.Leader != "" && len(c.Quorum.RefusedBy) == 0 {
		j.add(j.ofCluster(problem.StateUnread))
	}
}

func stale(j *judge) {
	c := &j.st.Cluster
	stall := slices.IndexFunc(j.st.Concerns, func(p api.Problem) bool { return p.Code == problem.DiskStalled.Code })
	stop := slices.IndexFunc(j.st.Concerns, func(p api.Problem) bool { return p.Code == problem.StopUnconfirmed.Code })
	switch gone := j.deadmanGone(c.LocalNode); {
	case !c.Stale():
	case gone != nil:
		takeRemedy(j.add(j.ofCluster(problem.StaleWithoutLease)), gone)
	case stop >= 0 && c.Leader != "":
		takeRemedy(j.add(j.ofCluster(problem.StaleByStop).With("held", j.st.Concerns[stop].Group)), &j.st.Concerns[stop])
	case stall >= 0:
		j.add(j.ofCluster(problem.StaleByDisk).Because(j.st.Concerns[stall].What))
	case c.AgeSeconds == nil:
		j.add(j.ofCluster(problem.StaleSinceStart))
	default:
		j.add(j.ofCluster(problem.Stale).With("seconds", fmt.Sprintf("%.0f", *c.AgeSeconds)))
	}
}

// noLeader covers the gap between two leaders, or the start of a longer outage: the status is still fresh, but may
// already be out of date.
func noLeader(j *judge) {
	if q := &j.st.Cluster.Quorum; !q.Have && q.Voters > 0 {
		j.add(j.ofCluster(problem.NoLeader).Because(q.Sentence))
	}
}

func clusterStopped(j *judge) {
	st := j.st
	nodes := st.ServingNodes()
	if len(nodes) == 0 || slices.ContainsFunc(nodes, func(n *api.Node) bool { return n.State != api.NodeOffline && n.State != api.NodeDead }) {
		return
	}
	for i := range st.Groups { // a start of cluster services does not help a group whose data is on a node that is down
		current := st.Groups[i].Copies.Where(api.CopyCurrent)
		j.seen[aGroup+" "+st.Groups[i].Name] = len(current) == 0 || slices.ContainsFunc(current, func(node string) bool { return !absent(st.Node(node)) })
	}
	for _, n := range nodes {
		if n.State == api.NodeOffline {
			j.seen[aNode+" "+n.Name] = true
		}
	}
	c := j.ofCluster(problem.ClusterStopped)
	var dead, off []string
	for _, n := range nodes {
		if n.State == api.NodeDead {
			dead = append(dead, n.Name)
		} else {
			off = append(off, n.Name)
		}
	}
	// An operator stops the services of all nodes on purpose. When the last node that served has failed, it is an
	// outage.
	if len(dead) > 0 && len(off) > 0 && slices.ContainsFunc(st.Groups, func(g api.Group) bool { return g.Wanted != api.GroupOffline }) {
		c = c.OfKind(problem.LastNodeFailed).With("dead", join(dead)+are(dead)).With("nodes", join(off)).With("list", strings.Join(off, ","))
		groupLacksData(j) // its remedy comes first
	} else if len(off) == 0 && slices.ContainsFunc(st.Groups, func(g api.Group) bool { return g.Wanted != api.GroupOffline }) {
		c = c.OfKind(problem.AllNodesFailed)
	}
	j.add(c)
}

// eachGroup calls f for each group that no earlier rule has reported.
func (j *judge) eachGroup(f func(g *api.Group)) {
	for i := range j.st.Groups {
		if g := &j.st.Groups[i]; !j.reported(aGroup, g.Name) {
			f(g)
		}
	}
}

// eachFirstInstance is like eachGroup, for the groups that have an instance in a state.
func (j *judge) eachFirstInstance(state string, f func(g *api.Group, in *api.Instance)) {
	j.eachGroup(func(g *api.Group) {
		if k := slices.IndexFunc(g.Instances, func(i api.Instance) bool { return i.State == state }); k >= 0 {
			f(g, &g.Instances[k])
		}
	})
}

func groupError(j *judge) {
	j.eachFirstInstance(api.GroupError, func(g *api.Group, in *api.Instance) {
		kind := problem.GroupError
		if runs(g) {
			kind = problem.GroupErrorButServes
		} else if in.Stuck {
			kind = problem.GroupStuck
		}
		p := j.add(kind.About(g.Name).On(in.Node).Because(cmp.Or(in.Reason, g.Sentence)))
		p.Since = in.Since
		for _, c := range j.st.Concerns { // another try cannot help while the disk is silent
			if c.Code == problem.DiskSilent.Code && c.Severity == api.SeverityError && c.Group == g.Name && c.Node == in.Node {
				p.Advice, p.Command = c.Advice, c.Command
			}
		}
	})
}

func groupUnknown(j *judge) {
	j.eachFirstInstance(api.Unknown, func(g *api.Group, in *api.Instance) {
		c := problem.GroupUnknown.About(g.Name).On(in.Node).Because(cmp.Or(g.Why, in.Reason))
		if g.Forecast != "" {
			c = c.OfKind(problem.TakeoverAwaited).With("forecast", g.Forecast).Because(in.Reason)
		}
		if n := j.st.Node(in.Node); n != nil && n.LeftOut {
			c = c.OfKind(problem.GroupOnNodeLeftOut).From(nil)
		} else if in.Was != "" && in.Node == j.st.Cluster.LocalNode && !j.st.Cluster.Stale() { // it has just booted
			c = c.OfKind(problem.GroupUnprobed).Because(in.Reason)
		} else if n != nil && !absent(n) && g.Forecast == "" {
			c = c.OfKind(problem.GroupOfEarlierBoot).Because(in.Reason)
			if slices.ContainsFunc(j.st.Offers, func(o api.Offer) bool { return o.Command == c.Command() && o.Refused != "" }) {
				c.Kind = problem.GroupUnprobed // no earlier boot has it, as after a forced configuration
			}
		}
		p := j.add(c)
		if n := j.st.Node(in.Node); n != nil { // the instance's own time is when the group started
			p.Since = n.Since
		}
	})
}

// groupRecovering is an alarm, unlike a planned move: nobody has chosen this outage, and it may not end.
func groupRecovering(j *judge) {
	j.eachGroup(func(g *api.Group) {
		busy := g.Queued != nil || slices.ContainsFunc(g.Instances, func(i api.Instance) bool {
			return i.State == api.GroupAcquiring || i.State == api.GroupReleasing
		})
		if g.Recovery == nil || !busy || g.Wanted == api.GroupOffline {
			return
		}
		kind := problem.GroupRecovering
		if g.Recovery.Again && runs(g) {
			kind = problem.StartRetriedButServes
		} else if g.Recovery.Again {
			kind = problem.StartRetried
		} else if node := j.dragsOn(g); node != "" {
			j.add(problem.RecoveryDrags.About(g.Name).On(node).Because(g.Recovery.Why))
			return
		} else if node := j.slowOn(g); node != "" {
			j.add(problem.RecoverySlow.About(g.Name).On(node).Because(g.Recovery.Why))
			return
		}
		j.add(kind.About(g.Name).Because(g.Recovery.Why))
	})
}

// groupMoving reports steps that are in progress or queued: as information, or as a warning if they take too long.
func groupMoving(j *judge) {
	kinds := map[string]*problem.Kind{"release": problem.GroupStopping, "restart": problem.GroupRestarting, api.StepRoute: problem.RouteAwaited}
	for i := range j.st.Pending {
		if step := &j.st.Pending[i]; step.Group != "" && !j.reported(aGroup, step.Group) && !Unrouted(j.st, step.Group) {
			j.addStep(step, cmp.Or(kinds[step.Op], problem.GroupStarting), problem.GroupSlow)
		}
	}
	j.eachGroup(func(g *api.Group) {
		if g.Queued != nil {
			j.addStep(g.Queued, problem.GroupQueued, problem.GroupWaitsLong)
		}
	})
}

// addStep records a step, as the kind slow if it takes too long.
func (j *judge) addStep(step *api.PendingStep, kind, slow *problem.Kind) {
	c := kind.About(step.Group).On(step.Node).Because(step.Reason)
	if limit := j.st.Cluster.SlowSeconds; step.Since != nil && limit > 0 && j.st.Time.Sub(*step.Since).Seconds() > limit {
		c = c.OfKind(slow).With("step", c.What()).With("seconds", fmt.Sprintf("%.0f", limit))
	}
	j.add(c).Since = step.Since
}

func groupOffline(j *judge) {
	j.eachGroup(func(g *api.Group) {
		if g.Wanted == api.GroupOffline && !runs(g) {
			c := problem.GroupOffline.About(g.Name).Because(g.Sentence)
			if len(g.Nodes) > 0 && len(running(j.st, g.Nodes)) == 0 {
				c = c.OfKind(problem.GroupWithoutServices).With("nodes", join(g.Nodes)).With("first", g.Nodes[0])
			}
			j.add(c)
		}
	})
}

func groupNowhere(j *judge) {
	j.eachGroup(func(g *api.Group) {
		if runs(g) || len(g.Instances) == 0 {
			return
		}
		c := problem.GroupNowhere.About(g.Name).Because(cmp.Or(g.Why, g.Sentence))
		switch {
		case g.Forecast != "" && slices.ContainsFunc(j.st.Concerns, func(p api.Problem) bool { return holdsUp(j.st, &p, g.Name) }):
			c.Kind = problem.GroupHeldUp
		case g.Forecast != "":
			c = c.OfKind(problem.GroupStartsSoon).With("forecast", g.Forecast)
		case g.Suspended:
			c.Kind = problem.SuspendedNowhere
		case g.AwaitsRequest != "":
			c = c.OfKind(problem.HomeAwaited).With("other", g.AwaitsRequest)
		}
		j.add(c)
	})
}

func applicationFailed(j *judge) {
	for i := range j.st.Groups {
		g := &j.st.Groups[i]
		for _, a := range g.Applications {
			if a.State != api.AppFailed || j.reported(aApp, a.Name) {
				continue
			}
			kind, to := problem.ApplicationFailed, ""
			if a.Restarting && j.overdue(a.Since, usualRecovery) {
				kind = problem.RestartDrags
			} else if a.Restarting {
				kind = problem.ApplicationRestarting
			} else if ready := Standbys(j.st, g); len(ready) > 0 && len(g.OnlineOn()) == 1 && !g.Suspended {
				kind, to = problem.ApplicationFailedBesideStandby, ready[0]
			}
			j.add(kind.About(a.Name).In(g.Name).On(a.Node).Because(a.Reason).With("to", to)).Since = a.Since
		}
	}
}

func notMonitored(j *judge) {
	for i := range j.st.Groups {
		g := &j.st.Groups[i]
		for _, a := range g.Applications {
			if (a.State != api.AppMonFailed && a.State != api.AppSuspended) || g.Suspended || j.reported(aApp, a.Name) {
				continue
			}
			kind := problem.NotMonitored
			if a.State == api.AppSuspended {
				kind = problem.MonitorsSuspended
			}
			j.add(kind.About(a.Name).In(g.Name).On(a.Node).Because(a.Reason)).Since = a.Since
		}
	}
}

func resourceLost(j *judge) {
	j.eachGroup(func(g *api.Group) {
		for i := range g.Resources {
			r := &g.Resources[i]
			on := g.On(r.Node)
			if r.Kind == "application" || on == nil || on.State != api.GroupOnline || r.State != "degraded" && r.State != "stopped" {
				continue
			}
			class := r.Kind
			if class == "file_systems_of" { // FILESYSTEM=ALL is named after its volume group
				class = "volume_group"
			}
			j.add(problem.OwnResourceLost.About(g.Name).Because(r.Detail).With("resource", strings.ReplaceAll(r.Kind, "_", " ")+" "+r.Name).
				With("state", r.State).With("holder", r.Node).With("class", class).With("name", r.Name))
		}
	})
}

// changeOf finds the first change of a group that has failed, or the first that has not.
func changeOf(g *api.Group, failed bool) (node string, c *api.InstanceChange) {
	for i := range g.Instances {
		in := &g.Instances[i]
		if k := slices.IndexFunc(in.Changes, func(c api.InstanceChange) bool { return (c.Failed != "") == failed }); k >= 0 && in.State != api.GroupOffline {
			return in.Node, &in.Changes[k]
		}
	}
	return "", nil
}

// changeFailed is an error although the group is ONLINE: a part of it is stopped, and nothing watches that part.
func changeFailed(j *judge) {
	j.eachGroup(func(g *api.Group) {
		if node, c := changeOf(g, true); c != nil {
			j.add(problem.ChangeFailed.About(g.Name).On(node).Because(c.Sentence))
		}
	})
}

// changeWaiting reports a pending change: as information, or as a warning if it takes too long. A suspended or
// unmanaged group has its own warning.
func changeWaiting(j *judge) {
	j.eachGroup(func(g *api.Group) {
		if node, c := changeOf(g, false); c != nil && !g.Suspended && g.On(node).State == api.GroupOnline {
			j.addStep(&api.PendingStep{Group: g.Name, Node: node, Reason: c.Sentence, Since: c.Since}, problem.ChangeWaiting, problem.GroupWaitsLong)
		}
	})
}

func groupSuspended(j *judge) {
	for i := range j.st.Groups {
		if g := &j.st.Groups[i]; g.Suspended && g.Wanted != api.GroupOffline {
			j.add(problem.GroupSuspended.About(g.Name))
		}
	}
}

func groupUnmanaged(j *judge) {
	j.eachFirstInstance(api.GroupUnmanaged, func(g *api.Group, in *api.Instance) {
		kind := problem.GroupUnmanaged
		if n := j.st.Node(in.Node); n != nil && n.State == api.NodeUnmanaged {
			kind = problem.HolderUnmanaged
		}
		j.add(kind.About(g.Name).With("holder", in.Node).Because(in.Reason)).Since = in.Since
	})
}

func (j *judge) eachNode(f func(n *api.Node)) {
	for i := range j.st.Nodes {
		if n := &j.st.Nodes[i]; !j.reported(aNode, n.Name) {
			f(n)
		}
	}
}

func nodeQuarantined(j *judge) {
	j.eachNode(func(n *api.Node) {
		if n.State == api.NodeQuarantined {
			j.add(problem.NodeQuarantined.About(n.Name).Because(n.Reason)).Since = n.Since
		}
	})
}

func nodeDown(j *judge) {
	kinds := map[string]*problem.Kind{api.NodeDead: problem.NodeDown, api.NodeSilent: problem.NodeSilent, api.NodeIsolated: problem.NodeIsolated}
	j.eachNode(func(n *api.Node) {
		switch kind, gone := kinds[n.State], j.deadmanGone(n.Name); {
		case kind == nil:
		case gone != nil:
			p := j.add(problem.NodeWithoutLease.About(n.Name))
			p.Since = n.Since
			takeRemedy(p, gone)
		default:
			j.add(kind.About(n.Name).Because(n.Reason)).Since = n.Since
		}
	})
}

// DeadmanGone is the code of the concern that a daemon cannot reach its deadman.
const DeadmanGone = "deadman_gone"

// deadmanGone returns that concern of a node, or nil. The deadman makes the lease requests, so a node without one looks
// as if its networks had failed.
func (j *judge) deadmanGone(node string) *api.Problem {
	for i := range j.st.Concerns {
		if p := &j.st.Concerns[i]; p.Code == DeadmanGone && p.Node == node {
			return p
		}
	}
	return nil
}

// lacksServices reports whether an operator has stopped the cluster services of a node whose daemon runs.
func lacksServices(n *api.Node) bool {
	return n.State == api.NodeOffline && n.Incarnation > 0 || n.State == api.NodeUnmanaged
}

// nodeStopped leaves a node with unmanaged groups to groupUnmanaged, which gives the same advice.
func nodeStopped(j *judge) {
	j.eachNode(func(n *api.Node) {
		leftRunning := n.State == api.NodeUnmanaged && slices.ContainsFunc(j.st.Groups, func(g api.Group) bool {
			in := g.On(n.Name)
			return in != nil && in.State == api.GroupUnmanaged
		})
		if lacksServices(n) && !leftRunning {
			j.add(problem.NodeStopped.About(n.Name)).Since = n.Since
		}
	})
}

// quorumRisk reports missing votes. If a node is down, that is the cause, and its own rule gives the advice.
func quorumRisk(j *judge) {
	q := &j.st.Cluster.Quorum
	if k := slices.IndexFunc(j.findings, isQuorumRisk); k >= 0 {
		j.found = append(j.found, j.findings[k])
	} else if len(j.st.ServingNodes()) > 1 && q.Have && q.Spare() == 0 {
		c := j.ofCluster(problem.QuorumRisk).WithNumber("votes", q.Alive).WithNumber("voters", q.Voters)
		if k := slices.IndexFunc(j.st.Nodes, func(n api.Node) bool { return n.Voter && absent(&n) }); k >= 0 {
			c = c.OfKind(problem.VoterAway).With("voter", j.st.Nodes[k].Name)
		}
		j.add(c)
	}
}

func isQuorumRisk(p api.Problem) bool {
	return p.Code == problem.QuorumRisk.Code
}

func absent(n *api.Node) bool {
	return n.State == api.NodeDead || n.State == api.NodeSilent || n.State == api.NodeIsolated
}

// concerns passes on what the nodes have reported to each other.
func concerns(j *judge) {
	for _, p := range j.st.Concerns {
		j.found = append(j.found, p) // not add: a concern must not hide what a later rule finds about the same object
		if p.Group != "" && p.Class != aGroup && p.Class != aApp {
			j.alsoAbout(aGroup, p.Group, p)
		}
		if p.Node != "" && p.Class != aNode && p.Class != aNetwork {
			j.alsoAbout(aNode, p.Node, p)
		}
	}
}

func fenceDown(j *judge) {
	for i := range j.st.Fences {
		if f := &j.st.Fences[i]; f.State == api.FenceDown {
			kind := problem.FenceDown
			if f.FalseOff {
				kind = problem.FenceFalseOff
			} else if f.OffFailed {
				kind = problem.FenceOffFailed
			}
			p := j.add(kind.About(f.Name).Because(f.Sentence))
			if !f.Since.IsZero() {
				p.Since = &f.Since
			}
		}
	}
}

func backupUnusable(j *judge) {
	for i := range j.st.Cluster.Backups {
		if b := &j.st.Cluster.Backups[i]; b.State == api.BackupUnusable {
			j.add(problem.SpareUnusable.About(b.Name).With("device", b.Device).Because(b.Sentence))
		}
	}
}

func networkDown(j *judge) {
	for i := range j.st.Nodes {
		n := &j.st.Nodes[i]
		if j.reported(aNode, n.Name) {
			continue
		}
		for _, w := range n.Networks {
			if w.State != api.Down {
				continue
			}
			c, groups := problem.NetworkDown.About(w.Name).On(n.Name).Because(w.Reason), cutOffBy(j.st, w.Name, n.Name)
			if len(groups) > 0 {
				c = c.OfKind(problem.NetworkDownUnderGroups).With("groups", Some(groups))
			}
			p := *j.add(c)
			for _, name := range groups {
				j.alsoAbout(aGroup, name, p)
			}
		}
	}
}

// otherWarnings passes on the daemon's warnings that no rule has reported.
func otherWarnings(j *judge) {
	j.found = append(j.found, slices.DeleteFunc(slices.Clone(j.findings), isQuorumRisk)...)
}

func unsynced(j *judge) {
	if j.st.Cluster.Unsynced {
		j.add(j.ofCluster(problem.Unsynced))
	}
}

func are(names []string) string {
	if len(names) == 1 {
		return " is"
	}
	return " are"
}

// join formats a list for a sentence: "node1, node2 and node3".
func join(names []string) string {
	if n := len(names); n > 1 {
		return strings.Join(names[:n-1], ", ") + " and " + names[n-1]
	}
	return strings.Join(names, "")
}
