package nodeplan

import (
	"cmp"
	"fmt"
	"slices"
	"sort"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// A LocalView is what a node's agent knows about its own machine, as plain values. The agent calls Local after every
// change to the view, the state or the grant. It runs the actions asynchronously, each at most once at a time, and
// calls again when they take effect. All actions are idempotent and are repeated until something changes.
type LocalView struct {
	// BootID and Life identify this boot. Incarnation is the log's answer to its NodeBoot, or 0 while that is unknown.
	BootID      string
	Incarnation uint64
	// Armed is the deadman's state; Arming is the nonce of its current arming, empty when disarmed.
	Armed  bool
	Arming string
	// GrantArming is the arming under which the grant was requested. It is empty if the deadman was disarmed then.
	GrantArming string
	// Soft means that no new grant came within L_soft. The agent releases its groups cleanly, and nothing may start.
	Soft bool
	// Isolated means that the newest grant came through the repository volume. The agent releases its groups cleanly,
	// under grants that allow only that, and nothing may start. Its own state may be stale and no grant tells it more,
	// but stopping is always safe.
	Isolated bool
	// ToldDead means that a leader answered a grant request by saying that this incarnation is proven dead. An
	// incarnation stays dead for ever, so this is as reliable as the log, which may take seconds longer to arrive.
	ToldDead bool
	// CaughtUp records that the function CaughtUp has been true at least once in this process. Until then, a restarted
	// daemon's state may predate a group being defined, given a file system or managed again, and then started or
	// adopted here by the previous process. Seeing everything stopped therefore does not prove that nothing runs.
	// Disarming would let the others prove by time, with the Armed fact of that start, that groups still running here
	// are gone. So the node does not disarm, and is reset if no grant comes.
	CaughtUp bool
	// Resumed means that this process began with every command in the node's own copy of the log. No earlier process can
	// have known more, so the node may disarm without a grant.
	Resumed bool
	// Groups holds the groups by name. A missing group has not been probed, and has the zero value.
	Groups map[string]LocalGroup
	// SuspendedStops is the result of scheduler.SuspendedStops.
	SuspendedStops []string
	// Now is the agent's own clock, for LocalGroup.Foreign and LocalGroup.Releases.
	Now lease.Instant
}

// knowsPast reports whether the state is at least as new as any that an earlier process on this node acted on.
func (v *LocalView) knowsPast() bool { return v.CaughtUp || v.Resumed }

// Seen is the combined result of the latest probe of all of a group's resources.
type Seen string

const (
	NotProbed   Seen = ""        // not probed since process start or the last action, or an older action still runs
	SeenStopped Seen = "stopped" // all of it is gone
	SeenRunning Seen = "running" // all of it runs
	SeenPartly  Seen = "partly"  // partly running, or unhealthy
	SeenUnclear Seen = "unclear" // unknown; must never be treated as stopped
)

// Busy is the action on a group that is under way.
type Busy string

const (
	Idle     Busy = ""
	Probing  Busy = "probing"
	Starting Busy = "starting"
	Stopping Busy = "stopping"
)

// A LocalGroup is what the agent knows of one group on its machine.
type LocalGroup struct {
	Seen Seen
	Busy Busy
	// Tombstone is the highest generation that this node has promised never to start (again). It is stored on the
	// node's own disk.
	Tombstone uint64
	// Started is the generation that this process has successfully started or adopted. It is 0 if there is none, or
	// once a stop has begun.
	Started uint64
	// Unstopped means that this boot has begun to start the group, or has adopted it, and has not seen it stopped since.
	// Unlike Started, it outlasts a failed stop, the process, and the renewal of its log.
	Unstopped bool
	// StartFailed is the generation whose start has failed in this process, with a sentence.
	StartFailed uint64
	StartWhy    string
	// StopFailed is set if the last stop did not leave the group stopped. StopFailedSince is the instance's Since for
	// that attempt, or 0 if the node itself initiated the stop.
	StopFailed      bool
	StopFailedSince uint64
	StopWhy         string
	// Down means that the application had failed, or that the stop has taken it or an address away before it failed.
	Down bool
	// Releases tracks the consecutive failed attempts to release the group.
	Releases ReleaseTries
	// StopFor is the failure for which the group is being stopped. It is empty for a stop with another reason.
	StopFor string
	// Empty means that the group has no resources, so only the log says whether it runs. That is common for groups that
	// others depend on.
	Empty bool
	// AppFailed is the generation whose application has used up its restarts, with the failure action fallover.
	AppFailed uint64
	AppWhy    string
	// Awaited means that a monitor has not passed since the last start of its application.
	Awaited bool
	// Restarted is the operator's latest restart request that this process has carried out or attempted.
	Restarted uint64
	// Leaving means that a release initiated by the node itself (soft, or not listed) is unfinished. It is completed
	// even if a grant arrives.
	Leaving bool
	// Foreign tracks the stops of a group that runs here but is not held by this node.
	Foreign ForeignStops
	// Suspended means that the group was suspended when the agent last checked. Resumed means that it no longer is, and
	// has not been probed since. The agent maintains both.
	Suspended, Resumed bool
	// Unwanted means that cluster services are about to start, and that what runs of an unclaimed group is to be stopped
	// first.
	Unwanted bool
}

// LocalKind is the kind of a node's local action.
type LocalKind string

const (
	DoArm          LocalKind = "arm"           // arm the deadman (a new arming)
	DoProposeArmed LocalKind = "propose-armed" // commit the Armed fact of the current arming
	DoRequestGrant LocalKind = "request-grant" // request a grant at once, ahead of schedule
	DoProbe        LocalKind = "probe"
	DoStart        LocalKind = "start"     // start in resource order, skipping running resources
	DoAdopt        LocalKind = "adopt"     // treat the running group as started, and start its monitors
	DoStop         LocalKind = "stop"      // cancel a start under way, stop, probe
	DoUnmanage     LocalKind = "unmanage"  // stop the monitors and leave the group running
	DoRestart      LocalKind = "restart"   // restart only its applications; see state.Instance.Restart
	DoTombstone    LocalKind = "tombstone" // write (group, generation) durably; only when stopped
	DoReport       LocalKind = "report"    // propose Outcome for (group, generation)
	DoDisarm       LocalKind = "disarm"
	DoTellDisarmed LocalKind = "tell-disarmed" // commit Disarmed for the arming named
	DoReset        LocalKind = "reset"         // reset the node
	DoNewLife      LocalKind = "new-life"      // start a new incarnation of the same boot; nothing runs here
)

// A LocalAction is one thing to do. Reason is one sentence.
type LocalAction struct {
	Kind       LocalKind     `json:"kind"`
	Group      string        `json:"group,omitempty"`
	Generation uint64        `json:"generation,omitempty"`
	Outcome    state.Outcome `json:"outcome,omitempty"`
	// Since is the instance's Since, for StopFailedSince. It is 0 for a stop that the node itself initiates.
	Since  uint64 `json:"since,omitempty"`
	Arming string `json:"arming,omitempty"`
	// Foreign means that the group was found running although the log does not assign it to this node, which raises an
	// event.
	Foreign bool   `json:"foreign,omitempty"`
	Reason  string `json:"reason"`
	// Former is the incarnation that a report refers to, if that is an earlier boot of the node.
	Former uint64 `json:"former,omitempty"`
	// Starting and Down are those of state.Report.
	Starting bool `json:"starting,omitempty"`
	Down     bool `json:"down,omitempty"`
}

// Local returns the actions that a node takes on its own instances. v is the node's state at its own applied index.
// grant is the newest by (term, applied index) among those requested since the agent's process started, or nil.
//
// An acquisition goes in this order: arm, commit Armed, request a grant under that arming, first executor step. A group
// is started or adopted only if the grant lists it and the node has applied the entries that the list is based on
// (attack A1). Nothing starts at a generation with a tombstone (A7). A running group that is not listed is stopped,
// unless it is unclaimed.
func Local(v *state.State, node string, grant *lease.Grant, local LocalView) []LocalAction {
	return planLocal(v, node, grant, local).out
}

func planLocal(v *state.State, node string, grant *lease.Grant, local LocalView) *localPlan {
	l := &localPlan{v: v, name: node, n: v.Nodes[node], grant: grant, view: local}
	if l.n == nil || v.Definition == nil {
		return l
	}
	l.oldBoot = slices.Contains(l.n.OldBoots, local.BootID)
	l.newBoot = l.n.BootID != local.BootID && !l.oldBoot
	if l.ends() {
		return l
	}
	l.current = !l.newBoot && local.Incarnation != 0 && local.Incarnation == l.n.Incarnation && l.n.Dead == nil
	names := v.GroupNames()
	for name := range local.Groups {
		if v.Groups[name] == nil {
			names = append(names, name)
		}
	}
	sort.Strings(names[len(v.Definition.ResourceGroups):])
	for _, name := range names {
		l.group(name, local.Groups[name])
	}
	l.deadman()
	return l
}

type localPlan struct {
	v       *state.State
	name    string
	n       *state.Node
	grant   *lease.Grant
	view    LocalView
	newBoot bool // the log has not numbered this boot yet, so nothing running here is ours
	oldBoot bool // the log has numbered a later boot, so this one is over
	current bool // the log knows this incarnation, and it is alive
	wantArm bool // something here runs, may run, or is to run
	ask     bool // a grant is wanted at once
	timed   bool // the plan depends on the time
	out     []LocalAction
}

// before reports whether that moment is still to come. The plan reads the clock nowhere else.
func (l *localPlan) before(t lease.Instant) bool {
	l.timed = true
	return l.view.Now < t
}

func (l *localPlan) do(a LocalAction) {
	a.Reason = cmp.Or(a.Reason, "the cluster has decided it")
	l.out = append(l.out, a)
}

// ends handles a node whose incarnation is over, or is to end.
func (l *localPlan) ends() bool {
	if l.newBoot || !l.oldBoot && (l.view.Incarnation == 0 || l.view.Incarnation > l.n.Incarnation) {
		return false
	}
	over := l.oldBoot || l.view.Incarnation < l.n.Incarnation
	switch {
	case !over && l.n.Dead == nil && l.n.Resetting != "":
		l.do(LocalAction{Kind: DoReset, Reason: l.n.Resetting})
		return true
	case !over && l.n.Dead == nil && l.view.ToldDead && l.holds():
		// A hypervisor may have paused the machine for longer than the proof of its death took. By its own clocks the
		// lease still runs, while another node may have the groups, so every second counts. If nothing runs here, the
		// log decides what follows.
		l.do(LocalAction{Kind: DoReset, Reason: declaredDead + ": the leader said so in answer to a lease request"})
		return true
	case !over && l.n.Dead == nil:
		return false
	case !over && l.n.Dead.Kind == state.ProofCleanStop && l.untouched():
		return true
	case !over && l.n.Dead.Kind == state.ProofNeverArmed && l.untouched():
		l.do(LocalAction{Kind: DoNewLife, Reason: "the cluster had declared this node dead, but it had started nothing"})
		return true
	}
	// A restarted daemon that first acted on a stale state may have armed after a death whose proof needed no arming.
	// The log never accepted that arming, so nothing was started under it.
	spared := l.n.Dead != nil && (l.n.Dead.Kind == state.ProofTime ||
		l.view.Armed && (l.n.Dead.Kind == state.ProofCleanStop || l.n.Dead.Kind == state.ProofNeverArmed))
	if !over && spared && l.survived() {
		return true
	}
	l.do(LocalAction{Kind: DoReset, Reason: l.whyOver()})
	return true
}

const declaredDead = "the cluster has declared this node dead, so its groups may run on other nodes by now"

// whyOver names the fact in the log that has ended this incarnation.
func (l *localPlan) whyOver() string {
	switch {
	case l.oldBoot:
		return fmt.Sprintf("the log has the boot id %s as an older boot of this node, and %s as its newest, so this machine is a copy or was restored",
			l.view.BootID, l.n.BootID)
	case l.view.Incarnation < l.n.Incarnation:
		return fmt.Sprintf("this daemon is incarnation %d, but another with the same boot id has joined as %d", l.view.Incarnation, l.n.Incarnation)
	}
	return fmt.Sprintf("%s: %s (proof: %s)", declaredDead, l.n.Dead.Sentence, l.n.Dead.Kind)
}

// survived handles a node that released everything cleanly while its lease ran out, and so needs no reset to come back.
// It returns false if something may still run here.
func (l *localPlan) survived() bool {
	probing := false
	for _, name := range l.v.GroupNames() {
		g := l.view.Groups[name]
		switch {
		case l.outside(name, g), l.unclaimed(name, g):
		case g.Busy == Starting || g.Busy == Stopping || g.Started != 0 || g.Seen == SeenRunning || g.Seen == SeenPartly || g.Seen == SeenUnclear:
			return false
		case g.Busy == Probing:
			probing = true
		case g.Seen == NotProbed:
			probing = true
			l.do(LocalAction{Kind: DoProbe, Group: name, Reason: "to see what runs here before the node joins again"})
		}
	}
	switch {
	case probing:
	case l.view.Armed:
		l.do(LocalAction{Kind: DoDisarm, Reason: "everything here is stopped, and the node can join again"})
	default:
		l.do(LocalAction{Kind: DoNewLife, Reason: "the node's lease ran out, but everything was stopped in time"})
	}
	return true
}

// holds reports whether this process has started or adopted something, or is about to. UNMANAGED groups do not count,
// because they are outside any lease.
func (l *localPlan) holds() bool {
	for _, g := range l.view.Groups {
		if g.Busy == Starting || g.Busy == Stopping || g.Started != 0 {
			return true
		}
	}
	return false
}

// untouched reports whether nothing is armed and nothing runs here, except groups that were deliberately left running.
func (l *localPlan) untouched() bool {
	if l.view.Armed {
		return false
	}
	for name, g := range l.view.Groups {
		if !l.outside(name, g) && !l.unclaimed(name, g) &&
			(g.Busy == Starting || g.Busy == Stopping || g.Started != 0 || g.Seen != SeenStopped && g.Seen != NotProbed) {
			return false
		}
	}
	return true
}

// outside reports whether this incarnation holds the group outside every lease (UNMANAGED), and this process leaves it alone. The three proofs
// that a boot can outlive (CleanStop, NeverArmed, Time) did not free it: no other node may start it, and the next life takes it over running.
// A reset would end what the operator had left running on purpose.
func (l *localPlan) outside(name string, g LocalGroup) bool {
	return g.Started == 0 && g.Busy != Starting && g.Busy != Stopping && slices.Contains(l.v.RunsOutside(l.name, l.view.Incarnation), name)
}

// granted reports whether the node's own state has caught up with the grant, and whether the grant lists the group.
func (l *localPlan) granted(group string, generation uint64) (reached, listed, onlyStop bool) {
	if l.grant == nil || l.grant.Incarnation != l.view.Incarnation {
		return false, false, false
	}
	listed, onlyStop = l.grant.Lists(group, generation)
	return l.v.Index >= l.grant.Applied, listed, onlyStop
}

// group plans one group.
func (l *localPlan) group(name string, g LocalGroup) {
	if l.unclaimed(name, g) {
		l.leaveAlone(name, g)
		return
	}
	inst := l.v.Instance(name, l.name)
	mine := l.current && inst.Held && inst.Incarnation == l.view.Incarnation
	if g.Busy == Starting || g.Busy == Stopping || g.Seen != SeenStopped && g.Seen != NotProbed {
		l.wantArm = l.wantArm || !(mine && inst.State == state.Unmanaged)
	}
	if g.Busy == Probing || g.Busy == Stopping {
		return // one action per group at a time
	}
	switch missed := l.missed(name, g); {
	case mine && inst.State == state.Unmanaged:
		if g.Started != 0 {
			l.do(LocalAction{Kind: DoUnmanage, Group: name, Generation: inst.Generation, Reason: "the group is UNMANAGED here"})
		}
	case missed > g.Tombstone:
		l.do(LocalAction{Kind: DoTombstone, Group: name, Generation: missed, Reason: "it was assigned to this node while no network reached it"})
	case missed != 0:
		l.do(LocalAction{Kind: DoReport, Group: name, Generation: missed, Outcome: state.OutcomeReleased, Reason: "never started, because the node is cut off"})
	case mine && inst.Generation <= g.Tombstone:
		l.promised(name, g, inst)
	case mine:
		l.held(name, g, inst)
	default:
		l.notOurs(name, g)
	}
}

// missed returns the generation at which a grant through the volume lists a group that is stopped here, if the local
// state has not reached that acquisition, and 0 otherwise. The log gave the group to this node just after it was cut
// off, and the entry cannot arrive while it is, so the node gives the group back based on the grant alone. No process
// of this incarnation has started that generation: a process starts only what it has applied, and this state is as new
// as theirs.
func (l *localPlan) missed(name string, g LocalGroup) uint64 {
	if !l.current || !l.view.Isolated || !l.view.knowsPast() || l.grant == nil || l.grant.Incarnation != l.view.Incarnation ||
		g.Busy != Idle || g.Seen != SeenStopped || g.Started != 0 {
		return 0
	}
	for _, h := range l.grant.Hold {
		if h.Group == name && h.Generation > l.newest(name) {
			return h.Generation
		}
	}
	return 0
}

// waits reports whether a running group is left alone until the local state has caught up. A restarted daemon may have
// a stale state in which an older generation of the group was being released, or had been, while a newer, healthy
// generation is running. A grant is requested at once. If none comes, the group is stopped as usual when the lease runs
// out (Soft).
func (l *localPlan) waits(g LocalGroup) bool {
	if l.view.CaughtUp || l.view.Soft || l.view.Isolated || l.newBoot || g.Leaving || g.Busy == Starting || !l.runsHere(g) {
		return false
	}
	l.wantArm, l.ask = true, true
	return true
}

// promised repeats the report of a released generation, and never starts it again.
func (l *localPlan) promised(name string, g LocalGroup, inst state.Instance) {
	switch {
	case l.waits(g):
	case l.runsHere(g) && g.StopFailed && g.StopFailedSince == inst.Since && g.Busy == Idle && g.Seen == SeenUnclear:
		l.wantArm = true
		l.do(LocalAction{Kind: DoProbe, Group: name, Reason: "it could not be stopped"})
	case l.runsHere(g):
		l.do(LocalAction{Kind: DoStop, Group: name, Generation: inst.Generation, Since: inst.Since, Reason: "the group was released on this node"})
	case g.Seen == NotProbed:
		l.do(LocalAction{Kind: DoProbe, Group: name, Reason: "to report what runs here"})
	case g.StartFailed == inst.Generation:
		l.report(name, inst, state.OutcomeAcquireFailed, g.StartWhy)
	case inst.Cause == state.CauseFailure && l.v.Definition.Group(name).Concurrent(): // it stays in ERROR with this message
		l.report(name, inst, state.OutcomeReleased, "stopped: "+inst.Sentence)
	default:
		l.report(name, inst, state.OutcomeReleased, "stopped")
	}
}

func (l *localPlan) report(name string, inst state.Instance, o state.Outcome, why string) {
	l.do(LocalAction{Kind: DoReport, Group: name, Generation: inst.Generation, Outcome: o, Reason: why})
}

// held plans a group that the log gives to this incarnation.
func (l *localPlan) held(name string, g LocalGroup, inst state.Instance) {
	reached, listed, onlyStop := l.granted(name, inst.Generation)
	missing := reached && !listed && inst.Since <= l.grant.Applied // the list is newer than the instance, and lacks it
	// A release is over once the group is seen stopped, however that happened. Anything due to run now is a new
	// generation, which would otherwise be given back as soon as it arrives.
	leaving := g.Leaving && g.Busy == Idle && g.Seen != SeenStopped
	switch {
	case (inst.State == state.Releasing || inst.State == state.Unknown) && l.waits(g):
	case inst.State == state.Releasing || inst.State == state.Unknown:
		l.stop(name, g, inst, inst.Since, inst.Sentence)
	case inst.State == state.Error:
		l.heal(name, g, inst)
	case l.view.CaughtUp && slices.Contains(l.view.SuspendedStops, name):
		l.stop(name, g, inst, 0, "it is suspended, but this node goes down")
	case leaving || l.view.Soft && l.runsHere(g):
		l.stop(name, g, inst, 0, "the lease was not renewed in time")
	case l.view.Isolated && (l.grant == nil || inst.Since <= l.grant.Applied) && (l.runsHere(g) || g.Busy == Idle && g.Seen == SeenStopped):
		// This excludes groups assigned after that grant. In that case the node is no longer cut off, or is the leader,
		// and merely lacks a newer grant. It would give such groups back as soon as they arrive.
		l.stop(name, g, inst, 0, "this node is cut off from the networks, so it hands over its groups; the cut has outlasted the tolerance")
	case missing || reached && onlyStop && inst.Since <= l.grant.Applied:
		l.stop(name, g, inst, 0, "the leader no longer grants it to this node")
	case g.StartFailed == inst.Generation:
		l.stop(name, g, inst, 0, g.StartWhy)
	default:
		l.wantArm = true
		l.run(name, g, inst, reached && listed && !onlyStop)
	}
}

func (l *localPlan) runsHere(g LocalGroup) bool {
	return g.Busy == Starting || g.Started != 0 || g.Seen == SeenRunning || g.Seen == SeenPartly || g.Seen == SeenUnclear
}

// stop takes a group from any state to stopped, then tombstoned, then reported.
func (l *localPlan) stop(name string, g LocalGroup, inst state.Instance, since uint64, why string) {
	failed := g.StopFailed && g.StopFailedSince == since
	switch {
	case g.Busy != Starting && g.Seen == SeenStopped && g.Started == 0:
		l.do(LocalAction{Kind: DoTombstone, Group: name, Generation: inst.Generation, Reason: "it is stopped here"})
	case failed && g.Busy == Idle:
		l.wantArm = true
		l.do(LocalAction{Kind: DoReport, Group: name, Generation: inst.Generation, Outcome: state.OutcomeReleaseFailed, Reason: g.StopWhy,
			Down: g.Down && l.v.Upgraded()})
	default:
		l.wantArm = true
		l.do(LocalAction{Kind: DoStop, Group: name, Generation: inst.Generation, Since: since, Reason: why})
	}
}

// heal tries a failed release again from time to time, and reports the group as released when it is found stopped.
func (l *localPlan) heal(name string, g LocalGroup, inst state.Instance) {
	switch {
	case g.Busy != Idle:
	case g.Seen == SeenStopped && g.Started != 0: // its monitors may still run and restart it
		l.do(LocalAction{Kind: DoStop, Group: name, Generation: inst.Generation, Since: inst.Since, Reason: "its release has failed"})
	case g.Seen == SeenStopped:
		l.do(LocalAction{Kind: DoTombstone, Group: name, Generation: inst.Generation, Reason: "it is stopped now"})
	case l.releasesAgain(name, g.Releases):
		l.wantArm = true
		l.do(LocalAction{Kind: DoStop, Group: name, Generation: inst.Generation, Since: inst.Since, Reason: "its failed release is tried again"})
	default:
		l.wantArm = true
		l.do(LocalAction{Kind: DoProbe, Group: name, Reason: "its release has failed"})
	}
}

// run starts or adopts, under a grant that was asked for under this arming.
func (l *localPlan) run(name string, g LocalGroup, inst state.Instance, listed bool) {
	if g.Started == inst.Generation {
		if starting := g.Awaited && l.v.Upgraded(); inst.State == state.Acquiring || starting != inst.Starting {
			l.do(LocalAction{Kind: DoReport, Group: name, Generation: inst.Generation, Outcome: state.OutcomeOnline, Starting: starting,
				Reason: "all its resources are acquired"})
		}
		switch {
		case inst.State == state.Acquiring:
		case inst.Restart != nil:
			l.restart(name, g, inst, listed)
		case g.AppFailed == inst.Generation && !inst.Failed:
			l.report(name, inst, state.OutcomeAppFailed, g.AppWhy)
		}
		return
	}
	switch {
	case g.Busy != Idle:
	case g.Started != 0: // another generation, which this process must not adopt
		l.do(LocalAction{Kind: DoStop, Group: name, Generation: inst.Generation, Since: 0, Reason: "it belongs to an earlier start"})
	case g.Seen == NotProbed:
		l.do(LocalAction{Kind: DoProbe, Group: name, Reason: "to see what runs here first"})
	case inst.State == state.Online && g.Seen == SeenStopped && !g.Empty: // it ran before this process started
		l.do(LocalAction{Kind: DoTombstone, Group: name, Generation: inst.Generation, Reason: "it was assigned to this node, but it is stopped"})
	case !l.underLease() || !listed:
		l.ask = true
	case l.view.Soft || l.view.Isolated:
	case g.Seen == SeenRunning || g.Empty && inst.State == state.Online:
		l.do(LocalAction{Kind: DoAdopt, Group: name, Generation: inst.Generation, Reason: "it already runs here, and the leader grants it to this node"})
	case g.Seen == SeenPartly && (inst.State == state.Online || inst.Outside) && (len(inst.Changes) > 0 || l.v.Groups[name].Suspended):
		// A start would touch a suspended group, or put a change's new resources on top of the old ones.
		l.do(LocalAction{Kind: DoAdopt, Group: name, Generation: inst.Generation, Reason: "part of it runs here, and it is suspended or being changed"})
	case g.Seen == SeenUnclear && inst.State == state.Online:
		l.do(LocalAction{Kind: DoProbe, Group: name, Reason: "what runs here could not be seen"})
	case l.grant.Waits(name):
		l.ask = l.ask || len(l.v.Awaited(name)) == 0
	default:
		l.do(LocalAction{Kind: DoStart, Group: name, Generation: inst.Generation, Reason: inst.Sentence})
	}
}

// restart restarts applications in place, but only under a lease and grant that would allow starting the group here
// now. Without them the applications are not even stopped. Like a start, a restart in progress is aborted by anything
// that makes the group leave.
func (l *localPlan) restart(name string, g LocalGroup, inst state.Instance, listed bool) {
	switch {
	case g.Restarted >= inst.Restart.Number || g.Busy != Idle || l.v.Groups[name].Suspended:
	case !l.underLease() || !listed:
		l.ask = true
	case !l.view.Soft && !l.view.Isolated:
		l.do(LocalAction{Kind: DoRestart, Group: name, Generation: inst.Generation, Since: inst.Restart.Number, Reason: "asked by " + inst.Restart.By})
	}
}

// underLease reports whether the deadman is armed, the log has its Armed fact, and the grant was requested after arming.
func (l *localPlan) underLease() bool {
	return l.view.Armed && l.view.Arming != "" && l.n.Arming == l.view.Arming && l.n.Armed != nil && l.view.GrantArming == l.view.Arming
}

// notOurs stops a group that runs here although the log does not assign it to this incarnation.
func (l *localPlan) notOurs(name string, g LocalGroup) {
	if g.Busy == Idle && g.Seen == NotProbed {
		if l.v.Groups[name] != nil { // of a deleted group only the tombstone is left
			l.do(LocalAction{Kind: DoProbe, Group: name, Reason: "to know what runs here"})
		}
		return
	}
	if g.Busy == Idle && g.Seen == SeenStopped && g.Started == 0 {
		l.former(name)
		return
	}
	foreign := g.Started == 0 && g.Busy != Starting
	if foreign && l.before(g.Foreign.Next()) {
		if g.Busy == Idle && (g.Unstopped || l.v.Instance(name, l.name).Held) { // no node can have the group meanwhile
			l.do(LocalAction{Kind: DoProbe, Group: name, Reason: "it could not be stopped"})
		}
		return
	}
	reached, _, _ := l.granted(name, 0)
	// Within one boot the local state may be stale, so only a grant and the entries it is based on show that the group
	// is not ours. In a new boot nothing that runs can be ours. But the boot also seems new to a restarted daemon that
	// has replayed only the beginning of its log. Its deadman is armed, so the lease still bounds what runs.
	replaying := l.view.Armed && !l.view.CaughtUp
	if (!l.newBoot || replaying) && !reached && !g.Leaving && !l.view.Soft {
		l.ask = true
		return
	}
	if g.StopFailed && g.Busy == Idle && g.Seen == SeenUnclear {
		l.do(LocalAction{Kind: DoProbe, Group: name, Reason: "it could not be stopped"})
		return
	}
	l.do(LocalAction{Kind: DoStop, Group: name, Generation: l.newest(name), Foreign: foreign,
		Reason: "it runs here, but it is not assigned to this node"})
}

// former frees a group that an earlier boot of this node held and that this boot has found stopped. Groups are freed
// individually, so one that cannot be confirmed stopped does not block the others.
func (l *localPlan) former(name string) {
	inst := l.v.Instance(name, l.name)
	if !l.current || !inst.Held || inst.Incarnation == 0 || inst.Incarnation >= l.view.Incarnation ||
		l.v.Definition.Node(l.name).PlatformRestart {
		return
	}
	l.do(LocalAction{Kind: DoReport, Group: name, Generation: inst.Generation, Outcome: state.OutcomeFoundStopped, Former: inst.Incarnation,
		Reason: "the node has booted since then and found it stopped"})
}

func (l *localPlan) newest(name string) uint64 {
	if g := l.v.Groups[name]; g != nil {
		return g.Generation
	}
	return 0
}

// deadman arms, commits the arming, requests grants and disarms, as the groups require.
func (l *localPlan) deadman() {
	switch {
	case l.wantArm && !l.view.Armed:
		if l.current { // before the log knows the incarnation there is nothing to arm for
			l.do(LocalAction{Kind: DoArm, Reason: "a group runs here or is about to start"})
		}
		return
	case l.wantArm && l.n.Arming != l.view.Arming:
		if l.current {
			l.do(LocalAction{Kind: DoProposeArmed, Arming: l.view.Arming, Reason: "nothing starts before the cluster knows how this node's deadman is armed"})
		}
		return
	case l.ask:
		l.do(LocalAction{Kind: DoRequestGrant, Reason: "the leader's grant does not yet list a group that is assigned to this node"})
	case !l.wantArm && l.view.Armed && l.view.knowsPast() && l.allStopped():
		l.do(LocalAction{Kind: DoDisarm, Reason: "everything here is stopped, or unmanaged"})
	case !l.view.Armed && l.current && l.n.Arming != "" && l.n.Armed != nil && !l.anyHeld():
		l.do(LocalAction{Kind: DoTellDisarmed, Arming: l.n.Arming, Reason: "the deadman is disarmed"})
	}
}

// allStopped reports whether each group here is probed stopped and tombstoned, or UNMANAGED by the log.
func (l *localPlan) allStopped() bool {
	for _, name := range l.v.GroupNames() {
		inst, g := l.v.Instance(name, l.name), l.view.Groups[name]
		mine := l.current && inst.Held && inst.Incarnation == l.view.Incarnation
		switch {
		case mine && inst.State == state.Unmanaged, l.unclaimed(name, g) && g.Seen != NotProbed:
			if g.Busy != Idle {
				return false
			}
		case g.Busy != Idle || g.Seen != SeenStopped || g.Started != 0:
			return false
		case mine && inst.Generation > g.Tombstone:
			return false
		}
	}
	return true
}

// CaughtUp reports whether there is a grant and the node's own state is as new as it. Once that has held for a grant
// requested since the agent's process started, the state is at least as new as any that an earlier process on this node
// acted on; see LocalView.CaughtUp.
func CaughtUp(v *state.State, grant *lease.Grant) bool {
	return grant != nil && v.Index >= grant.Applied
}

func (l *localPlan) anyHeld() bool {
	for _, name := range l.v.GroupNames() {
		if inst := l.v.Instance(name, l.name); inst.Held && inst.State != state.Unmanaged {
			return true
		}
	}
	return false
}
