package linktable

import (
	"maps"
	"net/netip"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

const (
	// Due wants to be called every Usually, and every Closely while it looks closely at something.
	Usually, Closely = time.Second, 100 * time.Millisecond

	// A member that answers is probed every quietPause, and less often in a large cluster. Its port is tried every portPause.
	quietPause, pausePerMember, portPause = 2 * time.Second, 500 * time.Millisecond, 6 * time.Second
	// A sign of trouble starts a close look for glance. A question of another node does so for askedFor.
	glance, askedFor = 3 * time.Second, 15 * time.Second
	// After silentAfter probes without an answer the pauses double, because a firewall may log each.
	silentAfter, longestPause = 30, 5 * time.Minute
	// That many probes show that a way is clean, or that large packets are lost.
	enoughForClean, enoughForLarge = 20, 10
	// mostNeighbours bounds the members that are asked by ARP, because a switch may shut down a port that sends many requests.
	mostNeighbours = 2
)

// closePause is the pause between the probes of a close look.
var closePause = map[Kind]time.Duration{Echo: Closely, Ping: 2 * Closely, Neighbour: 3 * Closely, Connect: 2 * Closely}

// A Probe is a packet to send.
type Probe struct {
	Key
	To   netip.Addr
	Size int
	// Delay is the party's known round trip.
	Delay time.Duration
}

// Doubt starts a close look at a member, because an answer of it is overdue. It reports whether none was going on.
func (t *Table) Doubt(node string, now lease.Instant) (news bool) {
	for _, n := range t.Networks {
		for _, r := range []*Row{t.way(n.Name, node), t.Row(Key{Network: n.Name, Party: node, Kind: Connect})} {
			if r.Answered != 0 && r.Missed < silentAfter {
				news, r.closeUntil = news || now >= r.closeUntil, now.Add(glance)
			}
		}
	}
	return news
}

// Prove makes this node look for a party that it reaches without loss, because another node wants to compare.
func (t *Table) Prove(network string, now lease.Instant) {
	if t.asked == nil {
		t.asked = map[string]lease.Instant{}
	}
	t.asked[network] = now.Add(askedFor)
}

// A plan collects the probes of one moment.
type plan struct {
	*Table
	now     lease.Instant
	due     []Probe
	closely bool
	judged  map[*Row]bool // the rows whose loss counts
}

// Due returns the probes to send now, and notes them as sent.
func (t *Table) Due(now lease.Instant) (due []Probe, closely bool) {
	p := plan{Table: t, now: now, judged: map[*Row]bool{}}
	for _, n := range t.Networks {
		p.network(n)
	}
	maps.DeleteFunc(t.rows, func(_ Key, r *Row) bool {
		if !p.judged[r] {
			r.Losing = 0
		}
		return now.Sub(r.sent) > 2*longestPause
	})
	return p.due, p.closely
}

// review reports whether a row that counts needs a close look, and whether it loses packets but still answers.
func (p *plan) review(r *Row) (closely, loses bool) {
	p.judged[r] = true
	r.review(p.now)
	return r.Losing != 0 || p.now < r.closeUntil, r.Losing != 0 && r.answers(p.now, lately)
}

// network plans the probes of one network. Loss to one member does not say whose link is bad, so the node then asks all
// others until it has an alibi: one that it reaches without loss. Targets are spared as far as possible, because their
// answers may be rationed, and decide between two nodes that have lost each other.
func (p *plan) network(n Network) {
	quiet := max(quietPause, time.Duration(len(n.Members))*pausePerMember)
	troubled, alibi, search := map[Key]bool{}, "", p.now < p.asked[n.Name]
	var neighbours []Probe
	for _, m := range n.Members {
		way := p.way(n.Name, m.Name)
		closely, loses := p.review(way)
		troubled[Key{Party: m.Name}], search = closely || p.Row(Key{n.Name, m.Name, "", Connect}).Losing != 0, search || loses
		if sum := way.Tally(p.now.Add(-Calm)); alibi == "" && sum.Sent >= enoughForClean && sum.Clean() && way.answers(p.now, lately) {
			alibi = m.Name
		}
		if len(n.Interfaces) < 2 || !m.Running || len(neighbours) == mostNeighbours*len(n.Interfaces) {
			continue
		}
		for _, name := range n.Interfaces {
			k := Key{n.Name, m.Name, name, Neighbour}
			closely, loses := p.review(p.Row(k))
			neighbours, troubled[k], search = append(neighbours, Probe{Key: k, To: m.Address}), closely, search || loses
		}
	}
	for _, m := range n.Members {
		p.member(n.Name, m, quiet, troubled[Key{Party: m.Name}] || search && m.Running && (alibi == "" || alibi == m.Name))
	}
	for _, probe := range neighbours {
		p.want(probe, quietPause, search || troubled[probe.Key])
	}
	if !search || alibi != "" {
		return
	}
	for _, target := range n.Targets {
		p.want(Probe{Key: Key{n.Name, target.String(), "", Ping}, To: target}, 0, true)
		for _, name := range n.Interfaces {
			p.want(Probe{Key: Key{n.Name, target.String(), name, Neighbour}, To: target}, 0, true)
		}
	}
}

func (p *plan) member(network string, m Member, quiet time.Duration, closely bool) {
	probe := func(kind Kind) Probe { return Probe{Key: Key{network, m.Name, "", kind}, To: m.Address} }
	echo, ping, large, port := probe(Echo), probe(Ping), probe(Large), probe(Connect)
	way, small, full := p.way(network, m.Name), p.Row(ping.Key), p.Row(large.Key)
	// Pings also run beside datagrams that are lost, because a filter may ration either.
	switch byPing := way != p.Row(echo.Key); {
	case !m.Running:
		p.Forget(ping.Key)
	case full.Missed > 0:
		p.want(ping, Usually, closely)
	case byPing, way.Losing != 0:
		p.want(ping, quiet, closely)
	}
	p.want(echo, quiet, closely)

	if large.Size = m.Size; !m.Expected || m.Size == 0 {
		p.Forget(large.Key)
	} else {
		sum := small.Tally(p.now.Add(-(enoughForLarge + 1) * Usually))
		if full.Missed < enoughForLarge || small.Missed >= silentAfter {
			full.TooLarge = 0
		} else if sum.Sent >= enoughForLarge-1 && sum.Gaps == 0 {
			full.TooLarge = m.Size
		}
		p.want(large, max(quiet, portPause), false)
	}
	if m.Expected {
		doubted, _ := p.review(p.Row(port.Key))
		port.Delay = p.Delay(network, m.Name, p.now)
		p.want(port, max(quiet, portPause), doubted && way.answers(p.now, lately))
	} else {
		p.Forget(port.Key)
	}
}

// want sends a probe if its pause is over.
func (p *plan) want(probe Probe, pause time.Duration, closely bool) {
	r := p.Row(probe.Key)
	switch silent := r.Missed >= silentAfter && probe.Kind != Connect && r.TooLarge == 0; {
	case silent && probe.Kind != Echo:
		pause = min(Usually<<min(r.Missed-silentAfter, 10), longestPause)
	case closely && !silent:
		pause, p.closely = closePause[probe.Kind], true
	case r.Missed > 0, r.RoundTrip() >= slowFrom && probe.Kind <= Ping:
		pause = Usually
	}
	if r.sent == 0 || p.now.Sub(r.sent) >= pause*9/10 { // the caller's timer is not exact
		p.Sent(probe.Key, p.now)
		p.due = append(p.due, probe)
	}
}
