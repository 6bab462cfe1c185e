package sim

import (
	"fmt"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/detector"
	"github.com/holdfast-ha/holdfast/pkg/core/leader"
	"github.com/holdfast-ha/holdfast/pkg/core/nodeplan"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/voting"
	"github.com/holdfast-ha/holdfast/pkg/fencing/deadman/wire"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/test/sim/checks"
	"github.com/holdfast-ha/holdfast/test/sim/trace"
)

const (
	pathPeer = detector.PathPeer

	progressLimit = 2 * time.Second       // pkg/daemon/liveness/grants
	retryLease    = 40 * time.Millisecond // pkg/daemon/liveness/grants
	gatherTime    = 4 * time.Millisecond  // pkg/daemon/liveness/grants
	renewPause    = 30 * time.Millisecond // pkg/daemon/liveness/arming
	refusedPause  = 300 * time.Millisecond
	pace          = 100 * time.Millisecond
)

// agent models the daemon's process, which is package daemon's member. This file has the loop, the node's own side
// (loop.go, nodepass.go), and the work of package heartbeat.
type agent struct {
	w    *world
	n    *node
	m    *machine
	p    *proc
	name string
	s    *server
	det  *detector.Detector

	params lease.Params
	life   string
	memory memory

	// The loop.
	loopAt     lease.Instant
	stuckUntil time.Duration
	mails      []func()
	passDue    bool
	idle       int
	defined    uint64
	tick       int

	changingVoters bool
	suspectLeader  lease.Instant
	hurried        bool
	suspects       bool
	lead           *leadership
	lastLeader     string
	askNext        string // the node to ask for a grant if raft knows no better
	urgent         bool
	probing        map[string]bool

	// The node's own side.
	dm          *link
	dmBusy      bool
	armed       bool
	caughtUp    bool
	armedAt     lease.Instant
	arming      string
	pacer       lease.Pacer
	giveAt      lease.Instant
	grant       *lease.Grant
	requested   lease.Instant
	listAt      lease.Instant
	unknown     bool
	toldDead    uint64 // the incarnation that the leader has declared dead
	incarnation uint64
	introducing bool
	retryAt     lease.Instant
	groups      map[string]*groupState
	reporting   map[string]bool
	recovered   bool
	renewedAt   lease.Instant
	resetAt     lease.Instant
	checks      checks.Watcher
	actions     trace.Window // for the checker
}

// groupState models the Group of pkg/daemon/groups.
type groupState struct {
	job        nodeplan.Busy
	generation uint64
	cancel     func()
	unwanted   bool // the start was cancelled before its first step
	seen       nodeplan.Seen
	seenAt     lease.Instant
	known      nodeplan.LocalGroup
	stopSince  uint64
	appFailed  uint64
}

// startAgent starts a process, modelling newMember and start.
func (m *machine) startAgent() {
	w, n := m.w, m.n
	if m.agentP.alive || !m.up {
		return
	}
	m.agentP = &proc{name: n.name + " agent"} // a new proc, so that events for its predecessor reach nobody
	m.agentP.start()
	a := &agent{w: w, n: n, m: m, p: m.agentP, name: n.name, probing: map[string]bool{}, groups: map[string]*groupState{},
		reporting: map[string]bool{}}
	m.agent = a
	if n.disk.lifeBoot != m.bootID { // loadLife
		a.newLife()
	}
	a.life = n.disk.life
	if w.bug.is(BugNoTombstone) {
		n.disk.tombstones = map[string]uint64{}
	}
	a.params = state.Timings(n.disk.raft.snapOf, n.name)
	a.det = detector.New(detector.ParamsFor(a.params), m.clock())
	a.askMemories()
	a.s = newServer(a)
	a.loopAt = m.clock()
	w.note("agent starts", n.name, "state at %d", a.s.commit)
	w.post(a.p, w.between(time.Millisecond, 30*time.Millisecond), "recover actions", func() {
		a.recoverActions(func() { a.mail(func() { a.recovered = true }) })
	})
	if a.checks.Once = w.bug.is(BugReportOnce); n.witness {
		pulse(a)
	} else {
		w.post(a.p, w.soon(), "connect to deadman", a.keepDeadman)
	}
	w.post(a.p, pace, "tick", a.onTick)
	a.wake()
}

// killAgent models kill -9. The agent's running actions continue as orphans, and a supervisor restarts it.
func (m *machine) killAgent(why string) {
	if !m.agentP.alive {
		return
	}
	w := m.w
	w.note("agent killed", m.n.name, "%s", why)
	m.agentP.kill()
	m.agent.ended()
	if l := m.agent.dm; l != nil {
		l.hangUp()
	}
	w.post(m.kernel, w.between(30*time.Millisecond, 1500*time.Millisecond), "start agent", m.startAgent)
}

// ended discards the process's in-memory state.
func (a *agent) ended() {
	if a.lead != nil {
		a.lead.over = true
	}
	if a.s != nil {
		a.s.role, a.s.lead = follower, nil
	}
}

func (a *agent) now() lease.Instant { return a.m.clock() }
func (a *agent) view() *state.State { return a.s.view }

// newLife starts another life of the boot (pkg/daemon/liveness/boot).
func (a *agent) newLife() {
	a.w.spawned++
	a.n.disk.lifeBoot, a.n.disk.life = a.m.bootID, fmt.Sprintf("life%d", a.w.spawned)
	a.life = a.n.disk.life
}

func bootKey(boot, life string) string { return boot + "/" + life }

func (a *agent) bootKey() string { return bootKey(a.m.bootID, a.life) }

// knownIncarnation returns the number under which the log knows this boot (pkg/daemon/member).
func (a *agent) knownIncarnation(v *state.State) uint64 {
	n := v.Node(a.name)
	if n == nil || bootKey(n.BootID, n.Life) != a.bootKey() {
		return 0
	}
	return n.Incarnation
}

func deadmanMode(v *state.State) lease.Mode {
	if v.Definition != nil && v.Definition.Settings.DeadmanMode == string(lease.ModeEvent) {
		return lease.ModeEvent
	}
	return lease.ModeReset
}

// The loop.

// mail delivers an event to the loop.
func (a *agent) mail(f func()) {
	a.mails = append(a.mails, f)
	a.wake()
}

func (a *agent) viewChanged() { a.wake() }

func (a *agent) wake() {
	if a.passDue || !a.p.alive || a.n == a.w.volume {
		return
	}
	a.passDue = true
	d := a.w.soon()
	if left := a.stuckUntil - a.w.now; left > d {
		d = left
	}
	a.w.post(a.p, d, "pass", func() {
		a.passDue = false
		list := a.mails
		a.mails = nil
		for _, f := range list {
			f()
		}
		a.idle = 0
		a.pass()
	})
}

func (a *agent) onTick() {
	if left := a.stuckUntil - a.w.now; left > 0 {
		a.w.post(a.p, left, "tick", a.onTick)
		return
	}
	a.idle++
	a.tick++
	a.pass()
	a.ownMeasures()
	reportConditions(a)
	a.w.post(a.p, pace, "tick", a.onTick)
}

func (a *agent) loopAlive() bool { return a.now().Sub(a.loopAt) < progressLimit }

// pass models one round of runLoop.
func (a *agent) pass() {
	if a.stuckUntil > a.w.now {
		a.wake()
		return
	}
	now := a.now()
	a.loopAt = now
	v := a.view()
	news := a.tickDetector(now)
	if !news && a.idle > 0 && a.idle%4 != 0 && !a.isUrgent(v, now) {
		if a.leading() == nil {
			a.followPass(now)
		}
		return
	}
	if v.DefinitionVersion != a.defined {
		a.putIntoEffect(v)
	}
	if p := state.Timings(v, a.name); p != a.params {
		a.params = p
		a.det.SetParams(detector.ParamsFor(p))
	}
	if l := a.leading(); l != nil {
		if !unanswered(a) {
			a.leadPass(l, v, now)
		}
	} else {
		a.followPass(now)
	}
	a.nodePass(v, now)
}

func (a *agent) isUrgent(v *state.State, now lease.Instant) bool {
	if a.armed && now.Sub(max(a.requested, a.armedAt)) >= a.softLimit()-2*pace || a.incarnation == 0 || a.dm == nil && !a.n.witness {
		return true
	}
	if a.leading() != nil {
		for _, n := range v.Nodes {
			if n.Lost != nil {
				return true
			}
		}
	}
	return false
}

// leads models watchLeadership. Leadership starts with its first commit.
func (a *agent) leads(term uint64, first lease.Instant) {
	l := &leadership{a: a, w: a.w, term: term, book: lease.NewGrantor(term), nonces: map[string]string{}, since: a.now(),
		lastCommit: a.now(), doomedHere: map[lease.Subject]bool{}}
	l.duties = leader.New(a.name, l.book)
	l.book.SetVoters(a.s.voters)
	l.book.Committed(first)
	a.s.lead = l
	a.open(l, func() { a.takeLead(l) })
}

func (a *agent) takeLead(l *leadership) {
	a.lead, l.since = l, a.now()
	a.w.stats.Leads++
	if pair := a.view().Definition.ServingNodes(); len(pair) == 2 { // of two nodes one leads
		a.lastLeader = pair[1-min(a.n.index, 1)]
	}
	a.det.Lead(a.lastLeader, l.since)
	a.w.note("leads", a.name, "term %d", l.term)
	a.wake()
	l.confirm(func(bool) {})
}

func (a *agent) leading() *leadership {
	if a.lead == nil || a.lead.over {
		return nil
	}
	return a.lead
}

func (a *agent) heard(node string, path detector.Path) { a.det.Observe(node, path, a.now()) }

func (a *agent) heardRaft(node string) { a.det.Observe(node, detector.PathRaft, a.now()) }

// unanswered models Node.Unanswered of pkg/quorum/consensus.
func unanswered(a *agent) bool {
	return a.leading() != nil && !a.w.sticky && a.s.unansweredFor(a.params.RaftLease)
}

func (a *agent) tickDetector(now lease.Instant) (news bool) {
	if unanswered(a) {
		a.det.Excuse(now)
	}
	for _, c := range a.det.Changes(now) {
		news = true
		a.suspects = c.To == detector.Suspect || c.To == detector.Lost
		if c.To == detector.Lost {
			a.w.note("detector", a.name, "%s is lost: %s", c.Node, c.Why)
		}
	}
	return news || a.suspects
}

func hurryAfter(p lease.Params) time.Duration { return p.RaftElection * 4 / 5 }

// followPass watches the leader and may speed up an election.
func (a *agent) followPass(now lease.Instant) {
	s := a.s
	if s.leader != "" && s.leader != a.name {
		a.lastLeader = s.leader
	}
	ago := now.Sub(s.contact)
	if s.contact == 0 || s.leader == "" || s.role == leading || ago < hurryAfter(a.params) {
		a.suspectLeader, a.hurried = 0, false
		return
	}
	if a.suspectLeader == 0 {
		a.suspectLeader = now
		a.look(s.leader)
	}
	rank := 0
	for i, v := range s.voters {
		if v == a.name {
			rank = i
		}
	}
	if a.hurried || now.Sub(a.suspectLeader) < time.Duration(60+rank*120)*time.Millisecond {
		return
	}
	if silent, known := a.det.Silent(s.leader, now); known && silent < hurryAfter(a.params) {
		return
	}
	// The product asks the other voters first, so a cut-off or slow node does not speed up an election. Runs with
	// faults skip that check, which gives them more elections.
	if a.w.opt.Quiet && !slices.ContainsFunc(a.w.others(a.n), func(n *node) bool { return a.w.carries(a.n.index, n.index) && a.n.queue+n.queue == 0 }) {
		return
	}
	if a.hurried = true; s.stand(voting.LeaderSilent) {
		s.armElectionAfter(a.w.between(a.params.RaftElection, 2*a.params.RaftElection))
	}
}

func (a *agent) lookAtSuspects(now lease.Instant) {
	for _, n := range a.det.ProbesDue(now) {
		a.look(n)
	}
}

// look probes a node directly.
func (a *agent) look(node string) {
	if node == a.name || a.probing[node] {
		return
	}
	a.probing[node] = true
	done := func(answer detector.Answer) {
		a.det.Probe(node, answer, a.now())
		a.mail(func() { delete(a.probing, node) })
	}
	if n := a.w.byName[node]; n != nil && n.m.up && n.current() == nil && !a.m.cutOff && a.w.carries(a.n.index, n.index) && a.w.carries(n.index, a.n.index) {
		a.w.post(a.p, a.w.delay(), "refused", func() { done(detector.Refused) })
		return
	}
	call(a, node, "ping", a.params.Silence/4, func(_ *agent, reply func(bool)) { reply(true) }, func(_ bool, ok bool) {
		if ok {
			done(detector.Answered)
		} else {
			done(detector.TimedOut)
		}
	})
}

// putIntoEffect makes this node follow a new definition.
func (a *agent) putIntoEffect(v *state.State) {
	if v.Definition == nil {
		return
	}
	a.defined = v.DefinitionVersion
	a.det.Watch(v.NodeNames(), a.now())
}

// nodePass passes the node's knowledge to nodeplan.Local, and carries out its actions.
func (a *agent) nodePass(v *state.State, now lease.Instant) {
	if !a.recovered {
		return
	}
	a.reconcileDeadman(v)
	if inc := a.knownIncarnation(v); inc != 0 {
		a.incarnation = inc
	} else if (a.incarnation == 0 || a.unknown) && a.s.parted == 0 {
		a.beginIntroduction()
	}
	a.reconcileMemory(v)
	a.reportLost(v)
	if a.n.witness {
		a.leave(true)
		if a.knownIncarnation(v) != 0 && v.Node(a.name).Dead != nil && !a.introducing {
			a.doLocal(v, nodeplan.LocalAction{Kind: nodeplan.DoNewLife})
		}
		return
	}
	a.caughtUp = a.caughtUp || nodeplan.CaughtUp(v, a.grant)
	local := a.localView(now)
	grant := a.grant
	if b := a.w.bug; b != nil && b.Local != nil {
		v, grant, local = b.Local(a, v, grant, local)
	}
	for _, x := range nodeplan.Local(v, a.name, grant, local) {
		a.w.stats.Local[string(x.Kind)]++
		a.w.checkActions(a, string(x.Kind))
		a.doLocal(v, x)
	}
	a.account(v, local)
	a.reportNetworks(v)
}

func (a *agent) localView(now lease.Instant) nodeplan.LocalView {
	v := nodeplan.LocalView{BootID: a.m.bootID, Incarnation: a.incarnation, Armed: a.armed, Soft: a.softExpired(now) || a.s.parted != 0, CaughtUp: a.caughtUp,
		ToldDead: a.toldDead != 0 && a.toldDead == a.incarnation, Now: now,
		Groups: make(map[string]nodeplan.LocalGroup, len(a.groups))}
	if a.armed {
		v.Arming = a.arming
		if a.grant != nil && a.listAt > a.armedAt {
			v.GrantArming = a.arming
		}
	}
	for name, gen := range a.n.disk.tombstones {
		v.Groups[name] = nodeplan.LocalGroup{Tombstone: gen}
	}
	for name := range a.m.unstopped {
		a.group(name)
	}
	for name, g := range a.groups {
		l := g.known
		l.Seen, l.Busy, l.Tombstone = g.seen, g.job, v.Groups[name].Tombstone
		if g.seenAt == 0 || g.job != "" {
			l.Seen = nodeplan.NotProbed
		}
		l.Unstopped = a.m.unstopped[name]
		l.AppFailed, l.AppWhy = g.appFailed, "the application died"
		v.Groups[name] = l
	}
	return v
}

// probePause lies between two probes of a group (pkg/daemon nodepass.go).
const probePause = 500 * time.Millisecond

// doLocal carries out one action, outside the loop.
func (a *agent) doLocal(v *state.State, x nodeplan.LocalAction) {
	switch x.Kind {
	case nodeplan.DoProbe:
		if seen := a.group(x.Group).seenAt; seen == 0 || a.now().Sub(seen) >= probePause {
			a.beginJob(v, x.Group, 0, nodeplan.Probing)
		}
	case nodeplan.DoStart:
		a.beginJob(v, x.Group, x.Generation, nodeplan.Starting)
	case nodeplan.DoAdopt:
		a.adopt(x.Group, x.Generation)
	case nodeplan.DoStop:
		a.stopLocal(v, x)
	case nodeplan.DoUnmanage:
		g := a.group(x.Group)
		g.known.Started, g.seenAt = 0, 0
	case nodeplan.DoTombstone:
		a.writeTombstone(x.Group, x.Generation)
	case nodeplan.DoReport:
		a.once("report/"+x.Group+"/"+string(x.Outcome), &state.Command{Report: &state.Report{Node: a.name, Incarnation: a.incarnation,
			Group: x.Group, Generation: x.Generation, Outcome: x.Outcome, Sentence: x.Reason, Applied: v.Index, Former: x.Former}})
	case nodeplan.DoArm:
		a.setArmed(true)
	case nodeplan.DoDisarm:
		a.setArmed(false)
	case nodeplan.DoProposeArmed:
		if a.dm != nil {
			a.proposeArmed(v, a.pacer.Fact(a.pacerLook(v)), 0)
		}
	case nodeplan.DoTellDisarmed:
		a.once("disarmed/"+x.Arming, &state.Command{Disarmed: &state.Disarmed{Node: a.name, Incarnation: a.incarnation, Arming: x.Arming}})
	case nodeplan.DoRequestGrant:
		if now := a.now(); a.dm != nil && now.Sub(a.renewedAt) > renewPause {
			a.renewedAt, a.urgent = now, true
			a.dm.renew()
		}
	case nodeplan.DoNewLife:
		a.newLife()
		a.incarnation, a.unknown, a.grant = 0, false, nil
		for _, g := range a.groups {
			g.known = nodeplan.LocalGroup{}
		}
	case nodeplan.DoReset:
		a.resetNode(x.Reason)
	}
}

func (a *agent) group(name string) *groupState {
	g := a.groups[name]
	if g == nil {
		g = &groupState{seen: nodeplan.SeenUnclear}
		a.groups[name] = g
	}
	return g
}

func (a *agent) resetNode(reason string) {
	now := a.now()
	if a.dm == nil || a.resetAt != 0 && now.Sub(a.resetAt) < time.Second {
		return
	}
	a.resetAt = now
	a.w.note("agent resets", a.name, "%s", reason)
	a.dm.call(wire.Message{Kind: wire.Reset}, func(string) {})
}
