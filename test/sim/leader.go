package sim

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/detector"
	"github.com/holdfast-ha/holdfast/pkg/core/leader"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/voting"
	"github.com/holdfast-ha/holdfast/pkg/model/era"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// leadership is one term in which a node leads (pkg/daemon leader.go, pkg/daemon/liveness/grants, decisions and fencing; the rounds of
// pkg/quorum/consensus confirm.go).
type leadership struct {
	a          *agent
	w          *world
	term       uint64
	over       bool
	book       *lease.Grantor
	duties     *leader.Duties // the product's real implementation
	nonces     map[string]string
	lastCommit lease.Instant
	since      lease.Instant
	proposing  bool
	voters     lease.Instant

	waiting []func(bool) // for the next round
	running int
	begun   lease.Instant
	rounds  uint64 // the number of the newest
	roll    era.Roll

	doomedHere map[lease.Subject]bool // for the grant checker
}

func (l *leadership) end(why string) {
	if l.over {
		return
	}
	l.over = true
	l.w.note("leads no longer", l.a.name, "term %d: %s", l.term, why)
	l.a.det.Follow()
	list := l.waiting
	l.waiting = nil
	for _, f := range list {
		l.w.post(l.a.p, l.w.soon(), "round over", func() { f(false) })
	}
	l.a.wake()
}

// confirm has the term confirmed by a round that starts after the call, and records the voters' answers.
func (l *leadership) confirm(done func(bool)) {
	if l.over {
		l.w.post(l.a.p, l.w.soon(), "no lead", func() { done(false) })
		return
	}
	l.waiting = append(l.waiting, done)
	l.beginRound()
}

const (
	roundOverlap = 50 * time.Millisecond
	maxRounds    = 256
)

// beginRound freezes the list of waiters before the first message is sent (attack A11).
func (l *leadership) beginRound() {
	if len(l.waiting) == 0 || l.running >= maxRounds || l.over {
		return
	}
	now := l.a.now()
	if l.running > 0 {
		if left := roundOverlap - now.Sub(l.begun); left > 0 {
			l.w.post(l.a.p, left, "next round", l.beginRound)
			return
		}
	}
	batch := l.waiting
	l.waiting = nil
	l.running++
	l.begun = now
	l.w.post(l.a.p, l.w.soon(), "round", func() { l.round(batch) })
}

func (l *leadership) round(batch []func(bool)) {
	a, s := l.a, l.a.s
	l.rounds++
	asked, number := s.voters, l.rounds
	over, overdue := false, false
	missing, newcomers := slices.Clone(asked), 0
	type heard struct {
		voter   string
		receipt lease.Instant
		age     time.Duration
	}
	var answers []heard
	end := func(ok bool) {
		if over {
			return
		}
		over = true
		if ok {
			ok = s.role == leading && s.top == l.term && !l.over
			if a.w.bug.is(BugElectionT0) { // nor has this server heard of its successor
				ok = s.role == leading && !l.over
			}
		}
		if ok { // Term.Confirm
			l.book.SetVoters(s.voters)
			for _, h := range answers {
				l.book.HeardVoter(h.voter, h.receipt, h.age)
			}
			if l.roll.Confirmed(number, era.Position{Term: l.term, Index: uint64(len(s.disk.log))}) {
				l.confirm(func(bool) {})
			}
		} else if overdue && !l.over { // only newcomers complete the majority
			l.end("the admitted voters are no majority")
			s.openEra(l.term)
		}
		l.running--
		l.beginRound()
		for _, f := range batch {
			f(ok)
		}
	}
	for _, v := range asked {
		admits := l.roll.Admission(v)
		serve := func(dst *agent, reply func(confirmReply)) {
			if !dst.mayTalk(a.name) {
				reply(confirmReply{})
				return
			}
			reply(dst.s.confirm(s, l.term, admits))
		}
		call(a, v, "confirm", a.params.Limits().Answer, serve,
			func(r confirmReply, ok bool) {
				missing = slices.DeleteFunc(missing, func(voter string) bool { return voter == v })
				switch {
				case !ok || r.server != v || r.term != l.term:
				case l.counts(v, r.newcomer) || r.hosted || a.w.bug.lacks(BugAnyConfirmation):
					answers = append(answers, heard{v, a.now(), r.age})
				default:
					newcomers++
				}
				if !overdue && newcomers > 0 && len(answers)+newcomers > len(asked)/2 {
					overdue = true
					a.w.post(a.p, l.patience(missing), "round overdue", func() { end(false) })
				}
				latest := answers[:0:0]
				for _, h := range answers {
					if slices.Contains(s.voters, h.voter) {
						latest = append(latest, h)
					}
				}
				switch {
				case len(latest) >= s.majority() && len(answers) > len(asked)/2:
					answers = latest
					end(true)
				case len(missing) == 0:
					end(false)
				}
			})
	}
}

// counts notes a voter's process, and reports whether it is admitted. A new one gets a round at once.
func (l *leadership) counts(voter, newcomer string) bool {
	if l.roll.Heard(voter, newcomer, l.rounds) {
		l.confirm(func(bool) {})
	}
	return l.roll.Counts(voter, newcomer)
}

// patience returns how long the voters that have not answered a round may take. Those that were silent before get no time.
func (l *leadership) patience(missing []string) time.Duration {
	a, limit := l.a, l.a.params.RaftHeartbeat
	if slices.ContainsFunc(missing, func(v string) bool { return v == a.name || a.s.heardOf[v] != 0 && a.now().Sub(a.s.heardOf[v]) < limit }) {
		return limit
	}
	return 0
}

// Requesting and granting leases (pkg/daemon/liveness/grants).

type leaseAnswer struct {
	grant  *lease.Grant
	leader string
	boot   bool
	dead   string
	wait   string
}

// carryRequest forwards a request from the deadman to the leader, as long as the loop makes progress.
func (a *agent) carryRequest(l *link, nonce lease.Nonce, at lease.Instant) {
	if !a.loopAlive() {
		a.w.stats.NotCarried++
		return
	}
	req := lease.Request{Nonce: nonce, Node: a.name, BootID: a.bootKey(), Urgent: a.urgent}
	a.urgent = false
	searchEnds, limit := a.w.now+a.params.MaxAge, a.w.now+a.params.Limits().Answer
	over := false
	var ask func()
	again := func() {
		if a.w.now+retryLease < searchEnds {
			a.w.post(a.p, retryLease, "ask again", ask)
		}
	}
	ask = func() {
		v := a.view()
		req.Incarnation, req.Applied = a.knownIncarnation(v), v.Index
		to := cmp.Or(a.s.leader, a.askNext)
		if a.s.hung { // its raft cannot learn of a new leader
			to = cmp.Or(a.askNext, to)
		}
		if to == "" {
			again()
			return
		}
		r := req
		call(a, to, "lease", limit-a.w.now, func(dst *agent, reply func(leaseAnswer)) { dst.grantLease(a.name, r, reply) },
			func(x leaseAnswer, ok bool) {
				if a.askNext = to; x.grant == nil {
					a.askNext = a.w.names[(a.w.byName[to].index+1)%len(a.w.names)]
				}
				switch {
				case over:
				case !ok:
				case x.grant != nil && a.n.witness:
					over = true
				case x.grant != nil:
					over = true
					a.takeGrant(l, at, x.grant)
				case x.dead != "":
					over = true
					a.mail(func() { a.toldDead = r.Incarnation })
				case x.boot:
					over = true
					a.mail(func() { a.unknown = true })
				default:
					again()
				}
			})
	}
	ask()
}

func (a *agent) takeGrant(l *link, at lease.Instant, g *lease.Grant) {
	a.w.truth.takes(a.m, g, at)
	l.call(grantFrame(g), func(err string) {
		if err != "" {
			return
		}
		a.w.stats.Grants++
		a.mail(func() { a.gotGrant(g, at) })
		if g.Next > 0 && g.Next < a.params.Renew {
			a.w.post(a.p, g.Next, "renew", func() { l.renew() })
		}
	})
}

// grantLease decides on one request. It checks in this order that the node is fit and known, and waits for a round that
// starts after the request arrived. Then, in one step, it checks everything again, records the grant, and builds the
// list (attacks A1, A9, A11).
func (a *agent) grantLease(from string, req lease.Request, reply func(leaseAnswer)) {
	l := a.leading()
	if l == nil {
		reply(leaseAnswer{leader: "?"})
		return
	}
	a.heard(from, detector.PathLease)
	if why := a.unfitToGrant(l); why != "" {
		reply(leaseAnswer{wait: why})
		return
	}
	if x, ok := a.knowsBoot(a.view(), &req); !ok {
		reply(x)
		return
	}
	arrived := a.w.now
	confirm := func() {
		l.confirm(func(ok bool) {
			if !ok || l.over {
				reply(leaseAnswer{wait: "the term could not be confirmed"})
				return
			}
			a.giveGrant(l, req, arrived, reply)
		})
	}
	if req.Urgent {
		confirm()
	} else {
		a.w.post(a.p, gatherTime, "gather", confirm)
	}
}

func (a *agent) giveGrant(l *leadership, req lease.Request, arrived time.Duration, reply func(leaseAnswer)) {
	v := a.view()
	if x, ok := a.knowsBoot(v, &req); !ok {
		reply(x)
		return
	}
	s := lease.Subject{Node: req.Node, Incarnation: req.Incarnation}
	if !l.book.MayGrant(s) && !a.w.bug.is(BugGrantAfterDoom) {
		reply(leaseAnswer{wait: "a proof of the node's death is being committed"})
		return
	}
	now := a.now()
	l.book.Granted(s, now)
	g := &lease.Grant{Nonce: req.Nonce, Node: req.Node, Incarnation: req.Incarnation, Leader: a.name, Term: l.term, Applied: v.Index,
		LeaderBoot: a.m.bootID, LeaderTime: now, Hold: v.Holds(req.Node, req.Incarnation), Next: a.nextSlot(now)}
	if a.w.bug.lacks(BugNoWaits) {
		for i := range g.Hold {
			g.Hold[i].Waits = false
		}
	}
	a.w.checkGrant(l, g, arrived)
	reply(leaseAnswer{grant: g})
}

func (a *agent) nextSlot(now lease.Instant) time.Duration {
	period := a.params.Renew * 9 / 10
	next := period - time.Duration(now)%period
	if next < period/2 {
		return next + period/2
	}
	return next
}

func (a *agent) knowsBoot(v *state.State, req *lease.Request) (leaseAnswer, bool) {
	n := v.Node(req.Node)
	switch {
	case n == nil:
		return leaseAnswer{wait: "not in the definition"}, false
	case n.Incarnation == 0 || bootKey(n.BootID, n.Life) != req.BootID:
		return leaseAnswer{boot: true}, false
	case n.Dead != nil:
		return leaseAnswer{dead: n.Dead.Sentence}, false
	case n.Incarnation != req.Incarnation:
		if a.w.bug.is(BugTrustLocal) {
			req.Incarnation = n.Incarnation
			return leaseAnswer{}, true
		}
		return leaseAnswer{wait: "the node does not know its own incarnation yet"}, false
	}
	return leaseAnswer{}, true
}

func (a *agent) unfitToGrant(l *leadership) string {
	switch {
	case a.w.bug.is(BugStuckLeader):
		return ""
	case !a.loopAlive():
		return "the leader's loop makes no progress"
	case !l.book.Ready():
		return "the leader has not applied an entry of its own term yet"
	}
	return ""
}

// leadPass runs one pass of the leader's duties. The product's pkg/core/leader decides what to propose, and this is the
// adapter's part (pkg/daemon/failover/decisions).

func (a *agent) leadPass(l *leadership, v *state.State, now lease.Instant) {
	a.lookAtSuspects(now)
	if now.Sub(l.voters) > time.Second {
		l.voters = now
		a.reconcileVoters(l, v)
	}
	if l.proposing || v.Definition == nil {
		return
	}
	batch := a.findings(l, v, now)
	if v.NeedsCold(l.term) { // the cluster was founded in this term
		batch = append(batch, leader.Proposal{Command: a.cold(l)})
	}
	if len(batch) == 0 {
		batch = a.plan(l, v, now)
	}
	if len(batch) > 0 {
		a.proposeAll(l, batch)
	}
}

func (a *agent) findings(l *leadership, v *state.State, now lease.Instant) []leader.Proposal {
	if a.w.bug.is(BugOldHost) {
		v = withoutMigrations(v)
	}
	found, shots := l.duties.Findings(leader.Look{Now: now, View: v, Incarnation: a.incarnation, Detector: a.det, Params: a.params})
	for _, p := range found {
		if p.Command.Proof != nil {
			l.doomedHere[p.Doomed] = true
			a.w.trap(a.w.byName[p.Doomed.Node], "doom")
			a.w.note("doom", a.name, "%s %d by %s", p.Doomed.Node, p.Doomed.Incarnation, p.Command.Proof.Kind)
		}
	}
	for _, s := range shots {
		a.fence(l, s)
	}
	return found
}

func (a *agent) plan(l *leadership, v *state.State, now lease.Instant) []leader.Proposal {
	res, ok := l.duties.Plan(a.w.bug.view(v), now, a.w.wall(a.n))
	if !ok {
		return nil
	}
	a.w.stats.Plans++
	var out []leader.Proposal
	for i := range res.Decisions {
		c := res.Decisions[i].Command()
		v.SetSwitches(&c)
		out = append(out, leader.Proposal{Command: &c})
	}
	return out
}

// proposeAll proposes a batch, and notifies the loop when all entries are in the log.
func (a *agent) proposeAll(l *leadership, batch []leader.Proposal) {
	l.proposing = true
	left := len(batch)
	for _, p := range batch {
		a.w.post(a.p, a.w.soon()+a.w.between(0, a.w.slowProposals), "goroutine", func() {
			if l.over {
				a.finishOne(l, p, state.Result{}, errNotLeader, &left)
				return
			}
			a.commit(p.Command, func(r state.Result, err error) { a.finishOne(l, p, r, err, &left) })
		})
	}
}

func (a *agent) finishOne(l *leadership, p leader.Proposal, r state.Result, err error, left *int) {
	a.mail(func() {
		if err == nil {
			l.duties.Answered(p, r.Refused != "", a.now())
		} else {
			l.duties.Unanswered(p)
		}
		if err == nil && r.Refused != "" {
			delete(l.doomedHere, p.Doomed)
			a.w.note("refused", a.name, "%s", r.Refused)
		}
		if *left--; *left == 0 {
			l.proposing = false
			l.duties.Replan()
		}
	})
}

// Fencing (pkg/daemon/failover/fencing).

type fenceFaults struct {
	fails, slow bool
}

func (a *agent) fence(l *leadership, aim leader.Shot) {
	if aim.Ask != nil {
		a.askSwitch(l, aim)
		return
	}
	l.duties.Fired(aim.Subject)
	s, device := aim.Subject, aim.Devices[0].Name // one device per level; pkg/daemon tests what several prove together
	a.shoot(l, device, s, func(proof, err string) {
		a.mail(func() {
			if err == "" {
				l.duties.Fenced(s, leader.FenceOff, proof, a.now())
				return
			}
			l.duties.Fenced(s, leader.FenceFailed, "", a.now())
			if !l.over {
				a.submit(&state.Command{Fence: &state.Fence{Node: s.Node, Incarnation: s.Incarnation, Device: device, Failed: err}})
			}
		})
	})
}

// askSwitch queries the switch. The answer may come late, when the machine is running again.
func (a *agent) askSwitch(l *leadership, aim leader.Shot) {
	target := a.w.byName[aim.Subject.Node]
	dark := !target.m.up && target.m.quiet <= a.w.now // a machine whose reset is under way still has power
	off, took := !target.fence.fails && (dark || target.moved()), a.w.between(5*time.Millisecond, 100*time.Millisecond)
	if target.fence.slow {
		took += a.w.between(0, 6*time.Second)
	}
	told := func() { l.duties.Told(aim, off, a.now()) }
	if !off && !target.fence.fails {
		told = func() { l.duties.ToldOn(aim, a.now()) }
	}
	a.w.post(a.p, took, "fence asked", func() { a.mail(told) })
}

func (a *agent) shoot(l *leadership, device string, s lease.Subject, done func(proof, err string)) {
	w := a.w
	a.commit(&state.Command{Fence: &state.Fence{Node: s.Node, Incarnation: s.Incarnation, Device: device}}, func(r state.Result, err error) {
		if err != nil || r.Refused != "" {
			done("", "the intent could not be committed")
			return
		}
		l.confirm(func(ok bool) {
			n := a.view().Node(s.Node)
			if !ok || n == nil || n.Incarnation != s.Incarnation || n.Lost == nil || n.Dead != nil {
				done("", "the node is no longer silent: not fenced")
				return
			}
			target := w.byName[s.Node]
			d, moved := w.between(20*time.Millisecond, 200*time.Millisecond), target.moved()
			if target.fence.slow {
				d += w.between(0, 6*time.Second)
			}
			// The device acts whether or not the requester is still alive.
			w.after(d, "fence off", func() {
				if target.fence.fails {
					w.post(a.p, 0, "fence failed", func() { done("", "the device does not answer") })
					return
				}
				if moved {
					w.post(a.p, 0, "fence status", func() { done("the old host says off", "") })
					return
				}
				w.stats.Fenced++
				target.offUntil = w.now + w.between(2*time.Second, 8*time.Second)
				target.powerOff("fenced")
				w.post(a.p, w.between(time.Millisecond, 50*time.Millisecond), "fence status", func() {
					if target.m.up { // switched on again before the status was queried
						done("", "the node is on")
						return
					}
					done(fmt.Sprintf("fence device %s says off", device), "")
				})
			})
		})
	})
}

// reconcileVoters makes the right members vote, one change at a time, as the daemon's reconcileVoters does.
func (a *agent) reconcileVoters(l *leadership, v *state.State) {
	if a.changingVoters || v.Definition == nil || a.w.bug.is(BugWitnessNeeded) {
		return
	}
	var list []voting.Member
	last, _ := a.s.disk.last()
	now := a.now()
	for rank, name := range v.NodeNames() {
		n := v.Node(name)
		self := name == a.name
		c := a.s.heardOf[name]
		fresh := c != 0 && now.Sub(c) < time.Second
		list = append(list, voting.Member{ID: name, Voter: slices.Contains(a.s.voters, name), Leader: self, Rank: rank, Witness: v.Definition.IsWitness(name),
			Site: v.Definition.SiteOf(name),
			Dead: n.Dead != nil && !fresh, Alive: self || n.Alive() || fresh, CaughtUp: self || fresh && a.s.match[name]+16 >= last})
	}
	if a.w.volume != nil {
		fresh := a.s.heardOf[volumeName] != 0 && now.Sub(a.s.heardOf[volumeName]) < time.Second
		list = append(list, voting.Member{ID: volumeName, Voter: slices.Contains(a.s.voters, volumeName), Repository: true, Alive: fresh, CaughtUp: fresh})
	}
	changes := voting.PlanVoters(list, len(v.Definition.ServingNodes()))
	if len(changes) == 0 {
		return
	}
	a.changingVoters = true
	finish := func() { a.mail(func() { a.changingVoters = false }) }
	var next func(i int)
	next = func(i int) {
		if i == len(changes) || l.over {
			finish()
			return
		}
		voters := slices.Clone(a.s.voters)
		if changes[i].Op == voting.Demote {
			voters = slices.DeleteFunc(voters, func(v string) bool { return v == changes[i].ID })
		} else {
			voters = append(voters, changes[i].ID)
		}
		a.w.note("voters change", a.name, "%s %s", changes[i].Op, changes[i].ID)
		a.w.stats.VoterChanges++
		a.s.reconfigure(voters, func(err error) {
			if err != nil {
				finish()
				return
			}
			next(i + 1)
		})
	}
	next(0)
}
