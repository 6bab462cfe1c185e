package linktable

import (
	"cmp"
	"net/netip"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// A Kind is a way to probe.
type Kind uint8

// The kinds. The first three measure loss.
const (
	Echo      Kind = iota // a datagram on the heartbeats' port, which the member's daemon returns
	Ping                  // the other kernel answers it, but a firewall may drop or ration it
	Neighbour             // ARP or a neighbour solicitation, which bypasses the routes and so tells interfaces apart
	Large                 // a ping of the interface's full size
	Connect               // a connection to the members' port, in too short a time for a second try. It has no round trip
	AnyTarget             // one question to all targets, on all interfaces, when package interfaces wants it
)

// A Key names a row. Party is a member's name or a target's address. Only a Neighbour has an Interface.
type Key struct {
	Network, Party, Interface string
	Kind                      Kind
}

// A Network is this node's place on one network.
type Network struct {
	Name    string
	Members []Member // the others
	// Interfaces are those that have a link, and Targets the probe targets or else the default gateways. A network that
	// carries no service has neither.
	Interfaces []string
	Targets    []netip.Addr
}

// A Member is another node or a witness.
type Member struct {
	Name    string
	Address netip.Addr
	// Running means that it may be, and Expected that the log says that this path should work.
	Running, Expected bool
	Size              int // of a full packet; 0 if that is unknown or does not matter
}

// A Table is one node's knowledge. Its zero value is empty.
type Table struct {
	Networks []Network

	rows  map[Key]*Row
	asked map[string]lease.Instant // network -> until when another node wants figures
}

// Row returns a row for reading. It is empty if no such probe was sent.
func (t *Table) Row(k Key) *Row {
	if r := t.rows[k]; r != nil {
		return r
	}
	return &Row{}
}

// Sent notes a probe. Due does that for its own.
func (t *Table) Sent(k Key, at lease.Instant) {
	if t.rows == nil {
		t.rows = map[Key]*Row{}
	}
	t.rows[k] = t.Row(k)
	t.rows[k].send(at)
}

// Answer notes the answer to the probe that was sent then, however late it is.
func (t *Table) Answer(k Key, sent, now lease.Instant) { t.Row(k).answer(sent, now) }

// Forget empties a row.
func (t *Table) Forget(k Key) { delete(t.rows, k) }

// way returns the row by which the way to a member is judged: the pings, if it returns no datagrams.
func (t *Table) way(network, node string) *Row {
	if r := t.Row(Key{Network: network, Party: node, Kind: Echo}); r.Answered != 0 && r.Missed < 2*silentAfter {
		return r
	}
	return t.Row(Key{Network: network, Party: node, Kind: Ping})
}

const (
	// lately is longer than the gaps of a way that is still of use.
	lately = 2500 * time.Millisecond
	// A link that loses 40 % of the packets each way loses 64 % of the round trips. Beyond tooBad of them, a lease that
	// runs out frees the groups sooner than an orderly move.
	tooBad, enoughForTooBad = 0.74, 40
)

// RoundTrip returns the round trip to a member's daemon on the quickest network, or 0 if that is quick. known is false if
// it has lately returned no datagram.
func (t *Table) RoundTrip(node string, now lease.Instant) (took time.Duration, known bool) {
	for _, n := range t.Networks {
		if r := t.rows[Key{Network: n.Name, Party: node, Kind: Echo}]; r != nil && r.answers(now, lately) && (!known || r.RoundTrip() < took) {
			took, known = r.RoundTrip(), true
		}
	}
	if took < slowFrom {
		took = 0
	}
	return took, known
}

// Delay returns the round trip to a member on one network, or 0 if that is unknown.
func (t *Table) Delay(network, node string, now lease.Instant) time.Duration {
	if r := t.way(network, node); r.answers(now, lately) {
		return r.RoundTrip()
	}
	return 0
}

// Loses reports whether a way to the member loses packets, but is neither cut nor too bad to work on.
func (t *Table) Loses(node string, now lease.Instant) bool {
	for _, n := range t.Networks {
		way := t.way(n.Name, node)
		loses := way.Losing != 0 || t.Row(Key{Network: n.Name, Party: node, Kind: Connect}).Losing != 0 // a filter may hit TCP alone
		if loses && way.answers(now, lately) {
			if sum := way.Tally(now.Add(-Window / 2)); sum.Sent < enoughForTooBad || sum.Share() <= tooBad {
				return true
			}
		}
	}
	return false
}

// Losing returns since when probes to a member of the network are lost, or 0. A party, if given, is that member. Targets do not
// count for this, because a router may ration its answers all the time.
func (t *Table) Losing(network, party string) (since lease.Instant) {
	for k, r := range t.rows {
		if r.Losing != 0 && k.Network == network && (party == "" || k.Party == party) && (since == 0 || r.Losing < since) {
			since = r.Losing
		}
	}
	return since
}

// A Figure is the tally of the row that loses least among some. What they have in common loses no more than that.
type Figure struct {
	Tally
	// Parties is how many have answered. Sure means that the loss is seen in many gaps, and not by pings alone.
	Parties int
	Sure    bool
	// Queue is how much longer than at best the answers take.
	Queue time.Duration
}

// leastProbes must be in a tally before it acquits, and LeastGaps before it accuses.
const leastProbes, LeastGaps = 8, 8

// Best compares the rows of a network that measure loss. An empty Party or Interface in the key stands for all.
func (t *Table) Best(of Key, since lease.Instant) (f Figure) {
	parties := map[string]bool{}
	for k, r := range t.rows {
		if k.Kind > Neighbour || k.Network != of.Network || of.Party != "" && k.Party != of.Party || of.Interface != "" && k.Interface != of.Interface {
			continue
		}
		sum := r.Tally(since)
		if sum.Sent < leastProbes {
			continue
		}
		if queue := r.RoundTrip() - r.quickest; r.Losing != 0 { // only those were probed before the loss
			f.Queue = max(f.Queue, queue)
		}
		if f.Sent == 0 || sum.better(f.Tally) {
			f.Tally = sum
		}
		parties[k.Party], f.Sure = true, f.Sure || k.Kind != Ping && sum.Gaps >= LeastGaps
	}
	f.Parties = len(parties)
	return f
}

// better decides all ties that matter, so that the order of the rows does not.
func (t Tally) better(o Tally) bool {
	return cmp.Or(cmp.Compare(t.Share(), o.Share()), cmp.Compare(o.Sent, t.Sent), cmp.Compare(t.Last, o.Last)) < 0
}
