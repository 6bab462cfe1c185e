package sim

import (
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/voting"
	"github.com/holdfast-ha/holdfast/pkg/model/era"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/test/sim/draw"
)

// This file models raft as package consensus uses it, as far as its outcomes matter here. It covers terms, votes,
// pre-votes, appends, commit by a majority, one change of the voters at a time, deposed leaders that do not know it
// yet, lagging followers and hung stores. A restart begins with the newest snapshot, because the commit index is not on
// the disk (attack A1).

// entry is one log entry. Servers compare entries by index and term, as raft does. Only the checkers look at the pointers.
type entry struct {
	index, term uint64
	cmd         *state.Command // nil if the entry is not for the state
	voters      []string       // a configuration
	at          time.Duration  // when it was proposed
	stamp       uint64         // in an empty entry: how far its leader had committed
	prev        *entry         // in its leader's log
	history     *history       // in which it was first committed
	after       *state.State   // once committed
	res         state.Result
}

// raftDisk is a server's durable state.
type raftDisk struct {
	term   uint64
	vote   string
	log    []*entry // log[i] has index i+1
	snap   uint64   // index of the newest snapshot
	snapOf *state.State
}

func (d *raftDisk) last() (index, term uint64) {
	if n := len(d.log); n > 0 {
		return uint64(n), d.log[n-1].term
	}
	return 0, 0
}

func (d *raftDisk) end() era.Position {
	index, term := d.last()
	return era.Position{Term: term, Index: index}
}

// at returns nil for the index 0.
func (d *raftDisk) at(i uint64) *entry {
	if i == 0 {
		return nil
	}
	return d.log[i-1]
}

// configuration returns the newest entry that names the voters, committed or not, or nil.
func (d *raftDisk) configuration() *entry {
	for _, e := range slices.Backward(d.log) {
		if e.voters != nil {
			return e
		}
	}
	return nil
}

func (d *raftDisk) termAt(i uint64) uint64 {
	if i == 0 || i > uint64(len(d.log)) {
		return 0
	}
	return d.log[i-1].term
}

type role int

const (
	follower role = iota
	candidate
	leading
)

// server is one process's part in the log.
type server struct {
	a    *agent
	w    *world
	disk *raftDisk
	role role

	commit    uint64
	applied   *entry // the one at commit
	view      *state.State
	voters    []string
	leader    string        // as far as it knows
	contact   lease.Instant // of the leader
	began     lease.Instant // of the candidacy
	started   lease.Instant // of the process
	refused   lease.Instant // when a candidate last had a shorter log
	heirAsked lease.Instant // when it last asked another to stand
	token     int           // of the election timer
	votes     map[string]bool
	pre       bool
	asked     uint64 // the term in which its leader has asked it to campaign

	// Leader state.
	next, match map[string]uint64
	heardOf     map[string]lease.Instant // last contact with each follower
	waiting     map[uint64]func(state.Result, uint64, error)
	lead        *leadership
	since       lease.Instant

	hung    bool // the store does not answer
	blocked []func()

	// These fields model pkg/quorum/consensus terms.go. They change under one lock there, and in one event here.
	top       uint64
	shown     uint64 // raft's in-memory term; only a planted fault reads it
	confirmed *lease.Confirmations
	voter     *era.Voter

	stampAtOpen uint64
	parted      lease.Instant // when a leader contradicted what is committed here
}

type raftError string

func (e raftError) Error() string { return string(e) }

const (
	errNotLeader raftError = "not the leader"
	errUnknown   raftError = "leadership was lost: the outcome is unknown"
)

func newServer(a *agent) *server {
	d := &a.n.disk.raft
	s := &server{a: a, w: a.w, disk: d, top: d.term, shown: d.term, commit: d.snap, view: d.snapOf, started: a.m.clock(),
		confirmed: lease.NewConfirmations(a.m.clock()), applied: d.at(d.snap), stampAtOpen: d.stamped(),
		voter: era.NewVoter(a.memory.start, false)}
	if a.w.bug.is(BugVoterAge) {
		s.confirmed = lease.NewConfirmations(a.m.origin) // anything this process cannot know counts as old as the boot
	}
	s.findVoters()
	s.armElection()
	return s
}

// findVoters takes the newest configuration in the log, committed or not.
func (s *server) findVoters() {
	was := s.votesHere()
	if e := s.disk.configuration(); e != nil {
		s.voters = e.voters
	}
	if s.votesHere() && !was && s.confirmed != nil && !s.w.bug.is(BugVoterAge) {
		s.confirmed.Restart(s.now())
	}
}

func (s *server) votesHere() bool    { return slices.Contains(s.voters, s.a.name) }
func (s *server) now() lease.Instant { return s.a.m.clock() }
func (s *server) majority() int      { return len(s.voters)/2 + 1 }

// note handles a term that has been written (terms.go: note), which ends any leadership of an older term.
func (s *server) note(term uint64) {
	s.top = max(s.top, term)
	if s.lead != nil && s.lead.term < s.top {
		s.lead.end("a newer term was seen")
		s.lead = nil
	}
}

func (s *server) setTerm(term uint64) {
	s.note(term)
	s.disk.term, s.disk.vote = term, ""
	s.shown = term
	s.leader = ""
	s.stepDown()
}

func (s *server) learn(term uint64) {
	if term > s.disk.term {
		s.setTerm(term)
	}
}

func (s *server) stepDown() {
	if s.role == leading {
		s.loseLead("another term")
	}
	s.role = follower
}

func (s *server) loseLead(why string) {
	s.role = follower
	s.leader = ""
	s.contact = s.now()
	if s.lead != nil {
		s.lead.end(why)
		s.lead = nil
	}
	list := s.waiting
	s.waiting = nil
	for _, i := range sortedKeys(list) {
		f := list[i]
		s.w.post(s.a.p, s.w.soon(), "proposal lost", func() { f(state.Result{}, 0, errUnknown) })
	}
	s.armElection()
}

// armElection makes the server check for a leader after its timeout.
func (s *server) armElection() {
	s.token++
	token := s.token
	p := s.a.params
	limit := p.RaftHeartbeat + s.w.between(0, p.RaftElection)
	var look func()
	look = func() {
		if s.token != token || s.role == leading {
			return
		}
		if left := limit - s.now().Sub(s.contact); s.contact != 0 && left > 0 {
			s.w.post(s.a.p, s.a.m.until(s.now().Add(left)), "election timer", look)
			return
		}
		if !s.hung {
			s.leader = ""
		}
		s.stand(voting.Timeout)
		s.armElectionAfter(s.w.between(p.RaftElection, 2*p.RaftElection))
	}
	s.w.post(s.a.p, limit, "election timer", look)
}

func (s *server) armElectionAfter(d time.Duration) {
	s.token++
	token := s.token
	s.w.post(s.a.p, d, "election timer", func() {
		if s.token == token && s.role != leading {
			s.armElection()
		}
	})
}

// campaign asks for votes or, in a pre-vote, whether it would get them.
func (s *server) campaign(pre bool) {
	if s.hung || s.a.m.cutOff {
		return
	}
	s.role, s.pre, s.votes = candidate, pre, map[string]bool{s.a.name: true}
	term := s.disk.term + 1
	s.began = s.now()
	if !pre {
		s.note(term)
		s.disk.term, s.disk.vote, s.shown = term, s.a.name, term
		s.voter.Voted(term)
		s.w.stats.Elections++
	}
	if len(s.votes) >= s.majority() {
		if pre || s.mayAsk(s.a.name, term) { // standAlone
			s.won(pre, term)
		}
		return
	}
	from, end := s.a, s.disk.end()
	for _, v := range s.voters {
		if v == s.a.name || !s.a.mayTalk(v) || !pre && !s.mayAsk(v, term) {
			continue
		}
		s.a.send(v, "vote?", func(dst *agent) {
			if dst.mayTalk(from.name) {
				dst.s.unlessHung(func() { dst.s.votedFor(from, pre, term, end) })
			}
		})
	}
}

// unlessHung runs a function that must write to the store. A hung store delays it.
func (s *server) unlessHung(f func()) {
	if s.hung {
		s.blocked = append(s.blocked, f)
		return
	}
	f()
}

func (s *server) votedFor(from *agent, pre bool, term uint64, end era.Position) {
	complete := !end.Before(s.disk.end())
	if !complete {
		s.refused = s.now()
		if !pre && s.a.n.witness {
			s.w.post(s.a.p, otherVotes, "stand", func() { _ = s.disk.term == term && s.stand(voting.CandidateFailed) })
		}
	}
	answer := func(ok bool, mine uint64) {
		s.a.answer(from, from.p.epoch, "vote", func() { from.s.countVote(s.a.name, pre, ok, term, mine) })
	}
	if s.screenVote(from, pre, term, end, func(mine uint64) { answer(false, mine) }) {
		return
	}
	ok := term >= s.disk.term && complete
	switch {
	case (pre || from.s.asked != term) && (s.role == leading || s.leader != "" && s.leader != from.name && s.now().Sub(s.contact) < s.a.params.RaftHeartbeat):
		ok = false // it has a leader
	case pre:
		ok = ok && term > s.disk.term
	default:
		if term > s.disk.term {
			s.setTerm(term)
		}
		ok = ok && (s.disk.vote == "" || s.disk.vote == from.name)
		if ok {
			s.note(term)
			s.disk.vote = from.name
			s.voter.Voted(term)
			s.contact = s.now()
			s.w.trap(s.a.n, "voted")
		}
	}
	answer(ok, s.disk.term)
}

// countVote takes a voter's answer to a candidacy in the term. theirs is the term that the voter names.
func (s *server) countVote(voter string, pre, ok bool, term, theirs uint64) {
	stands := s.role == candidate && s.pre == pre && (pre && term == s.disk.term+1 || !pre && term == s.disk.term)
	switch newEra := !pre && theirs > term && era.Opens(theirs+1); {
	case newEra && !stands: // raft no longer reads the answers
	case newEra:
		s.openEra(term)
	case theirs > s.disk.term:
		s.setTerm(theirs)
	case stands && ok && !(pre && (s.parted != 0 || s.lags(s.disk.end()))):
		s.votes[voter] = true
		n := 0
		for _, v := range s.voters {
			if s.votes[v] {
				n++
			}
		}
		if n >= s.majority() {
			s.won(pre, term)
		}
	}
}

func (s *server) won(pre bool, term uint64) {
	if pre {
		s.campaign(false)
		return
	}
	s.w.checkElected(s.a.name, term)
	s.role, s.leader, s.since = leading, s.a.name, s.now()
	s.next, s.match, s.heardOf = map[string]uint64{}, map[string]uint64{}, map[string]lease.Instant{}
	s.waiting = map[uint64]func(state.Result, uint64, error){}
	last, _ := s.disk.last()
	for _, n := range s.w.servers {
		s.next[n] = last + 1
	}
	s.w.note("elected", s.a.name, "term %d", term)
	// As in lead.go, leadership starts when the first entry of the term commits.
	won, began := s.now(), s.began
	s.append(&entry{term: term}, func(_ state.Result, t uint64, err error) {
		if err != nil || s.role != leading || s.top != t {
			return
		}
		first := s.now()
		if s.w.bug.is(BugElectionT0) {
			first = min(won, began)
		}
		if s.a.n.witness && !s.w.bug.is(BugWitnessLeads) {
			s.passLeadOn(t)
			return
		}
		s.a.leads(t, first)
	})
	s.beat(term)
}

// append adds an entry to the leader's log. done gets the result once it is committed and applied here.
func (s *server) append(e *entry, done func(state.Result, uint64, error)) {
	if s.role != leading {
		s.w.post(s.a.p, s.w.soon(), "not leader", func() { done(state.Result{}, 0, errNotLeader) })
		return
	}
	if s.hung {
		s.blocked = append(s.blocked, func() { s.append(e, done) })
		return
	}
	last, _ := s.disk.last()
	e.index, e.term, e.at = last+1, s.disk.term, s.w.now
	e.prev = s.disk.at(last)
	s.disk.log = append(s.disk.log, e)
	s.waiting[e.index] = done
	if e.voters != nil {
		s.w.configuration, s.w.images = e, nil
		s.findVoters()
	}
	s.advance()
	s.replicate("")
}

// propose models Node.Propose.
func (s *server) propose(c *state.Command, done func(state.Result, error)) {
	if s.a.n.witness && !s.w.bug.is(BugWitnessLeads) {
		done(state.Result{}, errNotLeader)
		return
	}
	s.append(&entry{cmd: c}, func(r state.Result, _ uint64, err error) { done(r, err) })
}

// reconfigure changes the voters, one at a time, and only after the term's first entry is committed.
func (s *server) reconfigure(voters []string, done func(error)) {
	if s.role != leading || s.lead == nil || s.configPending() {
		done(errNotLeader)
		return
	}
	s.append(&entry{voters: voters}, func(_ state.Result, _ uint64, err error) { done(err) })
}

func (s *server) configPending() bool {
	for i := len(s.disk.log); i > int(s.commit); i-- {
		if s.disk.log[i-1].voters != nil {
			return true
		}
	}
	return false
}

const beatEvery = 150 * time.Millisecond

func (s *server) beat(term uint64) {
	if s.role != leading || s.disk.term != term {
		return
	}
	if !s.hung && s.lostMajority() { // raft checks that in its main loop
		s.w.stats.StoodDown++
		s.loseLead("no contact with a majority")
		s.stand(voting.SteppedDown)
		return
	}
	s.replicate("")
	s.standDown()
	// idle.go: keepCommitting. The real leader writes its empty entries between commands too, and a few when idle, which only adds stamps.
	if l := s.lead; l != nil && s.now().Sub(l.lastCommit) >= time.Second && len(s.waiting) == 0 && !s.hung {
		if last, _ := s.disk.last(); s.disk.stamped()+1 == last {
			l.lastCommit = s.now()
		} else {
			s.append(&entry{stamp: s.commit}, func(state.Result, uint64, error) {})
		}
	}
	s.w.post(s.a.p, min(beatEvery, s.a.params.RaftHeartbeat/3), "heartbeat", func() { s.beat(term) })
}

// standDown asks a follower to campaign when this store stalls, but only if a majority can write without this server.
func (s *server) standDown() {
	if !s.hung || s.lead == nil || s.now().Sub(s.lead.lastCommit) < 1750*time.Millisecond || !s.w.chance(0.2) {
		return
	}
	writers := slices.DeleteFunc(slices.Clone(s.voters), func(v string) bool {
		a := s.w.byName[v].current()
		return a == nil || a.s.hung || s.now().Sub(s.heardOf[v]) > s.a.params.RaftHeartbeat
	})
	if len(writers) >= s.majority() {
		s.askToStand(draw.Pick(s.w.r, writers...))
	}
}

func (s *server) askToStand(node string) {
	s.heirAsked = s.now()
	s.a.send(node, "stand", func(dst *agent) {
		if dst.s.role != leading && !dst.s.hung {
			dst.s.asked = dst.s.disk.term + 1
			dst.s.stand(voting.Asked)
		}
	})
}

// lostMajority models raft's leader lease. None of our leases depends on it, so the loss may go unnoticed.
func (s *server) lostMajority() bool {
	return !s.w.sticky && s.unansweredFor(s.a.params.Limits().RoundTrip+s.a.params.RaftLease)
}

func (s *server) unansweredFor(d time.Duration) bool {
	n := 0
	for _, v := range s.voters {
		if v == s.a.name || s.now().Sub(max(s.heardOf[v], s.since)) < d {
			n++
		}
	}
	return n < s.majority()
}

// replicate sends the entries that followers lack, or a heartbeat.
func (s *server) replicate(only string) {
	from, term, commit := s.a, s.disk.term, s.commit
	for _, to := range s.w.servers {
		if to == s.a.name || only != "" && to != only || !s.a.mayTalk(to) {
			continue
		}
		prev := s.next[to] - 1
		var list []*entry
		if !s.hung {
			if last, _ := s.disk.last(); prev < last {
				list = s.disk.log[prev:min(last, prev+64)]
				list = slices.Clip(list)
			}
		}
		prevTerm := s.disk.termAt(prev)
		f := func(dst *agent) { dst.s.appended(from, term, prev, prevTerm, list, commit) }
		if n := s.w.byName[to]; n.lagUntil > s.w.now {
			s.w.after(n.lagged, "lagging", func() {
				if from.p.alive {
					from.send(to, "append", f)
				}
			})
			continue
		}
		s.a.send(to, "append", f)
	}
}

// appended models AppendEntries.
func (s *server) appended(from *agent, term, prev, prevTerm uint64, list []*entry, commit uint64) {
	epoch, me := from.p.epoch, s.a.name
	if !s.a.mayTalk(from.name) {
		return
	}
	if term >= s.disk.term && !s.hung && (s.parted != 0 || !s.fits(term, era.Position{Term: prevTerm, Index: prev}, list)) {
		s.learn(term) // from the heartbeats, which are not screened
		s.contact = s.now()
		s.a.answer(from, epoch, "appended", func() {
			if from.s.role == leading {
				from.s.heardOf[me] = from.now()
			}
		})
		return
	}
	if s.hung && term >= s.disk.term { // it answers the heartbeat but enters no term; the entries are sent again
		if s.contact = s.now(); s.lead != nil && s.lead.term < term {
			s.lead.end("another server leads")
			s.lead = nil
		}
		s.a.heardRaft(from.name)
		s.a.answer(from, epoch, "appended", func() {
			if from.s.role == leading {
				from.s.heardOf[me] = from.now()
				from.heardRaft(me)
			}
		})
		return
	}
	if term < s.disk.term {
		if s.w.bug.is(BugElectionT0) && s.leader == "" { // the race of heartbeats with votes (attack A11)
			s.shown = term
			s.contact = s.now()
		}
		mine := s.disk.term
		s.a.answer(from, epoch, "appended", func() {
			if !s.w.bug.is(BugElectionT0) {
				from.s.unlessHung(func() { from.s.learn(mine) })
			}
		})
		return
	}
	if term > s.disk.term {
		s.setTerm(term)
	} else if s.role == candidate {
		s.role = follower
	}
	s.shown = term
	s.leader, s.contact = from.name, s.now()
	s.a.heardRaft(from.name)
	ok := prev == 0 || prev <= uint64(len(s.disk.log)) && s.disk.termAt(prev) == prevTerm
	if ok {
		s.store(prev, list)
		if c := min(commit, prev+uint64(len(list))); c > s.commit && s.w.failed == nil {
			s.commitTo(c)
		}
	}
	match := prev + uint64(len(list))
	mine, last := s.disk.term, uint64(len(s.disk.log))
	s.a.answer(from, epoch, "appended", func() {
		l := from.s
		if mine > l.disk.term {
			l.unlessHung(func() { l.learn(mine) })
			return
		}
		if l.role != leading || l.disk.term != term {
			return
		}
		l.heardOf[me] = l.now()
		from.heardRaft(me)
		if !ok {
			l.next[me] = max(1, min(l.next[me]-1, last+1))
			l.replicate(me)
			return
		}
		if match > l.match[me] {
			l.match[me] = match
			l.advance()
		}
		if l.next[me] <= match {
			l.next[me] = match + 1
		}
		if end, _ := l.disk.last(); l.next[me] <= end && !l.hung && len(list) > 0 {
			l.replicate(me)
		}
	})
}

// store appends entries, and drops those that conflict with the leader's.
func (s *server) store(prev uint64, list []*entry) {
	changed := false
	for i, e := range list {
		at := prev + uint64(i) + 1
		if at <= uint64(len(s.disk.log)) {
			if s.disk.log[at-1].term == e.term {
				continue
			}
			if at <= s.commit {
				s.w.fail(checkFork, "%s deletes entry %d, which it has applied, and goes on with another history", s.a.name, at)
				return
			}
			s.disk.log = s.disk.log[: at-1 : at-1]
		}
		s.disk.log = append(s.disk.log, e)
		changed = true
	}
	if changed {
		s.findVoters()
	}
}

// advance commits the entries of this term that a majority of the voters has stored.
func (s *server) advance() {
	if s.role != leading || s.hung {
		return
	}
	last, _ := s.disk.last()
	var have []uint64
	for _, v := range s.voters {
		if v == s.a.name {
			have = append(have, last)
		} else {
			have = append(have, s.match[v])
		}
	}
	if len(have) == 0 {
		return
	}
	slices.Sort(have)
	c := have[len(have)-s.majority()]
	if c > s.commit && s.disk.termAt(c) == s.disk.term {
		s.commitTo(c)
		s.replicate("") // notice.go: followers learn of the commit at once
	}
}

// commitTo applies all entries up to the index, which is known to be committed.
func (s *server) commitTo(c uint64) {
	for s.commit < c {
		e := s.disk.log[s.commit]
		if e.prev != s.applied {
			s.w.fail(checkFork, "%s applies entry %d of term %d on top of another history", s.a.name, e.index, e.term)
			return
		}
		s.w.committed(e)
		s.commit++
		s.applied, s.view = e, e.after
		if s.lead != nil && s.lead.term == e.term {
			s.lead.lastCommit = s.now()
		}
		if f := s.waiting[e.index]; f != nil {
			delete(s.waiting, e.index)
			f(e.res, e.term, nil)
		}
	}
	if s.commit >= s.disk.snap+uint64(s.a.n.snapEvery) {
		s.snapshot()
	}
	s.a.viewChanged()
}

// snapshot saves the state. It occasionally goes through the codec, which the product always does.
func (s *server) snapshot() {
	s.disk.snap, s.disk.snapOf = s.commit, s.view
	if s.w.queue.Pushed()%16 == 0 {
		s.w.checkCodec(s.view)
	}
}

// committed is called whenever a server learns that an entry is committed, and applies it the first time.
func (w *world) committed(e *entry) {
	if e.history != nil {
		return
	}
	w.turnTo(e)
	before := w.newest
	e.history, e.after = w.history, before
	if e.cmd != nil {
		e.after, e.res = w.apply(before, e)
	}
	w.canon = append(w.canon, e)
	w.newest = e.after
	if e.cmd != nil {
		w.stats.Commands[e.cmd.Kind()]++
		if e.res.Refused != "" {
			w.stats.Refused++
		}
		w.noteEntry(e)
		w.checkStorm(e)
		w.book.entry(e, before)
		w.trapEntry(e)
	}
}

// hang makes the store stop responding. The fault "kill agent" covers the daemon's exit after a long stall.
func (s *server) hang(d time.Duration) {
	s.hung = true
	s.w.post(s.a.p, d, "store answers", func() {
		s.hung = false
		list := s.blocked
		s.blocked = nil
		for _, f := range list {
			f()
		}
		s.advance()
	})
}

// confirmReply is a voter's answer to a round (terms.go: confirm).
type confirmReply struct {
	server string
	term   uint64
	age    time.Duration
	// newcomer names the process until it is admitted. Its answer then counts only if it is hosted.
	newcomer string
	hosted   bool
}

func (s *server) confirm(leader *server, term uint64, admits *era.Admission) confirmReply {
	now := s.now()
	top := s.top
	if s.w.bug.is(BugElectionT0) {
		top = s.shown
	}
	if term >= top && admits != nil {
		s.voter.Take(*admits)
	}
	reply := confirmReply{server: s.a.name, term: term, hosted: s.isHost(leader.a.name), newcomer: s.voter.Newcomer(term)}
	if s.hung && term > top {
		s.confirmed.Confirm(term, now)
		return reply
	}
	if term == top && !s.w.bug.is(BugNoConfirm) {
		s.confirmed.Confirm(term, now)
	}
	reply.term, reply.age = top, s.confirmed.Age(term, now)
	return reply
}
