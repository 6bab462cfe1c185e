package loss

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/lease"
	"github.com/holdfast-ha/holdfast/pkg/sleep"
)

// Pings are preferred: they disturb no other machine, cross a cloud's network, and leave a router's ration of ARP
// answers to the probes that decide between two nodes. ARP serves a party that ignores pings, and tells interfaces
// apart.

const (
	pings, pingGap, pingWait = 5, 100 * time.Millisecond, 500 * time.Millisecond
	// ARP requests are few, because a switch may shut down a port that sends many. Their wait is short, because the
	// answer to another part's request would count too.
	asks, askGap, askWait = 3, 300 * time.Millisecond, 100 * time.Millisecond
	// A connection whose first packet was lost takes a second or more.
	connects, connectWait = 2, 900 * time.Millisecond

	mostMembers = 2
	silentAfter = 3 // rounds without an answer
	// A party with that many patchy rounds gets longer, because a very bad link often loses a whole round. An outage
	// has at most two: its first and its last.
	patchyRounds, patchySilentAfter = 3, 12
	// A party that ignores pings gets one ever more seldom, because a firewall may log each.
	longestPause = 5 * time.Minute
)

// A party is a member or a probe target.
type party struct {
	byPing   bool
	nextPing lease.Instant // while it is not known to answer them
	pause    time.Duration
	quickest time.Duration  // of a member's answers
	silent   map[string]int // interface -> rounds without an answer; absent before the first answer
	patchy   map[string]int // interface -> rounds with few answers, since the last without a loss
}

// heard reports whether the party has answered on the interface in the last rounds.
func (p *party) heard(name string) bool {
	rounds, ever := p.silent[name]
	return ever && rounds < silentAfter || p.faint(name)
}

// faint reports whether the party has lately answered only now and then.
func (p *party) faint(name string) bool {
	return p.patchy[name] >= patchyRounds && p.silent[name] < patchySilentAfter
}

// answered notes a round with an answer.
func (p *party) answered(name string, t tally) {
	switch {
	case 2*t.Lost > t.Sent, t.Sent == 1 && p.silent[name] > 0:
		p.patchy[name]++
	case t.Lost == 0:
		p.patchy[name] = 0
	}
	p.silent[name] = 0
}

// A series is the probes of one party on one interface in one round.
type series struct {
	name     string
	to       netip.Addr
	member   bool
	byPing   bool
	learning bool // its only purpose is to find out whether the party answers pings
	tally
	took []time.Duration
}

// send sends up to that many probes. One that cannot be sent does not count.
func (w *Watch) send(ctx context.Context, s *series, most int) {
	count, gap := asks, askGap
	if s.byPing {
		count, gap = pings, pingGap
	}
	var mu sync.Mutex
	var all sync.WaitGroup
	for i := range min(count, most) {
		if i > 0 && sleep.For(ctx, gap) != nil {
			break
		}
		all.Go(func() {
			began := w.Now()
			answered, err := w.probe(ctx, s)
			took := w.Now().Sub(began)
			mu.Lock()
			defer mu.Unlock()
			switch {
			case err != nil:
			case answered:
				s.Sent, s.took = s.Sent+1, append(s.took, took)
			default:
				s.Sent, s.Lost = s.Sent+1, s.Lost+1
			}
		})
	}
	all.Wait()
}

func (w *Watch) probe(ctx context.Context, s *series) (bool, error) {
	if s.byPing {
		return w.needs.Meter.Ping(ctx, s.to, 0, pingWait)
	}
	return w.needs.NICs.AskOn(ctx, s.name, s.to, askWait)
}

// connect tries the members' port, and counts a connection that is neither accepted nor refused in time as lost.
func (w *Watch) connect(ctx context.Context, members []netip.Addr) (sum tally) {
	ctx, cancel := context.WithTimeout(ctx, connectWait)
	defer cancel()
	began, late := w.Now(), make([]bool, connects)
	var all sync.WaitGroup
	for i := range late {
		all.Go(func() {
			c, err := w.needs.Dial(ctx, net.JoinHostPort(members[i%len(members)].String(), strconv.Itoa(w.needs.Port)))
			if late[i] = w.Now().Sub(began) >= connectWait-pingGap; err == nil {
				_ = c.Close()
			}
		})
	}
	all.Wait()
	return tally{Sent: connects, Lost: len(slices.DeleteFunc(late, func(yes bool) bool { return !yes }))}
}

// plan lists the probes of a round, and the members that have answered lately. An idle round asks one member.
func (l *link) plan(now lease.Instant, closely bool) (list []*series, heard []netip.Addr) {
	members := l.Members[:min(len(l.Members), mostMembers)]
	if !closely {
		l.turn++
		members = members[l.turn%len(members):][:1]
	}
	add := func(to netip.Addr, member bool) {
		for _, name := range l.Interfaces {
			list = append(list, &series{name: name, to: to, member: member, byPing: l.party(to).byPing && len(l.Interfaces) == 1})
		}
	}
	justHeard := false
	for _, a := range members {
		p := l.party(a)
		if add(a, true); slices.ContainsFunc(l.Interfaces, p.heard) {
			heard = append(heard, a)
		}
		justHeard = justHeard || slices.ContainsFunc(l.Interfaces, func(name string) bool { return p.heard(name) && p.silent[name] == 0 || p.faint(name) })
	}
	if len(l.Targets) > 0 {
		target := l.Targets[l.target%len(l.Targets)]
		// While no member answers, the target's answers are needed to find out which node is cut off.
		if members = append(slices.Clone(members), target); closely && justHeard {
			add(target, false)
		}
	}
	for _, a := range members {
		if p := l.party(a); !p.byPing && len(l.Interfaces) == 1 && now >= p.nextPing {
			p.pause = min(max(2*p.pause, every), longestPause)
			p.nextPing = now.Add(p.pause)
			list = append(list, &series{to: a, byPing: true, learning: true})
		}
	}
	return list, heard
}

func (l *link) party(a netip.Addr) *party {
	if l.parties[a] == nil {
		l.parties[a] = &party{silent: map[string]int{}, patchy: map[string]int{}}
	}
	return l.parties[a]
}

// collect makes a round of the probes on one interface, and notes who has answered.
func (l *link) collect(name string, list []*series) round {
	r := round{parties: map[netip.Addr]tally{}}
	var waits []time.Duration
	for _, s := range list {
		if s.learning || s.name != name {
			continue
		}
		p := l.party(s.to)
		if s.answered() {
			p.answered(name, s.tally)
		}
		heard := p.heard(name)
		if !s.answered() {
			l.missed(p, s)
		}
		if !heard {
			continue
		}
		if r.parties[s.to] = s.tally; !s.member {
			continue
		}
		r.members = r.members.plus(s.tally)
		for _, took := range s.took {
			if p.quickest == 0 || took < p.quickest {
				p.quickest = max(took, 1)
			}
			waits = append(waits, took-p.quickest)
		}
	}
	var usual time.Duration
	if slices.Sort(waits); len(waits) > 0 {
		usual = waits[len(waits)/2]
	}
	r.full = l.nic(name).gauge.full(usual)
	return r
}

// missed notes a round without an answer. After a few, it tries ARP in place of pings, and the next target.
func (l *link) missed(p *party, s *series) {
	rounds, ever := p.silent[s.name]
	if ever {
		p.silent[s.name] = rounds + 1
	}
	if p.heard(s.name) {
		return
	}
	if s.byPing {
		p.byPing, p.pause, p.nextPing = false, 0, 0
	} else if !s.member && s.name == l.Interfaces[0] {
		l.target++
	}
}
