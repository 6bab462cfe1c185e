package verdict

import (
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// A rule finds one kind of problem.
type rule struct {
	code     string
	severity api.Severity
	class    string
	look     func(*judge)
}

// Classes, in the words of clmgr.
const (
	aCluster = "cluster"
	aGroup   = "resource_group"
	aNode    = "node"
	aFence   = "fence_device"
	aVolume  = "repository"
	aNetwork = "network"
	aApp     = "application_controller"

	aCondition = "condition"
)

// rules are applied in this order. A rule may skip objects that an earlier one has reported.
var rules = []rule{
	{"not_configured", api.SeverityUnknown, aCluster, notConfigured},
	{"cut_off", api.SeverityUnknown, aCluster, cutOff},
	{"stale", api.SeverityUnknown, aCluster, starting},
	{"no_quorum", api.SeverityUnknown, aCluster, witnessAlone},
	{"no_quorum", api.SeverityUnknown, aCluster, noQuorum},
	{"stale", api.SeverityUnknown, aCluster, stale},
	{"no_leader", api.SeverityWarning, aCluster, noLeader},
	{"cluster_stopped", api.SeverityWarning, aCluster, clusterStopped},
	{"group_error", api.SeverityError, aGroup, groupError},
	{"group_unknown", api.SeverityError, aGroup, groupUnknown},
	{"change_failed", api.SeverityError, aGroup, changeFailed},
	{"group_recovering", api.SeverityWarning, aGroup, groupRecovering},
	{"group_moving", api.SeverityInfo, aGroup, groupMoving},
	{"group_offline", api.SeverityInfo, aGroup, groupOffline},
	{"group_nowhere", api.SeverityError, aGroup, groupLacksData},
	{"group_nowhere", api.SeverityError, aGroup, groupBarred},
	{"group_nowhere", api.SeverityError, aGroup, groupNowhere},
	{"application_failed", api.SeverityError, aApp, applicationFailed},
	{"condition_unmet", api.SeverityError, aCondition, conditionUnmet},
	{"not_monitored", api.SeverityWarning, aApp, notMonitored},
	{"resource_lost", api.SeverityWarning, aGroup, resourceLost},
	{"change_waiting", api.SeverityInfo, aGroup, changeWaiting},
	{"group_suspended", api.SeverityWarning, aGroup, groupSuspended},
	{"group_unmanaged", api.SeverityWarning, aGroup, groupUnmanaged},
	{"node_quarantined", api.SeverityWarning, aNode, nodeQuarantined},
	{"witness_down", api.SeverityWarning, aNode, witnessDown},
	{"node_down", api.SeverityWarning, aNode, nodeDown},
	{"node_stopped", api.SeverityInfo, aNode, nodeStopped},
	{"concern", api.SeverityWarning, aCluster, concerns},
	{"quorum_risk", api.SeverityWarning, aCluster, quorumRisk},
	{"fence_down", api.SeverityWarning, aFence, fenceDown},
	{"backup_unusable", api.SeverityWarning, aVolume, backupUnusable},
	{"network_down", api.SeverityWarning, aNetwork, networkDown},
	{"condition_failed", api.SeverityWarning, aCondition, conditionFailed},
	{"condition_unknown", api.SeverityWarning, aCondition, conditionUnknown},
	{"groups_together", api.SeverityWarning, aGroup, groupsTogether},
	{"warning", api.SeverityWarning, aCluster, otherWarnings},
	{"one_copy", api.SeverityWarning, aGroup, oneCopy},
	{"standby_failed", api.SeverityWarning, aGroup, standbyFailed},
	{"copy_kept", api.SeverityWarning, aGroup, copyKept},
	{"no_takeover", api.SeverityWarning, aGroup, noTakeover},
	{"no_standby", api.SeverityInfo, aGroup, noStandby},
	{"unsynced", api.SeverityInfo, aCluster, unsynced},
}

func notConfigured(j *judge) {
	if j.st.Cluster.State != api.ClusterNotConfigured {
		return
	}
	j.blind = true
	j.add(api.Problem{What: "this node does not belong to a cluster yet", Advice: "Create a cluster with clmgr add cluster, or join one",
		Command: "clmgr join cluster"})
}

// cutOff comes before noQuorum, whose advice would be harmful here: the lease shows that the rest of the cluster lives.
func cutOff(j *judge) {
	c := &j.st.Cluster
	if !c.CutOff || !c.Stale() {
		return
	}
	j.blind = true
	j.add(api.Problem{Object: c.Name, What: "no network connects " + c.LocalNode + " to the rest of the cluster",
		Why:    "the leader reaches it only through the repository volume, so it gives up its groups and does not learn where they run",
		Advice: "Repair the networks of " + c.LocalNode + ". To see the state of the cluster, run on another node", Command: "clmgr check -v"})
}

// starting comes before noQuorum, because a daemon without the definition watches no node, and so hears none. It also
// covers an older daemon, which calls its empty state current.
func starting(j *judge) {
	c := &j.st.Cluster
	if len(j.st.Nodes) > 0 || c.Leader == "" || len(c.Quorum.RefusedBy) > 0 {
		return
	}
	j.blind = true
	j.add(api.Problem{Object: c.Name, What: "the daemon of " + c.LocalNode + " has started, but has not read the cluster's state yet",
		Advice: "Wait a few seconds, or run on another node", Command: "clmgr check"})
}

// noQuorum reports that this node sees too few votes to elect a leader.
func noQuorum(j *judge) {
	c := &j.st.Cluster
	q := &c.Quorum
	missing, command := slices.Clone(q.Unheard), "clmgr confirm quorum_lost"
	if len(q.Unheard) > 0 {
		command += " DEAD=" + strings.Join(q.Unheard, ",")
	}
	if r := c.Repository; r != nil && r.Voter && !r.Alive {
		missing, command = append(missing, "the repository volume "+r.Name), command+" LOST="+r.Name
	}
	if c.Stale() && len(q.RefusedBy) > 0 { // they are alive, so forcing quorum here would create a second cluster
		j.blind = true
		j.add(api.Problem{Object: c.Name, What: fmt.Sprintf("the cluster does not let %s in", c.LocalNode),
			Why: fmt.Sprintf("%s refused its certificate, because %s was removed from the cluster or restored from an older copy", join(q.RefusedBy), c.LocalNode),
			Advice: fmt.Sprintf("Let it join again. Make a token on another node. On %s stop the daemon, remove the directory raft in its state directory, start the "+
				"daemon, and run clmgr join cluster", c.LocalNode),
			Command: "clmgr add token " + c.LocalNode})
		return
	}
	votes := q.Voters - len(missing)
	if !c.Stale() || len(missing) == 0 || votes >= q.Needed {
		return
	}
	j.blind = true
	names := join(missing)
	j.add(api.Problem{Object: c.Name, What: fmt.Sprintf("%s has no connection to a quorum of the cluster", c.LocalNode),
		Why:     fmt.Sprintf("%s gets no answer from %s, so only %d of %d votes are left, but %d are needed", c.LocalNode, names, max(0, votes), q.Voters, q.Needed),
		Advice:  fmt.Sprintf("Start %s again, or repair the network. Let this node continue alone only if you are sure that %s will never come back", names, names),
		Command: command, Risky: true})
}

func stale(j *judge) {
	c := &j.st.Cluster
	if !c.Stale() {
		return
	}
	j.blind = true
	if gone := j.deadmanGone(c.LocalNode); gone != nil {
		j.add(api.Problem{Object: c.Name, What: c.LocalNode + " gets no lease from the cluster's leader", Why: gone.Why,
			Advice: gone.Advice, Command: gone.Command})
		return
	}
	what := fmt.Sprintf("%s has not heard the cluster's leader since its daemon started", c.LocalNode)
	if c.AgeSeconds != nil {
		what = fmt.Sprintf("%s has not heard the cluster's leader for %.0f s", c.LocalNode, *c.AgeSeconds)
	}
	j.add(api.Problem{Object: c.Name, What: what, Why: "this node shows the state from before",
		Advice: "Run clmgr check on another node. If no node has newer information, check the networks between the nodes", Command: "clmgr query cluster"})
}

// noLeader covers the gap between two leaders, or the start of a longer outage: the status is still fresh, but may
// already be out of date.
func noLeader(j *judge) {
	c := &j.st.Cluster
	if j.blind || c.Quorum.Have || c.Quorum.Voters == 0 {
		return
	}
	j.add(api.Problem{Object: c.Name, What: "the cluster has no leader at this moment, so it cannot start or move groups", Why: c.Quorum.Sentence,
		Advice: "Wait a few seconds until another node becomes the leader. If this takes longer, check which nodes answer", Command: "clmgr query cluster"})
}

func clusterStopped(j *judge) {
	st := j.st
	nodes := st.ServingNodes()
	if len(nodes) == 0 || slices.ContainsFunc(nodes, func(n *api.Node) bool { return n.State != api.NodeOffline && n.State != api.NodeDead }) {
		return
	}
	for i := range st.Groups {
		j.seen[aGroup+" "+st.Groups[i].Name] = true
	}
	for _, n := range nodes {
		if n.State == api.NodeOffline {
			j.seen[aNode+" "+n.Name] = true
		}
	}
	p := api.Problem{Object: st.Cluster.Name, What: "cluster services are stopped on all nodes, so no group runs",
		Advice: "Start cluster services", Command: "clmgr online cluster"}
	var dead, off []string
	for _, n := range nodes {
		if n.State == api.NodeDead {
			dead = append(dead, n.Name)
		} else {
			off = append(off, n.Name)
		}
	}
	// An operator stops the services of all nodes on purpose. When the last node that served has failed, it is an outage.
	if len(dead) > 0 && len(off) > 0 && slices.ContainsFunc(st.Groups, func(g api.Group) bool { return g.Wanted != api.GroupOffline }) {
		p.Severity = api.SeverityError
		p.What = "no group runs, because " + join(dead) + are(dead) + " down and cluster services are stopped on " + join(off)
		p.Command = "clmgr online node " + strings.Join(off, ",")
	}
	j.add(p)
}

// eachGroup calls f for each group that no earlier rule has reported.
func (j *judge) eachGroup(f func(g *api.Group)) {
	for i := range j.st.Groups {
		if g := &j.st.Groups[i]; !j.told(aGroup, g.Name) {
			f(g)
		}
	}
}

func groupError(j *judge) {
	j.eachGroup(func(g *api.Group) {
		for i := range g.Instances {
			in := &g.Instances[i]
			if in.State != api.GroupError {
				continue
			}
			p := api.Problem{Object: g.Name, Node: in.Node, What: fmt.Sprintf("%s is in ERROR on %s", g.Name, in.Node), Why: orWhy(in.Reason, g.Sentence), Since: in.Since,
				Advice: "Repair the cause, then let the cluster try again", Command: "clmgr clear resource_group " + g.Name}
			if serves(g) {
				p.Severity = api.SeverityWarning
			}
			j.add(p)
			return
		}
	})
}

func groupUnknown(j *judge) {
	j.eachGroup(func(g *api.Group) {
		for i := range g.Instances {
			in := &g.Instances[i]
			if in.State != api.Unknown {
				continue
			}
			p := api.Problem{Object: g.Name, Node: in.Node, What: fmt.Sprintf("it is not known whether %s still runs on %s", g.Name, in.Node), Why: orWhy(g.Why, in.Reason),
				Advice:  fmt.Sprintf("The group starts elsewhere when %s is proven to be off. Confirm this only if you have checked it", in.Node),
				Command: "clmgr confirm node_down " + in.Node, Risky: true}
			if n := j.st.Node(in.Node); n != nil { // the instance's own time is when the group started
				p.Since = n.Since
			}
			if g.Forecast != "" {
				p.Severity, p.What, p.Why = api.SeverityWarning, fmt.Sprintf("%s does not answer; %s", in.Node, g.Forecast), in.Reason
				p.Advice, p.Command, p.Risky = "Wait while the cluster handles this", "clmgr explain "+g.Name, false
			}
			j.add(p)
			return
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
		p := api.Problem{Object: g.Name, What: g.Name + " is being recovered after a failure", Why: g.Recovery.Why,
			Advice: "Wait while the cluster handles this. To see how far it is", Command: "clmgr explain " + g.Name}
		if g.Recovery.Again {
			p.What, p.Advice = g.Name+" could not be started, and the cluster is trying again", "Repair the cause. To see where it has failed"
			if !serves(g) {
				p.Severity = api.SeverityError
			}
		}
		j.add(p)
	})
}

// groupMoving reports steps that are in progress or queued: as information, or as a warning if they take too long.
func groupMoving(j *judge) {
	for i := range j.st.Pending {
		step := &j.st.Pending[i]
		if step.Group == "" || j.told(aGroup, step.Group) {
			continue
		}
		p := j.step(step, moving(step))
		if p.Code != "" {
			p.Advice, p.Command = fmt.Sprintf("Find out on %s which command hangs", step.Node), "clmgr view log hacmp.out"
		}
		j.add(p)
	}
	j.eachGroup(func(g *api.Group) {
		if g.Queued == nil {
			return
		}
		p := j.step(g.Queued, fmt.Sprintf("%s waits for its start on %s", g.Name, g.Queued.Node))
		if p.Code != "" {
			p.Advice = "Find out what it waits for"
		}
		j.add(p)
	})
}

// step returns the notice for one step. It has its own code only if the step takes too long.
func (j *judge) step(step *api.PendingStep, what string) api.Problem {
	p := api.Problem{Object: step.Group, Node: step.Node, What: what, Why: step.Reason, Since: step.Since,
		Advice: "Wait until the cluster has finished", Command: "clmgr explain " + step.Group}
	if limit := j.st.Cluster.SlowSeconds; step.Since != nil && limit > 0 && j.st.Time.Sub(*step.Since).Seconds() > limit {
		p.Code, p.Severity = "group_slow", api.SeverityWarning
		p.What += fmt.Sprintf(", for more than %.0f s", limit)
	}
	return p
}

// moving describes a step in plain words.
func moving(step *api.PendingStep) string {
	switch step.Op {
	case "release":
		return fmt.Sprintf("%s is being stopped on %s", step.Group, step.Node)
	case "restart":
		return fmt.Sprintf("the applications of %s are being restarted on %s", step.Group, step.Node)
	}
	return fmt.Sprintf("%s is being started on %s", step.Group, step.Node)
}

func groupOffline(j *judge) {
	j.eachGroup(func(g *api.Group) {
		if g.Wanted == api.GroupOffline && !serves(g) {
			p := api.Problem{Object: g.Name, What: g.Name + " is offline because an operator stopped it", Why: g.Sentence,
				Advice: "Start it when it is needed again", Command: "clmgr online resource_group " + g.Name}
			if len(g.Nodes) > 0 && len(running(j.st, g.Nodes)) == 0 {
				p.What = g.Name + " is offline because cluster services do not run on " + join(g.Nodes)
				p.Advice, p.Command = "Start cluster services when it is needed again", "clmgr online node "+g.Nodes[0]
			}
			j.add(p)
		}
	})
}

func groupNowhere(j *judge) {
	j.eachGroup(func(g *api.Group) {
		if serves(g) || len(g.Instances) == 0 {
			return
		}
		p := api.Problem{Object: g.Name, What: g.Name + " runs on no node", Why: orWhy(g.Why, g.Sentence), Advice: "Find out why no node can run it",
			Command: "clmgr explain " + g.Name}
		switch {
		case g.Forecast != "":
			p.Severity, p.Advice = api.SeverityWarning, "Wait: "+g.Forecast
		case g.Wanted == "": // an older daemon does not say whether the operator wants it so
			p.Severity = api.SeverityWarning
		}
		j.add(p)
	})
}

func applicationFailed(j *judge) {
	for i := range j.st.Groups {
		g := &j.st.Groups[i]
		for _, a := range g.Applications {
			if a.State != api.AppFailed || j.told(aApp, a.Name) {
				continue
			}
			if a.Restarting {
				j.add(api.Problem{Code: "application_restarting", Severity: api.SeverityWarning, Object: a.Name, Group: g.Name, Node: a.Node, Since: a.Since,
					What: fmt.Sprintf("the application %s of %s has failed on %s and is being restarted", a.Name, g.Name, a.Node), Why: a.Reason,
					Advice: "Wait until it runs again. If it fails again, check the log of the application", Command: "clmgr explain " + g.Name})
			} else {
				j.add(api.Problem{Object: a.Name, Group: g.Name, Node: a.Node, What: fmt.Sprintf("the application %s of %s has failed on %s", a.Name, g.Name, a.Node), Why: a.Reason, Since: a.Since,
					Advice: "Repair the application, then restart it", Command: "clmgr restart resource_group " + g.Name})
			}
		}
	}
}

func notMonitored(j *judge) {
	for i := range j.st.Groups {
		g := &j.st.Groups[i]
		for _, a := range g.Applications {
			if (a.State != api.AppMonFailed && a.State != api.AppSuspended) || g.Suspended || j.told(aApp, a.Name) {
				continue
			}
			j.add(api.Problem{Object: a.Name, Group: g.Name, Node: a.Node, What: fmt.Sprintf("the application %s of %s is not monitored on %s", a.Name, g.Name, a.Node), Why: a.Reason, Since: a.Since,
				Advice: "Repair its monitor, because the cluster would not notice a failure of the application", Command: "clmgr explain " + g.Name})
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
			j.add(api.Problem{Object: g.Name, What: fmt.Sprintf("%s %s of %s is %s on %s", strings.ReplaceAll(r.Kind, "_", " "), r.Name, g.Name, r.State, r.Node),
				Why: r.Detail, Advice: "Check it on " + r.Node, Command: "clmgr query " + r.Kind + " " + r.Name})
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
			j.add(api.Problem{Object: g.Name, Node: node, What: fmt.Sprintf("a change of %s failed on %s", g.Name, node), Why: c.Sentence,
				Advice: "Repair the cause, then finish the change", Command: "clmgr clear resource_group " + g.Name})
		}
	})
}

// changeWaiting reports a pending change: as information, or as a warning if it takes too long. A suspended or
// unmanaged group has its own warning.
func changeWaiting(j *judge) {
	j.eachGroup(func(g *api.Group) {
		if node, c := changeOf(g, false); c != nil && !g.Suspended && g.On(node).State == api.GroupOnline {
			p := j.step(&api.PendingStep{Group: g.Name, Node: node, Reason: c.Sentence, Since: c.Since}, fmt.Sprintf("%s is being changed on %s", g.Name, node))
			if p.Code != "" {
				p.Advice = "Find out what it waits for"
			}
			j.add(p)
		}
	})
}

func groupSuspended(j *judge) {
	for i := range j.st.Groups {
		if g := &j.st.Groups[i]; g.Suspended && g.Wanted != api.GroupOffline {
			j.add(api.Problem{Object: g.Name, What: g.Name + " is suspended, so no other node takes it over if its node fails",
				Advice: "Resume it after the maintenance", Command: "clmgr resume resource_group " + g.Name})
		}
	}
}

func groupUnmanaged(j *judge) {
	j.eachGroup(func(g *api.Group) {
		for i := range g.Instances {
			if in := &g.Instances[i]; in.State == api.GroupUnmanaged {
				p := api.Problem{Object: g.Name, What: fmt.Sprintf("%s runs unmanaged on %s, so the cluster does not watch it or take it over", g.Name, in.Node),
					Why: in.Reason, Since: in.Since, Advice: "Let the cluster manage it again after the maintenance", Command: "clmgr manage resource_group " + g.Name}
				if n := j.st.Node(in.Node); n != nil && n.State == api.NodeUnmanaged {
					p.Command = "clmgr online node " + in.Node
				}
				j.add(p)
				return
			}
		}
	})
}

func (j *judge) eachNode(f func(n *api.Node)) {
	for i := range j.st.Nodes {
		if n := &j.st.Nodes[i]; !j.told(aNode, n.Name) {
			f(n)
		}
	}
}

func nodeQuarantined(j *judge) {
	j.eachNode(func(n *api.Node) {
		if n.State == api.NodeQuarantined {
			j.add(api.Problem{Object: n.Name, What: n.Name + " is in quarantine and cannot run groups", Why: n.Reason, Since: n.Since,
				Advice: "Find out why the node was reset, repair the cause, then end the quarantine", Command: "clmgr clear node " + n.Name})
		}
	})
}

func nodeDown(j *judge) {
	j.eachNode(func(n *api.Node) {
		p := api.Problem{Object: n.Name, Why: n.Reason, Since: n.Since, Command: "clmgr query node " + n.Name}
		switch n.State {
		case api.NodeDead:
			// The state does not tell a stopped daemon from a machine that is off.
			p.What, p.Advice = n.Name+" is down", "Start the machine. If it runs, start its daemon there with "+
				"systemctl start holdfast (AIX: startsrc -s clstrmgrES). To see what is known about it"
		case api.NodeSilent:
			p.What, p.Advice = n.Name+" does not answer", "Check that the machine and its daemon run, and that its networks work. To see what is known about it"
		case api.NodeIsolated:
			p.What, p.Advice = "no network connection to "+n.Name, "Check that its daemon runs, and repair its networks; if this lasts, its groups move to other nodes. To see what is known about it"
		default:
			return
		}
		if gone := j.deadmanGone(n.Name); gone != nil {
			p.What, p.Why, p.Advice, p.Command = n.Name+" does not renew its lease", gone.Why, gone.Advice, gone.Command
		}
		j.add(p)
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

func nodeStopped(j *judge) {
	j.eachNode(func(n *api.Node) {
		if n.State == api.NodeOffline && n.Incarnation > 0 {
			j.add(api.Problem{Object: n.Name, What: "cluster services are stopped on " + n.Name, Since: n.Since,
				Advice: "Start them when the node should run groups again", Command: "clmgr online node " + n.Name})
		}
	})
}

// quorumRisk reports missing votes. If a node is down, that is the cause, and its own rule gives the advice.
func quorumRisk(j *judge) {
	c := &j.st.Cluster
	switch {
	case c.Quorum.Risk != "":
		what, advice := c.Quorum.Risk, ""
		if k := strings.LastIndex(what, ". "); k > 0 {
			what, advice = what[:k], strings.TrimSuffix(what[k+2:], ": "+c.Quorum.Command)
		}
		j.add(api.Problem{Object: c.Name, What: what, Advice: advice, Command: c.Quorum.Command})
	case len(j.st.ServingNodes()) > 1 && c.Quorum.Have && c.Quorum.Spare() == 0:
		p := api.Problem{Object: c.Name, What: "the cluster does not survive another failure: if one more vote is lost, it stops all groups",
			Why:    fmt.Sprintf("%d of %d votes answer, which is the minimum", c.Quorum.Alive, c.Quorum.Voters),
			Advice: "Bring back the missing votes. To see which they are", Command: "clmgr query cluster"}
		if k := slices.IndexFunc(j.st.Nodes, func(n api.Node) bool { return n.Voter && absent(&n) }); k >= 0 {
			name := j.st.Nodes[k].Name
			p.Advice, p.Command = "Bring "+name+" back, because its vote is missing. To see what is known about it", "clmgr query node "+name
		}
		j.add(p)
	}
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
			p := api.Problem{Object: f.Name, What: "the fence device " + f.Name + " does not answer", Why: f.Sentence,
				Advice: "Repair it soon, because the cluster could not switch off a failed node", Command: "clmgr query fence_device " + f.Name}
			if !f.Since.IsZero() {
				p.Since = &f.Since
			}
			j.add(p)
		}
	}
}

func backupUnusable(j *judge) {
	for i := range j.st.Cluster.Backups {
		if b := &j.st.Cluster.Backups[i]; b.State == api.BackupUnusable {
			j.add(api.Problem{Object: b.Name, What: fmt.Sprintf("the backup repository %s (%s) cannot be used", b.Name, b.Device), Why: b.Sentence,
				Advice: "Check this device on the nodes that cannot use it", Command: "clmgr query repository " + b.Name})
		}
	}
}

func networkDown(j *judge) {
	for i := range j.st.Nodes {
		n := &j.st.Nodes[i]
		if j.told(aNode, n.Name) {
			continue
		}
		for _, w := range n.Networks {
			if w.State == api.Down {
				j.add(api.Problem{Object: w.Name, Node: n.Name, What: fmt.Sprintf("network %s is down on %s", w.Name, n.Name), Why: w.Reason,
					Advice: "Check the cables, switches and interfaces of " + n.Name, Command: "clmgr query node " + n.Name})
			}
		}
	}
}

// otherWarnings passes on the daemon's warnings that no rule has reported.
func otherWarnings(j *judge) {
	c := &j.st.Cluster
	known := []string{c.Quorum.Warning()}
	for i := range j.st.Fences {
		known = append(known, j.st.Fences[i].Warning())
	}
	for i := range c.Backups {
		known = append(known, c.Backups[i].Warning())
	}
	for _, w := range c.Warnings {
		if slices.Contains(known, w) {
			continue
		}
		p := api.Problem{Object: c.Name, What: w, Advice: "Verify the cluster", Command: "clmgr verify cluster"}
		if slices.Contains(c.Remarks, w) {
			p.Code, p.Severity = "remark", api.SeverityInfo
		}
		j.add(p)
	}
}

func unsynced(j *judge) {
	if j.st.Cluster.Unsynced {
		j.add(api.Problem{Object: j.st.Cluster.Name, What: "staged changes of the definition are waiting for a sync", Advice: "Check them with clmgr diff, then " +
			"activate them",
			Command: "clmgr sync cluster"})
	}
}

func orWhy(a, b string) string {
	if a != "" {
		return a
	}
	return b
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
