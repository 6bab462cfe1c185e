package status

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/health"
	"github.com/holdfast-ha/holdfast/pkg/core/scheduler"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/daemon/failover/fencing"
	"github.com/holdfast-ha/holdfast/pkg/daemon/liveness/arming"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/daemon/network/quality"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

// status.go converts the newest view, and this node's local state, into the API's types. It reads only values that the
// loop has published and never queries anything else, so it answers even when nothing else does.

// Status returns the cluster as this node sees it.
func (bd *Board) Status() api.Status {
	// Whatever vouches for the view is read first, so that it cannot vouch for an older one.
	loc, leads := bd.local.Load(), bd.leads()
	view, now := bd.View(), bd.Wall()
	s := bd.described(view, loc, leads, now, func(s *api.Status) { bd.expect(view, s.Groups, s.Cluster.Quorum.Have, now) })
	if view.Definition == nil {
		s.Cluster.State, s.Concerns = api.Unknown, stallProblems(bd.stalls(), bd.Name(), now)
		putVerdict(&s)
		return s
	}
	if !s.Cluster.Stale() {
		broken, concerns := quality.SeparatePaths(view, withoutRepeats(view, bd.Concerns.All(view), &s.Cluster.Quorum))
		s.Concerns = problems(slices.Concat(lostDecisions(view), broken.Merged(), concerns), bd.Name())
		s.Concerns = append(s.Concerns, ownBlockedStart(&s, concerns)...)
		unwatched(&s)
		handedOver(&s, view)
		bd.takeovers(&s, view, bd.withOwnStall(concerns))
		addRiskySettings(&s, view, bd.needs.OnAIX, now)
	} else {
		s.Concerns = staleCause(bd.Concerns.All(view), bd.Name())
	}
	stalls := bd.stalls()
	if s.Concerns = withStalls(stallProblems(stalls, bd.Name(), now), s.Concerns); stalls.Uncommitted > 0 && s.Cluster.Quorum.Have {
		s.Cluster.Quorum.Sentence = noFurtherFailure // the votes answer, but no takeover could be stored
	}
	s.Cluster.State = clusterState(&s)
	awaited := awaitReports(&s)
	awaited = awaitStandbys(&s) || awaited
	if s.Cluster.State == api.ClusterStable || s.Cluster.State == api.ClusterError {
		// The cluster is not stable while work is planned but not yet started.
		if awaited || len(scheduler.Plan(view, now).Decisions) > 0 {
			s.Cluster.State = api.ClusterUnstable
		}
	}
	putVerdict(&s)
	return s
}

// leads reports whether this node's view is the newest. A term alone does not show that: with a hung disk, it outlasts the
// silence of its majority.
func (bd *Board) leads() bool { return bd.Term() != nil && bd.Leader() != "" }

// described returns the objects and their states, without any judgement. foretell may add to what the log says of the groups.
func (bd *Board) described(view *state.State, loc *Local, leads bool, now time.Time, foretell func(*api.Status)) api.Status {
	bd.history.times.read(view)
	s := api.Status{Version: bd.version.Load(), Instance: bd.needs.Instance, Time: now, Nodes: []api.Node{}, Groups: []api.Group{}}
	if s.Cluster = bd.clusterStatus(view, loc, leads, now); view.Definition == nil {
		return s
	}
	d := view.Definition
	for i := range d.Nodes {
		s.Nodes = append(s.Nodes, bd.nodeStatus(view, &d.Nodes[i], i+1, loc, now))
	}
	for i := range d.ResourceGroups {
		s.Groups = append(s.Groups, bd.groupStatus(view, &d.ResourceGroups[i], i+1, loc))
	}
	foretell(&s)
	for _, n := range d.Networks {
		s.Networks = append(s.Networks, api.Network{Name: n.Name, State: networkState(view, n.Name), Private: n.Private})
	}
	s.Conditions = conditions(view, bd.missing.of(view, now), now)
	s.Fences, s.Dependencies, s.Sites = fencing.Status(view), dependencies(d), sites(view)
	s.Pending, s.Works, s.Orders = bd.pending(view), works(view), orders(view)
	bd.observed(&s, view)
	return s
}

func (bd *Board) clusterStatus(view *state.State, loc *Local, leads bool, now time.Time) api.Cluster {
	_, term := bd.needs.Log.Leader()
	c := api.Cluster{UUID: bd.needs.ClusterUUID, Name: bd.needs.ClusterName, ID: shortID(bd.needs.ClusterUUID), Epoch: view.Epoch, Term: term,
		AppliedIndex: view.Index, Leader: bd.Leader(), LocalNode: bd.Name(), StaleSeconds: bd.StaleAfter().Seconds(),
		Profile: bd.Params().Profile, DeadmanMode: string(arming.ModeOf(view)), DefinitionVersion: view.DefinitionVersion,
		GossipKeys: view.GossipKeyNumbers(), CA: bd.needs.Keys.Authority(view), Unsynced: view.Staged != nil, StagedVersion: view.StagedVersion,
		Patience: member.DescribeTimings(view), ProductVersion: bd.needs.Version, OnAIX: bd.needs.OnAIX, Findings: []api.Problem{}}
	if t := view.Turn; t != nil {
		c.Turn = &api.Turn{Node: t.Node, Owner: t.Owner, Since: t.Since}
	}
	if view.Definition != nil {
		set := &view.Definition.Settings
		c.Name, c.SettlingSeconds, c.SlowSeconds = view.Definition.Name, set.SettlingTime.Seconds(), (set.MaxEventTime + set.MaxGroupTime).Seconds()
	}
	switch {
	case view.Definition == nil: // nothing is known yet, so it has no age
	case leads:
		zero := 0.0
		c.AgeSeconds = &zero
	case !loc.Contact.IsZero():
		age := now.Sub(loc.Contact).Seconds()
		c.AgeSeconds = &age
	}
	c.CutOff = loc.CutOff && now.Sub(loc.LeaseAt) < bd.StaleAfter()
	c.Quorum = bd.quorum(view, &c)
	_, _, c.Remarks, _ = bd.needs.Watchdog.Seen()
	for _, w := range loc.Warnings {
		addWarning(&c, w)
	}
	c.Warnings = append(c.Warnings, loc.Repeated...)
	if risk := bd.voteRisk(view, c.Quorum); risk.Kind != nil {
		c.Findings, c.Quorum.Risk, c.Quorum.Command = append(c.Findings, health.ProblemOf(risk)), riskText(risk), risk.Command()
	}
	if w := c.Quorum.Warning(); w != "" {
		c.Warnings = append(c.Warnings, w)
	}
	if none := bd.unprovable(view); none != "" {
		addWarning(&c, none)
	}
	for _, f := range fencing.Status(view) {
		if w := f.Warning(); w != "" {
			c.Warnings = append(c.Warnings, w)
		}
	}
	c.Repository = bd.needs.Volume.Status(view, c.Quorum.Have)
	if c.Repository != nil {
		c.Repository.Site = view.Definition.RepositorySite()
	}
	c.Backups = bd.needs.Spares.Status(view.Definition)
	for i := range c.Backups {
		if w := c.Backups[i].Warning(); w != "" {
			c.Warnings = append(c.Warnings, w)
		}
	}
	return c
}

// addWarning shows a warning that no other field of the status implies.
func addWarning(c *api.Cluster, text string) {
	c.Findings, c.Warnings = append(c.Findings, health.WarningOf(c, text)), append(c.Warnings, text)
}

const noFurtherFailure = "no further failure is survived"

func (bd *Board) quorum(view *state.State, c *api.Cluster) api.Quorum {
	q := api.Quorum{Have: c.Leader != "" && !c.Stale(), Unheard: bd.Unheard()}
	for _, s := range bd.Servers() {
		if !s.Voter {
			continue
		}
		q.Voters++
		if c.Stale() && slices.Contains(q.Unheard, member.NodeOf(s.ID)) { // no leader has told the view of its loss
			continue
		}
		if member.IsRepository(s.ID) {
			if bd.needs.Volume.Alive(s.ID) {
				q.Alive++
			}
		} else if n := view.Node(member.NodeOf(s.ID)); n.Alive() && bd.lacksLog(view, n.Name) {
			q.WithoutLog = append(q.WithoutLog, n.Name)
		} else if n.Alive() {
			q.Alive++
		}
	}
	q.Needed, q.RefusedBy = q.Voters/2+1, bd.needs.Links.RefusedBy()
	if !q.Have && bd.needs.Recovery != nil {
		q.Standstill = bd.needs.Recovery.Standstill()
	}
	q.Bridge = bd.bridge(view, &q)
	switch spare := q.Spare(); {
	case !q.Have:
		q.Sentence = "no quorum is known from here: nothing can be decided"
	case spare <= 0:
		q.Sentence = noFurtherFailure
	case waitsAfterServerLoss(view):
		q.Sentence = "the loss of a whole server may wait for you, because a takeover needs a fence device's answer"
	case spare == 1:
		q.Sentence = "one more failure is survived"
	default:
		q.Sentence = fmt.Sprintf("one more failure is survived (the votes survive %d)", spare)
	}
	return q
}

// lacksLog reports whether a node runs without its log, or cannot write it, and so cannot vote.
func (bd *Board) lacksLog(view *state.State, node string) bool {
	return slices.ContainsFunc(bd.withOwnStall(bd.Concerns.All(view)), func(r concern.Raised) bool {
		return r.Code == problem.StateDamaged.Code && r.Node == node || r.Code == problem.DiskStalled.Code && r.Object == node
	})
}

func (bd *Board) nodeStatus(view *state.State, def *cluster.Node, id int, loc *Local, now time.Time) api.Node {
	n := view.Node(def.Name)
	out := api.Node{Name: def.Name, ID: id, Site: def.Site, State: api.Unknown, RawState: api.RawInit, Witness: def.Witness}
	out.LeftOut = view.Epoch > 1 && n != nil && n.RaftID != ""
	for _, s := range bd.Servers() {
		if member.NodeOf(s.ID) == def.Name {
			out.Voter, out.LeftOut = s.Voter, false
		}
	}
	out.Leader = bd.Leader() == def.Name
	out.Certificate, out.RenewsTo = view.CertFloor(def.Name), view.CertWanted(def.Name)
	if n != nil {
		out.Incarnation, out.Version, out.Resets = n.Incarnation, n.Version, len(n.Resets)
		out.LastEnd = n.Ended
		out.State, out.RawState, out.Reason = nodeState(view, n)
		out.Since = bd.history.times.ofNode(n)
		if out.State == api.NodeSilent && def.Name != bd.Name() && bd.needs.Volume.Sees(n) {
			out.State = api.NodeIsolated
		}
		if n.Armed != nil {
			out.Lease = &api.Lease{Armed: n.Alive(), Class: string(n.Armed.Class), Mode: string(n.Armed.Mode)}
		}
	}
	if led := bd.Term(); led != nil && n != nil && out.Lease != nil && def.Name != bd.Name() {
		led.Mu.Lock()
		last := led.Grants.LastGrant(lease.Subject{Node: def.Name, Incarnation: n.Incarnation})
		led.Mu.Unlock()
		if last != 0 {
			age := bd.Now().Sub(last).Seconds()
			margin := state.InForce(view, def.Name).Soft.Seconds() - age
			out.Lease.AgeSeconds, out.Lease.MarginSeconds = &age, &margin
		}
	}
	if def.Name == bd.Name() && !def.Witness {
		if out.Lease == nil {
			out.Lease = &api.Lease{Mode: string(arming.ModeOf(view))}
		}
		out.Lease.Armed, out.Lease.Class, out.Lease.Backend = loc.Armed, loc.Class, loc.Backend
		if !loc.LeaseAt.IsZero() {
			age := now.Sub(loc.LeaseAt).Seconds()
			margin := loc.Timings.Soft.Seconds() - age
			out.Lease.AgeSeconds, out.Lease.MarginSeconds = &age, &margin
		}
	}
	out.Addresses, out.Networks = addressesOf(view, def, n)
	if def.Name == bd.Name() {
		loc.correct(out.Addresses)
		for i := range out.Networks {
			if slices.Contains(loc.LostNetworks, out.Networks[i].Name) && loc.Contact.Before(now.Add(-bd.StaleAfter())) && !bd.leads() {
				out.Networks[i].State = api.Down
			}
		}
	}
	return out
}

// nodeState returns a node's state, its raw state, and an explanation.
func nodeState(view *state.State, n *state.Node) (string, string, string) {
	busy := false
	for _, g := range view.Groups {
		if i := g.Instances[n.Name]; i != nil && (i.State == state.Acquiring || i.State == state.Releasing) {
			busy = true
		}
	}
	raw := api.RawStable
	if busy {
		raw = api.RawRunning
	}
	switch {
	case n.Dead != nil && (n.Dead.Kind == state.ProofFenced || n.Dead.Kind == state.ProofTime): // the proof is not the cause
		return api.NodeDead, api.RawInit, "it went silent (power, network, crash or hang); then " + n.Dead.Sentence
	case n.Dead != nil:
		return api.NodeDead, api.RawInit, n.Dead.Sentence
	case n.Lost != nil:
		return api.NodeSilent, api.Unknown, n.Lost.Sentence
	case n.Incarnation == 0:
		return api.NodeOffline, api.RawInit, "not seen yet"
	case view.Definition.IsWitness(n.Name):
		return api.NodeNormal, api.RawStable, ""
	case n.Quarantined != "":
		return api.NodeQuarantined, api.RawInit, n.Quarantined
	case n.Services == state.ServicesOn, n.Services == state.ServicesManual:
		return api.NodeNormal, raw, ""
	case n.Services == state.ServicesStopping:
		return api.NodeLeaving, raw, ""
	case n.Services == state.ServicesUnmanaged:
		return api.NodeUnmanaged, api.RawStable, "services were stopped with unmanage: its groups were left running, unwatched"
	}
	return api.NodeOffline, api.RawInit, "cluster services are stopped"
}

func addressesOf(view *state.State, def *cluster.Node, n *state.Node) ([]api.Address, []api.NodeNetwork) {
	var addrs []api.Address
	var nets []api.NodeNetwork
	d := view.Definition
	known := n.Alive()
	stateOf := func(up bool) string {
		switch {
		case !known:
			return api.Unknown
		case up:
			return api.Up
		}
		return api.Down
	}
	for _, w := range d.Networks {
		a, ok := def.Addresses[w.Name]
		if !ok {
			continue
		}
		up := known && !n.NetworkDown(w.Name)
		nets = append(nets, api.NodeNetwork{Name: w.Name, State: stateOf(up)})
		addrs = append(addrs, api.Address{Label: def.Name + "_" + w.Name, Address: member.PlainAddress(a), Network: w.Name,
			Kind: api.AddressBoot, State: stateOf(up)})
	}
	for _, p := range d.PersistentIPs {
		if p.Node == def.Name {
			addrs = append(addrs, api.Address{Label: p.Name, Address: p.Address, Network: p.Network, Prefix: p.Prefix,
				Kind: api.AddressPersistent, State: stateOf(!n.NetworkDown(p.Network))})
		}
	}
	for i := range d.ResourceGroups {
		g := &d.ResourceGroups[i]
		if view.Shown(g.Name, def.Name).State != state.Online {
			continue
		}
		for _, label := range d.ServiceIPsOn(g, def.Name) {
			if s := d.ServiceIP(label); s != nil {
				addrs = append(addrs, api.Address{Label: s.Name, Address: s.Address, Network: s.Network, Prefix: s.Prefix,
					Kind: api.AddressService, State: stateOf(true)})
			}
		}
	}
	return addrs, nets
}

// correct removes the addresses that were found missing on this node.
func (l *Local) correct(list []api.Address) {
	for _, f := range l.Wrong {
		for i := range list {
			if f.Gone && f.Resource.IP != nil && list[i].Label == f.Resource.Name && list[i].Address == f.Resource.IP.Address {
				list[i].State = api.Down
			}
		}
	}
}

func networkState(view *state.State, network string) string {
	out := api.Unknown
	for _, n := range view.Nodes {
		switch {
		case !n.Alive(), view.Definition.IsWitness(n.Name):
		case !n.NetworkDown(network):
			return api.Up
		default:
			out = api.Down
		}
	}
	return out
}

func (bd *Board) groupStatus(view *state.State, def *cluster.ResourceGroup, id int, loc *Local) api.Group {
	out := api.Group{Name: def.Name, Description: def.Description, ID: id, Nodes: def.Nodes, Startup: string(def.Startup), Fallover: string(def.Fallover),
		Fallback: string(def.Fallback), SitePolicy: string(def.SitePolicy), Conditions: def.Conditions, ApartFrom: apartFrom(view.Definition, def.Name)}
	g := view.Group(def.Name)
	if g != nil {
		out.Generation, out.Suspended, out.Sentence, out.Wanted = g.Generation, g.Suspended, g.LastReason, wanted(view, def, g)
		out.Recovery = recovery(def, g)
		if g.Override != nil {
			out.Override = &api.Override{Node: g.Override.Node, Time: g.Override.At, User: g.Override.By}
		}
		if !g.SettleUntil.IsZero() {
			out.Timers = append(out.Timers, api.Timer{Kind: api.TimerSettling, At: g.SettleUntil})
		}
		if t := view.Timers[def.FallbackAt]; t != nil && !t.Due.IsZero() {
			out.Timers = append(out.Timers, api.Timer{Kind: api.TimerFallback, Name: t.Name, At: t.Due})
		}
	}
	for _, node := range def.Nodes {
		out.Instances = append(out.Instances, bd.instanceStatus(view, g, def.Name, node))
	}
	putCopies(view, def, &bd.Shared, &out)
	out.Route, out.ProbePort = routeOf(view, def), def.ProbePort
	out.Applications = applications(view, def, bd.Name(), loc)
	for _, label := range def.ServiceIPs {
		if s := view.Definition.ServiceIP(label); s != nil {
			r := bd.resource(view, def, loc, "service_ip", s.Name, s.Address, s.Network)
			if r.Site = s.Site; r.Node != "" && !view.Definition.MayHave(r.Node, s) {
				r.Node, r.State = "", "stopped"
			}
			out.Resources = append(out.Resources, r)
		}
	}
	for _, name := range def.MirroredDisks {
		out.Resources = append(out.Resources, bd.resource(view, def, loc, "mirrored_disk", name, "", ""))
	}
	for _, name := range def.VolumeGroups {
		out.Resources = append(out.Resources, bd.resource(view, def, loc, "volume_group", name, "", ""))
	}
	for _, name := range def.FileSystems {
		out.Resources = append(out.Resources, bd.resource(view, def, loc, "file_system", name, "", ""))
	}
	if def.AllFileSystems {
		for _, name := range def.VolumeGroups {
			out.Resources = append(out.Resources, bd.resource(view, def, loc, cluster.FileSystemsOf, name, "", ""))
		}
	}
	for _, name := range def.RawDisks {
		out.Resources = append(out.Resources, bd.resource(view, def, loc, "raw_disk", name, "", ""))
	}
	for _, name := range def.NFSExports {
		out.Resources = append(out.Resources, bd.resource(view, def, loc, "nfs_export", name, "", ""))
	}
	for _, name := range def.Applications {
		out.Resources = append(out.Resources, bd.resource(view, def, loc, "application", name, "", ""))
	}
	return out
}

func (bd *Board) instanceStatus(view *state.State, g *state.Group, group, node string) api.Instance {
	sh := view.Shown(group, node)
	i := api.Instance{Node: node, State: string(sh.State), Due: string(sh.DueTo), Reason: sh.Sentence}
	if g == nil {
		return i
	}
	if n := view.Node(node); n != nil && n.Dead != nil && (sh.State == state.Acquiring || sh.State == state.Releasing) {
		i.State, i.Reason = api.Unknown, node+" fell silent before its lease covered the group again" // only such an instance outlives its node
	}
	if i.Since = bd.history.times.of(view.Instance(group, node).Since); i.State == api.Unknown {
		i.Since = nil // the instance's own time is that of the state before
		if n := view.Node(node); n != nil && !n.Alive() {
			i.Since = bd.history.times.ofNode(n)
		}
	}
	if sh.State == state.Online || sh.State == state.Unmanaged {
		i.Service = api.Service(g.Service(g.Instances[node]))
	}
	i.Stuck = sh.State == state.Error && view.Instance(group, node).Held
	for _, c := range view.Instance(group, node).Changes {
		change := api.InstanceChange{Resource: c.Name, Release: c.Gone, Version: c.Version, Failed: c.Failed, Sentence: c.Sentence(node)}
		if !g.Suspended { // a suspended group's change waits for the operator, and is not late
			change.Since = bd.history.times.ofVersion(c.Version, bd.Wall())
		}
		i.Changes = append(i.Changes, change)
	}
	for _, t := range g.Tried {
		i.Tried = i.Tried || t == node
	}
	if mark := g.Marks[node]; mark != nil {
		i.Tried, i.Failure = true, mark.Sentence
	}
	return i
}

// resource derives a resource's location from its group's state: a resource of an online group was seen running when
// the group was reported online. This node's own resources are shown as it last saw them.
func (bd *Board) resource(view *state.State, def *cluster.ResourceGroup, loc *Local, kind, name, address, network string) api.Resource {
	r := api.Resource{Kind: kind, Name: name, State: "stopped", Address: address, Network: network}
	for _, node := range def.Nodes {
		switch view.Shown(def.Name, node).State {
		case state.Online:
			r.Node, r.State = node, "running"
			for _, f := range loc.Wrong {
				if node == bd.Name() && f.Resource.Group == def.Name && string(f.Resource.Kind) == kind && f.Resource.Name == name {
					r.State, r.Detail = f.State, f.Why
				}
			}
			return r
		case state.Offline:
		default:
			r.Node, r.State = node, "unknown"
		}
	}
	return r
}

func applications(view *state.State, def *cluster.ResourceGroup, self string, loc *Local) []api.Application {
	var out []api.Application
	for _, name := range def.Applications {
		for _, node := range def.Nodes {
			sh := view.Shown(def.Name, node)
			a := api.Application{Name: name, Node: node}
			switch sh.State {
			case state.Online:
				a.State = api.AppNotMonitored
				if c := view.Definition.ApplicationController(name); c != nil && len(view.Definition.MonitorsOf(c)) > 0 {
					a.State = api.AppMonitored
				}
				if sh.Failed {
					a.State = api.AppFailed
				}
			case state.Unknown:
				a.State = api.Unknown
			default:
				continue
			}
			if s, ok := loc.Apps[name]; ok && node == self && s.State != "" {
				a.State, a.Reason, a.Restarts = s.State, s.Reason, s.Restarts
			}
			out = append(out, a)
		}
	}
	return out
}

func (bd *Board) pending(view *state.State) []api.PendingStep {
	var out []api.PendingStep
	for k := range view.Definition.ResourceGroups {
		def := &view.Definition.ResourceGroups[k]
		group, g := def.Name, view.Group(def.Name)
		for _, node := range def.Nodes {
			i := g.Instances[node]
			if i == nil {
				continue
			}
			switch i.State {
			case state.Online:
				if g.Service(i) == state.ServiceStarting {
					out = append(out, api.PendingStep{Op: api.StepServe, Group: group, Node: node})
				}
			case state.Acquiring:
				out = append(out, api.PendingStep{Op: "acquire", Group: group, Node: node, Reason: i.Sentence, Since: bd.history.times.of(i.Since)})
			case state.Releasing:
				out = append(out, api.PendingStep{Op: "release", Group: group, Node: node, Reason: i.Sentence, Since: bd.history.times.of(i.Since)})
			}
		}
		if r := routeOf(view, def); r != nil && r.State == api.RoutePending && !g.Suspended {
			out = append(out, api.PendingStep{Op: api.StepRoute, Group: group, Node: r.Node})
		}
	}
	for _, name := range view.NodeNames() {
		if n := view.Node(name); n != nil && n.Services == state.ServicesStopping {
			out = append(out, api.PendingStep{Op: "stop services", Node: name})
		}
	}
	return out
}

// clusterState summarises the status: unknown if this node cannot know, unstable while work is in progress or a node is
// silent, and error if a group needs the operator.
func clusterState(s *api.Status) string {
	if s.Cluster.Stale() || s.Cluster.Leader == "" {
		return api.Unknown
	}
	up, silent := false, false
	for _, n := range s.ServingNodes() {
		if n.Was != "" { // it leads, but the log does not know its boot yet
			return api.ClusterUnstable
		}
		up = up || n.State == api.NodeNormal || n.State == api.NodeUnmanaged || n.State == api.NodeLeaving
		silent = silent || n.State == api.NodeSilent || n.State == api.NodeIsolated
	}
	if !up {
		return api.ClusterOffline
	}
	if len(s.Pending) > 0 || silent {
		return api.ClusterUnstable
	}
	for _, g := range s.Groups {
		for _, i := range g.Instances {
			if i.State == api.GroupError {
				return api.ClusterError
			}
		}
	}
	return api.ClusterStable
}

// shortID returns the number by which PowerHA's tools identify a cluster.
func shortID(uuid string) uint64 {
	h := sha256.Sum256([]byte(uuid))
	return uint64(binary.BigEndian.Uint32(h[:4]) & 0x7fffffff)
}
